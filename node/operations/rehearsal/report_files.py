"""Write a firm's readiness report as one printable file, with a summary that the activation cites."""

from datetime import date
from functools import cache
from pathlib import Path

from jinja2 import Environment, StrictUndefined, Template
from pydantic import BaseModel, ValidationError

from node.core.base.private_file import write_private
from node.onboarding.new_client.client_files import DRAFTS_FOLDER
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.rehearsal.input_digests import digest_inputs
from node.operations.rehearsal.readiness import EXAMPLES_MAX, Readiness, join_examples
from node.reporting.breaks.touches.cures import name_cause


class ReadinessSummary(BaseModel):
    """A report's headline. It quotes no sample, since it outlives them. obstacles: their number.

    unchecked, has_tariff: as in the report. left_out: the drafts with errors.
    inputs: the digests of what was rehearsed with these counterparties; None from release 0.8.0.
    """

    name: str
    day: date
    rate: str
    rate_under_terms: str
    obstacles: int
    path: Path
    unchecked: tuple[str, ...] = ()
    has_tariff: bool = False
    left_out: tuple[str, ...] = ()
    counterparties: tuple[str, ...] = ()
    inputs: dict[str, str] | None = None

    def describe(self) -> str:
        """Cite the report in one line."""
        rate = f"straight-through rate {self.rate}"
        if self.has_tariff:
            rate += f" (under the proposed terms and the given rules: {self.rate_under_terms})"
        elif self.rate_under_terms != self.rate:
            rate += f" (under the proposed terms: {self.rate_under_terms})"
        parts = [rate]
        if self.left_out:
            parts.append(f"left out for errors: {join_examples(self.left_out)}")
        if self.unchecked:
            parts.append(f"only its own side was checked with {join_examples(self.unchecked)}")
        # Finding no obstacle on one side does not show that there is none.
        if self.obstacles or not self.unchecked:
            parts.append(f"obstacles: {self.obstacles}")
        return f"Readiness of {self.name} on {self.day}: {'; '.join(parts)}. See {self.path}"


def save_report(plan: PlannedNode, readiness: Readiness) -> ReadinessSummary:
    """Write a firm's report and its summary into a node's folder."""
    report, folder = readiness.report, plan.folder
    counterparties = tuple(one.lei for one in plan.counterparties)
    summary = ReadinessSummary(
        name=report.name,
        day=report.day,
        rate=report.describe_rate(report.tally),
        rate_under_terms=report.describe_forecast(report.tally, report.under_terms),
        obstacles=len(readiness.obstacles),
        path=_locate(folder, report.lei, "html"),
        unchecked=tuple(report.unchecked),
        has_tariff=report.has_tariff,
        left_out=tuple(plan.unusable),
        counterparties=counterparties,
        inputs=digest_inputs(folder, report.lei, counterparties),
    )
    write_private(
        summary.path, _load_template().render(report=report, is_partial=bool(plan.unusable)).encode()
    )
    write_private(_locate(folder, report.lei, "json"), summary.model_dump_json(indent=2).encode())
    return summary


def load_summary(folder: Path, lei: str) -> ReadinessSummary | None:
    """Return the summary of a firm's last report; None if it has none that can be read."""
    try:
        summary = ReadinessSummary.model_validate_json(_locate(folder, lei, "json").read_bytes())
    except (FileNotFoundError, ValidationError):
        return None
    return summary.model_copy(update={"path": _locate(folder, lei, "html")})


def describe_if_outdated(folder: Path, lei: str, summary: ReadinessSummary) -> str | None:
    """Say why a firm's report no longer counts; None if it does. Ask before the drafts become active."""
    subject = f"The readiness report of {summary.name} from {summary.day}"
    if summary.inputs is None:
        return f"{subject} may be outdated: an earlier release wrote it. See {summary.path}"
    # A draft that is gone has become active as it was.
    now = digest_inputs(folder, lei, summary.counterparties)
    if changed := [name for name, digest in now.items() if summary.inputs.get(name) != digest]:
        return f"{subject} is outdated. Added or changed since: {join_examples(changed)}. See {summary.path}"
    return None


def remove_report(folder: Path, lei: str) -> None:
    """Delete a firm's report, which its drafts no longer bear out."""
    for extension in ("json", "html", "txt"):
        _locate(folder, lei, extension).unlink(missing_ok=True)


def _locate(folder: Path, lei: str, extension: str) -> Path:
    # Another name keeps the provider's own file from being sent with the firm's.
    return folder / DRAFTS_FOLDER / f"{lei}.{'rehearsal' if extension == 'txt' else 'readiness'}.{extension}"


@cache
def _load_template() -> Template:
    functions = (name_cause, join_examples)
    names = {one.__name__: one for one in functions} | {"EXAMPLES_MAX": EXAMPLES_MAX}
    environment = Environment(autoescape=True, undefined=StrictUndefined, trim_blocks=True)
    return environment.from_string(Path(__file__).with_name("report.html").read_text("utf-8"), names)
