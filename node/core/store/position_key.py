"""The stored key of a position. It must never change: archived days are found by it."""

import hashlib
import json

from pydantic_core import from_json


def name_position(content: str) -> str:
    """Return the key of an instruction's position (canonical.settlement.position). content: its JSON."""
    return read_index_keys(content)[0]


def read_index_keys(content: str) -> tuple[str, str, str]:
    """Return the position's key, the price and the settlement date from an instruction's JSON."""
    one = from_json(content)
    security = one["terms"]["instrument"].get("isin") or one["terms"]["instrument"].get("japan_code")
    firms = (one["owner"].get("lei"), one["counterparty"].get("lei"))
    key = digest_position(*firms, one["movement"], security, one["terms"]["trade_date"])
    return key, (one.get("price") or {}).get("value", ""), one["terms"].get("settlement_date", "")


def digest_position(*names: str | None) -> str:
    """Return the key of firm, counterparty, movement, security and trade date. All funds share it."""
    return hashlib.sha256(json.dumps(names).encode()).hexdigest()[:20]
