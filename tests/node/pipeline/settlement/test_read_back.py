"""An instruction lists amounts that add up, names its parties correctly, and reads back as agreed."""

import re
import shutil
from dataclasses import replace
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from instruction_samples import assert_valid, instruction
from scenes.nodes.network_setup import BROKER, network
from scenes.settlement.custodians import custodian_of, custodian_settings

from canonical.amounts import Charge, Fee, FeeKind, Money
from canonical.identifiers import Party
from canonical.message import Role
from canonical.settlement.instruction import Movement, QuantityType, SettlementInstruction
from canonical.settlement.next_step import build_cancellation
from canonical.trade import SettlementSide, TransactionType
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.client import Client
from node.pipeline.writers.read_back import ReadBackError

SALE = instruction(Movement.DELIVER)  # 115,575.00 less 57.79


def euro(amount: str) -> Charge:
    return Charge(amount=Decimal(amount), currency="EUR")


def written(standard: str, told: SettlementInstruction):
    [raw] = custodian_of(standard, {}).instruct(told)
    assert_valid(raw, standard)
    return re.sub(r"\r\n|(?<=>)\s+", "", raw.decode())


def amounts(told: SettlementInstruction):
    return dict(re.findall(r":19A::(\w+)//EUR([\d,]+)", written("mt", told)))


@pytest.mark.parametrize(
    ("kind", "qualifier", "element"),
    [
        ("regulatory", "REGF", "RgltryAmt"),
        ("exchange", "STEX", "StockXchgTax"),
        ("stamp", "STAM", "StmpDty"),
        ("levy", "LEVY", "PmtLevyTax"),
        ("transaction_tax", "TRAX", "TxTax"),
        ("transfer", "TRAN", "TrfTax"),
        ("local_commission", "LOCO", "LclBrkrComssn"),
        ("local_tax", "LOCL", "LclTax"),
        ("other", "CHAR", "ChrgsFees"),
    ],
)
@pytest.mark.parametrize(("movement", "net"), [("receive", "115635.29"), ("deliver", "115514.71")])
def test_fees_are_listed_once_for_each_kind(kind: str, qualifier: str, element: str, movement: str, net: str):
    fees = tuple(Fee(kind=FeeKind(kind), charge=euro(amount)) for amount in ("1", "1.5"))
    told = replace(instruction(Movement(movement)), fees=fees, net=Money(amount=Decimal(net), currency="EUR"))
    assert amounts(told)[qualifier] == "2,5"
    assert f'<{element}><Amt Ccy="EUR">2.5<' in written("iso", told)


@pytest.mark.parametrize(("role", "direction"), [(Role.INVESTOR, "CRDT"), (Role.BROKER, "DBIT")])
def test_a_credit_is_listed_with_its_direction(role: Role, direction: str):
    rebate, net = (Money(amount=Decimal(one), currency="EUR") for one in ("-5", "115522.21"))
    text = written("iso", replace(SALE, role=role, fees=(Fee(kind=FeeKind.REBATE, charge=rebate),), net=net))
    assert f'<Amt Ccy="EUR">5</Amt><CdtDbtInd>{direction}<' in text
    assert '<TradAmt><Amt Ccy="EUR">115575<' in text


def test_amounts_that_do_not_add_up_are_left_out():
    within_tolerance = replace(SALE, net=Money(amount=Decimal("115517.22"), currency="EUR"))
    assert amounts(within_tolerance) == {"SETT": "115517,22"}
    assert "OthrAmts" not in written("iso", within_tolerance)
    only_net = replace(SALE, gross=None, commission=euro("0"))
    assert amounts(only_net) == {"SETT": "115517,21"}


def test_a_gross_amount_that_nobody_stated_is_listed_if_the_price_confirms_it():
    expected = {"DEAL": "115575,", "EXEC": "57,79", "SETT": "115517,21"}
    assert amounts(replace(SALE, gross=None)) == expected


@pytest.mark.parametrize(
    ("place", "agent", "participant", "mt", "iso"),
    [
        ("DTCYUS33", "", "00000901", "DTCYID/00000901", "00000901</Id><Issr>DTCY</Issr><SchmeNm>ID<"),
        ("CRSTGB22XXX", "AGNTGB2L", "123", "CRST/123", "123</Id><Issr>CRST</Issr></"),
        ("MGTCBEBEECL", "", "98765", "ECLR/98765", "98765</Id><Issr>ECLR</Issr></"),
        ("DAKVDEFF", "", "ECLR/98765", "ECLR/98765", "98765</Id><Issr>ECLR</Issr></"),
    ],
)
def test_an_agent_is_named_by_its_participant_number(
    place: str, agent: str, participant: str, mt: str, iso: str
):
    told = replace(SALE, place=place, other=SettlementSide(agent=agent or None, participant=participant))
    assert f":95R::REAG/{mt}:16S:" in written("mt", told)
    assert f"<Pty1><Id><PrtryId><Id>{iso}" in written("iso", told)


@pytest.mark.parametrize(
    ("changes", "mt", "iso"),
    [
        ({}, ":95P::BUYR//BRKAJPJT", "<Pty2><Id><AnyBIC>BRKAJPJT</AnyBIC>"),
        ({"counterparty": Party(lei=BROKER)}, f":95Q::BUYR//{BROKER}", f"<Nm>{BROKER}</Nm></NmAndAdr>"),
        (
            {"other": SettlementSide(agent="BRKAJPJTXXX", account="DE1")},
            ":95P::REAG//BRKAJPJTXXX",
            "<Pty1><Id><AnyBIC>BRKAJPJTXXX</AnyBIC>",
        ),
    ],
)
def test_the_counterpartys_account_stands_under_its_owner(changes: dict[str, Any], mt: str, iso: str):
    told = replace(SALE, **changes)
    assert f"{mt}:97A::SAFE//DE1:" in written("mt", told)
    assert f"{iso}</Id><SfkpgAcct><Id>DE1<" in written("iso", told)


def with_mapping(folder: Path, name: str, old: str, new: str) -> Client:
    """Return a custodian whose copy of a shipped mapping has a mistake."""
    standard, dialect = ("mt", "mt") if name.startswith("MT") else ("iso", "iso20022")
    shutil.copytree(shared_folder("mappings") / dialect, folder / dialect)
    path = folder / dialect / f"{name}.toml"
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))
    settings = custodian_settings(standard, {}).model_copy(update={"mappings": str(folder / dialect)})
    return Client(settings, network(), "YKJOJPJT")


@pytest.mark.parametrize("name", ["MT541", "sese.023"])
@pytest.mark.parametrize(
    ("old", "new", "field"),
    [
        ('"terms/settlement_date"', '"terms/trade_date"', "settlement date"),
        ('"terms/trade_date"', '"terms/settlement_date"', "trade date"),
        ('to = "quantity"', 'to = "price/value"', "quantity"),
        ('to = "net"', 'to = "gross"', "settlement amount"),
        ('"own/account"', '"other/account"', "own account"),
        ('convert = "price"', 'convert = "percent_price"', "price"),
        ('"@fees/stamp"', '"accrued"', "the sum of its listed amounts"),
        ('to = "terms/instrument/isin"', 'to = "own/account_name"', "security"),
    ],
)
def test_a_wrong_mapping_holds_the_instruction(tmp_path: Path, name: str, old: str, new: str, field: str):
    fees, own = (
        (Fee(kind=FeeKind.STAMP, charge=euro("1")),),
        SettlementSide(account="A1", account_name="JP3633400001"),
    )
    told = replace(SALE, fees=fees, net=Money(amount=Decimal("115516.21"), currency="EUR"), own=own)
    with pytest.raises(ReadBackError, match=f"differs from the agreed trade in {field}:"):
        with_mapping(tmp_path, name, old, new).instruct(told)


@pytest.mark.parametrize(
    ("name", "old", "new", "told", "field"),
    [
        ("MT541", '"FAMT"', '"UNIT"', replace(SALE, quantity_type=QuantityType.FACE_AMOUNT), "quantity type"),
        ("MT543", 'message = "MT543"', 'message = "MT541"', SALE, "MT541"),
        ("MT541", 'to = "cancels"', 'to = "reference"', build_cancellation(SALE), "cancelled reference"),
        ("sese.020", 'to = "cancels"', 'to = "reference"', build_cancellation(SALE), "cancelled reference"),
        ("sese.023", '"APMT"', '"FREE"', SALE, "direction"),
    ],
)
def test_a_wrong_code_holds_the_instruction(
    tmp_path: Path, name: str, old: str, new: str, told: SettlementInstruction, field: str
):
    with pytest.raises(ValueError, match=field):
        with_mapping(tmp_path, name, old, new).instruct(told)


def test_a_mapping_without_fees_still_cancels(tmp_path: Path):
    fees = (Fee(kind=FeeKind.STAMP, charge=euro("1")),)
    told = replace(SALE, fees=fees, net=Money(amount=Decimal("115516.21"), currency="EUR"))
    assert with_mapping(tmp_path, "MT541", '"@fees/stamp"', '"accrued"').instruct(build_cancellation(told))


@pytest.mark.parametrize("standard", ["mt", "iso"])
def test_a_repo_is_never_written_as_a_trade(standard: str):
    repo = replace(SALE, terms=replace(SALE.terms, transaction_type=TransactionType.REPURCHASE))
    with pytest.raises(ReadBackError, match="marked as repurchase"):
        custodian_of(standard, {}).instruct(repo)
    assert custodian_of(standard, {}).instruct(build_cancellation(repo))


OWN_FIELDS = """
[[field]]
at = "{0}"
to = "own/account"
{cut}
[[field]]
at = "{1}"
to = "net"
convert = "money"
[[field]]
at = "{2}"
to = "terms/settlement_date"
convert = "date_basic"
"""
LAYOUTS = {
    "delimited": 'message = "own"\n[layout]\nname = "own"\ncolumns = ["1", "118", "64"]',
    "fix": 'message = "AK"',
}


@pytest.mark.parametrize("kind", LAYOUTS)
def test_an_own_layout_is_checked_in_the_fields_that_it_writes(tmp_path: Path, kind: str):
    def custodian(name: str, cut: str) -> Client:
        text = f'format = "{kind}"\n{LAYOUTS[kind]}{OWN_FIELDS.format("1", "118", "64", cut=cut)}'
        shutil.copy(shared_folder("mappings") / "fix44/reject.toml", tmp_path)
        (tmp_path / f"{name}.toml").write_text(text)
        file = custodian_settings("mt", {}).model_dump(exclude_unset=True)
        own = {"format": kind, "mappings": str(tmp_path), "instructions": [name]}
        return Client(ClientSettings.model_validate({**file, **own}), network(), "YKJOJPJT")

    [raw] = custodian("right", "").instruct(SALE)
    assert b"DE7788990" in raw
    with pytest.raises(ReadBackError, match="own/account"):
        custodian("cut", "characters_max = 7").instruct(SALE)
    in_yen = replace(SALE, net=Money(amount=Decimal(18771547), currency="JPY"), original_net=SALE.net)
    with pytest.raises(ReadBackError, match="the currency of the net amount"):
        custodian("right", "").instruct(in_yen)
