"""Run the documented API conversation's commands against a node, and regenerate its page."""

import json
import re
from pathlib import Path
from typing import Any

from scenes.manual.conversations import CHANGING, status_at_rest
from scenes.manual.manual_shell import execute, move_ports
from scenes.nodes.api_scene import ApiDaemon
from scenes.nodes.running_node import free_ports, until

REFERENCE = Path(__file__).parents[3] / "docs" / "integrators" / "api.md"
PAGE = REFERENCE.parents[1] / "appendix" / "conversations" / "api.md"
BLOCK = re.compile(r"^```(sh|json)\n(.*?)^```\n", re.DOTALL | re.MULTILINE)


def typed(page: str, folder: Path) -> tuple[str, list[str]]:
    """The page with the replies of now, and all that was printed.

    A reply on the page is part of what comes back. It stays as it is where nothing but times and ids differs.
    """
    first, trial = free_ports(4), folder / "trial"
    making, *blocks = BLOCK.finditer(page)
    execute(re.sub("^yakujo (check|run) trial$", "", at(first, making[2]), flags=re.MULTILINE), folder)
    move_ports(trial, first)
    execute("yakujo check trial", folder)
    printed, written, end = [], [], 0
    with ApiDaemon(trial, port=first + 3):
        for language, text, block in ((block[1], block[2], block) for block in blocks):
            if language == "sh":
                printed.append(execute(at(first, text), folder))
                until(lambda: status_at_rest(trial))
            else:
                written += [page[end : block.start(2)], refreshed(text, json.loads(printed[-1]))]
                end = block.end(2)
    return "".join([*written, page[end:]]), printed


def at(first: int, commands: str) -> str:
    """The commands with a free port in place of the one that the page shows."""
    return commands.replace("8080", str(first + 3))


def refreshed(shown: str, reply: Any) -> str:
    """Update a reply shown in the manual with the values of `reply`."""
    now = part(json.loads(shown), reply)
    one, other = (CHANGING.sub("*", json.dumps(tree)) for tree in (json.loads(shown), now))
    return shown if one == other else json.dumps(now, indent=1, ensure_ascii=False) + "\n"


def part(shown: Any, reply: Any) -> Any:
    """The members and entries of `reply` that `shown` has too; all of it where that is an empty object."""
    if isinstance(shown, dict) and isinstance(reply, dict):
        return {name: part(value, reply.get(name)) for name, value in shown.items()} or reply
    if isinstance(shown, list) and isinstance(reply, list):
        return [part(one, other) for one, other in zip(shown, reply, strict=False)]
    return reply
