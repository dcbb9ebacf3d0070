"""The English names of the demo's firms, securities and funds."""

from collections.abc import Mapping
from typing import Any, Final

from node.trials.demo.market import BROKER, EXTRA_MANAGERS, MANAGERS

ENGLISH_NAMES: Final = {
    BROKER.lei: "Yakujo Demo Securities",
    **{one.lei: f"Demo Funds {one.letter}" for one in (*MANAGERS, *EXTRA_MANAGERS)},
}
_SECURITIES: Final = {
    "7203": "Toyota Motor",
    "6758": "Sony Group",
    "8306": "Mitsubishi UFJ Financial Group",
    "7974": "Nintendo",
    "9432": "NTT",
    "6861": "Keyence",
    "6501": "Hitachi",
    "999A": "Fictitious Genome",
}


def add_english_names(plan: Mapping[str, Any]) -> dict[str, Any]:
    """Add the names to a founding plan. The drills do without, because they also run older releases."""
    return {
        **plan,
        "institutions": [
            {**one, "name": f"{one['name']} / {ENGLISH_NAMES[one['lei']]}"} for one in plan["institutions"]
        ],
        "securities": [{**one, "english_name": _SECURITIES[one["japan_code"]]} for one in plan["securities"]],
        "funds": [_with_english_alias(one) for one in plan["funds"]],
    }


def _with_english_alias(fund: Mapping[str, Any]) -> dict[str, Any]:
    code = fund["account"]["code"]  # such as AJP007
    alias = {**fund["account"], "code": f"Japan Equity {code[0]}{code[-2:]}"}
    return {**fund, "aliases": [*fund["aliases"], alias]}
