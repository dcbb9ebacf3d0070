"""The demo's guest: a client of the broker that has not joined. The broker's staff enter its side."""

from dataclasses import replace
from decimal import Decimal
from typing import Final

from node.trials.demo import fix_messages
from node.trials.demo.colleagues import CLERK, PageVisit, approve_on_page
from node.trials.demo.custodians import DEPOSITORY, SINCE
from node.trials.demo.dates import TradeDates
from node.trials.demo.market import BROKER, DemoFirm
from node.trials.demo.native_messages import DemoMessage
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario import DemoPayment, ExpectedAnswers, Scenario, ScenarioBlock
from node.trials.demo.stall_watch import ProgressProbe

GUEST: Final = DemoFirm("Demo Family Office", "", "DFAMJPJT", BROKER.sp, "guest", "delimited")
_REFERENCE, _FUND, _AGENT, _ACCOUNT = "FO-00001", "FAMILY1", "DCMOJPJT", "70FAMILY1"
_SETTINGS: Final = "/settings/guests"


def allow_guests(provider: DemoProvider) -> None:
    """Have a provider vote for guests, and let the broker have some. Call it before the first start."""
    with provider.editing() as node:
        node["guests"] = {"vote": True, "sponsors": [BROKER.lei] * (provider.sp == BROKER.sp)}


def add_guest_trade(scenario: Scenario, dates: TradeDates) -> Scenario:
    """Put the guest's purchase in the place of a plain trade, if the day has one."""
    plain = next((one for one in scenario.blocks if one.story == "matched" and one.payment is None), None)
    if plain is None:
        return scenario
    net, stated = "2848129", (f"BUYR//{GUEST.bic}", f"SAFE//{_ACCOUNT}", f"REAG//{_AGENT}")
    payment = DemoPayment(fund=_FUND, buys=True, quantity=1_000, net=Decimal(net), in_broker_mt=stated)
    tax = {"137": "284", "138": "JPY", "139": "9"}
    fields = {
        **fix_messages.build_parties(GUEST),
        **{"755": _REFERENCE, "71": "0", "794": "4", "87": "3", "857": "0", "54": "1", "53": "1000"},
        **{"55": "[N/A]", "48": "JP3633400001", "22": "4", "6": "2845", "15": "JPY"},
        **{"75": f"{dates.traded:%Y%m%d}", "64": f"{dates.settles:%Y%m%d}"},
        "78": [{"79": _FUND, "80": "1000", "12": "2845", "13": "3", "136": [tax], "154": net}],
    }
    block = ScenarioBlock(plain.number, GUEST.client, "matched", "with a guest", payment=payment)
    block.sendings.append(DemoMessage(BROKER.client, fix_messages.REPORT, _REFERENCE, fields).sending())
    block.expected.append(ExpectedAnswers(BROKER.client, _REFERENCE, final="matched"))
    return replace(scenario, blocks=tuple(block if one is plain else one for one in scenario.blocks))


async def add_guest_on_page(provider: DemoProvider, probe: ProgressProbe) -> None:
    """Have the clerk fill in the guest's form and the team lead approve it, and wait for the admission."""
    ssi = {"since-1": SINCE.isoformat(), "place-1": DEPOSITORY, "agent-1": _AGENT, "safekeeping-1": _ACCOUNT}
    async with PageVisit(provider, probe, CLERK) as clerk:
        form = await clerk.find(f"{_SETTINGS}/new", "//main//form")
        await clerk.submit(form, {"name": GUEST.name, "bic": GUEST.bic, "account-1": _FUND, **ssi})
        change = await clerk.find(_SETTINGS, "//a[contains(@href, '/change?')]")
        await approve_on_page(provider, probe, change.attrib["href"])
        await clerk.find("/send", "//select[@name='guest']")


async def affirm_for_guest(provider: DemoProvider, probe: ProgressProbe) -> None:
    """Have the clerk affirm the guest's trade, and the team lead approve that."""
    async with PageVisit(provider, probe, CLERK) as clerk:
        trade = (await clerk.find(f"/trades/{_REFERENCE}", "//*[@id='guest']/a")).attrib["href"]
        form = await clerk.find(trade, "//form[.//*[@name='offer']][.//button[@class='main']]")
        await clerk.submit(form, {"reason": "Ms Abe agreed by mail at 15:30"})
    await approve_on_page(provider, probe, trade)
