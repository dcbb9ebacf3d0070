"""A confirmation has the custodian's figures and accounts, and names the one that it replaces."""

import csv
import io
import re
from decimal import Decimal

from guest_desk import guest_desk
from guest_trades import build_scene, report, rewrite
from scenes.messages import messages, one_fund_trade
from scenes.messages.native_messages import affirmed
from scenes.nodes.guest_scene import BIC, add_guests, new_guest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import running, until
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.stores.archiving import Archiver, count_live


def read_rows(text: str) -> list[dict[str, str]]:
    return list(csv.DictReader(io.StringIO(text.removeprefix("\ufeff"))))


def pick(rows, *names: str) -> list[tuple[str, ...]]:
    return [tuple(one[name] for name in names) for one in rows]


async def test_each_change_names_the_confirmation_that_it_replaces(tmp_path):
    async with guest_desk(tmp_path) as desk:

        async def read(query: str = "trade=A1"):
            return read_rows(await desk.read(desk.guest, f"/confirmations.csv?{query}"))

        await desk.host.send(broker=report())
        assert await read() == []
        text = await desk.read(desk.guest, "/trades/A1")
        assert re.search("your account G-700.*agent BAGTJPJT, account B-100", text)
        assert "your account G-700" in await desk.read(desk.guest, "/affirm")
        await desk.submit(desk.guest, text, "Affirm")
        [first] = await read()
        text = await desk.read(desk.guest, "/trades/A1")
        assert [one in text for one in ("Nobody has", "Instruct your custodian", "G-700")] == [
            False,
            True,
            True,
        ]
        await desk.change_account("G-701")
        await desk.press(desk.sponsor, "A1", "Cancel and instruct again")
        assert await read() == [first]
        assert "your account G-701" in await desk.read(desk.guest, "/trades/A1")
        assert "is pending" in await desk.read(desk.guest, "/confirmations")
        await desk.press(desk.guest, "A1", "Consent")
        assert pick(await read(""), "Status", "Client account", "Instruction") == [("Amendment", "G-701", "")]
        await desk.confirm_cancellations()
        await desk.press(desk.sponsor, "A1", "Ask to cancel")
        await desk.press(desk.guest, "A1", "Consent to cancel")
        rows, (old, _, new, _) = await read(), desk.host.instructed(r"SEME//(\S+)")
        assert pick(rows, "Status", "Replaces", "Broker reference", "Client account", "Instruction") == [
            ("Cancellation", rows[1]["Confirmation"], "A1", "G-701", new),
            ("Replaced", first["Confirmation"], "A1", "G-701", new),
            ("Replaced", "", "A1", "G-700", old),
        ]
        assert rows[2] == first | {"Status": "Replaced"}
        assert await read("day=2026-11-20") == rows[:1]
        assert read_rows(await desk.read(desk.sponsor, "/confirmations.csv?trade=A1")) == rows
        assert "cancel that instruction yourself" in await desk.read(desk.guest, "/trades/A1")
        await desk.confirm_cancellations()
        await desk.host.send(broker=messages.report("A2", investor=BIC), fix=affirmed("A2"))
        await desk.archiver.archive()  # the latest trade always stays
        assert count_live(desk.host.node, "instruction") == 2
        assert (await read(), (await read("day=2026-11-20"))[2:]) == (rows, rows[:1])


async def test_a_day_is_paged_and_shown_to_no_other_guest(tmp_path, monkeypatch):
    monkeypatch.setattr("node.web.page.trade.confirmations_view.TRADES_AT_ONCE", 1)
    async with guest_desk(tmp_path, name="=Hinoki <b>") as desk:
        host, other = (
            desk.host,
            new_guest(name="Sugi", lei=None, bic="SUGIJPJT", addresses=("a@sugi.example",)),
        )
        await add_guests(host.scene, host.node, other)
        for name in ("A1", "A2"):
            await host.send(broker=messages.report(name, investor=BIC), fix=affirmed(name))
        rows = read_rows(await desk.read(desk.guest, "/confirmations.csv"))
        assert pick(rows, "Net amount") == [("56972601",), ("28486300",)] * 2
        assert rows[0]["Client"] != host.guest.name
        text = await desk.read(desk.guest, "/confirmations")
        assert all(one in text for one in ("85,458,901 JPY", "Hinoki &lt;b&gt;", 'rel="next"'))
        assert host.guest.id not in text
        await until(lambda: other.guest.id in desk.page.sign_ins.roster.guests)
        await (stranger := desk.page.browser()).sign_in(
            desk.page.sign_ins, f"a@sugi.example at {other.guest.id}"
        )
        for trade in ("A1", *re.findall(r'href="/trades/([^"]+)', text)):
            for suffix in ("", ".csv"):
                assert (await stranger.get(f"/confirmations{suffix}?trade={trade}")).status == 404
        for user, name in ((stranger, "Hinoki"), (desk.sponsor, "Sugi")):
            assert (
                read_rows(await desk.read(user, f"/confirmations.csv?day=2026-11-20&counterparty={name}"))
                == []
            )


async def test_each_amount_is_the_custodians(tmp_path):
    charges = "12=2000|13=3|154=2002250|119=13348.33|120=USD|136=2|137=200|138=JPY|139=9|137=50|138=JPY|139=4"
    async with guest_desk(tmp_path) as desk:
        host = desk.host
        await host.send(
            broker=rewrite(one_fund_trade.report("6=2", charges), "ASMGJPJT", BIC), fix=affirmed("A1")
        )
        [row] = read_rows(await desk.read(desk.guest, "/confirmations.csv"))
        names = ("Gross amount", "Commission", "Consumption tax", "Other charges", "Net amount")
        assert pick([row], *names) == [("2000000", "2000", "200", "50", "2002250")]
        sent = {Decimal(one.replace(",", ".")) for one in host.instructed(r"19A::\w+//JPY(\S+)")}
        assert sent == {Decimal(row[one]) for one in names}
        assert host.instructed(r"19A::SETT//(\S+)") == ["USD13348,33"]
        assert pick([row], "Settlement currency", "Settlement amount") == [("USD", "13348.33")]
        assert [row["Broker account"], row["Client account"], row["Client agent"]] == host.instructed()[1:]


async def test_two_members_see_the_same_reference_and_capacity_in_an_archived_day(tmp_path):
    scene, node = build_scene(tmp_path)
    archiver, references = Archiver(scene.sp2), []
    confirmation = (
        "664=C1|666=0|773=2|665=4|453=1|448=ASMGJPJT|447=B|452=9|73=1|11=O1|70=J1|60=20261120-06:31:00"
        "|75=20261120|55=[N/A]|48=JP3633400001|22=4|711=0|555=0|80=1000000|54=1|15=JPY"
        "|862=1|528=R|863=1000000|79=F1|6=2|381=2000000|118=2000000|64=20261125"
    )
    async with running(scene):
        await scene.sp2.arrives("fix", one_fund_trade.allocation("6=2", "154=2000000"))
        await scene.settled()
        await node.arrives("broker", one_fund_trade._message("AK", confirmation))
        await scene.settled()
        await node.arrives("broker", messages.report("A2"))
        await scene.settled()
        await scene.sp2.arrives("fix", affirmed("A2"))
        await scene.settled()
        await archiver.archive()
        assert scene.sp2.rows("SELECT COUNT(DISTINCT trade) FROM outcome") == [(1,)]
        for host, lei in ((node, BROKER), (scene.sp2, INVESTOR)):
            async with viewing(host) as seen:
                text = await seen.text("/confirmations", person("sato", lei))
            assert all(
                one in text for one in ("Riskless principal", "2,000,000 JPY", "B-100", ">C1<", ">J1<")
            )
            references += re.findall(r">(C\w{4}-\w{5}-\w{4})<", text)
    assert references[:2] == references[2:] != []
