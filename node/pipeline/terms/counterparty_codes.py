"""Replace the code by which a client names its counterparty, before the rules of their trade are selected."""

from collections.abc import Mapping, Sequence

from adapters.mapping.mapping import Completer
from adapters.mapping.paths import Tree
from canonical.message import Role
from canonical.problems import Problem
from node.consortium.setup.settings import name_party
from node.pipeline.funds.records import fold_code


def with_counterparty_codes(
    complete: Completer, role: Role, known: Mapping[str, str], addressee: str = ""
) -> Completer:
    """Extend a completer by a client's `counterparties`. A code beside another firm's BIC stays unknown.

    addressee: the code that counts if the message names no counterparty.
    """
    other = "investor" if role is Role.BROKER else "broker"

    def complete_named(document: Tree) -> Sequence[Problem]:
        own, party = document.get(role.value, {}), document.get(other, {})
        if find_firm(own, known) == own.get("lei"):
            del own["local"]
        if addressee and not party and addressee in known:
            document[other] = name_party(known[addressee])
        elif firm := find_firm(party, known):
            [field] = name_party(firm)
            if party.setdefault(field, firm).removesuffix("XXX") == firm.removesuffix("XXX"):
                del party["local"]
        return complete(document)

    return complete_named


def get_addressee(fields: Mapping[str, object]) -> str:
    """Return a FIX message's ClientID or DeliverToCompID, or else its TargetCompID."""
    return str(fields.get("109") or fields.get("128") or fields.get("56") or "")


def find_firm(party: Tree, known: Mapping[str, str]) -> str:
    """Return the LEI or BIC that a client's `counterparties` give a party's code, or ""."""
    code = party.get("local", {}).get("code", "")
    similar = (firm for own, firm in known.items() if code and fold_code(own) == fold_code(code))
    firms = {known[code]} if code and code in known else set(similar)
    return firms.pop() if len(firms) == 1 else ""
