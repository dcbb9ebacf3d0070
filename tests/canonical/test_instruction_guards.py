"""The places, conditions and amounts of an instruction, with a model-written row for each clause."""

from dataclasses import replace
from datetime import date
from decimal import Decimal

import pytest
from instruction_samples import instruction
from scenes.tooling.named_rows import table
from small_trade import AGREED, DEARER, DEAREST, FUNDS, agree, build, figures, notice, report, single

from canonical.amounts import Money, Price
from canonical.conditions import Conditions
from canonical.message import Role
from canonical.release.recalculation import Recalculation
from canonical.security import SecurityKind
from canonical.settlement.breakdown import break_down
from canonical.settlement.conditions import StatedConditions, annotate_conditions, derive_conditions
from canonical.settlement.disputes import is_same_detail
from canonical.settlement.instruction import CounterpartyClaim, Movement, QuantityType
from canonical.settlement.places import (
    assign_places,
    keep_places,
    keeps_usual_ssi,
    list_linked_places,
    locate_sides,
)
from canonical.settlement.quantity_type import KindEvidence, KindStatement, decide_quantity_type
from canonical.settlement.standing_details import StandingDetail, Traded
from canonical.trade import BondTerms, SettlementSide

SALE = replace(instruction(Movement.DELIVER), own=None, other=None)  # 500 at 231.15, less 57.79
FRANKFURT, PARIS = "DAKVDEFF", "SICVFRPP"  # linked by T2S
TOKYO, UNKNOWN = "JJSDJPJT", "ELSEDEFF"
DAY = date(2026, 12, 22)


def state_places(own: str | None, claimed: str | None):
    return replace(SALE, place=own, claim=CounterpartyClaim(place=claimed))


@table(
    "own, claimed, is_approved, expected",
    {
        "a link": (PARIS, FRANKFURT, False, (FRANKFURT, PARIS, FRANKFURT)),
        "no link": (TOKYO, FRANKFURT, False, (TOKYO, None, FRANKFURT)),
        "only theirs": (None, FRANKFURT, False, (FRANKFURT, FRANKFURT, None)),
        "theirs is unknown": (TOKYO, UNKNOWN, False, (TOKYO, None, None)),
        "against an SSI": (TOKYO, UNKNOWN, True, (TOKYO, None, UNKNOWN)),
        "ours is unknown": (UNKNOWN, TOKYO, False, (UNKNOWN, None, None)),
    },
)
def test_the_named_the_own_and_the_compared_place(own, claimed, is_approved, expected):
    found = assign_places(state_places(own, claimed), is_approved=is_approved)
    assert (found.place, found.own_place, found.claim.place) == expected


@table(
    "recorded, own, claimed, changed",
    {
        "one place, and none is stated": ((TOKYO, None), None, None, None),
        "another BIC of it": ((TOKYO, None), f"{TOKYO}XXX", None, None),
        "it is the counterparty's": ((FRANKFURT, None), PARIS, FRANKFURT, None),
        "another place": ((TOKYO, None), PARIS, None, (PARIS, None)),
        "the first place": ((None, None), PARIS, None, (PARIS, None)),
        "two places, and none is stated": ((FRANKFURT, PARIS), None, None, None),
        "other BICs of both": ((FRANKFURT, PARIS), f"{PARIS}XXX", f"{FRANKFURT}XXX", None),
        "the counterparty moves": ((FRANKFURT, PARIS), None, PARIS, (PARIS, PARIS)),
        "the owner moves": ((FRANKFURT, PARIS), FRANKFURT, None, (FRANKFURT, FRANKFURT)),
        "from a shared place": ((PARIS, PARIS), FRANKFURT, None, (FRANKFURT, FRANKFURT)),
    },
)
def test_recorded_places_stay_unless_a_message_changes_them(recorded, own, claimed, changed):
    found = keep_places(state_places(own, claimed), replace(SALE, place=recorded[0], own_place=recorded[1]))
    assert (found.place, found.own_place) == (changed or recorded)


@pytest.mark.parametrize(("stated", "expected"), [(None, PARIS), (TOKYO, TOKYO)])
def test_a_side_with_a_linked_number_has_stated_its_counterpartys_place(stated, expected):
    numbered = (SettlementSide(participant="DAKV/1234"), PARIS)
    assert locate_sides(numbered, (None, stated)) == (FRANKFURT, expected)
    assert locate_sides((None, stated), numbered) == (expected, FRANKFURT)


@table(
    "book, keeps, linked",
    {
        "an SSI for France": ([{"market": "FR"}], True, []),
        "for French securities": ([{"security": "FR"}], True, []),
        "for everything": ([{}], False, []),
        "without a link": ([{"market": "FR", "place": TOKYO}], False, []),
        "one is for that depository": ([{"market": "FR"}, {"market": FRANKFURT}], False, []),
        "for a linked depository": ([{"market": PARIS}, {"market": TOKYO, "place": TOKYO}], False, [PARIS]),
        "for two of them": ([{"market": PARIS}, {"market": "IT", "place": "MOTIITMM"}], False, []),
    },
)
def test_the_ssi_for_a_french_share_against_a_counterparty_in_frankfurt(book, keeps, linked):
    ssis = [StandingDetail(**{"since": DAY, "place": PARIS} | keys) for keys in book]
    assert keeps_usual_ssi(ssis, Traded("F1", "EUR", "FR0000120271", FRANKFURT, DAY)) is keeps
    assert list_linked_places(ssis, FRANKFURT) == linked


def agree_fund(funds: str = FUNDS, **words):
    return agree(report(funds, **words), figures(funds, **words)).funds[0]


BOUGHT, SOLD, TWO_PARTS = (
    agree_fund(),
    agree_fund(side="sell"),
    agree_fund("F1 150 price=99, F1 150 price=101"),
)
SHORT, EXEMPT = {"short_sale": "short"}, {"short_sale": "short_exempt"}
OMIT, WHOLE = {"do_not_instruct": True}, {"partial_settlement": "NPAR"}


@table(
    "fund, brokers, managers, expected",
    {
        "a hold is a firm's own": (BOUGHT, [{"hold": True}], [{"hold": False}], ({"hold": True}, None)),
        "either forbids parts": (BOUGHT, [WHOLE], [{"partial_settlement": "PART"}], (WHOLE, WHOLE)),
        "the broker reports a short sale": (SOLD, [SHORT], [], (None, SHORT)),
        "the manager's kind prevails": (SOLD, [SHORT], [EXEMPT], (None, EXEMPT)),
        "a purchase is not short": (BOUGHT, [SHORT], [], (None, None)),
        "a block is not instructed": (BOUGHT, [OMIT, None], [], (OMIT, None)),
        "all parts, or only one": (TWO_PARTS, [OMIT, OMIT], [None, OMIT], (OMIT, None)),
        "the other part has conditions": (TWO_PARTS, [], [{"hold": True}, OMIT], (None, {"hold": True})),
    },
)
def test_the_conditions_of_the_brokers_and_the_managers_instruction(fund, brokers, managers, expected):
    sides = ((AGREED[0][1], brokers), (AGREED[1][1], managers))
    stated = [
        StatedConditions(sent, fields and Conditions(**fields)) for sent, parts in sides for fields in parts
    ]
    found = [derive_conditions(fund, stated, role) for role in (Role.BROKER, Role.INVESTOR)]
    assert found == [fields and Conditions(**fields) for fields in expected]


@table(
    "fields, is_bond, kinds",
    {
        "a usual code beside another": ({"trade": ("CDIV", "XBNS")}, True, "CONDITION"),
        "a bond ex coupon": ({"trade": ("XCPN",)}, True, ""),
        "a share ex coupon": ({"trade": ("XCPN",)}, False, "CONDITION"),
        "a hold": ({"hold": True}, False, "OWN_CONDITION"),
        "a threshold for parts": ({"partial_settlement": "PARQ"}, False, "OWN_CONDITION"),
        "a short sale": (SHORT, False, "SHORT_SALE"),
    },
)
def test_the_conditions_that_an_instruction_must_carry(fields, is_bond, kinds):
    found = annotate_conditions(Conditions(**fields), Role.BROKER, is_bond=is_bond)
    assert [annotation.kind.name for annotation in found] == kinds.split()


def euro(amount: str) -> Money:
    return Money(amount=Decimal(amount), currency="EUR")


def priced(value: str, currency: str = "EUR") -> dict:
    return {"price": Price(value=Decimal(value), currency=currency), "gross": None}


BOND = {"terms": replace(SALE.terms, bond=BondTerms(factor=Decimal("0.5")))}
PIECES = {"terms": replace(SALE.terms, per_piece=True)}


@table(
    "changes, adds_up",
    {
        "as stated": ({}, True),
        "a cent off": ({"net": euro("115517.22")}, False),
        "with interest": ({"net": euro("115518.21"), "accrued": euro("1")}, True),
        "the price is half a cent off": (priced("231.15001"), True),
        "a whole cent": (priced("231.15002"), False),
        "in another currency": (priced("231.15", "USD"), False),
        "with a factor": (priced("462.3") | BOND, True),
        "no price": ({"gross": None, "price": None}, False),
    },
)
def test_amounts_are_listed_only_if_they_add_up(changes, adds_up):
    found = break_down(SALE.model_copy(update=changes))
    assert (found and found.gross) == (115_575 if adds_up else None)


@table(
    "changes, stated, evidence, listed, expected",
    {
        "no sign of a bond": ({"accrued": euro("0")}, "none", {}, "", "units"),
        "an unlisted security": ({}, "none", {"presumes_units": False}, "", "unlisted"),
        "interest": ({"accrued": euro("1")}, "none", {}, "", "unstated"),
        "on stated units": ({"accrued": euro("1")}, "units", {}, "", "units"),
        "the counterparty's face amount": ({}, "units", {"other_says_face": True}, "", "unstated"),
        "a list ends that doubt": ({}, "units", {"other_says_face": True}, "units", "units"),
        "units of an agreed bond": (BOND, "units", {}, "", "unstated"),
        "message against list": ({}, "units", {}, "face_amount", "conflict"),
        "200 percent": (BOND | priced("2"), "none", {}, "", "face_amount"),
        "more": (BOND | priced("2.01"), "none", {}, "", "price"),
        "near a stated percentage": (
            priced("30"),
            "percent_of_face",
            {"percent_price": 3},
            "",
            "face_amount",
        ),
        "several prices": ({"price": None, "gross": euro("1000")}, "face_amount", {}, "", "face_amount"),
        "and no gross amount": ({"price": None, "gross": None}, "face_amount", {}, "", "price"),
        "a bond by the piece": (PIECES, "none", {"kind": SecurityKind.GOVERNMENT_BOND}, "", "units"),
        "pieces against a list": (PIECES, "none", {}, "face_amount", "master_data"),
        "pieces settle no own doubt": (PIECES, "unclear", {}, "", "unstated"),
        "nor a price per unit": (PIECES, "bond_per_unit", {}, "", "per_unit"),
    },
)
def test_units_or_face_amount(changes, stated, evidence, listed, expected):
    types = set(map(QuantityType, listed.split()))
    assert (
        decide_quantity_type(
            SALE.model_copy(update=changes), KindEvidence(KindStatement(stated), **evidence), types
        )
        == expected
    )


@table(
    "name, ours, theirs, is_same",
    {
        "an account's name": ("account_name", "Fund A", "A Fund", True),
        "an account": ("account", "1", "2", False),
        "two owners": ("owner", TOKYO, PARIS, False),
        "our owner by name": ("owner", "Fund A", PARIS, True),
        "theirs": ("owner", PARIS, "Fund A", True),
    },
)
def test_two_texts_for_one_detail(name, ours, theirs, is_same):
    assert is_same_detail(name, ours, theirs) is is_same


def adopt(**words):
    return build("calculation_request", "B2", **{"about": "B1", "adopts": True} | words)


LATER = {"settlement_date": "2026-11-26"}


@table(
    "new, sent, matches",
    {
        "nothing changes": ({}, report(), False),
        "only the changed fund": ({"funds": DEARER}, single("F1 200 commission=120", "B2"), True),
        "other amounts": ({"funds": DEARER}, report(DEAREST), False),
        "an adoption": ({"funds": DEARER}, adopt(), True),
        "of the new total": ({"funds": DEARER}, adopt(net="30143"), True),
        "of another": ({"funds": DEARER}, adopt(net="30033"), False),
        "a mere question": ({"funds": DEARER}, adopt(adopts=False), False),
        "the new date": (LATER, notice(**LATER), True),
        "the old date": (LATER, notice(), False),
        "an adoption has no date": (LATER, adopt(), False),
    },
)
def test_a_request_for_the_recalculated_trade(new, sent, matches):
    assert (
        Recalculation(agree(*AGREED), agree(report(**new), figures(**new))).matches_request(sent) is matches
    )


@pytest.mark.parametrize("side", ["buy", "sell"])
def test_a_fund_owes_a_higher_commission_on_either_side(side):
    old, new = (agree(report(funds, side=side), figures(funds, side=side)) for funds in (FUNDS, DEARER))
    assert [change.owed for change in Recalculation(old, new).funds] == [110]
