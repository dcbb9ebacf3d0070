"""Today offers the cure of a rounding difference once, and its trades go on when both firms have signed."""

import pytest
from scenes.ledger.forged_blocks import act, publish_entries
from scenes.nodes.api_routes import call_operation
from scenes.nodes.network_setup import BROKER, INVESTOR, identity_of
from scenes.nodes.scene import until
from scenes.page.acting_firms import firms
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_users import person
from scenes.page.rule_cure_steps import sign_on_page
from scenes.trading.amended_trades import figures, report
from scenes.trading.corrected_tariffs import Case, nets, plain, scene
from scenes.trading.late_trades import YESTERDAY, decided

from node.consortium.network.act_mandates import GrantMandate
from node.core.rules.mandate import parse_bounds
from node.operations.governance.statements import build_statement

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.xdist_group("cures")]
__all__ = ["firms", "scene"]
PLAN = {}
PHONE = {"viewport": {"width": 390, "height": 844}, "locale": "ja-JP"}


async def trade(scene, firms, price, apart, **terms):
    """Send 1,000 shares, on which the broker charges `apart` yen more than the manager's 1,000."""
    one = Case(scene, firms)
    fund, terms = one.funds[0].split()[0], one.terms | {"quantity": "1000", "price": str(price)} | terms
    await one.play(
        figures(one.allocated, [f"{fund} 1000 commission=1000"], **terms),
        report(one.sent, [f"{fund} 1000 commission={1000 + apart}"], **terms),
    )
    one.name = firms[BROKER].trade(one.sent).trade
    return one


async def list_offers(firm):
    return (await call_operation(firm.node, "get_queue", person("system", firm.lei).rights))["cures"]


async def click_through(browser, firm, name, button, **window):
    """Take one person from Today to the signature in three clicks, and return the review's text."""
    await firm.scene.settled()
    await firm.page.look()
    async with signed_in(browser, firm.page, name, **window) as tab:
        await tab.locator("#cures a").click()
        await tab.locator("[name=not_instructed]").first.check()
        text = await tab.locator("main").inner_text()
        assert await tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
        assert await barriers(tab) == []
        await tab.locator(f"form[action='/rules/{button}'] button.main").click()
        await tab.wait_for_url("**/rules?result=*")
    return text


async def test_twenty_late_trades_go_on_after_three_clicks_each_until_the_cure_is_withdrawn(scene, firms):
    for lei, firm in firms.items():
        bounds = parse_bounds(["JPY=5"], future_tariffs=False)
        granted = build_statement(GrantMandate, identity_of(lei), firm.node.network, 1, bounds=bounds)
        await publish_entries(scene, firm.node, act(granted))
    real = await trade(scene, firms, 900, apart=2, **YESTERDAY)
    assert await list_offers(firms[INVESTOR]) == []
    cases = [await trade(scene, firms, 1000 + number, apart=1, **YESTERDAY) for number in range(20)]
    [offer] = await list_offers(firms[INVESTOR])
    assert (offer["count"], offer["step"]["en"]) == (20, "Agree to tolerate up to 5 JPY.")
    due = [1000 * (1000 + number) + 1001 + 100 for number in range(20)]  # with the broker's commission

    async with chromium() as browser:
        review = await click_through(browser, firms[INVESTOR], "tanaka", "sign")
        await click_through(browser, firms[INVESTOR], "suzuki", "answer", **PHONE)
        await click_through(browser, firms[BROKER], "tanaka", "sign", **PHONE)
        assert await real.read_custodians() == [[], []]
        await click_through(browser, firms[BROKER], "suzuki", "answer")
    assert f"They settle for {sum(due):,} yen. Your own amounts differ by 20 yen" in review
    assert "Each fund's commission may differ by up to 1 JPY." in review
    assert "A fund can lose at most 5 JPY on each allocation." in review
    await until(lambda: all(firm.status(cases[-1].name) == "MAGR" for firm in firms.values()))
    await scene.settled()
    for lei in firms:
        await decided(cases[-1], lei)
    assert [sorted(map(int, nets(one))) for one in await real.read_custodians()] == [due, due]
    later = await trade(scene, firms, 2000, apart=1)
    assert [firms[BROKER].status(one.name) for one in (real, later)] == ["MISM", "MAGR"]
    assert [await list_offers(one) for one in firms.values()] == [[], []]
    # People have ended these breaks within minutes. They count, but Reports advises no second signature.
    found = await call_operation(firms[BROKER].node, "get_touches", person("system", BROKER).rights)
    [rounding] = (one for one in found["causes"] if one["cause"] == "rounding")
    assert (rounding["touches"], rounding.get("cure_kind")) == (20, None)
    assert rounding["cure"]["en"].startswith("Cured")

    withdrawal = f"/habits/JPY-{BROKER}?withdraw=true"
    assert withdrawal in (await firms[INVESTOR].clerk.get("/rules")).text
    assert "These terms end" in plain((await firms[INVESTOR].clerk.get(withdrawal)).text)
    assert await sign_on_page(firms[INVESTOR], withdrawal)
    assert await sign_on_page(firms[BROKER], "/rules")
    last = await trade(scene, firms, 3000, apart=1)
    assert [firms[BROKER].status(one.name) for one in (later, last)] == ["MAGR", "MISM"]
