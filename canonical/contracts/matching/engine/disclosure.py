"""Withholds a side's amounts until the counterparty has stated its own, where the rules ask for that.

Otherwise an independent calculation could not be told from a copy. Withheld amounts cannot be affirmed.
Quantity and price are never withheld, since the calculation needs them. The matching records who has stated
what, and all readers consult `canonical.withheld_amounts`: nodes that decided alone could disagree on an
affirmation of unseen figures.

Encrypting the amounts would prevent their comparison, and a lost key would lose the trade. So a provider can
read what its client may not know yet, and is bound only by contract.
"""

from collections.abc import Iterable

from canonical.contracts.matching.engine.admission import reject
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import Disclosed, Line, disclosed_key
from canonical.message import Role
from canonical.problems import Rule


def update_disclosure(book: Book, context: Context) -> None:
    """Record the funds whose amounts each counterparty may now see. A disclosure is never taken back."""
    for side in dict.fromkeys(one for changed in book.list_touched() for one in book.list_pair(changed)):
        known = book.state.get(disclosed_key(side.id), Disclosed)
        if known is None:
            day = (book.find_by_role(side, Role.BROKER) or side).terms.trade_date
            if side.stored.statements or not context.rules.on(day).agreeing.speaks_first:
                continue  # nothing was withheld when the side was opened
        other = book.find(side.counterpart)
        statements = other.statements if other is not None else ()
        stated = [line.account for one in statements if one.has_amounts for line in one.lines.values()]
        accounts = tuple(dict.fromkeys((*(known.accounts if known else ()), *stated)))
        if known is None or accounts != known.accounts:
            book.state.put(disclosed_key(side.id), Disclosed(accounts=accounts))


def note_copied(book: Book, context: Context, side: TradeSide) -> None:
    """Record that a new side's amounts are known already, since they were copied as a change request."""
    if context.rules.on(side.terms.trade_date).agreeing.speaks_first:
        book.state.put(disclosed_key(side.id), Disclosed(accounts=tuple(sorted(side.accounts))))


def check_disclosed(book: Book, broker: TradeSide, affirmed: Iterable[Line], reference: str) -> None:
    """Raise RejectedError if the investor affirms amounts that it cannot have seen."""
    known = book.state.get(disclosed_key(broker.id), Disclosed)
    if known is not None and not {line.account for line in affirmed} <= set(known.accounts):
        text = (
            "the broker's figures are withheld until the asset manager states its own: "
            "send commission, tax and net amount first"
        )
        raise reject("answers", reference, Rule.NOT_ALLOWED, text)
