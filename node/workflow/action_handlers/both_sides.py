"""Keep one person from acting for both sides of a trade, where a desk serves both firms.

A desk user's actions for one firm bar the same person, under any login, from the other side of that trade.
Actions, proposals, approvals and uploads count. Notes, assignments, dismissals and rejections send nothing,
and do not. A sponsor acts for its guest by design, under the two-person rule.
"""

from collections.abc import Iterable, Iterator
from datetime import timedelta
from typing import Final

from adapters.clock import current_time, epoch_microseconds
from canonical.guest_ids import is_guest_id
from node.core.base.identity import build_desk_login, is_desk_login, is_same_person, own_login
from node.pipeline.clients.people_changes import ChangeState
from node.pipeline.clients.people_records import PeopleAction
from node.pipeline.clients.staff import parse_staff_messages
from node.pipeline.clients.stored_upload import unpack_upload
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, iter_user_actions
from node.pipeline.trade_view.pairing import find_near_match
from node.pipeline.trade_view.sides import TradeSide, read_side, read_sides
from node.pipeline.trade_view.trade_ids import find_parties, list_halves
from node.reporting.breaks.base.assignments import ASSIGN
from node.reporting.breaks.base.dismissals import DISMISS
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trade_trace import list_trade_messages
from node.workflow.action_handlers.action_messages import find_authors
from node.workflow.trade_actions.approval import DAYS_BACK
from node.workflow.trade_actions.bulk import (
    BulkAction,
    ExcludedTrade,
    Exclusion,
    IncludedTrade,
    review_trades,
)
from node.workflow.trade_actions.party_state import load_party_state
from node.workflow.uploads.approval import WHOLE_UPLOAD
from node.workflow.uploads.correction_preview import CorrectionPreview
from node.workflow.uploads.preview import Preview
from node.workflow.users.roster import get_roster
from node.workflow.users.user import User

_RECENT: Final = DAYS_BACK * 86_400_000_000  # microseconds
_SENDING: Final = (UserActionKind.ACTED, UserActionKind.PROPOSED, UserActionKind.APPROVED)


class SideCheck:
    """Decides what a user may not do for a firm, because of the user's work for its counterparty."""

    def __init__(self, view: StoreReader, person: User) -> None:
        self._view, self._person, self._firm = view, person, person.rights.institution
        self._roster = get_roster(view.settings.data_folder)
        self._served, self._recent = dict[str, bool](), dict[str, list[UserAction]]()

    def bars_trade(self, trade: str, partner: str = "") -> bool:
        """Return whether the user may not act on a trade. partner: the one that the action pairs it with."""
        connection, parties = self._view.connection, find_parties(self._view.connection, trade) or ()
        other = next((one for one in parties if one != self._firm), None)
        if other is None or not self._may_share_staff(other):
            return False
        # The user can read the counterparty's amounts, so this side's would not be its own.
        if self.serves(other) and (state := load_party_state(self._view, self._firm, trade)) and state.waits:
            return True
        near = find_near_match(connection, trade)
        halves = list_halves(connection, filter(None, (trade, partner, near.trade if near else "")))
        actions = (one for half in halves for one in iter_user_actions(connection, other, trade=half))
        if any(self._is_own(one.action) for one in actions):
            return True
        return self._has_uploaded(other, trade, halves) or self._has_changed_unpaired(other, trade)

    def bars_upload(self, preview: Preview) -> bool:
        """Return whether the user may not send or approve an upload.

        Nobody knows yet what its rows will pair with, so the whole relationship counts.
        """
        if isinstance(preview, CorrectionPreview):
            groups = list(preview.corrected.messages)
        else:
            head, _ = unpack_upload(preview.raw)
            groups = [parse_staff_messages(one.messages) for one in (head.trades if head else ())]
        named = {party.lei for group in groups for one in group for party in (one.broker, one.investor)}
        if not named:  # only the store can complete a corrected message, so it may be for any counterparty
            named = {
                lei for pair in self._view.network_state.now.first_rules if self._firm in pair for lei in pair
            }
        others = (lei for lei in named if lei and lei != self._firm and self._may_share_staff(lei))
        return any(map(self.serves, others))

    def serves(self, other: str) -> bool:
        """Return whether the user can read another firm's trades under any login, or lately could."""
        if other not in self._served:
            since, changes = epoch_microseconds() - _RECENT, self._roster.list_changes(other)
            ended = (
                one.proposal
                for one in changes
                if one.state is ChangeState.DONE and one.proposal.by.at > since
            )
            people = [(one.name, one.full_name) for one in self._roster.list_colleagues(other).values()]
            people += [
                (
                    build_desk_login(one.name, other) if one.action is PeopleAction.REVOKE else one.name,
                    one.full_name,
                )
                for one in ended
                if one.action in (PeopleAction.REVOKE, PeopleAction.REMOVE)
            ]
            self._served[other] = other != self._firm and any(self._is_user(*one) for one in people)
        return self._served[other]

    def _may_share_staff(self, other: str) -> bool:
        """Return whether anybody at this node can have worked for both firms."""
        if is_guest_id(other) or is_guest_id(self._firm):
            return False
        actions = (one.proposal.action for one in self._roster.list_changes(other))
        return is_desk_login(self._person.name) or PeopleAction.GRANT in actions

    def _is_user(self, login: str, full_name: str) -> bool:
        """Return whether the counterparty's user is this one. Two firms may employ namesakes."""
        person = self._person
        return (is_desk_login(login) or is_desk_login(person.name)) and is_same_person(
            (own_login(person.name), person.full_name), (own_login(login), full_name)
        )

    def _is_own(self, action: UserAction) -> bool:
        is_sending = action.did in _SENDING and action.act not in (ASSIGN, DISMISS)
        return is_sending and self._is_user(action.person, action.full_name)

    def _list_recent(self, other: str) -> list[UserAction]:
        """List the user's actions for a counterparty in the last days."""
        if other not in self._recent:
            first = current_time(self._view.zone).date() - timedelta(days=DAYS_BACK)
            actions = (
                iter_user_actions(self._view.connection, other, first=first) if self.serves(other) else ()
            )
            self._recent[other] = [one.action for one in actions if self._is_own(one.action)]
        return self._recent[other]

    def _has_uploaded(self, other: str, trade: str, halves: list[str]) -> bool:
        """Return whether the counterparty's side came from the user's upload, before this firm's grant."""
        if not any(one.trade == WHOLE_UPLOAD for one in self._list_recent(other)):
            return False
        traced = (one for half in halves for one in list_trade_messages(self._view, half))
        sent = [
            (one.place.position, one.canonical)
            for one in traced
            if one.place and one.canonical and one.canonical.sender == other
        ]
        authors = find_authors(self._view.connection, other, trade, sent).values()
        return any(self._is_own(one) for pair in authors for one in pair if one is not None)

    def _has_changed_unpaired(self, other: str, trade: str) -> bool:
        """Return whether a correction could pair a trade with a side on which the user has acted."""
        names = {one.trade for one in self._list_recent(other)}
        side = read_side(self._view.connection, trade) if names else None
        if side is None or side.other is not None:
            return False
        unpaired = (one for one in read_sides(self._view.connection, *names) if one.other is None)
        return any(_name_firms_and_security(one) == _name_firms_and_security(side) for one in unpaired)


def review_for(
    view: StoreReader, person: User, action: BulkAction, names: Iterable[str]
) -> Iterator[IncludedTrade | ExcludedTrade]:
    """Review a bulk action, and exclude the trades on which the user may not act for this side."""
    check, names = SideCheck(view, person), list(dict.fromkeys(names))
    for name, one in zip(names, review_trades(view, person.rights, action, names), strict=True):
        if isinstance(one, IncludedTrade):
            partner = one.offer.partner.trade if one.offer.partner else ""
            if check.bars_trade(one.trade.id, partner):
                yield ExcludedTrade(name, one.trade, Exclusion.BOTH_SIDES)
                continue
        yield one


def _name_firms_and_security(side: TradeSide) -> tuple[str, str, str | None]:
    return side.broker, side.investor, side.terms.instrument.isin
