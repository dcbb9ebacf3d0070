"""Lists the settings of signed rules that matching/6 reads anew, or by an assumption."""

from collections.abc import Iterator, Sequence

from canonical.rules import Rules
from canonical.rules.charges import FeeRule, Tariff
from canonical.rules.reading import ESSENTIAL, RulesReader, has_default_tax, list_amounts, names_market
from node.core.rules.lint import RuleWarning


def list_doubtful_settings(rules: Rules, *, is_in_tokyo: bool) -> Iterator[RuleWarning]:
    """Yield the location of each such setting, and how it is read."""
    reader = RulesReader(rules, is_in_tokyo)
    tariffs = rules.commission.tariffs if rules.commission else ()
    yield from _list_doubtful_tolerances(reader)
    yield from _list_doubtful_charges(reader, "commission.tariffs", tariffs)
    yield from _list_doubtful_charges(reader, "fees", rules.fees)

    # The default tax is Japan's, so commission in another currency goes untaxed.
    may_charge_abroad = rules.currency != "JPY" and any(tariff.currency != "JPY" for tariff in tariffs)
    if may_charge_abroad and has_default_tax(rules):
        yield "consumption_tax", "Japan's rates apply only to trades in JPY"


def _list_doubtful_tolerances(reader: RulesReader) -> Iterator[RuleWarning]:
    compare = reader.rules.compare
    for level, compared in (("block", compare.block), ("fund", compare.fund), ("total", compare.total)):
        for name, tolerance in compared.tolerances.items():
            place = f"compare.{level}.{name}"
            is_essential = level != "total" and name in ESSENTIAL
            if is_essential and not tolerance.compares:
                # No rule can switch off the comparison of an essential field.
                yield place, f"{tolerance.code} counts as EXCT"
            elif (level, name) == ("fund", "net") and not tolerance.compares:
                # A fund's net amount is what settles, so it never differs freely.
                yield place, f"{tolerance.code} allows only what the tolerated figures explain"
            elif name != "quantity" and reader.rules.currency is None and any(tolerance.limits.values()):
                # The limits are money, and the rules name no currency for them.
                currency = reader.find_currency(list(tolerance.limits.values()))
                yield place, _describe(currency, "in other currencies they count as minor units")


def _list_doubtful_charges(
    reader: RulesReader, table: str, charges: Sequence[Tariff | FeeRule]
) -> Iterator[RuleWarning]:
    """Yield the tariffs or fees that have amounts in an assumed currency. A bare rate needs no currency."""
    for number, charge in enumerate(charges, start=1):
        is_currency_known = reader.rules.currency or charge.currency or names_market(charge)
        if not is_currency_known and list_amounts(charge):
            currency = reader.find_charge_currency(charge)
            yield f"{table}[{number}]", _describe(currency, "it does not apply in other currencies")


def _describe(currency: str | None, elsewhere: str) -> str:
    return (
        f"its amounts are in {currency}; {elsewhere}"
        if currency
        else "its amounts are in each trade's currency"
    )
