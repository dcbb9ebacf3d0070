"""Describes a difference in Japanese when only its two values are known."""

from typing import NamedTuple

from canonical.diagnosis.cause import FIGURES
from canonical.diagnosis.english import NAMES as ENGLISH
from canonical.diagnosis.japanese import FIELD_NAMES, VALUE_NAMES
from canonical.diagnosis.japanese import NAMES as JAPANESE
from canonical.diagnosis.written import Names, grouped
from canonical.message import Role
from canonical.result import Difference, is_told_alone
from canonical.settlement.would_fail import can_fail_settlement, knows_best


class SideNames(NamedTuple):
    """The names of the two parties whose figures differ, the broker's side first."""

    english: Names
    japanese: Names


_TRUST_BANK = SideNames(("broker", "trust bank"), ("ブローカー", "信託銀行"))
_NAMES = {
    None: SideNames(ENGLISH, JAPANESE),
    Role.BROKER: SideNames(("calculation", "investor"), ("規則計算", "投資家")),
    Role.INVESTOR: SideNames(("broker", "calculation"), ("ブローカー", "規則計算")),
}


def names_of(difference: Difference) -> SideNames:
    """Return the names of a difference's parties, which may be a trust bank or the shared calculation."""
    if difference.refused_by is not None:
        return _TRUST_BANK
    return _NAMES[difference.calculated_for]


_TOTAL = "total_"
_OF_FUNDS = "funds_quantity"
_REFUSED = {"affirmation": "承認せず", "response": "拒否"}


def difference_in_japanese(difference: Difference, account: str | None) -> str:
    """As 「F1の受渡金額: ブローカー101、投資家100(許容内、100を採用)」. account: None for the block."""
    if difference.field in _REFUSED:
        broker, investor = names_of(difference).japanese
        who, why = (broker, difference.broker) if difference.broker else (investor, difference.investor)
        whose = f"{account}: " if account is not None else ""
        return f"{whose}{who}は{_REFUSED[difference.field]}({why})"
    broker, investor = names_of(difference).japanese
    ours, theirs = _value(difference, difference.broker), _value(difference, difference.investor)
    whose = f"{account}の" if account is not None else ""
    if difference.expected is not None:
        expected = _value(difference, difference.expected)
        return f"{whose}{_name(difference.field)}{ours}は不整合(約定の他の項目からは{expected})"
    text = f"{whose}{_name(difference.field)}: {broker}{ours}、{investor}{theirs}"
    if can_fail_settlement(difference):
        if not (difference.broker or difference.investor):
            return f"{whose}{_name(difference.field)}が未通知({_advise_on_unstated(difference.field)})"
        return f"{text}(約定は一致、決済日までに{_corrected_by(difference)})"
    if is_told_alone(difference):
        return f"{text}(参考、照合結果には影響しません)"
    return f"{text}(許容内、{_value(difference, difference.holds)}を採用)" if difference.within else text


def _advise_on_unstated(field: str) -> str:
    if field == "transaction_type":
        return "通常の売買として扱います"
    if owner := knows_best(field):
        return f"SSIにも以前の通知にもなければ、{JAPANESE[owner is Role.INVESTOR]}が通知してください"
    return "どちらかが通知してください"


def _corrected_by(difference: Difference) -> str:
    owner = knows_best(difference.field)
    if owner is None:
        return "誤りのある側が要訂正"
    mine, other = JAPANESE if owner is Role.BROKER else reversed(JAPANESE)
    return f"{other}が要訂正、{mine}側の登録が誤りなら{mine}が訂正"


def _name(field: str) -> str:
    name = FIELD_NAMES[field.removeprefix(_TOTAL)]
    return f"{name}合計" if field.startswith(_TOTAL) else name


def _value(difference: Difference, value: str) -> str:
    if difference.field.removeprefix(_TOTAL) in (*FIGURES, _OF_FUNDS):
        value = grouped(value)
    return VALUE_NAMES.get(value, value) or "なし"
