"""A proposal has evidence in the sample, or stays empty."""

from scenes.messages.own_documents import Drafted
from scenes.settlement.guard_cases import rows

HEAD = "Trade Ref,Trade Date,Settlement Date,Fund,Currency,Side,ISIN,Quantity,Price"
TOYOTA = "JP3633400001"
OF_A_FEE = ("amount_unit", "unsent_amounts")  # these follow from its proposal
BUY, SELL = f"Buy,{TOYOTA},100,2800", f"Sell,{TOYOTA},300,2810"


def draft(more: str, *tails: str) -> Drafted:
    lines = (f"A-{at},2026-11-20,2026-11-25,F1,JPY,{tail}" for at, tail in enumerate(tails, start=101))
    return Drafted("\n".join([f"{HEAD}{more}", *lines]).encode())


def propose(drafted: Drafted) -> dict[str, str]:
    return {name: one.proposed for name, one in (drafted.survey.questions | drafted.survey.dependent).items()}


@rows(
    "more, tails, proposed",
    {
        "a word that only begins like a side": ("", (BUY, SELL, f"Savings plan,{TOYOTA},40,2800"), {""}),
        "a dividend": ("", (BUY, SELL, f"Contant dividend,{TOYOTA},40,26"), {"leave_out", "skip"}),
        "figures without a known heading": (",Valutakurs", (f"{BUY},10.7265", f"{SELL},10.7311"), {""}),
        "figures under a charge's heading": (",Handling Cost", (f"{BUY},11", f"{SELL},12"), {"other_fee"}),
        "fees that two columns name": (",Type", (f"{BUY},Trade", f"{SELL},Trade", "Fees,,,,Fees"), {"skip"}),
        "rows without a security": (
            ",Instrument type",
            (f"{BUY},Equity", f"{SELL},Equity", "Buy,,1000,150,FX Spot"),
            {"skip"},
        ),
    },
)
def test_one_question_with_what_the_sample_supports(more, tails, proposed):
    [found] = (
        one for name, one in propose(draft(more, *tails)).items() if name.split(":")[0] not in OF_A_FEE
    )
    assert found in proposed


def test_rows_that_give_no_sound_trade_are_not_proposed_for_sending():
    sound, unsound = (
        propose(
            draft(",Record Type", f"Buy,{TOYOTA},{quantity},2800,Z9", f"Sell,{TOYOTA},{quantity},2810,Z9")
        )
        for quantity in ("100", "0")
    )
    assert ([*sound.values()], [*unsound.values()]) == (["send"], [""])


def test_a_block_number_is_proposed_to_join_rows_that_have_their_own_numbers():
    terms = f"2026-11-20,2026-11-25,JPY,Buy,{TOYOTA},100,2800"
    head = "Trans. No.,Block No.,Fund,Trade Date,Settlement Date,Currency,Side,ISIN,Quantity,Price"
    asked = propose(Drafted(f"{head}\n9001,501,F1,{terms}\n9002,501,F2,{terms}\n".encode()))
    assert asked == {"column:Block No.": "reference", "column:Trans. No.": "allocation_id"}


def test_a_line_number_that_repeats_is_no_key():
    head = "Line No,Fund,Trade Date,Settlement Date,Currency,Side,ISIN,Quantity,Price"
    lines = (f"{n},F{n},2026-11-20,2026-11-25,JPY,{tail}" for tail in (BUY, SELL) for n in (1, 2))
    assert Drafted("\n".join([head, *lines]).encode()).source.rule.key == "none"
