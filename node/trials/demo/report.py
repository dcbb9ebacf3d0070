"""The data model of the demo's final report, and its construction."""

from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import date
from itertools import chain
from pathlib import Path

from pydantic import BaseModel, ConfigDict

from node.trials.demo import csv_messages
from node.trials.demo.answers import MISMATCHED, REFUSED, ParsedAnswer
from node.trials.demo.custodians import (
    INSTRUCTING,
    DemoInstruction,
    check_instructions,
    check_stated_values,
    count_expected_instructions,
    list_instruction_files,
    parse_instructions,
)
from node.trials.demo.dates import TradeDates
from node.trials.demo.figures import BLOCK
from node.trials.demo.guest import GUEST
from node.trials.demo.ledger_view import read_node_head
from node.trials.demo.market import BROKER, EXTRA_MANAGERS, MANAGER_A, MANAGER_C, MANAGERS, DemoFirm
from node.trials.demo.runner import Demo
from node.trials.demo.scenario import ScenarioBlock
from node.trials.demo.secrecy import foreign_words, locate_words, search_files

FORMATS = {
    "broker": "FIX 4.4",
    "manager-a": "CSV, CP932",
    "manager-b": "ISO 20022",
    "manager-c": "FIX 4.4",
    "manager-d": "SWIFT MT",
    "manager-e": "fixed width, over SFTP",
    "manager-f": "JSON, over MQTT",
    "trust-bank": "ISO 20022, listens",
}


class ReportPart(BaseModel):
    """Base class of the immutable models in the reports of the demo and the drills."""

    model_config = ConfigDict(frozen=True)


class StoryCount(ReportPart):
    """The number of demo blocks with one story, such as "matched". as_expected: those answered right."""

    story: str
    blocks: int
    as_expected: int
    details: dict[str, int]


class FieldCount(ReportPart):
    """How often one field mismatched in the demo, in blocks and funds, with one reported example."""

    field: str
    times: int
    example: str


class DemoRejection(ReportPart):
    """A rejection of a demo message, as reported to the client that sent it."""

    client: str
    format: str
    reference: str
    problems: tuple[str, ...]


class ClientCount(ReportPart):
    """A demo client's answers counted by status. where: their paths. example: one, on one line."""

    client: str
    name: str
    format: str
    provider: str
    answers: dict[str, int]
    copies: int
    where: tuple[str, ...]
    example: str


class NodeHead(ReportPart):
    """How far a demo node has applied the ledger. chain: a digest of all entries."""

    provider: str
    blocks: int
    entries: int
    chain: str


class PlaintextSearch(ReportPart):
    """The result of searching a provider's disk for plaintext of relationships it is not party to.

    words: how many were sought. found: in this node's files. found_at_party: at a node that may read them.
    files: for each word that was found, the files that have it, beginning with the provider's folder.
    """

    provider: str
    relationships: tuple[str, ...]
    words: int
    found: tuple[str, ...]
    party: str
    found_at_party: int
    files: dict[str, tuple[str, ...]]

    @property
    def is_blind(self) -> bool:
        """Whether the search finds none of its words where they are. A short day may give it none to seek."""
        return bool(self.words) and not self.found_at_party


class DemoDurations(ReportPart):
    """The seconds that the demo spent starting, playing the scenario and checking the results."""

    start: float
    play: float
    check: float


class DemoReport(ReportPart):
    """The full report of a demo run. as_expected: nothing deviates from the scenario.

    duplicates_refused: messages sent twice and counted once. instructions: received by custodians.
    instruments: the trades that are not in Japanese shares. blocks, messages_sent, stories, mismatched: of
    the latest day, `trade_date`. The other counts include the earlier days.
    """

    as_expected: bool
    blocks: int
    trade_date: date
    earlier_days: int
    earlier_blocks: int
    seed: int
    messages_sent: int
    answers: int
    instructions: int
    instruments: tuple[str, ...]
    guest_trades: int
    duplicates_refused: int
    stories: tuple[StoryCount, ...]
    mismatched: tuple[FieldCount, ...]
    refused: tuple[DemoRejection, ...]
    clients: tuple[ClientCount, ...]
    heads: tuple[NodeHead, ...]
    secrecy: tuple[PlaintextSearch, ...]
    deviations: tuple[str, ...]
    seconds: DemoDurations
    folder: str | None


def build_report(
    demo: Demo, seed: int, days: Sequence[TradeDates], seconds: DemoDurations, kept: Path | None
) -> DemoReport:
    """Build the report of a demo that has become idle and is still running."""
    instructed = Counter(chain.from_iterable(_instructed(demo)))
    due = count_expected_instructions(demo.scenario.all_blocks)
    deviations = [*demo.deviations(), *check_instructions(due, instructed), *_check_instruments(demo)]
    secrecy = tuple(_secrecy(demo))
    refused = tuple(_refusals(demo))
    return DemoReport(
        as_expected=not deviations and all(not one.found and not one.is_blind for one in secrecy),
        blocks=len(demo.scenario.blocks),
        trade_date=days[-1].traded,
        earlier_days=len(days) - 1,
        earlier_blocks=len(demo.scenario.earlier),
        seed=seed,
        messages_sent=demo.sent,
        answers=demo.answers,
        instructions=instructed.total(),
        instruments=tuple(
            one.detail for one in demo.scenario.blocks if one.payment and one.client != GUEST.client
        ),
        guest_trades=sum(one.client == GUEST.client for one in demo.scenario.blocks),
        duplicates_refused=sum(e.again for block in demo.scenario.blocks for e in block.expected),
        stories=tuple(_stories(demo)),
        mismatched=tuple(_fields(demo)),
        refused=refused,
        clients=tuple(_client(demo, firm, kept) for firm in demo.firms),
        heads=tuple(_head(demo, sp) for sp in demo.providers),
        secrecy=secrecy,
        deviations=tuple(deviations),
        seconds=seconds,
        folder=str(kept) if kept is not None else None,
    )


def _instructed(demo: Demo) -> Iterator[Iterator[DemoInstruction]]:
    for firm in INSTRUCTING:
        yield parse_instructions(firm, list_instruction_files(firm, demo.providers[firm.sp]))


def _check_instruments(demo: Demo) -> Iterator[str]:
    payments = [block.payment for block in demo.scenario.blocks if block.payment is not None]
    for firm in (BROKER, MANAGER_C):
        yield from check_stated_values(firm, payments, list_instruction_files(firm, demo.providers[firm.sp]))


def _stories(demo: Demo) -> Iterator[StoryCount]:
    wrong = demo.verdict.deviations().keys()
    by_story: dict[str, list[ScenarioBlock]] = {}
    for block in demo.scenario.blocks:
        by_story.setdefault(block.story, []).append(block)
    for story, blocks in sorted(by_story.items(), key=lambda item: -len(item[1])):
        good = [b for b in blocks if not any((e.client, e.reference) in wrong for e in b.expected)]
        details = Counter(block.detail for block in blocks)
        yield StoryCount(story=story, blocks=len(blocks), as_expected=len(good), details=dict(details))


def _fields(demo: Demo) -> Iterator[FieldCount]:
    """Count the mismatched fields, once per trade and fund although both sides are notified."""
    places_by_name: dict[str, set[tuple[str, str]]] = {}
    examples: dict[str, str] = {}
    earlier = {one.reference for block in demo.scenario.earlier for one in block.expected}
    for client, answer in _all_received_answers(demo):
        if answer.status == MISMATCHED and client != BROKER.client and answer.reference not in earlier:
            for (scope, name), (ours, theirs) in answer.differences.items():
                places_by_name.setdefault(name, set()).add((answer.reference, scope))
                text = f"{answer.reference} {scope or 'block'}: broker {ours}, asset manager {theirs}"
                if name not in examples or scope != BLOCK:
                    examples[name] = text
    for name, places in sorted(places_by_name.items(), key=lambda item: (-len(item[1]), item[0])):
        yield FieldCount(field=name, times=len(places), example=examples[name])


def _refusals(demo: Demo) -> Iterator[DemoRejection]:
    for client, answer in _all_received_answers(demo):
        if answer.status == REFUSED:
            yield DemoRejection(
                client=client,
                format=FORMATS[client],
                reference=answer.reference,
                problems=answer.problems,
            )


def _client(demo: Demo, firm: DemoFirm, kept: Path | None) -> ClientCount:
    return ClientCount(
        client=firm.client,
        name=firm.name,
        format=FORMATS[firm.client],
        provider=firm.sp,
        answers=dict(
            Counter(answer.status for client, answer in _all_received_answers(demo) if client == firm.client)
        ),
        copies=demo.verdict.copies[firm.client],
        where=tuple(str(path) for path in demo.clients[firm.client].answers) if kept is not None else (),
        example=_example(demo, firm),
    )


def _example(demo: Demo, firm: DemoFirm) -> str:
    """Return a raw answer on one line, preferably a mismatch; FIX fields are separated by "|"."""
    answers = [answer for client, answer in _all_received_answers(demo) if client == firm.client]
    answers.sort(key=lambda answer: answer.status != MISMATCHED)
    raw = next(
        (n.raw for n in demo.clients[firm.client].list_answers() if answers and n.id == answers[0].id), b""
    )
    text = raw.decode(csv_messages.ENCODING if firm is MANAGER_A else "utf-8", "backslashreplace")
    return " ".join(text.replace("\x01", "|").split())


def _head(demo: Demo, sp: str) -> NodeHead:
    head = read_node_head(demo.providers[sp])
    return NodeHead(provider=sp, blocks=head.sequence, entries=head.size, chain=head.root)


def _secrecy(demo: Demo) -> Iterator[PlaintextSearch]:
    """Search each provider's disk for plaintext, except the broker's, which is party to all trades."""
    words = {sp: foreign_words(demo.scenario, sp) for sp in demo.providers if sp != BROKER.sp}
    at_party = search_files(demo.providers[BROKER.sp].data, set().union(*words.values()))
    for sp, foreign in words.items():
        folder = demo.providers[sp].folder
        found = locate_words(folder, foreign)
        yield PlaintextSearch(
            provider=sp,
            relationships=tuple(
                f"{BROKER.client} and {m.client}" for m in (*MANAGERS, *EXTRA_MANAGERS) if m.sp != sp
            ),
            words=len(foreign),
            found=tuple(sorted(found)),
            party=BROKER.sp,
            found_at_party=len(at_party & foreign),
            files={word: tuple(str(one.relative_to(folder.parent)) for one in found[word]) for word in found},
        )


def _all_received_answers(demo: Demo) -> Iterator[tuple[str, ParsedAnswer]]:
    for (client, _), answers in demo.verdict.answers.items():
        for answer in answers:
            yield client, answer
