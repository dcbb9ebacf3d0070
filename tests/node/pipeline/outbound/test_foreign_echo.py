"""An institution that sends through one SP gets byte-identical answers from another."""

import hashlib
import re
from datetime import datetime, tzinfo

import pytest
from scenes.messages.mapping_scene import SAMPLES, fix_bytes, read_with_mapping, sample
from scenes.nodes.network_setup import BROKER, INVESTOR, client, network

import node.pipeline.clients.client
from canonical.answer import Answer, AnswerStatus, Finality, FundAnswer
from canonical.encoding import canonical_bytes
from canonical.finality import with_finality
from canonical.identifiers import FundAccount
from canonical.message import Kind
from canonical.problems import Problem, Rule
from canonical.result import Difference, Source, Status
from canonical.submission import SUBMISSION, Submission, read_submission
from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission, UnresolvedMessage
from node.pipeline.publishing.outbox import OwnSubmissionCache
from node.pipeline.terms.code_lookup import MasterDataIndex

# The samples' own codes, as those of the scene.
CODES = {
    b"12410": b"19999",
    b"48=130A|22=8": b"48=JP3633400001|22=4",
    b"448=19999|447=D|452=1": b"448=BRKAJPJT|447=B|452=1",
    b"448=MGR|447=D|452=9": b"448=ASMGJPJT|447=B|452=9",
    b"|1=MGR|": b"|453=1|448=ASMGJPJT|447=B|452=9|",
    b"661=5": b"661=99",
}
READS = ("8", "AE", "AS", "AK", "P")
HEADER = {"49", "56", "34", "52"}  # the engine writes it
CASES = sorted("/".join(case.parts[-3:]) for case in SAMPLES.glob("*/*/*"))
SOUND = [case for case in CASES if any(one.messages for one in read_with_mapping(*sample(case)))]
FIGURES = Difference(field="net", broker="1", investor="2")


def client_for(case: str, provider_bic: str = "YKJOJPJT") -> Client:
    """The client that sends such samples, as an SP has it.

    A broker that sends AE sends no AS here: where it does, its AE is taken for one, see below.
    """
    dialect, name, _ = case.split("/")
    if dialect == "mt":
        return Client(_on_mt(name), network(), provider_bic)
    if dialect in ("json", "xml"):
        return Client(client(dialect), network(), provider_bic)
    if dialect == "fixed_width":
        of_rows = client("investor", format=dialect, mappings=dialect, copies={})
        return Client(of_rows, network(), provider_bic)
    named = {"delimited": "investor", "iso20022": "iso"}.get(
        dialect, "fix" if name in ("J", "AU", "AT") else "broker"
    )
    reads = {native: native for native in READS if (native, name) != ("AS", "AE")}
    changes = {"reads": reads} if named == "broker" else {}
    return Client(client(named, **changes), network(), provider_bic)


def _on_mt(name: str) -> ClientSettings:
    """The client on SWIFT MT that sends such messages: a broker's or an asset manager's."""
    reads = {"MT513": "MT513", "MT515": "MT515", "MT509": "MT509.broker"}
    named = "broker" if name in reads.values() else "fix"
    if named == "fix":
        reads = {"MT514": "MT514", "MT517": "MT517", "MT509": "MT509.manager"}
    return client(named, format="swift_mt", mappings="mt", reads=reads, copies={})


def readies(case: str) -> list[ParsedSubmission]:
    """Parse a sample's raw bytes as the SP that received them does."""
    [file] = (SAMPLES / case).glob("message.*")
    raw = file.read_bytes()
    for old, new in CODES.items():
        raw = raw.replace(old, new)
    raw = fix_bytes(raw.decode()) if file.suffix == ".fix" else raw
    one, parser = client_for(case), MessageParser(MasterDataIndex(network()))
    items = parser.items(one, hashlib.sha256(raw).hexdigest(), raw)
    waiting = [item for item in items if isinstance(item, UnresolvedMessage)]
    if waiting:  # for its other parts, or for who it answers
        first, parts = waiting[0], [item.decoded for item in waiting]
        others = {
            "P": INVESTOR,
            "MT509.broker": INVESTOR,
        }  # what answers an investor's message; else a broker's
        mapping = one.mapping(first.name)
        other = others.get(first.name, BROKER) if mapping.looks_up or mapping.looks_up_own else None
        items = list(parser.read(one, first.name, parts, first.source, other))
    return [item for item in items if isinstance(item, ParsedSubmission)]


def foreign(ready: ParsedSubmission) -> Submission:
    """Return the submission as another SP reads it from the ledger."""
    return SUBMISSION.validate_json(canonical_bytes(ready.submission))


def answers(submission: Submission) -> list[Answer]:
    """One of each status and finality."""
    plain = [answer(submission, status) for status in AnswerStatus]
    return [with_finality(each, finality) for each in plain for finality in Finality]


def answer(submission: Submission, status: AnswerStatus) -> Answer:
    author = network().by_lei[submission.sender].role
    said = [(message.kind, message.reference) for message in submission.messages]
    account = FundAccount(code="F1")
    problem = Problem(field="x", rule=Rule.SUM, text="mend it")
    return Answer(
        id=f"{'0' * 32}-0",
        outcome="0" * 32,
        to=tuple(Source(author=author, kind=k, reference=r, raw=submission.source) for k, r in said),
        status=status,
        trade="T1",
        reason="net",
        differences=(FIGURES,) if status is AnswerStatus.MISMATCHED else (),
        funds=(FundAnswer(account=account, status=Status.MISMATCHED, reason="net", differences=(FIGURES,)),),
        problems=(problem,) if status is AnswerStatus.REFUSED else (),
        text="so it stands",
    )


UNSAID = {
    Kind.CANCELLATION: rb"(?<=\x01)(48|22|54)=[^\x01]*\x01",  # what was traded
    Kind.CALCULATION_REQUEST: rb"(?<=\x01)379=[^\x01]*\x01",  # by which report the calculation came
}
"""What a canonical message does not say, so that only the SP that has carried it can repeat it."""


def one_moment(zone: tzinfo) -> datetime:
    """Both SPs answer at one moment."""
    return datetime(2026, 11, 20, 15, 31, 2, tzinfo=zone)


def comparable(raw: bytes) -> bytes:
    """Without what is one SP's own: numbers of its session, with what counts their digits, and its BIC."""
    if raw.startswith(b"8=FIX"):
        return re.sub(rb"\x01(?:45|9|10)=[0-9]+(?=\x01)", b"", raw)
    return raw.replace(b"<BICFI>SPTWJPJT<", b"<BICFI>YKJOJPJT<").replace(b"F01SPTWJPJT", b"F01YKJOJPJT")


@pytest.mark.heavy
@pytest.mark.parametrize("case", SOUND)
def test_answers_are_the_same_at_another_sp(case: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The sender's system gets the answer that it expects, whichever SP carried its message."""
    monkeypatch.setattr(node.pipeline.clients.client, "current_time", one_moment)
    here, there = client_for(case), client_for(case, "SPTWJPJT")
    done = readies(case)
    assert done
    for ready in done:
        submission = foreign(ready)
        found = there.foreign_echo(submission, cancelled(submission, case))
        assert found is not None
        name, echo = found
        assert name == ready.name
        for each in answers(submission):
            expected = here.answer(ready.name, each, ready.echo)
            told = there.answer(name, each, echo)
            if unsaid := UNSAID.get(submission.messages[0].kind):
                told, expected = ([re.sub(unsaid, b"", one) for one in side] for side in (told, expected))
            assert [*map(comparable, told)] == [*map(comparable, expected)]


def cancelled(submission: Submission, case: str) -> Submission | None:
    """Return the sample of the new message that a cancellation sample cancels, if its answer needs one."""
    dialect, name, _ = case.split("/")
    new = {
        "AK": "confirmation",
        "AS": "two-funds",
        "AE": "trade",
        "8": "filled",
        "MT515": "confirmation",
    }.get(name)
    if submission.messages[0].kind is not Kind.CANCELLATION or new is None:
        return None
    return foreign(readies(f"{dialect}/{name}/{new}")[0])


def test_cancellation_is_answered_like_what_it_cancels() -> None:
    """A cancellation alone may be that of a report or of a confirmation: the one that it names decides."""
    [ready] = readies("fix44/AK/cancellation")
    [confirmation] = readies("fix44/AK/confirmation")
    one = client_for("fix44/AK/cancellation")
    with_it = one.foreign_echo(foreign(ready), foreign(confirmation))
    without = one.foreign_echo(foreign(ready))
    assert with_it is not None
    assert with_it[0] == "AK"
    assert without is not None
    assert without[0] == "AS"


def test_trade_report_is_answered_like_an_allocation_report() -> None:
    """Where a broker sends both, and both say the same: better an answer in like words than none."""
    [ready] = readies("fix44/AE/trade")
    found = client_for("fix44/AS/two-funds").foreign_echo(foreign(ready))
    assert found is not None
    assert found[0] == "AS"


@pytest.mark.parametrize(
    ("said", "instead"),
    [("73=1|11=O1|", "73=2|11=O1|11=O2|"), ("136=1|137=5691|139=9|", "136=2|137=5000|139=9|137=691|139=9|")],
)
def test_a_message_with_repeating_groups_is_answered(said: str, instead: str) -> None:
    """Several orders or taxes in one message keep no other SP from answering it."""
    case = "fix44/AK/confirmation"
    text = (SAMPLES / case / "message.fix").read_text("utf-8")
    assert said in text
    one, raw = client_for(case), fix_bytes(text.replace(said, instead))
    [ready] = MessageParser(MasterDataIndex(network())).items(one, hashlib.sha256(raw).hexdigest(), raw)
    assert isinstance(ready, ParsedSubmission)
    found = one.foreign_echo(foreign(ready))
    assert found is not None
    assert found[0] == "AK"


def test_refusal_names_no_message_of_a_session_that_did_not_carry_it() -> None:
    """A reject for what came elsewhere has the number of no message, and the reference of the right one."""
    [ready] = readies("fix44/8/filled")
    one = client_for("fix44/8/filled")
    found = one.foreign_echo(foreign(ready))
    assert found is not None
    name, echo = found
    [raw] = one.answer(name, answer(foreign(ready), AnswerStatus.REFUSED), echo)
    assert b"\x0135=j\x01" in raw
    assert b"\x0145=0\x01" in raw
    assert b"\x01379=E1\x01" in raw
    assert {problem.field for problem in one.decode(raw)[0].problems} <= HEADER


def test_client_that_sends_no_such_thing_is_not_answered() -> None:
    """A client gets no answer to a message that its institution sent in a format foreign to the client."""
    [block] = readies("iso20022/setr.027/block-and-two-funds")
    assert client_for("delimited/allocations/two-funds").foreign_echo(foreign(block)) is None
    assert client_for("fix44/AS/two-funds").foreign_echo(foreign(block)) is None
    assert foreign(block).sender == INVESTOR


@pytest.mark.parametrize("case", SOUND)
def test_a_nodes_cached_submission_equals_the_one_that_others_read(case: str):
    """A node does not parse its own submissions again, so a difference would make two nodes disagree."""
    own = OwnSubmissionCache()
    for ready in readies(case):
        own.add(ready.plaintext, ready.submission, ready.digests)
        assert repr(own.take(ready.plaintext)) == repr(read_submission(ready.plaintext))
        assert own.take(ready.plaintext) is None
