"""Describes a difference: both values, and the cause."""

from canonical.amounts import FeeKind
from canonical.diagnosis.cause import Cause, Diagnosis, Kind
from canonical.diagnosis.english import in_english
from canonical.diagnosis.japanese import in_japanese
from canonical.difference_japanese import difference_in_japanese, names_of
from canonical.fee_text import parse_fees
from canonical.message import Role
from canonical.result import Difference, is_told_alone
from canonical.settlement.would_fail import can_fail_settlement, knows_best


def difference_text(differences: tuple[Difference, ...], *, japanese: bool = False) -> str:
    """Format differences as "commission: broker 56910, investor 56900", each with its cause if known."""
    return "; ".join(_in_words(difference, japanese=japanese) for difference in differences)


def explained(
    differences: tuple[Difference, ...], diagnosis: Diagnosis | None, account: str | None
) -> tuple[Difference, ...]:
    """Add the diagnosed explanation to each difference. account: the fund's code; None for the block."""
    return tuple(_explained(each, diagnosis, account) for each in differences)


def _explained(difference: Difference, diagnosis: Diagnosis | None, account: str | None) -> Difference:
    causes = diagnosis.causes_of(difference.field, account) if diagnosis is not None else ()
    sides = names_of(difference)
    if difference.within or difference.expected is not None or not causes:
        return difference.model_copy(update={"explanation_ja": difference_in_japanese(difference, account)})
    own = [_narrowed(cause, difference, account) for cause in causes]
    words = {
        "explanation": " / ".join(
            in_english(c, sides.english, beside_figures=True) for c in own if c.kind not in _SELF_EXPLANATORY
        ),
        "explanation_ja": "。".join(in_japanese(cause, sides.japanese) for cause in own),
    }
    return difference.model_copy(update=words)


_SELF_EXPLANATORY = (Kind.STATED, Kind.NOT_COMPUTED)  # both values say it all


def _narrowed(cause: Cause, difference: Difference, account: str | None) -> Cause:
    """Restrict a cause to one fund and its figures; figures swapped between funds stay as they are."""
    if cause.kind is Kind.EXCHANGED:
        return cause
    figures = [
        figure if cause.fee is None else _fee_in(figure, cause.fee)
        for figure in (difference.broker, difference.investor)
    ]
    update = {
        "block": account is None,
        "accounts": () if account is None else (account,),
        "more_accounts": 0,
        "broker": cause.broker.model_copy(update={"figure": figures[0]}),
        "investor": cause.investor.model_copy(update={"figure": figures[1]}),
    }
    return cause.model_copy(update=update)


def _fee_in(fees: str, kind: FeeKind) -> str:
    """The amount of one kind in "exchange 120, stamp 200"."""
    return parse_fees(fees).get(kind.value, "0")


def _in_words(difference: Difference, *, japanese: bool) -> str:
    """The field and both values as they stand, for machines too, and what people say of them."""
    name = difference.field.replace("total_", "sum of ")
    if difference.expected is not None:
        text = (
            f"{name} {difference.broker} is inconsistent: the rest of the trade gives {difference.expected}"
        )
        return f"{text} ({difference.explanation_ja})" if japanese else text
    if is_told_alone(difference) and not (difference.broker or difference.investor):
        text = _describe_unstated(name)
        return f"{text} ({difference.explanation_ja})" if japanese else text
    broker, investor = names_of(difference).english
    text = f"{name}: {broker} {difference.broker or 'none'}, {investor} {difference.investor or 'none'}"
    if japanese:
        return f"{text} ({difference.explanation_ja})"
    if can_fail_settlement(difference):
        return f"{text}, to be corrected before settlement by {_corrected_by(difference)}"
    if is_told_alone(difference):
        return f"{text}, for information"
    if difference.within:
        return f"{text}, within tolerance: {difference.holds} applies"
    return f"{text} ({difference.explanation})" if difference.explanation else text


def _describe_unstated(field: str) -> str:
    """Describe a settlement detail that none of the matched messages states."""
    # Matching admits only purchases and sales, so every instruction says TRAD.
    if field == "transaction_type":
        return f"{field} is taken as trade"
    # A result cannot tell whether the instruction gets a firm's detail from elsewhere.
    if owner := knows_best(field):
        return f"{field} is needed, unless the {owner.value}'s SSI or earlier message has it"
    return f"{field} is missing: either side has to state it"


def _corrected_by(difference: Difference) -> str:
    owner = knows_best(difference.field)
    if owner is None:
        return "the side that is wrong"
    other = Role.INVESTOR if owner is Role.BROKER else Role.BROKER
    return f"the {other.value}, or by the {owner.value} if its own detail is wrong"
