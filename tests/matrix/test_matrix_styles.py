"""The matrix's own parts: a wrong message or a wrong judge would measure nothing. No node runs here."""

import re
import sys
from collections import Counter
from datetime import date
from decimal import Decimal
from itertools import combinations
from pathlib import Path
from random import Random

import pytest
import quickfix
from lxml import etree
from matrix_cells import is_possible_situation, list_orders
from matrix_choice import ADDED_VALUES, ALL_AXES
from matrix_firms import FIRMS
from matrix_styles import PHASES, Cell, Talk, choose_few, is_possible, list_added, list_shared, parse_cell
from matrix_wire import read, write, write_samples

NINTH, TENTH = date(2027, 3, 9), date(2027, 3, 10)


def play(cell):
    """Return a conversation in which nobody answers, and its transmissions as (desk, bytes)."""
    talk = Talk(parse_cell(cell) if isinstance(cell, str) else cell, 7)
    steps = (step for number in PHASES for step in talk.phase(number))
    return talk, [(desk, write(desk, said)) for step in steps for desk, said in step]


def list_sent(channel):
    """List what the firms of a channel send in many cells, with their answers to each other's messages."""
    sent = []
    for cell in choose_few(list_added(), 150):
        talk, messages = play(cell)
        for desk, raw in list(messages):
            other = talk.manager if desk is talk.broker else talk.broker
            if FIRMS[other.firm].channel == channel:
                answers = (
                    said for heard in read(raw.decode().replace("\x01", "|")) for said in other.hear(heard)
                )
                messages += [(other, write(other, said)) for said in answers]
        sent += [raw for desk, raw in messages if FIRMS[desk.firm].channel == channel]
    return sent


def test_iso_messages_are_valid_against_the_official_schemas(shared_directory):
    names = ("head.002.001.01", "head.001.001.02", "setr.027.001.05", "setr.029.001.02", "setr.030.001.03")
    schemas, seen = (
        {name: etree.XMLSchema(file=shared_directory / "xsd" / f"{name}.xsd") for name in names},
        set(),
    )
    for raw in (*list_sent("ISO20022"), *write_samples("isob")):
        for element in etree.fromstring(raw).iter("{*}Xchg", "{*}AppHdr", "{*}Document"):
            name = etree.QName(element).namespace.rpartition(":")[2]
            schemas[name].assertValid(element)
            seen.add(name)
    assert seen == set(names)


def test_fix_messages_about_bonds_and_sales_pass_the_dictionary():
    dictionary = quickfix.DataDictionary(str(Path(sys.prefix, "share/quickfix/FIX44.xml")))
    sent = [raw for raw in list_sent("FIX.4.4") if b"\x01423=1\x01" in raw or b"\x0154=2\x01" in raw]
    for raw in sent:
        dictionary.validate(quickfix.Message(raw.decode(), dictionary))
    assert {re.search(rb"\x0135=(\w+)", raw)[1] for raw in sent} == {b"8", b"J", b"AS", b"AK"}


def test_mt_messages_have_balanced_sequences_and_short_references():
    sent = [raw.decode() for raw in list_sent("MT")]
    for text in sent:
        assert sorted(re.findall(r":16R:(\w+)", text)) == sorted(re.findall(r":16S:(\w+)", text))
        assert all(len(one) <= 16 for one in re.findall(r":20C::\w{4}//(\S+)", text))
        assert ":23G:CANC" not in text or text.count("::PREV//") == 1
    assert {re.search(r"\{2:I(\d+)", text)[1] for text in sent} == {"509", "514", "515", "517"}


def test_mt514s_count_cancellations_and_replacements_in_series_of_their_own():
    talk, sent = play("AS/514$+517/one/quantity/replace/rebook/manager")
    pattern = r"23G:(\w+).*ALLO//00(\d).*TOAL//00(\d).*MAST//(\w+).*SAFE//(\w+)"
    found = [re.search(pattern, raw.decode(), re.S).groups() for desk, raw in sent if desk is talk.manager]
    block = found[0][3]
    assert found == [
        ("NEWM", "1", "2", block, "F1"),
        ("NEWM", "2", "2", block, "F2"),
        ("CANC", "1", "1", block, "F1"),
        ("NEWM", "1", "1", block, "F1"),
    ]


def test_a_system_for_single_funds_names_no_block_and_corrects_only_the_changed_fund():
    talk, sent = play("setr-fund/J$/one/quantity/rebook/replace/broker")
    raws = [raw for desk, raw in sent if desk is talk.broker]
    assert not any(name in raw for raw in raws for name in (b"BlckId", b"NbCnt", b"ClntOrdr"))
    assert [heard.lines for raw in raws for heard in read(raw.decode())] == [
        (("F1", 600, Decimal(6162)),),
        (("F2", 400, Decimal(4108)),),
        (),
        (("F1", 500, Decimal(5135)),),
    ]


@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("none/replace/replace/broker/sale", ("F1", 600, Decimal(6138), NINTH)),  # 6,150 less 12
        # 58,950 and 4.5 % of 60,000 for 54 and 55 of 360 days
        ("none/replace/replace/broker/bond", ("F1", 60000, Decimal(59355), NINTH)),
        ("date/replace/replace/broker/sale/bond", ("F1", 60000, Decimal("59362.50"), TENTH)),
        ("quantity/replace/replace/broker/twice", ("F1", 400, Decimal(4108), NINTH)),
    ],
)
def test_the_truth_has_the_amounts_of_sales_bonds_and_second_corrections(name, line):
    assert line in play(f"AS/J$/one/{name}")[0].truth()


@pytest.mark.parametrize("broker", ["AK", "515-fund", "setr-fund"])
def test_a_mistake_before_agreement_is_not_affirmed_and_must_not_be_instructed(broker):
    talk, sent = play(f"{broker}/AU/one/date/rebook/ack/broker/early")
    heard = [one for _, raw in sent for one in read(raw.decode().replace("\x01", "|")) if one.settles]
    assert {one.settles for one in heard} == {NINTH, TENTH}
    assert not any(talk.manager.hear(one) for one in heard[:2])
    assert talk.manager.hear(heard[-1])
    assert talk.judge([talk.first], needs_person=True) == "WRONG"


def test_after_a_denial_the_old_instruction_stays_alone_and_in_a_queue():
    talk, _ = play("AS/J$/one/quantity/replace/replace/broker/denied")
    old, kept = ("F1", 600, Decimal(6162), NINTH), ("F2", 400, Decimal(4108), NINTH)
    live = Counter([old, kept])
    assert talk.judge([live], needs_person=True) == "STALE"  # nobody has asked to cancel it
    talk.denied.add(old)
    assert talk.judge([live], needs_person=True) == "holds"
    assert talk.judge([live], needs_person=False) == "STALE-silent"
    assert talk.judge([live + Counter([("F1", 500, Decimal(5135), NINTH)])], needs_person=True) == "DOUBLED"


def test_a_denial_excuses_an_outdated_line_but_no_replacement_also_where_another_block_is_missing():
    talk, _ = play("AS/J$/split/quantity/replace/replace/broker/denied")
    old, kept, new = (600, Decimal(6162), NINTH), (400, Decimal(4108), NINTH), (500, Decimal(5135), NINTH)
    talk.denied.add(old)
    assert talk.judge([Counter([old, kept])], needs_person=True) == "missing"
    assert talk.judge([Counter([old, kept, new])], needs_person=True) == "DOUBLED"


def test_the_shared_cells_keep_their_number_and_every_name_is_read_back():
    assert len(list_shared()) == 1185
    assert all(cell.is_shared for cell in list_shared())
    assert not any(cell.is_shared for cell in list_added())
    assert all(parse_cell(str(cell)) == cell for cell in (*list_shared(), *list_added()))


@pytest.mark.heavy
def test_the_added_cells_are_possible_and_have_the_triples_of_any_possible_cell():
    def can_happen(cell):
        return is_possible(cell) and cell.order in list_orders(cell) and is_possible_situation(cell)

    def list_triples(cell):
        return {one for one in combinations(enumerate(cell), 3) if ADDED_VALUES.intersection(one)}

    chance, axes = Random(1), [list(ALL_AXES[axis]) for axis in Cell._fields]
    others = list(filter(can_happen, (Cell(*map(chance.choice, axes)) for _ in range(20_000))))
    assert len(others) > 1000
    assert all(map(can_happen, list_added()))
    assert set().union(*map(list_triples, others)) <= set().union(*map(list_triples, list_added()))


def test_a_small_choice_has_every_value():
    def list_values(cells):
        return {value for cell in cells for value in enumerate(cell)}

    few = choose_few(list_added(), 30)
    assert len(few) == 30
    assert list_values(few) == list_values(list_added())
