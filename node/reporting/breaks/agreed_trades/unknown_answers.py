"""Report custodian answers that refer to no known settlement instruction."""

import json
from collections.abc import Iterator
from datetime import date, datetime, time, timedelta

from canonical.problems import Problem, Rule
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.store.store import fetch_all
from node.reporting.breaks.agreed_trades.fail_texts import describe_fail
from node.reporting.breaks.agreed_trades.settlement_fails import fail_key
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import Acts, OpenCause
from node.reporting.breaks.rejections.rejections import list_custodian_clients
from node.reporting.inspection.store_reader import StoreReader

ANSWERS_MAX = 20

_REFUSED = """
    SELECT client, problems, at FROM refused
    WHERE at >= ? AND at < ? AND client IN (SELECT value FROM json_each(?)) ORDER BY at DESC LIMIT ?
"""


def list_unknown_answers(view: StoreReader, institution: str, day: date) -> Iterator[OpenCause]:
    """Yield a break for each of a day's custodian answers with an unknown reference, latest first."""
    zone = view.zone
    begins, ends = (
        int(datetime.combine(day + timedelta(days), time(), zone).timestamp()) * 1_000_000 for days in (0, 1)
    )
    clients = json.dumps(list_custodian_clients(view, institution))
    for client, problems, at in fetch_all(view.connection, _REFUSED, begins, ends, clients, ANSWERS_MAX):
        for problem in map(Problem.model_validate, json.loads(problems)):
            if problem.rule is Rule.UNKNOWN_REFERENCE:
                yield describe_unknown_answer(
                    client, institution, problem.value, from_microseconds(at).astimezone(zone)
                )


def describe_unknown_answer(client: str, institution: str, about: str, came: datetime) -> OpenCause:
    """Describe a custodian's answer about an unknown reference. came: in market time."""
    fail_text = describe_fail("fail_unknown", reference=about, custodian=client)
    return OpenCause(
        key=fail_key(client, fail_text),
        acts=Acts.YOU,
        whose=words("party_you"),
        one_sided=False,
        counterparty=client,
        counterparty_lei=institution,
        count=1,
        title=fail_text.title,
        text=words("fail_unknown_text", time=came),
        step=fail_text.step,
        amount=None,
        currency=None,
        rows=(),
        more=0,
    )
