"""Derive what an uploaded trade omits from its rows: the block quantity and a reference."""

import base64
import hashlib
import json
from collections.abc import Sequence
from decimal import Decimal

from adapters.mapping.base.paths import Tree
from adapters.mapping.mapping import Completer
from canonical.amounts import total
from canonical.problems import Problem

NAME_CHARACTERS = 16  # the SWIFT MT limit
_TELLING = ("broker", "investor", "terms", "block")


def with_upload_defaults(complete: Completer, unnamed: str) -> Completer:
    """Wrap `complete` so that it also sums the block quantity and generates a missing reference.

    unnamed: the placeholder for a missing reference. The generated one derives from the trade's content, so
    the same trade is recognized in another file.
    """

    def completed(document: Tree) -> Sequence[Problem]:
        funds = document.get("allocations") or document.get("funds") or ()
        quantities = [fund.get("quantity") for fund in funds]
        if quantities and all(isinstance(each, Decimal) for each in quantities):
            document.setdefault("block", {}).setdefault("quantity", total(quantities))
        problems = complete(document)
        if document.get("reference") == unnamed:
            document["reference"] = generate_reference(document)
        return problems

    return completed


def generate_reference(document: Tree, distinction: str = "") -> str:
    """Return a reference derived from a trade's parties, terms and block, plus `distinction`."""
    content = json.dumps([document.get(name) for name in _TELLING], sort_keys=True, default=_plain)
    digest = hashlib.sha256(f"yakujo sheet 1\n{content}{distinction}".encode()).digest()
    return f"S{base64.b32encode(digest).decode()}"[:NAME_CHARACTERS]


def _plain(value: object) -> str:
    return f"{value.normalize():f}" if isinstance(value, Decimal) else str(value)
