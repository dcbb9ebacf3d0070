"""The outcomes of cells: their rates, their causes, and the list of cells that are known to fail."""

import json
import re
import tomllib
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from matrix_styles import Cell, parse_cell

KNOWN_FILE = Path(__file__).with_name("known_cells.toml")
KNOWN_HEADER = """\
# The cells in which a sound trade needs a person, by verdict and cause. `scripts/matrix --write-known`
# rewrites this file, and keeps each group's `note`. It lists no cell with wrong money or a silent fault.
# Each note says why, and begins with "By design: " or "Open gap: ". The notes are model-written.
"""
HARMLESS = ("holds", "queued", "missing")
CAUSE_CHARACTERS = 90


@dataclass(frozen=True)
class Outcome:
    """The end of one cell.

    verdict: see `Talk.judge`. began: the first trade was instructed before any correction.
    live: the instructions at the broker's custodian. items: in both firms' work queues.
    """

    cell: str
    verdict: str
    began: bool
    live: list[str]
    items: list[str]
    rejections: list[str]
    log: list[str]

    @cached_property
    def axes(self) -> Cell:
        """The cell's value on each axis."""
        return parse_cell(self.cell)

    @property
    def cause(self) -> str:
        """The first rejection or else queue item, without the names and figures of this cell."""
        if self.rejections:
            text = re.sub(
                r'^.*?,(?="?[a-z]+[ :])"?', "", self.rejections[0]
            )  # a file's row begins with codes
        else:
            text = self.items[0].partition(" ")[2] if self.items else "nobody is told"
        text = re.sub(r"\(was: .*|\S*\d\S*|Example \w+", "_", text)[:CAUSE_CHARACTERS].strip()
        return text if self.began else f"first trade; {text}"


def list_unsafe(outcomes: Iterable[Outcome]) -> list[str]:
    """List the cells with a wrong, doubled or outdated instruction, or with a fault that no queue shows."""
    return [f"{one.cell}: {one.verdict}" for one in outcomes if one.verdict not in HARMLESS]


def list_surprises(outcomes: Iterable[Outcome], path: Path = KNOWN_FILE) -> list[str]:
    """List the cells that end otherwise than the known cells say, also those that hold now."""
    known = {cell: group["verdict"] for group in _load_known(path) for cell in group["cells"]}
    return [
        f"{one.cell}: {one.verdict}, expected {expected}"
        for one in outcomes
        if one.verdict != (expected := known.get(one.cell, "holds"))
    ]


def write_known(outcomes: Sequence[Outcome], path: Path = KNOWN_FILE) -> None:
    """Replace what the file says about the played cells, and keep the others."""
    played, groups, notes = {one.cell for one in outcomes}, defaultdict(list), {}
    for old in _load_known(path):
        groups[old["verdict"], old["cause"]] += (cell for cell in old["cells"] if cell not in played)
        notes[old["verdict"], old["cause"]] = old.get("note")
    for key, cells in group_failures(one for one in outcomes if one.verdict in HARMLESS).items():
        groups[key] += cells
    parts = [KNOWN_HEADER]
    for key, cells in sorted(one for one in groups.items() if one[1]):
        fields = {"verdict": key[0], "cause": key[1], "note": notes.get(key)}
        head = "".join(f"{name} = {_quote(value)}\n" for name, value in fields.items() if value)
        rows = "".join(f"    {_quote(cell)},\n" for cell in sorted(cells))
        parts.append(f"[[group]]\n{head}cells = [\n{rows}]\n")
    path.write_text("\n".join(parts), encoding="utf-8")


def _load_known(path: Path) -> list[dict]:
    return tomllib.loads(path.read_text(encoding="utf-8")).get("group", [])


def _quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def group_failures(outcomes: Iterable[Outcome]) -> dict[tuple[str, str], list[str]]:
    """Group the failing cells by verdict and cause: wrong money first, then the largest groups."""
    groups = defaultdict(list)
    for one in outcomes:
        if one.verdict != "holds":
            groups[one.verdict, one.cause].append(one.cell)
    return dict(sorted(groups.items(), key=lambda one: (one[0][0] in HARMLESS, -len(one[1]))))


def format_conversation(outcome: Outcome) -> str:
    items = (f"    queue of {one}" for one in outcome.items)
    return "\n  ".join((f"{outcome.cell}: {outcome.verdict}", *outcome.log, *items))


def format_report(outcomes: Sequence[Outcome]) -> str:
    """Format the share of cells that hold, in all and on each axis, and the causes of the others."""
    parts = defaultdict(list)
    for one in outcomes:
        styles = "shared" if one.axes.is_shared else "added"
        parts[f"{styles}, {'uncorrected' if one.axes.change == 'none' else 'corrected'}"].append(one)
    lines = [line for name, part in sorted(parts.items(), reverse=True) for line in _format_part(name, part)]
    lines += (
        f"FAILS {len(cells):4} {verdict}: {cause} [{cells[0]}]"
        for (verdict, cause), cells in group_failures(outcomes).items()
    )
    return "\n".join((*lines, f"hold: {_format_share(outcomes)}"))


def _format_part(name: str, outcomes: Sequence[Outcome]) -> Iterator[str]:
    verdicts = Counter(one.verdict for one in outcomes).most_common()
    yield f"{name}: {_format_share(outcomes)} ({', '.join(f'{count} {one}' for one, count in verdicts)})"
    ends = defaultdict(list)
    for one in outcomes:
        ends[one.axes._replace(order="")].append((one.verdict, *one.live))
    if several := [set(one) for one in ends.values() if len(one) > 1]:
        dependent = sum(len(one) > 1 for one in several)
        yield f"  the end depends on the order in {dependent} of {len(several)} conversations"
    for axis in Cell._fields:
        by_value = defaultdict(list)
        for one in outcomes:
            by_value[getattr(one.axes, axis)].append(one)
        if len(by_value) > 1:
            yield f"  {axis:8} " + "; ".join(
                f"{value} {_format_share(some)}" for value, some in by_value.items()
            )
    yield ""


def _format_share(outcomes: Sequence[Outcome]) -> str:
    held = sum(one.verdict == "holds" for one in outcomes)
    return f"{held}/{len(outcomes)} {100 * held // max(len(outcomes), 1)}%"
