"""Turn a drafted table client into one that sends blotters, and say what its sample leaves unread."""

from collections.abc import Iterator, Sequence
from typing import Final

from node.consortium.setup.cards import SetupError
from node.onboarding.new_client.client_files import NewClient
from node.onboarding.new_client.drafts import INBOUND_FILE
from node.pipeline.tables.link_file import LinkFile

_ROWS_SHOWN_MAX: Final = 10


def mark_as_blotter(draft: NewClient) -> NewClient:
    """Add [blotter] to a draft, and remove its copies. Raises SetupError unless its sample is a table."""
    if draft.mappings.get(INBOUND_FILE) != "":
        raise SetupError("--blotter needs a file in the firm's own layout as the sample")
    for key in ("copies", "staff", "dialect", "affirmations"):
        draft.settings.pop(key, None)
    draft.settings["blotter"] = {"some_funds": False, "other_counterparties": []}
    return draft


def list_blotter_remarks(files: Sequence[LinkFile]) -> Iterator[str]:
    """Yield the sample's unknown counterparties, and the causes of its other unread rows."""
    errors = [(file, one) for file in files if file.blotter for one in file.blotter.errors]
    unknown = {
        (file, one.line): file.describe(one).value
        for file, one in errors
        if one.code == "unknown_counterparty"
    }
    if unknown:
        yield (
            f"unknown counterparties: {', '.join(dict.fromkeys(unknown.values()))}."
            " Give --counterparty CODE=LEI, or list those that are not on the network"
            " under other_counterparties in the draft"
        )
    for one in [file.describe(one) for file, one in errors if (file, one.line) not in unknown][
        :_ROWS_SHOWN_MAX
    ]:
        yield f"{f'line {one.line}, ' if one.line else ''}{one.field} is not read: {one.text}"
