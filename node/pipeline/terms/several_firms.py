"""Reject a message that names two counterparty firms, since it would reach only the first."""

from collections.abc import Iterator

from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.converter import RuleOptions
from adapters.mapping.converters.converters import CONVERTERS
from canonical.guest_ids import is_guest_id
from canonical.identifiers import Party
from canonical.message import Role
from canonical.problems import Problem, Rule
from node.pipeline.terms.code_lookup import MasterDataIndex, try_validate
from node.pipeline.terms.counterparty_codes import FIRMS, OwnCodes

_OF_ONE_GROUP = 4  # leading BIC characters that identify a firm


def check_single_counterparty(document: Tree, directory: MasterDataIndex) -> Iterator[Problem]:
    """Yield a problem if a document's counterparty codes belong to two different firms."""
    codes = document.get(FIRMS, ())
    if codes and directory.network.sponsors:
        codes = (*_list_guest_codes(document, directory), *codes)
    if len(codes) <= 1:
        return
    first, *others = dict.fromkeys(codes)
    for code in others:
        if not _may_be_one(first, code, directory):
            text = f"{first} and {code} are different firms: send a separate message for each"
            yield Problem(field=FIRMS, value=code, rule=Rule.STRUCTURE, text=text)
            return


def _list_guest_codes(document: Tree, directory: MasterDataIndex) -> Iterator[str]:
    """Yield the code by which a sponsor names its guest: an LEI beside it must not be another firm's."""
    for role in Role:
        party = try_validate(Party, document.get(role.value))
        firm = directory.institution(party) if party else None
        if party and party.local and firm and is_guest_id(firm.lei) and firm.lei != directory.sender:
            yield party.local.code


def _may_be_one(one: str, other: str, directory: MasterDataIndex) -> bool:
    """Return whether two codes may name the same firm. A firm's BIC prefix is the same worldwide."""
    guests = OwnCodes(directory.sender, {}, directory.guest_codes)
    parties = [
        try_validate(Party, guests.resolve(CONVERTERS["party"].decode(code, RuleOptions(issuer="FIX"))))
        for code in (one, other)
    ]
    bics = [party.bic for party in parties if party is not None and party.bic is not None]
    known = [party and directory.institution(party) for party in parties]
    if all(known):
        return known[0] == known[1]
    return len(bics) <= 1 or bics[0][:_OF_ONE_GROUP] == bics[1][:_OF_ONE_GROUP]
