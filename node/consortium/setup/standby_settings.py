"""The settings of a member that runs on two hosts: the section [standby] of node.toml."""

from typing import Annotated

from pydantic import BaseModel, Field

from adapters.settings_text import pattern_validator
from node.consortium.setup.page_settings import CLOSED
from node.core.ledger.entry import HOST_NAME

HostName = Annotated[
    str, pattern_validator(HOST_NAME.pattern, "write up to 24 lowercase letters, digits and -, such as osaka")
]


class StandbySettings(BaseModel):
    """This host's place among its member's hosts. host: its name, which is public and differs on each.

    primary: true on exactly one host. That host runs the member's replica of the ledger, and is active until
    the first takeover. takeover_after_seconds: how long the active host may be silent before this one takes
    over by itself; by default it never does.
    """

    model_config = CLOSED

    host: HostName
    primary: bool
    takeover_after_seconds: Annotated[float, Field(ge=15, le=86_400)] | None = None
