"""Files for spreadsheets: nobody keeps half of one for the whole."""

import csv
import io
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from scenes.page.page_users import cookie_of, let_in

from adapters.links.http.call import HttpError, HttpRequest, http_error
from node.consortium.setup.page_settings import PageSettings
from node.web.api.query_worker import UNREADABLE_DAY
from node.web.page.shell import export
from node.web.page.shell.access import PageAccess
from node.web.page.shell.export import csv_response


async def test_a_file_breaks_off_where_the_sign_in_ends(tmp_path: Path):
    sign_ins = let_in(tmp_path)
    cookie = cookie_of(sign_ins, "tanaka")

    async def rows() -> AsyncIterator[list[list[str]]]:
        yield [["A1"]]
        yield [["A2"]]

    guard = PageAccess(PageSettings(port=1), sign_ins)
    call = HttpRequest("tanaka", headers={"Cookie": f"yakujo-1={cookie}"})
    reply = guard.while_signed_in(await csv_response("trades", ["Name"], rows()), call)
    assert reply.events is not None
    sent = [await anext(reply.events), await anext(reply.events)]
    assert b"".join(sent).decode("utf-8-sig") == "Name\r\nA1\r\n"
    sign_ins.end(cookie)
    with pytest.raises(ConnectionError):
        await anext(reply.events)


@pytest.mark.parametrize("limit", ["READ_AHEAD_BYTES", "READ_AHEAD_SECONDS"])
async def test_a_long_file_that_fails_midway_ends_with_a_warning(monkeypatch: pytest.MonkeyPatch, limit: str):
    async def rows() -> AsyncIterator[list[list[str]]]:
        yield [["A1"]]
        yield [["A2"]]
        raise http_error(503, "unreadable", headers={UNREADABLE_DAY: "2026-11-20"})

    monkeypatch.setattr(export, limit, 0)
    events = (await csv_response("trades", ["Name"], rows())).events
    assert events is not None
    saved = b"".join([await anext(events) for _ in range(4)]).decode("utf-8-sig")
    with pytest.raises(HttpError):
        await anext(events)
    *lines, last = saved.split("\r\n")
    assert lines == ["Name", "A1", "A2"]
    for words in ("THIS FILE IS INCOMPLETE", "The archive of 2026-11-20", "このファイルは不完全です"):
        assert words in last
    with pytest.raises(csv.Error):
        list(csv.reader(io.StringIO(saved, newline=""), strict=True))
