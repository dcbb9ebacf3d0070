"""Conversion of one side's trade figures into messages in that firm's native format."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any

from node.trials.demo import (
    csv_messages,
    fix_messages,
    fixed_width_messages,
    iso_messages,
    json_messages,
    mt_messages,
)
from node.trials.demo.faults import insert_bad_bytes
from node.trials.demo.figures import BLOCK, DemoFigures, Differences
from node.trials.demo.market import (
    BROKER,
    MANAGER_A,
    MANAGER_B,
    MANAGER_D,
    MANAGER_E,
    MANAGER_F,
    MANAGER_G,
    MANAGER_H,
    DemoFirm,
)
from node.trials.demo.scenario import DemoPayload


class BrokerReporting(StrEnum):
    """The combination of FIX messages with which the demo's broker reports a trade."""

    REPORT = "AS with accounts"
    EXECUTION = "8, then an AK per fund"
    CAPTURE = "AE, then an AK per fund"
    RECAP = "AS without accounts, then an AK per fund"


@dataclass(frozen=True, slots=True)
class DemoMessage:
    """A demo client's native message before it is encoded.

    native: the message type. content: FIX fields, CSV rows, the messages of an ISO 20022 or MT file, or
    bytes. account: the single fund that it concerns. is_answered: whether the format has an answer to it.
    """

    client: str
    native: str
    reference: str
    content: Any
    account: str = ""
    is_answered: bool = True

    @property
    def shows_funds(self) -> bool:
        """Whether answers to this message include fund-level differences."""
        return self.native != BrokerReporting.RECAP

    def filter_differences(self, found: Differences) -> Differences:
        """Select the differences of a trade that answers to this message must report."""
        if self.account:
            return {key: values for key, values in found.items() if key[0] == self.account}
        return {key: values for key, values in found.items() if key[0] == BLOCK or self.shows_funds}

    def sending(self, times: int = 1) -> DemoPayload:
        """Encode the message for sending. times: the attempt's number, which goes into the payload's name."""
        name = self.reference if times == 1 else f"{self.reference}-{times}"
        if self.client == MANAGER_A.client:
            return DemoPayload(
                self.client, f"{name}.csv", insert_bad_bytes(csv_messages.encode_rows(self.content))
            )
        if self.client == MANAGER_B.client:
            return DemoPayload(self.client, f"{name}.xml", iso_messages.encode_file(self.content))
        if self.client == MANAGER_D.client:
            return DemoPayload(self.client, f"{name}.fin", mt_messages.encode_file(self.content))
        if isinstance(self.content, bytes):
            return DemoPayload(self.client, f"{name}.txt", self.content)
        native = fix_messages.REPORT if self.native == BrokerReporting.RECAP else self.native
        raw = insert_bad_bytes(fix_messages.encode_message(native, self.content))
        return DemoPayload(self.client, f"{native}-{name}", raw)


def build_broker_messages(
    way: BrokerReporting, reference: str, manager: DemoFirm, figures: DemoFigures
) -> list[DemoMessage]:
    """Build the broker's messages for a trade, in sending order."""
    client = BROKER.client
    if way is BrokerReporting.REPORT:
        report = fix_messages.build_allocation_report(reference, manager, figures)
        return [DemoMessage(client, fix_messages.REPORT, reference, report)]
    return [_notice(way, reference, manager, figures), *_confirmations(reference, manager, figures)]


def _notice(way: BrokerReporting, reference: str, manager: DemoFirm, figures: DemoFigures) -> DemoMessage:
    client = BROKER.client
    if way is BrokerReporting.RECAP:
        report = fix_messages.build_allocation_report(reference, manager, figures, accounts=False)
        return DemoMessage(client, BrokerReporting.RECAP, reference, report)
    if way is BrokerReporting.EXECUTION:
        fields = fix_messages.build_execution_report(reference, manager, figures)
        return DemoMessage(client, fix_messages.EXECUTION, reference, fields, is_answered=False)
    fields = fix_messages.build_trade_capture(reference, manager, figures)
    return DemoMessage(client, fix_messages.CAPTURE, reference, fields, is_answered=False)


def _confirmations(reference: str, manager: DemoFirm, figures: DemoFigures) -> Iterator[DemoMessage]:
    for number, share in enumerate(figures.shares, start=1):
        own = f"{reference}-{number}"
        fields = fix_messages.build_confirmation(own, reference, manager, figures, share)
        yield DemoMessage(BROKER.client, fix_messages.CONFIRMATION, own, fields, share.fund.code)


def build_investor_message(
    reference: str, manager: DemoFirm, figures: DemoFigures, *, own_figures: bool = True
) -> DemoMessage:
    """Build the asset manager's message for a trade, in that manager's format."""
    if manager is MANAGER_A:
        remark = f"{reference} 消費税切捨て"
        rows = csv_messages.build_rows(reference, figures, remark=remark)
        return DemoMessage(manager.client, "csv", reference, rows)
    if manager is MANAGER_B:
        messages = iso_messages.build_messages(reference, figures, remark=f"{reference} 消費税切捨て")
        return DemoMessage(manager.client, "setr.027", reference, messages)
    if manager is MANAGER_D:
        messages = mt_messages.build_messages(reference, figures)
        return DemoMessage(manager.client, mt_messages.ALLOCATION, reference, messages)
    if manager is MANAGER_E:
        return DemoMessage(
            manager.client, "records", reference, fixed_width_messages.encode_block(reference, figures)
        )
    if manager in (MANAGER_F, MANAGER_G, MANAGER_H):
        return DemoMessage(manager.client, "json", reference, json_messages.encode_block(reference, figures))
    fields = fix_messages.build_allocation_instruction(reference, manager, figures, own_figures=own_figures)
    return DemoMessage(manager.client, fix_messages.INSTRUCTION, reference, fields)


def mark_as_replacement(message: DemoMessage, earlier: str) -> DemoMessage:
    """Return `message` marked as the replacement of the same sender's reference `earlier`."""
    if message.client == MANAGER_A.client:
        return replace(message, content=csv_messages.mark_as_replacement(message.content, earlier))
    return replace(message, content=fix_messages.mark_as_replacement(message.content, earlier))


def build_cancellation(message: DemoMessage, reference: str) -> DemoMessage:
    """Build the message that cancels `message`, under a new `reference`."""
    if message.client == MANAGER_A.client:
        content: Any = csv_messages.build_cancellation(message.content, reference)
    else:
        content = fix_messages.build_cancellation(message.content, reference)
    return replace(message, reference=reference, content=content)
