"""The shipped mappings' output is valid in each format, exact, and read back as it was written."""

import re
from typing import Any

import pytest
from scenes.messages.answer_samples import (
    ANSWERING,
    BESIDE,
    REASONS,
    answer,
    assert_valid,
)
from scenes.messages.mapping_scene import (
    FILES,
    codec,
    mapping,
    read_with_mapping,
    sample,
    written_bytes,
)

from adapters.mapping.file import load_mapping as load
from adapters.mapping.mapping import write_native
from canonical.amounts import FeeKind
from canonical.answer import Answer, AnswerStatus, Finality
from canonical.finality import with_finality
from canonical.message import Confirmation, ExecutionNotice, Kind
from canonical.trade import Side

REFERENCE_CHARACTERS_MAX = 64  # of the layout


@pytest.mark.heavy
@pytest.mark.parametrize("name", ANSWERING)
@pytest.mark.parametrize("status", AnswerStatus)
@pytest.mark.parametrize("finality", Finality)
def test_every_answer_is_valid_in_every_format(name: str, status: AnswerStatus, finality: Finality) -> None:
    """No status and no field that may differ gives a message that the client's own software must reject.

    Every reason with every finality: tests/whole/test_every_answer.py.
    """
    assert_valid(name, status, finality, REASONS if finality is Finality.FINAL else ("", "net"))


@pytest.mark.parametrize("name", ANSWERING)
@pytest.mark.parametrize("status", AnswerStatus)
def test_long_references_of_the_other_side_block_no_answer(name: str, status: AnswerStatus):
    """A broker on FIX may call its messages by more characters than ISO 20022 has room for."""
    told = answer(status, "net")
    long = ("R" * REFERENCE_CHARACTERS_MAX,)
    funds = tuple(fund.model_copy(update={"theirs": long}) for fund in told.funds)
    told = told.model_copy(update={"theirs": long, "funds": funds})
    alleged = told.model_copy(update={"to": (told.to[0].model_copy(update={"reference": long[0]}),)})
    for each in (told, alleged) if status is AnswerStatus.ALLEGED else (told,):
        messages = write_native(mapping(name), each, BESIDE)
        for piece in written_bytes(name, messages) if messages else ():
            assert [p for one in codec(name).decode(piece) for p in one.problems] == []


@pytest.mark.parametrize(
    "name", ["iso20022/setr.044", "iso20022/setr.044.fund", "iso20022/setr.044.calculation"]
)
@pytest.mark.parametrize("status", AnswerStatus)
@pytest.mark.parametrize("characters", [1, 35, 36, 400])
def test_references_that_the_client_gave_block_no_answer(name: str, status: AnswerStatus, characters: int):
    """The references are echoed, also if the message is rejected because one of them is too long."""
    given = dict.fromkeys(("TxId", "BlckId", "ClntOrdrLkId", "CmonId", "P1/IndvAllcnId"), "R" * characters)
    told = answer(status, "net")
    funds = tuple(fund.model_copy(update={"reference": "P1"}) for fund in told.funds)
    messages = write_native(
        mapping(name), told.model_copy(update={"funds": funds}), {**BESIDE, "@echo": given}
    )
    for piece in written_bytes(name, messages) if messages else ():
        assert [p for one in codec(name).decode(piece) for p in one.problems] == []


@pytest.mark.parametrize("name", ["fix44/AS", "fix44/AK", "fix44/AS.calculation", "fix44/J"])
def test_every_kind_of_fee_has_a_code(name: str):
    """Also those that other formats distinguish more finely."""
    [rule] = [rule for rule in every_rule(mapping(name)) if rule.at == ("139",) and rule.to == ("kind",)]
    assert set(rule.native_codes) == {kind.value for kind in FeeKind}


def every_rule(level: Any) -> list[Any]:
    return [*level.field, *(rule for group in level.group for rule in every_rule(group))]


@pytest.mark.parametrize("name", [name for name in ANSWERING if name.startswith("fix44/")])
@pytest.mark.parametrize("status", AnswerStatus)
@pytest.mark.parametrize("finality", Finality)
def test_quickfix_accepts_every_answer(name: str, status: AnswerStatus, finality: Finality) -> None:
    """A client on a stock QuickFIX with the standard dictionary takes our acknowledgements."""
    quickfix = pytest.importorskip("quickfix")
    dictionary = quickfix_dictionary()
    for reason in ("", "commission", "net", "sum"):
        told = with_finality(answer(status, reason), finality)
        for piece in written_bytes(name, write_native(mapping(name), told, BESIDE)):
            message = quickfix.Message(piece.decode(), dictionary, VALIDATED)
            dictionary.validate(message)


def written(name: str, told: Answer) -> str:
    """Return a client's answer as text, with "|" between FIX fields."""
    encoding = "cp932" if name.startswith(("delimited/", "fixed_width/")) else "utf-8"
    pieces = written_bytes(name, write_native(mapping(name), told, BESIDE))
    return b"".join(pieces).decode(encoding).replace("\x01", "|")


@pytest.mark.heavy
def test_every_answering_mapping_is_tried_here() -> None:
    """A mapping that is added for answers is held to the same promises."""
    named = {f"{file.parent.name}/{n}" for file in FILES for n in (*load(file).answer, *load(file).refusal)}
    others = {name for name in named if name.startswith(("fix42/", "fix50sp2/"))}  # see test_fix_versions
    assert (named | {"fix44/reject"}) - others == set(ANSWERING)


@pytest.mark.parametrize("name", ANSWERING)
@pytest.mark.parametrize("status", AnswerStatus)
def test_no_answer_looks_more_final_than_it_is(name: str, status: AnswerStatus) -> None:
    """In no format does a provisional or withdrawn answer have the bytes, or the words, of the final one."""
    for reason in ("", "net", "account", "sum"):
        final = answer(status, reason)
        final = final.model_copy(update={"funds": answer(AnswerStatus.FUNDS_MISMATCHED, reason).funds})
        if not write_native(mapping(name), final, BESIDE):
            continue  # it writes refusals alone
        answers = {finality: with_finality(final, finality) for finality in Finality}
        told = {
            f: written(name, a) if write_native(mapping(name), a, BESIDE) else "" for f, a in answers.items()
        }
        said = [
            each for each in told.values() if each
        ]  # figures are reported once they are final, or not at all
        assert len(set(said)) == len(said)
        for finality in (Finality.PROVISIONAL, Finality.WITHDRAWN):
            assert f"{finality.value}: " in told[finality] or not told[finality]
            assert f"{finality.value}: " not in told[Finality.FINAL]


@pytest.mark.parametrize(
    ("name", "codes"),
    [
        ("fix44/P", ["|87=0|", "|87=1|", "|87=2|", "|573=0|"]),
        ("fix44/AT", ["|87=0|", "|87=1|", "|87=2|", "|573=0|"]),
        ("fix44/AU", ["|940=2|", "|940=3|", "|573=0|", "|774="]),
        ("delimited/result", [",一致,", ",不一致,", ",ファンド不一致,", ",取消済,", ",エラー,"]),
        ("delimited/result_fund", [",一致,", ",不一致,"]),
        ("iso20022/setr.044", ["<Mtchd", "<Rjctd", "<CxlCmpltd", "<Cd>D"]),
        ("iso20022/setr.044.fund", ["<Mtchd", "<Cd>D"]),
    ],
)
def test_codes_of_final_answers_are_for_final_answers(name: str, codes: list[str]) -> None:
    """A client's software that reads the code alone takes a provisional or withdrawn answer for no result."""
    seen = ""
    for status in AnswerStatus:
        final = answer(status, "net")
        final = final.model_copy(update={"funds": answer(AnswerStatus.FUNDS_MISMATCHED, "net").funds})
        seen += written(name, final)
        for finality in (Finality.PROVISIONAL, Finality.WITHDRAWN):
            assert [code for code in codes if code in written(name, with_finality(final, finality))] == []
    assert [code for code in codes if code not in seen] == []


@pytest.mark.parametrize("finality", Finality)
def test_short_field_cuts_no_figure(finality: Finality) -> None:
    """Where a format holds less than there is to say, what is left of a figure is never another figure."""
    for padding in range(12):
        text = "x" * padding + " commission: broker 56910, investor 56900;" * 8
        told = answer(AnswerStatus.MATCHED).model_copy(update={"text": text})
        shown = written("iso20022/setr.044", with_finality(told, finality))
        said = re.findall("<AddtlRsnInf>(.*)</AddtlRsnInf>", shown)
        assert all(len(each) <= 210 for each in said)
        assert set(re.findall("[0-9]{2,}", " ".join(said))) == {"56910", "56900"}
        if len(said) > 1:  # all of it
            assert " ".join(said).endswith(text.strip())
        else:
            kept, _, left_out = said[0].partition("...")
            assert left_out == f" {8 - kept.count('commission')} more: see trade history"


@pytest.mark.parametrize("case", ["two-funds", "replacement-with-fees", "average-price-of-the-block"])
def test_quickfix_accepts_every_copy(case: str) -> None:
    """The copies of a broker's block and figures for an investor on FIX, too."""
    quickfix = pytest.importorskip("quickfix")
    dictionary = quickfix_dictionary()
    for message in read_with_mapping(*sample(f"fix44/AS/{case}"))[0].messages:
        name = "fix44/AS" if message.kind is Kind.EXECUTION_NOTICE else "fix44/AK"
        for piece in written_bytes(name, write_native(mapping(name), message, BESIDE)):
            dictionary.validate(quickfix.Message(piece.decode(), dictionary, VALIDATED))


VALIDATED = True
_DICTIONARIES: list[Any] = []


def quickfix_dictionary() -> Any:
    if not _DICTIONARIES:
        quickfix = pytest.importorskip("quickfix")
        from adapters.formats.fix.dictionary import get_installed_path  # noqa: PLC0415  beside quickfix alone

        _DICTIONARIES.append(quickfix.DataDictionary(str(get_installed_path())))
    return _DICTIONARIES[0]


def test_notice_is_read_back_as_it_was_written() -> None:
    """Nothing of a block is lost on its way to an investor on FIX."""
    [notice, _] = read_with_mapping(*sample("fix44/AS/two-funds"))[0].messages
    assert isinstance(notice, ExecutionNotice)
    [piece] = written_bytes("fix44/AS", write_native(mapping("fix44/AS"), notice, BESIDE))
    [again] = read_with_mapping("fix44/AS", piece)
    assert again.messages == (notice,)


@pytest.mark.parametrize("case", ["confirmation", "principal-with-fee"])
def test_confirmation_is_read_back_as_it_was_written(case: str) -> None:
    """Nor of a fund's figures."""
    [confirmation] = read_with_mapping(*sample(f"fix44/AK/{case}"))[0].messages
    [piece] = written_bytes("fix44/AK", write_native(mapping("fix44/AK"), confirmation, BESIDE))
    [again] = read_with_mapping("fix44/AK", piece)
    assert again.messages == (confirmation,)


def test_gross_of_a_copy_is_exact() -> None:
    """Where the broker's format gave no gross amount per fund, the copy's is net less charges, to the yen."""
    confirmation = read_with_mapping(*sample("fix44/AS/two-funds"))[0].messages[1]
    assert isinstance(confirmation, Confirmation)
    written = write_native(mapping("fix44/AK"), confirmation, BESIDE)
    assert [message.fields["381"] for message in written] == ["56910000", "28455000"]
    sold = confirmation.model_copy(
        update={"terms": confirmation.terms.model_copy(update={"side": Side.SELL})}
    )
    assert write_native(mapping("fix44/AK"), sold, BESIDE)[0].fields["381"] == str(56972601 + 56910 + 5691)


def test_parts_of_one_message_have_their_own_references() -> None:
    """An investor can affirm one fund of a confirmation that came in one message for all."""
    confirmation = read_with_mapping(*sample("fix44/AS/two-funds"))[0].messages[1]
    written = write_native(mapping("fix44/AK"), confirmation, BESIDE)
    assert [message.fields["664"] for message in written] == ["R1/1", "R1/2"]
