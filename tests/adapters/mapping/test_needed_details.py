"""A detail that a market needs and a message omits is named to both sides, in every format."""

from typing import Any

import pytest
from scenes.messages.format_round_trips import write_trade
from scenes.messages.mapping_scene import GIVEN, codec, given_for, mapping
from scenes.settlement.detail_markets import agreed, market
from scenes.trading.trades import Replica

from adapters.mapping.mapping import read_native
from canonical.market import DETAILS

SIDES = ("broker", "investor")
_OF_SIDE = ("agent", "participant", "account", "account_name", "cash_agent", "cash_account")
VALUES = {
    "venue": "XTKS",
    "transaction_type": "trade",
    "settlement_place": "JJSDJPJT",
    **{f"broker_{name}": f"B-{len(name)}" for name in _OF_SIDE},
    **{f"investor_{name}": f"I-{len(name)}" for name in _OF_SIDE},
    **{f"{side}_{name}": "CUSTJPJT" for side in SIDES for name in ("agent", "cash_agent")},
}
_OF_CODES = {f"{side}_{name}" for side in SIDES for name in ("participant", "account_name")}
_ALL_BUT_THE_VENUE = {*DETAILS} - {"venue"}
NO_PLACE = {
    "fix44/AK": {"transaction_type"},
    "fix50sp2/AK": {"transaction_type"},
    "iso20022/setr.027": _OF_CODES,
    "mt/MT515": _OF_CODES,
    "delimited/allocations": set[str](),
    "json/trades": _ALL_BUT_THE_VENUE,
    "xml/trades": _ALL_BUT_THE_VENUE,
    "fixed_width/allocations": _ALL_BUT_THE_VENUE,
}
"""What a format has no place for, at least beside an agent's BIC: docs/integrators/custodians.md says so."""
_ALWAYS_SAID = {"mt/MT515": "transaction_type"}  # a confirmation must have :22F::SETR
# An account stands beside its agent or bank, and is not there without it.
_BESIDE = {"agent": ("account", "account_name"), "cash_agent": ("cash_account",)}


def through(name: str, details: dict[str, str]) -> tuple[dict[str, str], dict[str, str]]:
    """Return these details as a message in a format states them: for the fund, and for the whole trade."""
    settlement: dict[str, Any] = {"place": details.get("settlement_place")}
    for side in SIDES:
        settlement[side] = {one: details.get(f"{side}_{one}") for one in _OF_SIDE}
    yen = {"currency": "JPY"}
    fund = {
        "account": "F1",
        "quantity": "100",
        "price": {"value": "10", **yen},
        "gross": {"amount": "1000", **yen},
        "commission": {"amount": "0", **yen},
        "consumption_tax": {"amount": "0", **yen},
        "fees": [],
        "net": {"amount": "1000", **yen},
        "settlement": settlement,
    }
    terms = {name: details[name] for name in ("venue", "transaction_type") if name in details}
    terms |= {"side": "buy", "trade_date": "2026-11-20", "settlement_date": "2026-11-25"}
    raws = write_trade(name, {"terms": {**terms, "instrument": {"isin": "JP3633400001"}}, "funds": [fund]})
    decoded = [one for raw in raws for one in codec(name).decode(raw)]
    reads = read_native(mapping(name), decoded, {**GIVEN, **given_for(name)})
    assert not reads.problems
    said = reads.messages[-1].model_dump(mode="json", exclude_none=True)
    known = said["funds"][0].get("settlement", {})
    found = {f"{side}_{one}": text for side in SIDES for one, text in known.get(side, {}).items()}
    place = {"settlement_place": known["place"]} if "place" in known else {}
    return place | found, {one: said["terms"].get(one) for one in ("venue", "transaction_type")}


@pytest.mark.parametrize("name", NO_PLACE)
def test_each_detail_that_a_message_leaves_out_is_named(name: str):
    """A complete message of a market that needs all that the format can say, then one without each detail."""
    needed = [one for one in DETAILS if one not in NO_PLACE[name]]
    for missing in ("", *(one for one in needed if one != _ALWAYS_SAID.get(name))):
        fund, terms = through(name, {one: VALUES[one] for one in needed if one != missing})
        replica = Replica(markets=(market(*needed),))
        result, texts = agreed(replica, fund, {}, **terms)
        named = {one.field for one in (*result.block.differences, *result.funds[0].differences)}
        side, _, detail = missing.partition("_")
        beside = {f"{side}_{one}" for one in _BESIDE.get(detail, ())} & {*needed}
        assert named - beside == ({missing} if missing else set()), missing
        assert all(one in text for one in named for text in texts)
