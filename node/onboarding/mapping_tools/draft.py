"""Draft a mapping for a client's own layout from a sample, marking guesses and placeholders."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from stdnum import bic

from adapters.layout import LayoutSketch, SampleColumn
from adapters.mapping.market_names import find_mic
from adapters.mapping.order_formats import WORD, is_order_format_column
from canonical.fund_amounts import SINGLE_AMOUNTS
from canonical.message import Kind, Role
from canonical.problems import shortened
from node.core.base.output_model import OutputModel
from node.onboarding.mapping_tools.check import FILL_IN, ROWS, SIDE_OF_QUANTITY, SUM
from node.onboarding.mapping_tools.column_choices import (
    BROKER_SIDE,
    MAJOR_PRICE,
    MINOR_PRICE,
    PERCENT_PRICE,
    assign_columns,
    locate_trade_choices,
)
from node.onboarding.mapping_tools.draft_options import DraftOptions
from node.onboarding.mapping_tools.draft_text import (
    DraftGroup,
    DraftRule,
    format_toml,
    render_group,
    render_layout,
    render_rule,
    render_undecided,
)
from node.onboarding.mapping_tools.guards import (
    guard_earlier,
    guard_price_unit,
    guard_unassigned,
    guard_unread,
)
from node.onboarding.mapping_tools.prices import choose_price_unit
from node.onboarding.mapping_tools.review import (
    DATES,
    DraftInterpretation,
    choose_currency,
    find_sample_hints,
    list_undecided,
)
from node.onboarding.mapping_tools.row_grouping import GROUPING_REMARKS, add_grouping, fill_down, find_varying
from node.onboarding.mapping_tools.signs import SIDE, infer_sign_convention
from node.onboarding.mapping_tools.value_forms import (
    DATE_OF_TIME,
    JAPAN_CODE,
    choose_code_field,
    choose_date_converter,
    find_date_order,
    holds_values,
)
from node.pipeline.tables.action_codes import ActionCodes, infer_action_codes, infer_side_codes
from node.pipeline.tables.column_guess import (
    ACTION,
    COUNTERPARTY,
    CURRENCY,
    EARLIER,
    FUND,
    IGNORED,
    SECURITY,
    SECURITY_CODES,
    SECURITY_FACTS,
    SETTLEMENT_CURRENCY,
    format_examples,
    is_bic,
    is_isin,
    is_japan_code,
    is_lei,
)
from node.pipeline.tables.meanings import FEES, OTHER_TAX
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS
from node.pipeline.terms.stated_charges import VAGUE

_FIGURES = (FUND + "commission", FUND + "net")
_BOND_FIGURES = (FUND + "accrued", FUND + "net")  # bonds usually trade without commission
_REQUIRED_FIGURES = (*_FIGURES, FUND + "consumption_tax")
_QUANTITY, _PRICE = "block/quantity", "block/price"
_BROKERS_CODE = 5  # digits in an exchange member code
_NOTES_MAX = 20  # lines outside the table that a draft shows

CHECK = "CHECK"
"""The prefix of the comment on a guess that may be wrong."""


class UncertainGuess(OutputModel):
    """A doubtful guess in a draft mapping. at: the client's field. to: its guessed canonical path."""

    at: str
    to: str
    why: str


@dataclass(frozen=True, slots=True)
class AnswerMappingNames:
    """The names of the mappings that write a client's answers and rejections."""

    answer: tuple[str, ...]
    refusal: tuple[str, ...]


class MappingDraft:
    """A mapping drafted from a sample's columns. role: the client's; None to infer it from the fields."""

    def __init__(
        self,
        sketch: LayoutSketch,
        form: str,
        message: str,
        role: Role | None,
        answers: AnswerMappingNames,
        options: DraftOptions,
    ) -> None:
        choices = locate_trade_choices(options.columns, sketch.columns)
        self._options, self._chosen, self._chosen_fields = options, choices.meanings, choices.fields
        if sketch.groups:
            sketch = replace(
                sketch, columns=fill_down(sketch.columns, assign_columns(sketch.columns, self._chosen))
            )
        self._sketch, self._form, self._message, self._answers = sketch, form, message, answers
        self._found = assign_columns(sketch.columns, self._chosen)
        self.role = role or self._likely_role()
        if COUNTERPARTY in self._found:
            other = "investor" if self.role is Role.BROKER else "broker"
            self._found.setdefault(other, self._found.pop(COUNTERPARTY))
        columns = {to: guess.column for to, guess in self._found.items()}
        self._signs, self._unit = infer_sign_convention(columns), choose_price_unit(columns, choices.fields)
        self._price = "percent_price" if self._unit == PERCENT_PRICE else "grouped_price"
        self.has_funds = self.role is Role.INVESTOR or self._names_funds
        if not self.has_funds and FUND + "quantity" in self._found:
            self._found.setdefault(_QUANTITY, self._found.pop(FUND + "quantity"))
        self._joins = sketch.groups and self.has_funds
        self._varying = find_varying(sketch.columns, self._found) if self._joins else set[str]()
        if FUND + "quantity" not in self._found and _QUANTITY in self._found and self.has_funds:
            self._found[FUND + "quantity"] = self._found[_QUANTITY]
        self._actions = self._infer_actions()
        self._used: set[str] = set()
        self._required: list[str] = []
        self.unused: list[SampleColumn] = []
        self.undecided: list[str] = []
        self.unsure: dict[str, UncertainGuess] = {}  # by field; filled when the text is built

    def text(self) -> str:
        """Render the draft as a TOML file."""
        rules = list(self._rules())
        self._required = [
            str(_first(r.settings["at"]))
            for r in rules
            if r.settings.get("required") and "when" not in r.settings
        ]
        groups = list(self._groups())
        kinds = list(self._message_kind_lines())
        reading = self._review()
        lines = [f"format = {format_toml(self._form)}", f"message = {format_toml(self._message)}"]
        for name in ("answer", "refusal"):
            if answer := getattr(self._answers, name):
                lines.append(f"{name} = {format_toml(answer)}")
        lines += [
            self._currency(reading),
            *render_undecided(self.undecided),
            "",
            *render_layout(self._layout(), {**GROUPING_REMARKS, **self._sketch.remarks}),
            "",
            *kinds,
            "",
        ]
        for rule in (*rules, *(self._guards() if "columns" in self._sketch.layout else ())):
            lines += render_rule(rule)
        for group in groups:
            lines += render_group(group)
        return "\n".join([*lines, *self._unknown()]) + "\n"

    def _infer_actions(self) -> ActionCodes:
        """Infer the action codes; only those for new trades if no field could name an earlier one."""
        column = self._of(ACTION)
        codes = infer_action_codes(column)
        if (
            column
            and self._found.keys().isdisjoint(("reference", EARLIER))
            and {*column.values} <= {*codes.new}
        ):
            return replace(codes, amend=[], cancel=[])
        return codes

    def _likely_role(self) -> Role:
        """Infer the role: a broker names an asset manager; an asset manager names a broker or funds."""
        if "broker" in self._found:
            return Role.INVESTOR
        is_broker = "investor" in self._found or not self._names_funds
        return Role.BROKER if is_broker else Role.INVESTOR

    @property
    def _names_funds(self) -> bool:
        """Whether the records are per fund: they have fund accounts or net amounts."""
        found = self._found.keys()
        return (
            FUND + "account/code" in found or found >= {*_REQUIRED_FIGURES} or found >= {*_FIGURES, OTHER_TAX}
        )

    def _of(self, to: str) -> SampleColumn | None:
        """Return the column for a meaning; None if a trade-level field would vary within a trade."""
        guess = self._found.get(to)
        if guess is None or (guess.column.place in self._varying and not to.startswith(FUND)):
            return None
        return guess.column

    def _layout(self) -> dict[str, Any]:
        """Return the sketch's layout, plus the required fields and those that group rows into trades."""
        layout = dict(self._sketch.layout)
        if "required" in layout:
            layout["required"] = [at for at in dict.fromkeys(self._required) if at in layout["columns"]]
        if self._unit == MINOR_PRICE and (currency := self._of(CURRENCY)):
            codes = QUOTED_IN_MINOR_UNITS.items()
            layout["alike"] = {
                currency.place: {
                    one: minor for code, minor in codes for one in (code, code.lower(), code.title())
                }
            }
        sign = self._signs.quantity if self._signs.says == SIDE else None
        return add_grouping(layout, self._found, self._varying, sign) if self._joins else layout

    def _review(self) -> DraftInterpretation:
        """Describe what the written rules read, and note what is unused or undecided."""
        if currency := self._of(CURRENCY):
            self._used.add(currency.place)
        self.unused = [c for c in self._sketch.columns if c.place not in self._used and any(c.values)]
        read = {to: guess for to, guess in self._found.items() if guess.column.place in self._used}
        dates = [self._of(to) for to in DATES]
        undismissed = [one for one in self.unused if self._chosen.get(one.place) != IGNORED]
        reading = DraftInterpretation(
            self._sketch,
            read,
            undismissed,
            self._actions.cancel,
            bool(find_date_order(dates)),
            self._chosen,
            self._unit,
        )
        self.undecided = list_undecided(reading)
        return reading

    def _currency(self, reading: DraftInterpretation) -> str:
        column, stated = self._of(CURRENCY), choose_currency(list(find_sample_hints(reading)))
        setting = {"at": column.place} if column else {}
        if stated or column is None or "" in column.values or set(column.values) == {"JPY"}:
            code = stated.hints.currency if stated else "JPY"
            setting["default"] = QUOTED_IN_MINOR_UNITS.get(code, code) if self._unit == MINOR_PRICE else code
        remark = f" # as {stated.where} says" if stated else "" if column else " # no field has it"
        return f"currency = {format_toml(setting)}{remark}"

    def _message_kind_lines(self) -> Iterator[str]:
        """Yield the [[says]] tables, which choose the message kind by the action column."""
        yield f"# The sender is {'a broker' if self.role is Role.BROKER else 'an asset manager'}."
        column = self._of(ACTION)
        when = {column.place: [*self._actions.new, *self._actions.amend]} if column else {}
        for kind in self._kinds():
            yield from (
                "[[says]]",
                f'kind = "{kind.value}"',
                *([f"when = {format_toml(when)}"] if when else []),
            )
        if column and self._actions.cancel:
            yield from ("[[says]]", f'kind = "{Kind.CANCELLATION.value}"')
            yield f"when = {format_toml({column.place: self._actions.cancel})}"

    def _kinds(self) -> list[Kind]:
        if self.role is Role.BROKER:
            return [Kind.EXECUTION_NOTICE, *([Kind.CONFIRMATION] if self._has_figures else [])]
        return [Kind.ALLOCATION_INSTRUCTION, *([Kind.INVESTOR_CALCULATION] if self._has_figures else [])]

    @property
    def _has_figures(self) -> bool:
        stated = {*self._found, *([FUND + "net"] if self._options.is_proved else [])}  # the node derives it
        return self.has_funds and any(stated >= set(one) for one in (_FIGURES, _BOND_FIGURES))

    def _rule(self, to: str, column: SampleColumn | None, why: str = "", **settings: Any) -> DraftRule:
        """Build a rule for a column; without one, a placeholder rule to complete by hand."""
        if column is None:
            remark = "the layout needs it, and no field of the sample seems to have it"
            return DraftRule({"at": FILL_IN, "to": to, **settings}, remark)
        self._used.add(column.place)
        return DraftRule(
            {"at": column.place, "to": to, **settings}, f"{why}: {format_examples(column.values)}"
        )

    def _guessed(self, meant: str, to: str = "", **settings: Any) -> DraftRule:
        guess, column = self._found.get(meant), self._of(meant)
        why = guess.why if guess else ""
        if guess and column and not guess.is_sure:
            self.unsure[column.place] = UncertainGuess(at=column.place, to=to or meant, why=why)
            why = f"{CHECK}, {why}"
        if meant in self._signs.unsigned:
            settings["unsigned"] = True
        return self._rule(to or meant, column, why, **settings)

    def _rules(self) -> Iterator[DraftRule]:
        own, other = ("broker", "investor") if self.role is Role.BROKER else ("investor", "broker")
        if self._of("reference"):
            yield self._guessed("reference", required=True)
        else:
            yield DraftRule(
                {"at": "@raw", "to": "reference"}, "no field has one: a digest of the bytes is used instead"
            )
        yield from self._earlier()
        yield DraftRule({"at": "@sender", "to": f"{own}/lei"}, "the firm that the client sends for")
        yield self._party(other)
        order = "links[kind=client_order]/value"
        if self._of(order):
            yield self._guessed(order)
        if self._signs.says != SIDE:
            codes = infer_side_codes(self._of(SIDE))
            if BROKER_SIDE in self._chosen_fields:
                codes = {code: "sell" if side == "buy" else "buy" for code, side in codes.items()}
            one_way = {"writes": False} if len(codes) > len({*codes.values()}) else {}
            yield self._guessed(SIDE, SIDE, codes=codes, required=True, **one_way)
        yield from self._side_by_sign()
        yield from self._security()
        yield from (self._guessed(to, f"@{to}") for to in SECURITY_FACTS if self._of(to))
        is_derived = self._options.is_proved and DATES[1] not in self._found
        for to in DATES[:1] if is_derived else DATES:
            convert = choose_date_converter(self._of(to), [self._of(each) for each in DATES])
            rule = self._guessed(to, convert=convert, required=True)
            if convert == DATE_OF_TIME:  # take the date in the market's time zone
                rule = replace(rule, settings={**rule.settings, "at": [rule.settings["at"], "@zone"]})
            yield rule
        yield self._block(_QUANTITY, "grouped_decimal")
        yield self._block(_PRICE, self._price)
        if venue := self._of("terms/venue"):
            has_names = any(find_mic(one) not in ("", one) for one in venue.values)
            yield self._guessed("terms/venue", **({"convert": "market_name"} if has_names else {}))
        yield from self._order_format(of_fund=False)
        if self._of("remarks"):
            yield self._guessed("remarks")
        yield from () if self._joins else self._guard_unassigned()

    def _order_format(self, *, of_fund: bool) -> Iterator[DraftRule]:
        """Yield the rule for the block's or a fund's order format, if a free field has one."""
        taken = {*self._chosen, *(guess.column.place for guess in self._found.values())}
        for one in self._sketch.columns:
            is_free = one.place not in taken and bool(one.group or self._joins) is of_fund
            if is_free and is_order_format_column(one.name, one.values):
                yield self._rule(WORD if of_fund else f"terms/{WORD}", one, "the order format")
                return

    def _guard_unassigned(self) -> Iterator[DraftRule]:
        taken = {*self._chosen, *(guess.column.place for guess in self._found.values())}
        if "columns" in self._sketch.layout:
            yield from guard_unassigned([one for one in self._sketch.columns if one.place not in taken])

    def _guards(self) -> Iterator[DraftRule]:
        """Yield a table's checks for later files. A stated net amount proves each row's price unit."""
        is_proved = MAJOR_PRICE in self._chosen_fields or (self._has_figures and FUND + "net" in self._found)
        if self._unit == MAJOR_PRICE and not is_proved and (currency := self._of(CURRENCY)):
            yield from guard_price_unit(currency)
        reference, earlier, action, remarks = map(self._of, ("reference", EARLIER, ACTION, "remarks"))
        if reference and earlier and action:
            yield from guard_earlier(reference, earlier, action, self._actions.new)
        unread = (one for one in self._sketch.columns if one.place not in self._used or one == remarks)
        when = {action.place: self._actions.new} if action else {}
        yield from guard_unread({self._in_all(one): one for one in unread}, when)

    def _side_by_sign(self) -> Iterator[DraftRule]:
        """Yield the rule that derives the side from the quantity's sign, or checks it against the side."""
        signed = self._signs.quantity
        if signed is not None:
            remark = "sales have a minus" + (": compared with the side" if self._signs.says != SIDE else "")
            settings = {"at": self._in_all(signed), "to": self._signs.says, "convert": SIDE_OF_QUANTITY}
            yield DraftRule(settings | ({"required": True} if self._signs.says == SIDE else {}), remark)

    def _in_all(self, column: SampleColumn) -> str:
        """Return the path that selects a column in all records of a trade."""
        group = column.group or (ROWS if self._joins else "")
        return f"{group}/{column.place}" if group else column.place

    def _block(self, to: str, convert: str) -> DraftRule:
        """Build the rule for a block figure, from its own column or else from the funds'."""
        fund = self._found.get(FUND + "quantity")
        if to == _QUANTITY and self._of(to) is None and self.has_funds and fund:
            if fund.column.group or fund.column.place in self._varying:
                self._used.add(fund.column.place)
                settings = {"at": self._in_all(fund.column), "to": to, "convert": SUM, "required": True}
                unsigned = {"unsigned": True} if fund.to in self._signs.unsigned else {}
                return DraftRule(settings | unsigned, "the total of all funds")
            if self._joins:
                self._found[to] = fund
        return self._guessed(to, convert=convert, required=True)

    def _earlier(self) -> Iterator[DraftRule]:
        """Yield the rules for the reference that a correction replaces or a cancellation cancels."""
        column, action = self._of(EARLIER), self._of(ACTION)
        if action is None:
            return
        for to, values in (("replaces", self._actions.amend), ("cancels", self._actions.cancel)):
            if values:
                named = column or self._of("reference")
                yield self._rule(
                    to, named, f"for {', '.join(values)}", when={action.place: values}, required=True
                )
        self._used.add(action.place)

    def _party(self, role: str) -> DraftRule:
        column = self._of(role)
        if role not in self._found and (lei := self._options.counterparty):
            return DraftRule({"at": "@none", "to": f"{role}/lei", "default": lei}, "the only counterparty")
        if holds_values(column, is_lei):
            return self._guessed(role, f"{role}/lei")
        if holds_values(column, lambda value: is_bic(value) and bic.is_valid(value)):
            return self._guessed(role, f"{role}/bic")
        is_member = holds_values(column, lambda value: value.isdecimal() and len(value) == _BROKERS_CODE)
        issuer = "TSE" if is_member else "CLIENT"  # as the master data has the codes
        return self._guessed(role, f"{role}/local", convert="local_code", issuer=issuer, required=True)

    def _security(self) -> Iterator[DraftRule]:
        """Yield a rule for each column of codes: a ticker alone may be that of a bond's issuer."""
        stated = {to: column for to in SECURITY_CODES if (column := self._of(to))}
        if stated.keys() <= {SECURITY} and not any(
            holds_values(self._of(SECURITY), one) for one in (is_isin, is_japan_code)
        ):
            yield self._guessed(SECURITY, convert="security", required=True)
            return
        targets = {choose_code_field(to, column): to for to, column in stated.items()}
        for target, to in targets.items():
            yield self._guessed(to, target, **({"convert": "security_code"} if target == JAPAN_CODE else {}))

    def _groups(self) -> Iterator[DraftGroup]:
        """Yield the groups for the allocations and for each fund's amounts."""
        if not self.has_funds:
            return
        guess = self._found.get(FUND + "account/code") or self._found.get(FUND + "quantity")
        at = ROWS if self._joins else (guess.column.group if guess else "") or "@"
        if self.role is Role.INVESTOR:
            yield DraftGroup(at, "allocations", "the allocation", list(self._shares("settlement_currency")))
        if self._has_figures:
            money = [*self._shares("@settlement_currency"), *self._money(at)]
            fees = [self._fee(to) for to in self._found if to in FEES]
            yield DraftGroup(at, "funds", "the same funds with their amounts", money, groups=fees)

    def _shares(self, currency_place: str) -> Iterator[DraftRule]:
        yield self._guessed(FUND + "account/code", "account/code", required=True)
        if self._of(FUND + "reference"):
            yield self._guessed(FUND + "reference", "reference")
        yield self._guessed(FUND + "quantity", "quantity", convert="grouped_decimal", required=True)
        yield from self._order_format(of_fund=True)
        if self._of(SETTLEMENT_CURRENCY):
            yield self._guessed(SETTLEMENT_CURRENCY, currency_place, convert="currency")
        yield from self._guard_unassigned() if self._joins else ()

    def _money(self, at: str) -> Iterator[DraftRule]:
        price = self._found.get(_PRICE)
        if price and at != "@" and not self._joins and not price.column.group:
            yield DraftRule({"at": f"../{price.column.place}", "to": "price", "convert": self._price})
        else:
            column = price.column if price else None
            yield self._rule("price", column, "of the trade", convert=self._price, required=True)
        for name in SINGLE_AMOUNTS:
            if FUND + name in self._found:
                needed = {"required": True} if FUND + name in _REQUIRED_FIGURES else {}
                yield self._guessed(FUND + name, name, convert="grouped_money", **needed)
            elif FUND + name in _REQUIRED_FIGURES and (
                self._found.keys() & {FUND + "net", OTHER_TAX} or name == "commission"
            ):
                zero = {"at": "@none", "to": name, "convert": "grouped_money", "default": "0"}
                yield DraftRule(zero, "no field has it")

    def _fee(self, to: str) -> DraftGroup:
        rule = self._guessed(to, "charge", convert="grouped_money")
        at = rule.settings["at"]
        vague = [DraftRule({"at": at, "to": VAGUE}, "no tax is derived beside it")] if to == OTHER_TAX else []
        return DraftGroup("@", f"fees[kind={FEES[to]}]", rule.remark, [rule, *vague], {str(at): ["*"]})

    def _unknown(self) -> Iterator[str]:
        """The columns that no rule names, and the text around the table."""
        if self.unused:
            yield from (
                "",
                "# No rule uses these fields. Write one for each that affects the trade:",
            )
        yield from (
            f"# {format_toml(column.place)}: {format_examples(column.values)}" for column in self.unused
        )
        if notes := list(dict.fromkeys(self._sketch.notes))[:_NOTES_MAX]:
            yield from ("", "# No rule can read this text, which is outside the columns:")
        yield from (f"# {format_toml(shortened(note))}" for note in notes)


def _first(at: Any) -> Any:
    return at[0] if isinstance(at, list) else at
