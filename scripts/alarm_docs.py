"""Write docs/appendix/alarms.md from the definitions of alarms, findings, Prometheus alerts and metrics."""

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from string import Formatter
from typing import Literal

from pydantic import BaseModel

from adapters.messages import TEXTS
from node.operations.monitoring.alarm_owners import Owner
from node.operations.monitoring.current_alarms import KINDS_FILE
from node.operations.monitoring.metrics import METRICS

ROOT = Path(__file__).parent.parent
PAGE = ROOT / "docs" / "appendix" / "alarms.md"
RULES = ROOT / "conf" / "prometheus" / "yakujo.rules.yml"
TEMPLATE = """\
# Alarms and metrics

For the operator on call: how urgent an alarm is, and what to do. scripts/alarm_docs.py writes this page.

`yakujo status` ends with a line for each alarm or other finding, which begins with `!`. If the shell does
not find `yakujo`, [define the alias](../operators/run.md#install-it-as-a-service).

![yakujo status with one finding](../pictures/status.svg)

A [notice by mail or webhook](../operators/run.md#send-alarms-by-webhook-or-mail) has the same text, and the
alarm's kind. Most alarms clear when their cause is gone. These stay, because they are evidence or need a
decision: {persistent}.

A standby reports only what it checks itself. All other alarms end on a host that becomes the standby, and
the new active host raises those whose cause remains. A standby's kinds are:
{of_standby}.

{alarms}
## Findings that are not alarms

`yakujo status` shows these lines too, but the node sends no notice of them.

| code | the line says | act | note |
|---|---|---|---|
{findings}
## Alerts of Prometheus

The [alert rules](../../conf/prometheus/yakujo.rules.yml) cover all alarms, and faults that a node cannot
report itself. Act at once on `critical`, and within the hour on `warning`.

| alert | severity | meaning, or kinds of alarm |
|---|---|---|
{alerts}
## Metrics

[Prometheus and OpenTelemetry](../operators/run.md#prometheus-and-opentelemetry) get the figures of
`yakujo status --json`. They are a few seconds old, or minutes after an upgrade or restore. A separate disk
for archived days has the label `disk="archive"`.

| metric | meaning | field of the status | at a healthy node |
|---|---|---|---|
{metrics}"""

Urgency = Literal["at once", "within the hour", "today", "within some days"]
URGENCIES: dict[Urgency, str] = {
    "at once": "Clients get no answers or no results, or a trade may miss its deadline. "
    "Unless a row says otherwise, the node still stores their messages.",
    "within the hour": "Some clients are affected, or would be after one more failure.",
    "today": "Trades are still processed.",
    "within some days": "Something will expire, or a past day needs attention.",
}


class AlarmKind(BaseModel, extra="forbid"):
    """A kind of alarm, as KINDS_FILE defines it."""

    owner: Owner
    parts: dict[str, Owner] = {}
    urgency: Urgency
    meaning: str
    remedy: str
    persists: bool = False


class Finding(BaseModel, extra="forbid"):
    """A finding of `yakujo status`. It has its own urgency, or that of its `alarm`."""

    urgency: str = ""
    alarm: str = ""
    example: str = ""
    note: str = ""


class Catalogue(BaseModel, extra="forbid"):
    """The content of KINDS_FILE."""

    alarms: dict[str, AlarmKind]
    findings: dict[str, Finding]


def page() -> str:
    """Return the text of the page."""
    catalogue = Catalogue.model_validate(tomllib.loads(KINDS_FILE.read_text(encoding="utf-8")))
    return TEMPLATE.format(
        persistent=", ".join(f"`{name}`" for name, kind in catalogue.alarms.items() if kind.persists),
        of_standby=", ".join(
            f"`{name}`"
            for name, kind in sorted(catalogue.alarms.items())
            if kind.owner is not Owner.ACTIVE_HOST
        ),
        alarms="\n".join(_render_alarms(catalogue, urgency) for urgency in URGENCIES),
        findings="".join(_render_findings(catalogue)),
        alerts="".join(_render_alerts()),
        metrics="".join(_render_metrics()),
    )


def _render_alarms(catalogue: Catalogue, urgency: Urgency) -> str:
    rows = "".join(
        _render_row(name, kind.meaning, kind.remedy)
        for name, kind in sorted(catalogue.alarms.items())
        if kind.urgency == urgency
    )
    header = "| kind | what has happened | what to do |\n|---|---|---|\n"
    return f"## {urgency.capitalize()}\n\n{URGENCIES[urgency]}\n\n{header}{rows}"


def _render_findings(catalogue: Catalogue) -> Iterator[str]:
    for code, finding in catalogue.findings.items():
        text = finding.example or _elide_parameters(TEXTS["en"][code])
        urgency = finding.urgency or catalogue.alarms[finding.alarm].urgency
        note = f"See the alarm `{finding.alarm}`." if finding.alarm else finding.note
        yield _render_row(code, text, urgency, note)


def _elide_parameters(template: str) -> str:
    """Replace a message's parameters by dots, and a choice of singular and plural by the singular."""
    text = ""
    for literal, name, spec, _ in Formatter().parse(template):
        text += literal
        if name:
            text += spec.partition("|")[0] if spec and "|" in spec else "…"
    return text


def _render_alerts() -> Iterator[str]:
    pattern = r"(?:# ([^\n]+)\n +)?- alert: (\w+)(.*?)severity: (\w+)"
    for comment, name, rule, severity in re.findall(pattern, RULES.read_text(encoding="utf-8"), re.DOTALL):
        kinds = [kind for listed in re.findall(r'kind=~?"(.*?)"', rule) for kind in listed.split("|")]
        if not comment and not kinds:
            raise ValueError(f"the alert {name} needs a comment that explains it")
        yield _render_row(name, severity, comment or ", ".join(f"`{kind}`" for kind in kinds))


def _render_metrics() -> Iterator[str]:
    for metric in METRICS:
        field = f"`{metric.status_field}`" if metric.status_field else ""
        yield _render_row(metric.name, metric.help_text.removesuffix("."), field, metric.normal)


def _render_row(name: str, *cells: str) -> str:
    return f"| `{name}` | {' | '.join(cells)} |\n"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
