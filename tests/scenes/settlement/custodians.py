"""Settings of test custodians, by the message standard in which they are instructed."""

from collections.abc import Mapping

from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.client import Client
from scenes.nodes.network_setup import client, network

INSTRUCTIONS = {"mt": ("MT541", "MT543"), "iso": ("sese.023", "sese.020")}


def custodian_settings(standard: str, reads: Mapping[str, str], **changes: str) -> ClientSettings:
    """Build a custodian's settings. standard: "mt" or "iso". changes: another "institution" or "name"."""
    settings = client(
        standard, reads=reads, copies={}, drop_copy="agreed", instructions=INSTRUCTIONS[standard]
    )
    confirms = not {"MT548", "sese.024", "sese.027"}.isdisjoint(one[:8] for one in reads)
    return settings.model_copy(update={"name": "custodian", "confirms_cancellations": confirms, **changes})


def custodian_of(standard: str, reads: Mapping[str, str]) -> Client:
    """The same as a client."""
    return Client(custodian_settings(standard, reads), network(), "YKJOJPJT")
