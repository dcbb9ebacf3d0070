"""Groups an upload's rows into trades, and builds each trade's canonical messages."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from datetime import date
from decimal import Decimal
from typing import Any, Final, cast

from pydantic import ValidationError

from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.free_text import sanitize_remark
from adapters.mapping.reader.canonical_errors import validate_document
from canonical.amounts import total
from canonical.identifiers import LinkKind
from canonical.message import CLASSES, Confirmation, InvestorCalculation, Kind, Message, Role
from canonical.problems import Problem
from canonical.release.arithmetic import find_amount_error
from canonical.rules import Rules
from canonical.settlement.quantity_type import KindStatement
from canonical.trade import Figure
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, Scope, options_of
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, CURRENCY, EARLIER, SECURITY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    BLOCK_QUANTITY,
    EXCHANGE_RATE,
    GROSS,
    NET,
    OF_TRADE,
    ORDER,
    OTHER_TAX,
    PRICE,
    QUANTITY,
    QUANTITY_OF,
    REFERENCE,
    REMARKS,
    SETTLEMENT_AMOUNT,
    SETTLEMENT_DATE,
    SIDE,
    TAX,
    TRADE_DATE,
    label_of,
)
from node.pipeline.tables.columns.units import OF_BLOCK
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW
from node.pipeline.tables.documents.checks import FundAmounts, check_block_totals
from node.pipeline.tables.rows.bonds import bond_terms, price_evidence, state_kind
from node.pipeline.tables.rows.charges import RowBasis, check_amounts, check_derivable, sends_amounts
from node.pipeline.tables.rows.conversions import other_currency, read_conversion
from node.pipeline.tables.rows.order_formats import add_order_formats
from node.pipeline.tables.rows.rates import apply_rates
from node.pipeline.tables.rows.row_days import assign_days
from node.pipeline.tables.rows.row_keys import group_rows
from node.pipeline.tables.rows.rows import Row, describe_place
from node.pipeline.terms.defaults import DefaultsFiller
from node.pipeline.terms.mapped_figures import get_amount, mark_derived
from node.pipeline.terms.security_kind import mark_units
from node.pipeline.terms.trade_rules import TradeRules, narrow_to_fund, select_trade_rules
from node.pipeline.terms.upload_defaults import generate_reference

_REQUIRED: Final = (COUNTERPARTY, SECURITY, SIDE, TRADE_DATE, PRICE, CURRENCY)
KINDS: Final = {
    Role.INVESTOR: (Kind.ALLOCATION_INSTRUCTION, Kind.INVESTOR_CALCULATION),
    Role.BROKER: (Kind.EXECUTION_NOTICE, Kind.CONFIRMATION),
}
_UNOWNED_FROM: Final = {
    Role.BROKER: LinkKind.UNOWNED_FROM_BROKER,
    Role.INVESTOR: LinkKind.UNOWNED_FROM_INVESTOR,
}
_DERIVABLE: Final = {GROSS: Figure.GROSS, TAX: Figure.CONSUMPTION_TAX, NET: Figure.NET}
_EXPLAINED: Final = ("price", "factor", "settlement_date")  # the validation finds the other problems again
_AMOUNT_FINDINGS: Final = {
    "gross": ("gross_differs", GROSS),
    "net": ("net_differs", NET),
    "settlement_amount": ("conversion_differs", SETTLEMENT_AMOUNT),
}
_MEANING_OF_FIELD: Final = {
    **{"account": ACCOUNT, "instrument": SECURITY, "broker": COUNTERPARTY, "investor": COUNTERPARTY},
    **{"price": PRICE, "links": ORDER, "reference": REFERENCE, "remarks": REMARKS},
}


@dataclass(slots=True)
class Draft:
    """A `Version` of a trade. terms: the values that its rows share, by meaning.

    shares: each fund's row, code and quantity. messages: empty where there is an error.
    removed: the rows of a correction that give a fund the quantity 0. successor: the file's next version.
    lone_nets: each share's net amount, if the amounts are not sent.
    is_unaddressed: it cancels by number alone. Its counterparty is provisional until that is looked up.
    """

    rows: list[Row]
    line: int
    follows: int = 0
    group: int = 0
    terms: dict[str, Any] = field(default_factory=dict)
    shares: list[tuple[Row, str, Decimal]] = field(default_factory=list)
    lone_nets: list[Tree | None] = field(default_factory=list)
    reference: str = ""
    messages: tuple[Message, ...] = ()
    errors: list[Finding] = field(default_factory=list)
    warnings: list[Finding] = field(default_factory=list)
    removed: list[Row] = field(default_factory=list[Row])
    is_unaddressed: bool = False
    successor: "Draft | None" = field(default=None, repr=False, compare=False)

    @property
    def target(self) -> str:
        """The reference of the trade that the rows change, if they change one."""
        return str(self.terms.get(EARLIER, self.reference))

    @property
    def row_keys(self) -> list[str]:
        """The keys of rows without a block number. Unlike a generated reference, a faulty row has one too."""
        is_keyed = self.group and REFERENCE not in self.terms
        return [row.values[ALLOCATION_ID] for row in self.rows] if is_keyed else []

    @property
    def names(self) -> set[str]:
        """The references under which the rows may have been answered."""
        return {self.reference, *self.row_keys}

    @property
    def cancels(self) -> bool:
        """Whether the rows cancel a trade."""
        return self.terms.get(ACTION) == CANCEL

    @property
    def can_be_trade(self) -> bool:
        """Whether the rows may book or change a trade, and so may stop other rows."""
        return self.rows[0].can_be_trade

    @property
    def sources(self) -> list[Row]:
        """The rows, after their block row if they have one."""
        return [*{row.block.line: row.block for row in self.rows if row.block}.values(), *self.rows]

    def state_kind(self, layout: Layout) -> KindStatement:
        """Return whether the rows state units or a face amount."""
        return state_kind(layout, [row.source for row in self.sources], self.terms, self.rows[0].price_unit)

    def locate(self, layout: Layout, problem: Problem) -> Finding:
        """Turn a problem at a canonical place into a finding at the cell that the value came from."""
        name, *steps = problem.path.replace("/", ".").split(".")
        row, meaning = self.rows[0], _MEANING_OF_FIELD.get(name, "")
        if name in ("allocations", "funds") and steps[:1] and steps[0].isdecimal():
            row, code, _ = self.shares[int(steps[0])]
            inner = "".join(steps[1:2])
            meaning = {"account": ACCOUNT, "price": PRICE}.get(inner, f"fund/{inner}")
            meaning = EXCHANGE_RATE if "rate" in steps else meaning
            meaning = (
                QUANTITY_OF + code if layout.fund_columns and meaning in (ACCOUNT, QUANTITY) else meaning
            )
        elif name in ("terms", "block") and steps:
            meaning = _MEANING_OF_FIELD.get(steps[0], f"{name}/{steps[0]}")
            meaning = "/".join((name, *steps)) if steps[0] == "bond" else meaning
        return Finding("", row.line, layout.column(meaning), problem=problem)


def build_drafts(layout: Layout, rows: Sequence[Row], others: Sequence[Row] = ()) -> list[Draft]:
    """Return the trades in the order of their first rows. others: can be no trades, and each stand alone."""
    assign_days(rows)
    versions = (version for own in (rows, *([row] for row in others)) for version in group_rows(layout, own))
    drafts = sorted((Draft(*version) for version in versions), key=lambda draft: draft.line)
    for draft in drafts:
        _merge_terms(layout, draft)
        _collect_shares(layout, draft)
    if _are_ratios(layout, drafts):
        for draft in drafts:
            _apply_ratios(layout, draft)
    _address_cancellations(layout, drafts if layout.table.paths else ())
    _detach_rebookings(drafts)
    seen = Counter[str]()
    for draft in drafts:
        layout.form.line = draft.line
        draft.reference = draft.terms.get(REFERENCE, "")
        # A keyed row without a block number is cancelled under its own key.
        if draft.group and draft.cancels and not draft.reference:
            draft.reference = draft.rows[0].values[ALLOCATION_ID]
        if not _cancels_by_reference(layout, draft):
            _complete(layout, draft, seen)
        elif COUNTERPARTY not in draft.terms and not draft.errors:
            # A reference is looked up among the trades with one counterparty.
            draft.errors += _missing(layout, draft.rows[0], COUNTERPARTY)
    return drafts


def _detach_rebookings(drafts: Sequence[Draft]) -> None:
    """Remove a new row's citation of a trade that the file cancels.

    The file cancels T1, and its new row T2 cites T1. T2 is sent as a new trade, and not as a correction.
    """
    cancelled = {draft.terms.get(EARLIER, draft.terms.get(REFERENCE)) for draft in drafts if draft.cancels}
    for draft in drafts:
        if draft.terms[ACTION] == NEW and draft.terms.get(EARLIER, "") in cancelled:
            del draft.terms[EARLIER]


def _cancels_by_reference(layout: Layout, draft: Draft) -> bool:
    """Tell whether rows are a cancellation that names its trade, and need not describe all of it."""
    if not draft.cancels or not draft.reference:
        return False
    return bool(draft.group) or draft.is_unaddressed or _states_no_trade(layout, draft)


def _address_cancellations(layout: Layout, drafts: Sequence[Draft]) -> None:
    """Give a counterparty to each record that cancels a trade by its number alone."""
    stated, partners = defaultdict[str, set[str]](set), layout.known.partners
    for draft in (one for one in drafts if COUNTERPARTY in one.terms):
        stated[draft.terms.get(REFERENCE, "")].add(draft.terms[COUNTERPARTY])
    for draft in (one for one in drafts if one.cancels and COUNTERPARTY not in one.terms):
        number = draft.terms.get(EARLIER, draft.terms.get(REFERENCE))
        # An unknown counterparty is an error, and a row's key is looked up only within its counterparty.
        if not number or draft.errors or draft.group:
            continue
        # The file has the trade. If two counterparties have its number there, the record must name one.
        if len(stated[number]) == 1:
            [draft.terms[COUNTERPARTY]] = stated[number]
        elif partners and not stated[number]:
            draft.terms[COUNTERPARTY], draft.is_unaddressed = partners[0].lei, len(partners) > 1


def _merge_terms(layout: Layout, draft: Draft) -> None:
    for row in draft.rows:
        draft.errors += row.errors
        for meaning in OF_TRADE:
            value = row.values.get(meaning)
            if value is not None and draft.terms.setdefault(meaning, value) != value:
                values = {"line": str(draft.line)}
                draft.errors.append(Finding("differs_in_trade", row.line, layout.column(meaning), values))
        # A record that cancels may only cite its trade, and have no number of its own.
        if (
            row.source.record
            and row.values[ACTION] == CANCEL
            and EARLIER in row.values
            and REFERENCE in layout.columns
        ):
            draft.terms.setdefault(REFERENCE, row.values.setdefault(REFERENCE, row.values[EARLIER]))
        if REFERENCE in layout.columns and REFERENCE not in row.values:
            draft.errors += _missing(layout, row, REFERENCE)


def _collect_shares(layout: Layout, draft: Draft) -> None:
    kept = [row for row in draft.rows if row.values.get(QUANTITY) != 0]
    is_restated = REFERENCE in draft.terms and all(row.is_restated for row in draft.rows)
    if kept and (draft.terms[ACTION] == AMEND or EARLIER in draft.terms or is_restated):
        draft.removed += (row for row in draft.rows if row.values.get(QUANTITY) == 0)
        draft.rows = kept
    for row in draft.rows:
        for code in layout.fund_columns.values():
            if quantity := row.values.get(QUANTITY_OF + code):
                draft.shares.append((row, code, quantity))
        if ACCOUNT in row.values and QUANTITY in row.values:
            draft.shares.append((row, row.values[ACCOUNT], row.values[QUANTITY]))


def _are_ratios(layout: Layout, drafts: Sequence[Draft]) -> bool:
    """Ask whether the funds' figures are ratios, where they add up to 1 or 100 and not to the block."""
    if any(unit.basis == OF_BLOCK for unit in layout.units.values()):
        return True
    for draft in drafts:
        figures = [quantity for _, _, quantity in draft.shares]
        block = draft.terms.get(BLOCK_QUANTITY)
        if block and not draft.group and total(figures) in (1, 100) and total(figures) != block:
            example = f"{' + '.join(f'{one.normalize():f}' for one in figures[:5])} / {block.normalize():,f}"
            question = Question("ratios", "", options_of("ratios", "quantities", "ratios"), example=example)
            return layout.form.ask(question) == "ratios"
    return layout.form.known_answer(Question("ratios", "", ())) == "ratios" and (
        layout.form.ask(Question("ratios", "", options_of("ratios", "quantities", "ratios"))) == "ratios"
    )


def _apply_ratios(layout: Layout, draft: Draft) -> None:
    whole, block = total(ratio for _, _, ratio in draft.shares), draft.terms.get(BLOCK_QUANTITY)
    if block is None or whole not in (1, 100):
        draft.errors.append(Finding("bad_ratios", draft.line, layout.column(BLOCK_QUANTITY)))
        return
    draft.shares = [(row, code, block * ratio / whole) for row, code, ratio in draft.shares]


def _states_no_trade(layout: Layout, draft: Draft) -> bool:
    """Tell whether a cancellation omits terms, or is one row without a fund."""
    is_block = ACCOUNT in layout.columns and len(draft.rows) == 1 and ACCOUNT not in draft.rows[0].values
    return is_block or not all(map(draft.terms.get, (SECURITY, SIDE, PRICE, TRADE_DATE)))


def _missing(layout: Layout, row: Row, meaning: str) -> Iterator[Finding]:
    """Yield a finding for an empty cell, unless a cell with its meaning has one already."""
    index = layout.column(meaning)
    if not any(index is None or error.column in layout.columns[meaning] for error in row.errors):
        yield Finding("missing", row.line, index, {"meaning": label_of(meaning)})


def _complete(layout: Layout, draft: Draft, seen: Counter[str]) -> None:
    """Check that the rows describe a whole trade, and build its messages."""
    _check_required_cells(layout, draft)
    if draft.errors:
        return
    quantity = _block_quantity(layout, draft)
    if quantity is None:
        return

    document = _document(layout, draft, quantity)
    rules = select_trade_rules(layout.known.directory, document)
    if "settlement_date" not in document["terms"] and (rules.unusable or not rules.has_cycle):
        _ask_settlement_date(layout, document["terms"])
    _add_shares(layout, draft, document, rules)
    if not draft.cancels:
        fund_rows = [row for row, _, _ in draft.shares]
        draft.errors += add_order_formats(layout, fund_rows or draft.rows, document)

    evidence = price_evidence(document, draft.rows[0].price_unit)
    for problem in DefaultsFiller(layout.known.directory)(document, evidence=evidence):
        if problem.path.endswith(_EXPLAINED):
            draft.errors.append(draft.locate(layout, problem))
    document["reference"] = draft.reference = draft.reference or _name_trade(layout, draft, document, seen)
    if not draft.errors:
        messages, securities = _validate(layout, draft, document), layout.known.directory.securities
        draft.messages = mark_units(messages, draft.state_kind(layout), securities)
        _check_arithmetic(layout, draft, rules.rules)


def _check_required_cells(layout: Layout, draft: Draft) -> None:
    """Add an error for each term that the trade lacks, and for each fund or quantity that a row lacks."""
    for meaning in _REQUIRED:
        # The currency may be missing only because of another error, such as an unknown security.
        if meaning == CURRENCY and draft.errors:
            continue
        if meaning not in draft.terms:
            draft.errors += _missing(layout, draft.rows[0], meaning)
    if layout.fund_columns:  # an empty cell there means that the fund has no share
        return
    has_funds = layout.known.own.role is Role.INVESTOR or ACCOUNT in layout.columns
    for row in draft.rows:
        if has_funds and ACCOUNT not in row.values:
            draft.errors += _missing(layout, row, ACCOUNT)
        is_whole_block = not has_funds and BLOCK_QUANTITY in row.values
        if QUANTITY not in row.values and not is_whole_block:
            draft.errors += _missing(layout, row, QUANTITY)


def _name_trade(layout: Layout, draft: Draft, document: Tree, seen: Counter[str]) -> str:
    """Generate a reference. The page asks about equal blocks; on a link, funds and order tell them apart."""
    funds = sorted(f"{code} {row.values.get(ALLOCATION_ID, '')}".strip() for row, code, _ in draft.shares)
    block, detail = generate_reference(document), f"{funds} {draft.terms.get(ORDER)} "
    key, detail = (block, "") if layout.form.is_attended else (f"{block}{detail}{draft.cancels}", detail)
    seen[key] += 1
    return generate_reference(document, detail if seen[key] == 1 else f"{detail}{seen[key]}")


def _ask_settlement_date(layout: Layout, terms: Tree) -> None:
    """Ask for the settlement date of a security and trade date that no known cycle covers."""
    is_asked = any(one.topic == "settlement_date" and not one.subject for one in layout.form.open)
    if is_asked or not layout.form.is_attended or not all(layout.meanings.values()):
        return
    subject = f"{terms['instrument']['isin']} {terms['trade_date']}"
    if answer := layout.form.ask(Question("settlement_date", subject, (), Scope.FILE, example=subject)):
        terms["settlement_date"] = date.fromisoformat(answer)


def _block_quantity(layout: Layout, draft: Draft) -> Decimal | None:
    """Return the trade's quantity; None, with an error, where its rows do not agree on one."""
    stated: Decimal | None = None if draft.group else draft.terms.get(BLOCK_QUANTITY)  # checked once rebuilt
    if not draft.shares and not layout.fund_columns and len(draft.rows) > 1:
        draft.errors.append(Finding("number_twice", draft.rows[1].line, layout.column(REFERENCE)))
        return None
    parts = [quantity for _, _, quantity in draft.shares] or [draft.rows[0].values.get(QUANTITY, Decimal(0))]
    summed = total(parts)
    if not summed and (layout.fund_columns or not stated):
        draft.errors.append(Finding("no_quantity", draft.line))
        return None
    if stated is not None and summed and stated != summed:
        values = {"stated": stated.normalize() + 0, "sum": summed.normalize() + 0}
        draft.errors.append(Finding("funds_differ", draft.line, layout.column(BLOCK_QUANTITY), values))
        return None
    codes = set[str]()
    for row, code, _ in draft.shares:
        if code in codes:
            draft.errors.append(Finding("fund_twice", row.line, layout.column(ACCOUNT), {"fund": code}))
        codes.add(code)
    return summed or stated


def _document(layout: Layout, draft: Draft, quantity: Decimal) -> Tree:
    terms, known = draft.terms, layout.known
    optional = {"settlement_date": terms.get(SETTLEMENT_DATE)}
    bond = bond_terms(layout, terms, draft.rows[0].price_unit)
    document: Tree = {
        known.own.role.value: {"lei": known.own.lei},
        known.other.value: {"lei": terms[COUNTERPARTY]},
        "terms": {
            "side": terms[SIDE],
            **describe_place(layout, draft.rows[0], terms),
            "trade_date": terms[TRADE_DATE],
            **{name: value for name, value in optional.items() if value},
            **({"bond": bond} if bond is not None else {}),
        },
        "block": {"quantity": quantity, "price": {"value": terms[PRICE], "currency": terms[CURRENCY]}},
    }
    if ORDER in terms:
        marks = () if ORDER in layout.columns else (_UNOWNED_FROM[known.own.role],)
        document["links"] = [
            {"kind": one.value, "value": terms[ORDER]} for one in (LinkKind.CLIENT_ORDER, *marks)
        ]
    if remarks := sanitize_remark(" ".join(dict.fromkeys(row.values[REMARKS] for row in draft.sources))):
        document["remarks"] = remarks
    return document


def _add_shares(layout: Layout, draft: Draft, document: Tree, rules: TradeRules) -> None:
    """Add the allocations and the funds' amounts. Amounts that cannot be sent are checked all the same."""
    shares = [_describe_share(row, code, quantity) for row, code, quantity in draft.shares]
    if layout.known.own.role is Role.INVESTOR:
        document["allocations"] = [
            {**share, "settlement_currency": other_currency(row)}
            for share, (row, _, _) in zip(shares, draft.shares, strict=True)
        ]
    funds = _list_row_bases(layout, draft, document, rules)
    if draft.cancels:  # its amounts only tell which version it means
        apply_rates(layout, funds, [], [])
        return

    is_bond = "bond" in document["terms"]
    is_sent = sends_amounts(layout, funds, is_bond=is_bond)
    funds = [(row, basis._replace(is_sent=is_sent)) for row, basis in funds]
    apply_rates(layout, funds, draft.errors, draft.warnings)
    amounts = [_read_amounts(layout, draft, row, basis, is_bond=is_bond) for row, basis in funds]
    if layout.table.block_totals and not draft.errors:
        parts = [_list_fund_amounts(*fund, found) for fund, found in zip(funds, amounts, strict=True)]
        draft.errors += check_block_totals(layout, parts)
    if is_sent:
        document["funds"] = [
            {**share, "price": document["block"]["price"], **found}
            for share, found in zip(shares, amounts, strict=True)
        ]
    elif "allocations" in document and not layout.fund_columns:
        stated = zip(draft.rows, amounts, strict=True)
        draft.lone_nets = [found["net"] if row.values.get(NET) else None for row, found in stated]


def _describe_share(row: Row, code: str, quantity: Decimal) -> Tree:
    share: Tree = {"account": {"code": code}, "quantity": quantity}
    if ALLOCATION_ID in row.values:
        share["reference"] = row.values[ALLOCATION_ID]
    return share


def _list_row_bases(
    layout: Layout, draft: Draft, document: Tree, rules: TradeRules
) -> list[tuple[Row, RowBasis]]:
    """Pair each row with the quantity and the rules from which its amounts follow."""
    bases = list[tuple[Row, RowBasis]]()
    codes, shares = dict[int, str](), defaultdict[int, list[Decimal]](list)
    for row, code, share in draft.shares:
        codes[id(row)] = code
        shares[id(row)].append(share)
    for row in draft.rows:
        fund_rules = narrow_to_fund(rules, layout.known.directory, document, {"code": codes.get(id(row))})
        # The amounts of a trade's only row, or of a row without shares, are those of the whole block.
        quantity = document["block"]["quantity"]
        if len(draft.rows) > 1:
            quantity = total(shares[id(row)]) or quantity
        bases.append((row, RowBasis(quantity, draft.terms, fund_rules, is_sent=False)))
    return bases


def _read_amounts(layout: Layout, draft: Draft, row: Row, basis: RowBasis, *, is_bond: bool) -> Tree:
    """Return a row's amounts, and add their errors and warnings to the draft."""
    amounts = check_amounts(layout, row, basis, draft.errors, draft.warnings)
    if not basis.is_sent:
        # A broker's message states a settlement currency only together with the amounts.
        if other_currency(row) and layout.known.own.role is Role.BROKER:
            draft.warnings.append(Finding("currency_unsent", row.line))
        return amounts
    draft.errors += check_derivable(layout, row, basis, is_bond=is_bond)
    amounts |= read_conversion(layout, row, amounts["net"], draft.errors)
    # An amount that the file does not state is the node's calculation, and is marked as such.
    stated = {TAX if meaning == OTHER_TAX else meaning for meaning in row.values}
    unstated = [figure for meaning, figure in _DERIVABLE.items() if meaning not in stated]
    derived = [figure for figure in unstated if get_amount(amounts, figure)]
    mark_derived(amounts, *derived)
    return amounts


def _list_fund_amounts(row: Row, figures: RowBasis, found: Tree) -> FundAmounts:
    """Return a fund's stated amounts, with the gross and net amounts that follow from them."""
    derived = {GROSS: figures.current_quantity * figures.terms[PRICE]}
    derived |= {NET: found["net"]["amount"]} if figures.is_sent else {}
    return row.source, derived | row.values, Decimal(1).scaleb(-figures.decimals)


def _validate(layout: Layout, draft: Draft, document: Tree) -> tuple[Message, ...]:
    messages, problems = list[Message](), dict[tuple[str, str], Problem]()
    for kind in KINDS[layout.known.own.role][: 1 + ("funds" in document)]:
        own = {name: value for name, value in document.items() if name in CLASSES[kind].model_fields}
        # The messages share these objects, so that their codes are resolved once.
        shared = {name: getattr(one, name) for one in messages for name in ("broker", "investor", "terms")}
        try:
            messages.append(cast("Message", CLASSES[kind].model_validate(own | shared)))
        except ValidationError:
            if not (faults := list(validate_document(kind, own))):
                raise
            for place, rule, text in faults:
                path = place.replace("/", ".")
                problems[path.replace("funds.", "allocations."), text] = Problem(
                    field=path, path=path, rule=rule, text=text
                )
    draft.errors += (draft.locate(layout, problem) for problem in problems.values())
    return () if problems else tuple(messages)


def _check_arithmetic(layout: Layout, draft: Draft, rules: Rules) -> None:
    """Reject the amounts for which the release check would hold an instruction."""
    for message in (one for one in draft.messages if isinstance(one, Confirmation | InvestorCalculation)):
        for (row, _, _), fund in zip(draft.shares, message.funds, strict=True):
            if error := find_amount_error(fund, message.terms, rules.average_price.decimals):
                code, meaning = _AMOUNT_FINDINGS[error.field]
                cell = (row.line, layout.column(meaning))
                values = {"stated": abs(error.stated), "expected": abs(error.expected)}
                draft.errors.append(Finding(code, *cell, values))
                draft.warnings = [one for one in draft.warnings if (one.line, one.column) != cell]
                draft.messages = ()
