"""Changes an agreed trade so that equal books are agreed, whatever the path (`EQUAL_BOOKS`).

A message belongs to a trade only by a reference or by equal figures. Otherwise it is open, and is looked at
again whenever its deal changes. Nothing is guessed, so the two firms' messages cannot be filed apart.

1. A new statement joins a draft at once only with proof (`draft_proofs`).
2. Any other statement is an ordinary open one. It is copied as new, and can pair.
3. After each entry, each changing trade of the deal takes the open statements with which both firms have the
   same lines (`draft_completion`). If they then match, that is one revision. A new statement that has
   joined one trade, but that the counterparty asks for in another, is first open again (`draft_strays`).
4. If both firms have withdrawn everything, the trade is cancelled (`draft_outcomes`). A rebooking without
   proof is then a trade of its own, whose instructions the node holds until the old ones are cancelled.
   A firm also withdraws by consenting to the cancellation, and then stating the rebooking as new.

There is one exception. A firm may consent to cancel a trade that it still books. The trade then stays
cancelled, and the counterparty's rebooking stays open until the firm states it too.
"""

from collections.abc import Sequence

from canonical.contracts.matching.engine.admission import AdmittedMessage
from canonical.contracts.matching.engine.comparison import compare_trade
from canonical.contracts.matching.engine.draft import list_changing, load_drafts, select_draft, store_drafts
from canonical.contracts.matching.engine.draft_completion import list_completing
from canonical.contracts.matching.engine.draft_gaps import DraftTarget, list_near
from canonical.contracts.matching.engine.draft_outcomes import Drafts
from canonical.contracts.matching.engine.draft_proofs import find_joined, find_restated, is_same_block
from canonical.contracts.matching.engine.draft_strays import list_strays
from canonical.contracts.matching.engine.draft_trial import TrialOutcome, Verdict
from canonical.contracts.matching.engine.drafts import DraftHandler
from canonical.contracts.matching.engine.pending import Request, list_requests
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import absorb_side
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.trade import Trade, read_trade
from canonical.message import Role


class EqualBooksHandler(DraftHandler):
    """Files a new statement only with proof, and completes drafts with open statements."""

    def _find_joined(self, messages: list[AdmittedMessage], new: Statement) -> DraftTarget | None:
        return find_joined(self.book, new, self._try_out) or find_restated(self.book, messages, new)

    def finish(self) -> None:
        """Decide the drafts that the entry has changed, and then the others in each open side's deal."""
        for drafts in list(self.touched.values()):
            self._release_strays(drafts)
        super().finish()
        book, seen = self.book, set(self.touched)
        for changed in [one for one in book.list_touched() if one.headers and not one.is_locked]:
            for side in list_changing(book, changed.terms):
                if (trade := book.get_trade_id(side)) not in seen:
                    seen.add(trade)
                    self._complete(side)
        for side in filter(None, map(book.find, self.effects.amendments)):
            self._take_notice(book.find_by_role(side, Role.BROKER))

    def _release_strays(self, changed: Drafts) -> None:
        """Reopen the new statements of a deal that another trade lacks, and have both trades decided."""
        book = self.book
        sides = {
            book.get_trade_id(one): one for one in (*list_changing(book, changed.side.terms), changed.side)
        }
        if len(sides) <= 1 or changed.refused or changed.withdrawn:
            return
        drafts = {
            trade: self.touched[trade].requests if trade in self.touched else list_requests(book, side)
            for trade, side in sides.items()
        }
        for stray in [one for role in Role for one in list_strays(drafts, role)]:
            self._load(sides[stray.wanted_by])
            holder = self._load(sides[stray.trade])
            holder.requests = [one for one in holder.requests if one.change != stray.request.change]
            self._release([stray.request])

    def _take_notice(self, broker: TradeSide | None) -> None:
        """Give a revised trade that has lost its notice the open one of its new block, if it then matches.

        The broker cancels its notice and confirmations of 700, and sends both anew for 800. The confirmations
        join the trade by their lines. The notice has none, and joins here by the investor's block of 800.
        """
        book = self.book
        if broker is None or not broker.lines or (investor := book.find(broker.counterpart)) is None:
            return
        if broker.block is not None or not any(one.block for one in broker.stored.statements):
            return
        for notice in list_near(book, broker.statements, Role.BROKER):
            if notice.lines or notice.counterpart or not is_same_block(notice.block, investor.block):
                continue
            trial = TradeSide(book.state, broker.stored, broker.phase)
            trial.content.responses = broker.responses + notice.responses
            trial.set_statements(broker.statements + notice.statements)
            if compare_trade(Trade(book, self.context, trial, investor)).record is not None:
                absorb_side(book, broker, notice)
                return

    def _complete(self, side: TradeSide) -> None:
        """Revise a trade if open statements now complete its drafts. Otherwise nothing changes."""
        if not (requests := list_requests(self.book, side)):  # an equal trade has just taken its draft
            return
        if added := self._find_completion(side, requests, self.judge(side, requests)):
            requests = load_drafts(self.book, side)
            store_drafts(self.book, side, ())
            self._agree(side, requests, added)
        elif self._select_restated(side, requests) is not None:
            self.decide(Drafts(side, load_drafts(self.book, side)))
        elif len({one.change.by for one in requests}) == 1:
            self._join_twin(side, load_drafts(self.book, side))

    def _find_completion(
        self, side: TradeSide, requests: Sequence[Request], found: TrialOutcome
    ) -> list[TradeSide]:
        if not (added := list_completing(self.book, found.sides, found.twins[1:])):
            return []
        # A firm has consented to the trade's cancellation, and may have acted on that.
        drafts = (select_draft(requests, role) for role in Role)
        if any(self._find_accepted_cancellation(side, draft) is not None for draft in drafts):
            return []
        return added if self.judge(side, requests, found.twins, added).verdict is Verdict.AGREED else []

    def _agree(self, side: TradeSide, requests: Sequence[Request], added: Sequence[TradeSide]) -> None:
        book = self.book
        self._carry_out(side, [one.change for one in requests], added=added)
        for piece in added:
            self.effects.amendments[book.get_trade_id(side)] |= piece.accounts
            self._leave(book.get(piece.id), piece, book.find_by_role(side, piece.role) or side)
        self._join_drafts(side, requests)

    def _leave(self, old: TradeSide, piece: TradeSide, new: TradeSide) -> None:
        """Take a piece out of its old side, now that a new one has its statements."""
        book = self.book
        if left := [one for one in old.statements if one not in piece.statements]:
            moved = (*piece.sources, *(one.source for one in piece.responses))
            book.move_mentions(old, new, [f"{one.author}/{one.reference}" for one in moved])
            book.restate(old, left)
            return
        if old.is_locked:
            terms = read_trade(book, self.context, old).terms
            self.effects.joined_trades[old.id] = (terms, book.get_trade_id(new))
        book.unpair(old)
        book.move_mentions(old, new, old.mentions)
        book.remove(old)
