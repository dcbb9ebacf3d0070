"""From matching/8 on, a firm's carried fields reach its own instruction, or hold it."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
import stated_messages
from instruction_samples import assert_valid, instruction
from pydantic import ValidationError
from scenes.messages.client_reading import read
from scenes.messages.iso_trade import text_of
from scenes.messages.mapping_scene import TESTS
from scenes.messages.messages import fix
from scenes.messages.mt_network_rules import find_violations
from scenes.messages.native_messages import affirmed
from scenes.messages.one_fund_trade import allocation, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, client, network
from scenes.nodes.scene import Scene, in_folder, outcomes, running
from scenes.settlement.custodians import custodian_of, custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to, settled, status
from scenes.trading.trades import message

from adapters.mapping.rules.rules import MappingFile
from adapters.messages import TEXTS
from canonical.conditions import CarriedField, Conditions, get_carried, overlay_conditions
from canonical.encoding import canonical_bytes, from_canonical_bytes
from canonical.message import MESSAGE, Message
from canonical.settlement.annotations import list_settlements, read_annotations, with_settlements
from canonical.settlement.carried_fields import KNOWN_FIELDS, KnownField
from canonical.settlement.instruction import Movement
from canonical.settlement.next_step import build_cancellation, list_changes
from canonical.trade import Settlement
from node.consortium.setup.profiles import SettlementProfile
from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.client import Client
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.contracts.unsupported_fields import has_unsupported_fields
from node.pipeline.writers.instruction_writer import InstructionWriter
from node.pipeline.writers.read_back import UnfitError
from node.workflow.action_handlers.dispatcher import ActionDispatcher

JSCC, LCH, EUREX = "JSCCJPJT", "LCHLGB2L", "EUXCDEFFXXX"
NET = "154=2000000"
CLEARING = r":94H::CLEA//(\w+)"
LATER_FIELD = KnownField(  # as a later release might add it
    codes=re.compile(r"[0-9]{4}"),
    read_at={"fix": ("453[452=4]/448",)},
    written_at={"swift_mt": "TRADDET/22PRIR/code"},
    is_informative=False,
)


def carrying(*pairs: str) -> Conditions:
    """Build conditions from texts such as "clearing_place=JSCCJPJT"."""
    return Conditions(carried=[dict(zip(("name", "code"), one.split("="), strict=True)) for one in pairs])


def list_pairs(stated: Message) -> list[list[str]]:
    every = (get_carried(one and one.conditions) for one in list_settlements(stated))
    return [[f"{one.name}={one.code}" for one in fields] for fields in every]


def with_parties(raw: bytes, *parties: str, source: str = "B", role: str = "21") -> bytes:
    """Add parties to group 453 of a FIX message, and move its settlement date into the future."""
    fields = []
    for tag, value in (one.split("=") for one in raw.decode().split("\x01")[2:-2]):
        fields.append((tag, {"453": str(1 + len(parties)), "64": "20991125"}.get(tag, value)))
        if tag == "452":
            fields += (each for one in parties for each in (("448", one), ("447", source), ("452", role)))
    return fix(*fields)


def nested(bic: str) -> str:
    return f"539=1|524={bic}|525=B|538=21"


def read_last(sender: str | Client, raw: bytes) -> Message:
    return read(sender, raw).submission.messages[-1]


def build_scene(folder: Path, **rules) -> Scene:
    """Build a broker and an asset manager on FIX, each with its own node and an MT custodian."""
    scene = in_folder(folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}, **rules)
    for node, lei in ((scene.sp1, BROKER), (scene.sp2, INVESTOR)):
        node.clients = (*node.clients, custodian_settings("mt", {"MT548": "MT548"}, institution=lei))
        node.desk = ActionDispatcher(node.settings, node.network)
    return scene


async def send(scene: Scene, sp: str, raw: bytes, *clearing: str) -> None:
    await scene.settled()
    await scene.nodes[sp].arrives("broker" if sp == "sp1" else "fix", with_parties(raw, *clearing))
    await scene.settled()


async def state(scene: Scene, lei: str, words: dict, *pairs: str, of_funds: list | None = None) -> None:
    """Send a canonical message with the same pairs for each fund, or else with `of_funds`."""
    stated = message({"broker": BROKER, "investor": INVESTOR, "settlement_date": "2099-11-25", **words})
    every = of_funds or [pairs] * len(list_settlements(stated))
    if any(every):
        stated = with_settlements(stated, [Settlement(conditions=carrying(*one)) for one in every])
    raw = encode_staff_messages((stated,)).replace(b'"jasdec"', b'"proprietary"')
    await scene.settled()
    await (scene.sp1 if lei == BROKER else scene.sp2).arrives(staff_name(lei), raw)
    await scene.settled()


def list_delivered(scene: Scene, sp: str, name: str = "custodian") -> list[str]:
    query = "SELECT bytes FROM delivery WHERE client = ? ORDER BY number"
    return [raw.decode() for (raw,) in scene.nodes[sp].rows(query, name)]


@pytest.mark.parametrize(
    ("brokers", "managers", "expected"),
    [
        ([JSCC], [LCH], ([JSCC], [LCH])),
        ([JSCC], [], ([JSCC], [])),
        ([JSCC, EUREX], [LCH], ([], [LCH])),
    ],
)
async def test_each_custodian_gets_only_its_own_firms_place_of_clearing(
    tmp_path: Path, brokers, managers, expected
):
    async with running(scene := build_scene(tmp_path)):
        await send(scene, "sp2", allocation("6=2", NET), *managers)
        await send(scene, "sp1", report("6=2", NET), *brokers)
        for sp, kind, places in zip(("sp1", "sp2"), ("543", "541"), expected, strict=True):
            [text] = list_delivered(scene, sp)
            assert f"{{2:I{kind}" in text
            assert re.findall(CLEARING, text) == places
            assert find_violations(text) == []
        assert JSCC not in "".join(list_delivered(scene, "sp2", "fix")), "the counterparty's copies stay"


async def test_an_amended_place_replaces_only_its_authors_instruction(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await send(scene, "sp2", allocation("6=2", NET), LCH)
        await send(scene, "sp1", report("6=2", NET), JSCC)
        await send(scene, "sp1", report("6=2", NET, head="755=A2|71=1|795=A1|796=1"), EUREX)
        await send(scene, "sp2", affirmed("A2"))
        first, _ = list_sent_to(scene.sp1, "custodian", r":20C::SEME//(\w+)")
        await scene.sp1.arrives("custodian", status(first, "CPRC//CAND"))
        await scene.settled()
        pattern = r"(?:23G:|94H::CLEA//)(\w+)"
        assert list_sent_to(scene.sp1, "custodian", pattern) == ["NEWM", JSCC, "CANC", JSCC, "NEWM", EUREX]
        assert list_sent_to(scene.sp2, "custodian", pattern) == ["NEWM", LCH]


async def test_a_correction_that_repeats_a_consent_needs_no_consent_for_its_fields(tmp_path: Path):
    place, corrected = f"clearing_place={LCH}", {"funds": ["F1 30000 commission=100"]}
    async with running(scene := build_scene(tmp_path)):
        await state(scene, INVESTOR, {"calculation": "K1", "funds": ["F1 30000"]}, place)
        await state(scene, BROKER, {"confirmation": "C1", "funds": ["F1 30000"]})
        await state(scene, BROKER, {"confirmation": "C2", "replaces": "C1", **corrected})
        await state(scene, INVESTOR, {"change_response": "P1", "answers": "C2", "agreed": True})
        await state(scene, INVESTOR, {"calculation": "K2", "replaces": "K1", **corrected}, place)
        query = "SELECT expand(outcome) ->> '$.status' FROM outcome ORDER BY position"
        assert [one for (one,) in scene.sp2.rows(query) if one][-1] == "MAGR"
        first, _ = list_sent_to(scene.sp2, "custodian", r":20C::SEME//(\w+)")
        await scene.sp2.arrives("custodian", status(first, "CPRC//CAND"))
        await scene.settled()
        assert list_sent_to(scene.sp2, "custodian", CLEARING) == [LCH, LCH, LCH]


async def test_a_late_place_of_clearing_cancels_no_instruction(tmp_path: Path):
    async with running(scene := build_scene(tmp_path, agreeing=OPEN_FIGURES)):
        await send(scene, "sp1", report("6=2", NET))
        await send(scene, "sp2", affirmed("A1"))
        assert list_sent_to(scene.sp2, "custodian") == ["NEWM"]
        await send(scene, "sp2", allocation("6=2", NET), LCH)
        assert list_sent_to(scene.sp2, "custodian") == ["NEWM"]
        assert not settled(scene.sp2)[0].is_stuck


@pytest.mark.parametrize(
    ("sent", "due", "is_replaced"),
    [
        ("", f"clearing_place={LCH}", False),
        (f"clearing_place={JSCC}", f"clearing_place={LCH}", True),
        (f"clearing_place={JSCC}", "", True),
        ("", "tax_lot=L7", True),
    ],
)
def test_only_added_information_leaves_an_instruction_as_it_is(sent: str, due: str, is_replaced):
    new, old = (
        replace(instruction(Movement.RECEIVE), conditions=carrying(one) if one else None)
        for one in (due, sent)
    )
    assert list_changes(new, old) == (("conditions",) if is_replaced else ())


async def test_an_affirmation_adopts_no_field_and_loses_none(tmp_path: Path):
    async with running(scene := build_scene(tmp_path, agreeing=OPEN_FIGURES)):
        await state(scene, INVESTOR, {"instruction": "J1", "funds": ["F1 30000"]}, f"clearing_place={LCH}")
        await state(scene, BROKER, {"confirmation": "C1", "funds": ["F1 30000"]}, "priority=0001")
        await state(scene, INVESTOR, {"affirmation": "U1", "answers": "C1", "affirmed": True})
        assert list_sent_to(scene.sp2, "custodian", CLEARING) == [LCH]
        assert list_sent_to(scene.sp1, "custodian") == [], (
            "the broker's unknown field holds its own instruction"
        )


@pytest.mark.parametrize("remedy", ["upgrade", "amendment"])
async def test_an_unknown_name_is_matched_and_holds_only_its_authors_instruction(
    tmp_path: Path, remedy: str, monkeypatch
):
    async with running(scene := build_scene(tmp_path)):
        await state(scene, INVESTOR, {"calculation": "K1", "funds": ["F1 30000"]}, "priority=0001")
        await state(scene, BROKER, {"confirmation": "C1", "funds": ["F1 30000"]})
        assert outcomes(scene.sp1) == outcomes(scene.sp2)
        assert (list_sent_to(scene.sp1, "custodian"), list_sent_to(scene.sp2, "custodian")) == (["NEWM"], [])
        why = str(settled(scene.sp2)[0].why)
        assert "states priority 0001, which this node cannot write" in why
        assert "install a release that knows the field, or amend the trade" in why
        if remedy == "upgrade":
            await scene.sp2.stop()
            monkeypatch.setitem(KNOWN_FIELDS, "priority", LATER_FIELD)
            await scene.sp2.start()
            await scene.settled()
        else:
            await state(scene, INVESTOR, {"calculation": "K2", "replaces": "K1", "funds": ["F1 30000"]})
            await state(scene, BROKER, {"change_response": "P1", "answers": "K2", "agreed": True})
        [text] = list_delivered(scene, "sp2")
        assert (":22F::PRIR//0001" in text) == (remedy == "upgrade")
        assert list_sent_to(scene.sp1, "custodian") == ["NEWM"]


async def test_more_fields_than_an_instruction_takes_hold_it(tmp_path: Path):
    parts = {"funds": ["F1 15000 price=2845", "F1 15000 price=2846"]}
    places = [[f"clearing_place=CC{letter}{one}JPJT" for one in "ABCDE"] for letter in "AB"]
    async with running(scene := build_scene(tmp_path)):
        await state(scene, INVESTOR, {"calculation": "K1", **parts}, of_funds=places)
        await state(scene, BROKER, {"confirmation": "C1", **parts})
        assert (list_sent_to(scene.sp1, "custodian"), list_sent_to(scene.sp2, "custodian")) == (["NEWM"], [])
        assert "clearing_place CCBEJPJT" in str(settled(scene.sp2)[0].why)


def test_a_funds_party_prevails_over_the_blocks():
    funds = f"{nested(LCH)}|79=F2|80=500000"
    raw = allocation("6=2", funds).replace(b"78=1", b"78=2").replace(b"80=1000000", b"80=500000")
    stated = read_last("fix", with_parties(raw, JSCC))
    assert list_pairs(stated) == [[f"clearing_place={LCH}"], [f"clearing_place={JSCC}"]]
    assert from_canonical_bytes(MESSAGE, canonical_bytes(stated)) == stated


def test_a_setr_027_states_it_as_the_clearing_segment():
    member = "<ClrMmb><Id><AnyBIC>BRKAJPJT</AnyBIC></Id></ClrMmb>"
    text = text_of(settlement=f"<ClrDtls>{member}<ClrSgmt><AnyBIC>{JSCC}</AnyBIC></ClrSgmt></ClrDtls>")
    assert list_pairs(read_last("iso", text.encode())) == [[f"clearing_place={JSCC}"]]


@pytest.mark.parametrize(
    ("name", "source"),
    [
        ("JSCC", "D"),
        ("LCHCLEAR", "D"),
        ("not a BIC", "B"),
    ],
)
def test_a_party_that_is_not_carried_changes_no_byte(name: str, source: str):
    raws = (with_parties(report("6=2", NET), *one, source=source) for one in ([name], []))
    stated, plain = (read("broker", raw).submission.messages for raw in raws)
    assert list(map(canonical_bytes, stated)) == list(map(canonical_bytes, plain))


def test_a_mapping_can_ignore_a_field(tmp_path: Path):
    sender = stated_messages.with_own_mapping(client("fix"), tmp_path, "J", 'ignores = ["clearing_place"]')
    assert list_pairs(read_last(sender, with_parties(allocation("6=2"), JSCC))) == [[]]


def test_a_field_that_does_not_fit_the_message_holds_unless_it_only_informs(monkeypatch):
    monkeypatch.setitem(KNOWN_FIELDS, "priority", LATER_FIELD)
    codes = [f"000{number}" for number in range(1, 10)]
    stated = read_last("fix", with_parties(allocation("6=2"), *codes, source="D", role="4"))
    assert [(one.field, one.value) for one in read_annotations(stated)] == [("carried/priority", "0009")]
    places = (f"CCP{one}JPJT" for one in "ABCDEFGHIJ")
    assert not list(read_annotations(read_last("fix", with_parties(allocation("6=2"), *places))))


def test_a_firms_own_file_can_state_any_name(tmp_path: Path):
    sample = TESTS / "golden/mapping/read/delimited/allocations/settlement-details/message.csv"
    rule = '[[group]]\nat = "rows"\nto = "allocations"\n[[group.field]]\nat = "ファンドコード"\n'
    rule += 'to = "settlement/conditions/carried[name=tax_lot]/code"\n'
    sender = stated_messages.with_own_mapping(client("investor"), tmp_path, "allocations", rule)
    messages = read(sender, sample.read_bytes().replace(b",12410,,", b",,BRKAJPJT,")).submission.messages
    [stated] = (one for one in messages if one.kind == "allocation_instruction")
    assert list_pairs(stated) == [["tax_lot=F1"], ["tax_lot=F2"]]


@pytest.mark.parametrize("contract", ["matching/2", "matching/5", "matching/7"])
@pytest.mark.parametrize("kind", ["notice", "instruction", "confirmation"])
def test_an_earlier_version_cannot_hold_a_carried_field(contract: str, kind: str):
    plain = message({kind: "R1", "funds": ["F1 30000"]})
    stated = with_settlements(plain, [Settlement(conditions=carrying("tax_lot=L7"))])
    assert [has_unsupported_fields(stated, one) for one in (contract, "matching/8")] == [True, False]


@pytest.mark.parametrize("movement", Movement)
def test_an_mt_has_the_place_where_the_standard_puts_it(movement: Movement):
    due = replace(instruction(movement), conditions=carrying(f"clearing_place={EUREX}"))
    [raw] = custodian_of("mt", {}).instruct(due)
    assert find_violations(raw.decode()) == []
    assert re.search(rf":16R:TRADDET\r\n(:94B::TRAD.*\n)?:94H::CLEA//{EUREX}\r\n", raw.decode())


@pytest.mark.parametrize("version", ["002.11", "001.11", "001.12", "001.13"])
def test_a_sese_023_has_the_place_where_the_schema_puts_it(version: str):
    stated = custodian_settings("iso", {}).model_dump(exclude_unset=True)
    versions = {"format": {"kind": "iso20022", "versions": [f"sese.023.{version}"]}}
    custodian = Client(ClientSettings.model_validate(stated | versions), network(), "YKJOJPJT")
    due = replace(instruction(Movement.RECEIVE), conditions=carrying(f"clearing_place={EUREX}"))
    [raw] = custodian.instruct(due)
    assert f"</PlcOfTrad><PlcOfClr><Id>{EUREX}</Id></PlcOfClr><TradDt>" in re.sub(r"\s", "", raw.decode())
    if version == "002.11":
        assert_valid(raw, "iso")
    assert custodian.instruct(build_cancellation(due))


@pytest.mark.parametrize(
    ("standard", "pairs", "text"),
    [
        ("mt", "tax_lot=L7", "unknown"),
        ("mt", "hold=true", "unknown"),
        ("iso", "priority=0001", "unknown"),
        ("mt", "clearing_place=JSCC", "code"),
        ("iso", "clearing_place=JSCC", "code"),
        ("mt", "priority=0001 priority=0002", "ambiguous"),
    ],
)
def test_a_field_that_cannot_be_written_holds_the_instruction(standard, pairs: str, text: str, monkeypatch):
    monkeypatch.setitem(KNOWN_FIELDS, "priority", LATER_FIELD)
    due = replace(instruction(Movement.RECEIVE), conditions=carrying(*pairs.split()))
    with pytest.raises(UnfitError) as caught:
        custodian_of(standard, {}).instruct(due)
    values = [dict(one.values) for one in caught.value.findings]
    assert [f"{one['field']}={one['value']}" for one in values] == pairs.split()
    assert {one.text_code for one in caught.value.findings} == {f"release_carried_{text}"}
    assert custodian_of(standard, {}).instruct(build_cancellation(due)), "another release may have sent it"


def test_an_own_layout_needs_a_rule_unless_the_field_only_informs():
    def write(pair: str, *names: str) -> str:
        places = ["reference", *(f"conditions/carried[name={one}]/code" for one in names)]
        rules = [{"at": f"column{number}", "to": to} for number, to in enumerate(places)]
        layout = {"columns": [one["at"] for one in rules]}
        mapping = MappingFile.model_validate(
            {"format": "delimited", "message": "own", "layout": layout, "field": rules}
        )
        writer = InstructionWriter("bank", [mapping], client("investor").format, SettlementProfile(), {})
        return writer.write(replace(instruction(Movement.RECEIVE), conditions=carrying(pair)))[0].decode()

    assert "L7" in write("tax_lot=L7", "tax_lot")
    assert JSCC in write(f"clearing_place={JSCC}", "clearing_place")
    assert JSCC not in write(f"clearing_place={JSCC}")
    with pytest.raises(UnfitError) as caught:
        write("tax_lot=L7", "clearing_place")
    assert [one.text_code for one in caught.value.findings] == ["release_carried_unmapped"]


@pytest.mark.parametrize(
    "pairs",
    [
        *([one] for one in ("Lot=1", "lot=", "lot= 1", "lot=a\nb", "lot=a\n")),
        [f"{'n' * 36}=1"],
        [f"lot={'1' * 65}"],
        [f"lot={number}" for number in range(9)],
        [],
    ],
)
def test_the_limits_of_the_list(pairs: list[str]):
    assert len(carrying(*(f"{'n' * 34}{number}={'1' * 64}" for number in range(8))).carried) == 8
    with pytest.raises(ValidationError):
        carrying(*pairs)


def test_matching_can_read_a_full_list_of_the_block_together_with_a_funds():
    block, fund = (carrying(*(f"{name}{number}=1" for number in range(8))) for name in "ab")
    assert Conditions.model_validate_json(canonical_bytes(overlay_conditions(block, fund))) == fund
    merged = overlay_conditions(carrying("a=1", "b=1"), carrying("b=2"))
    assert merged.carried == (CarriedField(name="a", code="1"), CarriedField(name="b", code="2"))


@pytest.mark.parametrize("name", KNOWN_FIELDS)
def test_each_known_field_has_a_label_and_a_place_in_both_standards(name: str):
    assert all(f"ssi_condition_carried_{name}" in TEXTS[one] for one in ("en", "ja"))
    assert set(KNOWN_FIELDS[name].written_at) == {"swift_mt", "iso20022"}
    assert f"| `{name}` |" in (TESTS.parent / "docs/integrators/custodians.md").read_text()
