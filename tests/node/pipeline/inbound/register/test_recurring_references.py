"""Both firms start their references at 1 each day. The custodian gets each true trade, and no other."""

import re
import shutil
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import date

import pytest
from desk_messages import CANCEL, REPLACE, write_acceptance
from scenes.nodes.desk_scene import BLOCK, HOLIDAYS, SERVED, Desks, write
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, founded
from scenes.nodes.scene import in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import status
from scenes.settlement.settlement_views import confirmation
from scenes.stores.archiving import Archiver
from scenes.trading import two_days
from scenes.trading.two_days import FUND, TRADES, list_instructed, list_rejected, report
from simulated_desks import DESK_CLIENTS

from adapters.clock import epoch_microseconds
from node.operations.recovery.restore import restore_store

_, OTHER_FUND = BLOCK.funds
THURSDAY, FRIDAY = (replace(TRADES[one], buys=True, price=1000) for one in ("O1", "O2"))
TWIN = replace(FRIDAY, funds=THURSDAY.funds)
PAIRS = [("J", "AK"), ("J", "AS"), ("J", "MT515"), ("CSV", "AK"), ("setr", "setr")]
HOUR = 3_600_000_000


class Days(Desks):
    """Desks whose nodes begin on the evening before the tests' day."""

    def __init__(self, scene) -> None:
        super().__init__(scene)
        self.offset, self.archiver = -20 * HOUR, Archiver(scene.sp1)
        for node in scene.nodes.values():
            node.clock = lambda: epoch_microseconds() + self.offset

    def pass_night(self) -> None:
        """Move the clocks to the next afternoon."""
        self.offset = 0

    async def book(self, kinds, block, reference="1", **changes) -> dict[str, str]:
        """Both firms state a trade under one reference, and under one block name. Return the last answers."""
        await self.say(INVESTOR, kinds[0], block, reference, **changes)
        return await self.say(BROKER, kinds[1], block, reference, **changes)

    async def say(self, firm, kind, block, reference="1", **changes) -> dict[str, str]:
        """One firm states a trade."""
        return await self.send(firm, kind, state(firm, kind, block, reference, **changes))


def state(firm, kind, block, reference="1", **changes) -> bytes:
    fund = list(block.funds)[-1] if kind in ("AK", "MT514", "MT515") else None
    usual = {"block": block, "fund": fund, "order": "", "group": "G1", "block_id": "K1"}
    return write(firm, kind, reference, **usual | changes)


@asynccontextmanager
async def open_days(folder, served=SERVED):
    days = Days(scene := in_folder(folder, MemoryLedger(), {}, served, has_ssis=True))
    reads, plan = (
        {"MT548": "MT548", "MT545": "MT545", "MT547": "MT545"},
        {"replicas": 1, "calendars": [HOLIDAYS]},
    )
    custodians = (
        custodian_settings("mt", reads, name="broker-custodian", institution=BROKER),
        custodian_settings("mt", reads, name="manager-custodian", institution=INVESTOR),
    )
    for node in scene.nodes.values():
        node.network = founded(
            served, also=tuple(BLOCK.funds), plan=plan, agreeing={"own_figures_first": False}
        )
        node.clients = (*DESK_CLIENTS.values(), *custodians)
    async with running(scene):
        yield days


async def restore(days) -> None:
    await days.node.stop()
    shutil.rmtree(days.node.folder)
    restore_store(days.node.folder)
    await days.node.start()
    await days.scene.settled()


@pytest.mark.parametrize("kinds", PAIRS, ids="-".join)
async def test_each_days_trade_is_instructed_once_and_answered_under_its_own_reference(tmp_path, kinds):
    async with open_days(tmp_path) as days:
        await days.book(kinds, THURSDAY)
        days.pass_night()
        own = await days.say(INVESTOR, kinds[0], TWIN)
        await days.say(BROKER, kinds[1], TWIN)
        for block in (THURSDAY, TWIN):
            await days.book(kinds, block)
        assert (list_instructed(days), days.queue(BROKER), days.queue(INVESTOR)) == ([700, 700], (), ())
        assert list_rejected(days) == []
        answers = [text for client, text in own.items() if client.startswith("manager-desk")]
        assert answers
        assert "(2026" not in "".join(answers)


@pytest.mark.parametrize("kinds", PAIRS[:4], ids="-".join)
@pytest.mark.parametrize(
    ("cancelled", "left"),
    [(FRIDAY, 300), (THURSDAY, 700), (replace(THURSDAY, trade_date=FRIDAY.trade_date), 700)],
    ids=["today's", "yesterday's", "yesterday's with the day of sending"],
)
async def test_a_cancellation_ends_only_the_trade_whose_terms_it_repeats(tmp_path, kinds, cancelled, left):
    async with open_days(tmp_path) as days:
        await days.book(kinds, THURSDAY)
        days.pass_night()
        await days.book(kinds, FRIDAY)
        await days.book(kinds, cancelled, "2", action=CANCEL, earlier="1")
        assert (list_instructed(days, "CANC"), list_rejected(days)) == ([left], [])


@pytest.mark.parametrize("is_burst", [False, True], ids=["one by one", "in a burst"])
async def test_a_cancellation_that_fits_two_days_holds_both_until_it_names_one(tmp_path, is_burst):
    async with open_days(tmp_path) as days:
        await days.say(INVESTOR, "J", THURSDAY)
        days.pass_night()
        later = state(INVESTOR, "J", TWIN), state(INVESTOR, "J", TWIN, "2", action=CANCEL, earlier="1")
        for together in [later] if is_burst else zip(later):
            await days.send(INVESTOR, "J", *together)
        [rejection] = list_rejected(days)
        assert "cite it as 1(20261120), 1(20261119)" in rejection
        await days.say(BROKER, "AS", THURSDAY, "S1")
        await days.say(BROKER, "AS", TWIN, "S2")
        assert list_instructed(days) == []
        await days.say(INVESTOR, "J", THURSDAY, "3", action=CANCEL, earlier="1(20261119)")
        await days.say(BROKER, "AS", THURSDAY, "S3", action=CANCEL, earlier="S1")
        assert sorted(days.statuses()) == ["CANA", "MAGR"]


async def test_a_cancellation_without_terms_cancels_neither_day(tmp_path):
    async with open_days(tmp_path) as days:
        await days.say(INVESTOR, "setr", THURSDAY)
        days.pass_night()
        await days.say(INVESTOR, "setr", FRIDAY)
        await days.say(INVESTOR, "setr", FRIDAY, "2", action=CANCEL, earlier="1")
        for block in (THURSDAY, FRIDAY):
            await days.say(BROKER, "AS", block)
        assert (days.statuses(), list_instructed(days)) == (["MAGR", "MAGR"], [])


async def test_a_cancellation_with_yesterdays_very_bytes_holds_todays_trade(tmp_path):
    async with open_days(tmp_path) as days:
        for block in (THURSDAY, FRIDAY):
            await days.say(INVESTOR, "setr", block)
            await days.say(INVESTOR, "setr", block, "2", action=CANCEL, earlier="1")
            days.pass_night()
        await days.say(BROKER, "AS", FRIDAY)
        assert (list_instructed(days), len(list_rejected(days))) == ([], 1)


@pytest.mark.parametrize("is_cancelled", [True, False], ids=["after a cancellation in doubt", "without one"])
async def test_a_rebooking_is_not_instructed_beside_the_trade_that_it_may_replace(tmp_path, is_cancelled):
    kinds = ("setr", "setr")
    async with open_days(tmp_path) as days:
        await days.book(kinds, THURSDAY)
        days.pass_night()
        await days.book(kinds, FRIDAY)
        if is_cancelled:
            await days.book(kinds, THURSDAY, "2", action=CANCEL, earlier="1")
        await days.book(kinds, replace(THURSDAY, funds={FUND: 500}), "3", block_id="K3")
        assert list_instructed(days) == ([300, 700] if is_cancelled else [300, 500, 700])
        if is_cancelled:
            await days.book(kinds, THURSDAY, "4", action=CANCEL, earlier="1(20261119)")
            for client in ("broker-custodian", "manager-custodian"):
                name = re.search(r"SEME//(\w+)", days.node.link.to(client)[0].raw.decode())[1]
                await days.node.arrives(client, status(name, "IPRC//CAND"))
            await days.scene.settled()
            assert (list_instructed(days), list_instructed(days, "CANC")) == ([300, 500, 700], [700])


async def test_a_response_to_a_recurring_exec_id_means_its_own_days_report(tmp_path):
    async with open_days(tmp_path) as days:
        await days.send(BROKER, "8", report(two_days.THURSDAY))
        days.pass_night()
        await days.send(BROKER, "8", report(two_days.FRIDAY))
        await days.send(INVESTOR, "AT", write_acceptance("AT", INVESTOR, "", "E1", "20261120"))
        query = (
            "SELECT expand(submission) ->> '$.messages[0].answers' FROM said ORDER BY position DESC LIMIT 1"
        )
        assert (days.node.rows(query), list_rejected(days)) == ([("E1-20261120",)], [])


@pytest.mark.parametrize("action", [CANCEL, REPLACE])
async def test_the_change_of_a_trade_that_never_came_leaves_yesterdays(tmp_path, action):
    async with open_days(tmp_path) as days:
        await days.book(("J", "AK"), THURSDAY)
        days.pass_night()
        await days.book(("J", "AK"), FRIDAY, "2", action=action, earlier="1")
        assert (days.statuses(), list_instructed(days, "CANC")) == (["MAGR"], [])
        assert [one.partition(":")[0] for one in list_rejected(days)] == ["72", "772"]
        await days.book(("J", "AK"), FRIDAY, "3", action=action, earlier="1(20261119)")
        assert list_instructed(days, "CANC") == [700]


async def test_an_affirmation_of_todays_copy_is_no_resend_of_yesterdays(tmp_path):
    async with open_days(tmp_path) as days:
        for block, copy in ((THURSDAY, "1"), (FRIDAY, "1(20261120)")):
            await days.say(INVESTOR, "MT514", block)
            await days.say(BROKER, "MT515", block)
            await days.accept(INVESTOR, "MT517", "2", copy)
            days.pass_night()
        assert list_instructed(days) == [300, 700]


async def test_a_twin_that_comes_on_the_same_day_holds_nothing_and_can_be_replaced(tmp_path):
    async with open_days(tmp_path) as days:
        for block in (THURSDAY, TWIN):
            await days.say(INVESTOR, "J", block)
        await days.say(
            INVESTOR, "J", corrected := replace(TWIN, price=1005), "2", action=REPLACE, earlier="1"
        )
        await days.say(BROKER, "AS", THURSDAY, "S1")
        await days.say(BROKER, "AS", corrected, "S2")
        assert (list_instructed(days), len(list_rejected(days))) == ([700, 700], 1)


@pytest.mark.parametrize("action", [CANCEL, REPLACE])
async def test_the_change_of_todays_rejected_message_leaves_yesterdays_trade(tmp_path, action):
    async with open_days(tmp_path) as days:
        await days.say(INVESTOR, "J", THURSDAY)
        days.pass_night()
        await days.say(INVESTOR, "J", unknown := replace(FRIDAY, funds={"NOFUND": 300}))
        await days.say(
            INVESTOR, "J", unknown if action == CANCEL else FRIDAY, "2", action=action, earlier="1"
        )
        for block in (THURSDAY, FRIDAY):
            await days.say(BROKER, "AS", block)
        assert list_instructed(days) == ([700] if action == CANCEL else [300, 700])


@pytest.mark.parametrize(("day", "expected"), [("20261119", [700]), ("20261120", [300]), ("20261118", [])])
async def test_an_affirmation_means_the_confirmation_of_its_trade_date(tmp_path, day, expected):
    async with open_days(tmp_path) as days:
        for block in (THURSDAY, FRIDAY):
            await days.say(INVESTOR, "J-split", block)
            await days.say(BROKER, "AK", block, allocation="1")
            days.pass_night()
        await days.send(INVESTOR, "AU", write_acceptance("AU", INVESTOR, "", "1", day))
        assert (list_instructed(days), len(list_rejected(days))) == (expected, not expected)
        assert any("Your response to 1 was" in one.title.en for one in days.queue(INVESTOR)) is (not expected)


async def test_a_confirmation_that_comes_first_finds_todays_allocation(tmp_path):
    async with open_days(tmp_path) as days:
        await days.say(INVESTOR, "J", THURSDAY)
        days.pass_night()
        copy = await days.say(BROKER, "AK", FRIDAY, "C1", allocation="1")
        await days.say(INVESTOR, "J", FRIDAY)
        assert list_instructed(days) == [300]
        assert re.findall(r"\|70=([^|]*)", copy["manager-desk-fix"]) == ["1"]


NEW_DATE = replace(THURSDAY, trade_date=FRIDAY.trade_date)
BLOCKS = {  # the broker's later confirmations with Thursday's MAST; whether the last is rejected
    "another quantity and price": ([("C2", replace(FRIDAY, price=1010), {})], False),
    "another security": ([("C2", replace(FRIDAY, isin="JP3496400007"), {})], False),
    "another fund of the same day": (
        [("C2", replace(THURSDAY, funds={FUND: 700, OTHER_FUND: 300}), {})],
        False,
    ),
    "only another trade date": ([("C2", NEW_DATE, {})], True),
    "a correction of the date": ([("C2", NEW_DATE, {"earlier": "C1"})], False),
    "a rebooking": ([("X1", THURSDAY, {"action": CANCEL, "earlier": "C1"}), ("C2", NEW_DATE, {})], False),
    "a resend after a correction": ([("C2", NEW_DATE, {"earlier": "C1"}), ("C1", THURSDAY, {})], False),
}


@pytest.mark.parametrize("stage", ["on its way", "open", "agreed"])
@pytest.mark.parametrize("case", BLOCKS)
async def test_a_block_name_may_recur_unless_only_the_trade_date_is_new(tmp_path, case, stage):
    later, is_rejected = BLOCKS[case]
    sent = [
        state(BROKER, "MT515", block, name, **more) for name, block, more in [("C1", THURSDAY, {}), *later]
    ]
    async with open_days(tmp_path) as days:
        for together in [sent] if stage == "on its way" else zip(sent):
            await days.send(BROKER, "MT515", *together)
            if stage == "agreed" and not list_instructed(days):
                await days.say(INVESTOR, "J", THURSDAY, "J1")
        assert (
            sum("your trade of 2026-11-19 has this reference" in one for one in list_rejected(days))
            == is_rejected
        )


async def test_an_incomplete_set_does_not_take_the_next_days_parts(tmp_path):
    old, new = (replace(one, funds={OTHER_FUND: 100, FUND: one.quantity}) for one in (THURSDAY, FRIDAY))
    async with open_days(tmp_path) as days:
        await days.say(INVESTOR, "MT514", old, "1", fund=OTHER_FUND)
        days.pass_night()
        await days.say(INVESTOR, "MT514", new, "1", fund=OTHER_FUND)
        await days.node.stop()  # the held parts are read again
        await days.node.start()
        await days.say(INVESTOR, "MT514", new, "2", fund=FUND)
        await days.say(INVESTOR, "MT514", old, "3", fund=FUND)
        for block in (old, new):
            await days.say(BROKER, "AS", block, name := f"S{block.quantity}")
            await days.accept(INVESTOR, "MT517", f"A{name}", name)
        assert (list_instructed(days), list_rejected(days)) == ([100, 100, 300, 700], [])


async def move_to_second_provider(days) -> None:
    days.node = days.scene.sp2


async def archive(days) -> None:
    for client in ("broker-custodian", "manager-custodian"):
        for one in days.node.link.to(client):
            fields = r"SEME//(\w+).*SETT//UNIT/(\d+).*?SAFE//([\w-]+).*SETT//JPY(\d+)"
            name, quantity, account, amount = re.search(fields, one.raw.decode(), re.DOTALL).groups()
            raw = confirmation(name, quantity, amount, account)
            await days.node.arrives(
                client, raw.replace(b"{2:O545", b"{2:O547") if "broker" in client else raw
            )
    await days.scene.settled()
    assert list_rejected(days) == []
    while await days.archiver.archive():
        pass
    assert not days.node.rows("SELECT 1 FROM main.reference WHERE reference = '1'")


@pytest.mark.parametrize("is_mounted", [True, False], ids=["mounted", "not mounted"])
async def test_an_archived_trade_keeps_its_reference(tmp_path, is_mounted):
    kinds = ("J", "AS")
    async with open_days(tmp_path) as days:
        await days.book(kinds, THURSDAY)
        await days.book(kinds, replace(THURSDAY, funds={OTHER_FUND: 50}), "9")
        days.pass_night()
        await archive(days)
        if not is_mounted:
            days.archiver.folder.rename(tmp_path / "elsewhere")
        await days.book(
            kinds, replace(FRIDAY, trade_date=date(2026, 11, 24), settlement_date=date(2026, 11, 26))
        )
        if is_mounted:
            await days.book(kinds, THURSDAY)
            await days.book(kinds, THURSDAY, "2", action=CANCEL, earlier="1")
            assert sorted(days.statuses()).count("CANA") == 1
        assert (list_instructed(days), list_instructed(days, "CANC"), list_rejected(days)) == (
            [50, 300, 700],
            [],
            [],
        )


@pytest.mark.parametrize("event", [restore, move_to_second_provider])
async def test_the_holders_are_known_without_the_nodes_own_records(tmp_path, event):
    kinds = ("J", "AS")
    async with open_days(tmp_path, {**SERVED, "sp2": (BROKER, INVESTOR)}) as days:
        await days.book(kinds, THURSDAY)
        await days.book(kinds, replace(THURSDAY, funds={OTHER_FUND: 50}), "9")
        days.pass_night()
        await event(days)
        await days.book(kinds, THURSDAY)
        await days.book(kinds, FRIDAY)
        await days.book(kinds, THURSDAY, "2", action=CANCEL, earlier="1")
        assert list_rejected(days) == []
        sent = (one for node in days.scene.nodes.values() for one in node.link.to("manager-custodian"))
        found = (
            re.search(r"SEME//(\w+).*:23G:(\w+).*SETT//UNIT/(\d+)", one.raw.decode(), re.DOTALL)
            for one in sent
        )
        once = {one[1]: (one[2], int(one[3])) for one in found}  # a restored node repeats them, so marked
        assert sorted(once.values()) == [("CANC", 700), ("NEWM", 50), ("NEWM", 300), ("NEWM", 700)]


async def test_a_setr_block_is_cancelled_whole_under_a_name_that_was_cancelled_yesterday(tmp_path):
    async with open_days(tmp_path) as days:
        for block, cited in ((THURSDAY, "K1"), (FRIDAY, "K1(20261120)")):
            answers = await days.say(INVESTOR, "setr", block, "K1")
            assert "waits for" not in "".join(answers.values())
            await days.say(INVESTOR, "setr", block, f"C{block.quantity}", action=CANCEL, earlier=cited)
            days.pass_night()
        await days.say(BROKER, "AS", FRIDAY, "S1")
        assert (list_instructed(days), list_rejected(days)) == ([], [])
