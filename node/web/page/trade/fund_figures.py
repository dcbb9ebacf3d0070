"""Compare both sides' figures of a trade, fund by fund, with the shared calculation beside them."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from functools import lru_cache
from itertools import zip_longest

from canonical.amounts import FeeKind, plain, total
from canonical.calculation.calculation import Calculation
from canonical.calculation.working import Step, StepName, steps_of_funds
from canonical.charges import list_charges
from canonical.contracts.facade import account_key, figures_of
from canonical.diagnosis.english import FEES as ENGLISH_FEES
from canonical.diagnosis.japanese import FEES as JAPANESE_FEES
from canonical.diagnosis.written import grouped
from canonical.fee_text import parse_fees
from canonical.fund_amounts import FUND_AMOUNTS, SINGLE_AMOUNTS
from canonical.message import Kind, Role
from canonical.result import Difference, is_told_alone, parting
from canonical.rules import SETTLEMENT_FIELDS
from canonical.trade import FundFigures
from node.pipeline.trade_view.statements import SaidOfTrade
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.open_trade import OTHER
from node.reporting.breaks.base.values import format_value, in_percent
from node.reporting.breaks.open_trades.break_texts import field_name, for_screen
from node.web.api.trade_models import FundShown, TradeShown
from node.web.page.shell.digits import Pieces, highlight_difference, split_figure
from node.web.page.trade.fund_pairs import bond_values, list_agreed_values, list_stepped_out
from node.web.page.trade.stated_parts import PartValues, locate_parts

_ORDER = (
    *("quantity", "quantity_type", "price", "factor", "days_accrued", *FUND_AMOUNTS),
    *("settlement_currency", "exchange_rate", "settlement_amount"),
)
_AGREED = frozenset(_ORDER) - {"quantity_type", "settlement_currency"}
_STEPS = {step: step.value for step in StepName if step.value in SINGLE_AMOUNTS and step.value != "net"}
_CHARGES = ("commission", "consumption_tax")
_OF_BONDS = {"quantity": "face_amount", "price": "percent_price"}
_SUM = frozenset("0123456789.x+-/ ")  # formula characters, which need no translation

Texts = Mapping[str, str]


@dataclass(frozen=True, slots=True)
class FigureRow:
    """One figure of both sides. calculated: by the agreed rules. working: its arithmetic, if simple."""

    field: str
    name: Words
    yours: Pieces
    theirs: Pieces
    differs: bool
    calculated: str = ""
    working: str = ""

    @property
    def is_equal(self) -> bool:
        """Whether both sides state the same value."""
        return self.yours == self.theirs


@dataclass(frozen=True, slots=True)
class AmountNote:
    """An agreed amount that is derived, only disclosed, or stepped out. code: of the note's text."""

    name: Words
    amount: str
    code: str


@dataclass(frozen=True, slots=True)
class FundComparison:
    """Both sides' figures for one fund. account: its code; None for the block. matched: it is agreed.

    agreed: the formatted figures that settle, by field; None unless the trade is agreed. tolerated: the
    figures of a matched fund that differ within tolerance. relabelled: its charges that are equal in total,
    but that the sides name differently.
    """

    account: str | None
    rows: tuple[FigureRow, ...]
    matched: bool
    agreed: Texts | None = None
    tolerated: tuple[FigureRow, ...] = ()
    notes: tuple[AmountNote, ...] = ()
    relabelled: tuple[FigureRow, ...] = ()

    def figure(self, field: str) -> str:
        """Return one figure as text: the one that settles, else the user's side's, else the other's."""
        if self.agreed is not None and (field in _AGREED or field.startswith("fee ")):
            return self.agreed.get(field, "")
        row = next((row for row in self.rows if row.field == field), None)
        return "".join(piece.text for piece in row.yours or row.theirs) if row is not None else ""


_NOTHING = PartValues({})


def compare_funds(
    shown: TradeShown, calculation: Calculation | None, reader: Role
) -> Iterator[FundComparison]:
    """Yield the comparisons: the block if it differs or no funds are stated, then funds, breaks first."""
    statements = {Role.BROKER: shown.broker_said, Role.INVESTOR: shown.investor_said}
    both = statements[reader], statements[OTHER[reader]]
    differences, is_bond = parting(shown.block_differences), shown.trade.bond is not None
    if differences or not any(one.funds for side in both for one in side):
        blocks = [
            next((PartValues({**one.block, **bond_values(one.terms)}) for one in side if one.block), _NOTHING)
            for side in both
        ]
        yield _sheet(None, blocks, differences, reader, is_bond=is_bond, currency=shown.trade.currency)
    found = _funds(shown, both, calculation, reader, is_bond=is_bond)
    yield from sorted(found, key=lambda one: one.matched)


def _funds(
    shown: TradeShown,
    both: tuple[Sequence[SaidOfTrade], Sequence[SaidOfTrade]],
    calculation: Calculation | None,
    reader: Role,
    *,
    is_bond: bool,
) -> Iterator[FundComparison]:
    currency = shown.trade.currency
    step = 1 if reader is Role.BROKER else -1  # turns the reader's order into the broker's, and back
    stated_parts, by_rules = [_parts(side) for side in both[::step]], _calculated(calculation)
    codes = {
        account_key(line.account): line.account.code for one in (*both[0], *both[1]) for line in one.funds
    }
    known: dict[str, list[FundShown]] = defaultdict(list)
    agreed, stepped_out = list_agreed_values(shown), list_stepped_out(shown)
    figures = {
        account_key(one.account): iter(one.parts) for one in (shown.agreed.funds if shown.agreed else ())
    }
    for one in shown.funds:
        known[account_key(one.account)].append(one)
        codes.setdefault(account_key(one.account), one.account.code)
    for key, code in codes.items():
        calculated = by_rules.get(key, [])
        paired = _pair_parts(known[key], *(side.get(key, []) for side in stated_parts))
        for number, (state, parts) in enumerate(paired):
            rules = calculated[number] if number < len(calculated) else _NOTHING
            differences = parting(state.differences) if state is not None else ()
            sheet = _sheet(
                code, parts[::step], differences, reader, rules, is_bond=is_bond, currency=currency
            )
            if state is not None and state.status.is_matched:
                within = (one for one in state.differences if one.within and not is_told_alone(one))
                tolerated = _sheet(
                    code, (_NOTHING, _NOTHING), within, reader, is_bond=is_bond, currency=currency
                ).rows
                relabelled = _list_relabelled(parts[::step], {row.field for row in tolerated}, currency)
                sheet = replace(sheet, matched=True, tolerated=tolerated, relabelled=relabelled)
            if (sheet.matched or state is None) and agreed.get(key):
                sheet = _with_agreed(sheet, agreed[key].pop(0), is_bond=is_bond, currency=currency)
                sheet = replace(sheet, notes=tuple(_list_notes(next(figures[key]), sheet, is_bond=is_bond)))
            elif key in stepped_out:
                note = AmountNote(
                    field_label("quantity", is_bond=is_bond), sheet.figure("quantity"), "trade_stepped_out"
                )
                sheet = replace(sheet, notes=(note,))
            yield sheet


def _list_relabelled(
    parts: Sequence[PartValues], tolerated: set[str], currency: str | None
) -> tuple[FigureRow, ...]:
    """Compare the charges that matching has excused, as only their labels differ."""
    yours, theirs = (
        {
            name: value
            for name, value in _spread(part.values).items()
            if (name in _CHARGES or name.startswith("fee ")) and name not in tolerated and value != "0"
        }
        for part in parts
    )
    names = [
        name for name in sorted({**yours, **theirs}, key=field_order) if yours.get(name) != theirs.get(name)
    ]
    sums = {total(Decimal(one.get(name, "0").partition(" ")[0]) for name in names) for one in (yours, theirs)}
    rows = (
        build_figure_row(one, yours.get(one, ""), theirs.get(one, ""), {}, differs=True, currency=currency)
        for one in names
    )
    return tuple(rows) if len(sums) == 1 else ()


def _list_notes(part: FundFigures, sheet: FundComparison, *, is_bond: bool) -> Iterator[AmountNote]:
    for line in list_charges(part):
        if line.is_derived or not line.adds_to_net:
            name = line.kind if line.kind in FUND_AMOUNTS else f"fee {line.kind}"
            code = "trade_amount_derived" if line.is_derived else "trade_amount_included"
            yield AmountNote(
                field_label(name), format_value(name, plain(line.money.amount), line.money.currency), code
            )
    for name in ("price", "gross", "accrued", "net"):
        if name in (part.derived or ()):
            yield AmountNote(field_label(name, is_bond=is_bond), sheet.figure(name), "trade_amount_derived")


def _pair_parts(
    states: Sequence[FundShown], broker: Sequence[PartValues], investor: Sequence[PartValues]
) -> Iterator[tuple[FundShown | None, Sequence[PartValues]]]:
    """Yield each state of one fund with the broker's and the investor's part; without states, all parts."""
    if not states:
        yield from ((None, pair) for pair in zip_longest(broker, investor, fillvalue=_NOTHING))
        return

    def located(known: Sequence[PartValues], lines: Sequence[PartValues]) -> list[PartValues]:
        found = locate_parts(known, lines)
        return [lines[found[number]] if number in found else _NOTHING for number in range(len(known))]

    of_broker = located(
        [PartValues({d.field: d.broker for d in one.differences}, one.broker_reference) for one in states],
        broker,
    )
    prices = [{"price": part.values["price"]} if "price" in part.values else {} for part in of_broker]
    of_investor = located(
        [
            PartValues(price | {d.field: d.investor for d in one.differences}, one.investor_reference)
            for one, price in zip(states, prices, strict=True)
        ],
        investor,
    )
    yield from zip(states, zip(of_broker, of_investor, strict=True), strict=True)


def _with_agreed(
    sheet: FundComparison, values: Texts, *, is_bond: bool, currency: str | None
) -> FundComparison:
    """Add a part's agreed figures, with an empty row for each that neither side has stated."""
    agreed = {
        name: format_figure(name, one, is_bond=is_bond, currency=currency)
        for name, one in _spread(values).items()
    }
    unstated = sorted(agreed.keys() - {row.field for row in sheet.rows})
    rows = (build_figure_row(name, "", "", {}, differs=False, is_bond=is_bond) for name in unstated)
    return replace(sheet, matched=True, agreed=agreed, rows=(*sheet.rows, *rows))


def _parts(statements: Iterable[SaidOfTrade]) -> dict[str, list[PartValues]]:
    """Merge one side's values by fund: an instruction has only quantities, other messages have all."""
    kinds: dict[Kind, dict[str, list[PartValues]]] = defaultdict(lambda: defaultdict(list))
    for one in statements:
        for line in one.funds:
            kinds[one.message.kind][account_key(line.account)].append(
                PartValues({**line.values, **bond_values(one.terms)}, line.reference)
            )
    found: dict[str, list[PartValues]] = {}
    for of_kind in kinds.values():
        for key, parts in of_kind.items():
            pairs = zip_longest(found.get(key, ()), parts, fillvalue=_NOTHING)
            found[key] = [
                PartValues({**old.values, **new.values}, new.reference or old.reference) for old, new in pairs
            ]
    return found


def _calculated(calculation: Calculation | None) -> dict[str, list[PartValues]]:
    """Return the calculated figures by fund, each one's working under its name plus "*"."""
    found: dict[str, list[PartValues]] = defaultdict(list)
    if calculation is not None:
        steps = steps_of_funds(calculation.working, [fund.account for fund in calculation.funds])
        for fund, of_fund in zip(calculation.funds, steps, strict=True):
            working = {f"{_STEPS[step.name]}*": _working(step) for step in of_fund if step.name in _STEPS}
            found[account_key(fund.account)].append(PartValues({**figures_of(fund).values, **working}))
    return found


def _working(step: Step) -> str:
    """Format a calculation step as arithmetic; empty if it needs words or adds nothing."""
    if not _SUM.issuperset(step.of) or step.exact == plain(step.rounded):
        return ""
    return f"{' '.join(map(grouped, step.of.split())).replace('x', '×')} = {grouped(step.exact)}"


def _sheet(
    account: str | None,
    parts: Sequence[PartValues],
    differences: Iterable[Difference],
    reader: Role,
    rules: PartValues = _NOTHING,
    *,
    is_bond: bool,
    currency: str | None,
) -> FundComparison:
    yours, theirs = (_spread(part.values) for part in parts)
    by_rules, parted = _spread(rules.values), set[str]()
    for each in differences:
        values = (each.broker, each.investor) if reader is Role.BROKER else (each.investor, each.broker)
        ours, others = (_spread({each.field: value}) for value in values)
        yours, theirs = {**yours, **ours}, {**theirs, **others}
        parted |= {name for name in {**ours, **others} if ours.get(name) != others.get(name)}
    names = [
        name for name in sorted({**yours, **theirs}, key=field_order) if yours.get(name) or theirs.get(name)
    ]
    rows = tuple(
        build_figure_row(
            name,
            yours.get(name, ""),
            theirs.get(name, ""),
            by_rules,
            differs=name in parted,
            is_bond=is_bond,
            currency=currency,
        )
        for name in names
    )
    return FundComparison(account, rows, matched=False)


def _spread(values: Texts) -> dict[str, str]:
    """Give each fee its own entry, and drop the currency and the optional amounts that are zero."""
    found = {name: value for name, value in values.items() if name not in ("fees", "currency")}
    found |= split_fees(values.get("fees", ""))
    if found.get("settlement_amount") or found.get("settlement_currency") == values.get("currency"):
        found.pop("settlement_currency", None)  # the amount names its currency
    optional = [name for name, one in FUND_AMOUNTS.items() if one.is_optional]
    return {name: value for name, value in found.items() if value != "0" or name not in optional}


def split_fees(text: str) -> dict[str, str]:
    """Split the text of a fund's fees, which names each kind once, into amounts under "fee KIND"."""
    return {f"fee {kind}": amount for kind, amount in parse_fees(text).items()}


def field_order(name: str) -> tuple[int, str]:
    """Return a field's sort key: terms, then amounts in the order of addition, then settlement."""
    name = "fees" if name.startswith("fee ") else name
    if name in SETTLEMENT_FIELDS:
        return len(_ORDER) + SETTLEMENT_FIELDS.index(name), name
    return (_ORDER.index(name), name) if name in _ORDER else (-1, name)


def build_figure_row(
    name: str,
    yours: str,
    theirs: str,
    by_rules: Texts,
    *,
    differs: bool,
    is_bond: bool = False,
    currency: str | None = None,
) -> FigureRow:
    """Build the row that compares one figure, with the differing digits highlighted."""
    ours, others, calculated = (
        format_figure(name, value, is_bond=is_bond, currency=currency)
        for value in (yours, theirs, by_rules.get(name, ""))
    )
    pieces = highlight_difference(ours, others) if differs else (split_figure(ours), split_figure(others))
    label = for_screen(field_label(name, is_bond=is_bond))
    return FigureRow(name, label, *pieces, differs, calculated, working=by_rules.get(f"{name}*", ""))


def format_figure(field: str, value: str, *, is_bond: bool, currency: str | None = None) -> str:
    """Format a value for the row that `field_label` names: a bond's price is in percent."""
    return format_value(field, in_percent(value) if is_bond and field == "price" else value, currency)


@lru_cache(1024)
def field_label(field: str, *, is_bond: bool = False) -> Words:
    """Return a field's display label in English and Japanese."""
    if field.startswith("fee "):
        kind = FeeKind(field.removeprefix("fee "))
        return Words(en=_upper(ENGLISH_FEES[kind]), ja=JAPANESE_FEES[kind])
    name = field_name(_OF_BONDS.get(field, field) if is_bond else field)
    return Words(en=_upper(name.en), ja=name.ja)


def _upper(words: str) -> str:
    return words[:1].upper() + words[1:]
