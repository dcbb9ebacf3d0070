"""Simulate a client's FIX conversation from logon to match, including typical errors."""

from collections.abc import Iterator
from dataclasses import dataclass

from adapters.format import NativeMessage
from canonical.answer import AnswerStatus
from canonical.message import Role
from node.consortium.network.network_file import Network
from node.onboarding.fix_tools.clients import FixClient
from node.onboarding.fix_tools.examples import FixExample, FixExampleBuilder
from node.onboarding.fix_tools.sample_trade import FIGURES, FIRST, SampleSubmission, SampleTrade
from node.onboarding.fix_tools.tag_usage import find_tags_read
from node.onboarding.fix_tools.trade_simulator import SimulatedMessage, TradeSimulator
from node.pipeline.clients.client import Client

_NO_DATE = "20261131"


@dataclass(frozen=True)
class ConversationScene:
    """One step of a sample FIX conversation: a one-sentence title and its messages."""

    title: str
    spoken: tuple[SimulatedMessage, ...]


def simulate_conversation(
    speaking: FixClient, client: Client, network: Network, deal: SampleTrade, sampler: FixExampleBuilder
) -> tuple[ConversationScene, ...]:
    """Simulate a sample conversation and return its steps, omitting those the mappings cannot express."""
    script = _Script(TradeSimulator(speaking, client, network, deal), client, deal, sampler)
    return tuple(scene for scene in script.scenes() if scene.spoken)


class _Script:
    def __init__(
        self, stage: TradeSimulator, client: Client, deal: SampleTrade, sampler: FixExampleBuilder
    ) -> None:
        self._stage = stage
        self._client = client
        self._deal = deal
        self._sampler = sampler
        self._other = Role.INVESTOR if deal.own.role is Role.BROKER else Role.BROKER

    def scenes(self) -> Iterator[ConversationScene]:
        """Play the scenes lazily, yielding each in turn."""
        self._stage.logon()
        yield self._scene("Both engines log on")
        if self._other is Role.BROKER:
            self._send_counterparty_side()
            yield self._scene("The broker reports the trade")
        for example in self._own("REF-1")[:1]:
            self._stage.send_from_client(self._misdated(example.decoded))
        yield self._scene("A message with a date that does not exist is rejected, and changes nothing")
        wrong = self._own("REF-1", mistaken=True)
        for example in wrong:
            self._stage.send_from_client(example.decoded)
        has_figures = any(FIGURES[self._deal.own.role] in example.kinds for example in wrong)
        mistake = "It rounds the consumption tax half up" if has_figures else "Its price is one yen too high"
        if self._other is Role.INVESTOR:
            yield self._scene(f"The client corrects it. {mistake}")
            self._send_counterparty_side()
            yield self._scene(
                "The asset manager has different figures, and both sides are notified of the difference"
            )
        else:
            yield self._scene(f"The client corrects it. {mistake}, unlike the broker")
        for example in self._own("REF-2", replaces="REF-1"):
            self._stage.send_from_client(example.decoded)
        yield self._scene("The client replaces its message, and the trade matches")

    def _scene(self, title: str) -> ConversationScene:
        spoken, self._stage.spoken = tuple(self._stage.spoken), []
        return ConversationScene(title, spoken)

    def _send_counterparty_side(self) -> AnswerStatus | None:
        kinds = FIRST[self._other], FIGURES[self._other]
        return self._stage.send_from_counterparty(*(self._deal.message(kind, "OTHER-1") for kind in kinds))

    def _own(self, reference: str, *, mistaken: bool = False, **more: str) -> list[FixExample]:
        """Build the client's messages for the trade: one if possible, otherwise one per fund.

        mistaken: use figures that differ from the counterparty's or, without figures, another price.
        """
        deal, role = self._deal, self._deal.own.role
        funds = deal.figures(rounded_up=mistaken)
        block = deal.message(FIRST[role], reference, **more)
        both = SampleSubmission("", (block, deal.message(FIGURES[role], reference, funds=funds, **more)))
        if found := self._find_example(both):
            return [found]
        each = [self._find_example(SampleSubmission("", both.messages[1:]))]
        for number, fund in enumerate(funds, 1) if each == [None] else ():
            names = {name: f"{value}/{number}" for name, value in more.items()}
            one = {"block": None, "funds": [fund], **names}
            each.append(
                self._find_example(
                    SampleSubmission("", (deal.message(FIGURES[role], f"{reference}/{number}", **one),))
                )
            )
        if mistaken and not any(each):
            block = deal.message(FIRST[role], reference, block=deal.block(dearer=True), **more)
        return [
            found
            for found in (self._find_example(SampleSubmission("", (block,))), *each)
            if found is not None
        ]

    def _find_example(self, saying: SampleSubmission) -> FixExample | None:
        found = (self._sampler.example(native, saying) for native in self._client.reads)
        return next((example for example in found if example is not None), None)

    def _misdated(self, decoded: NativeMessage) -> NativeMessage:
        words = find_tags_read(self._client.reads[decoded.message])
        dates = {tag: _NO_DATE for tag, use in words.items() if "terms/trade_date" in use.means}
        return NativeMessage(
            decoded.message, {tag: dates.get(tag, value) for tag, value in decoded.fields.items()}
        )
