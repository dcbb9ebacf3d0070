"""Read the codes by which a client names firms, before the rules of their trade are selected.

A client's own codes come first, in whichever field they stand and whatever their shape: LAKESIDE is a valid
BIC too. They are its `counterparties`, and then its firm's codes for its guests. Master data has the rest.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from adapters.mapping.base.paths import Tree
from adapters.mapping.mapping import Completer
from canonical.message import Role
from canonical.problems import Problem
from canonical.settlement.participants import is_among
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import name_party
from node.pipeline.funds.records import fold_code

FIRMS: Final = "@firms"  # every BIC and LEI given for the counterparty; set by mappings


class OwnCodes(NamedTuple):
    """A client's codes. firm: its LEI. counterparties: LEIs or BICs by code. guests: their folded codes."""

    firm: str
    counterparties: Mapping[str, str]
    guests: Collection[str] = ()

    def resolve(self, stated: Tree) -> Tree:
        """Return a mapped party as master data knows it. A code beside another firm's id stays unknown."""
        party = {**stated}
        for field, value in stated.items():
            code = str(value.get("code", "") if isinstance(value, dict) else value)
            if firm := find_firm(code, self.counterparties):
                others = {name: one for name, one in party.items() if name != field}
                [name] = name_party(firm)
                if others.get(name, firm).removesuffix("XXX") == firm.removesuffix("XXX"):
                    party = {name: firm} | others
            elif fold_code(code) in self.guests and "local" not in party and code != self.firm:
                # The trade date decides between a guest and its successor, so master data looks it up.
                party["local"] = {"code": party.pop(field), "issuer": self.firm}
        return party


def with_own_codes(
    complete: Completer, role: Role, codes: OwnCodes, *, addressee: str = "", cited: str = ""
) -> Completer:
    """Extend a completer by a client's own codes.

    addressee: the code that counts if the message names no counterparty. cited: the counterparty's LEI, if
    the node has taken it from an earlier message.
    """
    other, known = "investor" if role is Role.BROKER else "broker", codes.counterparties
    # The sender's own role holds the sender, so a counterparty with the same code is not meant there.
    own = codes._replace(counterparties={code: firm for code, firm in known.items() if firm == codes.firm})

    def complete_named(document: Tree) -> Sequence[Problem]:
        if role.value in document:
            document[role.value] = own.resolve(document[role.value])
        if not (party := document.get(other)):
            document |= {other: name_party(known[addressee])} if addressee and addressee in known else {}
        elif party != {"lei": cited}:
            document[other] = codes.resolve(party)
        if FIRMS in document:
            document[FIRMS] = [find_firm(code, known) or code for code in document[FIRMS]]
        return complete(document)

    return complete_named


def describe_shadowed_firms(known: Mapping[str, str], network: Network) -> Iterator[str]:
    """Yield a warning for each of a client's codes that is the BIC or LEI of another firm than it names."""
    for firm in network.institutions if known else ():
        ids = (firm.lei, firm.bic)
        for code in (
            code for code, named in known.items() if is_among(code, ids) and not is_among(named, ids)
        ):
            yield (
                f"[counterparties] reads {code} as {known[code]}, although it identifies {firm.name}."
                " Up to release 0.9.0 it named that firm: remove the entry if that is still meant"
            )


def get_addressee(fields: Mapping[str, object]) -> str:
    """Return a FIX message's ClientID or DeliverToCompID, or else its TargetCompID."""
    return str(fields.get("109") or fields.get("128") or fields.get("56") or "")


def find_firm(code: str, known: Mapping[str, str]) -> str:
    """Return the LEI or BIC that a client's `counterparties` give a code, or ""."""
    similar = (firm for own, firm in known.items() if code and fold_code(own) == fold_code(code))
    firms = {known[code]} if code and code in known else set(similar)
    return firms.pop() if len(firms) == 1 else ""
