"""The header of a message sent through another node is reconstructed from its canonical form."""

from collections.abc import Sequence
from typing import Any

import pytest
from scenes.messages.mapping_scene import GIVEN, SAMPLES, codec, mapping, read_with_mapping, sample

from adapters.format import NativeMessage
from adapters.mapping.base.paths import get_first, parse_path
from adapters.mapping.reconstruct import reconstruct_native
from canonical.as_stated import AsStated
from canonical.identifiers import Instrument, Link, LinkKind
from canonical.message import Kind, Message
from canonical.security import SecurityKind, SecurityTerms

CASES = sorted("/".join(case.parts[-3:]) for case in SAMPLES.glob("*/*/*"))
SOUND = [case for case in CASES if any(one.messages for one in read_with_mapping(*sample(case)))]
DATELESS = (Kind.CANCELLATION, Kind.CALCULATION_REQUEST)
SESSION = ("34", "115", "116")  # known only to the session: its number, and for whom a hub sends
OF_NAMED = ("75", "54", "48", "22", "755")
BROKERS = ["fix44/8", "fix44/AE", "fix44/AS", "fix44/AK", "fix44/P"]
INVESTORS = ["fix44/J", "fix44/AU", "fix44/AT", "delimited/allocations"]
INVESTORS += ["iso20022/setr.027", "iso20022/setr.029", "iso20022/setr.030"]
MT_BROKERS = ["mt/MT513", "mt/MT515", "mt/MT509.broker"]
MT_INVESTORS = ["mt/MT514", "mt/MT517", "mt/MT509.manager"]
MAINFRAMES = ["fixed_width/allocations"]
OWN_JSON, OWN_XML = ["json/trades"], ["xml/trades"]
SIDES = (BROKERS, INVESTORS, MT_BROKERS, MT_INVESTORS, MAINFRAMES, OWN_JSON, OWN_XML)
# Some messages have several spellings of a value, and the canonical form does not show which was used.
ALIKE = [
    {"fix44/8", "fix44/AE"},
    {"fix44/AE", "fix44/AS"},
    {"fix44/AE", "fix44/AS", "fix44/AK"},
    {"fix44/AU", "fix44/AT"},  # refusals
    {"fix44/J", "delimited/allocations"},
    {"fix44/J", "iso20022/setr.027"},  # splits without a reference of the block
    {"fix44/J", "delimited/allocations", "iso20022/setr.027"},  # all three can state an order format
    {"fix44/J", "delimited/allocations", "iso20022/setr.029"},  # cancellations
    {"fix44/J", "delimited/allocations", "iso20022/setr.030"},  # requests
    {"mt/MT513", "mt/MT515"},  # cancellations
    {"mt/MT517", "mt/MT509.manager"},  # affirmations
]


def messages_of(case: str) -> list[tuple[Message, ...]]:
    return [one.messages for one in read_with_mapping(*sample(case)) if one.messages]


def comes_alone(name: str) -> bool:
    """Whether a native message says all by itself, as FIX does unless it says otherwise."""
    rule = mapping(name).parts
    return rule is None or bool(rule.last)


def at(decoded: NativeMessage, place: str) -> Any:
    return get_first(decoded.fields, parse_path(place))


@pytest.mark.parametrize("case", SOUND)
def test_head_is_made_again(case: str) -> None:
    """An answer finds in it what it repeats, as it stood in the client's own message."""
    name, raw = sample(case)
    decoded = codec(name).decode(raw)  # parts of one trade are read together: the first is its head
    heads = decoded if comes_alone(name) else decoded[:1]
    for number, messages in enumerate(messages_of(case)):
        head = reconstruct_native(mapping(name), messages, GIVEN)
        assert head is not None
        assert head.message == mapping(name).message
        for place in mapping(name).echo:
            if head.message == "8" and place in ("19", "20", "150", "32", "60", "75"):
                continue  # no answer repeats it: intake reads from it what a report is about
            # Neither a cancellation nor a request says anything of the date or the report of what it names.
            unsaid = place in SESSION or (place in OF_NAMED and messages[0].kind in DATELESS)
            assert at(head, place) == (None if unsaid else at(heads[number], place))


@pytest.mark.heavy
@pytest.mark.parametrize("case", SOUND)
def test_no_mapping_that_cannot_have_read_it_is_taken(case: str) -> None:
    """A client is answered in the words of the message that it sent, or of one that says the very same."""
    own = case.rpartition("/")[0]
    side = next(names for names in SIDES if own in names)
    for messages in messages_of(case):
        fitting = {name for name in side if reconstruct_native(mapping(name), messages, GIVEN) is not None}
        assert own in fitting
        assert fitting == {own} or fitting in ALIKE


def changed(messages: Sequence[Message], **changes: Any) -> list[Message]:
    return [message.model_copy(update=changes) for message in messages]


@pytest.mark.parametrize(
    "completed",
    [
        {"venue": None, "listing_market": "XTKS"},
        {"per_piece": True},
        {"security_terms": SecurityTerms(isin="JP3633400001", kind=SecurityKind.SHARE)},
    ],
)
def test_terms_that_the_node_completes_do_not_matter(completed) -> None:
    """Otherwise a second provider would not answer what the first has carried."""
    [messages] = messages_of("fix44/AS/two-funds")
    terms = messages[0].terms.model_copy(update=completed)
    assert reconstruct_native(mapping("fix44/AS"), changed(messages, terms=terms), GIVEN) is not None


def test_the_symbol_that_is_kept_for_copies_does_not_matter() -> None:
    [messages] = messages_of("fix44/AS/two-funds")
    stated = changed(messages, as_stated=AsStated(symbol="TM"))
    assert reconstruct_native(mapping("fix44/AS"), stated, GIVEN) is not None


def test_names_of_the_ledger_do_not_matter() -> None:
    """The ledger names a security by both of its codes, whatever the client called it."""
    [messages] = messages_of("fix44/AS/two-funds")
    terms: Any = messages[0]
    both = terms.terms.model_copy(update={"instrument": Instrument(isin="JP3633400001", japan_code="7203")})
    assert reconstruct_native(mapping("fix44/AS"), changed(messages, terms=both), GIVEN) is not None


def test_replacement_is_distinguished_from_a_new_message() -> None:
    """The header has the original's codes, so a correction stays a correction."""
    [new] = messages_of("fix44/J/preliminary")
    [correction] = messages_of("fix44/J/replacement")
    heads = [reconstruct_native(mapping("fix44/J"), messages, GIVEN) for messages in (new, correction)]
    assert [at(head, "71") for head in heads if head is not None] == ["0", "1"]
    assert [at(head, "72") for head in heads if head is not None] == [None, correction[0].replaces]


@pytest.mark.parametrize(
    "changes",
    [
        {"links": (Link(kind=LinkKind.EXECUTION, value="E1"),)},
        {"links": (Link(kind=LinkKind.COMMON, value="C1"), Link(kind=LinkKind.COMMON, value="C2"))},
    ],
)
def test_message_that_the_mapping_cannot_have_read_is_not_reconstructed(changes: dict[str, Any]) -> None:
    """A reference that has no field in the client's message was read from another one."""
    [messages] = messages_of("fix44/AS/two-funds")
    assert reconstruct_native(mapping("fix44/AS"), changed(messages, **changes), GIVEN) is None


def test_one_confirmation_for_two_funds_is_no_message_per_fund() -> None:
    [messages] = messages_of("fix44/AS/two-funds")
    assert reconstruct_native(mapping("fix44/AK"), messages[1:], GIVEN) is None


def test_repeated_canonical_message_is_no_native_message() -> None:
    [messages] = messages_of("fix44/J/preliminary")
    assert reconstruct_native(mapping("fix44/J"), [*messages, *messages], GIVEN) is None


def test_affirmation_is_known_by_its_bytes() -> None:
    """An affirmation has no reference but the digest of its raw bytes."""
    [messages] = messages_of("fix44/AU/affirmed")
    assert reconstruct_native(mapping("fix44/AU"), messages, {**GIVEN, "@raw": "d" * 64}) is None


def test_every_reading_mapping_has_a_sample() -> None:
    """A mapping that is added must be able to answer what came in elsewhere, too."""
    assert {case.rpartition("/")[0] for case in SOUND} == {name for side in SIDES for name in side}
