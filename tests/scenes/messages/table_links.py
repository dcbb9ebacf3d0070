"""A client whose mapping `client add` drafts from a table, in a dry run of a node's pipeline."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

from canonical.contracts.facade import Half
from canonical.message import Role
from node.consortium.setup.settings import load_settings
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.rehearsal.stand_in import build_missing_messages
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import clear_mapping_cache
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.history.sides import list_messages_in_force
from node.pipeline.preview.dry_run import DryRun
from node.workflow.uploads.preview import Upload, preview_upload
from scenes.nodes.running_node import yakujo

MANAGER = "YAKUJOTRIALFUNDS0017"
TERMS, TOYOTA = "Trade Date,Settle Date,ISIN,Price,Currency", "2026-11-20,2026-11-25,JP3633400001,2800,JPY"


def table(header: str, *rows: str, title: str = "") -> bytes:
    return "\n".join([f"{title}{header},{TERMS}", *(f"{row},{TOYOTA}" for row in rows), ""]).encode()


class Link:
    """The drafted client in a dry run."""

    def __init__(self, plan: PlannedNode, run: DryRun) -> None:
        self.run, self.client = run, build_client(plan.drafts[0], plan.current.now, None)
        self.view = SimpleNamespace(network_state=plan.current, connection=run.connection, language=None)
        self._plan, self._seen = plan, 0

    @contextmanager
    def restart(self) -> Iterator["Link"]:
        """Open the same client on an empty store."""
        with self._plan.run(self._plan.drafts) as run:
            yield Link(self._plan, run)

    def add_broker(self, lei: str) -> None:
        """Give the manager a further broker, from the next `restart` on."""
        plan, own = self._plan, {"lei": lei, "name": "Rival Brokers", "bic": None, "codes": ()}
        plan.firms[lei] = plan.counterparties[0].model_copy(update=own)
        plan.counterparties.append(plan.firms[lei])
        plan.network = plan._build_network()

    def add_first_investor(self, lei: str) -> None:
        """Give the broker a client without funds, which is listed first from the next `restart` on."""
        plan, own = self._plan, {"lei": lei, "name": "Aoba Funds", "bic": None, "codes": (), "funds": ()}
        plan.firms = {lei: plan.counterparties[0].model_copy(update=own), **plan.firms}
        plan.counterparties.insert(0, plan.firms[lei])
        plan.network = plan._build_network()

    def take_rejections(self) -> str:
        """Return the texts of the rejections since the last call."""
        texts = self.run.connection.execute("SELECT text FROM refused ORDER BY rowid").fetchall()
        seen, self._seen = self._seen, len(texts)
        return "\n".join(text for (text,) in texts[seen:])

    def upload(self, raw: bytes) -> list[str]:
        """Upload a file on the page, confirm what is proposed or comes first, and return the outcomes."""
        answers = {}
        while (preview := preview_upload(self.view, MANAGER, Upload("trades", raw), answers)).form.open:
            answers |= {one.key: one.proposed or one.options[0].value for one in preview.form.open}
        if preview.can_be_sent:
            self.run.receive(staff_name(MANAGER), preview.raw)
        return [one.outcome for one in preview.trades]

    def parse(self, raw: bytes) -> list:
        """Parse a file without sending it."""
        return self.run.parser.items(self.client, "a" * 64, raw)

    def send(self, raw: bytes) -> list[str]:
        """Send a file, and return the allocations of each message that reaches the matching."""
        before = len(self.run.submissions)
        self.run.receive("desk", raw)
        return [
            " ".join(
                f"{one.account.code}={int(one.quantity)}"
                for one in getattr(sent.messages[0], "allocations", ())
            )
            or "cancel"
            for sent in self.run.submissions[before:]
        ]

    def read(self, raw: bytes) -> list[str]:
        """Return each trade's side and allocations, or else the rejection as the client gets it."""
        found = []
        for item in self.parse(raw):
            if isinstance(item, DirectReply):
                found.append(b"".join(self.client.answer(item.name, item.answer, item.echo)).decode())
            else:
                first = item.submission.messages[0]
                shares = (f"{one.account.code}={int(one.quantity)}" for one in first.allocations)
                found.append(" ".join((first.terms.side.value, *shares)))
        return found


@contextmanager
def add(
    folder: Path, sample: bytes, *options: str, contract: str | None = None, firm: str = MANAGER
) -> Iterator[Link]:
    """Draft a client. contract: the keys under [table] of a mapping as 0.7.0 saved it; empty for 0.6.0."""
    node, path = folder / "sp1", folder / "sample"
    path.write_bytes(sample)
    yakujo("init", node)
    with patch("node.operations.rehearsal.rehearse.MARKETS_MAX", 0):  # saves the go-live cases
        done = yakujo("client", "add", "desk", node, "--sample", path, "--institution", firm, *options)
    assert "trades: 1; rejected messages: 0;" in done.stdout, done.stdout + done.stderr
    for mapping in node.rglob("*.toml") if contract is not None else ():
        if "[table.columns]" in (text := mapping.read_text()):
            text = re.sub(r"(?m)^(\[table]|key = |files = ).*\n", "", text)
            text = re.sub(r"(?s)\[table.constants].*?\n\n", "", text)
            mapping.write_text(text.replace("[table.columns]", f"[table]\n{contract}\n[table.columns]"))
            clear_mapping_cache()
    plan = PlannedNode(node, load_settings(node / "node.toml"), firm)
    with plan.run(plan.drafts) as run:
        yield Link(plan, run)


def list_sides(link: Link) -> Iterator[tuple[Half, list]]:
    connection = link.run.connection
    for (text,) in connection.execute("SELECT value FROM state WHERE class = 'Half'").fetchall():
        if (side := Half.model_validate_json(text)).role is Role.INVESTOR and side.statements:
            yield side, [one for _, part in list_messages_in_force(connection, side) for one in part]


def agree_to_all(link: Link) -> None:
    """Have the broker consent to every request, and confirm every open trade."""
    link.run.assume_answers(MANAGER, (), {})
    for side, messages in list(list_sides(link)):
        if not side.agreed:
            confirmed = build_missing_messages(messages, None)[Role.BROKER]
            link.run.receive(staff_name(side.broker), encode_staff_messages(confirmed))
