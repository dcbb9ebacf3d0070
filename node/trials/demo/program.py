"""The `yakujo` executable that a provider runs: this release, or one installed in another folder."""

import asyncio
import json
import os
import subprocess
import sys
from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from node.trials.demo.errors import DemoError

PLACES: Final = ("bin/yakujo", ".venv/bin/yakujo")
_OWN_MAIN: Final = Path(__file__).parents[2] / "__main__.py"
_ONE_PROCESS: Final = """
import json, runpy, sys
program, *commands = sys.argv[1:]
for command in commands:
    sys.argv = [program, *json.loads(command)]
    try:
        runpy.run_path(program, run_name="__main__")
    except SystemExit as ended:
        if ended.code:
            raise
"""


@dataclass(frozen=True, slots=True)
class YakujoProgram:
    """The `yakujo` command of one release, run as a subprocess.

    environment: all of its environment variables. folder: its working directory; None for the current one.
    """

    command: tuple[str, ...]
    environment: Mapping[str, str]
    folder: Path | None = None

    async def run(self, *arguments: object, codes: Container[int] = (0,)) -> tuple[int, str]:
        """Run a `yakujo` command; return its exit code and output. Raises DemoError for other `codes`."""
        words = [str(argument) for argument in arguments]
        process = await asyncio.create_subprocess_exec(
            *(*self.command, *words),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            env=self.environment,
            cwd=self.folder,
        )
        output, errors = await process.communicate()
        if (code := await process.wait()) not in codes:
            reason = (errors or output).decode().strip()[-500:]
            raise DemoError(f"`yakujo {' '.join(words)}` exited with code {code}: {reason}")
        return code, output.decode()

    async def read_release(self) -> str:
        """Return the release's version; other text if the program prints none."""
        _, output = await self.run("--version", codes=range(256))
        return "".join(output.split()[1:2])

    async def run_all(self, commands: Iterable[Sequence[object]]) -> None:
        """Run several `yakujo` commands in order. Raises DemoError if one fails.

        They share one process of the release's own Python, because start-up takes most of a command's time.
        """
        executable, *more = self.command
        interpreter = Path(executable).with_name("python")
        if self.command == current_program().command:
            executable, more, interpreter = str(_OWN_MAIN), [], Path(sys.executable)
        if more or not interpreter.exists():
            for command in commands:
                await self.run(*command)
            return
        python = replace(self, command=(str(interpreter), "-P", "-c", _ONE_PROCESS, executable))
        await python.run(*(json.dumps(one, default=str) for one in commands))

    async def start(self, folder: Path, log: Path, more: Mapping[str, str]) -> asyncio.subprocess.Process:
        """Start a node's daemon in its own session, so that only the caller receives Ctrl-C."""
        with log.open("ab") as opened:
            return await asyncio.create_subprocess_exec(
                *(*self.command, "run", str(folder)),
                stdin=subprocess.DEVNULL,
                stdout=opened,
                stderr=opened,
                env={**self.environment, **more},
                cwd=self.folder,
                start_new_session=True,
            )


def current_program() -> YakujoProgram:
    """Return the `yakujo` command of the running release."""
    return YakujoProgram((sys.executable, "-m", "node"), os.environ)


def find_program(folder: Path) -> YakujoProgram:
    """Find the `yakujo` command installed in a folder. Raises DemoError if there is none.

    Its environment and working directory keep it from importing this release's packages.
    """
    places = [folder, *(folder / place for place in PLACES)]
    found = next((place.absolute() for place in places if place.is_file()), None)
    if found is None:
        raise DemoError(f"yakujo is not in {folder}: name the folder that contains {' or '.join(PLACES)}")
    ours = ("PYTHON", "VIRTUAL_ENV", "YAKUJO_")
    environment = {name: value for name, value in os.environ.items() if not name.startswith(ours)}
    return YakujoProgram((str(found),), environment, found.parent)
