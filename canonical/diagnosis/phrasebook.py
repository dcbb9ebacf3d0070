"""Chooses the sentence and phrases that explain a cause. english.py and japanese.py supply the words."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from canonical.diagnosis.cause import ESTIMATED, Aspect, Cause, Choice, Kind, View
from canonical.diagnosis.written import (
    Names,
    grouped,
    has_uncompared_inputs,
    hundredths,
    is_transposed,
    named,
    parting,
)


@dataclass(frozen=True, slots=True)
class Phrasebook:
    """One language's words for causes.

    texts: templates, by name. phrases: by aspect and value. special: phrases that replace those in one field,
    or for prices in one currency. templates: for other values, by aspect, or by aspect and field or variant.
    """

    fields: Mapping[str, str]
    texts: Mapping[str, str]
    phrases: Mapping[Aspect, Mapping[str, str]]
    special: Mapping[str, Mapping[tuple[Aspect, str], str]]
    templates: Mapping[str, str]
    weekdays: Sequence[str]
    field_of: Callable[[Cause], str]
    inputs_to_check: Callable[[Cause], str]
    tariff: Callable[[str], str]

    def explain(self, cause: Cause, names: Names, figures: Sequence[str], *, is_brief: bool = False) -> str:
        """Explain a cause in one line. is_brief: omit the figures unless a side's method is named."""
        if cause.field == "account":
            accounts, more = named(cause)
            sides = names if cause.broker.figure else names[::-1]
            text = self.texts["fund" if len(accounts) + more == 1 else "funds"]
            return text.format(self._accounts(accounts, more), *sides)
        key, words = self._sentence(cause, names, figures)
        text = self.texts.get(f"{key} brief", self.texts[key]) if is_brief else self.texts[key]
        both = self.texts["both"].format(names[0], figures[0], names[1], figures[1])
        return f"{self._subject(cause)}: {text.format(*words, both=both)}"

    def _sentence(self, cause: Cause, names: Names, figures: Sequence[str]) -> tuple[str, Sequence[str]]:
        """Return the name of the sentence's template, and the words for its gaps."""
        views = cause.broker, cause.investor

        def method(side: int) -> str:
            return self.texts["method"].format(names[side], self.ways(cause, views[side]), figures[side])

        if cause.kind is Kind.EXCHANGED:
            return "exchanged", ()
        if cause.follows:
            return "reason", [
                self.texts["follows"].format(self._list([self.fields[name] for name in cause.follows]))
            ]
        if has_uncompared_inputs(cause):
            return "reason", [self.inputs_to_check(cause)]
        if cause.kind is Kind.STATED:
            return "stated", ()
        if cause.kind is Kind.NOT_COMPUTED:
            return "no calendar" if cause.field == "settlement_date" else "not computed", ()
        if cause.kind is not Kind.UNEXPLAINED:
            return ("transposed", ()) if is_transposed(cause) else ("explained", (method(0), method(1)))
        for side, other in ((0, 1), (1, 0)):
            if views[side].conventions:
                return "one explained", (method(side), names[other], figures[other])
        return "unexplained", ()

    def _subject(self, cause: Cause) -> str:
        field, (accounts, more) = self.field_of(cause), named(cause)
        if cause.block and (accounts or cause.field in ("quantity", "gross")):
            accounts = (self.texts["block"], *accounts)
        return self.texts["subject"].format(field, self._accounts(accounts, more)) if accounts else field

    def _accounts(self, accounts: Sequence[str], more: int) -> str:
        if more:
            return self.texts["more"].format(self.texts["fund comma"].join(accounts), more)
        return self._list(accounts, "fund comma", "fund and")

    def _list(self, items: Sequence[str], comma: str = "comma", last: str = "and") -> str:
        return self.texts[last].join(filter(None, (self.texts[comma].join(items[:-1]), *items[-1:])))

    def ways(self, cause: Cause, view: View) -> str:
        """Describe how one side calculates differently from the other."""
        phrases = (self._phrase(cause, choice) for choice in parting(cause, view))
        return self.texts["and"].join(phrases) or self.texts["as agreed"]

    def _phrase(self, cause: Cause, choice: Choice) -> str:
        aspect, value = choice.aspect, choice.value
        scope = cause.currency if cause.field == "price" and not cause.in_percent else cause.field
        special = self.special.get(scope or "", {}).get((aspect, value))
        if phrase := special or self.phrases.get(aspect, {}).get(value):
            return phrase
        variant, words = self._variant(cause, choice)
        return (self.templates.get(f"{aspect} {variant}") or self.templates[aspect]).format(*words)

    def _variant(self, cause: Cause, choice: Choice) -> tuple[str, Sequence[str]]:
        """Return the variant of a choice's template, and the words for its gaps."""
        first, _, rest = choice.value.partition(" ")
        second, _, last = rest.partition(" ")
        match choice.aspect:
            case Aspect.EXCHANGE_RATE if choice.value.endswith(ESTIMATED):
                return "estimated", [choice.value.removesuffix(ESTIMATED)]
            case Aspect.PER_FACE:
                return last, [grouped(first), second, self.phrases[Aspect.ROUNDING][last]]
            case Aspect.THRESHOLD:
                return first, [grouped(second)]
            case Aspect.DATED_RATE:
                return first, [second, last.replace(" %", self.texts["percent"])]
            case Aspect.TARIFF:
                return "", [self.tariff(choice.value)]
            case Aspect.RATE if choice.value != "table":
                return cause.field, [hundredths(choice, 100), hundredths(choice, 10_000)]
            case Aspect.CALENDAR:
                days = [self.texts["day"].format(day, self.weekdays[day.weekday()]) for day in cause.closed]
                return str(len(days)), [self._list(days)]
            case Aspect.UNIT:
                return cause.field, [grouped(choice.value)]
            case _:
                return choice.value.removeprefix("-"), [choice.value]
