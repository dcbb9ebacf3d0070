"""An SSI that was chosen while a trade's market was in doubt yields to the market that the trade then names.

A British share in dollars may trade in London or in New York. If no message of its order has said which, an
allocation takes the ISIN's SSI, which is right unless a later message names New York. Instructions cannot
tell such details from stated ones, so the message is marked with each market whose SSI would be another:

    YKJO/["ssi","unless US","account",null,[]]

The value lists the fields that the sender has stated itself. Earlier releases read `ssi` annotations only in
notices and answers. They keep the details, and hold an instruction if the sides' places differ.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Any, Final, TypeVar

from canonical.agreed.record import AgreedTrade
from canonical.message import Message
from canonical.settlement.annotations import (
    Annotation,
    AnnotationKind,
    Answering,
    annotate,
    list_parts,
    read_annotations,
    with_settlements,
)
from canonical.submission import Submission
from canonical.trade import Allocation, FundFigures, Settlement, SettlementSide
from node.consortium.securities.trade_market import find_stated_country

_UNLESS: Final = "unless "
_FIELDS: Final = ("agent", "participant", "account", "account_name", "cash_agent", "cash_account")
_Message = TypeVar("_Message", bound=Message)


def build_mark(country: str, account: str, stated: SettlementSide | None) -> Annotation:
    """Mark a fund's SSI as wrong for a trade in a country. stated: the details that the sender has given."""
    names = " ".join(name for name in _FIELDS if getattr(stated, name, None))
    return Annotation(AnnotationKind.SSI, _UNLESS + country, names or "-", None, (account,))


def drop_refuted_ssis(
    trade: AgreedTrade, current: Sequence[Submission], earlier: Sequence[Submission]
) -> tuple[list[Submission], list[Submission]]:
    """Return a trade's current and earlier submissions without the SSIs that its market refutes.

    An SSI is refuted if it is marked as wrong for a country that the trade now names.
    """
    marked = list[Message]()
    for submission in (*current, *earlier):
        marked += (message for message in submission.messages if _list_marks(message))
    # No SSI was chosen in doubt, so all details stand.
    if not marked:
        return list(current), list(earlier)

    countries = _list_named_countries(trade, current)
    refuted = {message.reference for message in marked if _list_marks(message, countries)}

    def drop(message: Message) -> Message:
        # An affirmation or consent carries the SSI for the place in the message that it answers. If that
        # place was a wrong guess, so is this SSI.
        if isinstance(message, Answering) and message.answers in refuted:
            return _without_ssi_annotations(message)
        # A refuted SSI would instruct the wrong depository. A message without one stays as it is.
        return without_provisional_ssis(message, countries)

    def drop_all(submissions: Iterable[Submission]) -> list[Submission]:
        return [replace(one, messages=tuple(map(drop, one.messages))) for one in submissions]

    return drop_all(current), drop_all(earlier)


def _list_named_countries(trade: AgreedTrade, current: Sequence[Submission]) -> set[str]:
    """Return the countries of settlement that a trade's agreed terms and current messages give."""
    currency = trade.block.price.currency
    countries = {find_stated_country(trade.terms, currency)}
    # A single message, such as the broker's report, may be the only one that names the market.
    for submission in current:
        for message in submission.messages:
            countries.add(find_stated_country(getattr(message, "terms", trade.terms), currency))
    return countries


def without_provisional_ssis(message: _Message, countries: Collection[str] | None = None) -> _Message:
    """Return a message without the SSIs that are marked against these countries, or else against any."""
    if not (marks := _list_marks(message, countries)):
        return message
    settlements = [_restore(part, message.author or "", marks) for part in list_parts(message)]
    return _without_ssi_annotations(with_settlements(message, settlements))


def _list_marks(message: Message, countries: Collection[str] | None = None) -> list[Annotation]:
    return [
        one
        for one in read_annotations(message)
        if one.kind is AnnotationKind.SSI and one.field.startswith(_UNLESS)
        if countries is None or one.field.removeprefix(_UNLESS) in countries
    ]


def _restore(part: Allocation | FundFigures, role: str, marks: Sequence[Annotation]) -> Settlement | None:
    """Return a fund's settlement details as its sender has stated them, before an SSI completed them.

    role: the sender's, "broker" or "investor". marks: those of the SSIs to take out; one without funds is
    for all funds.
    """
    mark = next((one for one in marks if not one.funds or part.account.code in one.funds), None)
    # Each fund has its own SSI, so one without a mark keeps its details.
    if mark is None or part.settlement is None:
        return part.settlement

    # Details that the sender has stated itself always stand. The mark lists their names.
    completed_side = getattr(part.settlement, role, None)
    kept = dict[str, Any]()
    for name in mark.value.split():
        if value := getattr(completed_side, name, None):
            kept[name] = value
    stated_side = SettlementSide(**kept) if kept else None
    # The place came from the SSI: a stated place selects the same SSI in any market, and so gets no mark.
    stated = part.settlement.model_copy(update={"place": None, role: stated_side})
    # If everything came from the SSI, the sender has stated no details at all.
    if stated == Settlement():
        return None
    return stated


def _without_ssi_annotations(message: _Message) -> _Message:
    return annotate(message, (one for one in read_annotations(message) if one.kind is not AnnotationKind.SSI))
