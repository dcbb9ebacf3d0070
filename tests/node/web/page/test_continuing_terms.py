"""A rounding fix that is signed today also reaches a tariff that was signed for a later date."""

from datetime import date
from decimal import Decimal

import pytest
from mandate_scene import audit_all, grant, sides, sign_at_both
from rule_change_scene import Sides, sign_in, signed
from scenes.ledger.rule_agreements import document
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import DAY
from scenes.page.chromium import barriers, chromium, signed_in

from canonical.encoding import canonical_bytes
from canonical.rules import Rules
from node.core.rules.rule_cures import RoundingTolerance, RuleCure, apply_cure
from node.operations.governance.documents import find_signing_problem
from node.operations.governance.signing_requests import SigningRequest, build_signing_request
from node.reporting.inspection import rule_proposals
from node.web.api.rules import RulesQuery, load_relationship_rules

__all__ = ["sides"]
LATER, PAIR, OFFER = date(2026, 12, 1), (BROKER, INVESTOR), f"/habits/rounding-{BROKER}"
TARIFF = Rules.model_validate_json(
    '{"commission": {"tariffs": [{"bands": [{"rate": "0.0008"}]}]}}'
).commission


def tolerate(rules: Rules, currency: str) -> Rules:
    return apply_cure(rules, RuleCure((RoundingTolerance(currency, "fund", "net", Decimal(1)),)))


def first_rules(sides: Sides) -> Rules:
    return sides.scene.sp1.network.first_rules[PAIR]


async def sign_with_keys(sides: Sides, named) -> None:
    for page, name, firm in ((sides.manager, "tanaka", INVESTOR), (sides.broker, "sato", BROKER)):
        with sides.scene.sp2.desk._tools.view() as view:
            file = signed(build_signing_request(view, firm, named))
        assert "result=" in (await (await sign_in(page, name)).drop("/rules", "signed.json", file)).to
        await sides.scene.settled()


async def sign_tariff(sides: Sides, base: Rules) -> None:
    await sign_with_keys(sides, document(base.model_copy(update={"commission": TARIFF}), LATER))
    await sides.manager.look()


async def open_offer(sides: Sides):
    """Return the review of Today's offer, and its document."""
    manager = await sign_in(sides.manager, "tanaka")
    request = SigningRequest.model_validate_json((await manager.get(f"{OFFER}/request.json")).text)
    return (await manager.get(OFFER)).text, *request.open_document()


def read_later(sides: Sides) -> tuple[str, set[str]]:
    """Return the later date's rate, and the currencies with a tolerance: for matching, and in the API."""
    found = []
    for node in (sides.scene.sp1, sides.scene.sp2):
        with node.desk._tools.view() as view:
            found.append(view.network_state.rules_versions(*PAIR, 2**62).on(LATER))
            found.append(view.network_state.rules_for(*PAIR, LATER))
            listed = load_relationship_rules(view, view.rules().get, PAIR, RulesQuery(trade_date=LATER))
            found += (one.rules for one in listed.versions)
    [(rate, *currencies)] = {
        (
            str(one.commission.tariffs[0].bands[0].rate),
            *(each.currency for each in one.compare.fund.net.by_currency or ()),
        )
        for one in found
    }
    return rate, set(currencies)


@pytest.mark.parametrize("by", ["keys", "mandate"])
async def test_one_signature_changes_the_terms_of_both_versions(sides: Sides, by: str):
    await grant(sides, "JPY=5")
    await sign_tariff(sides, first_rules(sides))
    assert read_later(sides) == ("0.0008", set())
    review, named, rules = await open_offer(sides)
    assert "Also changes: Version 2" in review
    if by == "keys":
        await sign_with_keys(sides, named)
    else:
        assert await sign_at_both(sides, canonical_bytes(rules).decode()) == ["proposed", "done"]
    assert read_later(sides) == ("0.0008", {"JPY"})
    await sign_with_keys(sides, document(first_rules(sides), DAY, version=4))  # it passes no terms on
    assert read_later(sides) == ("0.0008", {"JPY"})
    await audit_all(sides)


async def test_a_later_version_with_terms_of_its_own_keeps_them_and_the_review_says_so(sides: Sides):
    await sign_tariff(sides, tolerate(first_rules(sides), "USD"))
    review, named, rules = await open_offer(sides)
    assert ("It keeps its own tolerances" in review, "Also changes" in review) == (True, False)
    with sides.scene.sp2.desk._tools.view() as view:
        measure = view.network_state.agreed.measure
        assert [one.currency for one in measure(view.network, rules, DAY).tolerances] == ["JPY"]
        continued = rules.model_copy(update={"terms_continue": True})  # it would remove the later tolerance
        assert [one.currency for one in measure(view.network, continued, DAY).tolerances] == ["JPY", "USD"]
    await sign_with_keys(sides, named)
    assert read_later(sides) == ("0.0008", {"USD"})


async def test_terms_continue_only_if_every_provider_can_read_that(sides: Sides, monkeypatch):
    await sign_tariff(sides, first_rules(sides))
    _, named, _ = await open_offer(sides)
    monkeypatch.setattr(
        rule_proposals, "CONTINUING_TERMS", rule_proposals.CONTINUING_TERMS._replace(name="next")
    )
    assert "It keeps its own tolerances" in (await open_offer(sides))[0]
    with sides.scene.sp2.desk._tools.view() as view:
        assert "sp1, sp2 must first finalize" in find_signing_problem(view, named)


async def test_the_review_of_continuing_terms_in_a_browser(sides: Sides, tmp_path):
    await sign_tariff(sides, first_rules(sides))
    async with chromium() as browser, signed_in(browser, sides.manager, "tanaka", locale="en") as tab:
        await tab.locator("a[href^='/habits/']").first.click()
        await tab.wait_for_url("**/habits/*")
        assert "It takes these tolerances" in await tab.locator("main").text_content()
        await tab.screenshot(path=tmp_path / "review.png", full_page=True)
        assert await barriers(tab) == []
