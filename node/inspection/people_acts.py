"""List users' actions and trade notes by name, for a trace and for an auditor's export.

A node knows the actions of the institutions that it serves, and both sides' notes on their trades.
"""

import datetime
import json
from collections.abc import Iterable, Iterator
from zoneinfo import ZoneInfo

from node.base.printed import PrintedModel
from node.casework.deed import KnownDeed, deeds
from node.casework.word import Word
from node.inspection.view import View
from node.register.ledger_time import moment
from node.store.store import each

_OF_TRADES = """
    SELECT word, position, sp FROM word WHERE trade IN (SELECT value FROM json_each(?)) ORDER BY position
"""
_OF_DAYS = """
    SELECT word, word.position, sp FROM word JOIN known_key USING (key_id)
    WHERE institution = ? AND day >= ? AND day <= ? ORDER BY word.position
"""


class PersonAct(PrintedModel):
    """A user's action or note on a trade. at: in the market's time zone. institution: its name.

    person: the login name; empty for notes, which do not disclose it. did: acted, proposed, approved, turned
    down; or note, taken, handed_back, reminder. act: the kind of action. offer: its name, which is the
    reference of the message it sends. seen: the trade's ledger position as the user saw it. position: the
    ledger position of this record; None while pending. sp: the member whose block carried it.
    """

    at: datetime.datetime
    institution: str
    lei: str
    person: str
    full_name: str
    did: str
    trade: str
    act: str = ""
    offer: str = ""
    seen: int | None = None
    text: str = ""
    position: int | None = None
    sp: str = ""


def acts_about(view: View, trades: Iterable[str]) -> tuple[PersonAct, ...]:
    """List the user actions and notes on some trades that this node may read, in ledger order."""
    names = list(trades)
    served = sorted(view.register.now.served_by(view.settings.sp))
    found = (deeds(view.connection, lei, trade=name) for lei in served for name in names)
    done = [_did(view, one) for some in found for one in some]
    return _ordered([*done, *_said(view, each(view.connection, _OF_TRADES, json.dumps(names)))])


def acts_of(view: View, institution: str, first: datetime.date, last: datetime.date) -> tuple[PersonAct, ...]:
    """List an institution's user actions and notes in a date range, in ledger order."""
    done = [_did(view, one) for one in deeds(view.connection, institution, first=first, last=last)]
    rows = each(view.connection, _OF_DAYS, institution, first.isoformat(), last.isoformat())
    return _ordered([*done, *_said(view, rows)])


def _did(view: View, known: KnownDeed) -> PersonAct:
    deed = known.deed
    return PersonAct(
        at=_clock(view, deed.at),
        institution=view.name_of(deed.institution),
        lei=deed.institution,
        person=deed.person,
        full_name=deed.full_name,
        did=deed.did.value,
        trade=deed.trade,
        act=deed.act,
        offer=deed.offer,
        seen=deed.position,
        text=deed.words,
        position=known.position,
        sp=known.sp,
    )


def _said(view: View, rows: Iterable[tuple[str, int, str]]) -> Iterator[PersonAct]:
    for raw, position, sp in rows:
        word = Word.model_validate_json(raw)
        yield PersonAct(
            at=_clock(view, word.at),
            institution=view.name_of(word.institution),
            lei=word.institution,
            person="",
            full_name=word.person,
            did=word.saying.value,
            trade=word.trade,
            text=word.text,
            position=position,
            sp=sp,
        )


def _clock(view: View, at: int) -> datetime.datetime:
    return moment(at).astimezone(ZoneInfo(view.network.time_zone))


def _ordered(found: Iterable[PersonAct]) -> tuple[PersonAct, ...]:
    """By their places on the ledger; behind them, what waits for one."""
    return tuple(sorted(found, key=lambda one: (one.position is None, one.position or 0, one.at)))
