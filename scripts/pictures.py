"""Draw the pictures of the docs from the project's own data.

    scripts/pictures.py             # write docs/pictures/*.svg
    scripts/pictures.py --check     # exit code 1 where one of them is stale

overview    the route of a trade, for the README
providers   the shipped examples of clients (conf/clients)
trade       the messages that docs/start/first-trade.md shows, which a test compares with what is sent
readers     the kinds of entries on the ledger
route       the packages of node/
day         the deadlines of conf/rules.toml, and the alarm before them
status      what `yakujo status` makes of docs/pictures/status.json
"""

import io
import re
import sys
import tomllib
from collections.abc import Callable
from datetime import date, datetime, timedelta
from pathlib import Path

from drawing import Drawing
from rich._export_format import CONSOLE_SVG_FORMAT
from rich.console import Console
from rich.terminal_theme import MONOKAI

from node.cli.market_clock import MarketClock
from node.cli.status import print_status
from node.consortium.setup.monitoring_settings import AlarmSettings
from node.core.ledger.entry import EntryKind
from node.reporting.inspection.status import NodeStatus

ROOT = Path(__file__).parent.parent
FOLDER = ROOT / "docs" / "pictures"


def overview() -> str:
    """Draw a trade's route from two firms over the ledger to their custodians, and who can read it."""
    drawing = Drawing(900, 296, "The route of a trade")
    sides = (
        (20, 260, "Broker", "FIX", "Provider A", "SWIFT MT"),
        (730, 470, "Asset manager", "CSV", "Provider B", "ISO 20022"),
    )
    for firm_x, node_x, firm, native, provider, instruction in sides:
        is_left = firm_x < node_x
        firm_edge, node_edge = (firm_x + 150, node_x) if is_left else (firm_x, node_x + 170)
        middle = (firm_edge + node_edge) / 2
        drawing.box(firm_x, 20, 150, 52, firm, f"keeps its {native}")
        drawing.box(firm_x, 92, 150, 52, "Its custodian", f"gets {instruction}")
        drawing.box(
            node_x, 20, 170, 124, provider, "translates and encrypts,", "matches both sides", kind="yes"
        )
        drawing.line((firm_edge, 46), (node_edge, 46), ends="both")
        drawing.text(middle, 36, "1. figures", "soft")
        drawing.text(middle, 66, "3. result", "soft")
        drawing.line((node_edge, 118), (firm_edge, 118))
        drawing.text(middle, 108, "4. instruction", "soft")
        drawing.line((node_x + 85, 144), (node_x + 85, 214), ends="both")
    drawing.text(450, 184, "2. encrypted entries", "soft")
    drawing.box(
        260, 214, 380, 62, "Shared ledger", "every provider keeps a copy; no central operator", kind="ours"
    )
    drawing.box(730, 214, 150, 62, "Other providers", "cannot read the trade", kind="no")
    drawing.line((640, 245), (730, 245))
    drawing.text(685, 235, "ciphertext", "soft")
    return drawing.svg()


def providers() -> str:
    """Draw the clients with their formats, their service providers, and the ledger."""
    served = {
        "sp1": (("Broker", "broker-fix"), ("Broker", "broker-files")),
        "sp2": (("Asset manager", "manager-cp932"),),
        "sp3": (("Asset manager", "manager-iso20022"), ("Asset manager", "manager-api")),
    }
    drawing = Drawing(980, 410, "Three service providers and the ledger")
    for number, (sp, clients) in enumerate(served.items()):
        left = 30 + 315 * number
        for place, (who, name) in enumerate(clients):
            x = left + 75 + (152 * place - 75 if len(clients) > 1 else 0)
            drawing.box(x, 30, 138, 54, who, describe_format(name))
            drawing.line((x + 69, 84), (x + 69, 150), ends="both")
        drawing.box(
            left, 150, 290, 66, f"Service provider {sp}", "node: translate, encrypt, match", kind="ours"
        )
        drawing.line((left + 145, 216), (left + 145, 280), ends="both")
    drawing.box(30, 280, 920, 105)
    drawing.text(490, 304, "One ledger: encrypted entries in one order, complete at every member", "strong")
    for number, sp in enumerate(("sp1", "sp3", "sp2", "sp1", "sp2", "sp3", "sp1")):
        drawing.box(70 + 122 * number, 318, 100, 34, f"block {number + 1}", kind="ours")
        drawing.text(120 + 122 * number, 371, f"by {sp}", "soft")
    return drawing.svg()


def describe_format(client: str) -> str:
    """Return a label for the format and link of a client in conf/clients."""
    given = tomllib.loads((ROOT / "conf" / "clients" / f"{client}.toml").read_text(encoding="utf-8"))
    return {
        ("fix", "fix"): "FIX 4.4 session",
        ("fix", "folder"): "FIX 4.4 in files",
        ("delimited", "folder"): "CSV files",
        ("iso20022", "folder"): "ISO 20022 files",
        ("canonical", "http"): "JSON over HTTP",
    }[given["format"], given["link"]["kind"]]


def trade() -> str:
    """Draw the messages of docs/start/first-trade.md as a sequence diagram."""
    page = (ROOT / "docs" / "start" / "first-trade.md").read_text(encoding="utf-8")
    acknowledged = re.findall(r"^35=(\w+)$.*?^87=(\d)$", page, re.DOTALL | re.MULTILINE)
    results = re.findall(r",(受付|一致|ファンド不一致),", page)
    meanings = {"3": "received", "2": "tax of F2 differs", "0": "matched"}
    assert [code for _, code in acknowledged] == ["3", "2", "0"], "the page shows another conversation"
    assert {"受付", "一致", "ファンド不一致"} == set(results), "the page shows other results"
    to_broker = [f"35={kind} 87={code}: {meanings[code]}" for kind, code in acknowledged]
    steps = (
        ("broker", "35=AS: the block and the figures of F1 and F2"),
        ("both", to_broker[0], "copies of notice and confirmation"),
        ("manager", "allocations: split and own figures, tax 2,846"),
        ("both", to_broker[1], "ファンド不一致: tax of F2 differs"),
        ("manager", "訂正: the same with tax 2,845"),
        ("both", to_broker[2], "一致: matched"),
    )
    drawing = Drawing(980, 110 + 50 * len(steps), "One trade, step by step")
    places = {"broker": 110, "ledger": 490, "manager": 870}
    for name, words in (
        ("broker", ("Broker", "FIX 4.4")),
        ("ledger", ("Service providers", "order, match, attest")),
        ("manager", ("Asset manager", "CSV")),
    ):
        drawing.line((places[name], 72), (places[name], 90 + 50 * len(steps)), kind="thread", ends="")
        drawing.box(places[name] - 80, 20, 160, 52, *words, kind="ours" if name == "ledger" else "box")
    for number, (who, *words) in enumerate(steps):
        y = 112 + 50 * number
        if who == "both":
            drawing.line((places["ledger"] - 6, y), (places["broker"], y))
            drawing.line((places["ledger"] + 6, y), (places["manager"], y))
            drawing.box(places["ledger"] - 6, y - 6, 12, 12, kind="ours")
            drawing.text(300, y - 7, words[0], "soft")
            drawing.text(680, y - 7, words[1], "soft")
        else:
            drawing.line((places[who], y), (places["ledger"], y))
            drawing.text(300 if who == "broker" else 680, y - 7, words[0], "soft")
    return drawing.svg()


YES, NO = "reads", "ciphertext"
PARTIES = (YES, NO, "granted days")
EVERYONE = (YES, YES, YES)
ANNOUNCEMENTS = (EntryKind.RECORDING, EntryKind.CAPABILITIES, EntryKind.SALT)
READERS: dict[tuple[EntryKind, ...], tuple[str, tuple[str, str, str]]] = {
    (EntryKind.SEALED,): ("Messages of a trade", PARTIES),
    (EntryKind.ATTESTATION, EntryKind.STANDING): ("Attestations of results", PARTIES),
    (EntryKind.ORIGIN, EntryKind.HOST_RECORD): (
        "Sending clients, data for a standby",
        ("the sender's only", NO, NO),
    ),
    (EntryKind.WORD,): ("Notes on a trade", PARTIES),
    (
        EntryKind.DEED,
        EntryKind.DOUBT,
        EntryKind.CUSTODIAN,
        EntryKind.ANSWER_PACK,
        EntryKind.DISPATCH,
        EntryKind.OWN_KEY,
    ): (
        "Staff actions, custodian messages",
        ("one side's only", NO, NO),
    ),
    (EntryKind.DOCUMENT,): ("Rules and corrections of two sides", (YES, NO, "with any grant")),
    (EntryKind.KEY, EntryKind.GRANT): ("Secrets of a day", PARTIES),
    (EntryKind.ACT, EntryKind.RETIRE, EntryKind.DAY_KEYS): ("Members, master data, public keys", EVERYONE),
    (EntryKind.CHECKPOINT, EntryKind.TIME, EntryKind.HOST, *ANNOUNCEMENTS): (
        "Checkpoints, time, active hosts",
        EVERYONE,
    ),
}


def readers() -> str:
    """Draw a table of who can read each kind of ledger entry."""
    assert sorted(kind for kinds in READERS for kind in kinds) == sorted(EntryKind), (
        "a kind of entry is missing"
    )
    drawing = Drawing(980, 118 + 44 * (len(READERS) + 1), "Who can read what")
    heads = (
        ("Service providers of", "All other", "An auditor or"),
        ("the two sides", "members", "later reader"),
    )
    for column in range(3):
        drawing.text(450 + 200 * column, 34, heads[0][column], "strong")
        drawing.text(450 + 200 * column, 52, heads[1][column], "strong")
    rows = [*READERS.values(), ("Who published it, when, and its size class", EVERYONE)]
    for number, (what, cells) in enumerate(rows):
        y = 70 + 44 * number
        drawing.text(30, y + 23, what, anchor="start")
        for column, cell in enumerate(cells):
            kind = {YES: "yes", NO: "no"}.get(cell, "box")
            drawing.box(360 + 200 * column, y, 180, 34, cell, kind=kind)
    drawing.text(30, 98 + 44 * len(rows), "Clients see only what concerns their own firm.", "soft", "start")
    return drawing.svg()


ROUTE = (  # ARCHITECTURE.md's steps in order: the package, and what happens there
    (
        ("1", "adapters/links", "take the bytes"),
        ("2", "node/pipeline/inbound", "store, then acknowledge"),
        ("3", "adapters/formats", "bytes to fields"),
    ),
    (
        ("3", "adapters/mapping", "fields to canonical"),
        ("4", "node/consortium/network_state", "names of master data"),
        ("5", "node/pipeline/publishing", "outbox, ledger block"),
    ),
    (
        ("6", "node/consortium/encryption", "encrypt"),
        ("7", "node/consortium/nats", "one order for all"),
        ("8", "node/pipeline/replica", "check, archive, apply"),
    ),
    (
        ("9, 10", "node/pipeline/contracts", "match, attest"),
        ("11", "node/pipeline/outbound", "write answers, copies"),
        ("12", "adapters/links", "deliver them"),
    ),
)


def route() -> str:
    """Draw a message's route through the packages, and the answer's route back."""
    drawing = Drawing(980, 470, "The route of one message")
    for row, packages in enumerate(ROUTE):
        for column, (step, package, does) in enumerate(packages):
            assert (ROOT / package).is_dir(), f"{package} is no folder"
            x, y = 150 + 250 * column, 30 + 100 * row
            kind = "ours" if package.startswith("node") else "box"
            drawing.box(x, y, 200, 60, f"{step}  {package.removeprefix('node/')}", does, kind=kind)
            if column:
                drawing.line((x - 50, y + 30), (x, y + 30))
        if row:
            y = 30 + 100 * row
            drawing.line(
                (850, y - 70), (880, y - 70), (880, y - 20), (128, y - 20), (128, y + 30), (150, y + 30)
            )
    drawing.box(20, 30, 86, 60, "client")
    drawing.line((106, 60), (150, 60))
    drawing.line((850, 360), (900, 360), (900, 430), (63, 430), (63, 90))
    drawing.text(490, 450, "answers and copies", "soft")
    return drawing.svg()


def day() -> str:
    """Draw a trade date's timeline with its deadlines."""
    rules = tomllib.loads((ROOT / "conf" / "rules.toml").read_text(encoding="utf-8"))["rules"]
    first, last = rules["deadlines"]["remind_at"]
    alarm = datetime.combine(date.min, first) - timedelta(seconds=AlarmSettings().before_deadline_seconds)
    moments = (
        (f"{alarm:%H:%M}", "alarm", "The service providers", "look at open trades."),
        (f"{first:%H:%M}", "first deadline", "Both sides receive", "what is still open."),
        (f"{last:%H:%M}", "last deadline", "They receive it again."),
        ("later", "", "A silent side is notified", "at once of a new message."),
    )
    drawing = Drawing(980, 170, "A trade date with its deadlines")
    drawing.line((40, 80), (940, 80))
    for number, (at, name, *words) in enumerate(moments):
        x = 140 + 235 * number
        drawing.box(x - 6, 74, 12, 12, kind="ours")
        drawing.text(x, 36, at, "strong")
        drawing.text(x, 56, name, "soft")
        for line, text in enumerate(words):
            drawing.text(x, 112 + 18 * line, text, "soft")
    return drawing.svg()


def status() -> str:
    """Draw a terminal with the output of `yakujo status`."""
    found = NodeStatus.model_validate_json((FOLDER / "status.json").read_bytes())
    console = Console(
        record=True, width=92, file=io.StringIO(), highlight=False, emoji=False, force_terminal=True
    )
    print_status(found, MarketClock("Asia/Tokyo"), console)
    page = re.sub(
        r"@font-face \{\{.*?\}\}", "", CONSOLE_SVG_FORMAT, flags=re.DOTALL
    )  # no fonts from elsewhere
    shown = console.export_svg(title="yakujo status", theme=MONOKAI, code_format=page, unique_id="status")
    return "\n".join(line.rstrip() for line in shown.splitlines()) + "\n"


PICTURES: dict[str, Callable[[], str]] = {
    each.__name__: each for each in (overview, providers, trade, readers, route, day, status)
}


def main() -> int:
    """Write all pictures, or with --check list the stale ones."""
    check, stale = "--check" in sys.argv[1:], 0
    for name, draw in PICTURES.items():
        path, drawn = FOLDER / f"{name}.svg", draw()
        if not path.exists() or path.read_text(encoding="utf-8") != drawn:
            stale += 1
            if check:
                print(f"{path.relative_to(ROOT)} is stale: run scripts/pictures.py")
            else:
                path.write_text(drawn, encoding="utf-8")
    return 1 if check and stale else 0


if __name__ == "__main__":
    sys.exit(main())
