"""Which of a firm's custodians gets an instruction, judged by the MT541 that each would receive."""

import re

from scenes.nodes.network_setup import INVESTOR
from scenes.settlement.guard_cases import BANK, custodian, given, rows, side, ssi, table

from node.pipeline.funds.records import Fund, FundChange
from node.pipeline.settlement.checks.checks import InstructionChecks
from node.pipeline.settlement.checks.trade_side import SideFacts
from node.pipeline.settlement.dispatch.dispatch import InstructionDispatcher
from node.pipeline.settlement.records.holds import find_hold, format_hold
from node.pipeline.ssis.ssi import SsiDecision, SsiProposal, next_decision_number

OTHER, THIRD = "SAFEJPJT", "TRSTJPJT"
FIRST, SECOND = {"bic": BANK}, {"bic": OTHER}
F1, F9 = {"funds": ("F1",)}, {"funds": ("F9",)}


def serve(case, *files):
    """Give the firm these custodians. The first has the name under which the facts record deliveries."""
    case.serve(
        *(custodian(name=name, **one) for name, one in zip(("custodian", "second"), files, strict=False))
    )


def issue(case, message) -> str:
    """Decide a message. Return each receiver with the address and account in its bytes, or else the hold."""
    checks = InstructionChecks(case.state, case.deliveries, case.loader)
    InstructionDispatcher(case.state, case.deliveries, case.loader, checks).issue(
        SideFacts(case.store, case.result, INVESTOR), message
    )
    sent = [
        " ".join(
            (client, *re.search(r"\{2:I541(\w{8}).*?:97A::SAFE//(\w+)", raw.decode(), re.DOTALL).groups())
        )
        for record in case.list_published("dispatch")
        for client, _, written in record.addressees
        for raw in written
    ]
    if (hold := find_hold(case.store, message.reference)) is not None:
        sent += [one.code for one in hold.findings] or [format_hold(hold).strip()]
    return ", ".join(sent)


def choose(case, name: str) -> None:
    change = FundChange(fund=Fund(investor=INVESTOR, account=case.new.account, custodian=name))
    proposal = SsiProposal(person="a", full_name="A", at=0, details=(), funds=(change,))
    about, number = case.store_ssi_step(INVESTOR, proposal)[0], next_decision_number(case.store, INVESTOR)
    approval = SsiDecision(person="b", full_name="B", at=0, about=about, approves=True, number=number)
    case.store_ssi_step(INVESTOR, approval)


@rows(
    "files, expected",
    {
        "a sole custodian": ([{}], f"custodian {BANK} A1"),
        "a sole custodian of another bank": ([SECOND], "other_custodian"),
        "a sole custodian of other funds": ([FIRST | F9], "no_custodian"),
        "the SSI names the first": ([FIRST, SECOND], f"custodian {BANK} A1"),
        "the SSI names the second": ([SECOND, FIRST], f"second {BANK} A1"),
        "the SSI names neither": ([SECOND, {"bic": THIRD}], "other_custodian"),
        "the SSI names both": ([FIRST, {"bic": f"{BANK}XXX"}], "no_custodian"),
        "the SSI names a branch's bank": ([SECOND, {"bic": f"{BANK}OSA"}], f"second {BANK} A1"),
        "the SSI names one of two branches": ([{"bic": f"{BANK}OSA"}, FIRST], f"second {BANK} A1"),
        "no file has a BIC": ([{}, {}], "no_custodian"),
        "only the named bank has a BIC": ([{}, FIRST], f"second {BANK} A1"),
        "only another bank has a BIC": ([{}, SECOND], "no_custodian"),
        "funds decides before a file for all": ([{}, F1], f"second {BANK} A1"),
        "funds decides before the SSI": ([FIRST, SECOND | F1], "other_custodian"),
        "funds rules the SSI's bank out": ([FIRST | F9, SECOND], "other_custodian"),
        "both list the fund": ([SECOND | F1, FIRST | F1], f"second {BANK} A1"),
    },
)
def test_one_custodian_gets_an_instruction_or_none(files, expected):
    serve(case := given(), *files)
    assert issue(case, case.new) == expected


def test_the_funds_chosen_custodian_decides_first():
    serve(case := given(), FIRST | F1, F9)
    choose(case, "second")
    assert issue(case, case.new) == f"second {BANK} A1"


@table(
    {
        "own_details_stated": f"custodian {BANK} A1",
        "own_details_stated no_ssis": "no_ssi",
        "no_agent": "no_ssi",
    }
)
def test_only_an_ssi_chooses_among_custodians(facts, expected):
    serve(case := given(facts), FIRST, SECOND)
    assert issue(case, case.new) == expected


def test_a_chain_goes_to_its_custodian_and_not_to_its_agent():
    serve(case := given(), FIRST, SECOND)
    chain = f"agent={BANK} custodian={OTHER} account=A7"
    case.approve(INVESTOR, ssi(chain))
    case.change(own=side(chain))
    assert issue(case, case.new) == f"second {OTHER} A7"


def test_a_cancellation_follows_its_instruction_and_not_the_ssi():
    serve(case := given("busted cancelling sent"), FIRST, SECOND)
    case.approve(INVESTOR, ssi(f"agent={OTHER} account=A2"))
    assert issue(case, case.cancel) == f"custodian {BANK} A1"


def test_an_instruction_that_was_sent_is_not_sent_to_the_bank_of_a_later_ssi():
    serve(case := given("sent delivered"), FIRST, SECOND)
    case.approve(INVESTOR, ssi(f"agent={OTHER} account=A2"))
    case.instructor.advance(case.store, INVESTOR, case.trade)
    case.instructor.release_held(case.store, is_changed=True)
    assert case.describe() == ""


def test_an_instruction_that_an_earlier_release_may_have_sent_never_passes_for_unsent():
    serve(case := given("standby no_records settlement_day"), SECOND, {"bic": THIRD})
    assert issue(case, case.new) == "no_custodian unrecorded"
