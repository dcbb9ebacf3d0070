"""SSIs go out and come back as a spreadsheet, and contradicted instructions are replaced or kept."""

import json
import re
from collections.abc import AsyncIterator
from html import unescape

import pytest
import pytest_asyncio
from scenes.ledger.managed_funds import list_pending
from scenes.messages.messages import fix
from scenes.messages.one_fund_trade import allocation, report
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, SERVED, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.acting_firms import Desk, firms
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to, status

from adapters.links.http.call import HttpError
from canonical.contracts import NEWEST
from node.core.base.list_files import ListRow
from node.pipeline.replica.assembly import business_date
from node.pipeline.ssis.ssi_input import parse_ssi
from node.pipeline.ssis.ssi_merge import merge_ssi_rows
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["firms"]
KEY = {"account": "F1", "since": "2020-01-01"}
SSI = {**KEY, "place": "JJSDJPJT", "agent": "CUSTJPJT", "safekeeping": "007"}


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Scene]:
    found = in_folder(
        tmp_path_factory.mktemp("ssis"), MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"], "sp3": []}
    )
    for node, lei in ((found.sp1, BROKER), (found.sp2, INVESTOR)):
        node.clients = (*node.clients, custodian_settings("mt", {"MT548": "MT548"}, institution=lei))
    for node in found.nodes.values():
        node.network = founded(SERVED, NEWEST)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    async with running(found):
        await found.settled()
        yield found


async def change(firm: Desk, row: dict[str, str]) -> str:
    """Import a row and have it approved; return the review."""
    file = f"{','.join(row)}\n{','.join(row.values())}\n".encode()
    review = (await firm.clerk.drop("/settlement/import", "a.csv", file)).text
    changes = unescape(re.findall('name="changes" value="([^"]+)', review)[0])
    assert (await firm.approver.post("/settlement/propose", changes=changes)).status == 403
    await firm.clerk.post("/settlement/propose", changes=changes)
    name = re.findall(r'name="change" value="(\w+)', (await firm.approver.get("/settlement")).text)[-1]
    assert (await firm.approver.post("/settlement/answer", change=name, approves="Y")).to.endswith("done")
    await firm.scene.settled()
    return review


async def count_items(firm: Desk) -> int:
    await firm.page.look()
    return len(set(re.findall(r"ssi-[0-9a-f]{24}", (await firm.clerk.get("/")).text)))


async def api(firm: Desk, lei: str, **body: object) -> dict:
    operation = "propose_ssis" if body else "list_ssis"
    return await call_operation(firm.node, operation, person("system", lei).rights, body=body)


async def test_the_review_names_a_number_that_instructions_omit_or_lack(firms: dict[str, Desk]):
    file = (
        b"Fund,Market,PSET,Agent BIC,Participant ID\nF1,DE,DAKVDEFF,CUSTJPJT,91234\nF1,GB,CREST,CUSTJPJT,\n"
    )
    review = await firms[INVESTOR].clerk.drop("/settlement/import", "a.csv", file)
    assert "omit its participant number 91234" in review.text
    assert "1 SSI for CRSTGB22 has no valid participant number" in review.text


async def test_the_review_warns_of_an_unknown_place_in_a_known_country(firms: dict[str, Desk]):
    rows = ("F1,JP,JJSDJPJ1XXX", "F2,JP,JJSDJPJ1XXX", "F1,US,DTCYUS33XXX", "F1,SG,CDPLSGSG")
    file = "Fund,Market,PSET,Agent BIC\n" + "".join(f"{one},CUSTJPJT\n" for one in rows)
    review = (await firms[INVESTOR].clerk.drop("/settlement/import", "a.csv", file.encode())).text
    [warning] = re.findall(r">([^<]*does not know as a depository[^<]*)", review)
    assert warning.startswith("2 SSIs settle at JJSDJPJ1")
    assert "In JP it knows BOJPJPJT (Bank of Japan), JJSDJPJT (JASDEC)." in warning
    assert 'action="/settlement/propose"' in review


async def test_an_export_imports_unchanged_and_stays_with_its_firm(firms: dict[str, Desk]):
    firm = firms[INVESTOR]
    row = SSI | {"account": "F2", "custodian": "GLOBGB2L", "custodian_account": "1-2", "account_name": "=A1"}
    await change(firm, row)
    cookie = {"Cookie": "; ".join(map("=".join, firm.clerk.cookies.items()))}
    for name in ("ssis.csv", "ssis.xlsx"):
        async with firm.page.session.get(f"{firm.clerk.at}/settlement/{name}", headers=cookie) as reply:
            text = (await firm.clerk.drop("/settlement/import", name, await reply.read())).text
        assert "This changes no SSI" in text
        assert "cells are empty" not in text
    assert "No fund has this code" in (await firm.clerk.post("/settlement", **SSI | {"account": "F9"})).text
    assert "Nothing was imported" in (await firm.clerk.drop("/settlement/import", "a.csv", b"a,b\n1,2")).text
    await (rival := firm.page.browser()).sign_in(firm.page.sign_ins, "rival")
    assert "GLOB" not in (await rival.get("/settlement/ssis.csv")).text + str(await api(firm, RIVAL))
    assert row in (await api(firm, INVESTOR))["ssis"]
    removal = KEY | {"account": "F2", "remove": True}
    with pytest.raises(HttpError):
        await api(firm, RIVAL, ssis=[removal])
    for preview, pending in ((True, []), (False, [removal]), (False, [removal])):
        review = await api(firm, INVESTOR, ssis=[removal], preview=preview)
        assert [one["kind"] for one in review["differences"]] == ["removed"]
        assert (await api(firm, INVESTOR))["pending"] == pending


async def test_one_person_with_a_token_changes_no_ssi(firms: dict[str, Desk]):
    firm, row = firms[INVESTOR], SSI | {"account": "F2", "market": "US"}
    await api(firm, INVESTOR, ssis=[row])
    answer = {"change": list_pending(firm.node)[-1], "approves": "Y"}
    for expected in ("proposed", "forbidden"):
        assert (await firm.approver.post("/settlement/answer", **answer)).to.endswith(expected)
    assert row not in (await api(firm, INVESTOR))["ssis"]
    for path in ("/settlement", "/audit"):
        assert "First approver" in (await firm.clerk.get(path)).text
    await firm.node.desk.handle_as(person("sato", INVESTOR, "approve"), "answer details", answer)
    assert row in (await api(firm, INVESTOR))["ssis"]


@pytest.mark.parametrize(
    ("market", "account", "altered"),
    [("GB", "00111", "111"), ("FR", "1-2", "2-Jan"), ("IT", "1234567890123456", "1234567890123450")],
)
async def test_an_account_that_a_spreadsheet_has_altered_must_be_typed(firms, market, account, altered):
    firm, row = firms[INVESTOR], SSI | {"account": "F2", "market": market}
    assert "A spreadsheet" not in await change(firm, row | {"safekeeping": account})
    row |= {"safekeeping": altered}
    file = f"{','.join(row)}\n{','.join(row.values())}\n".encode()
    review = (await firm.clerk.drop("/settlement/import", "a.csv", file)).text
    assert "Format the cell as text, and type the value again" in review
    assert 'name="changes"' not in review
    typed = await api(firm, INVESTOR, ssis=[row], preview=True)
    assert [one["after"] for one in typed["suspect_values"]] == [altered]


async def test_a_contradicted_instruction_is_kept_or_replaced(scene: Scene, firms: dict[str, Desk]):
    firm = firms[INVESTOR]
    for node, client, write in ((scene.sp1, "broker", report), (scene.sp2, "fix", allocation)):
        fields = (one.split("=") for one in write("6=2", "154=2000000").decode().split("\x01")[2:-2])
        await node.arrives(client, fix(*((tag, "20991125" if tag == "64" else one) for tag, one in fields)))
        await scene.settled()
        review = await change(firm, SSI | {"safekeeping": client})
        assert ("Not agreed yet" if client == "broker" else "Already instructed") in review
    assert await count_items(firm) == 1
    [key] = re.findall('name="item" value="([^"]+)', (await firm.open("A1"))[0])
    await firm.clerk.post("/dismiss", item=key, reason="The old account is still open")
    await scene.settled()
    assert (await count_items(firm), list_sent_to(scene.sp2, "custodian")) == (0, ["NEWM"])

    for own, other, account in ((firm, firms[BROKER], "NEW-I"), (firms[BROKER], firm, "NEW-B")):
        await change(own, SSI | {"safekeeping": account, "agent": "CUSTJPJT" if own is firm else "BAGTJPJT"})
        assert await count_items(own) == 1
        assert await own.press("A1", "Cancel and instruct again") == "done"
        [consent] = (one["name"] for one in (await other.api("GET", "A1"))["acts"] if one["act"] == "consent")
        await other.api("POST", "A1", {"act": consent})
        await scene.settled()
        for node in (scene.sp1, scene.sp2):
            assert list_sent_to(node, "custodian")[-1] == "CANC"
            await node.arrives(
                "custodian", status(list_sent_to(node, "custodian", r"SEME//(\w+)")[-1], "CPRC//CAND")
            )
            await scene.settled()
            assert list_sent_to(node, "custodian")[-1] == "NEWM"
            assert account in list_sent_to(node, "custodian", r"SAFE//(\S+)")[-2:]
            assert set(list_sent_to(node, "custodian", r"SETT//JPY(\d+)")) == {"2000000"}
        assert await count_items(own) == 0


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        ({"cash_account": "C1"}, SSI | {"cash_account": "C1"}),
        ({"account": "ALIAS", "safekeeping": "-"}, SSI | {"safekeeping": ""}),
        ({"remove": "Yes", "since": "2021/03/04"}, KEY | {"since": "2021-03-04"}),
        ({"agent": "OTHRJPJT"}, "details_fault_other_bank"),
        ({"account": "F9", "agent": "OTHRJPJT"}, "details_fault_unknown_fund"),
        ({"market": "US"}, "details_fault_empty"),
        ({"market": "US", "remove": "yes"}, "details_fault_nothing_to_remove"),
        ({"market": "uk", "place": "CRSTGB22"}, "details_wrong_market"),
        ({"remove": "perhaps"}, "details_wrong_remove"),
    ],
)
async def test_a_row_merges_or_names_its_fault(cells: dict[str, str], expected: dict[str, str] | str):
    codes = {"F1": "F1", "ALIAS": "F1"}
    merged = merge_ssi_rows([ListRow(2, KEY | cells)], [parse_ssi(SSI)], codes.get)
    found = [*merged.changes, *(one.cause for one in merged.faults)]
    assert found == [expected if isinstance(expected, str) else parse_ssi(expected)]


@pytest.mark.parametrize(
    ("cells", "causes"),
    [
        ({"intermediary": "OTHRGB2L"}, ["details_fault_other_bank"]),
        ({"intermediary": "OTHRGB2L", "custodian_account": "K1"}, []),
        ({"intermediary2": "OTHRGB2L"}, ["details_fault_other_bank"]),
    ],
)
async def test_an_account_does_not_follow_to_another_intermediary(cells: dict[str, str], causes: list[str]):
    chain = {"intermediary": "INTRGB2L", "custodian": "GLOBGB2L", "custodian_account": "K1"}
    if "intermediary2" in cells:
        chain |= {"intermediary2": "SCNDGB2L", "intermediary_account": "I1"}
    row, known = ListRow(2, KEY | cells), parse_ssi(SSI | chain)
    merged = merge_ssi_rows([row], [known], {"F1": "F1"}.get)
    assert [one.cause for one in merged.faults] == causes


async def test_usual_headings_are_read_and_others_are_assigned(firms: dict[str, Desk]):
    clerk = firms[INVESTOR].clerk
    header = "Fund,Country,Effective Date,PSET BIC,Local Agent Name,Local Agent BIC,Depot,Desk\n"
    file = f"{header}F1,Germany,2037-01-05,DAKVDEFF,A Bank,CUSTDEFF,0011,X\n".encode()
    asked = (await clerk.drop("/settlement/import", "a.csv", file)).text
    assert 'name="changes"' not in asked
    form = {"column 7": "safekeeping", "column 8": "ignored"}
    form["content"] = re.findall('name="content" value="([^"]+)', asked)[0]
    review = (await clerk.post("/settlement/import", **form)).text
    [ssi] = json.loads(unescape(re.findall('name="changes" value="([^"]+)', review)[0]))
    assert (ssi["market"], ssi["own"]) == ("DE", {"agent": "CUSTDEFF", "account": "0011"})
    assert "Not imported: Local Agent Name, Desk" in review
    twice = await clerk.post("/settlement/import", **form | {"column 8": "safekeeping"})
    assert "safekeeping is assigned twice" in twice.text


async def test_a_column_that_may_name_the_fund_is_asked_for(firms: dict[str, Desk]):
    clerk, file = firms[INVESTOR].clerk, b"Account Name,Market,PSET,Agent BIC\nF1,IT,MOTIITMM,PARBITMM\n"
    asked = (await clerk.drop("/settlement/import", "a.csv", file)).text
    assert 'name="changes"' not in asked
    assert 'name="column 1" required><option value="">' in asked
    form = {"column 1": "fund_name", "content": re.findall('name="content" value="([^"]+)', asked)[0]}
    review = (await clerk.post("/settlement/import", **form)).text
    [ssi] = json.loads(unescape(re.findall('name="changes" value="([^"]+)', review)[0]))
    assert (ssi["account"], ssi["market"]) == ("F1", "IT")
    file = b"Fund Name,PSET\nA Fund Whose Name Is Longer Than Any Code,MOTIITMM\n"
    assert "no single fund" in (await clerk.drop("/settlement/import", "a.csv", file)).text
