"""The lines of custodians' statements that count, are outdated, or may double a trade, clause by clause."""

from dataclasses import replace
from datetime import date
from decimal import Decimal
from functools import cache

from scenes.nodes.network_setup import network
from scenes.settlement.guard_cases import TRADE_DATE, custodian, given, part, rows, status, table

from adapters.formats.swift_mt.statement_pages import _read_period
from adapters.mapping.custodian import CustodianReadResult
from adapters.statement import LineTerms, StatementLine, StatementPage
from canonical.settlement.instruction import Movement
from canonical.settlement.statement import ReportTime
from node.consortium.network_state.state import NetworkState
from node.pipeline.clients.message_parser import MessageParser, ParsedCustodianResponse
from node.pipeline.clients.statement_lines import ParsedStatementLine
from node.pipeline.statements.statement_doubles import find_exposed, list_doubles
from node.pipeline.statements.statement_processor import StatementProcessor
from node.pipeline.terms.code_lookup import MasterDataIndex

DUE = date(2026, 11, 25)
TERMS = LineTerms("A1", "JP3633400001", Movement.RECEIVE, Decimal(600), TRADE_DATE, DUE)
POSTINGS = StatementPage(
    "P",
    "S1",
    1,
    is_last=True,
    content="",
    as_of=None,
    is_whole=True,
    has_postings=True,
    proves_settlement=True,
)


def pending(time: str, **changes) -> StatementPage:
    return replace(POSTINGS, has_postings=False, as_of=ReportTime.parse(f"2026-11-{time}"), **changes)


def take(case, page: StatementPage, answer, *, statements_only: bool = True, **changes):
    """Process a line about the instruction. answer: one of ANSWERS, or its name. changes: of the line."""
    if isinstance(answer, str):
        answer = case.build_answer(answer)
    line = StatementLine("1", case.reference, {}, TERMS, is_settlement=True, problems=())
    item = ParsedStatementLine("0" * 64, page, replace(line, **changes), CustodianReadResult(answer, (), ""))
    processor = StatementProcessor(build_parser, case.deliveries)
    return processor.take(case.store, custodian(statements_only=statements_only), 1, item)


@cache
def build_parser() -> MessageParser:
    return MessageParser(MasterDataIndex(NetworkState(network())))


def list_exposed(case) -> list[str]:
    doubles = (double for _, double in list_doubles(case.store, "custodian"))
    return [
        "settled" if each.has_settled else "pending" for each in doubles if find_exposed(case.store, each)
    ]


def count_answers(case) -> int:
    return len(case.list_published("custodian"))


@rows(
    "page, changes, counts",
    {
        "a posting": ({}, {}, True),
        "by trade date": ({"proves_settlement": False}, {}, False),
        "a claim that cites it": ({}, {"is_settlement": False}, False),
        "the custodian also confirms singly": ({}, {"statements_only": False}, False),
    },
)
def test_a_posting_settles_its_instruction(page, changes, counts):
    case = given("sent")
    assert take(case, replace(POSTINGS, **page), "settled", **changes) is None
    assert (count_answers(case), list_exposed(case)) == (counts, [])


@rows(
    "confirmed, takes_back, counts",
    {
        "the same part": (part(200, 200_220, settled_on=DUE), False, False),
        "without amount and day": (part(200), False, False),
        "another quantity": (part(100), False, True),
        "another amount": (part(200, 200_221), False, True),
        "another day": (part(200, settled_on=TRADE_DATE), False, True),
        "its reversal": (part(200), True, True),
    },
)
def test_a_single_confirmation_counts_as_its_posting(confirmed, takes_back, counts):
    case = given("sent matched")
    answer = case.build_answer("settled")
    case.store_answer(replace(answer, settled=confirmed, takes_back=takes_back))
    take(case, POSTINGS, replace(answer, settled=part(200, 200_220, settled_on=DUE)))
    assert count_answers(case) == counts


@rows(
    "first, second, line, count",
    {
        "a resent page": ({}, {}, {}, 1),
        "two lines of a page": ({}, {}, {"place": "2"}, 2),
        "a rewritten page": ({}, {"content": "other"}, {"place": "2"}, 1),
        "two pages": ({"is_last": False}, {"number": 2}, {}, 2),
        "the last page first": ({"number": 2}, {"is_last": False}, {}, 2),
        "a page beyond the last": ({}, {"number": 2, "is_last": False}, {}, 1),
        "an earlier last page": ({"number": 2}, {}, {}, 1),
        "another statement": ({}, {"statement": "S2"}, {"place": "2"}, 1),
        "another reference": ({}, {"statement": "S2"}, {"custodian_references": {"ASRF": "2"}}, 2),
    },
)
def test_two_equal_postings_count_only_if_both_are_proved(first, second, line, count):
    case = given("sent")
    take(case, replace(POSTINGS, **first), "part_settled", custodian_references={"ASRF": "1"})
    take(case, replace(POSTINGS, **second), "part_settled", **line)
    assert count_answers(case) == count


@table(
    {
        "25/25 26/26": 2,
        "26/26 25/25 26/26": 2,
        "25/25 26/26 27/27": 3,
        "25080000/25120000 25120000/25160000": 2,
        "25080000/25120000 25080000/25160000": 1,
        "25/25 25/26": 1,
        "25/25 25120000/25160000": 1,
        "25120000/25120000 25120000/25120000": 1,
    }
)
def test_equal_postings_add_up_over_separate_periods(facts, expected):
    case = given("sent")
    for number, (start, end) in enumerate(text.split("/") for text in facts.split()):
        period = _read_period(f"202611{start}/202611{end}")
        take(case, replace(POSTINGS, statement=str(number), period=period), "part_settled")
    assert count_answers(case) == expected


@rows(
    "facts, lines, count",
    {
        "a new status": ("", "21=matched", 1),
        "a resent statement": ("", "21=matched 21=matched", 1),
        "an unchanged status": ("", "21=matched 22=matched", 1),
        "a changed status": ("", "21=matched 22=unmatched", 2),
        "changed back": ("", "21=matched 22=unmatched 23=matched", 3),
        "an older statement": ("", "21=matched 23=matched 22=unmatched", 1),
        "one of unknown order": ("matched", "21T10:00:00=matched 21=unmatched", 0),
        "after a single answer": ("matched", "20T12:00:01=unmatched", 1),
        "before a single answer": ("matched", "20T11:59:59=unmatched", 0),
        "on its day": ("matched", "20=unmatched", 0),
        "before a confirmation": ("part_settled", "20T11:59:59=unmatched", 0),
        "a settled instruction": ("settled", "21=unmatched", 0),
        "an outdated split": ("matched", "19=split", 1),
        "a known split": ("matched split", "19=split", 0),
    },
)
def test_a_pending_line_counts_if_it_is_new_and_current(facts, lines, count):
    """lines: the time and status of each. The single answers came on the 20th at noon."""
    case = given(f"sent {facts}")
    for time, answer in (line.split("=") for line in lines.split()):
        take(case, pending(time, proves_settlement=False), answer, statements_only=False)
    assert count_answers(case) == count


@rows(
    "day, settled_on, count",
    {"before": ("24", DUE, 1), "on its day": ("25", DUE, 2), "undated": ("24", None, 2)},
)
def test_a_posting_outdates_only_the_lines_of_earlier_days(day, settled_on, count):
    case = given("sent")
    take(case, POSTINGS, replace(case.build_answer("settled"), settled=part(200, settled_on=settled_on)))
    take(case, pending(day), "matched")
    assert count_answers(case) == count


@rows(
    "day, is_whole, expected",
    {
        "a whole line": ("22", True, "pending"),
        "a page by status": ("22", False, "matched pending"),
        "the same statement": ("21", True, "matched pending"),
    },
)
def test_only_a_whole_line_of_a_later_statement_replaces_all_statuses(day, is_whole, expected):
    case = given("sent")
    take(case, pending("21"), "matched")
    take(
        case,
        pending(day, is_whole=is_whole),
        replace(case.build_answer("matched"), statuses=(status("pending"),)),
    )
    assert [each.stage for each in case.list_published("custodian")[-1].statuses] == expected.split()


def take_all(case, lines: str, **changes) -> None:
    for time, _, answer in (line.rpartition("=") for line in lines.split()):
        take(case, pending(time) if time else POSTINGS, answer, statements_only=False, **changes)


@rows(
    "facts, lines, later, expected",
    {
        "still pending": ("cancel_confirmed", "21=matched", "", "pending"),
        "an older statement": ("cancel_confirmed", "19=matched", "", ""),
        "listed before its cancellation": ("", "21=matched", "nak", ""),
        "a line about the cancellation": ("cancel_confirmed", "21=cancel_pending", "", ""),
        "rejected since": ("cancel_confirmed", "21=matched 22=rejected", "", ""),
        "cancelled by a later line": ("cancel_confirmed", "21=matched 22=cancel_confirmed", "", ""),
        "cancelled by an answer": ("cancel_confirmed", "21=matched", "dropped", ""),
        "posted": ("cancel_confirmed", "21=matched settled", "", "settled"),
        "posted and reversed": ("cancel_confirmed", "settled reversed", "", ""),
        "posted and confirmed": ("cancel_confirmed", "settled", "settled", ""),
        "a known part": ("part_settled cancel_confirmed", "part_settled", "", ""),
    },
)
def test_a_line_of_a_cancelled_instruction_may_double_its_replacement(facts, lines, later, expected):
    case = given(f"sent busted cancelling {facts}")
    take_all(case, lines)
    case.add(later)
    assert list_exposed(case) == expected.split()


@rows(
    "facts, lines, expected",
    {
        "an equal line": ("", "21=matched", "pending"),
        "ours is held": ("held", "21=matched", "pending"),
        "ours is dismissed": ("dismissed", "21=matched", ""),
        "ours is dead": ("dropped", "21=matched", ""),
        "ours has settled in part": ("part_settled dropped", "21=matched", "pending"),
        "the line is cancelled": ("", "21=matched 21=dropped", ""),
        "an older cancellation": ("", "22=matched 21=dropped", "pending"),
        "also under its last status": ("", "21=dropped 21=matched", ""),
        "live again": ("", "21=dropped 22=matched", "pending"),
        "the line is split": ("", "21=split", "pending"),
        "the line is posted": ("", "21=matched settled", "settled"),
        "a reversed posting comes again": ("", "settled reversed settled", ""),
    },
)
def test_a_line_of_other_origin_may_double_our_instruction(facts, lines, expected):
    case = given(facts)
    take_all(case, lines, reference="FAX1")
    assert (list_exposed(case), count_answers(case)) == (expected.split(), 0)


@rows(
    "changes, is_equal",
    {
        "another account": ({"account": "A2"}, False),
        "another trade date": ({"trade_date": DUE}, False),
        "another settlement date": ({"settlement_date": TRADE_DATE}, True),
        "only a settlement date": ({"trade_date": None}, True),
        "only another settlement date": ({"trade_date": None, "settlement_date": TRADE_DATE}, False),
        "no date": ({"trade_date": None, "settlement_date": None}, True),
    },
)
def test_the_terms_by_which_a_line_equals_an_instruction(changes, is_equal):
    case = given()
    take(case, pending("20"), "matched", reference="", terms=TERMS._replace(**changes))
    assert bool(list_exposed(case)) is is_equal


@rows(
    "first, second, is_ended",
    {
        "the same reference, without terms": ("FAX1", {"terms": None}, True),
        "another reference": ("FAX1", {"reference": "FAX2"}, False),
        "the custodian's own reference": ("FAX1", {"custodian_references": {"ASRF": "2"}}, False),
        "the same terms": ("", {}, True),
        "other terms": ("", {"terms": TERMS._replace(account="A2")}, False),
    },
)
def test_a_cancellation_ends_only_its_own_line(first, second, is_ended):
    case = given()
    take(case, pending("21"), "matched", reference=first)
    take(case, pending("22"), "dropped", **{"reference": first} | second)
    assert bool(list_exposed(case)) is not is_ended


@rows(
    "about, is_claim, is_rejected, count",
    {
        "our instruction": (None, False, False, 1),
        "a claim on it": (None, True, False, 0),
        "a mistyped reference": ("YMISTYPED0000001", False, True, 0),
        "other business": ("FAX1", False, False, 0),
        "no reference": ("NONREF", False, False, 0),
    },
)
def test_a_single_answer_is_ours_mistyped_or_other_business(about, is_claim, is_rejected, count):
    case = given("sent")
    answer = replace(case.build_answer("matched"), about=about or case.reference)
    response = ParsedCustodianResponse("", "", {}, answer, is_claim=is_claim)
    problem = StatementProcessor(build_parser, case.deliveries).take_single(
        case.store, custodian(), 1, response
    )
    assert (problem is not None, count_answers(case)) == (is_rejected, count)
