"""The rules document: a TOML file with the matching rules that a broker and an investor agree on.

    broker = "…"                      LEI of each side
    investor = "…"
    version = 2                       counted by the relationship from 1
    from_trade_date = 2026-12-01      the first trade date that it is for
    terms_continue = true             optional: later versions that stay take this one's terms
    [rules]                           canonical.rules.Rules; what is left out has its default

The same body stands in a plan under [relationships.rules], where a network is founded.
"""

import datetime
from pathlib import Path
from typing import Annotated, Any, Final, Literal

from pydantic import Field, model_validator

from adapters.errors import YakujoError
from canonical.base import WHOLE_NUMBER_MAX, Canonical
from canonical.identifiers import Lei
from canonical.problems import Rule, violation
from canonical.rules import Rules
from node.core.base.toml_files import read_toml, validate_model

SIZE_BYTES_MAX = 1024 * 1024
_TERMS: Final = ("compare", "agreeing")  # replays depend on these, so they never change


class RulesDocumentError(YakujoError):
    """A rules document or sample trade file is invalid. The message has one line per error."""


class RulesDocument(Canonical):
    """One version of the matching rules between a broker and an investor, with its first trade date.

    terms_continue: the later versions that it leaves in place take its `compare` and `agreeing`.
    """

    broker: Lei
    investor: Lei
    version: Annotated[int, Field(ge=1, le=WHOLE_NUMBER_MAX)]
    from_trade_date: datetime.date
    terms_continue: Literal[True] | None = None
    rules: Rules

    @model_validator(mode="after")
    def _two_sides(self) -> "RulesDocument":
        if self.broker == self.investor:
            raise violation(
                Rule.NOT_ALLOWED, "broker and investor have the same LEI: give the LEI of each side"
            )
        return self


def take_terms(rules: Rules, source: Rules) -> Rules:
    """Return some rules with the tolerances and automatic steps of others."""
    return rules.model_copy(update={name: getattr(source, name) for name in _TERMS})


def load_rules(path: Path) -> RulesDocument:
    """Load the rules document in `path`. Raises RulesDocumentError listing all errors."""
    return validate_model(RulesDocument, read_rules_toml(path), RulesDocumentError, f"{path}: ")


def read_rules_toml(path: Path) -> dict[str, Any]:
    """Parse a TOML file of at most SIZE_BYTES_MAX. Raises RulesDocumentError."""
    return read_toml(path, RulesDocumentError, SIZE_BYTES_MAX)
