"""Lists the settings of signed rules that matching/6 reads anew, or by an assumption."""

from collections.abc import Iterator, Sequence

from canonical.rules import Rules
from canonical.rules.charges import FeeRule, Tariff
from canonical.rules.reading import ESSENTIAL, RulesReader, has_default_tax, list_amounts, names_market
from node.core.rules.lint import RuleWarning


def list_doubtful_settings(rules: Rules, *, is_in_tokyo: bool) -> Iterator[RuleWarning]:
    """Yield the location of each such setting, and how it is read."""
    reader, compare = RulesReader(rules, is_in_tokyo), rules.compare
    for level, compared in (("block", compare.block), ("fund", compare.fund), ("total", compare.total)):
        for name, one in compared.tolerances.items():
            place = f"compare.{level}.{name}"
            if level != "total" and name in ESSENTIAL and not one.compares:
                yield place, f"{one.code} counts as EXCT"
            elif (level, name) == ("fund", "net") and not one.compares:
                yield place, f"{one.code} allows only what the tolerated figures explain"
            elif name != "quantity" and rules.currency is None and any(one.limits.values()):
                currency = reader.find_currency(list(one.limits.values()))
                yield place, _describe(currency, "in other currencies they count as minor units")
    tariffs = rules.commission.tariffs if rules.commission else ()
    tables: dict[str, Sequence[Tariff | FeeRule]] = {"commission.tariffs": tariffs, "fees": rules.fees}
    for table, charges in tables.items():
        for number, charge in enumerate(charges, start=1):
            if not (rules.currency or charge.currency or names_market(charge)) and list_amounts(charge):
                currency = reader.find_charge_currency(charge)
                yield f"{table}[{number}]", _describe(currency, "it does not apply in other currencies")
    if any(one.currency != "JPY" for one in tariffs) and rules.currency != "JPY" and has_default_tax(rules):
        yield "consumption_tax", "Japan's rates apply only to trades in JPY"


def _describe(currency: str | None, elsewhere: str) -> str:
    return (
        f"its amounts are in {currency}; {elsewhere}"
        if currency
        else "its amounts are in each trade's currency"
    )
