"""Simulate a trade between a client and a counterparty in memory, recording each FIX message.

The simulation uses the client's mapping, the network's master data and rules, and the real matching. Nothing
is stored or sent.
"""

import datetime
import hashlib
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC
from zoneinfo import ZoneInfo

from adapters.format import Fields, NativeMessage
from canonical.answer import Answer, AnswerStatus, answers
from canonical.base import Canonical
from canonical.contracts import CONTRACTS, choose_trial_version
from canonical.contracts.state import Entry
from canonical.encoding import canonical_bytes
from canonical.message import Message, Role
from canonical.result import Receipt
from canonical.rules import Rules
from canonical.submission import Submission
from node.consortium.network.network_file import Network
from node.onboarding.fix_tools.clients import FixClient
from node.onboarding.fix_tools.sample_trade import SampleTrade
from node.onboarding.fix_tools.secrets import HIDDEN
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.terms.code_lookup import MasterDataIndex

_PAUSE = datetime.timedelta(seconds=20)
_OPENS = datetime.time(15, 40)


@dataclass(frozen=True)
class SimulatedMessage:
    """A raw FIX message in a simulated conversation. by_client: False if the node sent it."""

    by_client: bool
    raw: bytes


class TradeSimulator:
    """An in-memory simulation of one trade. Messages are matched at once, and both nodes agree."""

    def __init__(self, speaking: FixClient, client: Client, network: Network, deal: SampleTrade) -> None:
        self._speaking = speaking
        self._client = client
        self._deal = deal
        self._directory = MasterDataIndex(network)
        self._parser = MessageParser(self._directory)
        self._contract = choose_trial_version(network.first_contract)
        sides = deal.party(Role.BROKER).lei, deal.party(Role.INVESTOR).lei
        self._rules = network.first_rules.get(sides, Rules())
        self._calendars, self._markets = network.calendars, network.markets
        self._securities = network.security_terms
        self._now = datetime.datetime.combine(deal.day, _OPENS, ZoneInfo(network.time_zone))
        self._state: dict[str, Canonical | None] = {}
        self._position = 0
        self._sources: dict[str, tuple[str, dict[str, str]]] = {}  # by source: mapping, and echoed fields
        self._numbers = {True: 1, False: 1}
        self.spoken: list[SimulatedMessage] = []

    def logon(self) -> None:
        """Record the Logon messages of both engines."""
        body: Fields = {"98": "0", "108": str(self._speaking.heartbeat_seconds)}
        version = {"1137": "9"} if self._speaking.codec.begin_string.startswith("FIXT") else {}
        session = self._speaking.session
        secret = {"554": HIDDEN.decode()} if session and session.password_file else {}
        login = {**({"553": session.username} if session and session.username else {}), **secret}
        for by_client, proof in ((self._speaking.connects, login), (not self._speaking.connects, {})):
            self._put(NativeMessage("A", {**body, **version, **proof}), by_client=by_client)

    def send_from_client(self, decoded: NativeMessage) -> AnswerStatus | None:
        """Send a client's message and record the answers; return the last answer's status, if any."""
        raw = self._put(decoded, by_client=True)
        source = hashlib.sha256(raw).hexdigest()
        name = self._client.settings.reads[decoded.message]
        (back,) = self._client.decode(raw)
        last: AnswerStatus | None = None
        for item in self._parser.read(self._client, name, (back,), source, self._deal.other.lei):
            if isinstance(item, DirectReply):
                self._record_answers(self._client.answer(item.name, item.answer, item.echo))
                last = item.answer.status
            elif isinstance(item, ParsedSubmission):
                self._sources[source] = item.name, item.echo
                last = self._submit(item.submission)
        return last

    def send_from_counterparty(self, *messages: Message) -> AnswerStatus | None:
        """Submit the counterparty's canonical messages; return the status of the client's last answer."""
        source = hashlib.sha256(canonical_bytes(messages[0])).hexdigest()
        resolved = tuple(self._directory.resolve(message)[0] for message in messages)
        return self._submit(Submission(sender=self._deal.other.lei, source=source, messages=resolved))

    def _submit(self, submission: Submission) -> AnswerStatus | None:
        entry = Entry(
            self._position,
            submission,
            self._now,
            self._calendars,
            markets=self._markets,
            securities=self._securities,
        )
        decision = CONTRACTS[self._contract](self._state.get, entry, self._rules, self._contract)
        self._position += 1
        self._state |= decision.changes
        last: AnswerStatus | None = None
        is_foreign = submission.sender != self._deal.own.lei
        if is_foreign and any(isinstance(outcome, Receipt) for outcome in decision.outcomes):
            for message in submission.messages:
                self._record_answers(self._client.copy(message))
        for outcome in decision.outcomes:
            for answer in answers(outcome, self._deal.own.role):
                self._deliver_answer(answer)
                last = answer.status
        return last

    def _deliver_answer(self, answer: Answer) -> None:
        source = answer.to[0].raw
        if source in self._sources:
            name, echo = self._sources[source]
            self._record_answers(self._client.answer(name, answer, echo))
        elif answer.status is AnswerStatus.ALLEGED and self._client.alleged_with is not None:
            self._record_answers(self._client.answer(self._client.alleged_with, answer, {}))

    def _record_answers(self, written: Iterable[bytes]) -> None:
        for raw in written:
            (decoded,) = self._speaking.codec.decode(raw)
            self._put(decoded, by_client=False)

    def _put(self, decoded: NativeMessage, *, by_client: bool) -> bytes:
        """Encode and record a message, with its header and the simulated time."""
        codec, self._now = self._speaking.codec, self._now + _PAUSE
        time = f"{self._now.astimezone(UTC):%Y%m%d-%H:%M:%S}.000"
        header = self._speaking.header(self._numbers[by_client], time, by_client=by_client)
        self._numbers[by_client] += 1
        members = codec.dictionary.message(decoded.message).members
        times = [tag for tag in decoded.fields if tag in members and members[tag].type == "UTCTIMESTAMP"]
        fields = {**decoded.fields, **dict.fromkeys(times, time), **header}
        raw = codec.encode((NativeMessage(decoded.message, fields),))
        self.spoken.append(SimulatedMessage(by_client, raw))
        return raw
