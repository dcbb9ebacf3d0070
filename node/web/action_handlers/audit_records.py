"""Build the audit records of user actions, which the institution's own SPs share."""

from typing import Any

from adapters.clock import epoch_microseconds
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind
from node.web.users.user import User


def build_user_action(person: User, did: UserActionKind, **said: Any) -> UserAction:
    """Build the record of a user's action now. said: at least `id`, `trade`, `position`, `offer`."""
    who = {"institution": person.rights.institution, "person": person.name, "full_name": person.full_name}
    return UserAction.model_validate({**who, "did": did, "at": epoch_microseconds(), **said})
