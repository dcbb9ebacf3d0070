"""Read a native message as a node reads it for its client."""

from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.terms.code_lookup import MasterDataIndex
from scenes.nodes.network_setup import client, network


def read(sender: str | Client, raw: bytes) -> ParsedSubmission | DirectReply:
    own = build_client(client(sender), network(), "YKJOJPJT") if isinstance(sender, str) else sender
    parser, digest = MessageParser(MasterDataIndex(network())), "a" * 64
    [decoded] = own.decode(raw)
    [item] = parser.read(own, own.mapping_name(decoded.message), (decoded,), digest, None)
    return item
