"""Chooses the texts that say why trades are open and what to do. The texts are in `breaks.*.toml`."""

import re
from dataclasses import replace
from datetime import timedelta
from decimal import Decimal

from adapters.messages import TEXTS, with_slashes
from canonical.amounts import plain
from canonical.diagnosis import english, japanese
from canonical.diagnosis.cause import Aspect, Cause, View
from canonical.diagnosis.written import grouped, parting
from canonical.fund_amounts import FUND_AMOUNTS
from canonical.guest_ids import is_guest_id
from canonical.message import Role
from canonical.rules.compared import NUMBERS
from node.reporting.breaks.base.bilingual_text import join_words, untranslated, words
from node.reporting.breaks.base.models import Acts, Words
from node.reporting.breaks.base.open_trade import OTHER, OpenTrade
from node.reporting.breaks.base.values import format_price, format_value
from node.reporting.breaks.open_trades.break_groups import (
    DAYS,
    MONEY,
    BreakGroup,
    format_both_values,
    suggest_correction,
    total_notional,
)
from node.reporting.breaks.open_trades.net_remainder import NetRemainder, add_remainders
from node.reporting.breaks.open_trades.reasons import CauseFinding, Kind, classify_cause, is_wrong
from node.reporting.breaks.open_trades.rejected_funds import list_rejected_funds
from node.reporting.breaks.rejections.problem_texts import describe_problem

_ENGLISH_NAMES, _JAPANESE_NAMES = (
    {**{kind.value: name for kind, name in language.FEES.items()}, **language.FIELD_NAMES}
    for language in (english, japanese)
)
_THIRD_PARTIES = {
    Kind.TRUST_BANK: "party_trust_bank",
    Kind.PROCESSING: "party_provider",
    Kind.UNDELIVERED: "party_provider",
    Kind.HELD: "party_held",
    Kind.DISPUTED: "party_disputed",
}
# The diagnosis words a method of calculation in the third person. "You" needs the plain form of its verbs.
_IRREGULAR_VERBS = {"has": "have", "applies": "apply", "taxes": "tax"}
_VERB = re.compile(
    r"(^|and )(has|applies|taxes|truncates|rounds|books|gives|leaves|observes|counts|takes|charges|starts|"
    r"uses|adds|includes|computes|spreads|keeps|settles|converts)\b"
)
_BOTH = 2
_HOUR = 60
_SOON = 2 * _HOUR  # a shorter time is shown in minutes


def format_headline(
    trades: int, open_trades: int, needs_you: int, left: timedelta | None, *, is_past: bool = False
) -> Words:
    """Summarise the day in a sentence or two. left: time to the deadline. is_past: it is an earlier day."""
    if not trades:
        return words("headline_none_past" if is_past else "headline_none")
    if not open_trades:
        return words("headline_both_agreed" if trades == _BOTH else "headline_agreed", trades=trades)
    second = words(
        ("headline_you" if needs_you else "headline_others") + ("" if left is None else "_left"),
        needs_you=words("headline_needs_you", count=needs_you),
        left=None if left is None else _time_left(left),
    )
    return join_words("join_sentences", (words("headline_open", trades=trades, open=open_trades), second))


def _time_left(left: timedelta) -> Words:
    minutes = int(left.total_seconds()) // 60
    if minutes >= _SOON:
        return words("headline_hours", count=minutes // _HOUR)
    return words("headline_minutes" if minutes >= 1 else "headline_seconds", count=minutes)


def field_name(field: str) -> Words:
    """Name a canonical field, or a fee by its kind."""
    if f"field_{field}" in TEXTS["en"]:
        return words(f"field_{field}")
    if field.startswith("condition_") and f"ssi_{field}" in TEXTS["en"]:
        return words(f"ssi_{field}")
    key = field.removeprefix("total_")
    if (amount := FUND_AMOUNTS.get(key)) is not None:
        name = Words(en=amount.english, ja=amount.japanese)
    else:
        name = Words(en=_ENGLISH_NAMES.get(key, field.replace("_", " ")), ja=_JAPANESE_NAMES.get(key, field))
    return name if key == field else words("field_total", field=name)


def for_screen(name: Words) -> Words:
    """Adapt a field's name for the page and terminal. JSON and exports keep the released "investor agent"."""
    first, _, rest = name.en.partition(" ")
    owner = {"investor": "asset manager's", "Investor": "Asset manager's"}.get(first)
    return Words(en=f"{owner} {rest}", ja=name.ja) if owner and rest else name


def _security(trade: OpenTrade) -> Words:
    return Words(en=trade.english_security or trade.security, ja=trade.security)


def describe_deal(trade: OpenTrade) -> Words:
    """Say what is traded: "Buy 30,000 of 7203 Toyota Motor at 2,845.5"."""
    return words(
        "deal",
        side=(trade.side, japanese.VALUE_NAMES[trade.side]),
        security=_security(trade),
        quantity=words("deal_quantity", quantity=grouped(trade.quantity)) if trade.quantity else "",
        price=words("deal_price", price=format_price(trade.price, is_bond=trade.bond is not None))
        if trade.price
        else "",
    )


def format_title(group: BreakGroup) -> Words:
    """Return the title of a break. Text codes that end in "_own" are about the viewer's own side."""
    reason = group.reason
    if reason.kind is Kind.DIFFERS:
        return _mismatch_title(group)
    if reason.inconsistent is not None:
        account, one = reason.inconsistent
        values = (
            grouped(text) if one.field in NUMBERS else text for text in (one.broker, one.expected or "")
        )
        stated, expected = (_figure(group, one.field, text) for text in values)
        code = "break_inconsistent" if account is None else "break_inconsistent_fund"
        return words(
            code,
            name=group.name,
            account=account,
            field=field_name(one.field),
            stated=stated,
            expected=expected,
        )
    code = f"break_{_kind_code(group)}{'_own' if group.is_own else ''}"
    return words(
        "break_rejected_by_trust_bank" if reason.kind is Kind.REJECTED and reason.by is None else code,
        name=group.name,
        trades=words("count_trades", count=len(group.trades)),
        field=field_name(group.field) if group.field else words("field_figures"),
        reason=words("break_reason" if reason.says else "break_no_reason", text=reason.says),
        reference=group.refusal.called if reason.kind is Kind.REFUSED else "",
    )


def _kind_code(group: BreakGroup) -> str:
    """Return the kind in a break's text codes. A rejected block or allocation has texts of its own."""
    if group.reason.kind is Kind.OFF_TARIFF and group.reason.by is None:
        return "both_off_tariff"
    if group.reason.kind is not Kind.REJECTED or group.field != "response":
        return group.reason.kind
    return "allocation_rejected" if group.reason.by is Role.BROKER else "block_rejected"


def acting_party(acts: Acts, name: str, kind: Kind | None = None) -> Words:
    """Name who must act. name: of the counterparty. kind: why the trade is open, if it is."""
    if acts is not Acts.THEY:
        return words(f"party_{acts}", name=name)
    code = _THIRD_PARTIES.get(kind) if kind is not None else None
    return words(code, name=name) if code else untranslated(name)


def _mismatch_title(group: BreakGroup) -> Words:
    cause = group.reason.cause
    field = field_name(group.field) if cause is None else (english.field_of(cause), japanese.field_of(cause))
    why = _both_figures(group) if cause is None else _explain(cause, group)
    code = "mismatch" if group.name in why.en else "mismatch_with"
    return words(code, field=field, name=group.name, cause=why)


def summarize_mismatch(group: BreakGroup) -> Words | None:
    """Return a diagnosed break's title for a row that has the figures and the counterparty in columns."""
    cause = group.reason.cause
    if group.reason.kind is not Kind.DIFFERS or cause is None:
        return None
    field = english.field_of(cause), japanese.field_of(cause)
    return words("mismatch", field=field, name=group.name, cause=_explain(cause, group, "brief"))


def _explain(cause: Cause, group: BreakGroup, prefix: str = "mismatch") -> Words:
    """Say how the two sides come to their figures. prefix: "brief" for the texts without the figures."""
    finding = classify_cause(cause)
    if group.is_recurring and (finding is CauseFinding.NOT_COMPUTED or not group.has_one_method):
        return words(f"{prefix}_rounding", figures=_both_figures(group))
    if finding in (CauseFinding.EXCHANGED, CauseFinding.TRANSPOSED):
        return words(f"mismatch_{finding}")
    if finding is CauseFinding.INPUTS:
        inputs = english.inputs_to_check(cause), japanese.inputs_to_check(cause)
        return words(f"{prefix}_inputs", figures=_both_figures(group), inputs=inputs)
    if finding is CauseFinding.FOLLOWS:
        fields = join_words("join_fields", map(field_name, cause.follows))
        return words(f"{prefix}_follows", figures=_both_figures(group), fields=fields)
    if cause.parts_at is Aspect.TIMES:
        return words(f"{prefix}_double", figures=_both_figures(group))
    if cause.field == "account":
        funds = list(dict.fromkeys(parted.account for _, parted in group.parted))
        named = words("one_fund" if len(funds) == 1 else "count_funds", account=funds[0], count=len(funds))
        side = Role.BROKER if cause.broker.figure else Role.INVESTOR
        return _about_side("mismatch_account", group, side, funds=named)
    sides = ((Role.BROKER, cause.broker), (Role.INVESTOR, cause.investor))
    known = {role: view for role, view in sides if view.conventions}
    wrong = [role for role, view in known.items() if is_wrong(cause, view)]
    has_rules = not any(is_guest_id(lei) for one, _ in group.parted for lei in (one.broker, one.investor))
    if finding in (CauseFinding.OFF_RULES, CauseFinding.FEE_MISSING, CauseFinding.FEE_EXTRA):
        code = "off_standard" if not has_rules else finding
        return _about_side(f"mismatch_{code}", group, OTHER[next(iter(known))])
    if finding is CauseFinding.NOT_COMPUTED and has_rules:
        return words(f"{prefix}_no_rule", figures=_both_figures(group))
    if finding in (CauseFinding.STATED, CauseFinding.NOT_COMPUTED):
        return _both_figures(group)
    ordered = sorted(known, key=lambda role: (role not in wrong, role is group.reader.role))
    methods = join_words("join_comma", (_method(cause, group, role, known[role]) for role in ordered))
    is_clear = len(wrong) == 1 and parting(cause, known[ordered[1]])  # else its method reads "as agreed"
    return words("mismatch_as_agreed", methods=methods) if is_clear and has_rules else methods


def _about_side(code: str, group: BreakGroup, side: Role, **parameters: object) -> Words:
    return words(f"{code}_own" if side is group.reader.role else code, name=group.name, **parameters)


def _method(cause: Cause, group: BreakGroup, side: Role, view: View) -> Words:
    """Say how one side calculates: "Example Securities truncates", "you truncate"."""
    method = english.ways(cause, view)
    if side is group.reader.role:
        method = _VERB.sub(lambda found: found[1] + _IRREGULAR_VERBS.get(found[2], found[2][:-1]), method)
    return _about_side("mismatch_method", group, side, method=(method, japanese.ways(cause, view)))


def _both_figures(group: BreakGroup) -> Words:
    """Give both figures if there is one pair, else say that they differ."""
    pairs = {format_both_values(parted, group.reader.role, group.currency) for _, parted in group.parted}
    if len(pairs) != 1:
        return words("mismatch_pairs", name=group.name)
    yours, theirs = (_figure(group, group.field, value) for value in pairs.pop())
    return words("mismatch_pair", name=group.name, yours=yours, theirs=theirs)


def _figure(group: BreakGroup, field: str, value: str | None) -> Words:
    if not value:
        return words("no_value")
    if field == "price" and group.trades[0].bond is not None:
        value = format_price(value, is_bond=True)
    if field in MONEY and group.currency == "JPY":
        return words("figure_yen", value=value)
    return Words(
        en=value, ja=with_slashes(value) if field in DAYS else japanese.VALUE_NAMES.get(value, value)
    )


def describe_extent(group: BreakGroup) -> Words:
    """Describe which trades a break affects, and by how much."""
    if group.reason.kind is Kind.REFUSED:
        return join_words("join_sentences", map(describe_problem, group.refusal.problems[:2]))
    if group.reason.kind is Kind.REJECTED and any(parted.account for _, parted in group.parted):
        return _rejected_funds(group)
    if group.reason.kind in (Kind.ONE_SIDED, Kind.REJECTED) or not group.parted:
        return _deals(group)
    text = _one_difference(group) if len(group.parted) == 1 else _differences(group)
    if group.net and (group.field not in MONEY or sum(group.apart) != group.net):
        text = words("extent_net", text=text, amount=_money(group.net, group.currency))
    remainder = describe_remainder(add_remainders(group.remainders.values()), group.currency)
    return text if remainder is None else join_words("join_clauses", (text, remainder))


def describe_remainder(remainder: NetRemainder, currency: str | None) -> Words | None:
    """Name the part of a net difference that a break's cause does not explain; None if there is none."""
    code = "extent_remainder" if remainder.is_exact else "extent_remainder_unknown"
    return words(code, amount=_money(remainder.amount, currency)) if remainder.amount else None


def _deals(group: BreakGroup) -> Words:
    """Name the first trade, and give the value of all."""
    count, value, deals = len(group.trades), total_notional(group.trades), describe_deal(group.trades[0])
    if count > 1:
        deals = words("extent_more", deal=deals, count=count - 1)
    if value:
        deals = words("extent_value", deals=deals, count=count, amount=_money(value, group.currency))
    return words("extent", text=deals)


def _rejected_funds(group: BreakGroup) -> Words:
    """Name the first trade and the rejected funds, and give the value of these funds alone."""
    deals, count = describe_deal(group.trades[0]), len(group.trades)
    if count > 1:
        deals = words("extent_more", deal=deals, count=count - 1)
    accounts = [one.code for trade in group.trades for one in list_rejected_funds(trade.funds)]
    funds = words(
        "one_fund" if len(accounts) == 1 else "count_funds", account=accounts[0], count=len(accounts)
    )
    parts = [replace(one, quantity=one.rejected_quantity) for one in group.trades]
    if value := total_notional(parts):
        funds = words("extent_value", deals=funds, count=len(accounts), amount=_money(value, group.currency))
    return words("extent_one", place=deals, figures=funds)


def _one_difference(group: BreakGroup) -> Words:
    """Say where the only difference is, with both figures unless the title has them."""
    trade, parted = group.parted[0]
    place = _security(trade)
    if parted.account:
        place = words("extent_fund", security=place, account=parted.account)
    parts = [words("extent_difference", amount=_amount(group.apart[0], group))] if group.apart else []
    if _both_figures(group).en not in format_title(group).en:
        yours, theirs = (
            _figure(group, group.field, one)
            for one in format_both_values(parted, group.reader.role, group.currency)
        )
        parts.insert(0, words("extent_figures", yours=yours, theirs=theirs))
    if not parts:
        return words("extent", text=place)
    return words("extent_one", place=place, figures=join_words("join_comma", parts))


def _differences(group: BreakGroup) -> Words:
    """Say by how much several figures differ."""
    places = words("count_trades", count=len(group.trades))
    if group.are_pairs or all(parted.account for _, parted in group.parted):
        places = words("count_pairs" if group.are_pairs else "count_funds", count=len(group.parted))
    if not group.apart:
        return words("extent_several", places=places)
    least, most = min(group.apart), max(group.apart)
    return words(
        "extent_each" if least == most else "extent_range",
        places=places,
        least=grouped(plain(least)),
        most=_amount(most, group),
        total=_amount(sum(group.apart, Decimal(0)), group),
    )


def _amount(value: Decimal, group: BreakGroup) -> Words:
    return _money(value, group.currency if group.field in MONEY else None)


def _money(value: Decimal, currency: str | None) -> Words:
    amount = format_value("net", plain(value), currency)
    if not currency:
        return untranslated(amount)
    return words("money_JPY" if currency == "JPY" else "money", amount=amount, currency=currency)


def next_step(group: BreakGroup) -> Words | None:
    """Describe what the viewer should do about a break; None if it can only wait."""
    if group.acts is Acts.THEY:
        return None
    if (code := f"step_{_kind_code(group)}") in TEXTS["en"]:
        return words(code, name=group.name, reference=group.corrects)
    correction = _correction(group)
    code = "step_correct" if group.acts is Acts.YOU else "step_check"
    return words(f"{code}_one" if correction else f"{code}_all", name=group.name, correction=correction)


def _correction(group: BreakGroup) -> Words | None:
    """Describe the one message that closes the break; None if it takes several, or is not clear."""
    found = suggest_correction(group)
    if found is None:
        return None
    *first, last = (
        words(
            "correction_figure",
            field=field_name(one.fee or one.field),
            value=_figure(group, one.field, one.value),
        )
        for one in found.figures
    )
    text = words(
        "correction_named" if group.reader.corrects else "correction",
        action=group.reader.corrects,
        reference=found.reference,
        figures=join_words("join_and", (join_words("join_comma", first), last)) if first else last,
        fund=words("correction_fund", account=found.account) if found.account else "",
    )
    return words("correction_more", correction=text) if found.has_more else text
