"""The tariff editor's form. It carries the whole draft, so the node stores nothing before a signature."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import partial
from typing import Any, Final

from canonical.rules import Rules
from canonical.rules.charges import Band, Commission, Level, Tariff
from canonical.rules.clause import Clause
from canonical.rules.rounding import Mode
from node.web.page.rules.tariff_cells import (
    BAND_COLUMNS,
    COLUMNS,
    format_funds,
    label_choice,
    parse_choice,
    parse_funds,
)
from node.web.page.rules.tariff_table import TariffParser, TariffRows, number_rows, tabulate_tariffs
from node.web.page.shell.access import Form


class Switch(StrEnum):
    """The choices of a setting that is true or false."""

    OFF = "off"
    ON = "on"


SETTINGS: Final[Mapping[str, type[StrEnum] | None]] = {
    "commission.level": Level,
    "commission.rounding": Mode,
    "consumption_tax.level": Level,
    "consumption_tax.rounding": Mode,
    "consumption_tax.exempt_funds": None,
    "agreeing.confirm_by_calculation": Switch,
    "agreeing.auto_affirm": Switch,
    "agreeing.confirm_by_acceptance": Switch,
}
"""The rules that the editor offers beside the tariffs, each with its choices; None for a list of funds."""

_DEFAULT_COMMISSION: Final = Commission(tariffs=(Tariff(bands=(Band(),)),))
_COMMAND: Final = re.compile(r"(band|up|down|remove) ([0-9]{1,5})")


@dataclass(frozen=True, slots=True)
class TariffDraft:
    """The text of the editor's fields. since: the first trade date. version: of the rules being drafted."""

    tariffs: Sequence[TariffRows]
    settings: Mapping[str, str]
    since: str = ""
    version: str = ""

    @property
    def fields(self) -> dict[str, str]:
        """The form from which `read_draft` restores this draft."""
        fields = {**self.settings, "since": self.since, "version": self.version}
        for rows in self.tariffs:
            for row in rows:
                fields[f"{row.line}.row"] = "tariff" if row is rows[0] else "band"
                fields |= {f"{row.line}.{column}": text for column, text in row.cells.items()}
        return fields

    @property
    def filled_columns(self) -> list[str]:
        """The columns in which any row has a value."""
        filled = {column for rows in self.tariffs for row in rows for column in row.cells}
        return [column for column in COLUMNS if column in filled]


def draft_rules(rules: Rules, language: str) -> TariffDraft:
    """Write the tariffs and settings of some rules as text."""
    settings = dict[str, str]()
    for key, choices in SETTINGS.items():
        clause, _, name = key.partition(".")
        value = getattr(getattr(rules, clause) or _DEFAULT_COMMISSION, name)
        if choices is Switch:
            value = Switch.ON if value else Switch.OFF
        settings[key] = label_choice(value, language) if choices else format_funds(value or ())
    return TariffDraft(tabulate_tariffs(rules, language), settings)


def switch_on(draft: TariffDraft, step: str, language: str) -> TariffDraft:
    """Return a draft with an automatic step, such as auto_affirm."""
    settings = {**draft.settings, f"agreeing.{step}": label_choice(Switch.ON, language)}
    if step == "confirm_by_calculation":  # only one rule can confirm for the broker
        settings["agreeing.confirm_by_acceptance"] = label_choice(Switch.OFF, language)
    return replace(draft, settings=settings)


def read_draft(form: Form) -> TariffDraft:
    """Read the editor's fields, without judging them."""
    tariffs, line = list[list[dict[str, str]]](), 1
    while kind := form.get(f"{line}.row"):
        if kind == "tariff" or not tariffs:
            tariffs.append([])
        columns = BAND_COLUMNS if tariffs[-1] else COLUMNS
        tariffs[-1].append({one: text for one in columns if (text := form.get(f"{line}.{one}", "").strip())})
        line += 1
    settings = {key: form.get(key, "").strip() for key in SETTINGS}
    return TariffDraft(number_rows(tariffs), settings, form.get("since", ""), form.get("version", ""))


def edit_rows(draft: TariffDraft, command: str) -> tuple[TariffDraft, int]:
    """Apply a button: "add", or "band", "up", "down" or "remove" with a line. Also return the line to focus.

    A tariff moves and goes with all its bands, or they would become bands of its neighbour.
    """
    tariffs = [[row.cells for row in rows] for rows in draft.tariffs]
    places = {row.line: (at, band) for at, rows in enumerate(draft.tariffs) for band, row in enumerate(rows)}
    found = _COMMAND.fullmatch(command)
    action, at, band = command, len(tariffs), 0
    if found and int(found[2]) in places:
        action, (at, band) = found[1], places[int(found[2])]
    elif command != "add":
        return draft, 0
    if action == "add":
        tariffs.append([{}])
    elif action == "band":
        band += 1
        tariffs[at].insert(band, {})
    elif action == "remove" and band:
        del tariffs[at][band]
    elif action == "remove":
        del tariffs[at]
    else:
        moved, at = tariffs.pop(at), max(at - 1, 0) if action == "up" else at + 1
        tariffs.insert(at, moved)
    line = min(sum(map(len, tariffs[:at])) + band + 1, sum(map(len, tariffs)))
    return replace(draft, tariffs=number_rows(tariffs)), line


def drop_empty_rows(draft: TariffDraft) -> TariffDraft:
    """Remove the tariffs and further bands in which nothing was typed."""
    tariffs = ([first.cells, *(row.cells for row in rest if row.cells)] for first, *rest in draft.tariffs)
    return replace(draft, tariffs=number_rows([rows for rows in tariffs if any(rows)]))


def apply_draft(draft: TariffDraft, base: Rules, parser: TariffParser) -> Rules | None:
    """Return the rules with the draft's tariffs and settings, and all else unchanged; None after problems."""
    tariffs = parser.parse(draft.tariffs)
    rules = replace_tariffs(base, _DEFAULT_COMMISSION.tariffs)
    for key in (one for one in draft.settings if SETTINGS[one] is Switch):
        rules = _apply_setting(rules, key, Switch.OFF)  # or an old switch could conflict with a new one
    for key, text in draft.settings.items():
        build = partial(_apply_setting, rules, key, text)
        if parser.check_value(key, text, None, build):
            rules = build()
    return None if parser.problems else replace_tariffs(rules, tariffs)


def replace_tariffs(rules: Rules, tariffs: Sequence[Tariff]) -> Rules:
    """Return rules with other tariffs. Without any, they have no commission."""
    commission = _replace_field(rules.commission or _DEFAULT_COMMISSION, "tariffs", tariffs)
    return Rules.model_validate(_replace_field(rules, "commission", commission if tariffs else None))


def _apply_setting(rules: Rules, key: str, text: str) -> Rules:
    (clause, _, name), choices = key.partition("."), SETTINGS[key]
    value: object = parse_choice(text, choices) if choices else parse_funds(text) or None
    if choices is Switch:
        value = value is Switch.ON
    return Rules.model_validate(
        _replace_field(rules, clause, _replace_field(getattr(rules, clause), name, value))
    )


def _replace_field(clause: Clause, name: str, value: object) -> dict[str, Any]:
    return {one: getattr(clause, one) for one in clause.model_fields_set} | {name: value}
