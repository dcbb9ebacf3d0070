"""The mapping by which a list is read, as a mapping's file has it, with the names that master data knows."""

from collections.abc import Callable, Iterator
from datetime import date
from typing import Any, Final

from adapters.layout import Column, Sketch
from adapters.mapping.mapping import RAW, SENDER
from adapters.mapping.typed import plain_code
from canonical.message import Kind, Role
from node.mappings.actions import actions_in, codes_of_sides
from node.mappings.check import SIDE_OF_QUANTITY
from node.mappings.meanings import ACTION, CURRENCY, EARLIER, FUND, SECURITY
from node.mappings.prices import converter_of_uploaded_prices
from node.sheets.columns import PARTY, MeantColumns
from node.sheets.days import in_full, plain_day
from node.sheets.known import KnownNames
from node.sheets.meanings import (
    ACCOUNT,
    BLOCK_QUANTITY,
    COMMISSION,
    NET,
    PRICE,
    QUANTITY,
    SETTLES,
    SIDE,
    TAX,
    TRADED,
)
from node.sheets.sides import sides_of_funds, signs

BYTES_MAX: Final = 5_000_000
ROWS_MAX: Final = 1_000
ROWS: Final = "rows"
LIST: Final = "delimited"
"""The format of lists: text with delimiters, and workbooks."""
_ABSENT: Final = "@nowhere"  # a rule reads its default there
_ISIN: Final = "terms/instrument/isin"
_UNKNOWN_SECURITY = "write the code or ISIN of a security of this network, or have the security added"
_UNKNOWN_PARTY = "write the name of a counterparty of yours, as your service provider has it"

_MONEY: Final = "grouped_money"
_TELLING: Final = (SECURITY, _ISIN, SIDE, TRADED, PRICE)
"""By which trades without a number are told apart."""

_NEEDED_COLUMNS: Final = ("reference", SECURITY, SIDE, PRICE, ACCOUNT, QUANTITY, BLOCK_QUANTITY)
"""Without which a row is a total or a note."""

Rule = dict[str, Any]


class SheetMapping:
    """Makes the mapping for a sketched list. It reads whatever rows the list has."""

    def __init__(
        self, sketch: Sketch, meant: MeantColumns, known: KnownNames, sent: date | None = None
    ) -> None:
        self._sketch, self._meant, self._known, self._sent = sketch, meant, known, sent
        self._actions = actions_in(meant.found.get(ACTION))
        self._signs = signs(meant.found, meant.constant, meant.funds)

    @property
    def has_funds(self) -> bool:
        """Whether rows are about single funds."""
        return ACCOUNT in self._meant.found or ACCOUNT in self._meant.constant

    @property
    def has_figures(self) -> bool:
        """Whether it has the money of each fund."""
        return self.has_funds and COMMISSION in self._meant.found

    @property
    def tells_side_by_sign(self) -> bool:
        """Whether no column and nobody says the side: what is sold has a minus."""
        return self._signs.says == SIDE

    def table(self) -> dict[str, Any]:
        """All of it."""
        found = self._meant.found
        currency = {"at": found[CURRENCY].place} if CURRENCY in found else {}
        return {
            "format": LIST,
            "message": "list",
            "currency": {**currency, "default": "JPY"},
            "layout": self._layout(),
            "says": list(self._says()),
            "field": [*self._names(), *self._terms(), *self._block()],
            "group": list(self._groups()),
        }

    def _layout(self) -> dict[str, Any]:
        """That of the sketch. The rows of one trade have one number or, without numbers, all else alike."""
        # A person writes a decimal comma by mistake, too, and a count that is too high may tell of lost rows.
        guessed = ("required", "decimal_comma", "counted_besides")
        layout = {name: value for name, value in self._sketch.layout.items() if name not in guessed}
        layout |= {"limits": {"bytes_max": BYTES_MAX, "rows_max": ROWS_MAX}, "unknown_columns": "ignore"}
        needed = [self._meant.found[to].place for to in _NEEDED_COLUMNS if to in self._meant.found]
        layout["required"] = needed if layout.get("header", True) else []
        if not self.has_funds:
            return layout
        whole = [to for to in self._meant.found if not to.startswith(FUND)]
        telling = [to for to in ("reference", *_TELLING, self._known.other.value) if to in whole]
        is_named = "reference" in whole
        key = ["reference"] if is_named else telling
        places = {to: self._meant.found[to].place for to in whole}
        group_by = list(dict.fromkeys(places[to] for to in key))
        shared = list(dict.fromkeys(place for place in places.values() if place not in group_by))
        fund = self._meant.found.get(ACCOUNT)
        going_on = {"continued_by": fund.place} if fund is not None else {}
        grouped = {"group_by": group_by, "shared": shared, "told_by_meaning": not is_named, **going_on}
        grouped["alike"] = dict(self._alike())
        return {**layout, **grouped} if group_by else layout

    def _alike(self) -> Iterator[tuple[str, dict[str, str]]]:
        """Spellings of one firm, security, side or day, by column: rows of one trade may differ in them."""
        for rule in (*self._names(), *self._terms()):
            first = dict[str, str]()
            codes: dict[str, str] = rule.get("codes", {})
            spelt = {text: first.setdefault(meant, text) for text, meant in codes.items()}
            if others := {text: other for text, other in spelt.items() if text != other}:
                yield rule["at"], others

    def _says(self) -> Iterator[Rule]:
        column = self._meant.found.get(ACTION)
        when = {"when": {column.place: [*self._actions.new, *self._actions.amend]}} if column else {}
        figures = [Kind.INVESTOR_CALCULATION, Kind.CONFIRMATION][self._known.own.role is Role.BROKER]
        first = [Kind.ALLOCATION_INSTRUCTION, Kind.EXECUTION_NOTICE][self._known.own.role is Role.BROKER]
        for kind in (first, *([figures] if self.has_figures else [])):
            yield {"kind": kind.value, **when}
        if column and self._actions.cancel:
            yield {"kind": Kind.CANCELLATION.value, "when": {column.place: self._actions.cancel}}

    def _column(self, to: str, place: str = "", **settings: Any) -> Iterator[Rule]:
        """A rule for what a column says; nothing where there is none."""
        if (column := self._meant.found.get(to)) is not None:
            unsigned = {"unsigned": True} if to in self._signs.unsigned else {}  # sales have a minus
            yield {"at": column.place, "to": place or to, **unsigned, **settings}

    def _names(self) -> Iterator[Rule]:
        own, other = self._known.own.role.value, self._known.other.value
        yield from self._column("reference", required=True)
        if "reference" not in self._meant.found:
            yield {"at": RAW, "to": "reference"}
        yield from self._succession()
        yield {"at": SENDER, "to": f"{own}/lei"}
        if other in self._meant.found:
            codes = self._codes(other, self._party)
            yield from self._column(
                other, f"{other}/lei", codes=codes, writes=False, required=True, advice=_UNKNOWN_PARTY
            )
        else:
            partners = [one.lei for one in self._known.partners]
            yield self._always(f"{other}/lei", self._meant.constant.get(other) or "".join(partners[:1]))
        yield from self._column("links[kind=client_order]/value")

    def _succession(self) -> Iterator[Rule]:
        """What a correction replaces and a cancellation cancels."""
        action = self._meant.found.get(ACTION)
        named = self._meant.found.get(EARLIER) or self._meant.found.get("reference")
        for to, codes in (("replaces", self._actions.amend), ("cancels", self._actions.cancel)):
            if action and named and codes:
                yield {"at": named.place, "to": to, "when": {action.place: codes}, "required": True}

    def _party(self, text: str) -> str:
        return self._known.party(text) or self._meant.constant.get(PARTY + text, "")

    def _terms(self) -> Iterator[Rule]:
        constant = self._meant.constant
        if SIDE in self._meant.found:
            yield from self._column(
                SIDE, codes=codes_of_sides(self._meant.found[SIDE]), writes=False, required=True
            )
        elif SIDE in constant:
            yield self._always(SIDE, constant[SIDE])
        elif self.tells_side_by_sign:
            yield from self._side_by_sign()
        security = SECURITY if SECURITY in self._meant.found else _ISIN
        codes = self._codes(security, self._known.security)
        yield from self._column(
            security, _ISIN, codes=codes, writes=False, required=True, advice=_UNKNOWN_SECURITY
        )
        for to in (TRADED, SETTLES):
            if to in self._meant.found:
                yield from self._column(to, convert="date_typed", required=to == TRADED, **self._days(to))
            elif to in constant:
                yield self._always(to, constant[to], convert="date_typed")
        yield from self._column("terms/venue", convert="market")
        yield from self._column("remarks")

    def _side_by_sign(self) -> Iterator[Rule]:
        """What is sold has a minus, in each row of a trade."""
        if self._meant.funds:
            for rule in sides_of_funds(self._meant.funds):
                yield {"at": _ABSENT, "to": SIDE, **rule}
        elif self._signs.quantity is not None:
            place = self._signs.quantity.place
            at = f"{ROWS}/{place}" if self.has_funds else place
            yield {"at": at, "to": SIDE, "convert": SIDE_OF_QUANTITY, "required": True}

    def _block(self) -> Iterator[Rule]:
        """Of the whole trade. Its quantity is that of its funds, where no column has it."""
        yield from self._column(BLOCK_QUANTITY, convert="grouped_decimal", required=True)
        yield from self._column(PRICE, convert=converter_of_uploaded_prices(self._meant.found), required=True)

    def _side_by_side(self) -> Iterator[Rule]:
        """The split of a trade whose funds have a column each, with the quantities that are any."""
        unsigned = {"unsigned": True} if QUANTITY in self._signs.unsigned else {}
        for column in self._meant.funds:
            quantity = {"at": column.place, "to": "quantity", "convert": "grouped_decimal", **unsigned}
            some = [value for value in dict.fromkeys(column.values) if value.strip("0-. ")]
            if some:
                code = self._known.fund(column.name) or column.name
                account = {"at": column.place, "to": "account/code", "codes": dict.fromkeys(some, code)}
                field = [{**account, "writes": False}, quantity]
                yield {"at": "@", "to": "allocations", "when": {column.place: some}, "field": field}

    def _groups(self) -> Iterator[Rule]:
        yield from self._side_by_side()
        if not self.has_funds:
            return
        if self._known.own.role is Role.INVESTOR:
            yield {"at": ROWS, "to": "allocations", "field": list(self._shares())}
        if self.has_figures:
            fees = [self._fee(to) for to in self._meant.found if to.startswith(f"{FUND}fees[")]
            yield {"at": ROWS, "to": "funds", "field": [*self._shares(), *self._money()], "group": fees}

    def _fee(self, to: str) -> Rule:
        """A group of one fee, where a row has any."""
        charge = list(self._column(to, "charge", convert=_MONEY))
        when = {self._meant.found[to].place: ["*"]}
        return {"at": "@", "to": to.removeprefix(FUND), "when": when, "field": charge}

    def _shares(self) -> Iterator[Rule]:
        yield from self._column(ACCOUNT, "account/code", required=True)
        if ACCOUNT in self._meant.constant:
            yield self._always("account/code", self._meant.constant[ACCOUNT])
        yield from self._column(f"{FUND}reference", "reference")
        yield from self._column(QUANTITY, "quantity", convert="grouped_decimal", required=True)

    def _money(self) -> Iterator[Rule]:
        yield from self._column(
            PRICE, "price", convert=converter_of_uploaded_prices(self._meant.found), required=True
        )
        for name in ("gross", "accrued"):
            yield from self._column(FUND + name, name, convert=_MONEY)
        for to in (COMMISSION, TAX, NET):  # an empty cell may be nothing, or forgotten
            yield from self._column(to, to.removeprefix(FUND), convert=_MONEY, required=True)
        if NET in self._meant.found and TAX not in self._meant.found:
            yield self._always("consumption_tax", "0", convert=_MONEY)

    def _days(self, to: str) -> Rule:
        """What the days of a column mean, where some lack their year."""
        texts = dict.fromkeys(filter(None, self._meant.found[to].values))
        if self._sent is None or not any(in_full(text, self._sent) for text in texts):
            return {}
        return {"codes": {text: plain_day(text, self._sent) for text in texts}, "writes": False}

    def _codes(self, to: str, meant: Callable[[str], str]) -> dict[str, str]:
        """What the texts of a column mean, where that is known; 7203.0 is read as 7203."""
        column: Column | None = self._meant.found.get(to)
        values = dict.fromkeys(filter(None, column.values)) if column else ()
        known = {text: found for text in values if (found := meant(text))}
        return {**{plain_code(text): found for text, found in known.items()}, **known}

    def _always(self, to: str, value: str, **settings: Any) -> Rule:
        return {"at": _ABSENT, "to": to, "default": value, **settings}
