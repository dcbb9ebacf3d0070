"""The demo finds what is wrong: were it blind, its "as expected" would be worth nothing."""

from dataclasses import replace
from pathlib import Path
from random import Random
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from rich.console import Console

from node.consortium.setup.node_folder import NETWORK_FILE
from node.reporting.trade_index.file import INDEX_FILE
from node.trials.demo import iso_messages, report
from node.trials.demo.answer_checker import AnswerChecker
from node.trials.demo.answers import (
    MATCHED,
    MISMATCHED,
    PENDING,
    RECEIVED,
    REFUSED,
    ParsedAnswer,
    parse_differences,
)
from node.trials.demo.clients import RawAnswer
from node.trials.demo.drop_copies import check_drop_copies, list_expected_copies
from node.trials.demo.figures import compare_figures, with_extra_charges, with_price
from node.trials.demo.market import MANAGER_A, MANAGER_B, TRUST_BANK
from node.trials.demo.random_trades import DemoTradeGenerator
from node.trials.demo.scenario import ExpectedAnswers
from node.trials.demo.scenario_builder import build_scenario
from node.trials.demo.secrecy import search_files
from node.trials.demo.tables import print_privacy_findings

KEY = ("broker", "R1")
DIFFERENCE = {("F1", "net"): ("100", "101")}
NAMED = ("48", "check digit")


def deviations(expected: ExpectedAnswers, *answers: ParsedAnswer) -> list[str]:
    verdict = AnswerChecker({(expected.client, expected.reference): expected})
    for answer in answers:
        verdict.answers.setdefault((expected.client, answer.reference), []).append(answer)
    return [text for texts in verdict.deviations().values() for text in texts]


def build_answer(status: str, **more: object) -> ParsedAnswer:
    return replace(ParsedAnswer("d1", "R1", status), **more)


MATCH = ExpectedAnswers(*KEY, final=MATCHED)
MISMATCH = ExpectedAnswers(*KEY, final=MISMATCHED, differences=DIFFERENCE)
REFUSAL = ExpectedAnswers(*KEY, received=0, refusals=(NAMED,))
TOLD = build_answer(MISMATCHED, differences=DIFFERENCE)
REFUSED_SO = build_answer(REFUSED, problems=("48: ISIN has a wrong check digit",))


@pytest.mark.parametrize(
    ("expected", "answers"),
    [
        (MATCH, [build_answer(RECEIVED), build_answer(PENDING), build_answer(MATCHED)]),
        (MISMATCH, [build_answer(RECEIVED), TOLD]),
        (REFUSAL, [REFUSED_SO]),
        (replace(MATCH, passing=True), [build_answer(RECEIVED), TOLD, build_answer(MATCHED)]),
        (replace(MATCH, refusals=(NAMED,)), [REFUSED_SO, build_answer(RECEIVED), build_answer(MATCHED)]),
    ],
)
def test_expected_answers_are_no_deviation(expected: ExpectedAnswers, answers: list[ParsedAnswer]):
    assert deviations(expected, *answers) == []


@pytest.mark.parametrize(
    ("expected", "answers"),
    [
        (MATCH, []),
        (MATCH, [build_answer(RECEIVED)]),
        (MATCH, [build_answer(MATCHED), build_answer(RECEIVED)]),
        (MATCH, [build_answer(RECEIVED), build_answer(RECEIVED), build_answer(MATCHED)]),
        (MATCH, [build_answer(RECEIVED), build_answer(MATCHED), build_answer(PENDING)]),
        (MATCH, [build_answer(RECEIVED), TOLD, build_answer(MATCHED)]),
        (MATCH, [REFUSED_SO]),
        (MISMATCH, [build_answer(RECEIVED), build_answer(MISMATCHED)]),
        (
            MISMATCH,
            [build_answer(RECEIVED), build_answer(MISMATCHED, differences={("F1", "net"): ("100", "102")})],
        ),
        (
            MISMATCH,
            [
                build_answer(RECEIVED),
                build_answer(MISMATCHED, differences=DIFFERENCE | {("", "price"): ("1", "2")}),
            ],
        ),
        (MISMATCH, [build_answer(RECEIVED), build_answer(MATCHED)]),
        (REFUSAL, [build_answer(REFUSED, problems=("54: no side",))]),
        (REFUSAL, [REFUSED_SO, REFUSED_SO]),
        (
            MATCH,
            [build_answer(RECEIVED), build_answer(MATCHED), replace(build_answer(RECEIVED), reference="R2")],
        ),
    ],
)
def test_unexpected_answers_are_found(expected: ExpectedAnswers, answers: list[ParsedAnswer]):
    assert deviations(expected, *answers)


def test_a_drop_copy_must_have_the_agreed_figures():
    """No less than of each agreed trade, and nothing else."""
    scenario = build_scenario(30, 3)
    due = list_expected_copies(scenario, (TRUST_BANK,))
    assert due
    missing = list(check_drop_copies(scenario, TRUST_BANK, []))
    assert len(missing) >= len(due)
    [block] = [b for b in scenario.blocks if b.client == MANAGER_B.client and b.agreed is not None][:1]
    assert block.agreed is not None
    told = RawAnswer("copy", iso_messages.encode_file(iso_messages.build_messages("X1", block.agreed)))
    assert len(list(check_drop_copies(scenario, TRUST_BANK, [told]))) == len(missing) - len(
        block.agreed.shares
    )
    other = RawAnswer(
        "copy",
        iso_messages.encode_file(iso_messages.build_messages("X1", with_extra_charges(block.agreed, tax=1))),
    )
    assert "is not agreed" in " ".join(check_drop_copies(scenario, TRUST_BANK, [other]))


def test_a_seed_gives_the_same_day():
    """A problem reported with a seed can be reproduced by anyone."""
    first, second = build_scenario(30, 3), build_scenario(30, 3)
    assert first == second
    assert first != build_scenario(30, 4)


def test_figures_are_compared_in_every_field():
    figures = DemoTradeGenerator(Random(1)).figures(MANAGER_A)
    last = figures.shares[-1].fund.code
    fee = compare_figures(figures, with_extra_charges(figures, fee=500), block_gross=True, fund_gross=True)
    assert {name for scope, name in fee if scope == last} == {"fees", "net"}
    price = compare_figures(figures, with_price(figures, figures.price), block_gross=True, fund_gross=True)
    assert {name for scope, name in price if not scope} == {"price", "gross"}
    assert compare_figures(figures, figures, block_gross=True, fund_gross=True) == {}


def test_differences_are_read_from_words():
    text = (
        "trade a1 MISM; 0 of 2 funds matched; block: price: broker 1, investor 2; gross: broker 3, investor 4"
    )
    found = parse_differences(
        f"{text}; fund F1: fees: broker none, investor exchange 500; net: broker 7, investor 8…"
    )
    assert found == {
        ("", "price"): ("1", "2"),
        ("", "gross"): ("3", "4"),
        ("F1", "fees"): ("none", "exchange 500"),
    }


@pytest.mark.parametrize("encoding", ["utf-8", "cp932", "utf-16-le", "utf-16-be"])
def test_plaintext_is_found_wherever_it_lies(encoding: str, tmp_path: Path):
    """A search that finds nothing because it cannot find would prove nothing."""
    words = {"56910000", "日本株式A01号", "XA-B00001"}
    (tmp_path / "below").mkdir()
    (tmp_path / "below" / "data").write_bytes(
        b"\0\0" + "net=56910000;日本株式A01号;XA-B00001".encode(encoding)
    )
    assert search_files(tmp_path, words | {"99999999"}) == words
    assert search_files(tmp_path, {"5691000", "XA-B00002"}) == set()
    (tmp_path / "arrivals").write_bytes(b'XD-I00001.fin:2561006.1734 {"amount":2561007.5}')
    assert search_files(tmp_path, {"2561006", "2561007"}) == {"2561007"}


def test_a_privacy_finding_is_printed_with_its_value_and_file(tmp_path: Path):
    (folder := tmp_path / "sp3" / "data").mkdir(parents=True)
    (folder / "yakujo.db").write_text("net=56910000")
    (folder / "node.log").write_text("XA-B00001 56910000")
    demo = SimpleNamespace(
        scenario=None,
        providers={sp: SimpleNamespace(folder=tmp_path / sp, data=folder) for sp in ("sp1", "sp3")},
    )
    console = Console(width=80, record=True)
    with patch.object(report, "foreign_words", lambda *_: {"56910000", "XA-B00001", "XA-B00002"}):
        print_privacy_findings(report._secrecy(demo), console)
    assert console.export_text().splitlines() == [
        "Privacy: 56910000 is in sp3/data/node.log",
        "Privacy: 56910000 is in sp3/data/yakujo.db",
        "Privacy: XA-B00001 is in sp3/data/node.log",
    ]


@pytest.mark.parametrize(("words", "lines"), [(set(), 0), ({"XA-B00001"}, 1)])
def test_only_a_search_with_words_has_to_find_them_at_the_party(tmp_path: Path, words: set[str], lines: int):
    """With six blocks, one provider may serve every asset manager that trades."""
    providers = {sp: SimpleNamespace(folder=tmp_path, data=tmp_path) for sp in ("sp1", "sp3")}
    console = Console(width=80, record=True)
    with patch.object(report, "foreign_words", lambda *_: words):
        print_privacy_findings(report._secrecy(SimpleNamespace(scenario=None, providers=providers)), console)
    assert console.export_text().count("found nothing even at sp1") == lines


def test_offsets_in_the_fix_engines_index_are_not_amounts(tmp_path: Path):
    (tmp_path / "FIX.4.4-SP3-MANAGER.header").write_text("4941,1736531,536 XA-I00001")
    (tmp_path / "FIX.4.4-SP3-MANAGER.body").write_text("118=1407966\x01")
    assert search_files(tmp_path, {"1736531", "1407966", "XA-I00001"}) == {"1407966", "XA-I00001"}


def test_master_data_are_no_secret_where_a_node_keeps_them(tmp_path: Path):
    """All members have the names of funds, and the index of trades finds by them."""
    (tmp_path / NETWORK_FILE).write_text("code = 'AJP001'")
    (tmp_path / INDEX_FILE).write_text("fund AJP001, XA-I00001")
    assert search_files(tmp_path, {"AJP001", "XA-I00001"}) == {"XA-I00001"}
    (tmp_path / "yakujo.db").write_text("AJP001")
    assert search_files(tmp_path, {"AJP001"}) == {"AJP001"}


def test_a_receipt_for_a_part_is_unexpected():
    assert deviations(
        MATCH, build_answer(RECEIVED), build_answer(MATCHED), build_answer(RECEIVED, reference="R1-1")
    )
