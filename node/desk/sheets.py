"""Sends an upload, if it still comes to the messages that the person has previewed.

what: {"list": its name, "told": the answers to its questions, "seen": the digest of the preview}.
"""

import asyncio
from collections.abc import Mapping
from functools import partial
from hashlib import sha256
from typing import Any

import structlog

from node.acts.offered import may_act, speaks_here
from node.casework.deed import Deed, Did
from node.desk.doing import deed_of
from node.desk.gate import Dispatch, submit, wait_for_intake
from node.desk.topic import Answer, Told, Tools
from node.people.person import Person
from node.sheets.kept import kept
from node.sheets.preview import Preview, preview_upload
from node.sheets.proposed import LIST, OF_MANY, proposal_text
from node.sheets.sending import NAME_CHARACTERS, arrival_of

log = structlog.get_logger(__name__)


async def send(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer:
    """Send an upload if it still matches the user's preview. DONE means it is on disk.

    The response has "too_large" if the upload needs approval and does not fit into a proposal.
    """
    if not may_act(person.rights):
        return Answer(Told.FORBIDDEN)
    if not await wait_for_intake(tools, person.rights.institution):
        return Answer(Told.LATER)
    found = await asyncio.to_thread(_build_dispatch, tools, person, what)
    if isinstance(found, Told):
        return Answer(found)
    answer = await submit(tools, person, [found])
    if answer.told is Told.DONE:
        log.info("page_sent_list", person=person.name, bytes=len(found.arrivals[0].raw))
    return answer


def _build_dispatch(tools: Tools, person: Person, what: Mapping[str, Any]) -> Dispatch | Told:
    """Prepare a spreadsheet for the gate, or tell why there is nothing to send."""
    rights, told = person.rights, {str(to): str(text) for to, text in what["told"].items()}
    given = kept(tools.settings.data_folder, rights.institution, str(what["list"]))
    if given is None:
        return Told.CHANGED
    with tools.view() as view:
        if not speaks_here(view, rights.institution):
            return Told.FORBIDDEN
        preview = preview_upload(view, rights.institution, given, told)
        if not preview.can_be_sent or preview.digest != what["seen"]:
            return Told.DONE if preview.is_sent else Told.CHANGED
        arrival = arrival_of(view, rights.institution, person.name, preview.layout_id, preview.raw)
    if arrival is None:
        return Told.DONE
    file = {"offer": sha256(given.file).hexdigest(), "words": given.name[:NAME_CHARACTERS]}
    record = deed_of(person, Did.ACTED, id=arrival.origin, trade=OF_MANY, position=0, act=LIST, **file)
    return Dispatch((arrival,), record, partial(_build_proposal, record, preview))


def _build_proposal(record: Deed, preview: Preview) -> Deed:
    """Propose the whole spreadsheet."""
    effect = preview.effect
    proposed = {
        "id": f"propose:{OF_MANY}:0:{effect}",
        "offer": effect,
        "messages": proposal_text(preview.raw),
    }
    return record.model_copy(update={"did": Did.PROPOSED, **proposed})
