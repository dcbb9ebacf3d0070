"""What is open, why, and what to do, in Japanese as back offices write it."""

import re
from datetime import timedelta
from decimal import Decimal

from canonical.amounts import plain
from canonical.diagnosis.cause import Cause
from canonical.diagnosis.cause import Kind as CauseKind
from canonical.diagnosis.japanese import FEES, FIELD_NAMES, VALUE_NAMES, field_of, inputs_to_check, ways
from canonical.diagnosis.written import grouped, has_uncompared_inputs
from canonical.message import Role
from canonical.problems import Problem
from canonical.result import TradeStatus
from node.overview.facts import OTHER, OpenTrade
from node.overview.grouping import DAYS, MONEY, Group, correction_of, values_of, worth
from node.overview.mistakes import NO_FIELDS, mistake
from node.overview.reasons import Kind, is_wrong
from node.overview.today import Acts

NOT_ACCEPTED = "貴社送信分「{called}」がエラーになっています"
SEND_AGAIN = "内容を直して再送してください。"
SEND_LATER = "内容に誤りはありません。後ほど再送してください。"
_REFUSING = {"affirmation": "承認", "response": "回答"}  # see reasons.REFUSING
_NAMES = {**{kind.value: name for kind, name in FEES.items()}, **FIELD_NAMES, **_REFUSING}
ENDED = {
    TradeStatus.MATCH_AGREED: "照合済です。対応は不要です。",
    TradeStatus.CANCELLED: "取消済です。対応は不要です。",
    TradeStatus.CANCEL_AGREED: "両社合意のうえ取消済です。対応は不要です。",
    TradeStatus.UNKNOWN: "鍵を破棄した日の約定のため、状態を確認できません。",
}
"""Of trades that are not open."""
_DAY = re.compile(r"(?<![\w-])(\d{4})-(\d\d)-(\d\d)(?![\w-])", re.ASCII)
_HOUR = 60
_SOON = 2 * _HOUR


def name_of(field: str) -> str:
    """What a field is called, or a fee by its kind."""
    name = _NAMES.get(field.removeprefix("total_"), field)
    return f"{name}合計" if field.startswith("total_") else name


def with_days(text: str) -> str:
    """A text that has no references, with its days as Japanese back offices write them: 2026/11/20."""
    return _DAY.sub(r"\1/\2/\3", text)


def headline(
    trades: int, open_trades: int, needs_you: int, left: timedelta | None, *, is_past: bool = False
) -> str:
    """The day in a sentence or two."""
    if not trades:
        return "この日の約定はありません。" if is_past else "約定はまだありません。"
    if not open_trades:
        return f"{trades:,}件すべて照合済です。"
    who = f"{needs_you:,}件は貴社の対応待ち" if needs_you else "貴社の対応が必要なものはありません"
    until = _left(left)
    end = (
        (f"、{until}です。" if until else "です。") if needs_you else (f"。{until}です。" if until else "。")
    )
    return f"{trades:,}件のうち{open_trades:,}件が未照合です。{who}{end}"


def held_up(messages: int) -> str:
    """Of messages that wait for the ledger, as a sentence after the headline."""
    return f"貴社送信分{messages:,}件がまだ相手方に届いていません。" if messages else ""


def _left(left: timedelta | None) -> str:
    if left is None:
        return ""
    minutes = int(left.total_seconds()) // 60
    if minutes < 1:
        return "締切まで1分未満"
    return f"締切まで{minutes}分" if minutes < _SOON else f"締切まで{minutes // _HOUR}時間"


_TITLES: dict[Kind, tuple[str, str]] = {
    Kind.REFUSED: (NOT_ACCEPTED, ""),
    Kind.ONE_SIDED: ("{name}から{trades}の通知あり、貴社分が未送信です", "{name}からの通知待ち({trades})"),
    Kind.NEARLY: ("", "{name}の約定と{field}だけが相違しています"),
    Kind.TWICE: ("{name}: 同じ約定を新規で2回送信した可能性があります({trades})", ""),
    Kind.AGREED: ("{name}: 同じ注文の約定はすでに照合済みです", ""),
    Kind.AMBIGUOUS: ("", "{name}の約定に照合先の候補が複数あります({trades})"),
    Kind.OVER: (
        "{name}: 貴社のファンド数量の合計が約定数量を超えています",
        "{name}のファンド数量の合計が約定数量を超えています",
    ),
    Kind.SPLIT: (
        "{name}: 貴社のファンド配分が不足しています({trades})",
        "{name}のファンド配分待ち({trades})",
    ),
    Kind.FIGURES: ("{name}: 貴社の売買報告が未完了({trades})", "{name}の売買報告待ち({trades})"),
    Kind.WORD: (
        "{name}: 貴社の運用指図または承認が未送信です({trades})",
        "{name}の運用指図または承認待ち({trades})",
    ),
    Kind.OWN: ("{name}: 貴社の金額が未送信です({trades})", "{name}の金額の送信待ち({trades})"),
    Kind.UNAFFIRMED: (
        "{field}({name}): 貴社の金額が合意済みの規則による計算と相違",
        "{field}: {name}の金額が合意済みの規則による計算と相違",
    ),
    Kind.REJECTED: (
        "{name}の金額を貴社が承認していません(理由: {says})",
        "貴社の金額を{name}が承認していません(理由: {says})",
    ),
    Kind.TRUST_BANK: ("", "{name}と一致済、信託銀行の承認待ち({trades})"),
    Kind.CANCEL_ASKED: ("{name}に取消の同意を依頼中({trades})", "{name}から取消の同意依頼({trades})"),
    Kind.AMEND_ASKED: ("{name}に訂正の同意を依頼中({trades})", "{name}から訂正の同意依頼({trades})"),
    Kind.HELD: ("", "{name}側サービスプロバイダーの結果確認待ち"),
    Kind.DISPUTED: ("", "{name}側と貴社側のサービスプロバイダーで照合結果が相違、調査中"),
}
"""What keeps trades open, by whether it is the reader that it speaks of."""


def deal(trade: OpenTrade) -> str:
    """What is traded: 「7203 トヨタ自動車 買 30,000 単価2,845.5」."""
    quantity = f" {grouped(trade.quantity)}" if trade.quantity else ""
    price = f" 単価{grouped(trade.price)}" if trade.price else ""
    return f"{trade.security} {VALUE_NAMES[trade.side]}{quantity}{price}"


def title(group: Group) -> str:
    """What keeps the trades open."""
    reason = group.reason
    if reason.kind is Kind.DIFFERS:
        return _differs(group)
    if reason.kind is Kind.REJECTED and reason.by is None:
        return f"{group.name}: 信託銀行が金額を承認していません(理由: {reason.says or '記載なし'})"
    return _TITLES[reason.kind][not group.is_own].format(
        name=group.name,
        trades=f"{len(group.trades):,}件",
        field=name_of(group.field) if group.field else "金額",
        says=reason.says or "記載なし",
        called=group.refusal.called if reason.kind is Kind.REFUSED else "",
    )


_WAITED_FOR = {
    Kind.TRUST_BANK: "信託銀行",
    Kind.HELD: "{name}側サービスプロバイダー",
    Kind.DISPUTED: "両社のサービスプロバイダー",
}


def whose_turn(group: Group) -> str:
    """Who must act, by name."""
    if group.acts is not Acts.THEY:
        return "貴社" if group.acts is Acts.YOU else f"貴社・{group.name}"
    return _WAITED_FOR.get(group.reason.kind, "{name}").format(name=group.name)


def _differs(group: Group) -> str:
    cause = group.reason.cause
    field = field_of(cause) if cause is not None else name_of(group.field)
    told = _both_ways(cause, group) if cause is not None else _both_figures(group)
    return f"{field}{'' if group.name in told else f'({group.name})'}: {told}"


def _both_ways(cause: Cause, group: Group) -> str:
    """How the two come to their figures; the one that departs from what is agreed comes first."""
    if cause.kind is CauseKind.EXCHANGED:
        return "ファンド間で入れ替わり"
    if has_uncompared_inputs(cause):
        return f"{_both_figures(group)}({inputs_to_check(cause)})"
    if cause.kind is CauseKind.FOLLOWS:
        return f"{_both_figures(group)}({'・'.join(map(name_of, cause.follows))}の差による)"
    if cause.field == "account":
        is_readers = bool(cause.broker.figure) is (group.reader.role is Role.BROKER)
        return f"{_name(group, group.reader.role if is_readers else OTHER[group.reader.role])}のみ通知"
    sides = ((Role.BROKER, cause.broker), (Role.INVESTOR, cause.investor))
    told = {role: view for role, view in sides if view.conventions}
    wrong = [role for role, view in told.items() if is_wrong(cause, view)]
    if len(told) == 1 and not wrong:
        return _not_as_agreed(cause, group, *told)
    if cause.kind is CauseKind.NOT_COMPUTED:
        return f"{_both_figures(group)}(計算方法の合意なし)"
    if cause.kind is not CauseKind.EXPLAINED:
        return _both_figures(group)
    if cause.parts_at is None:
        return "隣り合う数字の入れ替わり"
    ordered = sorted(told, key=lambda role: (role not in wrong, role is group.reader.role))
    words = [f"{_name(group, role)}は{with_days(ways(cause, told[role]))}" for role in ordered]
    is_clear = len(wrong) == 1 and "合意" not in words[1]
    return f"{'、'.join(words)}{'(合意どおり)' if is_clear else ''}"


def _not_as_agreed(cause: Cause, group: Group, agreed: Role) -> str:
    """Where the figure of one side is what the agreed rules come to, and nothing explains the other's."""
    other = _name(group, OTHER[agreed])
    if cause.fee is not None and "0" in (cause.broker.figure, cause.investor.figure):
        leaves_out = (cause.investor if agreed is Role.BROKER else cause.broker).figure == "0"
        return f"{other}が未計上(合意あり)" if leaves_out else f"{other}が計上(合意なし)"
    return f"{other}の金額が合意済みの規則による計算と相違"


def _both_figures(group: Group) -> str:
    """Both figures where there is one pair, else that they differ."""
    values = {values_of(parted, group.reader.role) for _, parted in group.parted}
    if len(values) != 1:
        return f"貴社と{group.name}で相違"
    ((yours, theirs),) = values
    return f"貴社{_value(group, yours)}、{group.name}{_value(group, theirs)}"


def _name(group: Group, role: Role) -> str:
    return "貴社" if role is group.reader.role else group.name


def text(group: Group) -> str:
    """What it comes to."""
    reason = group.reason
    if reason.kind is Kind.REFUSED:
        return "".join(map(fault, group.refusal.problems[:2]))
    if reason.kind in (Kind.ONE_SIDED, Kind.REJECTED) or not group.parted:
        return _about(group)
    told = _one(group) if len(group.parted) == 1 else _several(group)
    return f"{told}{_net(group)}"


def fault(problem: Problem, *, with_line: bool = True) -> str:
    """What is wrong with a message, in a sentence. with_line: and where in its file."""
    field = "" if problem.field in NO_FIELDS else problem.field
    line = f"{problem.line}行目" if with_line and problem.line is not None else ""
    place = f"{field}({line})" if field and line else field or line
    return f"{place}: {mistake(problem)}" if place else mistake(problem)


def _about(group: Group) -> str:
    """Which trades: the first of them by name, and what all come to."""
    more, comes_to = len(group.trades) - 1, worth(group.trades)
    sum_of_all = f"、約定代金{'計' if more else ''}{money(comes_to, group.currency)}" if comes_to else ""
    return f"{deal(group.trades[0])}{f' ほか{more:,}件' if more else ''}{sum_of_all}"


def _one(group: Group) -> str:
    """Where the only difference is, with both figures, if they have not been told."""
    trade, parted = group.parted[0]
    yours, theirs = (_value(group, value) for value in values_of(parted, group.reader.role))
    where = f"{trade.security} {parted.account}" if parted.account else trade.security
    apart = f"差異{_amount(group.apart[0], group)}" if group.apart else ""
    said = [apart] if f"貴社{yours}、" in title(group) else [f"貴社{yours}", f"相手方{theirs}", apart]
    told = "、".join(filter(None, said))
    return f"{where}: {told}" if told else where


def _value(group: Group, value: str | None) -> str:
    if value is None:
        return "なし"
    return _money(group.field, value, group)


def _money(field: str, value: str, group: Group) -> str:
    if field in MONEY and group.currency == "JPY":
        return f"{value}円"
    return with_days(value) if field in DAYS else VALUE_NAMES.get(value, value)


def _several(group: Group) -> str:
    """By how much several figures differ."""
    are_funds = all(parted.account for _, parted in group.parted)
    where = f"{len(group.parted):,}ファンド" if are_funds else f"{len(group.trades):,}件"
    if group.are_pairs:
        where = f"{len(group.parted):,}組"
    if not group.apart:
        return f"{where}で相違"
    least, most, total = min(group.apart), max(group.apart), sum(group.apart, Decimal(0))
    if least == most:
        return f"{where}で各{_amount(most, group)}、合計{_amount(total, group)}の差異"
    return f"{where}で{grouped(plain(least))}~{_amount(most, group)}、合計{_amount(total, group)}の差異"


def _net(group: Group) -> str:
    """What it makes of net amounts, where that is another sum."""
    if group.net is None or not group.net or (group.field in MONEY and sum(group.apart) == group.net):
        return ""
    return f"、受渡金額の差異{money(group.net, group.currency)}"


def _amount(value: Decimal, group: Group) -> str:
    return money(value, group.currency) if group.field in MONEY else grouped(plain(value))


def money(value: Decimal, currency: str | None) -> str:
    """An amount: 「9円」, "12.34 USD"."""
    figure = grouped(plain(value))
    return f"{figure}円" if currency == "JPY" else f"{figure} {currency or ''}".rstrip()


_STEPS = {
    Kind.REFUSED: SEND_AGAIN,
    Kind.ONE_SIDED: "貴社分を送信してください。心当たりのない約定は{name}にご連絡ください。",
    Kind.NEARLY: "双方の内容を確認し、同じ約定であれば誤っている側が訂正してください。",
    Kind.TWICE: (
        "同じ約定であれば誤っている方を取り消してください。"
        "{called}を取り消すと、後の約定が代わりに照合されます。"
    ),
    Kind.AGREED: "{called}の訂正であれば本件を取り消し、{called}を訂正してください。",
    Kind.AMBIGUOUS: "注文番号または相手方の参照番号を入れて訂正してください。",
    Kind.REJECTED: "貴社の金額を確認し、訂正するか{name}にご連絡ください。",
    Kind.OVER: "合計が約定数量と一致するよう訂正してください。",
    Kind.SPLIT: "残りのファンドの配分を送信してください。",
    Kind.FIGURES: "残りのファンドの売買報告を送信してください。",
    Kind.WORD: "運用指図を送信するか、相手方の金額を承認してください。",
    Kind.OWN: "貴社の金額を送信してください。相手方の金額は送信後すぐに届きます。",
    Kind.UNAFFIRMED: "証券会社が訂正するか、運用会社がそのまま承認してください。",
    Kind.CANCEL_ASKED: "同意または不同意を回答してください。",
    Kind.AMEND_ASKED: "同意または不同意を回答してください。",
}


def step(group: Group) -> str:
    """What the reader does next; empty where it can only wait."""
    if group.acts is Acts.THEY:
        return ""
    told = _STEPS.get(group.reason.kind)
    return told.format(name=group.name, called=group.corrects) if told is not None else _correct(group)


def _correct(group: Group) -> str:
    """The correction that closes it, with the figures that it must have."""
    name, one = group.name, _correction(group)
    if group.acts is Acts.YOU:
        return f"{one}してください。" if one else f"合意どおりの{name}の金額に訂正してください。"
    if one:
        ask = f"貴社が正しければ{name}に訂正を依頼してください"
        return f"貴社分をご確認ください。相手方が正しければ{one}、{ask}。"
    return f"貴社分をご確認ください。誤りがあれば訂正、なければ{name}に訂正を依頼してください。"


def _correction(group: Group) -> str:
    """The one message that is to be sent; empty where there are several, or it is not clear."""
    found = correction_of(group)
    if found is None:
        return ""
    names = [name_of(each.fee or each.field) for each in found.figures]
    values = [_money(each.field, each.value, group) for each in found.figures]
    told = [f"{name}を{value}" for name, value in zip(names, values, strict=True)]
    fund = f"({found.account})" if found.account else ""
    more = "(関連する金額も)" if found.has_more else ""
    return f"{found.reference}{fund}の{'、'.join(told)}に訂正{more}"
