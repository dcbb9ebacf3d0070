"""Exceptions of a fund's instruction: what is wrong, and who acts."""

from collections.abc import Iterator
from typing import NamedTuple

from canonical.message import Role
from canonical.settlement.cancelled_part import CANCELLED_QUANTITY
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing
from canonical.settlement.reason_words import (
    CONFIRMED_FIELDS,
    cancellation_nak_in_words,
    is_padded_account,
    values_in_words,
)
from canonical.settlement.reconciliation import Discrepancy
from canonical.settlement.would_fail import knows_best
from node.pipeline.settlement.checks.inherited_instructions import UNPROVEN
from node.pipeline.settlement.records.holds import UNRECORDED, HoldReason
from node.pipeline.settlement.status.fund_status import FundSettlementStatus
from node.reporting.breaks.agreed_trades.fail_texts import FailText, describe_detail, describe_fail
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import Acts


class SettlementException(NamedTuple):
    """An exception in settling a fund, and who must act. field: the SSI detail at fault."""

    field: str | None
    acts: Acts
    text: FailText


def list_exceptions(
    fund: FundSettlementStatus, reader: Role, counterparty: str
) -> Iterator[SettlementException]:
    """Yield a fund's differing confirmations, contradicting answers, the network's refusals and its hold."""
    yield from map(_differing, fund.discrepancies)
    if fund.differs_in:
        yield SettlementException(None, Acts.YOU, _describe_inherited(fund))
    texts = (describe_fail(f"fail_contradicted_{source}") for source in fund.contradicted_by)
    yield from (SettlementException(None, Acts.YOU, one) for one in texts)
    if fund.state is State.REVERSED:
        yield SettlementException(None, Acts.YOU, describe_fail("fail_reversed"))
    if fund.state is State.REFUSED_BY_NETWORK:
        yield SettlementException(None, Acts.YOU, describe_fail("fail_network", reason=fund.why[0]))
    if fund.cancellation_nak is not None:
        reason = cancellation_nak_in_words(fund.cancellation_nak)
        yield SettlementException(None, Acts.YOU, describe_fail("fail_cancellation_nak", reason=reason))
    if fund.is_on_hold:
        code = "fail_release_unsent" if fund.is_release_requested else "fail_on_hold"
        yield SettlementException(None, Acts.YOU, describe_fail(code))
    if fund.is_reinstated:
        yield SettlementException(None, Acts.YOU, describe_fail("fail_reinstated"))
    if fund.is_replaced:
        code = "fail_successors" if fund.standing in (Standing.CANCELLING, Standing.KEPT) else "fail_replaced"
        yield SettlementException(None, Acts.YOU, describe_fail(code))
    yield from _list_unsent(fund, reader, counterparty)


def _list_unsent(
    fund: FundSettlementStatus, reader: Role, counterparty: str
) -> Iterator[SettlementException]:
    if fund.hold is None:
        return
    if fund.hold.reason is HoldReason.NO_CUSTODIAN:
        code = "fail_unrecorded" if fund.hold == UNRECORDED else "fail_no_custodian"
        yield SettlementException(None, Acts.YOU, describe_fail(code))
    elif fund.hold.reason is HoldReason.UNWRITABLE and fund.hold.details:
        yield from (_unwritable(field, reader, counterparty) for field in fund.hold.details)
    elif fund.hold.reason is HoldReason.UNWRITABLE:
        yield SettlementException(None, Acts.YOU, describe_fail("fail_unwritten"))


def _describe_inherited(fund: FundSettlementStatus) -> FailText:
    if UNPROVEN in fund.differs_in:
        return describe_fail("fail_unproven", reference=fund.reference)
    names = [words(f"inherited_{field}") for field in fund.differs_in]
    fields = ", ".join(one.en for one in names), "、".join(one.ja for one in names)
    return describe_fail("fail_inherited", reference=fund.reference, fields=fields)


def _differing(one: Discrepancy) -> SettlementException:
    if one.field == CANCELLED_QUANTITY:
        fail_text = describe_fail("fail_part_cancelled", cancelled=one.confirmed, instructed=one.instructed)
        return SettlementException(None, Acts.YOU, fail_text)
    field = CONFIRMED_FIELDS.get(one.field, one.field)
    fail_text = describe_fail("fail_discrepancy", field=field, values=values_in_words(*one))
    if is_padded_account(*one):
        fail_text = fail_text._replace(step=words("fail_padded_account_step"))
    return SettlementException(None, Acts.YOU, fail_text)


def _unwritable(field: str, reader: Role, name: str) -> SettlementException:
    """Describe a settlement detail that the custodian's format cannot hold. Its owner corrects it."""
    acts = who_supplies(knows_best(field), reader)
    return SettlementException(field, acts, describe_detail("fail_format", field, acts, name))


def who_supplies(owner: Role | None, reader: Role) -> Acts:
    """Return who must supply a detail. owner: None if it belongs to both sides."""
    return Acts.BOTH if owner is None else Acts.YOU if owner is reader else Acts.THEY
