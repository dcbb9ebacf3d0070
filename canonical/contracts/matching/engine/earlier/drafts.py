"""Only matching/8: a new statement joins the likeliest draft when it arrives, and seldom leaves it again.

One more case cancels the trade: one side is withdrawn, and the other draft equals an open trade of the
withdrawing firm. Both firms' new statements then become an open trade.
"""

from collections.abc import Sequence

from canonical.contracts.matching.engine.admission import (
    COUNTERPARTY,
    AdmittedMessage,
)
from canonical.contracts.matching.engine.draft import (
    collect_parts,
    list_changing,
    list_stated,
    select_current,
    select_draft,
)
from canonical.contracts.matching.engine.draft_gaps import DraftTarget, has_open_side
from canonical.contracts.matching.engine.draft_outcomes import Drafts
from canonical.contracts.matching.engine.draft_trial import TrialOutcome, Verdict
from canonical.contracts.matching.engine.drafts import DraftHandler
from canonical.contracts.matching.engine.earlier.attribution import find_claim
from canonical.contracts.matching.engine.earlier.draft_claims import find_joined, list_added_funds
from canonical.contracts.matching.engine.links import is_other_order
from canonical.contracts.matching.engine.pending import (
    Request,
    list_requests,
    list_withdrawn,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import group_links


class LikenessHandler(DraftHandler):
    """Files new statements by their likeness to a trade. Only unpaired single funds complete a draft."""

    def _find_joined(self, messages: list[AdmittedMessage], new: Statement) -> DraftTarget | None:
        if (joined := find_joined(self.book, new, self._try_out)) is not None:
            return joined
        if (claim := find_claim(self.book, messages)) is not None:
            return DraftTarget(claim.side, claim.replaces)
        self._release_equal(new)
        return None

    def _release_equal(self, new: Statement) -> None:
        """Take new statements out of the counterparty's draft, which a further trade of this firm equals."""
        author, parts = new.source.author, collect_parts([new])
        for side in list_changing(self.book, new.header.terms):
            draft = select_current(select_draft(list_requests(self.book, side), COUNTERPARTY[author]))
            if any(
                is_other_order(group_links(new.header.links), one.names) for one in self.book.list_pair(side)
            ):
                continue
            if equal := [
                one.change
                for one in draft
                if not list_withdrawn(one.change.messages) and parts & collect_parts(list_stated([one]))
            ]:
                if has_open_side(self.book, side, COUNTERPARTY[author], [new]):
                    return  # the counterparty has stated the further trade too
                drafts = self._load(side)
                self._release([one for one in drafts.requests if one.change in equal])
                drafts.requests = [one for one in drafts.requests if one.change not in equal]
                return

    def finish(self) -> None:
        """Decide each trade whose drafts the entry has changed or completed."""
        for side in self.book.list_touched():
            if side.counterpart is None and not side.is_locked and side.stored.statements and side.responses:
                self._load_completed(side)
        super().finish()

    def _load_completed(self, affirmed: TradeSide) -> None:
        """Load the drafts that lacked only the affirmation of an open side's funds."""
        parts = collect_parts(affirmed.statements)
        for side in list_changing(self.book, affirmed.terms):
            requests = list_requests(self.book, side)
            if parts <= collect_parts(list_stated(select_draft(requests, COUNTERPARTY[affirmed.role]))):
                if affirmed in self._find_completion(side, requests, self.judge(side, requests)):
                    self._load(side)
                return

    def _find_completion(
        self, side: TradeSide, requests: Sequence[Request], found: TrialOutcome
    ) -> list[TradeSide]:
        """List the open sides with whose funds some pending drafts agree; none if they still would not."""
        added = list_added_funds(self.book, found.sides)
        return added if added and self.judge(side, requests, added=added).verdict is Verdict.AGREED else []

    def _agree(self, side: TradeSide, requests: Sequence[Request], added: Sequence[TradeSide]) -> None:
        """Make one revision of both drafts, and of the open sides that complete them."""
        book = self.book
        self._carry_out(side, [one.change for one in requests])
        self._add_funds(side, added)
        for piece in added:
            self.effects.amendments[book.get_trade_id(side)] |= piece.accounts
            book.move_mentions(piece, book.find_by_role(side, piece.role) or side, piece.mentions)
            book.remove(piece)
        self._join_drafts(side, requests)

    def _select_rebooked(self, drafts: Drafts, requests: Sequence[Request]) -> list[Request] | None:
        if (kept := super()._select_rebooked(drafts, requests)) is not None:
            return kept
        side, found = drafts.side, self.judge(drafts.side, requests)
        # One firm has sent its new trade before its cancellation, and the other's draft equals that trade.
        for emptied, other in (found.sides, found.sides[::-1]) if len(found.sides) > 1 else ():
            is_all_new = {one.source for one in other.statements if one.lines}.isdisjoint(
                self.book.get(other.id).sources
            )
            if not emptied.lines and is_all_new and select_draft(requests, emptied.role):
                if has_open_side(self.book, side, emptied.role, other.statements):
                    return list(requests)
        return None
