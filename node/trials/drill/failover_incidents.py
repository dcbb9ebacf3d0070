"""The trouble that is open at each takeover of the failover drill: a link that is down, and objections."""

import json
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, Final

from canonical.answer_status import AnswerStatus
from node.trials.demo import json_messages
from node.trials.demo.clients import DemoFolderClient
from node.trials.demo.custodians import custodian_of, list_instruction_files, parse_instructions
from node.trials.demo.ledger_view import query_store
from node.trials.demo.market import BROKER, MANAGER_A
from node.trials.demo.providers import DemoProvider
from node.trials.drill.invariants import read_alarms
from node.trials.drill.network import DrillNetwork
from node.trials.drill.trade_lifecycle import (
    DESKS,
    DrillTrade,
    draw_trade,
    encode_confirmation,
    encode_message,
)

CUSTODIAN: Final = custodian_of(MANAGER_A).client
IN_DOUBT: Final = "in doubt/"
"""The start of the alarms about inherited instructions that an objection keeps back."""


class FailoverIncidents:
    """Takes asset manager A's custodian offline, and has that firm object to agreed trades.

    front: the member as its clients see it.
    """

    def __init__(self, stage: DrillNetwork, front: DemoProvider, seed: int) -> None:
        self._stage, self._front = stage, front
        self._random = Random(seed)  # noqa: S311 - reproducible test data
        self._broker, self._manager = (DemoFolderClient(desk, front) for desk in DESKS)
        self._folder: Path = front.client_folder(CUSTODIAN, "out")
        self._away = self._folder.with_name("away")
        self._trades = list[DrillTrade]()

    def cut_link(self) -> None:
        """Take the custodian's folder away, as when its share is not mounted."""
        self._folder.rename(self._away)
        self._stage.account.tell(f"the link of {CUSTODIAN} is down")

    async def restore_link(self) -> None:
        """Put the custodian's folder back, once the member has answered every objection."""
        for trade in self._trades:
            is_answered = partial(self._list_answers, f"X{trade.number}")
            await self._stage.wait_for(is_answered, "the objections are answered")
        self._away.rename(self._folder)
        self._stage.account.tell(f"the link of {CUSTODIAN} is back")

    async def agree_trade(self) -> None:
        """Have both firms agree a trade, whose instruction then waits for the link."""
        self._trades.append(trade := draw_trade(len(self._trades), self._random))
        name = f"I{trade.number}"
        await self._manager.send_file(name, json_messages.encode_block(name, trade.figures))
        await self._broker.send_file(trade.waits, encode_confirmation(trade.waits, trade.figures))

        def is_agreed() -> bool:
            return any(one["status"] == AnswerStatus.MATCHED for one in self._list_answers(name))

        await self._stage.wait_for(is_agreed, f"{name} is agreed")

    async def object_to_trade(self) -> None:
        """Have the asset manager reject the broker's confirmation of the last agreed trade."""
        trade = self._trades[-1]
        name = f"X{trade.number}"
        objection = {"kind": "affirmation", "reference": name, "answers": trade.waits, "affirmed": False}
        await self._manager.send_file(name, encode_message(objection | {"broker": {"lei": BROKER.lei}}))
        self._stage.account.tell(f"{MANAGER_A.client} objects to {trade.waits}")

    def _list_answers(self, reference: str) -> list[dict[str, Any]]:
        answers = (json.loads(one.raw) for one in self._manager.list_answers())
        return [one for one in answers if any(to["reference"] == reference for to in one.get("to", ()))]

    def has_link_alarm(self, host: DemoProvider) -> bool:
        """Return whether a host reports the custodian's link as down."""
        return any(key.startswith("link/") and CUSTODIAN in text for key, text in read_alarms(host).items())

    def check_objections(self) -> Iterator[str]:
        """Describe each trade with an objection that the custodian has got."""
        files = list_instruction_files(MANAGER_A, self._front)
        instructed = {one.net for one in parse_instructions(MANAGER_A, files)}
        for trade in self._trades:
            if trade.figures.shares[0].net in instructed:
                yield f"{CUSTODIAN} has got the instruction for {trade.waits}"

    def check_doubts(self, host: DemoProvider) -> Iterator[str]:
        """Describe each delivery in doubt, except the instructions of trades with an objection."""
        disputed = {
            one.get("trade") for trade in self._trades for one in self._list_answers(f"I{trade.number}")
        }
        for key in (one for one in read_alarms(host) if one.startswith(IN_DOUBT)):
            query = "SELECT trade FROM instruction WHERE reference = ?"
            if not any(trade in disputed for (trade,) in query_store(host, query, key.rpartition("/")[2])):
                yield f"{host.sp} has the alarm {key}, but no firm has objected to that trade"
