"""Draft the checks that reject a later row which states something that the sample has not proved."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from adapters.layout import SampleColumn
from adapters.mapping.currency import MINOR_PRICE_UNITS
from adapters.mapping.field_checks import denies_trade
from node.onboarding.mapping_tools.draft_text import DraftRule
from node.pipeline.tables.column_doubts import is_settlement_detail
from node.pipeline.tables.column_guess import has_word
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS

_STATUS_WORDS = "status state cancel cancelled 状態 状況 ステータス 取消"


def guard_unassigned(unread: Sequence[SampleColumn]) -> Iterator[DraftRule]:
    """Reject a status or a settlement detail that the sample lacks."""
    for one in unread:
        if has_word(one.name, _STATUS_WORDS) and (codes := {value: value for value in one.values if value}):
            yield DraftRule({"at": one.place, "to": "@", "codes": codes}, "another status is rejected")
        if is_settlement_detail(one) and not any(one.values):
            advice = "this settlement detail is not read: leave it empty, or have your mapping extended"
            yield _check([one.place], "unsupported", "empty in the sample", advice=advice)


def guard_price_unit(currency: SampleColumn) -> Iterator[DraftRule]:
    """Reject the currencies that the sample lacks, and whose prices may be in pence or cents."""
    seen = {MINOR_PRICE_UNITS.get(one, one.upper()) for one in currency.values}
    if codes := [one for code in QUOTED_IN_MINOR_UNITS if code not in seen for one in (code, code.lower())]:
        advice = (
            "the price may be in pence or cents: if so, write GBX, ZAC or ILA. "
            "If not, ask your service provider to allow this currency"
        )
        remark = "delete a currency here if the client never means pence or cents by it"
        yield _check([currency.place], "unsupported", remark, when={currency.place: codes}, advice=advice)


def guard_earlier(
    reference: SampleColumn, earlier: SampleColumn, action: SampleColumn, new: Sequence[str]
) -> Iterator[DraftRule]:
    """Reject a new trade that cites another, unless the sample has one: both would be instructed."""
    rows = zip(reference.values, earlier.values, action.values, strict=False)
    if new and all(cited in ("", own) for own, cited, code in rows if code in new):
        advice = "a new trade cites an earlier one: mark it as a correction, or leave this empty"
        remark = "no new trade of the sample cites another"
        yield _check(
            [earlier.place, reference.place],
            "same",
            remark,
            when={action.place: new, earlier.place: ["*"]},
            advice=advice,
        )


def guard_unread(
    columns: Mapping[str, SampleColumn], when: Mapping[str, Sequence[str]]
) -> Iterator[DraftRule]:
    """Watch remarks and unread columns, given by path. when: the condition for a new trade."""
    for at, one in columns.items():
        if not any(denies_trade(text) or text[:1].isdecimal() for text in one.values):
            yield _check([at], "ordinary", "a cell such as Cancelled or Swap is rejected", when=when)


def _check(at: Sequence[str], convert: str, remark: str, **settings: Any) -> DraftRule:
    stated = {name: value for name, value in settings.items() if value}
    return DraftRule(
        {
            "at": at if at[1:] else at[0],
            "to": "@",
            "convert": convert,
            **stated,
            "passing": True,
            "writes": False,
        },
        remark,
    )
