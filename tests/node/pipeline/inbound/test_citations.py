"""What a message cites, totals or repeats is compared. Each rejection has a sound neighbour."""

import json
import re
import tomllib
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import pytest
from desk_messages import CANCEL, REPLACE, write_acceptance
from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks, write
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, client, keys_of
from scenes.nodes.scene import in_folder, running
from simulated_desks import DESK_CLIENTS

from node.core.keys.keyring import KeyRing
from node.operations.upgrade.trial import try_recent_work

FIRST, SECOND = BLOCK.funds
OTHER_PRICE = replace(BLOCK, price=BLOCK.price + 77)
SONY = "JP3435000009"
NETS = {fund: BLOCK.calculate(fund)[3] for fund in BLOCK.funds}


def alter(raw: bytes, old: str, new: str) -> bytes:
    """Replace a text once. A FIX message is framed anew, and has bars between its fields."""
    text = raw.decode("cp932").replace("\x01", "|")
    assert old in text, text
    text = text.replace(old, new, 1)
    return (
        fix_bytes(text[text.index("35=") : text.rindex("10=")]) if raw[:2] == b"8=" else text.encode("cp932")
    )


def list_rejections(desks: Desks, firm: str) -> str:
    """Join the texts of the rejected messages in a firm's queue."""
    return " ".join(one.title.en for one in desks.queue(firm) if "was rejected" in one.title.en)


def list_causes(desks: Desks) -> list[str]:
    return [one.conflict.cause for firm in (INVESTOR, BROKER) for one in desks.queue(firm) if one.conflict]


def list_instructions(desks: Desks, client: str = "custodian") -> list[str]:
    sent = (
        one.raw.decode() for one in desks.node.link.sent if client in one.client and one.kind != "refusal"
    )
    return [one for one in sent if ":23G:NEWM" in one]


def state(firm: str, kind: str, reference: str, cites: str = "", **changes) -> bytes:
    """Write a message that is marked as new."""
    if kind != "setr" or not cites:
        return write(
            firm, kind, reference, earlier=cites, **{"fund": FIRST if kind == "AK" else None} | changes
        )
    name = "ExctgPtyTxId" if firm == BROKER else "InstgPtyTxId"
    link = f"<Refs><Ref><{name}>{cites}</{name}></Ref></Refs><TradDtls>"
    return write(firm, kind, reference, **changes).replace(b"<TradDtls>", link.encode())


STATEMENTS = [
    (INVESTOR, "J"),
    (INVESTOR, "CSV"),
    (INVESTOR, "setr"),
    (BROKER, "AS"),
    (BROKER, "AK"),
    (BROKER, "setr"),
]
NAMES = [f"{kind} of the {'broker' if firm == BROKER else 'manager'}" for firm, kind in STATEMENTS]


@pytest.mark.parametrize(("firm", "kind"), STATEMENTS, ids=NAMES)
async def test_a_new_message_may_cite_anything_but_its_senders_live_one(tmp_path: Path, firm: str, kind: str):
    async with open_desks(tmp_path) as desks:
        await desks.send(firm, kind, state(firm, kind, "A", cites="UNKNOWN"))
        assert list_rejections(desks, firm) == ""

        answers = await desks.send(firm, kind, state(firm, kind, "B", cites="A", block=OTHER_PRICE))
        assert "cites your A" in "".join(answers.values())
        if tag := {"J": 72, "AK": 772, "AS": 795}.get(kind):
            assert f"|58={tag}: this message" in "".join(answers.values())
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(1,)]

        await desks.state(firm, kind, "X", action=CANCEL, earlier="A", fund=FIRST if kind == "AK" else None)
        await desks.send(firm, kind, state(firm, kind, "C", cites="A", block=OTHER_PRICE))
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(3,)]


async def test_the_trade_that_a_new_message_cites_is_held(tmp_path: Path):
    """The two allocations come at once, so the first is still in the outbox."""
    async with open_desks(tmp_path) as desks:
        await desks.send(
            INVESTOR, "J", state(INVESTOR, "J", "A"), state(INVESTOR, "J", "B", "A", block=OTHER_PRICE)
        )
        await desks.state(BROKER, "AS", "S")
        assert (list_causes(desks), list_instructions(desks)) == (["change_rejected"] * 2, [])


CANCEL_J = write(INVESTOR, "J", "X", action=CANCEL, earlier="J")
REBOOKED = state(INVESTOR, "J", "NEW", "J", block=OTHER_PRICE)
CONVERSATIONS = {  # what follows the agreement of J and S, and whether a new J may then cite J
    "nothing": ([], False),
    "a replacement": (
        [(INVESTOR, write(INVESTOR, "J", "J2", action=REPLACE, earlier="J", block=OTHER_PRICE))],
        False,
    ),
    "a cancellation that awaits consent": ([(INVESTOR, CANCEL_J)], True),
    "a refused cancellation": (
        [
            (INVESTOR, CANCEL_J),
            (BROKER, alter(write_acceptance("P", BROKER, "", "X", "20261120"), "87=0", "87=1|88=7")),
        ],
        False,
    ),
    "consent to the broker's cancellation": (
        [
            (BROKER, write(BROKER, "AS", "SX", action=CANCEL, earlier="S")),
            (INVESTOR, write_acceptance("AT", INVESTOR, "", "SX", "20261120")),
        ],
        True,
    ),
}


@pytest.mark.parametrize("name", CONVERSATIONS)
async def test_an_agreed_trade_is_live_until_its_firm_has_ended_it(tmp_path: Path, name: str):
    messages, passes = CONVERSATIONS[name]
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "S")
        for firm, raw in messages:
            await desks.send(firm, "J", raw)
        answers = await desks.send(INVESTOR, "J", REBOOKED)
        assert ("cites your J" not in answers["manager-desk-fix"]) is passes


async def test_a_rebooking_need_not_wait_for_its_cancellation_to_reach_the_ledger(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J")
        await desks.send(INVESTOR, "J", CANCEL_J, REBOOKED)
        assert list_rejections(desks, INVESTOR) == ""


async def test_a_confirmation_may_cite_the_notice_of_its_block(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.state(BROKER, "AS-block", "N")
        await desks.send(BROKER, "AK", state(BROKER, "AK", "C", cites="N"))
        assert list_rejections(desks, BROKER) == ""


async def test_a_setr_027_for_other_funds_may_cite_its_senders_message(tmp_path: Path):
    one, other = (replace(BLOCK, funds={fund: 1000}) for fund in BLOCK.funds)
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "setr", state(INVESTOR, "setr", "A", block=one))
        await desks.send(INVESTOR, "setr", state(INVESTOR, "setr", "B", "A", block=other, order="ORDER2"))
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(2,)]


@pytest.mark.parametrize(
    ("previous", "changes", "passes"),
    [
        ("NONREF", {}, True),
        ("DUMMY", {}, True),
        ("ADVICE7", {"fund": SECOND}, True),
        ("ADVICE7", {"order": "ORDER2"}, True),
        ("C1TYPO", {}, False),
    ],
    ids=["NONREF", "DUMMY", "another fund", "another order", "a mistyped correction"],
)
async def test_an_mt515_with_an_unknown_link_is_new_unless_it_may_be_a_correction(
    tmp_path: Path, previous: str, changes: dict, *, passes: bool
):
    async with open_desks(tmp_path) as desks:
        await desks.state(BROKER, "MT515", "C1", fund=FIRST, earlier="ADVICE6")
        assert list_rejections(desks, BROKER) == ""
        second = {"fund": FIRST, "earlier": previous, "block": OTHER_PRICE, "group": "G2"} | changes
        answers = await desks.state(BROKER, "MT515", "C2", **second)
        assert ("REJT" not in answers["broker-desk-mt"]) is passes


@pytest.mark.parametrize(("firm", "kind"), [(BROKER, "MT515"), (INVESTOR, "MT514")])
@pytest.mark.parametrize("previous", ["", "NONREF"])
async def test_the_remedy_for_an_unknown_link_lets_a_separate_block_pass(
    tmp_path: Path, firm: str, kind: str, previous: str
):
    one, other = (replace(BLOCK, funds={FIRST: quantity}) for quantity in (1000, 50))
    async with open_desks(tmp_path) as desks:
        await desks.state(firm, kind, "A", fund=FIRST, block=one)
        second = {"fund": FIRST, "block": other, "group": "G2"}
        told = "".join((await desks.state(firm, kind, "B", earlier="ZZZ9", **second)).values())
        assert "drop PREV or use NONREF" in " ".join(told.split())
        told = "".join((await desks.state(firm, kind, "B", earlier=previous, **second)).values())
        assert "REJT" not in told
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(2,)]


@pytest.mark.parametrize(
    ("firm", "kind"), [(INVESTOR, "J"), (BROKER, "AS"), (INVESTOR, "setr"), (BROKER, "setr")]
)
@pytest.mark.parametrize(("excess", "passes"), [(0, True), (-6, True), (7, False), (-25_000, False)])
async def test_a_blocks_net_amount_is_the_sum_of_its_funds(
    tmp_path: Path, firm: str, kind: str, excess: int, *, passes: bool
):
    """Each of the two funds has three rounded amounts: gross, commission and tax."""
    net, raw = sum(NETS.values()) + excess, write(firm, kind, "A")
    if kind == "setr":
        raw = alter(raw, "</ConfPties>", f'</ConfPties><SttlmAmt><Amt Ccy="JPY">{net}</Amt></SttlmAmt>')
    else:
        raw = alter(raw, "|78=", f"|118={net}|78=")
    async with open_desks(tmp_path) as desks:
        answers = "".join((await desks.send(firm, kind, raw)).values())
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(int(passes),)]
        assert (f"add up to {sum(NETS.values())}" not in answers) is passes


@pytest.mark.parametrize(("stated", "differs"), [(NETS[FIRST], False), (NETS[FIRST] - 210, True), (0, False)])
async def test_a_lone_net_amount_is_compared_before_the_affirmation(
    tmp_path: Path, stated: int, *, differs: bool
):
    """The second MT514 of the set has no amount."""
    amount = f":16R:SETDET|:22F::SETR//TRAD|:16R:AMT|:19A::SETT//JPY{stated},|:16S:AMT|:16S:SETDET|-}}"
    first = alter(write(INVESTOR, "MT514", "A1", fund=FIRST), "-}", amount.replace("|", "\r\n"))
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "MT514", first, write(INVESTOR, "MT514", "A2", fund=SECOND))
        told = (await desks.state(BROKER, "AS", "S"))["manager-desk-mt"].replace("\r\n", " ")
        assert ("NMAT//DMON" in told) is differs
        assert bool(re.search(rf"net: .*{NETS[FIRST]}.*{stated}", told)) is differs
        assert list_instructions(desks) == []

        await desks.accept(INVESTOR, "AT", "", "S")
        for number in (1, 2):
            await desks.accept(INVESTOR, "MT517", f"U{number}", f"S/{number}")
        assert len(list_instructions(desks)) == 4


LATE = {  # what differs from the agreed fund, and whether the MT514 passes
    "the net amount": ({}, 210, False),
    "only its rounding": ({}, 2, True),
    "the price too": ({"block": OTHER_PRICE}, 210, True),
    "the quantity too": ({"block": replace(BLOCK, funds=dict.fromkeys(BLOCK.funds, 100))}, 210, True),
    "the side too": ({"block": replace(BLOCK, buys=not BLOCK.buys)}, 210, True),
    "the order too": ({"order": "ORDER2"}, 210, True),
    "not yet affirmed": ({}, 210, True),
    "allocated before": ({}, 210, True),
}


@pytest.mark.parametrize("name", LATE)
async def test_a_lone_net_amount_is_compared_after_the_affirmation(tmp_path: Path, name: str):
    changes, less, passes = LATE[name]
    net = NETS[FIRST] - less
    amount = f":16R:SETDET|:22F::SETR//TRAD|:16R:AMT|:19A::SETT//JPY{net},|:16S:AMT|:16S:SETDET|-}}"
    first, second = (write(INVESTOR, "MT514", f"A{one}", fund=one, **changes) for one in BLOCK.funds)
    async with open_desks(tmp_path) as desks:
        if name == "allocated before":
            await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "S")
        await desks.accept(INVESTOR, "AT", "", "S")
        for number in (1, 2) if name != "not yet affirmed" else ():
            await desks.accept(INVESTOR, "MT517", f"U{number}", f"S/{number}")
        await desks.send(INVESTOR, "MT514", alter(first, "-}", amount.replace("|", "\r\n")), second)
        assert (list_rejections(desks, INVESTOR) == "") is passes
        assert ("objected" not in list_causes(desks)) is passes


TABLE = """
format = "delimited"
message = "trades"
answer = ["result"]
refusal = ["refusal"]
layout.columns = ["Ref", "Row", "Broker", "Side", "ISIN", "Currency", "Trade Date", "Settle Date",
    "Price", "Fund", "Quantity", "Net Amount"]
table.key = "allocation_id"
table.columns = { Ref = "reference", Row = "allocation_id" }
table.constants = {}
table.answers = { "unsent_amounts:Net Amount" = "confirm" }
"""


def write_rows(*rows: tuple) -> bytes:
    """Write rows of BLOCK, each with its key, fund, quantity and net amount."""
    terms = f"{'Buy' if BLOCK.buys else 'Sell'},{BLOCK.isin},JPY,{BLOCK.trade_date},{BLOCK.settlement_date}"
    lines = (f"T1,{key},BRKAJPJT,{terms},{BLOCK.price},{','.join(map(str, own))}" for key, *own in rows)
    return "\n".join([",".join(tomllib.loads(TABLE)["layout"]["columns"]), *lines, ""]).encode()


@pytest.mark.parametrize("case", ["equal", "other", "no column", "a later fill"])
async def test_a_tables_net_amount_counts_without_a_commission(tmp_path: Path, monkeypatch, case: str):
    (tmp_path / "trades.toml").write_text(TABLE)
    for name in ("result", "refusal"):
        (tmp_path / f"{name}.toml").write_text(f'extends = "delimited/{name}"\n')
    own = client("investor", mappings=str(tmp_path), reads={"trades": "trades"}, copies={})
    monkeypatch.setitem(DESK_CLIENTS, "manager-desk-csv", own.model_copy(update={"name": "manager-desk-csv"}))
    automatic = DESK_CLIENTS["manager-desk-mt"].model_copy(update={"affirmations": "automatic"})
    monkeypatch.setitem(DESK_CLIENTS, "manager-desk-mt", automatic)
    quantity, net = BLOCK.funds[FIRST], NETS[FIRST] - (210 if case == "other" else 0)
    second = ("A2", SECOND, BLOCK.funds[SECOND], NETS[SECOND])
    files = [write_rows(("A1", FIRST, quantity, net), second)]
    if case == "a later fill":
        half = (FIRST, quantity // 2, NETS[FIRST] // 2)
        files = [write_rows(("A1", *half), second), write_rows(("A3", *half))]
    if case == "no column":
        files = [re.sub(rb",[^,]*\n", b"\n", files[0])]
    async with open_desks(tmp_path) as desks:
        for raw in files:
            await desks.send(INVESTOR, "CSV", raw)
        assert list_rejections(desks, INVESTOR) == ""
        told = (await desks.state(BROKER, "AS", "S")).get("manager-desk-csv", "")
        assert (str(NETS[FIRST]) in told) is (case == "other")

        await desks.accept(INVESTOR, "AT", "", "S")
        for number in (1, 2):
            await desks.accept(INVESTOR, "MT517", f"U{number}", f"S/{number}")
        assert len(list_instructions(desks)) == (0 if case == "other" else 4)


LISTS = {  # the accounts of an acceptance, and whether it passes
    "a code alone": ("88=0", True),
    "all accounts with a code": (f"78=2|79={FIRST}|776=0|79={SECOND}|776=0", True),
    "one account without a reason": (f"78=1|79={SECOND}|776=7", True),
    "one account with a code": (f"78=1|79={SECOND}|776=0", False),
    "one account with a text": (f"78=1|79={SECOND}|776=7|161=closed", False),
}


@pytest.mark.parametrize("name", LISTS)
@pytest.mark.parametrize(
    ("firm", "kind", "about"), [(BROKER, "P", "J"), (INVESTOR, "AT", "S")], ids=["P", "AT"]
)
async def test_an_acceptance_that_singles_out_an_account_is_an_objection(
    tmp_path: Path, firm: str, kind: str, about: str, name: str
):
    fields, passes = LISTS[name]
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "S")
        raw = alter(write_acceptance(kind, firm, "", about, "20261120"), "87=0", f"87=0|{fields}")
        answers = "".join((await desks.send(firm, kind, raw)).values())
        assert (f"{SECOND} is singled out" not in answers) is passes
        assert list_causes(desks) == ([] if passes else ["objected"] * 2)


@pytest.mark.parametrize(
    ("firm", "kind"), [(INVESTOR, "J"), (INVESTOR, "CSV"), (BROKER, "AS"), (BROKER, "MT515"), (BROKER, "8")]
)
async def test_a_cancellation_repeats_the_isin_and_side_of_its_message(tmp_path: Path, firm: str, kind: str):
    own = {"fund": FIRST} if kind == "MT515" else {}
    async with open_desks(tmp_path) as desks:
        await desks.state(firm, kind, "A", **own)
        for name, block, text in (
            ("X1", replace(BLOCK, isin=SONY), SONY),
            ("X2", replace(BLOCK, buys=not BLOCK.buys), "other side"),
        ):
            answers = await desks.state(firm, kind, name, action=CANCEL, earlier="A", block=block, **own)
            assert text in "".join(answers.values()).replace("\r\n", " ")
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(1,)]

        await desks.state(firm, kind, "X3", action=CANCEL, earlier="A", block=OTHER_PRICE, **own)
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(2,)]


ONE_FUND = replace(BLOCK, funds={FIRST: BLOCK.funds[FIRST]})


@pytest.mark.parametrize(("firm", "kind"), [(INVESTOR, "J"), (INVESTOR, "CSV"), (BROKER, "AS")])
async def test_a_cancellation_of_a_block_repeats_more_than_one_fund(tmp_path: Path, firm: str, kind: str):
    async with open_desks(tmp_path) as desks:
        await desks.state(firm, kind, "A")
        answers = await desks.state(firm, kind, "X1", action=CANCEL, earlier="A", block=ONE_FUND)
        assert "more funds" in "".join(answers.values())
        await desks.state(*((BROKER, "AS") if firm == INVESTOR else (INVESTOR, "J")), "B")
        assert (list_causes(desks), list_instructions(desks)) == (["change_rejected"] * 2, [])

        smaller = replace(BLOCK, funds=dict.fromkeys(BLOCK.funds, 1))
        await desks.state(firm, kind, "X2", action=CANCEL, earlier="A", block=smaller)
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(3,)]


@pytest.mark.parametrize("case", ["the block's quantity", "an earlier version", "a set of MT514"])
async def test_a_sound_cancellation_may_repeat_only_one_fund(tmp_path: Path, case: str):
    cancellation = write(INVESTOR, "J", "X", action=CANCEL, earlier="A", block=ONE_FUND)
    whole = alter(cancellation, f"|53={ONE_FUND.quantity}|", f"|53={BLOCK.quantity}|")
    corrected = write(INVESTOR, "J", "A", action=REPLACE, earlier="OLD")
    singles = [write(INVESTOR, "MT514", fund, fund=fund) for fund in BLOCK.funds]
    single = write(INVESTOR, "MT514", "X", action=CANCEL, earlier=FIRST, fund=FIRST, block=ONE_FUND)
    kind, *messages = {
        "the block's quantity": ("J", write(INVESTOR, "J", "A"), whole),
        "an earlier version": ("J", write(INVESTOR, "J", "OLD", block=ONE_FUND), corrected, cancellation),
        "a set of MT514": ("MT514", *singles, single),
    }[case]
    async with open_desks(tmp_path) as desks:
        for raw in messages:
            await desks.send(INVESTOR, kind, raw)
        assert list_rejections(desks, INVESTOR) == ""


@pytest.mark.parametrize(("cited", "has_corrected_side"), [("A", True), ("B", False)])
async def test_a_cancellation_may_repeat_another_version(
    tmp_path: Path, cited: str, *, has_corrected_side: bool
):
    corrected = replace(BLOCK, buys=not BLOCK.buys)
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "A")
        await desks.state(INVESTOR, "J", "B", action=REPLACE, earlier="A", block=corrected)
        block = corrected if has_corrected_side else BLOCK
        await desks.state(INVESTOR, "J", "X", action=CANCEL, earlier=cited, block=block)
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(3,)]


@pytest.mark.parametrize(("action", "passes"), [("1", False), ("4", True)], ids=["cancel", "reverse"])
async def test_only_the_reversal_of_a_trade_report_may_have_the_opposite_side(
    tmp_path: Path, action: str, *, passes: bool
):
    def report(head: str, side: int) -> bytes:
        return fix_bytes(
            f"35=AE|49=FIRM|56=YAKUJO|34=1|52=20261120-00:00:00|{head}|570=N|55=[N/A]|48={BLOCK.isin}|22=4"
            "|32=100|31=1000|75=20261120|60=20261120-00:00:00|64=20261125"
            f"|552=1|54={side}|37=B1|453=1|448=ASMGJPJT|447=B|452=9|15=JPY|"
        )

    scene = in_folder(tmp_path, MemoryLedger(), {})
    scene.sp1.clients = (client("broker", reads={"AE": "AE"}, copies={}),)
    async with running(scene):
        for raw in (report("571=A|487=0", 1), report(f"571=X|487={action}|572=A", 2)):
            await scene.sp1.arrives("broker", raw)
            await scene.settled()
        assert scene.sp1.rows("SELECT COUNT(*) FROM said") == [(1 + passes,)]


def report_status(instruction: str, status: str, isin: str, direction: str) -> bytes:
    about = re.search(r"SEME//(\w+)", instruction)[1]
    fields = (
        f"16R:GENL|20C::SEME//{status[-4:]}{isin[-5:]}{direction}|23G:INST|16R:LINK|20C::RELA//{about}|16S:LINK"
        f"|16R:STAT|25D::{status}|16S:STAT|16S:GENL|16R:SETTRAN|35B:ISIN {isin}"
        f"|36B::SETT//UNIT/{BLOCK.quantity},|97A::SAFE//X|22F::SETR//TRAD|22H::REDE//{direction}|22H::PAYM//APMT"
        "|98A::SETT//20261125|16S:SETTRAN"
    )
    head = "{1:F01SPAAJPJTAXXX0000000000}{2:O5481200261120CUSTJPJTAXXX00000000002611201200N}{4:\r\n:"
    return (head + fields.replace("|", "\r\n:") + "\r\n-}").encode()


OWN, OPPOSITE = ("RECE", "DELI") if BLOCK.buys else ("DELI", "RECE")


@pytest.mark.parametrize(
    ("status", "isin", "direction", "is_taken"),
    [
        ("IPRC//CAND", BLOCK.isin, OWN, True),
        ("IPRC//CAND", SONY, OWN, False),
        ("IPRC//CAND", BLOCK.isin, OPPOSITE, False),
        ("IPRC//REJT", SONY, OWN, True),
    ],
)
async def test_a_custodian_cancels_only_the_security_and_direction_that_were_instructed(
    tmp_path: Path, status: str, isin: str, direction: str, *, is_taken: bool
):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "S")
        instruction = list_instructions(desks, "manager-custodian")[0]
        await desks.node.arrives("manager-custodian", report_status(instruction, status, isin, direction))
        await desks.scene.settled()
        assert desks.node.rows("SELECT COUNT(*) FROM custodian_answer") == [(int(is_taken),)]


async def test_check_names_the_accepted_messages_that_would_now_be_rejected(tmp_path: Path):
    """The node first runs without the comparisons, as release 0.9.0 did."""
    async with open_desks(tmp_path) as desks:
        with (
            patch("node.pipeline.inbound.steps.rewrites.check_citations", return_value=None),
            patch("node.pipeline.terms.defaults.check_block_net_sum", return_value=()),
            patch("node.pipeline.statements.statement_processor.check_cancelled_terms", return_value=None),
        ):
            await desks.state(INVESTOR, "J", "J")
            await desks.send(
                BROKER, "AS", alter(write(BROKER, "AS", "S"), "|78=", f"|118={sum(NETS.values()) + 99}|78=")
            )
            instruction = list_instructions(desks, "manager-custodian")[0]
            await desks.node.arrives("manager-custodian", report_status(instruction, "IPRC//CAND", SONY, OWN))
            accepted = write_acceptance("P", BROKER, "", "J", "20261120")
            await desks.send(BROKER, "P", alter(accepted, "87=0", f"87=0|78=1|79={SECOND}|776=0"))
            await desks.send(INVESTOR, "J", state(INVESTOR, "J", "B", "J", block=OTHER_PRICE, order="ORDER2"))
            await desks.state(INVESTOR, "J", "X", action=CANCEL, earlier="B", block=replace(BLOCK, isin=SONY))
            await desks.send(INVESTOR, "J", state(INVESTOR, "J", "SOUND", "B", order="ORDER3"))
        node = desks.node
        report = try_recent_work(node.settings, node.network, lambda: KeyRing(keys_of(node.sp)))
    warnings = "\n".join(one for one in report.iter_warnings() if "would now be rejected" in one)
    assert "client manager-desk-fix: 2 of 4 recent messages" in warnings
    for text in ("cites your J", f"states {SONY}", "singled out", "add up to", "does not count as cancelled"):
        assert text in warnings


async def test_check_names_a_client_whose_mapping_skips_a_value(tmp_path: Path, monkeypatch):
    monkeypatch.setitem(
        DESK_CLIENTS, "manager-desk-csv", client("json").model_copy(update={"name": "manager-desk-csv"})
    )
    trade = {"action": "new", "reference": "A", "broker": "BRKAJPJT", "isin": BLOCK.isin, "side": "buy"}
    trade |= {"tradeDate": "2026-11-20", "settlementDate": "2026-11-25", "quantity": 1, "price": 1000}
    trade |= {"split": [{"fund": FIRST, "quantity": 1}], "status": "C"}
    async with open_desks(tmp_path) as desks:
        with patch("adapters.mapping.guards.unread_content.list_material_names", return_value=()):
            await desks.send(INVESTOR, "CSV", json.dumps({"trades": [trade]}).encode())
        node = desks.node
        report = try_recent_work(node.settings, node.network, lambda: KeyRing(keys_of(node.sp)))
    warnings = "\n".join(one for one in report.iter_warnings() if "would now be rejected" in one)
    assert "client manager-desk-csv: 1 of 1" in warnings
    assert "have the mapping read status" in warnings
