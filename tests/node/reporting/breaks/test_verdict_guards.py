"""The party that must act on a trade, and its deadline, with a model-written row for each clause."""

from datetime import UTC, datetime

from scenes.tooling.named_rows import table

from node.reporting.breaks.base.models import WaitsFor
from node.reporting.breaks.base.queue_models import QueueItem
from node.reporting.breaks.verdicts import decide_verdict


def at(hour: int) -> datetime:
    return datetime(2026, 11, 20, hour, tzinfo=UTC)


@table(
    "tasks, party, hour, reasons",
    {
        "no item": ([], "nobody", None, []),
        "an item that needs nobody": ([("nobody", 9)], "nobody", None, []),
        "the first task is due earlier": ([("us", 9), ("us", 15)], "us", 9, [9, 15]),
        "the second task is due earlier": ([("us", 15), ("us", 9)], "us", 9, [15, 9]),
        "an own task goes before an earlier wait": ([("them", 9), ("us", 15)], "us", 15, [15]),
        "the counterparty goes before the custodian": ([("custodian", 9), ("them", 15)], "them", 15, [15]),
        "only the custodian": ([("nobody", 9), ("custodian", 15)], "custodian", 15, [15]),
    },
)
def test_the_next_party_has_the_earliest_deadline_of_its_own_items(tasks, party, hour, reasons):
    """tasks: each item's party, and the hour of its deadline. reasons: the hours of the verdict's items."""
    items = (QueueItem.model_construct(waits_for=WaitsFor(who), deadline=at(due)) for who, due in tasks)
    verdict = decide_verdict(items)
    assert (verdict.waits_for, verdict.due) == (party, hour and at(hour))
    assert [item.deadline.hour for item in verdict.items] == reasons
