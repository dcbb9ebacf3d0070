"""Trades that differ in their commission, and the mandates under which staff may tolerate that."""

from scenes.ledger.forged_blocks import act, publish_entries
from scenes.nodes.network_setup import BROKER, identity_of
from scenes.trading.amended_trades import figures, report
from scenes.trading.corrected_tariffs import Case

from node.consortium.network.act_mandates import GrantMandate
from node.core.rules.mandate import parse_bounds
from node.operations.governance.statements import build_statement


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


async def grant_five_yen(scene, firms):
    for lei, firm in firms.items():
        bounds = parse_bounds(["JPY=5"], future_tariffs=False)
        granted = build_statement(GrantMandate, identity_of(lei), firm.node.network, 1, bounds=bounds)
        await publish_entries(scene, firm.node, act(granted))
