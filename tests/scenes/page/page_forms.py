"""Fill in and submit the page's forms for actions and uploads."""

import asyncio
import re

from node.web.page.shell.node_client import ActionClient
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import ActionRequest, ResponseEnvelope
from scenes.page.page_browser import Browser, Page


def asking_of(desk: ActionDispatcher) -> ActionClient:
    """Asks a desk without a process between them."""
    tasks = set()

    async def answer(line: bytes) -> None:
        asked = ActionRequest.model_validate_json(line)
        told, more = await desk.answer(asked)
        asking.on_response(ResponseEnvelope(asked.number, told, dict(more)))

    def write(line: bytes) -> None:
        tasks.add(asyncio.create_task(answer(line)))

    asking = ActionClient(write)
    return asking


async def signed_in(page: Page, name: str) -> Browser:
    browser = page.browser()
    await browser.sign_in(page.sign_ins, name)
    assert (await browser.get("/send")).status == 200
    return browser


async def confirmed(browser: Browser, place: str, **answers: str) -> str:
    """Open an upload and confirm what is proposed; return the preview. answers: others, by their topic."""
    text = (await browser.get(place)).text
    if 'id="answers"' in text:
        form = dict(
            re.findall(
                r'<select id="[^"]+" name="([^"]+)"(?:(?!</select>).)*?"([^"]*)" selected', text, re.DOTALL
            )
        )
        for key in re.findall(r'<select id="[^"]+" name="([^"]+)"', text):
            form[key] = answers.get(key.rpartition("-")[0], form.get(key, ""))
        text = (await browser.get((await browser.post(f"{place}/answers", **form)).to)).text
    return text


async def previewed(browser: Browser, place: str) -> str:
    """Confirm the layout, and give each question about a change its first answer; return the preview."""
    text = await confirmed(browser, place)
    for key, choice in re.findall(r'is-undecided".*?<button name="([^"]+)" value="(\w+)"', text, re.DOTALL):
        text = (await browser.get((await browser.post(f"{place}/answers", **{key: choice})).to)).text
    return text


async def pressed(browser: Browser, text: str) -> str:
    """Press the button that sends the upload; return where that leads."""
    assert '/now"' in text, " ".join(re.sub("<[^>]*>", " ", text.partition("<main")[2]).split())
    [(path, seen)] = re.findall(r'action="(/send/[^"]+/now)".*?name="seen" value="(\w+)"', text, re.DOTALL)
    return (await browser.post(path, seen=seen)).to


def fill_review(text: str) -> dict[str, str]:
    """Return the fields that send every row of a review, and declare each a separate trade."""
    form = text.partition('/bulk/send"')[2].partition("</form>")[0]
    fields = re.findall(r'<input type="\w+" name="([^"]+)" value="([^"]+)"', form)
    return {f"{name}-{value}" if name == "chosen" else name: value for name, value in fields}
