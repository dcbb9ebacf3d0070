"""The pages for clients with JSON and XML of their own show what they receive, and layouts that work."""

import re
import tomllib
from pathlib import Path

import pytest
from scenes.manual.json_xml_pages import PAGES, played, same

from adapters.catalog import FORMATS
from adapters.mapping.base.paths import get_first, parse_path

MANUAL = (Path(__file__).parents[4] / "docs/integrators/mappings.md").read_text(encoding="utf-8")
TEXTS = {page.stem: MANUAL.split(f"### {page.stem.upper()}\n")[1].split("\n##")[0] for page in PAGES}
"""The manual's section on each format's places."""

SHOWN = {page: page.read_text(encoding="utf-8") for page in PAGES}


@pytest.mark.smoke
@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
async def test_the_conversation_of_the_page(page: Path, tmp_path: Path):
    """`json_xml_pages.py` writes it."""
    text = SHOWN[page]
    assert same(await played(text, tmp_path, PAGES[page])) == same(text)


@pytest.mark.parametrize("kind", TEXTS)
def test_the_places_of_the_page(kind: str):
    """The example beside the table of places has each of them, with the value that the table gives."""
    layout, document = (
        re.search(rf"^```{language}\n(.*?)^```$", TEXTS[kind], re.DOTALL | re.MULTILINE)
        for language in ("toml", kind)
    )
    assert layout is not None
    assert document is not None
    codec = FORMATS[kind](kind=kind).codec("trades", tomllib.loads(layout[1])["layout"])
    message = codec.decode(document[1].encode())[0]
    rows = re.findall(r"^\| `([^`]+)` \| `([^`]+)` \|", TEXTS[kind], re.MULTILINE)
    assert len(rows) > 5
    assert {place: get_first(message.fields, parse_path(place)) for place, _ in rows} == dict(rows)
