"""Today offers the cure of a rounding difference once, and its trades go on when both firms have signed."""

import pytest
from rounding_breaks import grant_five_yen, trade
from scenes.nodes.api_routes import call_operation
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import until
from scenes.page.acting_firms import firms
from scenes.page.page_users import person
from scenes.page.rule_cure_steps import sign_on_page
from scenes.trading.corrected_tariffs import nets, plain, scene
from scenes.trading.late_trades import YESTERDAY, decided

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.xdist_group("cures")]
__all__ = ["firms", "scene"]
PLAN = {}


async def list_offers(firm):
    return (await call_operation(firm.node, "get_queue", person("system", firm.lei).rights))["cures"]


async def test_late_trades_go_on_after_four_signatures_until_the_cure_is_withdrawn(scene, firms):
    await grant_five_yen(scene, firms)
    real = await trade(scene, firms, 900, apart=2, **YESTERDAY)
    assert await list_offers(firms[INVESTOR]) == []
    cases = [await trade(scene, firms, 1000 + number, apart=1, **YESTERDAY) for number in range(3)]
    [offer] = await list_offers(firms[INVESTOR])
    assert (offer["count"], offer["step"]["en"]) == (3, "Agree to tolerate up to 5 JPY.")
    due = [1000 * (1000 + number) + 1001 + 100 for number in range(3)]  # with the broker's commission

    review = plain((await firms[INVESTOR].clerk.get(offer["link"])).text)
    assert await sign_on_page(firms[INVESTOR], offer["link"])
    assert await real.read_custodians() == [[], []]
    assert await sign_on_page(firms[BROKER], "/rules")
    assert f"They settle for {sum(due):,} yen. Your own amounts differ by 3 yen" in review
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
    assert (rounding["touches"], rounding.get("cure_kind")) == (3, None)
    assert rounding["cure"]["en"].startswith("Cured")

    withdrawal = f"/habits/JPY-{BROKER}?withdraw=true"
    assert withdrawal in (await firms[INVESTOR].clerk.get("/rules")).text
    assert "These terms end" in plain((await firms[INVESTOR].clerk.get(withdrawal)).text)
    assert await sign_on_page(firms[INVESTOR], withdrawal)
    assert await sign_on_page(firms[BROKER], "/rules")
    last = await trade(scene, firms, 3000, apart=1)
    assert [firms[BROKER].status(one.name) for one in (later, last)] == ["MAGR", "MISM"]
