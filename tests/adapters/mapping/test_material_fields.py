"""A field that changes quantity, money or the kind of trade is read, neutral, or rejects the message."""

import tarfile
from decimal import Decimal
from pathlib import Path

import pytest
from scenes.messages.iso_trade import COMMISSION, PLAIN, TAX, trade
from scenes.messages.mapping_scene import (
    FIX_VERSIONS,
    MAPPINGS,
    TESTS,
    codec,
    fix_bytes,
    given_for,
    mapping,
    sample,
)

from adapters.mapping.file import MappingError, MappingFile, load_mapping
from adapters.mapping.mapping import MappingResult, read_native
from canonical.problems import Rule

TERMS = "54=1|48=JP3633400001|22=4|15=USD|75=20261120|64=20261125|6=50|"
BROKER, INVESTOR = "453=1|448=BRKAJPJT|447=B|452=1|", "453=1|448=ASMGJPJT|447=B|452=9|"
ONE, TWO = "78=1|79=F1|80=500|154=25000|", "78=2|79=F1|80=200|154=10000|{}79=F2|80=300|154=15000|{}"
HEADS = {
    "J": f"35=J|70=J1|71=0|626=1|{BROKER}{TERMS}53=500|",
    "AS": f"35=AS|755=A1|71=0|794=3|{INVESTOR}{TERMS}53=500|",
    "AK": f"35=AK|664=K1|666=0|773=2|665=4|{INVESTOR}{TERMS}79=F1|80=500|118=25000|",
    "8": f"35=8|17=E1|37=O1|150=F|39=2|151=0|14=500|{INVESTOR}{TERMS}",
}
UNEXPLAINED = "78=1|79=F1|80=500|154=24875|"  # 500 x 50 is 25,000


def fix(
    message: str,
    block: str = "",
    accounts: str = ONE,
    *,
    dialect: str = "fix44",
    rules: MappingFile | None = None,
) -> MappingResult:
    """Read a FIX message. block: further fields in front of the accounts."""
    name, text = f"{dialect}/{message}", HEADS[message] + block + (accounts if message in ("J", "AS") else "")
    decoded = codec(name).decode(fix_bytes(text, FIX_VERSIONS[dialect]))
    return read_native(rules or mapping(name), decoded, given_for(name))


def mt515(*changes: tuple[str, str], rules: MappingFile | None = None) -> MappingResult:
    """Read the sample MT515. changes: one of its lines, and the lines that replace it."""
    name, raw = sample("mt/MT515/confirmation")
    text = raw.decode()
    for old, new in changes:
        assert old in text
        text = text.replace(old, new.replace("{}", old), 1)
    return read_native(rules or mapping(name), codec(name).decode(text.encode()), given_for(name))


def amounts(*lines: str) -> tuple[str, str]:
    return ":16S:SETDET", "\n".join((":16R:AMT", *lines, ":16S:AMT", "{}"))


def attributes(*lines: str) -> tuple[str, str]:
    return ":16S:CONFDET", "\n".join((":16R:FIA", *lines, ":16S:FIA", "{}"))


def assert_rejected(said: MappingResult, field: str, cause: str) -> None:
    assert said.messages == ()
    assert [(problem.field, problem.rule) for problem in said.problems] == [(field, Rule.UNSUPPORTED)]
    assert cause in said.problems[0].text


def assert_taken(said: MappingResult) -> None:
    assert said.problems == ()
    assert said.messages


def own_mapping(tmp_path: Path, text: str) -> MappingFile:
    path = tmp_path / "own.toml"
    path.write_text(text)
    return load_mapping(path, MAPPINGS)


@pytest.mark.parametrize("dialect", ["fix44", "fix50sp2"])
@pytest.mark.parametrize("message", HEADS)
@pytest.mark.parametrize(
    ("fields", "field", "cause"),
    [
        ("167=REPO|916=20261125|917=20261201|", "167", "repos"),
        ("916=20261125|917=20261201|", "916", "second leg"),
        ("167=FUT|200=202612|", "167", "futures"),
        ("200=202612|", "200", "future or option"),
        ("201=0|202=55|", "202", "future or option"),
        ("461=OCASPS|", "461", "derivative"),
        ("762=Repo|", "762", "repos"),
        ("167=CS|762=CFD|", "762", "swaps"),
        ("167=FOR|", "167", "foreign exchange"),
        ("460=13|", "460", "financing"),
        ("854=1|", "854", "contracts"),
        ("423=9|", "423", "yield"),
        ("555=1|600=X|", "555[1]", "legs"),
        ("711=1|311=X|", "711[1]", "underlying"),
        ("232=1|233=HAIRCUT|234=2|", "232[1]/233", "stipulation"),
        ("172=1|", "172", "free of payment"),
    ],
)
def test_fix_message_is_rejected_with_the_cause(
    dialect: str, message: str, fields: str, field: str, cause: str
):
    assert_rejected(fix(message, fields, dialect=dialect), field, cause)


@pytest.mark.parametrize("message", HEADS)
@pytest.mark.parametrize(
    "fields",
    [
        "167=CS|460=5|461=ESVUFR|228=1.0|231=1|854=0|423=2|775=0|544=1|172=0|81=0|106=Toyota|107=TOYOTA|",
        "120=USD|155=1.00|156=M|119=25000.00|238=0|237=0.0|159=0|555=0|711=0|",
        "167=CORP|541=20300101|200=203001|223=0.05|235=MATURITY|236=0.04|157=0|232=1|233=MINDNOM|234=1000|",
        "167=ETF|762=Swap-based|",
        "167=WAR|201=1|202=55|711=1|311=7203|",
    ],
)
def test_neutral_and_descriptive_fix_fields_pass(message: str, fields: str):
    assert_taken(fix(message, fields))


@pytest.mark.parametrize(
    ("fields", "field", "cause"),
    [
        ("172=1|", "78[2]/172", "free of payment"),
        ("172=2|", "78[2]/172", "tri-party"),
        ("81=2|", "78[2]/81", "step-in"),
        ("136=1|137=0.1|139=9|891=2|", "78[2]/136[1]/891", "in percent"),
    ],
)
def test_a_field_of_one_account_is_named_by_its_place(fields: str, field: str, cause: str):
    assert_rejected(fix("J", accounts=TWO.format("", fields)), field, cause)


def test_amounts_matter_only_where_the_message_states_what_a_fund_pays():
    assert_rejected(fix("J", "238=125|", UNEXPLAINED), "238", "concession")
    assert_taken(fix("8", "238=125|12=30|13=3|159=7|"))


@pytest.mark.parametrize("dialect", ["fix44", "fix50sp2"])
@pytest.mark.parametrize("message", ["J", "AS"])
@pytest.mark.parametrize(("tag", "cause"), [("231", "only a lot size"), ("238", "concession")])
def test_a_descriptive_field_passes_only_if_stated_amounts_add_up(dialect, message, tag, cause):
    assert_taken(fix(message, f"{tag}=25|", dialect=dialect))
    assert_rejected(fix(message, f"{tag}=25|", UNEXPLAINED, dialect=dialect), tag, cause)
    assert fix(message, f"{tag}=25|", "78=1|79=F1|80=500|", dialect=dialect).problems[0].field == tag


def test_a_multiplier_in_a_notice_needs_a_gross_amount_without_it():
    assert_taken(fix("8", "231=25|381=25000|"))
    for fields in ("231=25|", "231=25|381=625000|", "231=0.01|"):
        assert_rejected(fix("8", fields), "231", "multiplier")


def test_a_cancellation_is_taken_whatever_it_repeats():
    raw = fix_bytes(f"35=J|70=J2|71=2|72=J1|{BROKER}{TERMS}53=500|167=FUT|231=25|")
    assert_taken(read_native(mapping("fix44/J"), codec("fix44/J").decode(raw), given_for("fix44/J")))


@pytest.mark.parametrize("message", ["J", "AS"])
@pytest.mark.parametrize("tag", ["159", "540"])
def test_accrued_interest_of_a_block_belongs_to_its_only_account(message: str, tag: str):
    said = fix(message, f"{tag}=20|", "78=1|79=F1|80=500|154=25020|")
    assert said.messages[-1].model_dump()["funds"][0]["accrued"]["amount"] == Decimal(20)


def test_accrued_interest_of_a_block_must_be_that_of_its_accounts():
    assert_taken(fix("J", "159=20|", TWO.format("742=8|", "742=12|")))
    assert_rejected(fix("J", "159=20|", TWO.format("742=8|", "742=13|")), "159", "accrued interest")
    assert_rejected(fix("J", "159=20|", TWO.format("", "")), "159", "accrued interest")
    assert_rejected(fix("J", "159=20|", ONE + "742=21|"), "159", "accrued interest")


def test_fees_in_front_of_the_accounts_are_not_dropped():
    assert_rejected(fix("J", "136=1|137=5|139=4|"), "136[1]/137", "fee or tax")


def test_a_later_fragment_is_checked_too():
    head = HEADS["J"] + "892=2|893={}|78=1|"
    texts = (head.format("N") + "79=F1|80=200|154=10000|", head.format("Y") + "79=F2|80=300|154=15000|172=1|")
    parts = [codec("fix44/J").decode(fix_bytes(text))[0] for text in texts]
    said = read_native(mapping("fix44/J"), parts, given_for("fix44/J"))
    assert_rejected(said, "part 2: 78[1]/172", "free of payment")


def test_negative_accrued_interest_is_read():
    ex_coupon = "<IntrstTp>XINT</IntrstTp><AcrdIntrstAmt><Amt Ccy='JPY'>3</Amt></AcrdIntrstAmt>"
    for said in (
        fix("AK", "159=-3|"),
        fix("J", "159=-3|"),
        fix("J", accounts=ONE + "742=-3|"),
        mt515(amounts(":19A::ACRU//NJPY3,"), ("SETT//JPY56972601", "SETT//JPY56972598")),
        trade(details=ex_coupon, net="<Amt Ccy='JPY'>300327</Amt>"),
    ):
        assert said.problems == ()
        assert said.messages[-1].funds[0].accrued.amount == -3


def test_a_notice_keeps_its_settlement_currency():
    for said in (fix("8", "120=JPY|155=150|"), fix("AS", "120=JPY|", accounts="")):
        assert said.messages[0].block.settlement_currency == "JPY"
    assert fix("8", "120=USD|").messages[0].block.settlement_currency is None


def test_the_settlement_amount_of_a_block_is_never_divided():
    own = TWO.format("737=1500000|", "737=2250000|")
    assert_taken(fix("J", "120=JPY|119=3750000|", own))
    assert_rejected(fix("J", "120=JPY|119=3750001|", own), "119", "cannot be divided")
    assert_rejected(fix("J", "120=JPY|119=3750000|", TWO.format("", "")), "119", "cannot be divided")


@pytest.mark.parametrize(
    ("fields", "field", "cause"),
    [
        ("119=25001|", "119", "names no other currency"),
        ("155=150|", "155", "needs a settlement currency"),
        ("120=JPY|", "120", "the amount in JPY is missing"),
        ("120=JPY|155=150|156=M|", "120", "not derived from a rate"),
        ("120=JPY|119=3750000|155=150|156=D|", "155", "never inverted"),
        ("120=EUR|119=24271.84|155=1.03|156=M|", "155", "never inverted"),
        ("120=JPY|119=3750000|155=1.5|", "155", "far from the settlement amount"),
        ("120=XYZ|119=3750000|", "120", "ISO 4217"),
    ],
)
def test_a_second_currency_that_does_not_fit_is_rejected(fields: str, field: str, cause: str):
    problem = fix("AK", fields).problems[0]
    assert problem.field == field
    assert cause in problem.text


@pytest.mark.parametrize(("rate", "unit"), [("150", "USD"), ("0.0066666667", "JPY")])
def test_the_amounts_show_the_direction_of_a_rate_that_has_none(rate: str, unit: str):
    [confirmation] = fix("AK", f"120=JPY|119=3750000|155={rate}|").messages
    found = confirmation.funds[0].settlement_amount.rate
    assert (found.unit_currency, found.value) == (unit, Decimal(rate))


def test_an_ignored_factor_or_currency_stays_unread(tmp_path: Path):
    rules = own_mapping(tmp_path, 'extends = "fix44/AK"\nignores = ["228", "119", "120", "155"]')
    assert fix("AK", "228=7|120=JPY|119=5|155=3|", rules=rules).messages == fix("AK").messages


@pytest.mark.parametrize(
    ("change", "field", "cause"),
    [
        (
            amounts(":19A::RESU//USD379817,", ":92B::EXCH//USD/JPY/150,"),
            "SETDET/AMT[5]/19RESU/currency",
            "in the AMT block of :19A::SETT",
        ),
        (amounts(":19A::OCMT//USD379817,"), "SETDET/AMT[5]/19OCMT/currency", "beside the net amount"),
        (amounts(":19A::OCMT//JPY5,"), "SETDET/AMT[5]/19OCMT/amount", "other than the net amount"),
        (attributes(":12C::CLAS//FFICSX"), "CONFDET/FIA/12CLAS/code", "derivatives"),
        (("UNIT", "AMOR"), "CONFDET/36CONF/type", "factor"),
        (("SETR//TRAD", "SETR//REDM"), "SETDET/22SETR/code", "not a purchase"),
        (amounts(":19A::PSTA//JPY5,"), "SETDET/AMT[5]/19PSTA/amount", "other than the net amount"),
        (("APMT", "FREE"), "CONFDET/22PAYM/code", "free of payment"),
        (("SETR//TRAD", "SETR//PORT"), "SETDET/22SETR/code", "purchases and sales"),
    ],
)
def test_mt515_is_rejected_with_the_cause(change: tuple[str, str], field: str, cause: str):
    assert_rejected(mt515(change), field, cause)


@pytest.mark.parametrize(
    ("change", "field", "cause"),
    [
        (amounts(":19A::SHIP//JPY5,"), "SETDET/AMT[5]/19SHIP/amount", "fee or tax"),
        (attributes(":36B::SIZE//UNIT/100,"), "CONFDET/FIA/36SIZE/quantity", "contract size"),
    ],
)
def test_a_descriptive_mt_field_is_blamed_only_if_the_amounts_do_not_add_up(change, field, cause):
    assert_taken(mt515(change))
    assert_rejected(mt515(change, ("JPY56972601", "JPY56972606")), field, cause)


def sequence_before(end: str, name: str) -> tuple[str, str]:
    return end, f":16R:{name}\n:19A::OTHR//JPY5,\n:16S:{name}\n{{}}"


@pytest.mark.parametrize(
    ("end", "name", "field"),
    [
        (":16S:CONFDET", "DIGPAYSETT", "CONFDET/DIGPAYSETT"),
        (":16S:SETDET", "DIGPAYSETT", "SETDET/DIGPAYSETT"),
        (":16S:AMT", "OWN", "SETDET/AMT[1]/OWN"),
        (":16R:CONFDET", "AMT", "AMT"),
        (":16S:SETDET", "A/[", "SETDET/16R"),
    ],
)
def test_an_unknown_or_misplaced_mt_sequence_rejects_the_trade(tmp_path: Path, end, name, field):
    others = own_mapping(tmp_path, 'extends = "mt/MT515"\nignores = ["OTHER", "SETDET/AMT/19SHIP"]')
    for rules in (None, others):
        assert_rejected(mt515(sequence_before(end, name), rules=rules), field, "sequence is not known")


@pytest.mark.parametrize("place", ["DIGPAYSETT", "SETDET/DIGPAYSETT"])
def test_a_mapping_ignores_an_unknown_mt_sequence_by_naming_it(tmp_path: Path, place: str):
    rules = own_mapping(tmp_path, f'extends = "mt/MT515"\nignores = ["{place}"]')
    said = mt515(sequence_before(":16S:SETDET", "DIGPAYSETT"), rules=rules)
    assert (said.problems, said.messages) == ((), mt515().messages)


def test_vat_is_read_as_consumption_tax():
    assert mt515(("19A::COAX", "19A::VATA")).messages == mt515().messages


def test_neutral_mt_fields_pass():
    neutral = (
        amounts(":19A::OCMT//JPY56972601,"),
        amounts(":19A::WITH//JPY0,"),
        amounts(":19A::PSTA//JPY56972601,"),
        ("SETR//TRAD", "SETR//SUBS"),
        amounts(":19A::BOOK//JPY7,"),
    )
    assert_taken(mt515(*neutral, attributes(":12C::CLAS//ESVUFR", ":92A::CUFC//1,", ":92A::PRFC//0,9")))


def test_a_second_amount_with_the_same_qualifier_is_not_dropped():
    assert [problem.field for problem in mt515(amounts(":19A::EXEC//JPY5,")).problems] == [
        "SETDET/AMT/19EXEC/amount"
    ]


@pytest.mark.parametrize(
    ("parts", "field", "cause"),
    [
        ({"side": "LEND"}, "TradDtls/Sd", "lending"),
        (
            {
                "rest": "<FinInstrmAttrbts><ClssfctnTp><AltrnClssfctn><Id>RP</Id><Issr>ISIT</Issr>"
                "</AltrnClssfctn></ClssfctnTp></FinInstrmAttrbts>"
            },
            "FinInstrmAttrbts/ClssfctnTp/AltrnClssfctn/Id",
            "financing",
        ),
        ({"after_side": "<TradTxTp><Cd>FUTR</Cd></TradTxTp>"}, "TradDtls/TradTxTp/Cd", "futures"),
        (
            {"amounts": f"{COMMISSION}{TAX}<ConvtdAmt><Amt Ccy='USD'>2002.2</Amt></ConvtdAmt>"},
            "OthrAmts[1]/ConvtdAmt/Amt/@Ccy",
            "second currency",
        ),
        (
            {
                "quantity": "<OrgnlAndCurFace><FaceAmt>600000</FaceAmt>"
                "<AmtsdVal>300000</AmtsdVal></OrgnlAndCurFace>",
                "price": "<Val><Rate>100</Rate></Val>",
            },
            "TradDtls/ConfQty/OrgnlAndCurFace/AmtsdVal",
            "factor",
        ),
    ],
)
def test_setr027_is_rejected_with_the_cause(parts: dict[str, str], field: str, cause: str):
    assert_rejected(trade(**parts), field, cause)


def test_neutral_iso_elements_pass():
    net = PLAIN["net"] + "<OrgnlCcyAndOrdrdAmt Ccy='JPY'>300330</OrgnlCcyAndOrdrdAmt>"
    factor = "<FinInstrmAttrbts><CurFctr>1.0</CurFctr></FinInstrmAttrbts>"
    assert_taken(trade(after_side="<Pmt>APMT</Pmt>", net=net, rest=factor))


def test_a_mapping_that_does_not_read_an_amount_rejects_it(tmp_path: Path):
    rules = own_mapping(tmp_path, 'extends = "fix44/AK"\nleaves_out = ["funds[0]/accrued"]')
    assert_rejected(fix("AK", "159=3|", rules=rules), "159", "accrued interest")
    assert_taken(fix("AK", "159=0|", rules=rules))


@pytest.mark.parametrize(
    "naming",
    [
        'ignores = ["172"]',
        'ignores = "78/172"',
        'leaves_out = ["78/172"]',
        '[[field]]\nat = "78/172"\nto = "@"',
    ],
)
def test_a_mapping_ignores_a_field_by_naming_it(tmp_path: Path, naming: str):
    rules = own_mapping(tmp_path, f'extends = "fix44/J"\n{naming}')
    assert_taken(fix("J", accounts=ONE + "172=1|", rules=rules))
    assert_rejected(fix("J", "231=25|", UNEXPLAINED, rules=rules), "231", "multiplier")


def test_a_conditional_rule_reads_a_field_only_where_its_condition_holds(tmp_path: Path):
    rules = own_mapping(
        tmp_path, 'extends = "fix44/8"\n[[field]]\nat = "231"\nto = "@"\nwhen = { 167 = ["CS"] }'
    )
    assert_taken(fix("8", "167=CS|231=100|", rules=rules))
    assert_rejected(fix("8", "167=CORP|231=100|", rules=rules), "231", "multiplier")


def test_ignoring_one_mt_amount_leaves_the_others_checked(tmp_path: Path):
    rules = own_mapping(tmp_path, 'extends = "mt/MT515"\nignores = ["SETDET/AMT/19SHIP"]')
    assert_taken(mt515(amounts(":19A::SHIP//JPY5,"), rules=rules))
    assert_rejected(
        mt515(amounts(":19A::MARG//JPY5,"), ("JPY56972601", "JPY56972606"), rules=rules),
        "SETDET/AMT[5]/19MARG/amount",
        "fee or tax",
    )


def test_leaving_out_a_check_of_an_earlier_release_still_works(tmp_path: Path):
    rules = own_mapping(tmp_path, 'extends = "mt/MT515"\nleaves_out = ["CONFDET/22PAYM/code"]')
    assert_taken(mt515(("APMT", "FREE"), rules=rules))
    with pytest.raises(MappingError, match="the base mapping has no rule for CONFDET"):
        own_mapping(tmp_path, 'extends = "mt/MT515"\nleaves_out = ["CONFDET"]')


def test_a_copy_of_a_released_mapping_is_protected(tmp_path: Path):
    with tarfile.open(TESTS / "released" / "7470dd4" / "shipped.tar.xz") as shipped:
        released = shipped.extractfile("mappings/fix44/J.toml")
        assert released is not None
        rules = own_mapping(tmp_path, released.read().decode())
    assert_taken(fix("J", "167=CS|", rules=rules))
    assert_rejected(fix("J", "228=0.5|", rules=rules), "228", "factor")
    assert_rejected(fix("J", "159=20|", rules=rules), "159", "accrued interest")
    assert fix("J", accounts=ONE + "736=JPY|737=3750000|", rules=rules).problems[0].field == "78[1]/736"


def test_the_valuation_method_of_a_future_is_rejected():
    assert_rejected(fix("AK", "1197=FUT|", dialect="fix50sp2"), "1197", "futures")
    assert_taken(fix("AK", "1197=EQTY|", dialect="fix50sp2"))


@pytest.mark.parametrize("side", ["F", "G"])
def test_the_side_of_a_loan_is_rejected_as_lending(side: str):
    raw = fix_bytes(HEADS["AK"].replace("|54=1|", f"|54={side}|"))
    said = read_native(mapping("fix44/AK"), codec("fix44/AK").decode(raw), given_for("fix44/AK"))
    assert_rejected(said, "54", "lending")


def test_a_list_of_codes_too_long_for_a_problem_is_cut(tmp_path: Path):
    codes = ", ".join(f'CODE{number} = "buy"' for number in range(200))
    rule = f'[[field]]\nat = "58"\nto = "terms/side"\nwrites = false\ncodes = {{ {codes} }}'
    [problem] = fix("AK", "58=other|", rules=own_mapping(tmp_path, f'extends = "fix44/AK"\n{rule}')).problems
    assert (problem.field, problem.rule) == ("58", Rule.UNKNOWN_CODE)
    assert problem.text.startswith("not one of CODE0, ")


def test_fees_without_a_net_amount_are_figures_in_fix_42():
    name = "fix42/J"
    body = f"35=J|70=J1|71=0|{TERMS}53=500|78=1|79=F1|80=500|76=BRKAJPJT|12=25|13=3|136=1|137=2|139=9|"
    decoded = codec(name).decode(fix_bytes(body, FIX_VERSIONS["fix42"]))
    assert "investor_calculation" in read_native(mapping(name), decoded, given_for(name)).kinds


def test_days_accrued_are_negative_ex_coupon_also_without_a_sign():
    marked = ":22H::PAYM//APMT", "{}\n:22F::TTCO//XCPN"
    days = ":22H::BUSE//BUYI", ":99A::DAAC//005\n{}"
    read = (fix("AK", "157=5|159=-3|"), mt515(marked, days), fix("AK", "157=5|159=3|"), mt515(days))
    assert [said.messages[0].terms.bond.days_accrued for said in read] == [-5, -5, 5, 5]
