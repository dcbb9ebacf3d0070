"""Type the commands of a page into a shell, as its reader does, and compare or write what they print.

    scripts/type_page.py README.md             # exit code 1 and a diff where it shows something else
    scripts/type_page.py --write README.md     # write what is seen into the page
    scripts/type_page.py --after docs/operators/network.md#found-a-network docs/operators/recover.md

Each block marked `sh` is typed; the block marked `text` right after it is what it prints. A block that ends
in `yakujo run` keeps its terminal, and the next one is typed into another. What differs from run to run
(times, ids, ports, places) is compared by its form.

--after: the commands of that page come first, and the nodes that they make run when the page begins. What
befalls them stands on the page where no reader sees it, in a comment that begins with `befalls`: commands,
and `stop NODE` for a Ctrl-C. After the comment `new network`, the page goes on with fresh nodes.
"""

import argparse
import difflib
import os
import pty
import re
import select
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import termios
import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from fcntl import ioctl
from pathlib import Path

from node.trials.ports import claim_ports
from scripts.manual_sections import read_section, write_section

ROOT = Path(__file__).parent.parent
FENCE = re.compile(r"^(?:```|<!-- )(sh|text|befalls)\n(.*?)^(?:```|-->)$", re.DOTALL | re.MULTILINE)
NEW_NETWORK = "<!-- new network -->\n"
LOOKING = re.compile(
    r"(ls|cat|iconv|(\.venv/bin/)?yakujo (status|trade (list|history|stats)|network members))\b"
)  # may be typed again
PATIENCE_SECONDS = 120
STILL_SECONDS = 2  # what has printed the same for so long is what is written
COLUMNS = 165  # what the widest table on a page needs
HOME = "/home/you/yakujo"  # where the page's reader has the checkout
PORT = 14222  # the first of those that a trial takes where it is not told another
FOUNDERS_PORT = re.compile(r"\b[123][468]222\b")

COLOURS = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")
WIPED = re.compile(r"(?:[^\n]*\n)?[^\n]*\r\x1b\[1A\x1b\[2K|[^\n]*\r\x1b\[2K")  # such as a progress bar

MASKS = {
    r"\n {20,}(?=\S)": " ",  # where a line breaks depends on how long the places are
    r"^(?:ok|warning) +python .*": "ok  python",  # how it was built
    r"^ok +sqlite .*": "ok  sqlite",  # its release, and what follows from that
    r"\d{4}([-/]?)\d\d\1\d\d[ T-]\d\d:\d\d:\d\d(\.\d+)?(Z|\+00:00)?": "TIME",
    r"as of \d\d:\d\d": "as of TIME",
    r"\b\d{8}T\d{6}\.\d+Z": "TIME",
    r"\bafter [\d.]+ s\b": "after N s",
    r"\b[0-9a-f]{12,}\b": "ID",
    r"\b[A-Z0-9]{18}\d\d[A-Z0-9]{32}\b": "UTI",
    r"\b(position|block|number|process|port)([ :])\d+": r"\1\2N",
    r"\b\d+ (blocks|entries)": r"N \1",
    r"[\d.]+ (?=%|[GM]i?B\b|s before|s behind)": "N ",
    r"command server N MB, ": "",  # only Linux has one, and no node that the tests fork
    r"\b10=\d{3}\b": "10=SUM",
    r"─+": "─",
    r" {2,}": "  ",
    r"[ ]+$": "",
    # The first scrub starts by the market's clock.
    r"^scrub  (none yet|TIME: (. blocks? checked|no blocks to check), no findings)$": "scrub  SOON",
    r"\bup to \d+": "up to N",
    r"^(entries to publish|(?:second )?block in flight)  \d+": r"\1  N",  # kept: depends on when it stopped
    r"^(\w+  )\d+  TIME  \d+  \d+": r"\1N  TIME  N  N",  # a member in `yakujo status`
}


@dataclass
class Step:
    """A block of commands on a manual page, with the text and position of its documented output."""

    typed: str
    shown: str | None
    start: int
    end: int
    befalls: bool = False

    @property
    def keeps_running(self) -> bool:
        """Whether the step ends in `yakujo run`, and so occupies its terminal."""
        return bool(re.search(r"^(\.venv/bin/)?yakujo run\b.*\Z", self.typed.strip(), re.MULTILINE))

    @property
    def is_read_only(self) -> bool:
        """Whether the step changes nothing, and so may be repeated until its output matches."""
        return all(LOOKING.match(line) for line in self.typed.strip().splitlines())


def parse_steps(page: str) -> Iterator[Step]:
    """Yield a page's command blocks, each with the output block that follows it."""
    blocks = list(FENCE.finditer(page))
    for block, after in zip(blocks, [*blocks[1:], None], strict=True):
        if block[1] == "befalls":
            yield Step(block[2], None, 0, 0, befalls=True)
        elif block[1] == "sh":
            output = after if after and after[1] == "text" else None
            start, end = output.span(2) if output else (0, 0)
            yield Step(block[2], output[2] if output else None, start, end)


def build_environment() -> dict[str, str]:
    """Return the environment variables of a user who has installed Yakujo."""
    quicker = os.environ.get("YAKUJO_TESTS_BIN")  # see tests/scenes/manual/shell_relay.py
    path = os.pathsep.join(filter(None, (quicker, str(Path(sys.prefix) / "bin"), os.environ["PATH"])))
    return {**os.environ, "PATH": path, "YAKUJO_CONF": str(ROOT / "conf")}


class Terminal:
    """A shell on a pseudo-terminal, so that commands behave as they do for a user."""

    def __init__(self, folder: Path) -> None:
        self.screen, inner = pty.openpty()
        ioctl(inner, termios.TIOCSWINSZ, struct.pack("HHHH", 50, COLUMNS, 0, 0))
        environment = {**build_environment(), "TERM": "xterm", "NO_COLOR": "1", "LC_ALL": "C.UTF-8"}
        environment.pop("COLUMNS", None)
        self.shell = subprocess.Popen(
            ["sh"],
            stdin=subprocess.PIPE,
            stdout=inner,
            stderr=inner,
            cwd=folder,
            env=environment,
            start_new_session=True,
        )
        os.close(inner)

    def type(self, commands: str) -> tuple[str, int]:
        """Run commands; return their output and the last one's exit code."""
        self.send(f"{commands}\nprintf '\\n<%s>' $?\n")
        printed = self.read(r"\n<(\d+)>\Z")
        text, _, code = printed.rpartition("\n<")
        return text, int(code[:-1])

    def send(self, commands: str) -> None:
        """Send commands to the shell without waiting."""
        assert self.shell.stdin is not None
        self.shell.stdin.write(commands.encode())
        self.shell.stdin.flush()

    def read(self, until: str) -> str:
        """Read output until it matches the pattern `until`. Raises TimeoutError."""
        printed, deadline = b"", time.monotonic() + PATIENCE_SECONDS
        while not re.search(until, text := printed.decode(errors="replace").replace("\r\n", "\n")):
            if not select.select([self.screen], [], [], max(0, deadline - time.monotonic()))[0]:
                raise TimeoutError(f"timed out waiting for {until!r} after:\n{text}")
            printed += os.read(self.screen, 65536)
        return COLOURS.sub("", WIPED.sub("", text))

    def close(self) -> None:
        """Press Ctrl-C and Ctrl-D, and wait until nothing that was started here runs any more."""
        assert self.shell.stdin is not None
        os.killpg(self.shell.pid, signal.SIGINT)
        with suppress(BrokenPipeError):
            self.shell.stdin.close()
        deadline = time.monotonic() + PATIENCE_SECONDS
        with suppress(OSError):  # the last one that had this terminal has ended
            while select.select([self.screen], [], [], max(0, deadline - time.monotonic()))[0]:
                if not os.read(self.screen, 65536):
                    break
        self.shell.wait(PATIENCE_SECONDS)
        os.close(self.screen)


def mask_output(text: str) -> list[str]:
    """Split output into lines, masking the values that vary between runs."""
    for pattern, instead in MASKS.items():
        text = re.sub(pattern, instead, text, flags=re.MULTILINE)
    return text.strip().splitlines()


def outputs_match(step: Step, shown: str, seen: str) -> bool:
    """Return whether documented and actual output match; in any order if the command has a `*`."""
    one, other = mask_output(shown), mask_output(seen)
    return one == other or ("*" in step.typed and sorted(one) == sorted(other))


def found_network(page: str, folder: Path) -> None:
    """Run all commands of a page that founds a network; fail at the first error.

    The page's ports may be in use, so free ones are substituted before `yakujo check`.
    """
    typed = [step.typed for step in parse_steps(page)]
    checks = next(number for number, text in enumerate(typed) if text.startswith("yakujo check"))
    run_commands(folder, typed[:checks])
    files = {path: path.read_text() for path in folder.glob("*/node.toml")}
    shown = sorted(set(FOUNDERS_PORT.findall("".join(files.values()))))
    first = claim_ports(len(shown)).start
    for path, text in files.items():
        path.write_text(FOUNDERS_PORT.sub(lambda port: str(first + shown.index(port[0])), text))
    run_commands(folder, typed[checks:])


def run_commands(folder: Path, commands: Iterable[str]) -> None:
    """Run shell commands in a folder; fail at the first error."""
    subprocess.run(
        ["sh", "-eu"],
        input="".join(commands).encode(),
        cwd=folder,
        env=build_environment(),
        check=True,
        stdout=subprocess.DEVNULL,
    )


class TerminalSet:
    """The terminals used for one page: one for each running node, and a free one."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._terminals = {"": Terminal(folder)}

    @property
    def free(self) -> Terminal:
        """The terminal that runs the next command."""
        return self._terminals[""]

    def run(self, *commands: str) -> str:
        """Start nodes, each in its own terminal; return their "node runs" log lines."""
        nodes = [command.split()[-1] for command in commands]
        for command, node in zip(commands, nodes, strict=True):
            self.free.send(f"{command}\n")
            self._terminals[node] = self._terminals.pop("")
            self._terminals[""] = Terminal(self._folder)
        logged = "".join(self._terminals[node].read(r"node runs.*\n") for node in nodes)
        return "".join(re.findall(r".*node runs.*\n", logged))  # among others, in no certain order

    def run_hidden(self, commands: str) -> None:
        """Run a page's hidden commands, retrying each line until it succeeds."""
        for line in commands.splitlines():
            if line.startswith("stop "):
                self._terminals.pop(line.split()[1]).close()
                continue
            deadline = time.monotonic() + PATIENCE_SECONDS
            while (done := self.free.type(line))[1]:
                if time.monotonic() > deadline:
                    raise RuntimeError(f"exit code {done[1]} after:\n{line}\n{done[0]}")
                time.sleep(0.5)

    def close(self) -> None:
        """Close all terminals and stop their processes, newest first."""
        for terminal in reversed(self._terminals.values()):
            terminal.close()


def run_page(page: str, folder: Path, *, write: bool) -> Iterator[tuple[Step, str]]:
    """Run a page's steps in order; yield each with its output as a reader would see it."""
    port = claim_ports(3).start
    screens = TerminalSet(folder)
    try:
        screens.run(*(f"yakujo run {path.parent.name}" for path in sorted(folder.glob("*/node.toml"))))
        for step in parse_steps(page):
            if step.befalls:
                screens.run_hidden(step.typed)
                continue
            before, last = (
                step.typed.strip().rpartition("\n")[::2] if step.keeps_running else (step.typed, "")
            )
            seen = run_step(screens.free, step, before, write=write) if before else ""
            for settings in folder.glob("*/node.toml"):
                move_ports(settings, port)
            if last:
                seen += screens.run(last)
            yield step, normalize_output(seen, folder)
    finally:
        screens.close()


def normalize_output(seen: str, folder: Path) -> str:
    """Tidy terminal output, replacing local paths with those that the manual uses."""
    for place, instead in (
        (sys.prefix, f"{HOME}/.venv"),
        (str(folder.resolve()), HOME),
        (str(ROOT.resolve() / "conf"), f"{HOME}/conf"),
    ):
        seen = seen.replace(place, instead)
    return "".join(f"{line.rstrip()}\n" for line in seen.strip("\n").splitlines())


def run_step(terminal: Terminal, step: Step, commands: str, *, write: bool) -> str:
    """Run a step and return its output. Read-only steps repeat until they match the page."""
    seen, code = terminal.type(commands)
    since, deadline = time.monotonic(), time.monotonic() + PATIENCE_SECONDS
    while step.is_read_only and time.monotonic() < deadline:
        if (write and time.monotonic() - since > STILL_SECONDS) or (
            not write and step.shown is not None and outputs_match(step, step.shown, seen)
        ):
            break
        time.sleep(0.5)
        before, (seen, code) = seen, terminal.type(commands)
        since = since if mask_output(before) == mask_output(seen) else time.monotonic()
    if code:
        raise RuntimeError(f"exit code {code} after:\n{commands}\n{seen}")
    return seen


def move_ports(settings: Path, first: int) -> None:
    """Rewrite a node's settings to use the ports from `first` on."""
    text = settings.read_text()
    moved = re.sub(rf"\b{PORT // 10}(\d)\b", lambda found: str(first + int(found[1]) - PORT % 10), text)
    if moved != text:
        settings.write_text(moved)


def check_page(path: Path, before: Path, *, write: bool) -> int:
    """Run each part of a page in a copy of the folder `before`; return how many outputs differ."""
    parts = read_section(path).split(NEW_NETWORK)
    different = 0
    for number, part in enumerate(parts):
        folder = Path(tempfile.mkdtemp(prefix="", dir=before.parent))
        shutil.copytree(before, folder, symlinks=True, dirs_exist_ok=True)
        parts[number], count = check_part(path.name, part, folder, write=write)
        different += count
    if write and different:
        write_section(path, NEW_NETWORK.join(parts))
    return 0 if write else different


def check_part(name: str, page: str, folder: Path, *, write: bool) -> tuple[str, int]:
    """Run a part of a page and print the differences; return its text as seen, and their number.

    All outputs are replaced, so that the ids and times in the text come from one run.
    """
    written, end, different = "", 0, 0
    for step, seen in run_page(page, folder, write=write):
        if step.shown is None:
            continue
        written += page[end : step.start] + seen
        end = step.end
        if not outputs_match(step, step.shown, seen):
            different += 1
            print(f"{name} shows different output after:\n{step.typed}")
            lines = difflib.unified_diff(
                mask_output(step.shown), mask_output(seen), "page", "seen", lineterm=""
            )
            print(*lines, sep="\n")
    return written + page[end:], different


def main() -> int:
    """Check or rewrite each page named on the command line."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--write", action="store_true", help="write the actual output into the page")
    parser.add_argument("--after", type=Path, metavar="PAGE", help="type the commands of this page first")
    parser.add_argument("page", type=Path, nargs="+")
    given = parser.parse_args()
    different = 0
    with tempfile.TemporaryDirectory(prefix="yakujo-page-") as name:
        before = Path(name) / "before"
        before.mkdir()
        (before / ".venv").symlink_to(sys.prefix)
        if given.after is not None:
            found_network(read_section(given.after), before)
        for path in given.page:
            try:
                different += check_page(path, before, write=given.write)
            except (RuntimeError, TimeoutError) as error:  # the other pages are typed all the same
                different += 1
                print(f"{path.name}: {error}")
    return min(different, 1)


if __name__ == "__main__":
    sys.exit(main())
