"""Run the manual's shell examples on free ports."""

import os
import re
import subprocess
import sys
from pathlib import Path

from scenes.manual.shell_relay import relay_commands
from scenes.nodes.running_node import YAKUJO
from scripts.manual_sections import read_section

ROOT = Path(__file__).parents[3]
CONF = ROOT / "conf"


def shell_of(page: Path) -> list[str]:
    """The commands that a page asks its reader to type."""
    return re.findall(r"^```sh\n(.*?)^```$", read_section(page), re.DOTALL | re.MULTILINE)


def execute(commands: str, folder: Path) -> str:
    """Type them into a shell whose PATH has `yakujo`; fail at the first that fails."""
    with relay_commands() as relay:
        path = os.pathsep.join((str(relay), str(Path(YAKUJO).parent), os.environ["PATH"]))
        environment = {**os.environ, "PATH": path, "YAKUJO_CONF": str(CONF)}
        done = subprocess.run(
            ["sh", "-eux"],
            input=commands,
            cwd=folder,
            env=environment,
            capture_output=True,
            text=True,
            check=False,
        )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def check_pages(*arguments: str | Path) -> None:
    """Run scripts/type_page.py; fail if a page shows other output than its commands print."""
    with relay_commands() as relay:
        script = [sys.executable, "scripts/type_page.py", *arguments]
        environment = {**os.environ, "YAKUJO_TESTS_BIN": str(relay)}
        typed = subprocess.run(script, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)
    assert typed.returncode == 0, typed.stdout + typed.stderr


def move_ports(node: Path, first: int) -> None:
    """Give a node ports that are free here, in place of those that the page shows."""
    text = (node / "node.toml").read_text()
    for number, name in enumerate(("client_port", "cluster_port", "monitor_port")):
        text = re.sub(rf"^{name} = \d+", f"{name} = {first + number}", text, flags=re.MULTILINE)
    (node / "node.toml").write_text(text)
