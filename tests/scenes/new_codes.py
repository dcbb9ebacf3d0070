"""Add a fund to a running network."""

from governance_acts import signed
from network_setup import INVESTOR
from scene import Node

from node.consortium.network.act import DeclareFunds, encode_act
from node.core.ledger.entry import ActEntry, encode_entry


def declare_fund(node: Node, code: str, number: int = 1) -> None:
    """Have a node publish the investor's signed statement of a new fund. number: of the statement."""
    funds = [{"investor": INVESTOR, "account": {"code": code}}]
    statement = DeclareFunds.model_validate({"institution": INVESTOR, "number": number, "funds": funds})
    entry = encode_entry(ActEntry(encode_act(signed(statement, network=node.network))))
    node.change("INSERT INTO outbox (kind, body, sender) VALUES ('act', ?, '')", entry)
