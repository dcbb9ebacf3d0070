"""Give the bond terms that a mapping has read their canonical form: one factor, and days with a sign.

Days accrued count as negative if the interest is negative, or if the trade is marked ex coupon.
"""

from typing import Final

from adapters.bounded_problem import build_problem
from adapters.mapping.base.paths import Tree
from adapters.messages import CodedText
from canonical.problems import Problem, Rule

INDEX_RATIO: Final = "@index_ratio"  # in the terms, for formats that have it beside the pool factor
EX_COUPON: Final = "@ex_coupon"  # in the terms: the buyer does not get the next coupon
QUOTE: Final = "@quote"  # "discount", "yield" or "spread": the price field may hold that rate


def build_quote_problem() -> Problem:
    """Build the rejection of a rate for which no price is known."""
    text = CodedText("bond_quote_without_price")
    return build_problem(field=QUOTE, path="terms.price", rule=Rule.UNSUPPORTED, text=text)


def sign_days_accrued(document: Tree) -> None:
    """Make the days negative in an ex-dividend period: many senders count them without a sign."""
    terms = document.get("terms", {})
    days = terms.get("bond", {}).get("days_accrued")
    if isinstance(days, int) and days > 0:
        amounts = (fund.get("accrued", {}).get("amount", 0) for fund in document.get("funds", ()))
        if EX_COUPON in terms or any(amount < 0 for amount in amounts):
            terms["bond"]["days_accrued"] = -days


def normalize_factor(document: Tree) -> list[Problem]:
    """Keep a factor only if it changes the amounts. Engines write 0 for one that is not set."""
    terms = document.get("terms", {})
    if "bond" not in terms and INDEX_RATIO not in terms:
        return []
    bond: Tree = terms.pop("bond", {})
    stated = (bond.pop("factor", None), terms.pop(INDEX_RATIO, None))
    factors = [one for one in dict.fromkeys(stated) if one not in (None, 0, 1)]
    if bond or factors:
        terms["bond"] = {**bond, "factor": factors[0]} if factors else bond
    if len(factors) < len(stated):
        return []
    place, text = f"terms/{INDEX_RATIO}", CodedText("bond_two_factors")
    return [build_problem(field=place, path="terms.bond.factor", rule=Rule.NOT_ALLOWED, text=text)]
