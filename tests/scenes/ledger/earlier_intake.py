"""Put trades on the ledger of a matching version before 8, as the releases that served it did.

A node no longer reads messages for these versions, but must still settle, show and archive their trades. The
fixture `earlier_intake` lets tests make such trades. It suits only plain messages: it leaves out the fields
that a node adds for later versions, and fails on any other that the version cannot hold.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from unittest.mock import patch

from canonical.identifiers import UNOWNED_ORDERS
from canonical.message import Message
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.contracts.unsupported_fields import has_unsupported_fields
from scenes.nodes.network_setup import allow_earlier_versions


@contextmanager
def read_as_earlier_releases() -> Iterator[None]:
    """Have the nodes of this process submit their clients' messages on any matching version."""
    ready = MessageParser._ready

    def fit(parser: MessageParser, *read: Any) -> object:
        *others, messages = read
        contract = parser.directory.state.contracts.latest_name
        return ready(parser, *others, tuple(_fit(one, contract) for one in messages))

    with allow_earlier_versions(), patch.object(MessageParser, "_ready", fit):
        yield


def _fit(message: Message, contract: str) -> Message:
    if not has_unsupported_fields(message, contract):
        return message
    update: dict[str, Any] = {"links": tuple(one for one in message.links if one.kind not in UNOWNED_ORDERS)}
    if terms := getattr(message, "terms", None):
        later = dict.fromkeys(("market_country", "listing_market", "transaction_type"))
        update |= {"terms": terms.model_copy(update={**later, "venue": terms.market}), "as_stated": None}
    if funds := getattr(message, "funds", ()):
        update["funds"] = tuple(one.model_copy(update={"derived": None}) for one in funds)
    fitted = message.model_copy(update=update)
    assert not has_unsupported_fields(fitted, contract), f"{contract} cannot hold {fitted}"
    return fitted
