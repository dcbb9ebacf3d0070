"""A firm whose actions need a second person's approval."""

import re

from scenes.nodes.network_setup import INVESTOR
from scenes.page.page_browser import Browser, Page
from scenes.page.page_users import person

from node.consortium.setup.page_settings import Act, ApprovalSettings, PageSettings

PEOPLE = (
    person("tanaka", INVESTOR, "act", "approve"),
    person("suzuki", INVESTOR, "approve"),
    person("mori", INVESTOR, "act"),
)
RULE = ApprovalSettings(institution=INVESTOR, acts=(Act.ACCEPT, Act.AFFIRM), above={"JPY": 1_000_000})
PAGE = PageSettings(port=1, approvals=(RULE,))


async def opened(page: Page, name: str, trade: str) -> tuple[Browser, str]:
    browser = page.browser()
    await browser.sign_in(page.sign_ins, name)
    return browser, (await browser.get(f"/trades/{trade}")).text


async def proposed(page: Page, trade: str) -> str:
    """Have somebody accept the broker's figures; the proposal's id."""
    browser, text = await opened(page, "tanaka", trade)
    path, offer = re.findall(r'action="(/trades/\w+/act)".*?name="offer" value="(\w+)"', text, re.DOTALL)[0]
    assert (await browser.post(path, offer=offer)).to.endswith("?told=proposed")
    _, text = await opened(page, "mori", trade)
    return re.findall(r'name="proposal" value="([^"]+)"', text)[0]
