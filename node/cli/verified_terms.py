"""The output of `yakujo ledger verify` for a valid proof of agreed terms."""

import json
from collections.abc import Iterator, Mapping
from typing import Any

from rich.table import Table
from rich.text import Text

from canonical.agreed.record import AgreedTrade
from canonical.base import Canonical
from node.cli.market_clock import MarketClock
from node.cli.options import make_console
from node.operations.proofs.terms import TermsVerdict


def print_terms(found: TermsVerdict, clock: MarketClock) -> None:
    """Print who attested a trade, its terms, and each fund's figures."""
    trade, console = AgreedTrade.model_validate_json(json.dumps(found.agreed)), make_console()
    terms = f"these terms of trade {trade.trade}"
    if guest := next((one for one in (found.broker, found.investor) if one.is_guest), None):
        console.print(
            f"The proof is valid, but binds only the sponsor: {guest.attestation.author} signed {terms}"
            " for the sponsor and for its guest. The guest signed nothing."
            " The sponsor's audit trail says who entered its side.",
            style="yellow",
        )
    else:
        console.print(f"The proof is valid: both sides attested {terms}.", style="green")
        provider = found.broker.attestation.provider
        if provider is not None and provider == found.investor.attestation.provider:
            console.print(f"One provider, {provider}, signed for both sides.")
    table = Table(show_header=False, box=None, pad_edge=False)
    table.add_column(no_wrap=True)
    table.add_column(overflow="fold")
    for row in (*_list_sides(found, clock), *_list_terms(trade)):
        table.add_row(*map(Text, row))
    console.print(table)
    console.print(
        f"\nAgreed at entry {trade.position}. The proof does not show later amendments or cancellations."
    )
    console.print(f"Compare the network id with one that you trust:\n{found.broker.attestation.network_id}")


def _list_sides(found: TermsVerdict, clock: MarketClock) -> Iterator[tuple[str, str]]:
    for role, side in (("broker", found.broker), ("asset manager", found.investor)):
        entry = side.attestation
        when = f" at {clock.at(entry.block_time)} {clock.time_zone}" if entry.block_time else ""
        yield role, f"{side.name}, {side.lei}\nsigned by {entry.author}{when}"


def _list_terms(trade: AgreedTrade) -> Iterator[tuple[str, str]]:
    yield from _list_fields(trade.terms, trade.block)
    for part in trade.parts:
        yield "\nfund", f"\n{part.figures.account.code}"
        yield from _list_fields(
            part.terms if part.terms != trade.terms else None, part.figures, part.conditions
        )
    for one in trade.stepped_out or ():
        yield "\nstepped out", f"\n{one.account.code}, quantity {one.quantity:f}"


def _list_fields(*records: Canonical | None) -> Iterator[tuple[str, str]]:
    for record in filter(None, records):
        values = record.model_dump(mode="json", exclude_none=True, exclude={"account", "derived"})
        for name in record.model_fields:
            if text := _format(values.get(name, "")):
                yield "asset manager's side" if name == "side" else name.replace("_", " "), text


def _format(value: Any) -> str:
    match value:
        case {"amount": number, "currency": currency, **rest} | {
            "value": number,
            "currency": currency,
            **rest,
        }:
            return f"{number} {currency} {_format(rest)}".strip()
        case Mapping():
            return ", ".join(f"{name.replace('_', ' ')} {_format(one)}" for name, one in value.items())
        case list():
            return "\n".join(map(_format, value))
    return str(value)
