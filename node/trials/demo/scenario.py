"""The demo's scenario as data: for each block, what each side sends and must receive.

A seed and a trade date always give the same bytes. The expected answers follow from each side's figures
alone, never from a node's output.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from decimal import Decimal

from node.trials.demo.figures import DemoFigures, Differences

UNKNOWN = "UNKNOWN"
"""The reference in an answer to a message whose own reference was unreadable."""


@dataclass(frozen=True, slots=True)
class DemoPayload:
    """One FIX message or file that a demo client sends.

    name: the file's name, or the delivery id for FIX.
    """

    client: str
    name: str
    raw: bytes


@dataclass(frozen=True, slots=True)
class ExpectedAnswers:
    """The answers that a demo client must receive about one of its references.

    received: the number of receipts. refusals: for each rejection, the texts that it must contain. final: the
    last status: "matched", "mismatched", "cancelled", or "" for none. differences: exactly those that must be
    reported. passing: an intermediate mismatch is allowed. again: the number of resends, each answered with a
    status or a receipt. parts: its messages (reference plus "-1" and so on) may be answered separately.
    taken_back: its sender cancels it, so a later resend is answered as cancelled.
    """

    client: str
    reference: str
    received: int = 1
    refusals: tuple[tuple[str, ...], ...] = ()
    final: str = ""
    differences: Differences = field(default_factory=dict)
    passing: bool = False
    again: int = 0
    parts: bool = False
    taken_back: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class DemoPayment:
    """One fund's settlement, as custodians must be instructed. is_face: the quantity is a face amount.

    in_broker_mt, in_investor_iso: the values that each side's instruction must also have, in order.
    """

    fund: str
    buys: bool
    quantity: int
    net: Decimal
    currency: str = "JPY"
    is_face: bool = False
    in_broker_mt: tuple[str, ...] = ()
    in_investor_iso: tuple[str, ...] = ()


@dataclass(slots=True)
class ScenarioBlock:
    """One block trade of the demo's scenario, with its messages and expected answers.

    story: "matched", "mismatched", "refused", "duplicate", "cancelled" or "replaced". affirms: whether
    manager C affirms each of the broker's confirmations, by reference. figures: all that the sides sent, for
    the plaintext search. agreed: the figures finally agreed, or None. payment: in their place, for a trade
    that is not in Japanese shares.
    """

    number: int
    client: str
    story: str
    detail: str = ""
    sendings: list[DemoPayload] = field(default_factory=list)
    expected: list[ExpectedAnswers] = field(default_factory=list)
    affirms: dict[str, bool] = field(default_factory=dict)
    figures: list[DemoFigures] = field(default_factory=list)
    agreed: DemoFigures | None = None
    payment: DemoPayment | None = None

    def payments(self) -> Iterator[DemoPayment]:
        """Yield what each fund settles; nothing unless the trade is agreed."""
        if self.payment is not None:
            yield self.payment
        for one in self.agreed.shares if self.agreed is not None else ():
            yield DemoPayment(fund=one.fund.code, buys=one.buys, quantity=one.quantity, net=Decimal(one.net))


@dataclass(frozen=True, slots=True)
class Scenario:
    """All block trades of a demo or drill, in the order in which they are sent.

    earlier: the trades of earlier days, which node.trials.demo.replay sends.
    """

    blocks: tuple[ScenarioBlock, ...]
    earlier: tuple[ScenarioBlock, ...] = ()

    @property
    def all_blocks(self) -> tuple[ScenarioBlock, ...]:
        """The trades of all days."""
        return (*self.earlier, *self.blocks)

    def sendings(self, client: str) -> Iterator[DemoPayload]:
        """Yield the messages and files that one client sends, in order."""
        for block in self.blocks:
            yield from (sending for sending in block.sendings if sending.client == client)

    @property
    def expected(self) -> dict[tuple[str, str], ExpectedAnswers]:
        """The expected answers of all blocks, by client and reference."""
        found: dict[tuple[str, str], ExpectedAnswers] = {}
        for block in self.all_blocks:
            add_expected_answers(found, block)
        return found


def add_expected_answers(found: dict[tuple[str, str], ExpectedAnswers], block: ScenarioBlock) -> None:
    """Add a block's expected answers to `found`, by client and reference."""
    for expected in block.expected:
        key = (expected.client, expected.reference)
        # Messages with an unreadable reference share one key.
        earlier = found[key].refusals if key in found else ()
        found[key] = replace(expected, refusals=(*earlier, *expected.refusals))
