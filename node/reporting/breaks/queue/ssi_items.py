"""The work queue's items for live instructions that a change of SSIs contradicts: one for each."""

import sqlite3
from collections.abc import Iterator
from datetime import timedelta

from canonical.encoding import digest
from canonical.message import Role
from canonical.result import TradeStatus
from node.pipeline.settlement.details.contradictions import (
    OutdatedInstruction,
    list_contradicted,
    select_outdated,
)
from node.pipeline.settlement.details.ssi_gaps import describe_gap, load_gaps
from node.pipeline.settlement.records.records import load_instructions
from node.pipeline.ssis.ssi_market import list_uncovered_markets
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.queue_item_builder import NO_NAME, QueueItemBuilder
from node.reporting.trade_index.row_conversion import read_indexed_trade

SSI_GROUP = "settlement-ssi"
_GAPS_MAX = 10  # in one item; the others appear as these are closed


def list_ssi_items(builder: QueueItemBuilder, only: str = "") -> Iterator[QueueItem]:
    """Yield the items, except while a change of their trade awaits consent. To dismiss one is to keep it."""
    connection, lei = builder.view.connection, builder.institution
    for one in list_contradicted(connection, lei, builder.at.date() - timedelta(days=1)):
        trade = read_indexed_trade(connection, one.trade, lei) if only in ("", one.trade) else None
        if trade is not None and trade.status is TradeStatus.MATCH_AGREED:
            key, instruction = build_keep_key(one), one.instruction
            source = "guest_ssi" if one.is_of_guest else "ssi"
            yield builder.for_trade(
                trade,
                QueueCause.SETTLEMENT,
                key=key,
                dismissible=key,
                group=SSI_GROUP,
                title=words(f"fail_contradicted_{source}"),
                step=words(f"fail_contradicted_{source}_step"),
                summary=words(
                    f"{source}_contradicts", fund=instruction.account.code, reference=instruction.reference
                ),
                amount=f"{instruction.net.amount:f}",
                currency=instruction.net.currency,
            )


def list_market_items(builder: QueueItemBuilder) -> Iterator[QueueItem]:
    """Yield an item for each market whose trades take an SSI that settles in another country."""
    found = list_uncovered_markets(builder.view.connection, builder.institution)
    for country, currency, place in dict.fromkeys(one[:3] for one in found):
        key = build_item_key("ssi-market", country, currency, place)
        yield builder.without_trade(
            builder.at,
            QueueCause.SETTLEMENT,
            key=key,
            dismissible=key,
            group="settlement-market",
            reference=NO_NAME,
            title=words("ssi_other_market", country=country, currency=currency, place=place),
            step=words("ssi_other_market_step"),
        )


def list_gap_items(builder: QueueItemBuilder) -> Iterator[QueueItem]:
    """Yield one item with all that the SSIs of a firm and its guests lack. A further gap asks again."""
    state, lei = builder.view.network_state, builder.institution
    if (firm := state.now.by_lei.get(lei)) is None:
        return
    other_role = Role.INVESTOR if firm.role is Role.BROKER else Role.BROKER
    guests = (one for one in state.guests.of_sponsor(lei) if not one.closed and one.id in state.now.by_lei)
    owners = [(lei, "", firm.role), *((one.id, one.name, other_role) for one in guests)]

    texts, identities = list[Words](), list[str]()
    for owner, guest, role in owners:
        gaps = load_gaps(builder.view.connection, owner, builder.at.date(), state.now, role)
        for gap, count in gaps.items():
            english, japanese = described = describe_gap(gap, count)
            own = Words(en=english, ja=japanese)
            texts.append(words("ssi_gap_of_guest", name=guest, gap=described) if guest else own)
            identities.append(" ".join((owner, gap.required_by, *gap.details)))
    if texts:
        key = build_item_key("ssi-gaps", lei, *identities)
        yield builder.without_trade(
            builder.at,
            QueueCause.SETTLEMENT,
            key=key,
            dismissible=key,
            group="settlement-gaps",
            reference=NO_NAME,
            title=words("ssi_gaps"),
            step=words("ssi_gaps_step"),
            summary=join_words("join_sentences", texts[:_GAPS_MAX]),
        )


def list_unkept(connection: sqlite3.Connection, lei: str, trade: str) -> tuple[OutdatedInstruction, ...]:
    """List a trade's outdated instructions, except those that a user has decided to keep."""
    latest = (records[-1] for records in load_instructions(connection, lei, trade).values())
    found = {build_keep_key(one): one for one in select_outdated(connection, latest)}
    kept = filter_dismissed(connection, lei, found)
    return tuple(one for key, one in found.items() if key not in kept)


def build_keep_key(one: OutdatedInstruction) -> str:
    """Return the key by which a user keeps an instruction. A further change of its SSI asks again."""
    ssis = (one.ssi, one.guest_ssi) if one.is_of_guest else (one.ssi,)
    return build_item_key("ssi", one.instruction.reference, *(digest(ssi) if ssi else "" for ssi in ssis))
