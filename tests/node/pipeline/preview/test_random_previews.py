"""The preview of a random action equals what the firm's custodian then gets, and leaves no trace."""

import asyncio
import os
import random
import re
from collections import Counter
from contextlib import closing

import pytest
from scenes.ledger.managed_funds import list_pending
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, SERVED, founded
from scenes.nodes.scene import in_folder, running
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import status
from scenes.trading.amended_trades import figures, report
from scenes.trading.trades import message

from canonical.contracts import NEWEST
from node.core.store.replicated_rows import ChangeRecorder
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.preview import previewer
from node.pipeline.preview.models import ActionPreview
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import find_trade_ids
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.trade_actions.amendments import build_figure_form
from node.workflow.trade_actions.approval import list_proposals
from node.workflow.trade_actions.available_actions import find_available_actions

FUNDS = tuple(f"P{number}" for number in range(8))
TOGETHER = {"sp1": (BROKER, INVESTOR, RIVAL)}
OTHER = {BROKER: INVESTOR, INVESTOR: BROKER}


class Firms:
    """A broker and an asset manager whose staff act at random. Each has a custodian."""

    def __init__(self, folder, seed):
        self.random, served = random.Random(seed), (SERVED, TOGETHER)[seed % 2]
        self.scene = scene = in_folder(folder, MemoryLedger(), {}, served)
        self.nodes = {BROKER: scene.sp1, INVESTOR: scene.sp1 if seed % 2 else scene.sp2}
        plan = {"replicas": 1} if seed % 2 else None
        for node in scene.nodes.values():
            node.network = founded(served, NEWEST, FUNDS, plan, agreeing={"own_figures_first": False})
            node.clients = tuple(
                custodian_settings("mt", {"MT548": "MT548"}, name=lei.lower(), institution=lei)
                for lei, own in self.nodes.items()
                if own is node
            )
            node.desk = ActionDispatcher(node.settings, node.network)
        self.trades, self.read, self.unanswered = [], Counter(), []
        self.before_ssi = set()  # the firms and trades whose messages are older than the firm's last SSI

    async def settle(self):
        """Wait until the nodes have done all that follows from the last request."""
        await self.scene.settled()
        await asyncio.sleep(0.2)  # for the periodic check of held instructions
        await self.scene.settled()

    async def add_trade(self):
        """Add a trade that the manager has not sent, or has sent with equal or other figures."""
        name, (first, second) = f"S{len(self.trades)}", self.random.sample(FUNDS, 2)
        terms = {"price": str(1000 + 100 * len(self.trades)), "links": {"client_order": f"O{name}"}}
        steps = {BROKER: report(name, [f"{first} 600", f"{second} 400"], **terms)}
        if self.trades and (own := self.random.choice([None, "", " commission=0"])) is not None:
            steps[INVESTOR] = figures(f"J{name}", [f"{first} 600{own}", f"{second} 400"], **terms)
        for lei, step in steps.items():
            parsed = tuple(message({"broker": BROKER, "investor": INVESTOR, **one}) for one in step.messages)
            raw = encode_staff_messages(parsed).replace(b'"jasdec"', b'"proprietary"')
            await self.nodes[lei].arrives(staff_name(lei), raw)
        await self.settle()
        self.trades.append(name)

    def list_requests(self, lei, name):
        """List kind, handler and arguments of all that a firm's staff can do with a trade."""
        node = self.nodes[lei]
        with closing(node.reading()) as connection:
            view = StoreReader(node.settings, node.network, connection)
            trade = next(iter(find_trade_ids(view, name, lei)))
            now = find_available_actions(view, person("tanaka", lei, "act").rights, trade)
            proposed = [one.action.id for one in list_proposals(view, lei, trade=trade)]
        found = [("approve", "answer", {"proposal": one, "approves": "Y"}) for one in proposed]
        for one in now.offers:
            what = {"trade": trade, "offer": one.name, "reason": "Not ours" * (one.act == "dispute")}
            found.append((one.act.value, "act", what))
        for fund in build_figure_form(now.standing, {}).funds if now.standing else ():
            typed = {f"{fund.place}/commission": self.random.choice(["0", "100", "200"])}
            if fund.account and build_figure_form(now.standing, typed).offer:
                found.append(
                    ("correct", "correct", {"trade": trade, "seen": now.standing.position, "figures": typed})
                )
        return found

    async def propose_ssi(self, lei):
        """Propose another account, or an SSI without an agent, which holds instructions."""
        own = self.random.choice([{}, {"agent": "CUSTJPJT"}, {"agent": "CUSTJPJT"}])
        own["account"] = f"SAFE{self.random.randrange(1000)}"
        await self.ask(
            lei, "propose details", {"details": [{"since": "2020-01-01", "place": "JJSDJPJT", "own": own}]}
        )
        self.before_ssi |= {(lei, name) for name in self.trades}
        return "ssi", "answer details", {"change": list_pending(self.nodes[lei], lei)[-1], "approves": "Y"}

    async def ask(self, lei, about, what):
        """Send a request as the clerk, or an answer as the approver."""
        user = person("suzuki", lei, "approve") if "answer" in about else person("tanaka", lei, "act")
        response = await self.nodes[lei].desk.handle_as(user, about, what)
        if about != "preview":
            await self.settle()
        return response

    async def preview(self, lei, about, what):
        """Return a request's preview, if it has one."""
        _, more = await self.ask(lei, "preview", {"one": (about, what)})
        return ActionPreview.model_validate(more["one"]) if more else None

    async def receive(self, lei):
        """Return the new messages of a firm's custodian, as it reads them."""
        query = "SELECT bytes FROM delivery WHERE client = ? ORDER BY number LIMIT -1 OFFSET ?"
        found = []
        for (raw,) in self.nodes[lei].rows(query, lei.lower(), self.read[lei]):
            text = raw.decode()
            step = {"NEWM": "new", "CANC": "cancel"}[re.search(r":23G:(\w+)", text)[1]]
            fields = (r"SETT//UNIT/(\d+)", r"SETT//JPY(\d+)", r"98A::SETT//(\d+)", r"SAFE//(\S+)")
            found.append((step, *(re.search(one, text)[1] for one in fields)))
            self.unanswered += [(lei, re.search(r"SEME//(\w+)", text)[1])] * (step == "cancel")
        self.read[lei] += len(found)
        return sorted(found)

    async def check_received(self, lei, name, expected):
        """Check a custodian's new messages against a preview, which cannot see the counterparty's SSIs."""
        held = """SELECT trade FROM hold JOIN instruction USING (reference, institution)
            WHERE institution = ? AND hold LIKE '%their_outdated_ssi%'"""
        if (found := await self.receive(lei)) != expected and (OTHER[lei], name) in self.before_ssi:
            with closing((node := self.nodes[lei]).reading()) as connection:
                own = find_trade_ids(StoreReader(node.settings, node.network, connection), name, lei)
            assert {trade for (trade,) in node.rows(held, lei)} & set(own)
            expected = [one for one in expected if one[0] == "cancel"]
        assert found == expected

    async def confirm_cancellations(self):
        """Answer all cancellations that custodians have read."""
        while self.unanswered:
            lei, reference = self.unanswered.pop()
            await self.nodes[lei].arrives(lei.lower(), status(reference, "CPRC//CAND"))
            if not self.unanswered:
                await self.settle()


def promised(preview, after):
    return sorted(
        (one.step, f"{one.quantity:f}", f"{one.amount:f}", f"{one.settlement_date:%Y%m%d}", one.account)
        for one in preview.instructions
        if one.after == after and one.step not in ("held", "possible")
    )


@pytest.mark.parametrize("seed", range(int(os.environ.get("YAKUJO_PREVIEWS", "2"))))
async def test_custodians_get_what_the_preview_showed(tmp_path, seed):
    firms, seen = Firms(tmp_path, seed), Counter()
    async with running(firms.scene):
        for turn in range(18):
            if turn % 3 == 0:
                await firms.add_trade()
            lei, name = (
                firms.random.choice([BROKER, INVESTOR, INVESTOR]),
                firms.random.choice(firms.trades[-2:]),
            )
            await firms.receive(OTHER[lei])
            await firms.confirm_cancellations()
            await firms.receive(lei)
            requests = firms.list_requests(lei, name)
            is_ssi = not requests or firms.random.random() < 0.15
            kind, about, what = await firms.propose_ssi(lei) if is_ssi else firms.random.choice(requests)
            for _, *other in requests:  # previews that nobody acts on must change nothing
                await firms.preview(lei, *other)
            if (preview := await firms.preview(lei, about, what)) is None:
                continue  # the same request was carried out before
            assert preview.is_known
            told, _ = await firms.ask(lei, about, what | {"previewed": preview.digest})
            if told == "proposed":
                continue
            assert told == "done", kind
            assert await firms.receive(lei) == promised(preview, "none"), kind
            seen.update((kind, one.step, one.after) for one in preview.instructions)
            if any(one.after == "consent" for one in preview.trades):
                if firms.random.random() < 0.3:
                    continue
                [consent] = [
                    one for one in firms.list_requests(OTHER[lei], name) if one[0] in ("consent", "cancel")
                ]
                theirs = await firms.preview(OTHER[lei], *consent[1:])
                await firms.receive(OTHER[lei])
                await firms.ask(OTHER[lei], *consent[1:])
                assert await firms.receive(lei) == promised(preview, "consent"), kind
                assert await firms.receive(OTHER[lei]) == promised(theirs, "none"), kind
            await firms.receive(OTHER[lei])
            await firms.confirm_cancellations()
            await firms.check_received(lei, name, promised(preview, "cancellation"))
    assert seed > 1 or {"new", "cancel"} <= {step for _, step, _ in seen}


async def test_a_preview_leaves_nothing_in_the_store_or_for_the_standby(tmp_path, monkeypatch):
    firms = Firms(tmp_path, 1)
    async with running(firms.scene):
        await firms.add_trade()
        [(_, *request)] = [one for one in firms.list_requests(INVESTOR, "S0") if one[0] == "affirm"]
        store = firms.scene.sp1.desk._tools.store
        recorder = await store.write(ChangeRecorder)
        with closing(firms.scene.sp1.reading()) as reader:
            version = reader.execute("PRAGMA data_version").fetchall()
            preview = await firms.preview(INVESTOR, *request)
            assert sorted(one.amount for one in preview.instructions) == [400_440, 600_660]
            monkeypatch.setattr(previewer, "ALLOCATIONS_MAX", 1)
            assert await firms.preview(INVESTOR, *request) == ActionPreview(is_known=False, is_too_large=True)
            assert reader.execute("PRAGMA data_version").fetchall() == version
        assert not any(recorder._keys.values())
        firms.nodes[RIVAL] = firms.scene.sp1
        assert await firms.preview(RIVAL, *request) is None
        await firms.settle()
        assert await firms.receive(INVESTOR) == []
        await firms.ask(INVESTOR, *request)
        assert await firms.receive(INVESTOR) == promised(preview, "none")
        assert await store.write(recorder.take)


@pytest.mark.parametrize("seed", range(int(os.environ.get("YAKUJO_PREVIEWS", "1"))))
async def test_custodians_get_what_a_bulk_preview_showed(tmp_path, seed):
    firms = Firms(tmp_path, seed)
    async with running(firms.scene):
        for _ in range(6):
            await firms.add_trade()
        await firms.receive(INVESTOR)
        requests = {
            what["trade"]: (about, what)
            for name in firms.random.sample(firms.trades, 6)
            for kind, about, what in firms.list_requests(INVESTOR, name)
            if kind in ("affirm", "accept")
        }
        _, found = await firms.ask(INVESTOR, "preview", requests)
        previews = [ActionPreview.model_validate(found[trade]) for trade in requests]
        assert {(len(one.trades), len(one.instructions)) for one in previews} == {(1, 2)}
        acts = {trade: what["offer"] for trade, (_, what) in requests.items()}
        await firms.ask(INVESTOR, "act on many", {"acts": acts})
        assert await firms.receive(INVESTOR) == sorted(
            each for one in previews for each in promised(one, "none")
        )
