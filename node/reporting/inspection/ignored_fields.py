"""Find the fields of a client's message that violate its format but that the node ignored.

The stored raw bytes are parsed again with the client's current format and mapping.
"""

from collections.abc import Sequence

from adapters.errors import YakujoError
from adapters.mapping.reader.objections import list_ignored_problems
from node.core.store.statements import declare
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trace_models import IgnoredField, TracedMessage


def add_ignored_fields(view: StoreReader, messages: Sequence[TracedMessage]) -> list[TracedMessage]:
    """Return `messages` with each arrival's invalid but ignored fields. Rejected ones are skipped."""
    clients = {c.name: c for c in view.settings.clients if c.format.objects}
    made: dict[str, Client] = {}
    annotated: list[TracedMessage] = []
    for message in messages:
        arrivals = list(message.arrivals)
        refused = any(delivery.kind == "refusal" for delivery in message.deliveries)
        for number, arrival in enumerate(arrivals):
            if arrival.client in clients and arrival.bytes and not refused:
                try:
                    if arrival.client not in made:
                        settings = clients[arrival.client]
                        made[arrival.client] = build_client(
                            settings, view.network_state.now, view.settings.provider_bic
                        )
                    found = _passed_over(made[arrival.client], _bytes(view, arrival.id))
                except YakujoError as error:  # still show the rest of the trace
                    found = (IgnoredField(field="", value="", text=f"cannot be determined: {error}"),)
                arrivals[number] = arrival.model_copy(update={"passed_over": found})
        annotated.append(message.model_copy(update={"arrivals": tuple(arrivals)}))
    return annotated


def _bytes(view: StoreReader, arrival: int) -> bytes:
    query = "SELECT bytes FROM raw WHERE id = ?"
    return bytes(view.connection.execute(declare(query, "raw", arrival=1), (arrival,)).fetchone()[0])


def _passed_over(client: Client, raw: bytes) -> tuple[IgnoredField, ...]:
    found = [
        each
        for decoded in client.decode(raw)
        if (name := client.mapping_name(decoded.message)) is not None
        for each in list_ignored_problems(client.mapping(name), decoded)
    ]
    return tuple(IgnoredField(field=each.field, value=each.value, text=each.text) for each in found)
