"""A sponsor imports a guest by its own code, and closes it."""

import re

import pytest
from guest_provider import SETTINGS, Provider, first_form, provider  # noqa: F401 - a fixture
from guest_trades import rewrite
from scenes.messages.messages import report
from scenes.messages.native_messages import broker_cancellation, list_delivered_texts
from scenes.nodes.network_setup import BROKER
from scenes.settlement.instructed_custodians import list_sent_to
from scenes.stores.store_reader import open_reader

from adapters.clock import current_time
from node.web.api.trade_explanation import explain_with_approvals

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.real_time]
ROWS = """Name,Client Code,Email,Fund,PSET,Agent BIC,Safekeeping Account,Since
Tsuga,TSUGA,a@tsuga.example,F1,JJSDJPJT,GCUSJPJT,1,2026-01-01
Tsuga,TSUGA,,F2,JJSDJPJT,GCUSJPJT,2,2026-01-01
"""


async def send(at: Provider, raw: bytes) -> None:
    await at.scene.sp1.arrives("broker", rewrite(raw, "ASMGJPJT|447=B", "TSUGA|447=D"))
    await at.settle()


async def test_a_closed_guest_has_no_users_and_no_new_trades(provider: Provider):  # noqa: F811 - a fixture
    node, clerk, lead = provider.scene.sp1, await provider.visit("tanaka"), await provider.visit("sato")
    assert "Latin letters" in (await clerk.drop(SETTINGS, "a.csv", ROWS.replace("Tsuga", "栂").encode())).text
    await clerk.drop(SETTINGS, "a.csv", ROWS.encode())
    assert await provider.approve("sato") == "done"
    assert "changes no guest" in (await clerk.drop(SETTINGS, "a.csv", ROWS.encode())).text
    guest = provider.guest("Tsuga").id
    await send(provider, report("T1"))
    user = await provider.visit(login := f"a@tsuga.example at {guest}")
    path, form = first_form((await user.get("/trades/T1")).text, "offer")
    assert (await user.post(path, **form)).to.endswith("done")
    link = provider.page.sign_ins.create_link(login)

    await send(provider, report("U8", isin="JP3435000009"))
    await clerk.post(SETTINGS, id=guest, closed="yes")
    [change] = re.findall(r'href="([^"]+change\?id=\w+)', (await lead.get(SETTINGS)).text)
    assert "Open trades with Tsuga: 1. Held or live instructions: 2." in (await lead.get(change)).text
    assert await provider.approve("sato") == "done"
    assert "Closed" in (await clerk.get(SETTINGS)).text
    assert "your access may have been closed" in (await user.get((await user.get("/")).to)).text
    assert (await provider.page.browser().get(f"/sign-in/{link}")).status == 410
    await send(provider, report("T2"))
    assert "the guest Tsuga is closed" in list_delivered_texts(node, "broker")[-1]

    await send(provider, broker_cancellation("T3", "T1"))
    with open_reader(node) as view:
        own, theirs = (explain_with_approvals(view, lei, "T1", current_time()) for lei in (BROKER, guest))
    assert own.outcome.due == theirs.outcome.due
    place = f"/guests/{guest}/trades/T1"
    path, form = first_form((await clerk.get(place)).text, "offer")
    await clerk.post(path, **form, reason="Abe by phone")
    await provider.settle()
    path, form = first_form((await lead.get(place)).text, "proposal")
    await lead.post(path, **form, approves="Y")
    await provider.settle()
    assert list_sent_to(node, BROKER.lower(), r":23G:(\w+)") == ["NEWM", "NEWM", "CANC", "CANC"]
    assert "Tsuga" in (await clerk.get("/trades/T1")).text

    await clerk.post(SETTINGS, id=guest, closed="")
    assert await provider.approve("sato") == "done"
    await send(provider, report("T4"))
    assert (await clerk.get("/trades/T4")).status == 200
