"""The notes, assignments and dismissals that are recorded, with a row for each clause. No node runs."""

from offline_desk import (
    APPROVER,
    BROKERS_CLERK,
    CLERK,
    ON_TRADE_DAY,
    READER,
    RIVALS_CLERK,
)
from offline_desk import desk as desk  # noqa: PLC0414 - a fixture
from offline_desk import shared_store as shared_store  # noqa: PLC0414 - a fixture
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client
from scenes.page.page_users import let_in, person
from scenes.tooling.named_rows import table
from small_trade import figures, report

from node.pipeline.clients.canonical_client import build_client
from node.pipeline.trade_notes.trade_note import TEXT_CHARACTERS
from node.workflow.action_handlers.late_answers import answer_in_advance
from node.workflow.action_handlers.notes import load_note_thread

pytestmark = ON_TRADE_DAY
ITEM = {"key": "k", "trade": "", "reference": "B1"}


def test_each_step_of_a_trades_notes(desk):
    desk.send(report())
    trade = desk.find_trade()

    def write(saying: str, user=CLERK, **fields) -> str:
        return desk.ask(user, "word", **{"trade": trade, "saying": saying} | fields).status

    assert write("note", text=" ") == write("note", text="x" * (TEXT_CHARACTERS + 1)) == "changed"
    assert write("shout") == write("taken", trade="other") == write("handed_back") == "changed"
    assert write("note", text="x" * TEXT_CHARACTERS, after="stale") == "done"
    assert [write("taken"), write("taken"), write("taken", APPROVER)] == ["done", "done", "changed"]
    turn = load_note_thread(desk.view, INVESTOR, trade).case.turn
    assert write("handed_back", BROKERS_CLERK, after=turn) == "changed"
    assert write("handed_back", after=turn) == "done"
    desk.send(figures())
    assert [write("reminder"), write("note", text="Thanks")] == ["changed", "done"]
    desk.configure(sp="sp2")
    assert write("note", text="Not served") == write("note", RIVALS_CLERK, text="No party") == "changed"
    assert len(load_note_thread(desk.view, BROKER, trade).case.notes) == 4


@table(
    "length, item, trades",
    {
        "no reason": (0, ITEM, []),
        "the longest reason": (200, ITEM, ["-"]),
        "a longer one": (201, ITEM, []),
        "an item of a trade": (1, ITEM | {"trade": "T"}, ["T"]),
    },
)
def test_a_dismissal(desk, length, item, trades):
    assert desk.ask(CLERK, "dismiss", items=[item], reason="x" * length).status == (
        "done" if trades else "changed"
    )
    assert [record.trade for record in desk.list_records()] == trades


def test_only_colleagues_who_act_or_approve_are_assigned_items(desk):
    trust_bank = build_client(
        client("mt", reads={"MT517": "MT517"}, drop_copy="agreed"), desk.network, "SPSPJPJT"
    )
    colleagues = (person("ann", INVESTOR, "act"), person("bob", INVESTOR, "approve"))
    users = (*colleagues, READER, BROKERS_CLERK, person("trustee", INVESTOR, "act", client=trust_bank))
    let_in(desk.settings.data_folder, *users)
    for user in users:
        desk.ask(CLERK, "assign", items=[ITEM], assignee=user.name)
    assert [record.words for record in desk.list_records()] == ["Ann", "Bob"]


def test_an_assignment_follows_one_from_a_clock_that_is_ahead(desk):
    desk.ask(CLERK, "assign", items=[ITEM], assignee="")
    desk.connection.execute("UPDATE deed SET deed = json_set(deed, '$.at', deed ->> 'at' + 86400000000)")
    desk.ask(CLERK, "assign", items=[ITEM], assignee="")
    first, second = desk.list_records()
    assert second.at > first.at


def test_an_advance_answer_counts_only_for_the_firms_own_trades(desk):
    desk.send(report())
    for user in (CLERK, RIVALS_CLERK):
        answer_in_advance(desk.connection, user, [desk.find_trade(), "unknown"])
    assert [len(desk.list_records(firm)) for firm in (INVESTOR, RIVAL)] == [1, 0]
