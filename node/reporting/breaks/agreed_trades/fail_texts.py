"""Words the reasons why agreed trades would not settle. The texts are in `fails.*.toml`."""

from typing import NamedTuple

from adapters.messages import TEXTS
from canonical.market import DETAILS
from canonical.rules import SETTLEMENT_FIELDS
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import Acts, Words


class FailText(NamedTuple):
    """The wording of a problem. title: what is wrong. step: what to do; None if the viewer can only wait.

    identity: the English title without the counterparty's name, which depends on the reader. Keys use it.
    """

    title: Words
    step: Words | None
    identity: str


def describe_fail(code: str, /, **parameters: object) -> FailText:
    """Render the text of a code, and that of its step if the catalogue has one."""
    step = f"{code}_step"
    advice = words(step, **parameters) if step in TEXTS["en"] else None
    return FailText(words(code, **parameters), advice, words(code, **parameters | {"name": ""}).en)


def describe_detail(code: str, field: str, acts: Acts, name: str, **parameters: object) -> FailText:
    """Describe a fault in a settlement detail. The catalogue has a text for each party that may act."""
    return describe_fail(f"{code}_{acts}", detail=detail_name(field), name=name, **parameters)


def detail_name(field: str) -> Words:
    """Name a settlement detail, whichever side it belongs to."""
    return words(f"ssi_{field}" if f"ssi_{field}" in TEXTS["en"] else f"ssi_{field.partition('_')[2]}")


assert all(map(detail_name, (*SETTLEMENT_FIELDS, *DETAILS)))
