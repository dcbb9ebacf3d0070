"""A confirmation has the custodian's figures and accounts, and names the one that it replaces."""

import csv
import io
import re

import messages
from guest_desk import guest_desk
from guest_scene import BIC, add_guests, new_guest
from guest_trades import report
from native_messages import affirmed
from scene import until


def read_rows(text: str) -> list[dict[str, str]]:
    return list(csv.DictReader(io.StringIO(text.removeprefix("\ufeff"))))


def pick(rows, *names: str) -> list[tuple[str, ...]]:
    return [tuple(one[name] for name in names) for one in rows]


async def test_each_change_names_the_confirmation_that_it_replaces(tmp_path):
    async with guest_desk(tmp_path) as desk:

        async def read(query: str = "trade=A1"):
            return read_rows(await desk.read(desk.guest, f"/confirmations.csv?{query}"))

        await desk.host.send(broker=report())
        assert await read() == []
        await desk.host.send(fix=affirmed("A1"))
        [first] = await read()
        text = await desk.read(desk.guest, "/trades/A1")
        assert [one in text for one in ("Nobody has", "Instruct your custodian", "G-700")] == [
            False,
            True,
            True,
        ]
        await desk.change_account("G-701")
        await desk.press(desk.sponsor, "A1", "Cancel and instruct again")
        assert await read() == [first]
        assert "is pending" in await desk.read(desk.guest, "/confirmations")
        await desk.press(desk.guest, "A1", "Consent")
        assert pick(await read(""), "Status", "Client account", "Instruction") == [("Amendment", "G-701", "")]
        await desk.confirm_cancellations()
        await desk.press(desk.sponsor, "A1", "Ask to cancel")
        await desk.press(desk.guest, "A1", "Consent to cancel")
        rows, (old, _, new, _) = await read(), desk.host.instructed(r"SEME//(\S+)")
        assert pick(rows, "Status", "Replaces", "Broker reference", "Client account", "Instruction") == [
            ("Cancellation", rows[1]["Confirmation"], "A1", "G-701", new),
            ("Replaced", first["Confirmation"], "A1", "G-701", new),
            ("Replaced", "", "A1", "G-700", old),
        ]
        assert rows[2] == first | {"Status": "Replaced"}
        assert await read("day=2026-11-20") == rows[:1]
        assert read_rows(await desk.read(desk.sponsor, "/confirmations.csv?trade=A1")) == rows
        assert "cancel that instruction yourself" in await desk.read(desk.guest, "/trades/A1")


async def test_a_day_is_paged_and_shown_to_no_other_guest(tmp_path, monkeypatch):
    monkeypatch.setattr("node.web.page.confirmations_view.TRADES_AT_ONCE", 1)
    async with guest_desk(tmp_path, name="=Hinoki <b>") as desk:
        host, other = (
            desk.host,
            new_guest(name="Sugi", lei=None, bic="SUGIJPJT", addresses=("a@sugi.example",)),
        )
        await add_guests(host.scene, host.node, other)
        for name in ("A1", "A2"):
            await host.send(broker=messages.report(name, investor=BIC), fix=affirmed(name))
        rows = read_rows(await desk.read(desk.guest, "/confirmations.csv"))
        assert pick(rows, "Net amount") == [("56972601",), ("28486300",)] * 2
        assert rows[0]["Client"] != host.guest.name
        text = await desk.read(desk.guest, "/confirmations")
        assert all(one in text for one in ("85,458,901 JPY", "Hinoki &lt;b&gt;", 'rel="next"'))
        assert host.guest.id not in text
        await until(lambda: other.guest.id in desk.page.sign_ins.roster.guests)
        await (stranger := desk.page.browser()).sign_in(
            desk.page.sign_ins, f"a@sugi.example at {other.guest.id}"
        )
        for trade in ("A1", *re.findall(r'href="/trades/([^"]+)', text)):
            for suffix in ("", ".csv"):
                assert (await stranger.get(f"/confirmations{suffix}?trade={trade}")).status == 404
        for user, name in ((stranger, "Hinoki"), (desk.sponsor, "Sugi")):
            assert (
                read_rows(await desk.read(user, f"/confirmations.csv?day=2026-11-20&counterparty={name}"))
                == []
            )
