"""Files for spreadsheets: nobody keeps half of one for the whole."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from page_users import cookie_of, let_in

from adapters.links.http.call import HttpRequest
from node.consortium.setup.page_settings import PageSettings
from node.web.page.access import PageAccess
from node.web.page.export import csv_response


async def test_a_file_breaks_off_where_the_sign_in_ends(tmp_path: Path):
    sign_ins = let_in(tmp_path)
    cookie = cookie_of(sign_ins, "tanaka")

    async def rows() -> AsyncIterator[list[list[str]]]:
        yield [["A1"]]
        sign_ins.end(cookie)
        yield [["A2"]]

    guard = PageAccess(PageSettings(port=1), sign_ins)
    call = HttpRequest("tanaka", headers={"Cookie": f"yakujo-1={cookie}"})
    reply = guard.while_signed_in(csv_response("trades", ["Name"], rows()), call)
    assert reply.events is not None
    sent = [await anext(reply.events), await anext(reply.events)]
    assert b"".join(sent).decode("utf-8-sig") == "Name\r\nA1\r\n"
    with pytest.raises(ConnectionError):
        await anext(reply.events)
