"""A drill network with clients of every link and format, which resend what a lost store had accepted."""

import json
import re
from collections.abc import AsyncIterator, Callable, Iterator
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Final

from node.trials.demo.answers import RECEIVED, parse_answer
from node.trials.demo.clients import DemoClient, DemoFixClient, DemoFolderClient, RawAnswer
from node.trials.demo.market import (
    ALL_EXTRA_MANAGERS,
    MANAGER_B,
    MANAGER_C,
    MANAGER_D,
    MANAGER_F,
    DemoFirm,
    build_network_plan,
)
from node.trials.demo.mqtt_client import DemoMqttClient
from node.trials.demo.mt_messages import build_affirmations
from node.trials.demo.provider_setup import prepare_providers
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario import UNKNOWN, DemoPayload, ExpectedAnswers, Scenario, ScenarioBlock
from node.trials.drill.invariants import check_alarms, check_entry_counts, find_superseded_blocks
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters

_OF_SENDING: Final = re.compile(rb"\x01(?:(?:9|10|34|52|60|97|122)=[^\x01]*\x01)+")
_AFFIRMED: Final = re.compile(rb":20C::SEME//(E[^\r\n]+)")
_MAY_REPEAT: Final = re.compile(rb"\x01(?:97=Y|35=[3j]|87=1|940=2)\x01")
BACKED_UP_FIRMS: Final = tuple(
    replace(firm, sp="sp2", client="") for firm in (MANAGER_B, MANAGER_C, MANAGER_F)
)
"""The institutions of sp3 at their second provider, which can grant sp3 the keys of past days."""


class _ById(DemoMqttClient):
    """A firm that drops duplicate answers by id, such as those after the loss of a store."""

    def list_answers(self) -> list[RawAnswer]:
        """Return the received messages in order, deduplicated by id."""
        found: dict[str, RawAnswer] = {}
        for native in super().list_answers():
            found.setdefault(json.loads(native.raw).get("id", native.id), native)
        return list(found.values())


class _ByContent(DemoFixClient):
    """A firm that drops a possibly repeated message (97=Y) if it already has the same content.

    Its engine resends what a lost node may have missed, so a rejection may also come a second time.
    """

    def list_answers(self) -> list[RawAnswer]:
        """Return the received messages in order, without flagged resends of known content."""
        found: list[RawAnswer] = []
        known: set[bytes] = set()
        for native in super().list_answers():
            content = _OF_SENDING.sub(b"\x01", native.raw)
            if not _MAY_REPEAT.search(native.raw) or content not in known:
                found.append(native)
            known.add(content)
        return found


class _Affirming(DemoFolderClient):
    """A firm that remembers its affirmations, and resends those that get no answer."""

    def __init__(self, firm: DemoFirm, provider: DemoProvider) -> None:
        super().__init__(firm, provider, build_affirmations)
        self._affirmed: dict[str, DemoPayload] = {}

    async def send(self, sending: DemoPayload) -> None:
        """Write a file, and remember it if it is an affirmation."""
        if found := _AFFIRMED.search(sending.raw):
            self._affirmed.setdefault(found[1].decode(), sending)
        await super().send(sending)

    def unanswered(self) -> dict[str, DemoPayload]:
        """Return the unanswered affirmations by reference."""
        answered = {parse_answer(self.firm.client, native).reference for native in self.list_answers()}
        return {name: sending for name, sending in self._affirmed.items() if name not in answered}


def _prepare(folder: Path) -> tuple[DemoProvider, ...]:
    plan = build_network_plan(ALL_EXTRA_MANAGERS)
    return prepare_providers(folder, plan, (*ALL_EXTRA_MANAGERS, *BACKED_UP_FIRMS))


class RecoveryNetwork(DrillNetwork):
    """A drill network whose firms resend unanswered messages after the loss of a store.

    repeated: the client and reference of each resent message. own_alarms: key prefixes of the alarms that
    the drill causes.
    """

    fix_client = _ByContent
    own_alarms: tuple[str, ...] = ()

    def __init__(
        self,
        asked: DrillParameters,
        account: DrillLog,
        prepared: Callable[[Path], tuple[DemoProvider, ...]] = _prepare,
        guests: tuple[DemoFirm, ...] = ALL_EXTRA_MANAGERS,
    ) -> None:
        super().__init__(asked, account, Scenario(()), prepared, guests)
        self.blocks: list[ScenarioBlock] = []
        self.repeated: set[tuple[str, str]] = set()
        self._before_loss = 0

    def expect(self, block: ScenarioBlock) -> None:
        """Add the expected answers of one more block, and remember it for resending."""
        super().expect(block)
        self.blocks.append(block)

    def mark_store_lost(self) -> None:
        """Record that a store was just lost, with the messages it had accepted but not yet published."""
        self._before_loss = len(self.blocks)

    async def resend_unanswered(self) -> None:
        """Have each firm resend its messages of every trade that lacks an answer since the loss."""
        self.collect_answers()
        for block in self.blocks[: self._before_loss]:
            clients = {one.client for one in block.expected if self._is_unanswered(one)}
            for sending in block.sendings:
                if sending.client in clients:
                    self.account.tell(f"{sending.client} resends the unanswered {sending.name}")
                    again = replace(sending, name=f"{len(self.repeated)}-{sending.name}")
                    await self.clients[sending.client].send(again)
            self.repeated |= {(one.client, one.reference) for one in block.expected if one.client in clients}
            self._allow_lost_part_receipts(block)
        affirming = self.clients[MANAGER_D.client]
        if self._before_loss and isinstance(affirming, _Affirming):
            for reference, sending in affirming.unanswered().items():
                self.account.tell(f"{sending.client} resends the unanswered affirmation {reference}")
                await affirming.send(replace(sending, name=f"again-{sending.name}"))
                self.repeated.add((sending.client, reference))
        self._before_loss = 0

    def is_at_rest(self) -> bool:
        """Return whether the nodes have collected every file, and are idle at the same ledger entry.

        An accepted MT517 gets no answer, so only the folder shows that a resent one is still on its way. The
        folders are checked first, because a node stores a file before it removes it.
        """
        folders = (one for one in self.clients.values() if isinstance(one, DemoFolderClient))
        return not any(one.has_pending_input() for one in folders) and super().is_at_rest()

    def _allow_lost_part_receipts(self, block: ScenarioBlock) -> None:
        """Require one receipt of a set of messages. Those of its earlier parts are not on the ledger."""
        for key in ((one.client, one.reference) for one in block.expected if one.received > 1):
            self.verdict.expected[key] = replace(self.verdict.expected[key], received=1, parts=True)

    def _client(self, firm: DemoFirm) -> DemoClient:
        if firm is MANAGER_F:
            return _ById(firm, self._provider_of(firm), self.folder / "clients" / firm.client)
        if firm is MANAGER_D:
            return _Affirming(firm, self._provider_of(firm))
        return super()._client(firm)

    def _delivery_deviations(self) -> Iterator[str]:
        """Report nothing: a lost store's deliveries are gone, and are resent in other bytes."""
        return iter(())

    def _is_unanswered(self, expected: ExpectedAnswers) -> bool:
        """Return whether a message has no answer, or a set of messages only some of its receipts."""
        answers = self.verdict.answers.get((expected.client, expected.reference), [])
        is_incomplete = len(answers) < expected.received and all(one.status == RECEIVED for one in answers)
        return expected.reference != UNKNOWN and (not answers or is_incomplete)

    def times_sent(self, lei: str, reference: str) -> int:
        """Return how many times an institution has sent the message with this reference."""
        client = next(firm.client for firm in self.firms if firm.lei == lei)
        key = (client, reference)
        expected = self.verdict.expected.get(key)
        more = expected.again + len(expected.refusals) if expected is not None else 0
        return 1 + more + (key in self.repeated)

    async def check_all(self) -> AsyncIterator[str]:
        """Describe everything in answers, stores and command output that differs from a fault-free run."""
        await self.wait_for_probes()
        await self.level()
        providers = tuple(self.providers.values())
        self.collect_answers()
        files = {one.name: one.raw for block in self.blocks for one in block.sendings}
        for key in self.repeated:  # each message of a resent MT file is answered
            self.allow_repetitions([key], files.get(f"{key[1]}.fin", b"").count(b"{1:") or 1)
        common = (found for _, found in self._list_invariants(find_superseded_blocks(providers[0])))
        alarms = check_alarms(providers, self.own_alarms)
        for text in chain(*common, check_entry_counts(providers, self.times_sent), alarms):
            yield text
        trades: dict[str, tuple[str, object]] = {}
        for sp in self.providers:
            for trade in await self.run_json(sp, "trade", "list", "--limit", "1000000"):
                for own in ("broker_settlement", "investor_settlement"):  # only that firm's provider has it
                    trade.pop(own, None)
                known = trades.setdefault(trade["trade"], (sp, trade))
                if known[1] != trade:
                    yield f"{known[0]} and {sp} show the trade {trade['trade']} differently"
