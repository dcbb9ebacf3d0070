"""A release that is replaced under a running page: it goes on as it began."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from scenes.page.page_browser import served_page
from scenes.page.page_users import let_in

from node.web.page.shell import renderer


@pytest.fixture
def release(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The folder of a release that can go."""
    folder = tmp_path / "release"
    shutil.copytree(renderer._TEMPLATES, folder / "templates")
    kept = renderer._environment, renderer.get_translator
    monkeypatch.setattr(renderer, "_TEMPLATES", folder / "templates")
    for one in kept:
        one.cache_clear()
    yield folder
    for one in kept:
        one.cache_clear()


async def test_pages_are_shown_after_their_files_have_gone(release: Path, tmp_path: Path):
    sign_ins = let_in(tmp_path)
    async with served_page(tmp_path) as page:
        shutil.rmtree(release)
        browser = page.browser()
        assert "Sign in" in (await browser.get("/sign-in")).text
        await browser.sign_in(sign_ins, "tanaka")
        assert (await browser.get("/")).status == 200
