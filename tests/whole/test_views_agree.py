"""In each state of simulated days, all views give a trade one verdict, and no stated trade is hidden."""

from collections import Counter
from dataclasses import replace
from datetime import timedelta

import pytest
from desk_traffic import DeskTraffic
from desk_truth import draw_habits
from scenes.nodes.network_setup import BROKER, INVESTOR
from simulated_network import SimulatedNetwork
from simulation import simulate
from simulation_plan import draw_desk_plan

from adapters.clock import current_time
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.breaks.queue.settlement_queue import list_settlement_problems
from node.reporting.breaks.settlement_search import find_task_trades
from node.reporting.stats.touch_figures import TouchCounter
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import parse_search_line
from node.web.api.trade_explanation import explain_with_approvals
from node.web.api.work_queue import WorkQueueReader

CONVERSATIONS = 12
LATER = (
    timedelta(minutes=2),
    timedelta(days=4),
    timedelta(days=9),
)  # at once, on the cut-off's day, after settlement


def compare_views(view, index, queue, day, seen):
    """Compare each view of each trade with the rows of Today."""
    firm, at, days = queue.institution_lei, queue.at, DateRange(day, day)
    searched = find_task_trades(queue, parse_search_line("needs you", day))
    fails = {item.trade.id for item in list_settlement_problems(view, index, firm, days, at)}
    touched = {touch.trade for touch in TouchCounter().read(view, index, firm, days, at)}
    for trade in index.list_day(firm, day, only_open=False):
        rows = [item for item in (*queue.items, *queue.waiting) if item.trade and item.trade.id == trade.id]
        page = explain_with_approvals(view, firm, trade.id, at)
        assert (trade.id in searched) == any(row.waits_for == "us" for row in rows)
        assert (trade.id in fails) == any(row.cause == "settlement" for row in rows)
        assert trade.id in touched or not any(row.uninstructed for row in rows)
        # A rejected correction, and the firm's own half of a near match, have the row instead.
        rows += [item for item in queue.items if item.trade is None and item.title.en in page.reason.en]
        rows = rows or [item for item in queue.items if item.group == page.cause and "nearly" in item.group]
        tabs = [tab for tab in ("us", "them", "custodian") if any(row.waits_for == tab for row in rows)]
        assert page.outcome.waits_for == (*tabs, "nobody")[0], page.reason.en
        assert page.outcome.due in ([item.deadline for item in (*rows, *queue.items)] if rows else [None])
        seen[page.outcome.waits_for] += 1
    summary = summarize_day(view, index, firm, day, at, queue=queue)
    assert not queue.items or f"{len(queue.items)} " in summary.headline.en.partition(". ")[2]
    assert ("not instructed" in summary.headline.en) == (queue.uninstructed is not None)


def account_for_messages(network, view, queue, desks, seen):
    """Check that each statement which its desk has not ended is at the custodian, or on Today."""
    firm, rows = queue.institution_lei, (*queue.items, *queue.waiting)
    at_custodian = {instruction.reference for instruction in network.custodians.list_live(firm)}
    in_force = (stated for desk in desks for funds in desk._in_force.values() for stated in funds.values())
    for reference, _ in in_force:
        page = explain_with_approvals(view, firm, reference, queue.at)
        if any(reference in (row.reference, row.message) for row in rows):
            seen["listed"] += 1
            continue
        assert page is not None, f"{reference} has vanished"
        if any(row.trade and row.trade.id == page.trade for row in rows):
            seen["listed"] += 1
        elif page.status != "CANA":  # its firm has consented to that
            live = [line for line in page.outcome.settlement.live if line.reference in at_custodian]
            assert page.outcome.agreed, f"{reference}: {page.reason.en}"
            assert sum(int(line.amount) for line in live) == int(page.outcome.agreed.net["JPY"]), reference
            seen["instructed"] += 1


@pytest.mark.parametrize("seed", [0, 1])
def test_views_agree_and_each_stated_trade_is_instructed_ended_or_listed(monkeypatch, seed):
    come_to_rest, open_desks = SimulatedNetwork.come_to_rest, DeskTraffic.open
    talks, readers, seen = [], {}, Counter()

    async def remember_desks(traffic):
        talks.extend(traffic._talks.values())
        await open_desks(traffic)

    async def check_at_rest(network, **options):
        is_at_rest = await come_to_rest(network, **options)
        seen["states"] += 1
        later = LATER[seen["states"] % len(LATER)]
        for firm in (BROKER, INVESTOR) if talks else ():
            host = network.find_active(network.list_providers(firm)[0])
            reader = readers.setdefault(
                (firm, later), WorkQueueReader(firm)
            )  # with its caches, as on the page
            with host.open_view() as view, TradeIndex(host.folder) as index:
                index.catch_up(view, 600)
                queue = reader.read(view, index, current_time() + later, 600, with_waiting=True)
                compare_views(view, index, queue, network.trade_date, seen)
                desks = [talk.broker if firm == BROKER else talk.manager for talk in talks]
                account_for_messages(network, view, queue, desks, seen)
        return is_at_rest

    monkeypatch.setattr(DeskTraffic, "open", remember_desks)
    monkeypatch.setattr(SimulatedNetwork, "come_to_rest", check_at_rest)
    habits = [draw_habits(seed * CONVERSATIONS + number) for number in range(CONVERSATIONS)]
    story = simulate(replace(draw_desk_plan(seed, habits), rounds=(), standby=None))
    assert story.finding is None, story.finding
    assert all(seen[kind] for kind in ("us", "them", "custodian", "nobody", "listed", "instructed")), seen
