"""Every replay skips an entry with fields that its matching version did not know."""

from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from scenes.ledger.forged_blocks import applied, day_secret, for_both, forged, found_on
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import in_folder, running
from scenes.trading.trades import message, submission

from canonical.amounts import Charge, Money
from canonical.encoding import canonical_bytes
from canonical.message import Message
from canonical.trade import FundFigures
from node.consortium.encryption.cipher import encrypt_entry
from node.pipeline.contracts.unsupported_fields import has_unsupported_fields


@pytest.mark.parametrize(
    ("first", "stated"),
    [
        (3, {"cancellation": "R1", "cancels": "R0", "account": "F1"}),
        (4, {"instruction": "R1", "funds": ["F1 30000 investor_cash_account=1"]}),
        (5, {"confirmation": "R1", "funds": ["F1 30000 accrued=5"], "bond": True}),
        (5, {"confirmation": "R1", "funds": ["F1 30000 accrued=-5"]}),
        (5, {"calculation": "R1", "funds": ["F1 30000 settles=USD:5"]}),
        (5, {"instruction": "R1", "funds": ["F1 10000", "F2 20000 settles=JPY"]}),
        (6, {"notice": "R1", "price": "1.000000000001"}),
        (7, {"notice": "R1", "order_format": "program"}),
    ],
)
def test_a_field_is_unsupported_before_its_version(first: int, stated: dict[str, Any]):
    found = [has_unsupported_fields(message(stated), f"matching/{one}:ab") for one in range(1, 10)]
    assert found == [one < first for one in range(1, 10)]


def test_accrued_interest_is_a_charge_unless_it_is_negative():
    """Programs written against earlier releases give and expect a Charge."""

    def accrued(amount: Money) -> Money | None:
        [fund] = message({"confirmation": "R1", "funds": ["F1 30000"]}).funds
        made = FundFigures.model_validate({**fund.model_dump(), "accrued": amount})
        assert FundFigures.model_validate_json(canonical_bytes(made)) == made
        return made.accrued

    five, negative = Charge(amount=Decimal(5), currency="JPY"), Money(amount=Decimal(-5), currency="JPY")
    assert accrued(five) == accrued(Money(amount=Decimal(5), currency="JPY")) == five
    assert accrued(negative) == negative


def from_investor(reference: str, fund: str, **terms: Any) -> Message:
    said = message(
        {"calculation": reference, "broker": BROKER, "investor": INVESTOR, "funds": [fund], **terms}
    )
    return type(said).model_validate_json(canonical_bytes(said).replace(b"jasdec", b"proprietary"))


@pytest.mark.parametrize(
    ("fund", "terms"),
    [("F1 30000", {"bond": True}), ("F1 30000 accrued=-5", {}), ("F1 30000 settles=USD:5", {})],
)
async def test_an_entry_with_such_fields_is_skipped_as_by_earlier_releases(
    tmp_path: Path, fund: str, terms: dict[str, Any], monkeypatch
):
    scene = in_folder(tmp_path, MemoryLedger())
    found_on("matching/4", scene, monkeypatch)
    secret = day_secret()
    del scene.nodes["sp2"]  # the test writes its blocks
    raw = canonical_bytes(submission(INVESTOR, from_investor("K1", fund, **terms)))
    async with running(scene):
        await applied(
            scene, forged("sp2", 1, for_both(secret)), forged("sp2", 2, encrypt_entry(secret, "sp2", raw))
        )
        assert scene.sp1.rows("SELECT fault FROM said") == [("not a submission in canonical form",)]
        assert scene.sp1.rows("SELECT id FROM outcome") == []
