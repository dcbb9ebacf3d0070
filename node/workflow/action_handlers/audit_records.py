"""Build the audit records of user actions, which the institution's own SPs share."""

from typing import Any

from adapters.clock import epoch_microseconds
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind
from node.workflow.users.user import User


def build_user_action(person: User, kind: UserActionKind, **fields: Any) -> UserAction:
    """Build the record of a user's action now. fields: at least `id`, `trade`, `position`, `offer`."""
    who = {"institution": person.rights.institution, "person": person.name, "full_name": person.full_name}
    return UserAction.model_validate({**who, "did": kind, "at": epoch_microseconds(), **fields})
