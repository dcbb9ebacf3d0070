"""The drop copies that third parties must receive: figures and result of a manager's agreed trades."""

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

from node.trials.demo import iso_messages
from node.trials.demo.clients import Native
from node.trials.demo.market import FIRMS, Firm
from node.trials.demo.scenario import Block, Expected, Scenario

Part = tuple[str, str, str]
"""A fund's account, its quantity and its net amount."""


def overheard(scenario: Scenario, listeners: Iterable[Firm]) -> dict[tuple[str, str], Expected]:
    """Return the results that third parties must receive, by client and the asset manager's reference."""
    return {
        (listener.client, said.reference): Expected(
            listener.client, said.reference, received=0, final=said.final
        )
        for listener in listeners
        for block in _agreed(scenario, listener)
        for said in block.expected
        if said.client == block.client and said.final == "matched"
    }


def copy_deviations(scenario: Scenario, listener: Firm, heard: Iterable[Native]) -> Iterator[str]:
    """Describe agreed figures missing from a third party's drop copies, and copied figures not agreed."""
    due = Counter(part for block in _agreed(scenario, listener) for part in _parts(block))
    told = Counter(part for native in heard for part in _told(native))
    for what, parts in (("was not told", due - told), ("was told, and is not agreed,", told - due)):
        for account, quantity, net in parts:
            yield f"{listener.client} {what} that {account} has {quantity} for {net}"


def _agreed(scenario: Scenario, listener: Firm) -> Iterator[Block]:
    """Yield the agreed blocks that the third party must receive."""
    client = next(firm.client for firm in FIRMS if firm.lei == listener.lei)
    return (block for block in scenario.blocks if block.client == client and block.agreed is not None)


def _parts(block: Block) -> Iterator[Part]:
    for share in block.agreed.shares if block.agreed is not None else ():
        yield share.fund.code, str(share.quantity), str(share.net)


def _told(native: Native) -> Iterator[Part]:
    """Yield the funds in a drop copy, which has one message per fund and maybe one for the block."""
    for one in iso_messages.decoded(native.raw):
        fields: dict[str, Any] = one.fields
        if one.message == iso_messages.CONFIRMATION and "OthrBizPties" in fields:
            account = fields["OthrBizPties"]["Invstr"][0]["SfkpgAcct"]
            quantity = fields["TradDtls"]["ConfQty"]["Qty"]["Unit"]
            yield account, quantity, fields["SttlmAmt"]["Amt"]["#"]
