"""Copy the firms' guests and changes of users from the store to the roster, which the page reads."""

import asyncio
from collections.abc import Container
from typing import Final

import structlog

from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.core.store.store import Store
from node.pipeline.clients.people_records import (
    PeopleAction,
    PeopleProposal,
    PeopleRecord,
    count_people_records,
    list_people_records,
)
from node.workflow.users.roster import Roster
from node.workflow.users.sessions import PageSessions

_PAUSE_SECONDS: Final = 0.1
_RETRY_SECONDS: Final = 5.0

log = structlog.get_logger(__name__)


async def publish_people(
    settings: NodeSettings,
    state: NetworkState,
    store: Store,
    caught_up: asyncio.Event,
    changed: asyncio.Event,
) -> None:
    """Keep the roster current, but only after the replay: a part of the ledger may lack a removal."""
    await caught_up.wait()
    roster, published = Roster(settings.data_folder), None
    while True:
        changed.clear()
        count, served = store.read(count_people_records), state.now.served_by(settings.sp)
        revision = state.guests.revision
        if (count, served, revision) != published:
            records = [one for one in store.read(list_people_records) if _applies(one, served)]
            guests = {lei: one for lei in served if (one := state.guests.get(lei))}
            try:
                has_changed = any(guests.get(lei) != one for lei, one in roster.guests.items())
                roster.replace_guests(guests)
                roster.replace_records(records)
                if has_changed:
                    PageSessions(settings.data_folder).revoke_removed()
            except OSError as error:
                log.error("page_users_not_updated", reason=error.strerror)  # noqa: TRY400 - the cause is known
                await asyncio.sleep(_RETRY_SECONDS)
                continue
            published = count, served, revision
        await changed.wait()
        await asyncio.sleep(_PAUSE_SECONDS)


def _applies(record: PeopleRecord, served: Container[str]) -> bool:
    """Leave out the users and grants that a former client has added: nobody could remove them any more."""
    action = record.content.action if isinstance(record.content, PeopleProposal) else None
    return record.institution in served or action not in (PeopleAction.ADD, PeopleAction.GRANT)
