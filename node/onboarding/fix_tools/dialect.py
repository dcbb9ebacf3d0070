"""Draft client-specific mappings for codes that the shipped mappings do not know.

A log shows codes but not their meanings. Where a meaning cannot be guessed, a person fills it in.
"""

import json
from collections.abc import Iterator, Mapping, Sequence

import tomli_w

from adapters.mapping.rules.rules import FieldRule, GroupRule, RuleLevel
from canonical.problems import Rule
from node.core.base.output_model import OutputModel
from node.onboarding.fix_tools.trial_parser import TrialRejection
from node.pipeline.clients.client import Client

ASK = "?"


class DialectMapping(OutputModel):
    """A drafted mapping file that extends a shipped one. name: the file name."""

    name: str
    text: str


def draft_dialect(client: Client, refused: Sequence[TrialRejection]) -> Iterator[DialectMapping]:
    """Draft a mapping for each message type that was rejected for unknown codes."""
    for native, name in client.settings.reads.items():
        unknown = [one for one in refused if one.type == native and one.rule is Rule.UNKNOWN_CODE]
        parts = [_changed(client.mapping(name), one.field.split("/"), one.values) for one in unknown]
        if any(parts):
            head = f'extends = "{client.settings.mappings}/{name}"\n'
            yield DialectMapping(name=f"{name}.toml", text="\n".join([head, *filter(None, parts)]))


def _changed(rules: RuleLevel, place: list[str], values: Sequence[str], table: str = "") -> str:
    """Format the rule at a path as TOML with these codes added; "" if no rule there has codes."""
    tag, *rest = place
    for rule in () if rest else rules.field:
        if tag in rule.at and rule.codes and rule.reads:
            return f"[[{table}field]]\n{_rule(rule, values)}"
    for group in rules.group:
        if rest and group.at == tag and (inside := _changed(group, rest, values, f"{table}group.")):
            return f"[[{table}group]]\n{_places(group)}\n{inside}"
    return ""


def _rule(rule: FieldRule, values: Sequence[str]) -> str:
    """Format the rule with old and new codes, since an overriding table replaces the original."""
    meanings = list(dict.fromkeys(rule.codes.values()))
    codes = {**rule.codes, **{value: _meant(value, meanings) for value in values}}
    lines = [f"codes = {_table(codes)} # {', '.join(meanings)}"]
    if rule.writes and not rule.written_as:
        written = {meaning: code for code, meaning in reversed(rule.codes.items())}
        lines.append(f"written_as = {_table(written)} # what the client receives")
    return _places(rule) + "\n".join(lines) + "\n"


def _table(values: Mapping[str, str]) -> str:
    """Format an inline TOML table."""
    return (
        "{ " + ", ".join(f"{json.dumps(name)} = {json.dumps(value)}" for name, value in values.items()) + " }"
    )


def _places(rule: FieldRule | GroupRule) -> str:
    """Format `at` and `to`, which identify a rule."""
    one = {"at": _one(rule.at), "to": _one(rule.to)}
    return tomli_w.dumps(one)


def _one(places: str | tuple[str, ...]) -> str | list[str]:
    return places if isinstance(places, str) else places[0] if len(places) == 1 else list(places)


def _meant(value: str, meanings: Sequence[str]) -> str:
    """Guess the only meaning that starts with the code ("B" is "buy"); else return ASK."""
    alike = [meaning for meaning in meanings if value and meaning.startswith(value.lower())]
    return alike[0] if len(alike) == 1 else ASK
