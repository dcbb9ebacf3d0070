"""Clients on SWIFT MT get messages that are valid by the standard, and errors with its codes."""

import json
import re
from pathlib import Path

import pytest
from scenes.messages.format_round_trips import confirmation_of
from scenes.messages.golden_mappings import WRITE
from scenes.messages.mapping_scene import TESTS, codec, mapping, read_with_mapping
from scenes.messages.swift_mt_checker import faults

from adapters.formats.swift_mt.settings import SwiftMtSettings
from adapters.mapping.converters.short_references import make_alias
from adapters.mapping.losses import find_losses
from adapters.mapping.mapping import write_native
from canonical.answer import Answer
from canonical.base import Canonical
from canonical.message import MESSAGE
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX
from node.onboarding.mapping_tools.examples import EXAMPLE_CONTEXT

UUID = "0d5bd6c5-4f0c-4f4a-9b5e-5d1c2f3a4b6c"
ANSWERS = ("MT509", "MT509.fund", "MT509.affirmation")
COPIES = {
    "execution_notice": ["MT513"],
    "allocation_instruction": ["MT514"],
    "confirmation": ["MT515", "MT518"],
    "investor_calculation": ["MT518"],
}
SOUND = {"MT513": "notice", "MT514": "two-funds", "MT515": "confirmation"}  # samples without a fault
OBJECTS = {file.read_bytes(): file for case in WRITE for file in case.glob("object.json")}


def objects() -> list[tuple[str, Canonical, Path]]:
    """Every object that any format has a golden case for, with each MT mapping that can write it."""
    found: list[tuple[str, Canonical, Path]] = []
    for told, file in OBJECTS.items():
        document = json.loads(told)
        if "status" in document:
            found += [(name, Answer.model_validate_json(told), file) for name in ANSWERS]
        elif document["kind"] in COPIES:
            for role, bic in (("broker", "BRKAJPJT"), ("investor", "ASMGJPJT")):
                document[role].setdefault("bic", bic)  # as the node has it from the master data
            message = MESSAGE.validate_json(json.dumps(document))
            found += [(name, message, file) for name in COPIES[document["kind"]]]
    return found


@pytest.mark.parametrize("chosen", ["", "Y"])
@pytest.mark.parametrize("name", [*ANSWERS, "MT513", "MT514", "MT515", "MT518"])
def test_every_object_is_written_as_valid_messages(name: str, chosen: str) -> None:
    """Judged by the standard alone, not by our tables. chosen: what a client's file may choose."""
    judged = 0
    choices = dict.fromkeys(SwiftMtSettings().choices, chosen)
    beside = {**EXAMPLE_CONTEXT, "@client": {**EXAMPLE_CONTEXT["@client"], **choices}}
    for _, value, file in (each for each in objects() if each[0] == name):
        for message in write_native(mapping(f"mt/{name}"), value, beside):
            assert faults(codec(f"mt/{name}").encode([message])) == [], file
            judged += 1
    assert judged


@pytest.mark.parametrize(
    ("old", "new", "field", "code"),
    [
        ("JPY56941300,", "JPY56,941,300", "SETDET/AMT[4]/19SETT/amount", "T43"),
        ("98A::SETT//20261124", "98A::SETT//20261131", "CONFDET/98SETT/date", "T50"),
        ("23G:NEWM", "23G:CANC", "GENL/LINK/20PREV/reference", "E08"),
    ],
)
def test_a_fault_is_reported_once_by_the_code_of_the_standard(
    old: str, new: str, field: str, code: str
) -> None:
    """And nothing that follows from it."""
    raw = (TESTS / "golden/swift_mt/confirmation_of_a_fund/message.fin").read_bytes()
    [read] = read_with_mapping("mt/MT515", raw.replace(old.encode(), new.encode()))
    assert [(problem.field, problem.text[: len(code)]) for problem in read.problems] == [(field, code)]


@pytest.mark.parametrize("chosen", ["", "Y"])
def test_a_long_reference_is_never_cut(chosen: str) -> None:
    """An alias replaces it, with the whole reference beside that if the client's file says so.

    Nobody knows an alias of what is no message: such a reference is left out, which a trace shows.
    """
    trade = json.loads((TESTS / "golden/faces/two-funds/trade.json").read_bytes())
    document = confirmation_of({**trade, "funds": trade["funds"][:1]}).model_dump(mode="json")
    document |= {"reference": UUID, "links": [{"kind": "common", "value": UUID}]}
    confirmation = MESSAGE.validate_json(json.dumps(document))
    beside = {**EXAMPLE_CONTEXT, "@client": {**EXAMPLE_CONTEXT["@client"], "whole_references": chosen}}
    raw = codec("mt/MT515").encode(write_native(mapping("mt/MT515"), confirmation, beside)).decode()
    assert faults(raw.encode()) == []
    assert f":20C::SEME//{make_alias(UUID)}\r\n" in raw
    assert raw.count(UUID) == raw.count(f":20U::TRRF//{UUID}\r\n") == len(chosen)
    lost = [loss[1:] for loss in find_losses(mapping("mt/MT515"), confirmation, beside, codec("mt/MT515"))]
    assert (UUID, f"is shortened to {make_alias(UUID)}") in lost
    assert any(value == UUID and text.startswith("is left out") for value, text in lost)


def test_proprietary_codes_report_differences_within_tolerance() -> None:
    """The standard has reasons for what does not match alone."""
    told = (TESTS / "golden/mapping/write/mt/MT509.fund/within-tolerance/object.json").read_bytes()
    beside = {**EXAMPLE_CONTEXT, "@client": {**EXAMPLE_CONTEXT["@client"], "own_codes": "Y"}}
    written = write_native(mapping("mt/MT509.fund"), Answer.model_validate_json(told), beside)
    raw = codec("mt/MT509.fund").encode(written).decode()
    assert ":20C::RELA//A2\r\n" in raw
    assert ":25D::MTCH/YAKUJO/MTOL\r\n:16R:REAS\r\n:24B::NMAT/YAKUJO/DMON\r\n" in raw


def test_an_answer_that_is_too_long_for_a_network_goes_on_in_others() -> None:
    """Each is sound by itself and names the next; together they say every problem."""
    told = json.loads((TESTS / "golden/mapping/write/mt/MT509/alleged/object.json").read_bytes())
    fields = [f"ORDRDET/CONFPRTY[{number}]/95SELL/bic" for number in range(1, PROBLEMS_PER_MESSAGE_MAX + 1)]
    advice = "not a BIC: write its 8 or 11 letters and digits, as the network has them, " * 2
    problems = [{"field": field, "value": "X", "rule": "malformed", "text": advice} for field in fields]
    refused = Answer.model_validate_json(json.dumps({**told, "status": "refused", "problems": problems}))
    written = write_native(mapping("mt/MT509"), refused, EXAMPLE_CONTEXT)
    messages = codec("mt/MT509").encode(written).split(b"$")
    assert len(messages) > 2
    assert [faults(message) for message in messages] == [[]] * len(messages)
    text = "".join(b" ".join(messages).decode().split())
    assert all(field.replace("[", "(").replace("]", ")") in text for field in fields)
    names = [re.findall(rb":20C::SEME//(\S+)", message)[0] for message in messages]
    assert [re.findall(rb"goes on in MT509 (\S+)|$", message)[0] for message in messages] == [*names[1:], b""]
    assert [re.findall(rb":20C::PREV//(\S+)|$", message)[0] for message in messages] == [b"", *names[:-1]]
    assert not list(find_losses(mapping("mt/MT509"), refused, EXAMPLE_CONTEXT, codec("mt/MT509")))


@pytest.mark.parametrize("kind", ["MT513", "MT514", "MT515"])
@pytest.mark.parametrize("code", ["OWNE", "OWNI", "COLI", "REPU", "SECL"])
def test_a_transfer_that_is_no_trade_is_rejected(kind: str, code: str) -> None:
    [file] = TESTS.glob(f"golden/mapping/read/mt/{kind}/{SOUND[kind]}/message.*")
    sound = file.read_text("ascii")
    if "SETR" not in sound:
        sound = sound.replace("-}", ":16R:SETDET\n:22F::SETR//TRAD\n:16S:SETDET\n-}")
    assert not any(read.problems for read in read_with_mapping(f"mt/{kind}", sound.encode()))
    [read] = read_with_mapping(f"mt/{kind}", sound.replace("SETR//TRAD", f"SETR//{code}").encode())
    assert {(problem.field.rpartition(" ")[2], problem.value) for problem in read.problems} == {
        ("SETDET/22SETR/code", code)
    }


@pytest.mark.parametrize("settled_in", ["SETDET", "CONFDET"])
def test_a_bond_in_dollars_needs_no_commission(settled_in: str) -> None:
    """The price in percent names no currency: that of the net amount counts for all."""
    face = TESTS / "golden/swift_mt/confirmation_of_a_fund/message.fin"
    text = face.read_text().replace("\r\n", "\n").replace("JPY", "USD")
    for amount in ("EXEC//USD28455,", "COAX//USD2845,"):
        text = text.replace(f":16R:AMT\n:19A::{amount}\n:16S:AMT\n", "")
    text = text.replace(":90B::DEAL//ACTU/USD2845,5", ":90A::DEAL//PRCT/99,5").replace(
        "UNIT/20000", "FAMT/20000"
    )
    net = ":19A::SETT//USD56910000,\n"
    text = re.sub(r":16R:AMT\n:19A::SETT.*?:16S:AMT\n", "", text, flags=re.DOTALL)
    text = text.replace(
        ":16S:SETDET" if settled_in == "SETDET" else ":36B::CONF",
        f":16R:AMT\n{net}:16S:AMT\n:16S:SETDET" if settled_in == "SETDET" else f"{net}:36B::CONF",
    )
    [found] = read_with_mapping("mt/MT515", text.encode())
    assert found.problems == ()
    [fund] = found.document["funds"]
    assert {fund[name]["currency"] for name in ("price", "gross", "commission", "net")} == {"USD"}


FACE = TESTS / "golden/swift_mt/confirmation_of_a_fund/message.fin"


@pytest.mark.parametrize(
    ("old", "new", "field", "told"),
    [
        ("PAYM//APMT", "PAYM//FREE", "CONFDET/22PAYM/code", "free of payment"),
        ("98A::VALU//20261124", "98A::VALU//20261130", "CONFDET/98SETT/date", "different days"),
    ],
)
def test_a_trade_that_settles_otherwise_is_refused(old: str, new: str, field: str, told: str) -> None:
    """Custodians are instructed to pay on the settlement date: nobody agrees to that by mistake."""
    [read] = read_with_mapping("mt/MT515", FACE.read_bytes().replace(old.encode(), new.encode()))
    [problem] = read.problems
    assert problem.field == field
    assert told in problem.text


@pytest.mark.parametrize(("place", "code"), [("XTKS", "XTKS"), ("TOKYO STOCK EXCHANGE", None)])
def test_an_exchange_may_be_named_in_words(place: str, code: str | None) -> None:
    """The standard allows a text there. Only the code of a market is compared."""
    [read] = read_with_mapping("mt/MT515", FACE.read_bytes().replace(b"EXCH/XTKS", f"EXCH/{place}".encode()))
    assert read.problems == ()
    assert read.document["terms"].get("venue") == code


REFUSAL = """{1:F01ASMGJPJTAXXX0000000000}{2:I509BRKAJPJTXXXXN}{4:
:16R:GENL
:20C::SEME//E1
:23G:INST
:16R:LINK
:13A::LINK//515
:20C::RELA//C1
:16S:LINK
:16R:STAT
:25D::AFFM//NAFI
:16R:REAS
:24B::NAFI//NARR
:70D::REAS//THE TAX IS 2845
:16S:REAS
:16R:REAS
:24B::NAFI//DDAT
:16S:REAS
:16S:STAT
:16S:GENL
-}"""


def test_every_reason_of_a_refusal_reaches_the_other_side() -> None:
    [read] = read_with_mapping("mt/MT509.manager", REFUSAL.encode())
    assert read.document["remarks"] == "THE TAX IS 2845\nDDAT"


def test_one_answer_to_two_messages_is_refused() -> None:
    """Otherwise the second one would stay open, and its sender believe that it is answered."""
    another = ":16R:LINK\n:13A::LINK//515\n:20C::RELA//C2\n:16S:LINK\n:16R:STAT"
    [read] = read_with_mapping("mt/MT509.manager", REFUSAL.replace(":16R:STAT", another, 1).encode())
    assert [(problem.field, problem.value) for problem in read.problems] == [
        ("GENL/LINK[1]/20RELA/reference", "C1 C2")
    ]


def test_copies_of_one_block_have_the_brokers_name_for_it() -> None:
    """The asset manager repeats it in its split. By a name of their own the funds would be trades apart."""
    [read] = read_with_mapping("mt/MT515", FACE.read_bytes())
    [copy] = write_native(mapping("mt/MT515"), read.messages[0], EXAMPLE_CONTEXT)
    text = codec("mt/MT515").encode([copy]).decode()
    assert re.findall(r":20C::MAST//(\S+)", text) == ["M-20261120"]


def test_a_party_by_its_name_alone_is_the_receiver() -> None:
    """The standard allows a name and an address (95Q). The header says whose they are."""
    named = FACE.read_bytes().replace(b":95P::BUYR//ASMGJPJT", b":95Q::BUYR//ASSET MANAGEMENT\r\nTOKYO")
    [read] = read_with_mapping("mt/MT515", named)
    assert read.problems == ()
    assert read.messages[0].investor.bic == "ASMGJPJT"


@pytest.mark.parametrize(
    ("status", "of_fund", "expected"), [("matched", "MACH", "MTCH//MACH"), ("pending", "NMAT", "AFFM//NAFI")]
)
def test_a_detail_that_is_only_reported_changes_no_funds_status(status, of_fund, expected) -> None:
    """London requires the type of transaction, and the euro area a cash account. Neither prevents a match."""
    golden = TESTS / "golden/mapping/write/mt/MT509.fund/within-tolerance/object.json"
    document = json.loads(golden.read_bytes())
    missing = {"broker": "", "investor": "", "tolerance": {"code": "TELL"}}
    fund = document["funds"][0] | {"status": of_fund, "theirs": ["B1"]}
    fund["differences"] = [{"field": "investor_cash_account", **missing}]
    document |= {"status": status, "funds": [fund], "differences": [{"field": "transaction_type", **missing}]}
    answer = Answer.model_validate_json(json.dumps(document))
    raw = codec("mt/MT509.fund").encode(write_native(mapping("mt/MT509.fund"), answer, EXAMPLE_CONTEXT))
    assert re.findall(r":25D::(\S+)", raw.decode()) == [expected]
    assert faults(raw) == []
