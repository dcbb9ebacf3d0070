"""Each answer to a conflict ends in empty queues, or in one item on a page that has its action.

The walk uses any button, form or bulk action that either firm is offered, and then clears the queues as a
clerk would.
"""

import asyncio
import random
import re

import pytest
from conflict_scene import ANOTHER, ASK, MINE, OWN_SECURITIES, RIGHT, Trade, scene
from lxml import html
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import PACE, until
from scenes.page.acting_firms import firms
from scenes.page.page_users import person
from scenes.stores.store_reader import open_reader

from node.web.api.trade_models import TradeListQuery
from node.web.api.trades import load_trade_list
from node.web.api.work_queue import WorkQueueQuery, load_work_queue

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["firms", "scene"]
CANCEL, AFFIRM = "Cancel this trade", "Affirm"
TYPE, BULK = "(type the counterparty's figures)", "(a bulk action)"
FREE_STEPS, CLEARING_STEPS = 3, 6
CLEARING = ("Consent", "Pair with", RIGHT, "The custodian has", "Accept", AFFIRM, "Confirm", CANCEL, "Reject")


class LoneTrade(Trade):
    """A trade in a security of its own, so that it resembles no other."""

    def __init__(self, scene):
        super().__init__(scene)
        self.terms = {"isin": OWN_SECURITIES[self.number % len(OWN_SECURITIES)]}

    def split(self, first):
        """Split the quantity between two funds."""
        return [f"P{self.number % 40} {first}", f"P{self.number % 40 + 40} {self.quantity - first}"]

    async def confirm_singly(self, *, has_notice=True):
        """Allocate 600 to the first fund, and affirm single confirmations that give it 500."""
        await self.state(self.link, "instruction", "J", funds=self.split(600))
        if has_notice:
            await self.state("broker", "notice", "E")
        for name, fund in zip("ST", self.split(500), strict=True):
            await self.state("broker", "confirmation", name, funds=[fund], block=False)
            await self.affirm(name)

    async def affirm_another_split(self):
        """Affirm another split than that of a paired allocation without amounts."""
        await self.state(self.link, "instruction", "J", funds=self.split(600), links=self.linked)
        await self.confirm(funds=self.split(500), links=self.linked)
        await self.affirm()

    async def overrule_unpaired(self):
        """Affirm more than an allocation with amounts has."""
        await self.overrule(less=10)

    async def overrule_paired(self):
        """Affirm more than a paired allocation with amounts has."""
        await self.overrule(less=10, is_linked=True)

    async def overrule_untied(self):
        """Affirm more than an allocation has that names no order."""
        await self.overrule(less=10, links={})

    async def affirm_after_cancelling(self):
        """Affirm a confirmation whose allocation is cancelled."""
        await self.allocate(words="commission=0")
        await self.confirm()
        await self.cancel()
        await self.affirm()

    async def mismatch(self):
        """Send an ordinary break."""
        await self.allocate(words="commission=0")
        await self.confirm()

    def list_trades(self, firm):
        """Return the ids of all trades in the security, each with its references."""
        with open_reader(firm.node) as view:
            listed = load_trade_list(view, person("system", firm.lei).rights, TradeListQuery(limit=50)).trades
        own = (one for one in listed if one.isin == self.terms["isin"])
        return {one.trade: {*one.broker_references, *one.investor_references} for one in own}

    def list_items(self, firm):
        """List a firm's items in the security, including those that wait for the counterparty."""
        with open_reader(firm.node) as view:
            queue = load_work_queue(view, person("system", firm.lei).rights, WorkQueueQuery(waiting=True))
        trades, items = self.list_trades(firm), (*queue.items, *queue.waiting)
        return [one for one in items if one.trade and one.trade.id in trades and one.waits_for != "custodian"]

    def list_tasks(self, firms):
        """List the items that need a firm, each with that firm."""
        every = ((firm, one) for firm in firms.values() for one in self.list_items(firm))
        return [(firm, one) for firm, one in every if one.waits_for == "us"]


@pytest.mark.parametrize("start", ["confirm_singly", "overrule_unpaired", "overrule_untied"])
async def test_an_overruled_allocation_is_its_firms_task_and_joins_the_trade(scene, firms, start):
    trade, manager, broker = LoneTrade(scene), firms[INVESTOR], firms[BROKER]
    await getattr(trade, start)()
    await press(manager, trade.name, RIGHT)
    [(firm, item)], allocation = trade.list_tasks(firms), f"J{trade.number}"
    assert (firm, item.reference) == (manager, allocation)
    assert item.step.en.startswith("Pair it with the agreed trade")
    page, buttons = await broker.open(allocation)
    assert ("Send nothing" in page, "/send?" in page, list(buttons)) == (True, False, ["Reject this trade"])

    [pair] = (one for one in (await manager.open(allocation))[1] if one.startswith("Pair with"))
    sent = scene.sp2.rows("SELECT COUNT(*) FROM delivery WHERE client = 'custodian'")
    assert await manager.press(allocation, pair) == "done"
    assert [trade.list_items(one) for one in firms.values()] == [[], []]
    assert trade.list_trades(broker).keys() == {broker.trade(trade.name).trade}
    assert scene.sp2.rows("SELECT COUNT(*) FROM delivery WHERE client = 'custodian'") == sent


async def test_the_broker_is_still_asked_for_another_trade(scene, firms):
    trade = LoneTrade(scene)
    await trade.overrule_untied()
    await press(firms[INVESTOR], trade.name, ANOTHER)
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])
    [(firm, item)] = trade.list_tasks(firms)
    assert (firm.lei, item.cause) == (BROKER, "unsent")
    assert "Confirm these figures" in (await firm.open(item.trade.id))[1]


async def test_an_allocation_is_no_longer_overruled_once_the_agreed_trade_is_cancelled(scene, firms):
    trade = LoneTrade(scene)
    await trade.overrule_unpaired()
    await press(firms[INVESTOR], trade.name, RIGHT)
    await press(firms[BROKER], trade.name, ASK)
    await press(firms[INVESTOR], trade.name, "Consent to cancel")
    [(firm, item)] = trade.list_tasks(firms)
    assert (firm.lei, item.cause, item.reference) == (BROKER, "unsent", f"J{trade.number}")


async def test_withdrawn_affirmations_ask_to_cancel_and_are_not_offered_again(scene, firms):
    trade, manager, broker = LoneTrade(scene), firms[INVESTOR], firms[BROKER]
    await trade.confirm_singly()
    await press(manager, trade.name, ASK)
    tasks = {one.cause: one for _, one in trade.list_tasks(firms)}
    assert tasks.keys() == {"consent", "unsent"}  # the allocation awaits its confirmation
    assert tasks["consent"].title.en.startswith("Investor asks you to cancel")
    page, _ = await broker.open(trade.name)
    assert ("and withdraws that" in page, "No quantity" in page) == (True, False)

    await press(broker, trade.name, "Consent")
    [(firm, item)] = (one for one in trade.list_tasks(firms) if one[1].reference != f"J{trade.number}")
    assert (firm, item.step.en) == (broker, "Cancel your trade, or correct your figures.")
    page, buttons = await broker.open(trade.name)
    assert ("Correct your figures" in page, list(buttons)) == (True, [CANCEL])
    assert "0 of 2 funds matched" in page
    assert AFFIRM not in (await manager.open(trade.name))[1]
    assert item.trade.id not in (await manager.clerk.get("/affirm")).text

    # A corrected confirmation is a new offer, although the matching gives it no result.
    own = {"funds": trade.split(500)[:1], "block": False, "replaces": trade.name}
    await trade.state("broker", "confirmation", "V", **own)
    assert AFFIRM in (await manager.open(item.trade.id))[1]


async def test_a_trade_with_a_pending_request_is_no_counterpart_of_an_allocation(scene, firms):
    trade = LoneTrade(scene)
    await trade.confirm_singly(has_notice=False)
    await press(firms[INVESTOR], trade.name, ASK)
    assert [one.waits_for for one in trade.list_items(firms[INVESTOR])] == ["them", "them"]


async def test_one_of_two_withdrawn_affirmations_does_not_ask_to_cancel(scene, firms):
    trade = LoneTrade(scene)
    await trade.confirm_singly()
    await trade.send(trade.link, {"cancellation": f"X{trade.number}", "cancels": f"U{trade.name}"})
    [item] = (one for one in trade.list_items(firms[BROKER]) if one.cause == "consent")
    assert item.title.en.startswith("Investor asks you to amend")


async def test_a_near_match_of_a_reopened_trade_is_one_task_of_the_broker(scene, firms):
    trade = LoneTrade(scene)
    await trade.overrule_unpaired()
    await press(firms[INVESTOR], trade.name, ASK)
    await press(firms[BROKER], trade.name, "Consent")
    [(firm, item)] = trade.list_tasks(firms)
    assert (firm.lei, item.cause) == (BROKER, "quantity")
    assert list((await firms[INVESTOR].open(f"J{trade.number}"))[1]) == [CANCEL]


async def test_after_consent_to_the_managers_figures_only_the_broker_corrects(scene, firms):
    trade, manager, broker = LoneTrade(scene), firms[INVESTOR], firms[BROKER]
    await trade.affirm_another_split()
    await press(manager, trade.name, MINE)
    await press(broker, trade.name, "Consent")
    [(firm, item)] = trade.list_tasks(firms)
    assert (firm, item.cause) == (broker, "quantity")
    assert list((await manager.open(trade.name))[1]) == [CANCEL]

    [form] = html.fromstring((await broker.open(trade.name))[0]).xpath("//form[@data-key='correct']")
    typed = dict(form.form_values())
    first, second = (name for name in typed if name.endswith("/quantity"))
    typed |= {first: "600", second: str(trade.quantity - 600)}
    await broker.clerk.post(form.action, **typed)
    await until(lambda: [one.lei for one, _ in trade.list_tasks(firms)] == [INVESTOR])
    await press(manager, trade.name, AFFIRM)
    await until(lambda: not any(trade.list_items(one) for one in firms.values()))


STARTS = (
    "confirm_singly",
    "affirm_another_split",
    "overrule_unpaired",
    "overrule_paired",
    "overrule_untied",
    "affirm_after_cancelling",
    "mismatch",
)


async def list_buttons(trade, firms, *, only_tasks):
    """Open both firms' items, follow their links, and list the buttons with their firms and trades."""
    found, items = [], [(firm, one) for firm in firms.values() for one in trade.list_items(firm)]
    tasks = [(firm, one) for firm, one in items if one.waits_for == "us"]
    assert tasks or not items, "each firm waits for the other"
    for firm, item in tasks if only_tasks else items:
        page, buttons = await firm.open(item.trade.id)
        # An instruction may wait for another trade, and then links to it.
        assert buttons or item.cited or item.waits_for != "us", item.title.en
        assert "Correct your own" not in page or "Correct your figures" in page
        for link in set(html.fromstring(page).xpath("//main//a[starts-with(@href, '/')]/@href")):
            assert (await firm.clerk.get(link)).status == 200, link
        others = [BULK] * bool(buttons) + [TYPE] * (fill_correction(page) is not None)
        found += ((firm, item.trade.id, label) for label in (*buttons, *others))
    return sorted(found, key=lambda one: (one[0].lei, one[2]))


def fill_correction(page):
    """Return the address and values of a page's correction, with the counterparty's figures that differ."""
    for form in html.fromstring(page).xpath("//details[@data-key='correcting']/form"):
        rows = form.xpath("table//tr[td/input]")
        theirs = {one.xpath("string(td/input/@name)"): one.xpath("normalize-space(td[2])") for one in rows}
        if typed := {name: text for name, text in theirs.items() if re.fullmatch(r"[\d,.]+", text)}:
            return form.action, dict(form.form_values()) | typed
    return None


async def act_in_bulk(firm, trade, chance):
    """Tick a trade in the queue, and confirm one of the bulk actions whose review includes it."""
    await firm.page.look()
    queue = html.fromstring((await firm.clerk.get("/")).text)
    offered = queue.xpath("string(//input[@form='bulk'][@value=$trade]/@data-for)", trade=trade).split()
    actions = [
        one for one in queue.xpath("//*[@id='bulk']/button[not(@formaction)]/@value") if one in offered
    ]
    for action in chance.sample(actions, len(actions)):
        review = await firm.clerk.post("/bulk", action=action, trade=trade)
        assert review.status == 200, action
        for form in html.fromstring(review.text).xpath("//form[@action='/bulk/send']"):
            values = dict(form.form_values()) | {"chosen": form.xpath("string(.//*[@name='chosen']/@value)")}
            values |= {"reason": "not ours"} if "reason" in values else {}
            result = await firm.clerk.get((await firm.clerk.post(form.action, **values)).to)
            assert result.status == 200, action
            return


async def press(firm, trade, label, chance=None):
    """Take an action, and have a colleague approve if it only proposes."""
    status = "done"
    if label == BULK:
        await act_in_bulk(firm, trade, chance)
    elif label == TYPE:
        address, values = fill_correction((await firm.open(trade))[0])
        status = (await firm.clerk.post(address, **values)).to.rpartition("told=")[2]
    else:
        reason = {"reason": "not ours"} if label == "Reject this trade" else {}
        status = await firm.press(trade, label, **reason)
    if status == "proposed":
        await firm.approver.post(f"/trades/{trade}/answer", proposal=firm.last_record().id, approves="Y")
    await asyncio.sleep(3 * PACE.look)  # holds are checked again
    await firm.scene.settled()
    assert status in ("done", "proposed"), label


@pytest.mark.parametrize("seed", range(2 * len(STARTS)))
async def test_any_buttons_lead_to_an_end(scene, firms, seed):
    chance, trade, pressed = random.Random(seed), LoneTrade(scene), []
    await getattr(trade, STARTS[seed % len(STARTS)])()
    sent = {name for one, names in trade.list_trades(firms[BROKER]).items() for name in (one, *names)}
    for step in range(FREE_STEPS + CLEARING_STEPS):
        buttons = await list_buttons(trade, firms, only_tasks=step >= FREE_STEPS)
        if not buttons:
            break
        if step >= FREE_STEPS:
            buttons = [one for start in CLEARING for one in buttons if re.match(start, one[2])][:1]
        assert buttons, (pressed, [one.title.en for _, one in trade.list_tasks(firms)])
        firm, name, label = chance.choice(buttons)
        pressed.append((firm.lei, label))
        await press(firm, name, label, chance)
        # A side whose counterpart is cancelled goes on under its own id.
        listed = (one for each in firms.values() for one in trade.list_trades(each).items())
        assert all(sent & {one, *names} for one, names in listed), pressed
    assert [one.title.en for firm in firms.values() for one in trade.list_items(firm)] == [], pressed


async def test_an_item_without_a_trade_has_live_links_and_an_end(scene, firms):
    manager = firms[INVESTOR]

    def list_rejected():
        with open_reader(manager.node) as view:
            queue = load_work_queue(view, person("system", INVESTOR).rights, WorkQueueQuery())
        return [one for one in queue.items if one.trade is None and one.dismissible]

    await scene.sp2.arrives("automatic", b"no message")
    await scene.settled()
    [item] = list_rejected()
    await manager.page.look()
    page = html.fromstring((await manager.clerk.get(item.link or "/")).text)
    for link in set(page.xpath("//main//a[starts-with(@href, '/')]/@href")):
        assert (await manager.clerk.get(link)).status == 200, link
    await manager.clerk.post("/dismiss", item=item.dismissible, reason="a test of the link")
    await until(lambda: not list_rejected())
