"""However much differs, no format loses any of it in silence: it goes on elsewhere, or it is counted."""

import csv
import re

import pytest
from differing_results import build_differing_answer
from lxml import etree
from scenes.messages.mapping_scene import mapping, written_bytes

from adapters.mapping.mapping import write_native
from canonical.answer import Answer, Finality
from canonical.answer_text import TEXT_CHARACTERS_MAX
from canonical.finality import with_finality
from canonical.message import Role
from node.onboarding.mapping_tools.examples import EXAMPLE_CONTEXT


def figures(answer: Answer) -> set[tuple[str, str, str]]:
    """Each field that differs, with both values."""
    return {(d.field, d.broker, d.investor) for fund in answer.funds for d in fund.differences}


def extract_figures(text: str) -> set[tuple[str, str, str]]:
    """Extract the differing figures from a text."""
    fields = "commission|consumption_tax|fees|net"
    return set(re.findall(rf"\b({fields}): broker ([^;(]+?), investor ([^;(]+?)(?= \(|;|$)", text))


def written(name: str, answer: Answer) -> bytes:
    return b"".join(written_bytes(name, write_native(mapping(name), answer, EXAMPLE_CONTEXT)))


def test_all_funds_differ() -> None:
    assert len(figures(build_differing_answer(100, Role.INVESTOR))) == 400


@pytest.mark.parametrize(("name", "role"), [("fix44/P", Role.INVESTOR), ("fix44/AT", Role.BROKER)])
def test_fix_reports_each_account_and_the_whole(name: str, role: Role) -> None:
    """58 has no limit: it is whole, and 161 of each account is too; also where only 58 may hold them."""
    answer = build_differing_answer(100, role)
    fields = written(name, answer).decode().split("\x01")
    whole = next(field[3:] for field in fields if field.startswith("58="))
    accounts = [field[4:] for field in fields if field.startswith("161=")]
    assert len(accounts) == 100
    assert extract_figures(whole) == extract_figures("; ".join(accounts)) == figures(answer)
    unsure = written(name, with_finality(answer, Finality.PROVISIONAL)).decode()
    assert extract_figures(unsure.split("\x0158=")[1].split("\x01")[0]) == figures(answer)


def test_iso20022_goes_on_in_further_reasons() -> None:
    """A reason holds 210 characters: what is longer goes on in another one. The block's stays short."""
    answer = build_differing_answer(100, Role.INVESTOR)
    funds = etree.fromstring(written("iso20022/setr.044.fund", answer))
    texts, found = list[str](), set[tuple[str, str, str]]()
    for document in funds.iter("{*}Document"):
        reasons = [node.text or "" for node in document.iter("{*}AddtlRsnInf")]
        assert all(len(reason) <= 210 for reason in reasons)
        texts.append(" ".join(reasons))
        found |= extract_figures("; ".join(reasons))
    assert found == figures(answer)
    explained = [d.explanation for fund in answer.funds for d in fund.differences]
    assert all(any(why in text for text in texts) for why in explained)
    block = etree.fromstring(written("iso20022/setr.044", answer))
    assert [node.text for node in block.iter("{*}AddtlRsnInf")] == [answer.summary]


def test_csv_has_a_row_per_fund() -> None:
    answer = build_differing_answer(100, Role.INVESTOR)
    rows = list(csv.reader(written("delimited/result_fund", answer).decode("cp932").splitlines()))[1:]
    assert len(rows) == 100
    assert extract_figures("; ".join(row[8] for row in rows)) == figures(answer)
    [_, block] = csv.reader(written("delimited/result", answer).decode("cp932").splitlines())
    assert len(block[8]) < 200  # the content of the funds' rows is not repeated


@pytest.mark.heavy
def test_differences_that_do_not_fit_are_counted() -> None:
    """With a thousand funds in one text, the first are complete, and the rest are counted."""
    answer = build_differing_answer(1000, Role.INVESTOR)
    assert len(answer.text) <= TEXT_CHARACTERS_MAX
    found = re.fullmatch(r"(.*) … ([0-9]+) more: see trade history", answer.text)
    assert found is not None
    kept = extract_figures(found[1])
    assert kept < figures(answer)
    assert len(kept) + int(found[2]) == len(figures(answer))
    accounts = written("fix44/P", answer).decode().split("\x01161=")[1:]
    assert extract_figures("; ".join(one.split("\x01")[0] for one in accounts)) == figures(answer)
