"""Read access at a running node: every route and every format, checked for every kind of reader.

docs/auditors/security.md documents the same, and is compared with it.
"""

import http.client
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import tomli_w
from scenes.nodes.api_routes import registered
from scenes.nodes.api_scene import (
    BROKER,
    MANAGER,
    OTHER,
    RULES,
    STRANGER,
    ApiClient,
    ApiNode,
    api_client,
    api_node,
    figures,
    fund,
)
from scenes.nodes.running_node import PATIENCE_SECONDS, until, yakujo

# ruff: noqa: E501 - a table

PAGE = Path(__file__).parent.parent.parent / "docs" / "auditors" / "security.md"

HEARS = {
    "bank F1": {"drop_copy": "agreed", "funds": ["F1"]},
    "bank": {"drop_copy": "agreed"},
    "listener": {"drop_copy": True},
}
"""Third parties of the manager."""

FORMATS = {
    "iso20022": ("iso20022", {"confirmation": "setr.027"}, "setr.044"),
    "fix": ("fix44", {"confirmation": "AK"}, "AU.agreed"),
    "delimited": ("delimited", {"execution_notice": "notice", "confirmation": "confirmation"}, "result"),
    "swift_mt": ("mt", {"confirmation": "MT518"}, "MT509"),
    "canonical": ("canonical", dict.fromkeys(("execution_notice", "confirmation"), "canonical"), "canonical"),
}
"""Mappings, copies and result of third parties, by format."""

MARKS = {
    "C1": r"\bC1\b",  # the agreed trade
    "F1": r"56972601",  # there, the net amount of F1
    "F2": r"28486300|28455\b|\b10000\b|\b30000\b",  # there, F2's figures, and the quantity of both together
    "C2": r"\bC2\b",  # a trade in which the figures differ
    # an asset manager's own submissions, corrected or not
    "investor": r'investor_said":\[\{|56972602|14243120',
    "G1": r"\bG1\b|\bGF1\b",  # the other manager's trade and fund; whole words, as a UTI has random letters
    "rules": r"0\.1 %",
    "note": "NOTED",  # what the manager has written about C2
    "counts": r'"trades":[1-9]|(?m:^YAKUJO)',  # of statistics and scorecards
}

SEEN = """
                                | broker                  | manager              | listener    | bank     | bank F1 | other       | stranger | nobody
POST /v1/submissions            | 400                     | 400                  | 400         | 400      | 400     | 400         | 400      | 401
/v1/submissions/{submission}    | 404                     | -                    | 404         | 404      | 404     | 404         | 404      | 401
/v1/answers                     | C1 F1 C2 investor G1    | C1 F1 C2 investor    | C1 F1 F2 C2 | C1 F1 F2 | C1 F1   | G1          | -        | 401
/v1/answers?after={answer}      | 404                     | C1 F1 C2 investor    | 404         | 404      | 404     | 404         | 404      | 401
/v1/events                      | C1 F1 F2 C2 investor G1 | C1 F1 F2 C2 investor | C1 F1 F2 C2 | C1 F1 F2 | C1 F1   | G1          | -        | 401
/v1/events after {answer}       | 404                     | C1 F1 F2 C2 investor | 404         | 404      | 404     | 404         | 404      | 401
/v1/trades                      | C1 F2 C2 G1             | C1 F2 C2             | C1 F2 C2    | C1 F2    | C1      | G1          | -        | 401
/v1/trades?status=MISM          | C2                      | C2                   | -           | -        | -       | -           | -        | 401
/v1/trades/{trade}              | C1 F1 F2 investor       | C1 F1 F2 investor    | C1 F1 F2    | C1 F1 F2 | C1 F1   | 404         | 404      | 401
/v1/trades/C1                   | C1 F1 F2 investor       | C1 F1 F2 investor    | C1 F1 F2    | C1 F1 F2 | C1 F1   | 404         | 404      | 401
/v1/trades/C1%2F1               | 404                     | 404                  | 404         | 404      | C1 F1   | 404         | 404      | 401
/v1/trades/C1%2F2               | 404                     | 404                  | 404         | 404      | 404     | 404         | 404      | 401
/v1/trades/K1                   | C1 F1 F2 investor       | C1 F1 F2 investor    | 404         | 404      | 404     | 404         | 404      | 401
/v1/trades/K2                   | investor G1             | C1 F1 F2 investor    | C1 F1 F2    | C1 F1 F2 | C1 F1   | investor G1 | 404      | 401
/v1/trades/C2                   | C2 investor             | C2 investor          | C2          | 404      | 404     | 404         | 404      | 401
/v1/trades/G1                   | investor G1             | 404                  | 404         | 404      | 404     | investor G1 | 404      | 401
/v1/trades/C2/notes             | note                    | note                 | 404         | 404      | 404     | 404         | 404      | 401
POST /v1/trades/C2/notes        | 400                     | 400                  | 404         | 404      | 404     | 400         | 400      | 401
/v1/trades/C2/acts              | investor                | investor             | 404         | 404      | 404     | 404         | 404      | 401
POST /v1/trades/C2/acts         | 400                     | 400                  | 404         | 404      | 404     | 400         | 400      | 401
POST /v1/acts                   | 400                     | 400                  | 404         | 404      | 404     | 400         | 400      | 401
POST /v1/acts/review            | 400                     | 400                  | 404         | 404      | 404     | 400         | 400      | 401
/v1/funds?search=GF1            | G1                      | -                    | 404         | 404      | 404     | G1          | -        | 401
POST /v1/funds                  | 400                     | 400                  | 404         | 404      | 404     | 400         | 400      | 401
/v1/cash.csv?{settles}          | F1 F2 G1                | F1 F2 investor       | F1 F2       | F1 F2    | F1      | G1          | -        | 401
/v1/funds.csv?{settles}         | C1 F1 F2 C2 investor G1 | C1 F1 F2 C2 investor | C1 F1 F2 C2 | C1 F1 F2 | C1 F1   | G1          | -        | 401
/v1/today                       | C2 counts               | counts               | 404         | 404      | 404     | counts      | -        | 401
/v1/queue                       | C2                      | -                    | 404         | 404      | 404     | -           | -        | 401
POST /v1/assignments            | 400                     | 400                  | 404         | 404      | 404     | 400         | 400      | 401
/v1/desk/queue                  | 404                     | 404                  | 404         | 404      | 404     | 404         | 404      | 401
/v1/desk/trades?words=C1        | 404                     | 404                  | 404         | 404      | 404     | 404         | 404      | 401
/v1/audit                       | C2                      | C2 note              | 404         | 404      | 404     | -           | -        | 401
/v1/audit?trade=K3              | C2                      | C2 note              | 404         | 404      | 404     | -           | -        | 401
/v1/ssis                        | -                       | -                    | 404         | 404      | 404     | -           | -        | 401
POST /v1/ssis                   | 400                     | 400                  | 404         | 404      | 404     | 400         | 400      | 401
/v1/people                      | -                       | -                    | 404         | 404      | 404     | -           | -        | 401
POST /v1/people                 | 400                     | 400                  | 404         | 404      | 404     | 400         | 400      | 401
/v1/guests                      | -                       | -                    | 404         | 404      | 404     | -           | -        | 401
POST /v1/guests                 | 400                     | 400                  | 404         | 404      | 404     | 400         | 400      | 401
/v1/statistics                  | G1 counts               | counts               | 404         | 404      | 404     | G1 counts   | -        | 401
/v1/statistics?{csv}            | counts                  | counts               | 404         | 404      | 404     | counts      | -        | 401
/v1/touches?last=2026-11-30     | counts                  | counts               | 404         | 404      | 404     | counts      | -        | 401
/v1/scorecards                  | counts                  | counts               | 404         | 404      | 404     | counts      | -        | 401
/v1/scorecards?format=csv       | counts                  | counts               | 404         | 404      | 404     | counts      | -        | 401
/v1/rules/{broker}              | 404                     | rules                | 404         | 404      | 404     | -           | 404      | 401
/v1/rules/{manager}             | rules                   | 404                  | 404         | 404      | 404     | 404         | 404      | 401
/v1/securities                  | -                       | -                    | 404         | 404      | 404     | -           | -        | 401
"""
"""What each reader finds where it asks, by MARKS; or the status that says why it finds nothing."""

ALIKE = ("/", "/v1/health", "/v1/openapi.json", "/v1/yakujo_client.py")
"""What everybody may read, and finds the same."""


(_, *READERS), *_ROWS = ([cell.strip() for cell in line.split("|")] for line in SEEN.strip("\n").split("\n"))
ROWS = {asked: dict(zip(READERS, cells, strict=True)) for asked, *cells in _ROWS}


class Scene:
    """A node with readers of every kind. readers: by their names in the table."""

    def __init__(self, node: ApiNode, readers: dict[str, ApiClient]) -> None:
        self.node = node
        self.readers = readers
        self.names: dict[str, str] = {}

    def seen(self, reader: str, asked: str) -> str:
        """Return the marks that a reader finds at a path, or the HTTP status of the error."""
        client, path = self.readers[reader], asked.format(**self.names)
        if path.startswith("POST "):
            reply = client.ask("POST", path.removeprefix("POST "), b'{"messages": []}')
        elif path.startswith("/v1/events"):
            return self.followed(client, path)
        else:
            reply = client.get(path)
        return marks_in(reply.body) if reply.status == 200 else str(reply.status)

    def followed(self, client: ApiClient, path: str) -> str:
        """Return the marks in an event stream, up to the client's last answer."""
        path, _, after = path.partition(" after ")
        connection = http.client.HTTPConnection("127.0.0.1", client.port, timeout=PATIENCE_SECONDS)
        try:
            connection.request(
                "GET", path, headers={"Authorization": f"Bearer {client.token}", "Last-Event-ID": after}
            )
            reply = connection.getresponse()
            if reply.status != 200:
                return str(reply.status)
            last, heard = f"id: {client.get('/v1/answers').json['answers'][-1]['id']}\n".encode(), b""
            while last not in heard or not heard.endswith(b"\n\n"):
                heard += reply.readline()
            return marks_in(heard)
        finally:
            connection.close()

    def speak(self) -> None:
        """Have all sides say what they say, and note the names that it goes by."""
        broker, manager, other = (self.readers[name] for name in ("broker", "manager", "other"))
        told = figures("confirmation", "C1", remarks="F2 pays 28486300")
        notice = {name: told[name] for name in ("broker", "investor", "links", "terms", "block", "remarks")}
        assert broker.submit(notice | {"kind": "execution_notice", "reference": "C1"}, told).status == 202
        assert manager.submit(figures("investor_calculation", "K1", tax=5692)).status == 202
        until(lambda: status_of(manager, "K1") == "MISM")
        sent = manager.submit(figures("investor_calculation", "K2", replaces="K1"))
        assert broker.submit(of_one_fund("confirmation", "C2", 14228, 1423)).status == 202
        assert manager.submit(of_one_fund("investor_calculation", "K3", 14200, 1420)).status == 202
        assert broker.submit(of_other("confirmation", "G1")).status == 202
        assert other.submit(of_other("investor_calculation", "K2")).status == 202
        until(lambda: [status_of(manager, name) for name in ("K2", "K3")] == ["MAGR", "MISM"])
        until(lambda: status_of(other, "K2") == "MAGR")
        note = json.dumps({"person": "Hanako Tanaka", "text": "NOTED"}).encode()
        for _ in range(2):  # as after a lost connection
            written = manager.ask("POST", "/v1/trades/K3/notes", note, Idempotency_Key="note")
            assert (written.status, len(written.json["notes"])) == (202, 1)
        until(lambda: broker.get("/v1/trades/C2/notes").json["notes"] == written.json["notes"])
        taken = broker.ask("POST", "/v1/trades/C2/notes", b'{"person": "Ken Sato", "saying": "taken"}').json
        assert taken["in_hand"]["person"] == "Ken Sato"
        back = b'{"person": "Hanako Tanaka", "saying": "handed_back"}'
        assert manager.ask("POST", "/v1/trades/C2/notes", back).status == 409  # it is the broker's
        until(lambda: all(map(self.copies, FORMATS)))
        assert (
            self.readers["stranger"].submit({"kind": "order"}).status == 400
        )  # so that it has an answer, too
        until(lambda: self.readers["stranger"].get("/v1/answers").json["answers"])
        self.names = {
            "submission": sent.json["id"],
            "trade": manager.get("/v1/trades/K2").json["trade"]["trade"],
            "answer": manager.get("/v1/answers").json["answers"][0]["id"],
            "csv": "format=csv&table=relationships",
            "settles": "settlement_date=2026-11-25",
            "broker": BROKER,
            "manager": MANAGER,
        }
        manager.get(f"/v1/answers?after={self.names['answer']}")

    def copies(self, kind: str) -> bytes:
        """All that a third party that holds F1 has had in a format."""
        files = (self.node.folder / "exchange" / f"bank-{kind}" / "out").iterdir()
        return b"\n".join(path.read_bytes() for path in sorted(files))


def marks_in(raw: bytes) -> str:
    return " ".join(name for name, mark in MARKS.items() if re.search(mark.encode(), raw)) or "-"


@pytest.fixture(scope="module")
def scene(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Scene]:
    """C1 and K2 are agreed, C2 and K3 differ, G1 is a trade of the other manager's, who calls it K2 too."""
    node = api_node(tmp_path_factory.mktemp("rights") / "node", RULES)
    _, copies, result = FORMATS["canonical"]
    readers = {
        name: api_client(node.folder, name.replace(" ", "-"), MANAGER, copies=copies, result=result, **hears)
        for name, hears in HEARS.items()
    }
    readers |= {"moving": api_client(node.folder, "moving", OTHER), "nobody": ""}
    for kind in FORMATS:
        add_folder_client(node.folder, kind)
    own = {name: getattr(node, name) for name in ("broker", "manager", "other", "stranger")}
    made = Scene(node, own | {name: ApiClient(node.port, token) for name, token in readers.items()})
    with node.daemon():
        made.speak()
        yield made


def add_folder_client(folder: Path, kind: str) -> None:
    """A trust bank that holds F1 and takes files of a format."""
    name, (mappings, copies, result) = f"bank-{kind}", FORMATS[kind]
    folders = {part: folder / "exchange" / name / part for part in ("in", "out", "error", "archive")}
    for path in folders.values():
        path.mkdir(parents=True)
    link = {"kind": "folder", "pattern": "*", "extension": "txt"}
    settings = {
        "name": name,
        "institution": MANAGER,
        "format": kind,
        "mappings": mappings,
        "copies": copies,
        "result": result,
        "link": link | {f"{part}_folder": str(path) for part, path in folders.items()},
    }
    (folder / "clients" / f"{name}.toml").write_text(tomli_w.dumps(settings | HEARS["bank F1"]))


def of_one_fund(kind: str, reference: str, commission: int, tax: int) -> dict[str, Any]:
    """Figures of another trade, of F1 alone."""
    told = figures(kind, reference, links=[{"kind": "common", "value": "ORDER-2"}])
    block = {**told["block"], "quantity": "5000"}
    return {**told, "block": block, "funds": [fund("F1", 5000, commission, tax)]}


def of_other(kind: str, reference: str) -> dict[str, Any]:
    """The same of a trade with the other manager."""
    told = of_one_fund(kind, reference, 14228, 1423)
    told["funds"][0]["account"] = {"code": "GF1", "scheme": "proprietary"}
    return {**told, "investor": {"lei": OTHER}}


def status_of(client: ApiClient, name: str) -> str:
    reply = client.get(f"/v1/trades/{name}")
    return str(reply.json["trade"]["status"]) if reply.status == 200 else ""


@pytest.mark.parametrize("asked", ROWS)
def test_each_reader_finds_what_it_may(scene: Scene, asked: str):
    assert {reader: scene.seen(reader, asked) for reader in READERS} == ROWS[asked]


def test_every_route_has_a_row(tmp_path: Path):
    """One that is added without a line on who reads what fails here."""
    asked = [
        ("POST" if row.startswith("POST ") else "GET", re.split(r"POST |\?| after ", row)) for row in ROWS
    ]
    for route in registered(tmp_path):
        path = re.compile(re.sub(r"{.*}", "[^/]+", route.path.removeprefix("/firms/{firm}")))
        rows = [method for method, parts in asked if any(map(path.fullmatch, parts))]
        assert route.method in rows or route.path in ALIKE, route.path


def test_no_client_reads_under_a_firms_path(scene: Scene, tmp_path: Path):
    """That is for a desk user's token."""
    for route in (one for one in registered(tmp_path) if one.path.startswith("/firms/")):
        path = re.sub(r"{.*}", "C2", route.path.replace("{firm}", MANAGER))
        for reader in ("manager", "other"):
            assert scene.seen(reader, f"POST {path}" if route.method == "POST" else path) == "404", path


def test_a_clients_data_stays_with_its_institution(scene: Scene):
    """The client's name may pass to another institution, or be removed."""
    moving, file = scene.readers["moving"], scene.node.folder / "clients" / "moving.toml"
    refused = moving.submit({"kind": "order"}).json["instance"]
    until(lambda: moving.get("/v1/answers").json["answers"])
    [answer] = moving.get("/v1/answers").json["answers"]
    file.write_text(file.read_text().replace(OTHER, STRANGER))
    assert yakujo("reload", scene.node.folder).returncode == 0
    assert moving.get("/v1/answers").json["answers"] == []
    for path in (refused, f"/v1/answers?after={answer['id']}"):
        assert moving.get(path).status == 404, path
    file.unlink()
    assert yakujo("reload", scene.node.folder).returncode == 0
    assert moving.get("/v1/answers").status == 401


@pytest.mark.parametrize("path", ALIKE)
def test_public_routes_are_the_same_for_all(scene: Scene, path: str):
    assert len({client.get(path).body for client in scene.readers.values()}) == 1


@pytest.mark.parametrize("kind", FORMATS)
def test_copies_for_the_holder_of_one_fund_reveal_nothing_of_others(scene: Scene, kind: str):
    assert marks_in(scene.copies(kind)) == "C1 F1"


WORDS = {
    "C1 F1 F2 investor": "both sides' figures",
    "C2 investor": "both sides' figures",
    "C1 F1 F2": "the counterparty's figures",
    "C2": "the counterparty's figures",
    "C1 F1": "the counterparty's figures of these funds",
}
TOLD = {
    "client of the broker or of the asset manager": ("broker", "manager"),
    "`drop_copy = true`": ("listener",),
    '`drop_copy = "agreed"`': ("bank",),
    '`drop_copy = "agreed"` and `funds`': ("bank F1",),
    "client of another firm": ("other", "stranger"),
}


def test_the_page_says_the_same():
    """A reader finds the table's words true for each kind of client."""
    lines = [
        line.strip("| ").split(" | ")
        for line in PAGE.read_text(encoding="utf-8").splitlines()
        if line[:1] == "|"
    ]
    page = {cells[0]: cells[1:] for cells in lines}
    for told, readers in TOLD.items():
        for reader in readers:
            rules = {ROWS[f"/v1/rules/{{{side}}}"][reader] for side in ("broker", "manager")}
            seen = [ROWS["/v1/trades/C1"][reader], ROWS["/v1/trades/C2"][reader]]
            expected = [
                *(WORDS.get(marks, "nothing") for marks in seen),
                "all" if "rules" in rules else "nothing",
            ]
            assert page[told] == expected, reader
