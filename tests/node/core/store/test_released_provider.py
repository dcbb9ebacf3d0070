"""The guest, position holds and tables of release 0.6.0 continue after an upgrade, and after a recovery.

The tests use only commands, files and the page, and judge by the custodian's messages.
"""

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from aiohttp import ClientSession, DummyCookieJar
from lxml import html
from scenes.nodes.running_node import Daemon, as_data, until
from scenes.releases import released_provider as trades
from scenes.releases.released_nodes import RELEASED, unpacked, vote_for_new_messages, with_free_ports
from scenes.releases.released_provider import (
    CANCEL,
    REPLACE,
    Clients,
    CustodianMessage,
    build_table,
    calculate_net,
    run_command,
    shift_clock,
)
from scenes.releases.released_settlement import open_invitation

from node.core.base.box_cipher import BoxCipher

ARCHIVE = RELEASED / "99d0822" / "provider.tar.xz"
pytestmark = pytest.mark.xdist_group("running node")


class Provider:
    """The unpacked archive. earlier: the release's messages, which the custodian has collected."""

    def __init__(self, folder: Path) -> None:
        self.root = unpacked(ARCHIVE, folder) / "node"
        self.node = self.root / "sp1"
        self.environment = shift_clock(20)
        self.clients = Clients(self.node)
        self.held = json.loads((self.root / "held.json").read_text())
        self.earlier = {one[:2]: one for one in self.clients.read_custodian()}
        self._expected: list[CustodianMessage] = []
        for file in self.node.glob("exchange/*/out/*"):
            file.unlink()

    def expect(self, *expected: tuple[str, int, int]) -> list[CustodianMessage]:
        """Wait for exactly these further messages: function, trade, and the yen added to its price."""
        until(lambda: len(self._list_new()) >= len(expected) and self.clients.is_at_rest())
        new = sorted(self._list_new())
        self._expected += new
        assert [one[:3] for one in new] == [
            (function, trade, calculate_net(trade, extra_yen)) for function, trade, extra_yen in expected
        ]
        for one in new:
            if one.function == "CANC":
                assert one.instruction == self.earlier["NEWM", one.quantity].reference
        return new

    def expect_release(self, trade: int) -> None:
        """Wait for a held instruction, under the reference that the release gave it."""
        [released] = self.expect(("NEWM", trade, 0))
        assert released.reference == self.held[str(trade)]

    def _list_new(self) -> list[CustodianMessage]:
        """List the messages that no test has expected, except marked repeats of the release's."""
        earlier = {one[:5] for one in self.earlier.values()}
        found = [
            one for one in self.clients.read_custodian() if not (one[:5] in earlier and "{PDE:" in one.text)
        ]
        for one in self._expected:
            found.remove(one)
        return found

    def confirm_arrival(self) -> None:
        """Answer for the custodian, whose instruction is not repeated because a firm asks to cancel it."""

        def list_in_doubt() -> list[str]:
            return re.findall(r"in doubt/custodian/(\w+)", json.dumps(as_data("status", self.node)))

        until(list_in_doubt)
        [reference] = set(list_in_doubt())
        assert reference in {one.reference for one in self.earlier.values()}
        arguments = ("client", "resend", "custodian", self.node, "--reference", reference, "--arrived")
        run_command(self.environment, *arguments)

    def recover(self) -> str:
        """Lose the node's folder, and recover it. The backup is restored first, to change its ports."""
        shutil.rmtree(self.node)
        run_command(
            self.environment,
            "backup",
            "restore",
            self.root / "backups",
            self.node,
            "--key",
            self.root / "key",
        )
        with_free_ports([self.node])
        output = run_command(self.environment, "node", "recover", self.node)
        return " ".join(output.split())

    def make_mirror_original(self) -> None:
        """Correct the mirror's recorded path and change time, by which the node would see a copy."""
        cipher = BoxCipher(bytes.fromhex((self.node / "keys/mirror.secret").read_text()))
        mirror, name = self.root / "mirror", "000001/heartbeat"
        claim = self.node / "data/mirror-claim.json"
        claim.write_text(json.dumps(json.loads(claim.read_text()) | {"folder": str(mirror.resolve())}))
        heartbeat = json.loads(cipher.opened((mirror / name).read_bytes(), name))
        heartbeat["mark_ctime"] = (mirror / heartbeat["mark"]).stat().st_ctime_ns
        (mirror / name).write_bytes(cipher.closed(json.dumps(heartbeat).encode(), name))


@pytest.fixture(scope="module", params=["upgraded", "recovered"])
def provider(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Provider]:
    found = Provider(tmp_path_factory.mktemp(request.param))
    found.make_mirror_original()
    if request.param == "recovered":
        assert "replayed from the mirror" in found.recover()
    else:
        with_free_ports([found.node])
    with Daemon(found.node, found.environment):
        vote_for_new_messages(found.node)
        if request.param == "recovered":
            found.confirm_arrival()
        found.expect()
        yield found
        found.expect()
    if request.param == "upgraded":
        assert [one for one in found.clients.read_custodian() if "{PDE:" in one.text] == []


def test_the_guests_open_trade_is_instructed_with_its_ssi(provider: Provider):
    provider.clients.send("AS", trades.GUEST_OPEN)
    [instruction] = provider.expect(("NEWM", trades.GUEST_OPEN, 0))
    for field in (f"SELL//{trades.GUEST_BIC}", "DEAG//GCUSJPJT", "SAFE//G-700", "SAFE//SAFE-F1"):
        assert field in instruction.text
    provider.clients.send("J AS", trades.GUEST_LIVE, CANCEL)
    provider.expect(("CANC", trades.GUEST_LIVE, 0))


def test_a_rebooking_leaves_once_when_the_custodian_has_cancelled(provider: Provider):
    provider.clients.confirm_cancellation(provider.earlier["CANC", trades.CANCELLED])
    provider.expect_release(trades.BEHIND_CANCELLED)


def test_a_rebooking_waits_for_the_consent_and_then_for_the_custodian(provider: Provider):
    provider.clients.send("AS", trades.CHANGING, CANCEL)
    [cancellation] = provider.expect(("CANC", trades.CHANGING, 0))
    provider.clients.confirm_cancellation(cancellation)
    provider.expect_release(trades.BEHIND_CHANGING)


async def test_a_possible_duplicate_leaves_once_as_a_further_trade(provider: Provider):
    async with ClientSession(cookie_jar=DummyCookieJar(), headers={"Connection": "close"}) as session:
        invitation = run_command(provider.environment, "user", "invite", "trial", provider.node)
        user = await open_invitation(session, invitation)
        page = html.fromstring((await user.get(f"/trades/AS{trades.POSSIBLE_DUPLICATE}-0")).text)
        [form] = page.xpath("//form[.//button[normalize-space() = 'It is a further trade']]")
        provider.expect()
        for _ in range(2):
            await user.post(form.action, **dict(form.form_values()))
    provider.expect_release(trades.POSSIBLE_DUPLICATE)


@pytest.mark.parametrize("client", trades.TABLES)
def test_a_tables_next_file_amends_and_cancels_the_right_trades(provider: Provider, client: str):
    clients, (repeated, amended, cancelled) = provider.clients, trades.TABLES[client]
    assert "\nkey = " in (provider.node / "mappings" / client / "trades.toml").read_text()
    changes = build_table(client, "AMEND", amended, extra_yen=7), build_table(client, "CANCEL", cancelled)
    rows = b"".join(one.partition(b"\n")[2] for one in changes)
    known = {one["trade"] for one in as_data("trade", "list", provider.node)}
    clients.drop(client, "csv", build_table(client, "NEW", repeated) + rows)
    provider.expect()  # the broker has yet to consent
    clients.send("AS", amended, REPLACE, extra_yen=7)
    clients.send("AS", cancelled, CANCEL)
    for cancellation in provider.expect(("CANC", amended, 0), ("CANC", cancelled, 0)):
        clients.confirm_cancellation(cancellation)
    provider.expect(("NEWM", amended, 7))
    assert {one["trade"] for one in as_data("trade", "list", provider.node)} == known
