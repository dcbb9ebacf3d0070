"""Takes pictures of the page as the firms of the demo see it: all widths, colours and languages.

    .venv/bin/python scripts/page_pictures.py build/page              all of them, to be looked at
    .venv/bin/python scripts/page_pictures.py docs/pictures --docs    those that the manual shows

It plays the demo first and needs Debian's chromium. When it is no business day in Tokyo, all items are
overdue. For an ordinary afternoon, start the demo like this, and pass the tour's link for Hanako Tanaka
as --address:

    export FAKETIME_FORCE_MONOTONIC_FIX=0    # or waiting threads spin
    faketime -m --exclude-monotonic '2026-12-17 16:20 +0900' yakujo demo --stay --blocks 200 --days 4
"""

import argparse
import re
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from itertools import product
from pathlib import Path
from typing import Any

from playwright.sync_api import Browser, Page, sync_playwright

from node.trials.demo.colleagues import COLLEAGUES
from node.workflow.users.sessions import SIGN_IN_PATH, PageSessions

CHROMIUM = "/usr/bin/chromium"
WIDTHS = {"wide": 1440, "tablet": 820, "phone": 390}
HEIGHT = 900
SCHEMES = ("light", "dark")
LANGUAGES = {"en": "en-GB", "ja": "ja-JP"}
VIEWS = {
    "today": "/",
    "waiting": "/?tab=them",
    "trade": "",
    "trades": "/trades",
    "cash": "/cash",
    "reports": "/reports",
}  # of a trade: the first price break, or else the first whose figures differ
IN_DOCS = {
    ("today", "wide", "light", "en"): "page-today.png",
    ("trade", "wide", "light", "en"): "page-trade.png",
}


@contextmanager
def run_demo_tour(folder: Path, blocks: int, days: int) -> Iterator[str]:
    """Run the demo and keep its nodes up; yield what it has printed."""
    command = [sys.executable, "-m", "node", "demo", "--stay", "--blocks", str(blocks), "--keep", str(folder)]
    command += ["--days", str(days)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as demo:
        assert demo.stdout is not None
        try:
            printed = ""
            for line in demo.stdout:
                printed += line
                if line.startswith("Ctrl-C"):
                    break
            else:
                raise RuntimeError(f"the demo ended early, with exit code {demo.wait()}")
            yield printed
        finally:
            demo.terminate()


@contextmanager
def run_demo_nodes(folder: Path, blocks: int = 200, days: int = 5) -> Iterator[dict[str, str]]:
    """Run the demo and keep its nodes up; yield one-time sign-in URLs by the full name of their user."""
    with run_demo_tour(folder, blocks, days):
        addresses = dict[str, str]()
        for one in COLLEAGUES:
            node = folder / one.firm.sp
            port = tomllib.loads((node / "node.toml").read_text(encoding="utf-8"))["page"]["port"]
            secret = PageSessions(node / "data").create_link(one.name)
            addresses[one.full_name] = f"http://127.0.0.1:{port}{SIGN_IN_PATH}/{secret}"
        yield addresses


def open_signed_in(browser: Browser, address: str, **look: Any) -> Page:
    """Open a browser page and sign in with a one-time URL."""
    page = browser.new_context(**look).new_page()
    page.goto(address)
    page.wait_for_selector("h1 >> visible=true")
    page.wait_for_url(re.compile(r"/$"))
    return page


def list_variants(view: str, *, docs: bool) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the file name and browser options for each screenshot of a view."""
    for width, scheme, language in product(WIDTHS, SCHEMES, LANGUAGES):
        shown = IN_DOCS.get((view, width, scheme, language))
        if shown is not None or not docs:
            yield (
                shown if docs and shown else f"{view}-{width}-{scheme}-{language}.png",
                {
                    "viewport": {"width": WIDTHS[width], "height": HEIGHT},
                    "color_scheme": scheme,
                    "locale": LANGUAGES[language],
                    "device_scale_factor": 1.5 if docs else 1,
                },
            )


def take_screenshots(browser: Browser, address: str, folder: Path, *, docs: bool) -> None:
    """Take all screenshots. address: a sign-in URL."""
    page = open_signed_in(browser, address)
    state, origin = page.context.storage_state(), page.url.rstrip("/")
    breaks = page.locator(".queue tr:has(.apart)")
    of_price = breaks.filter(has_text="Price: you have")
    trade = (of_price if of_price.count() else breaks).locator("a.go").first.get_attribute("href")
    for view, path in VIEWS.items():
        for name, look in list_variants(view, docs=docs):
            one = browser.new_context(storage_state=state, **look).new_page()
            one.goto(f"{origin}{path or trade}")
            one.wait_for_load_state()
            one.screenshot(path=folder / name, full_page=not docs)
            one.context.close()


def main() -> None:
    """Take the screenshots that the command line asks for."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--docs", action="store_true", help="take only the screenshots that the manual shows")
    parser.add_argument(
        "--address", help="sign in to a page that is already running, instead of starting a demo"
    )
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    with ExitStack() as stack:
        address = options.address
        if address is None:
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            address = next(iter(stack.enter_context(run_demo_nodes(Path(folder) / "demo")).values()))
        playwright = stack.enter_context(sync_playwright())
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"])
        take_screenshots(browser, address, options.folder, docs=options.docs)
        browser.close()


if __name__ == "__main__":
    main()
