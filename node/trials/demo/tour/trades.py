"""The tour's own trades, and the mandates under which the firms' staff sign rules in the browser.

The trades are sent after the demo's report is complete. No random trade is in their securities, so the tour
is the same for any number of blocks, days or seed.
"""

import asyncio
from collections.abc import Iterator, Mapping
from dataclasses import replace
from decimal import ROUND_HALF_UP, Decimal
from typing import Any, Final, NamedTuple

from node.consortium.network.act_mandates import GrantMandate
from node.consortium.network.loader import load_network
from node.core.keys.identity import load_identity
from node.core.rules.mandate import parse_bounds
from node.operations.governance.act_submission import submit_acts
from node.operations.governance.statements import build_statement
from node.reporting.inspection.store_reader import load_current_state
from node.trials.demo.custodians import INSTRUCTING
from node.trials.demo.dates import TradeDates
from node.trials.demo.figures import TAX_RATE, DemoFigures, compute_allocation, with_price
from node.trials.demo.market import BROKER, MANAGER_A, MANAGER_B, MANAGER_C, DemoFirm, DemoSecurity
from node.trials.demo.native_messages import BrokerReporting, build_broker_messages, build_investor_message
from node.trials.demo.runner import Demo
from node.trials.demo.scenario import ScenarioBlock

_HONDA: Final = DemoSecurity("JP3854600008", "7267", "本田技研工業", 1523)
_CANON: Final = DemoSecurity("JP3242800005", "7751", "キヤノン", 4586)
_TAKEDA: Final = DemoSecurity("JP3463000004", "4502", "武田薬品工業", 4210)
_ENGLISH_NAMES: Final = {_HONDA: "Honda Motor", _CANON: "Canon", _TAKEDA: "Takeda Pharmaceutical"}
_MANDATE: Final = parse_bounds(("JPY=5", "GBP=0.05", "HKD=0.05", "USD=0.05"), future_tariffs=True)


class TourTrade(NamedTuple):
    """A purchase that a step is about. quantities: each fund's, as the broker has them."""

    number: int
    manager: DemoFirm
    security: DemoSecurity
    quantities: tuple[int, ...]

    @property
    def reference(self) -> str:
        """The asset manager's reference."""
        return f"TOUR-{self.number}"

    @property
    def broker_reference(self) -> str:
        """The broker's reference."""
        return f"TOUR-B{self.number}"


BREAK: Final = TourTrade(1, MANAGER_A, _HONDA, (2_000, 1_000))
ROUNDED: Final = (  # each commission ends in 5 to 9, so that its tax is rounded up
    TourTrade(2, MANAGER_B, _CANON, (1_000,)),
    TourTrade(3, MANAGER_B, _CANON, (3_000,)),
    TourTrade(4, MANAGER_B, _CANON, (6_000,)),
)
CONFLICT: Final = TourTrade(5, MANAGER_C, _TAKEDA, (500, 500))
_ALLOCATED: Final = (600, 400)


def add_tour_securities(plan: Mapping[str, Any]) -> dict[str, Any]:
    """Add the tour's securities to a founding plan."""
    added = (
        {"isin": one.isin, "japan_code": one.code, "name": one.name, "english_name": english}
        for one, english in _ENGLISH_NAMES.items()
    )
    return {**plan, "securities": [*plan["securities"], *added]}


def declare_automatic_affirmations(demo: Demo) -> None:
    """Before the first start, declare that the conflict's asset manager affirms without comparing."""
    firm = CONFLICT.manager
    with demo.providers[firm.sp].editing(f"clients/{firm.client}.toml") as client:
        client["affirmations"] = "automatic"


async def grant_mandates(demo: Demo) -> None:
    """Have each firm sign a mandate with its identity key, and submit them. Raises DemoError."""
    settings = demo.providers[BROKER.sp].settings
    founded, state = load_network(settings.network_file), load_current_state(settings)
    identities = (load_identity(demo.folder / "institutions" / firm.lei, None) for firm in INSTRUCTING)
    mandates = [
        build_statement(GrantMandate, one, founded, state.next_number(one.lei), bounds=_MANDATE)
        for one in identities
    ]
    await asyncio.to_thread(submit_acts, settings, mandates, 0)

    def are_in_force() -> bool:
        granted = load_current_state(settings).mandates
        return all(granted.get_bounds(firm.lei) == _MANDATE for firm in INSTRUCTING)

    await demo.wait_unless_stalled(are_in_force, "the firms' mandates are in force")


async def send_tour_trades(demo: Demo, dates: TradeDates) -> None:
    """Have the firms' systems send the tour's trades."""
    for block in script_tour_trades(dates):
        demo.expect(block)
        await demo.trade(block)


def script_tour_trades(dates: TradeDates) -> Iterator[ScenarioBlock]:
    """Script a wrong price, three taxes that are rounded up, and an affirmation of another split."""
    figures = _build_figures(BREAK, dates)
    yield _script(BREAK, figures, with_price(figures, Decimal(9)))  # 1,532 for 1,523
    for trade in ROUNDED:
        figures = _build_figures(trade, dates)
        yield _script(trade, figures, _round_tax_half_up(figures))
    allocated = _build_figures(CONFLICT._replace(quantities=_ALLOCATED), dates)
    yield _script(CONFLICT, _build_figures(CONFLICT, dates), allocated, affirms=True)


def _build_figures(trade: TourTrade, dates: TradeDates) -> DemoFigures:
    price = Decimal(trade.security.price)
    shares = tuple(
        compute_allocation(fund, quantity, price, buys=True)
        for fund, quantity in zip(trade.manager.funds, trade.quantities, strict=False)
    )
    order = f"TOUR-N{trade.number}"
    return DemoFigures(
        buys=True,
        security=trade.security,
        quantity=sum(trade.quantities),
        price=price,
        shares=shares,
        order=order,
        dates=dates,
    )


def _round_tax_half_up(figures: DemoFigures) -> DemoFigures:
    shares = (
        replace(one, tax=int((one.commission * TAX_RATE).to_integral_value(ROUND_HALF_UP)))
        for one in figures.shares
    )
    return replace(figures, shares=tuple(shares))


def _script(
    trade: TourTrade, broker: DemoFigures, investor: DemoFigures, *, affirms: bool = False
) -> ScenarioBlock:
    """Script both sides. affirms: the asset manager sends no amounts, and affirms each confirmation."""
    way = BrokerReporting.EXECUTION if affirms else BrokerReporting.REPORT
    reports = build_broker_messages(way, trade.broker_reference, trade.manager, broker)
    allocation = build_investor_message(trade.reference, trade.manager, investor, own_figures=not affirms)
    block = ScenarioBlock(trade.number, trade.manager.client, "tour")
    block.sendings += (one.sending() for one in (allocation, *reports))
    block.affirms |= {one.reference: True for one in reports if one.account}
    return block
