"""Write docs/appendix/canonical-layout.md from the canonical models and their docstrings."""

from collections.abc import Iterable
from enum import StrEnum
from typing import Any, get_args

from adapters.field_docs import DescribedByteForm, read_field_docs
from canonical.answer import Answer
from canonical.base import Model
from canonical.diagnosis import cause
from canonical.message import CLASSES, BaseMessage, ExecutionNotice
from canonical.problems import Rule
from canonical.result import Receipt, Rejection, Result
from canonical.rules.compared import BLOCK_FIELDS, FUND_FIELDS, SETTLEMENT_FIELDS, TOTAL_FIELDS
from canonical.schema import layout_schema
from canonical.submission import Submission
from scripts.appendix_tables import APPENDIX, format_codes, format_table, format_type

PAGE = APPENDIX / "canonical-layout.md"
TEXT = """\
# The canonical layout

A node translates every message into one layout. This page lists its fields, for authors of
[mappings](../integrators/mappings.md) and of [API](../integrators/api.md) clients. The layout has a field
wherever both sides must agree on something, or an answer must repeat it.
[canonical.schema.json](../canonical.schema.json) has the same as a JSON Schema. scripts/layout_docs.py writes
this page.

An *optional* field without a value is left out, and never written as null. *text(64)* is a text of up to 64
characters. The *investor* is the asset manager. "From matching/6 on" marks a field that earlier
[matching versions](../auditors/matching.md) lack.

## Byte form

Equal objects have equal bytes, so that every node computes the same digest.

- The text is JSON in UTF-8 without spaces. An object's members are in the code point order of their names.
- A list that is not optional is always written, even if it is empty.
- A *decimal* is a text of digits without exponent, leading zeros or trailing zeros: `"2845.5"`.
- A date is written as `"2026-11-20"`.
- Only the quotation mark, the backslash and control characters are escaped.
- The digest is SHA-256 over the line `yakujo canonical 1`, a line feed, and these bytes.

A node rejects any other form on the ledger. The API is
[less strict](../integrators/api.md#send-messages): it accepts spaces, any order, trailing zeros and
omitted values.

## Messages

The [sequence](../integrators/sequence.md) says who sends each kind of message, and when. Every message has
these fields, besides those of its kind:

{common}
{messages}
## Parts of a message

[Amounts](../integrators/amounts.md) explains charges, bonds and second currencies.
[Custodians](../integrators/custodians.md) explains chains, conditions and carried fields.
[Mappings](../integrators/mappings.md#settlement-details-in-the-standards) shows where FIX, ISO 20022 and MT
have each settlement detail.

{parts}
## What the matching decides

Every node that may read a submission runs the same matching on it. That gives a receipt or a rejection for
its sender, and a result for each trade whose status changes. The [sequence](../integrators/sequence.md)
explains the statuses, and [rules](../clerks/rules.md) the tolerance codes.

{outcomes}
## What one side receives: an answer

An answer tells one side what became of one client message. Mappings write it in the client's format, and the
API returns it as it is.

{answers}
## Compared fields

These names appear in the `field` of a [Difference](#difference). Each field is compared as the relationship's
[rules](../clerks/rules.md) say, and exactly where they say nothing. By default, a field that one side leaves
out is not compared. Different settlement details are reported, and prevent a match only if the rules say so.

{compared}
A difference may also be `account` (only one side has the fund), `response` or `affirmation` (the counterparty
has rejected), or `funds_quantity` (the funds add up to more than the block trade). The values of
`quantity_type` are `face_amount` and `units`. A settlement amount reads `30050000 JPY`, and an exchange rate
`USD/JPY 150.25`.

## Kinds of causes

{causes}
## Problems

The `rule` of a [Problem](#problem) is one of these:

{rules}"""
COMPARED = {
    "block trade": BLOCK_FIELDS,
    "fund": FUND_FIELDS,
    "settlement of a fund": SETTLEMENT_FIELDS,
    "bond": ("quantity_type", "factor", "days_accrued"),
    "second currency of a fund": ("settlement_currency", "settlement_amount", "exchange_rate"),
    "all funds together": tuple(f"total_{name}" for name in TOTAL_FIELDS),
}
DEFINITIONS = layout_schema(DescribedByteForm)["$defs"]
LINKS = {name: f"[{name}](#{name.lower()})" for name, one in DEFINITIONS.items() if "properties" in one} | {
    "Rule": "[code](#problems)",
    "canonical__diagnosis__cause__Kind": "[code](#kinds-of-causes)",
}


def page() -> str:
    """Return the text of the page."""
    messages: list[type[Model]] = [*CLASSES.values(), Submission]
    seen = set(messages)
    field_types = [field.annotation for model in messages for field in model.model_fields.values()]
    return TEXT.format(
        common=_format_fields(ExecutionNotice, BaseMessage.model_fields),
        messages=_format_models(messages),
        parts=_format_models(_find_models(field_types, seen)),
        outcomes=_format_models(_find_models((Receipt, Rejection, Result), seen)),
        answers=_format_models(_find_models((Answer,), seen)),
        compared=format_table(("level", "fields"), ((k, format_codes(v)) for k, v in COMPARED.items())),
        causes=_format_members(cause.Kind),
        rules=_format_members(Rule),
    )


def _find_models(types: Iterable[Any], seen: set[type[Model]]) -> list[type[Model]]:
    """List the models that these types contain, each before its parts, and add them to `seen`."""
    found: list[type[Model]] = []
    for one in types:
        found += _find_models(get_args(one), seen)
        if isinstance(one, type) and issubclass(one, Model) and one not in seen:
            seen.add(one)
            found += [one, *_find_models((field.annotation for field in one.model_fields.values()), seen)]
    return found


def _format_models(models: Iterable[type[Model]]) -> str:
    parts: list[str] = []
    for model in models:
        common = BaseMessage.model_fields if issubclass(model, BaseMessage) else {}
        own = [name for name in model.model_fields if name not in common]
        description = DEFINITIONS[model.__name__]["description"]
        parts.append(f"### {model.__name__}\n\n{description}\n\n{_format_fields(model, own)}")
    return "\n".join(parts)


def _format_fields(model: type[Model], names: Iterable[str]) -> str:
    schema, docs = DEFINITIONS[model.__name__], read_field_docs(model)
    rows: list[tuple[str, ...]] = []
    for name in names:
        optional = "" if name in schema.get("required", ()) else "optional "
        value = format_type(schema["properties"][name], DEFINITIONS, LINKS)
        rows.append((f"`{name}`", optional + value, docs.get(name, "")))
    return format_table(("field", "value", "meaning"), rows)


def _format_members(codes: type[StrEnum]) -> str:
    docs = read_field_docs(codes)
    return format_table(("code", "meaning"), ((f"`{one}`", docs[one.name]) for one in codes))


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
