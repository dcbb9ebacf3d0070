"""What voids the approval of standing data while its approver reads, and what does not."""

from datetime import date
from decimal import Decimal

import pytest
from cure_scene import confirm, offers, open_firms, open_with_table
from cure_scene import table as write_rows
from lxml import html
from scenes.messages.messages import block, file
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.data_cures import approve, propose_alias
from scenes.tooling.fixed_date import TRADE_DAY
from scenes.tooling.named_rows import table
from scenes.trading.corrected_tariffs import AT_10

from node.pipeline.preview import previewer
from node.pipeline.preview.models import ActionPreview, PreviewedAgreement, PreviewedInstruction
from node.pipeline.preview.standing_approval import bind_to_data

pytestmark = pytest.mark.starts_at(TRADE_DAY)
UNKNOWN_FUND = ("79=F1", "79=OURS")
SSI = {"since": "2020-01-01", "place": "JJSDJPJT", "agent": "CUSTJPJT", "safekeeping": "SAFE-1"}


def instruction(step, **fields):
    terms = {"fund": "F1", "account": "1", "movement": "receive", "isin": "JP3633400001", "currency": "JPY"}
    terms |= {"quantity": Decimal(1), "amount": Decimal(9), "settlement_date": date(2026, 11, 25)}
    return {"instructions": (PreviewedInstruction(step=step, after="none", digest="", **terms, **fields),)}


def agreement(status):
    return {"trades": (PreviewedAgreement(status=status, after="none", reference="A1", amounts={}),)}


@table(
    "effect, counts",
    {
        "a trade is agreed": (agreement("agreed"), True),
        "a trade is cancelled": (agreement("cancelled"), False),
        "an instruction is sent": (instruction("new"), True),
        "one is held": (instruction("held"), True),
        "one is cancelled": (instruction("cancel"), False),
        "it has settled already": (instruction("settled"), False),
        "another provider sends one": (instruction("other_provider"), True),
        "or cancels one": (instruction("other_provider", is_cancellation=True), False),
        "a late trade": ({"late_trades": {"1f": "A1"}}, False),
        "no result": ({"is_known": False, "is_too_large": True}, False),
    },
)
def test_a_further_effect(effect, counts):
    seen, now = (bind_to_data(ActionPreview(**one), ["data"]) for one in ({}, effect))
    assert (ActionPreview.model_validate(now.model_dump(mode="json")).digest == seen.digest) is counts


async def trade(firms):
    await firms.send(confirm("S2", UNKNOWN_FUND), file(block("S2")))


async def amend(firms):
    """Correct the instructed trade S0, under the unknown code."""
    replaces = ("\x0171=0", "\x0171=1\x01795=S0")
    await firms.send(confirm("S3", UNKNOWN_FUND, replaces, order="S0", commission="56900"))


async def complete_late_trade(firms):
    await firms.send(allocated=file(block("S9")))


async def propose_ssi(firm, **fields):
    await firm.clerk.get("/settlement")
    assert (await firm.clerk.post("/settlement", **SSI | fields)).to.endswith("=proposed")


def change_ssi(**fields):
    async def change(firms):
        await propose_ssi(firms.broker, **fields)
        await approve(firms.broker, "/settlement")

    return change


async def change_custodian(firms):
    node = firms.broker.node
    await node.stop()
    link, custodian = node.clients
    node.clients = (
        link,
        custodian.model_copy(update={"confirms_cancellations": not custodian.confirms_cancellations}),
    )
    await node.start()
    await firms.scene.settled()


async def read_form(browser, path):
    [form] = html.fromstring((await browser.get(path)).text).xpath("//form[.//button/@name='approves']")
    return form.action, dict(form.form_values()) | {"approves": "Y"}


@table(
    "meanwhile, is_late, sent",
    {
        "an ordinary trade": (trade, False, 2),
        "a correction that cancels an instruction": (amend, False, 0),
        "a late trade": (complete_late_trade, True, 0),
        "an SSI for all funds": (change_ssi(currency="USD"), False, 0),
        "the fund's own SSI": (change_ssi(account="F1", currency="USD"), False, 0),
        "another fund's SSI": (change_ssi(account="F2", currency="USD"), False, 1),
        "the custodian's settings": (change_custodian, False, 0),
    },
)
async def test_what_happens_while_the_approver_of_an_alias_reads(tmp_path, meanwhile, is_late, sent):
    async with open_firms(tmp_path, wait=200_000) as firms:
        broker = firms.broker
        await firms.send(confirm("S0"), file(block("S0")))
        assert await firms.instructed() == [AT_10, AT_10]
        await firms.send(confirm("S1", UNKNOWN_FUND), file(block("S1")))
        await firms.send(confirm("S9", UNKNOWN_FUND))
        if is_late:
            await firms.next_day()
        [link] = [one["link"] for one in await offers(broker) if one["cause"] == "unknown_fund"]
        change = await propose_alias(broker, link, "F1")
        path, form = await read_form(broker.approver, change)
        await meanwhile(firms)
        assert (await broker.approver.post(path, **form)).to.endswith("=done") is bool(sent)
        assert await firms.instructed() == [sorted(AT_10 * sent, reverse=True)] * 2
        if not sent:  # it counts once the approver has looked again
            path, form = await read_form(broker.approver, change)
            assert (await broker.approver.post(path, **form)).to.endswith("=done")


@table(
    "fields, counts",
    {"nothing": ({}, True), "its fund's record": ({"name": "Growth", "step": "confirm"}, False)},
)
async def test_an_ssi_that_is_too_large_to_preview_is_still_bound_to_its_fund(
    tmp_path, monkeypatch, fields, counts
):
    async with open_firms(tmp_path, has_ssis=False) as firms:
        manager = firms.manager
        await firms.send(confirm("S1"), file(block("S1")))
        await propose_ssi(manager, account="F1")
        monkeypatch.setattr(previewer, "ALLOCATIONS_MAX", 1)
        assert "too many to preview" in (await manager.approver.get("/settlement")).text
        path, form = await read_form(manager.approver, "/settlement")
        await firms.send(confirm("S2"), file(block("S2")))
        if fields:
            await manager.clerk.post("/settings/funds", code="F1", scheme="proprietary", **fields)
            listed = html.fromstring((await manager.approver.get("/settings/funds")).text)
            await approve(manager, listed.xpath("//a[contains(@href, 'funds/change')]/@href")[0])
        assert (await manager.approver.post(path, **form)).to.endswith("=done") is counts


async def answer_question(firm, question, meaning):
    proposed = await firm.clerk.post("/questions", client="investor", **{question: meaning})
    assert proposed.to.endswith("=proposed")
    await firm.scene.settled()


@table("counts", {"a further file": True, "another answer is approved too": False})
async def test_what_happens_while_the_approver_of_a_column_format_reads(tmp_path, counts):
    async with open_with_table(tmp_path) as firms:
        manager = firms.manager
        await firms.send(confirm("S1"), write_rows("T1", "Q"))
        [question] = html.fromstring((await manager.clerk.get("/questions")).text).xpath(
            "//main//select/@name"
        )
        await answer_question(manager, question, "new")
        path, form = await read_form(manager.approver, "/questions")
        await firms.send(allocated=write_rows("T2", "Q").replace(b"JP3633400001", b"JP3435000009"))
        if not counts:
            await answer_question(manager, question, "cancel")
            page = html.fromstring((await manager.approver.get("/questions")).text)
            forms = (dict(one.form_values()) for one in page.xpath("//form[.//button/@name='approves']"))
            [other] = [one for one in forms if one["proposal"] != form["proposal"]]
            assert (await manager.approver.post(path, **other, approves="Y")).to.endswith("=done")
            await firms.scene.settled()
        assert (await manager.approver.post(path, **form)).to.endswith("=done") is counts
        assert await firms.instructed() == [AT_10 * counts] * 2


@pytest.mark.parametrize(("locale", "width", "height"), [("en-GB", 1280, 900), ("ja-JP", 390, 844)])
async def test_an_ssi_is_approved_during_a_close(tmp_path, locale, width, height):
    window = {"viewport": {"width": width, "height": height}, "locale": locale}
    async with open_firms(tmp_path, has_ssis=False) as firms, chromium() as browser:
        broker = firms.broker
        await firms.send(confirm("S1", investor_agent="CUSTJPJT"), file(block("S1")))
        await propose_ssi(broker)
        async with signed_in(browser, broker.page, "suzuki", **window) as tab:
            await tab.goto("/settlement")
            assert "85,458,901" in await tab.locator(".preview").inner_text()
            assert await tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
            assert await barriers(tab) == []
            for name in ("S2", "S3"):
                await firms.send(confirm(name, investor_agent="CUSTJPJT"), file(block(name)))
            assert await firms.instructed() == [[], []]
            await tab.locator("button[name=approves]").click()
            await tab.wait_for_url("**=done")
        await firms.scene.settled()
        assert (await firms.instructed())[0] == sorted(AT_10 * 3, reverse=True)
