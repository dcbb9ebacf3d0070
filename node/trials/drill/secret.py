"""Drill: a provider that serves neither side must have none of a trade's data in its files."""

import asyncio
from collections.abc import Iterator
from functools import partial
from typing import Final

from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import load_settings
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.store_reader import open_reader
from node.reporting.inspection.trades import list_trades
from node.trials.demo.market import BROKER, MANAGER_A, SECURITIES
from node.trials.demo.providers import DemoProvider
from node.trials.demo.secrecy import collect_words, search_files
from node.trials.demo.stories import StoryBuilder
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters
from node.trials.drill.trades import TradeScript, plan_matches, plan_mismatch, script_trades

OUTSIDER: Final = "sp3"
SHOWN_FILE: Final = "shown.json"


async def run_secrecy_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Trade between two providers, and search the third one's files and output for the trades' data."""
    told: list[TradeScript] = [
        *plan_matches(MANAGER_A, 8),
        *(plan_mismatch(MANAGER_A, what) for what in ("price", "commission")),
    ]
    told += [
        (MANAGER_A, "cancelled", partial(StoryBuilder.cancelled, by_broker=way)) for way in (True, False)
    ]
    scenario = script_trades(told, asked.seed)
    async with DrillNetwork(asked, account, scenario) as stage:
        await stage.play_over(asked.seconds)
        await stage.wait_until_idle()
        account.tell(f"at rest: {stage.format_heads()}")
        words = collect_words(scenario, [MANAGER_A.client]) | set(_names())
        outsider, party = stage.providers[OUTSIDER], stage.providers[BROKER.sp]
        await asyncio.to_thread(_save_what_is_shown, outsider)
        leaked = await asyncio.to_thread(search_files, outsider.folder, words)
        known = await asyncio.to_thread(search_files, party.data, words)
        account.tell(
            f"searched all files of {OUTSIDER} for {len(words)} words; {BROKER.sp} has {len(known)} of them"
        )
        account.check(
            f"no name, code, account or amount stands in any file, log or display of {OUTSIDER}",
            (f"{word} stands at {OUTSIDER}" for word in sorted(leaked)),
        )
        account.check(
            f"the same search does find them at {BROKER.sp}, which is party to it",
            [] if len(known) > len(words) // 2 else ["it does not: the search is blind"],
        )
        await stage.check_invariants()
        await stage.check_no_alarms()


def _names() -> Iterator[str]:
    """Yield further search words: the two firms' names and BICs, and the securities.

    LEIs are not secret: the network file, which every member has, shows who delegated to whom.
    """
    for firm in (BROKER, MANAGER_A):
        yield from (firm.name, firm.bic)
    for security in SECURITIES:
        yield from (security.isin, security.name)


def _save_what_is_shown(provider: DemoProvider) -> None:
    """Save the output of `yakujo status` and `yakujo trades` in the provider's folder, to be searched."""
    with open_reader(load_settings(provider.folder / NODE_FILE)) as view:
        shown = [read_node_status(view), *list_trades(view)]
    text = "\n".join(one.model_dump_json() for one in shown)
    (provider.folder / SHOWN_FILE).write_text(text, encoding="utf-8")
