"""The conditions under which a rewrite runs. None depends on what a message says."""

from enum import StrEnum, auto

from node.pipeline.clients.client import Client


class Trait(StrEnum):
    """A fact about a message's sender, format or mapping."""

    # The sender
    PARTY = auto()  # a broker's or an asset manager's own client
    TRUST_BANK = auto()  # a client that gets drop copies
    HAS_SSIS = auto()  # its institution has an approved SSI

    # The format
    MAPPED_FORMAT = auto()  # any but canonical messages
    SHARED_BLOCK_NAMES = auto()  # both parties name a block alike, as in SWIFT MT
    UNMARKED_REPLACEMENTS = auto()  # a replacement only cites an earlier message, as in SWIFT MT
    SINGLE_FUNDS = auto()  # a block's funds may come one by one, without a message for the block

    # The mapping that has read the message
    CUMULATIVE = auto()  # each report states its order's totals
    NOT_CUMULATIVE = auto()
    REUSED_REFERENCES = auto()  # an amendment may have the reference that it replaces
    LEGACY_UPLOAD = auto()  # a spreadsheet in which a repeated reference replaces the earlier trade


def find_traits(client: Client, mapping: str, *, has_ssis: bool) -> frozenset[Trait]:
    """Return the traits that hold now. A reload or an approved SSI may change them."""
    form = client.format
    optional = {
        Trait.HAS_SSIS: has_ssis,
        Trait.MAPPED_FORMAT: not form.unmapped,
        Trait.SHARED_BLOCK_NAMES: form.names_blocks_alike,
        Trait.UNMARKED_REPLACEMENTS: not form.marks_replacements,
        Trait.SINGLE_FUNDS: form.names_blocks_alike or client.may_confirm_singly,
        Trait.REUSED_REFERENCES: may_reuse_reference(client, mapping),
        Trait.LEGACY_UPLOAD: client.restates(mapping),
    }
    alternatives = (
        Trait.TRUST_BANK if client.settings.drop_copy else Trait.PARTY,
        Trait.CUMULATIVE if client.is_cumulative(mapping) else Trait.NOT_CUMULATIVE,
    )
    return frozenset((*alternatives, *(trait for trait, holds in optional.items() if holds)))


def may_reuse_reference(client: Client, name: str) -> bool:
    """Return whether an amendment that a mapping reads may have the reference that it replaces."""
    return not (client.format.unmapped or client.mapping(name).parts or client.is_cumulative(name))


def may_be_renamed(client: Client, name: str) -> bool:
    """Return whether a message that a mapping reads may reach the ledger under another reference."""
    return may_reuse_reference(client, name) or client.is_cumulative(name)
