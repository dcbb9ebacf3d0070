"""A settlement date that a message leaves out is the one of the security's market."""

from datetime import date
from typing import Any

import pytest
from scenes.ledger.adopted_markets import calendars, markets
from scenes.nodes.network_setup import BROKER, INVESTOR, PLAN, SERVED, founded

from node.consortium.network.network_file import Network
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.defaults import ConsistencyChecker

ISINS = {"Tokyo": "JP3633400001", "Euro area": "DE0007236101", "London": "GB0002634946"}


def with_markets(**rules: Any) -> Network:
    listed = [*PLAN["securities"], *({"isin": ISINS[name]} for name in ("Euro area", "London"))]
    adopted = {name: [one.model_dump() for one in known] for name, known in _KNOWN.items()}
    return founded(SERVED, plan={"securities": listed, **adopted}, **rules)


_KNOWN = {"calendars": calendars(), "markets": markets()}


def completed(network: Network, instrument: dict[str, str], **terms: Any) -> date | None:
    document = {"broker": {"lei": BROKER}, "investor": {"lei": INVESTOR}}
    document["terms"] = {"instrument": instrument, "trade_date": date(2026, 4, 29), **terms}
    assert not ConsistencyChecker(MasterDataIndex(network))(document)
    found: Any = document["terms"]
    return found.get("settlement_date")


@pytest.mark.parametrize("said", [{}, {"@settles_after": "regular"}])
def test_each_market_has_its_own_days(said: dict[str, str]):
    """29 April and 3 to 6 May are holidays in Tokyo, 1 May is one of the euro, 4 May one of London."""
    network = with_markets()
    found = {name: completed(network, {"isin": isin}, **said) for name, isin in ISINS.items()}
    assert found == {"Tokyo": date(2026, 5, 1), "Euro area": date(2026, 5, 4), "London": date(2026, 5, 1)}
    assert completed(network, {"japan_code": "7203"}, **said) == date(2026, 5, 1)


def test_a_list_needs_no_column_for_it():
    assert MasterDataLookup(with_markets(), BROKER).finds_settlement


def test_days_that_two_sides_have_agreed_on_stay():
    network = with_markets(settlement={"days": 3, "calendar": "LONDON"})
    assert completed(network, {"isin": ISINS["London"]}) == date(2026, 5, 5)
    assert completed(network, {"isin": ISINS["Euro area"]}) == date(2026, 5, 4)
