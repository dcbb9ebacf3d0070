"""Build the audit records of user actions, which the institution's own SPs share."""

from typing import Any

from node.casework.deed import Deed, Did
from node.people.person import Person
from node.register.ledger_time import machine_clock


def deed_of(person: Person, did: Did, **said: Any) -> Deed:
    """Build the record of a user's action now. said: at least `id`, `trade`, `position`, `offer`."""
    who = {"institution": person.rights.institution, "person": person.name, "full_name": person.full_name}
    return Deed.model_validate({**who, "did": did, "at": machine_clock(), **said})
