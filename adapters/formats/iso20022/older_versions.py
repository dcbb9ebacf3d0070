"""Fit a trade message (setr), which mappings write in the newest version, to an older version's schema."""

from typing import Any

from lxml import etree

from adapters.format import Fields
from adapters.formats.iso20022.tree import NAMESPACE, TRADE_EDITIONS


def fit_to_version(version: str, body: Fields) -> Fields:
    """Return a message's body without the elements that a version lacks."""
    if not version.startswith("setr.") or version in TRADE_EDITIONS[0]:
        return body
    links: Any = body.get("Refs", [])
    return {**body, "Refs": [one for one in links if "UnqTxIdr" not in one["Ref"]]}


def rename_elements(version: str, document: etree._Element) -> None:
    """Give a validated Document the names of its version. The oldest edition has BIC for AnyBIC."""
    if version in TRADE_EDITIONS[-1]:
        for element in list(document.iter(f"{{{NAMESPACE}{version}}}AnyBIC")):
            element.tag = f"{{{NAMESPACE}{version}}}BIC"
