"""Plays the conversations of docs/appendix/conversations/json.md and xml.md in memory, as `mt_page` does.

PYTHONPATH=tests .venv/bin/python -m scenes.manual.json_xml_pages   writes into the pages what is received now
"""

import asyncio
import re
from pathlib import Path
from tempfile import TemporaryDirectory

from scenes.manual import mt_page

CLIENTS = {"broker-xml": ("sp1", "xml"), "manager-json": ("sp2", "json")}
PAGES = {mt_page.PAGE.with_name("json.md"): "manager-json", mt_page.PAGE.with_name("xml.md"): "broker-xml"}
"""The pages, each with the client that it is for."""

CHANGING = re.compile(r"[0-9a-f]{16,}|(?<=TESTBROKER0000000042)[A-Z0-9]{32}")


async def played(text: str, folder: Path, client: str) -> str:
    """A page after its conversation, with what this client receives."""
    return await mt_page.played(text, folder, CLIENTS, (client,))


def same(text: str) -> str:
    """A page without the ids of trades and answers."""
    return CHANGING.sub("*", text)


if __name__ == "__main__":
    for page, client in PAGES.items():
        with TemporaryDirectory() as folder:
            page.write_text(asyncio.run(played(page.read_text("utf-8"), Path(folder), client)), "utf-8")
