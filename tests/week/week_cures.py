"""Each evening, the firms accept the cures that Today offers, and nothing else."""

import re
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from scenes.page.data_cures import TwoUsers, accept_alias, accept_declaration, accept_rereading, accept_ssi
from scenes.page.page_browser import served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of
from scenes.page.rule_cure_steps import sign_on_page, sign_with_key
from week_provider import Network
from week_setup import Setup, describe_ssi, type_command
from week_traffic import Firm

from adapters.clock import current_time
from node.reporting.breaks.base.queue_models import CureKind, CureOffer

ROUNDS_MAX = 8  # a cure can uncover the next, and rules need both firms in turn


class WeekCures:
    """The firms' clerks and approvers. meanings: what a firm knows of its own codes, by the code."""

    def __init__(
        self,
        setup: Setup,
        network: Network,
        meanings: Mapping[str, str],
        converse: Callable[[], Awaitable[None]],
    ) -> None:
        self.tariffs = dict[str, str]()  # unsigned rules as TOML, by "broker manager"
        self.setup, self.network, self.meanings, self._converse = setup, network, meanings, converse

    async def settled(self) -> None:
        """Wait until the nodes have acted on a change."""
        await self._converse()
        await self.network.run_periodic_tasks()
        await self._converse()

    async def accept_offers(self) -> list[str]:
        """Accept offers until none is left that anybody can accept, and describe each."""
        accepted = list[str]()
        for _ in range(ROUNDS_MAX):
            before = len(accepted)
            for firm in self.setup.members:
                for offer in self.network.get_provider(firm.code).read_queue(firm.lei).cures:
                    if await self._accept(firm, offer):
                        accepted.append(f"{firm.code}, {offer.cause}: {offer.step.en}")
                        break  # the other offers may have changed
            if len(accepted) == before:
                return accepted
        raise AssertionError(f"the offers do not end: {accepted}")

    async def _accept(self, firm: Firm, offer: CureOffer) -> bool:
        if (link := offer.link) is None:
            return False  # only the provider can act
        asked = dict(parse_qsl(urlsplit(link).query))
        if link.startswith("/rules/tariffs/"):
            return await self._sign_tariff(firm, offer, asked["step"])
        async with self._sign_in(firm) as users:
            if offer.kind in (CureKind.TOLERANCE, CureKind.AGREEING_RULE):
                sign = partial(sign_request, firm)
                return await sign_on_page(users, link) or await sign_with_key(users, link, sign)
            if link.endswith("#rejected"):
                return bool(await accept_rereading(users, link))
            if offer.kind is CureKind.DECLARATION:
                return bool(await accept_declaration(users, link, self._answer))
            if offer.kind is CureKind.SSI:
                key = firm.code, asked.get("account"), asked.get("market")
                for ssi in (one for one in self.setup.week.ssis if (one.firm, one.fund, one.country) == key):
                    typed = {name: text for name, text in describe_ssi(ssi).items() if text}
                    return bool(await accept_ssi(users, link, **typed))
            fund = self.meanings.get(asked.get("code", ""))
            return bool(fund and await accept_alias(users, link, fund))

    async def _sign_tariff(self, firm: Firm, offer: CureOffer, step: str) -> bool:
        """Sign two firms' tariff with the offered step. They use a document, as the editor has no fees."""
        other = next(one for one in self.setup.members if one.lei == offer.counterparty_lei)
        broker, manager = (firm, other) if firm.role == "broker" else (other, firm)
        if (text := self.tariffs.pop(f"{broker.code} {manager.code}", None)) is None:
            return False
        provider = self.network.get_provider(broker.code)
        await self.setup.sign_rules(replace(broker, counterparties={manager.code: ""}), text, provider, step)
        await self.settled()
        return True

    def _answer(self, question: str, options: list[str]) -> str:
        known = [
            one
            for code, one in self.meanings.items()
            if re.search(rf"\b{code}\b", question) and one in options
        ]
        assert known, f"nobody knows the answer to: {question} {options}"
        return known[0]

    @asynccontextmanager
    async def _sign_in(self, firm: Firm) -> AsyncIterator[TwoUsers]:
        node = self.network.get_provider(firm.code)
        let_in(node.folder, person("tanaka", firm.lei, "act"), person("suzuki", firm.lei, "approve"))
        async with (
            sources_of(node, current_time) as sources,
            served_page(node.folder, *sources, asking_of(node.desk)) as page,
        ):
            users = TwoUsers(self, page, page.browser(), page.browser())
            await users.clerk.sign_in(page.sign_ins, "tanaka")
            await users.approver.sign_in(page.sign_ins, "suzuki")
            yield users


async def sign_request(firm: Firm, request: str) -> bytes:
    """Sign a downloaded request with a firm's identity key."""
    path = Path(f"rules-{current_time():%d%H%M%S%f}.json")
    path.write_text(request, encoding="utf-8")  # noqa: ASYNC240 - a few bytes
    await type_command("rules", "sign", f"{firm.code}-identity", path)
    return path.with_suffix(".signed.json").read_bytes()
