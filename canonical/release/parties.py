"""The release check of an instruction's receiver, account, settlement parties and conditions."""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from canonical.chain_comparison import flatten_side
from canonical.conditions import list_codes
from canonical.depositories import is_same_depository
from canonical.message import Role
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.settlement.annotations import CAPACITIES, Annotation, AnnotationKind, StatedAnnotation
from canonical.settlement.approved_details import list_stated_values
from canonical.settlement.disclosed_ssis import DisclosedSsi
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.participants import find_custodian, is_among, is_bic, list_details
from canonical.trade import SettlementSide

_BIC_OF_BANK: Final = 8  # characters before the branch code
UNDISCLOSED: Final = build_finding("record", Supplier.BOTH, variant="undisclosed")


class Recipient(NamedTuple):
    """A custodian's client file. bic: its setting, if any.

    needs_bic: its mappings take the receiver from the instruction. knows_account: they give the account.
    is_fixed: they write `bic` as a constant, so another agent in the details is its local agent.
    """

    name: str
    bic: str | None = None
    needs_bic: bool = True
    knows_account: bool = False
    is_fixed: bool = False

    def differs_from(self, agent: str | None) -> bool:
        """Return whether an agent's BIC is that of another bank than this custodian."""
        return (
            bool(agent and self.bic and agent[:_BIC_OF_BANK] != self.bic[:_BIC_OF_BANK]) and not self.is_fixed
        )


def check_receiver(
    instruction: SettlementInstruction, recipient: Recipient, *, has_ssis: bool
) -> Iterator[Finding]:
    """Check that an instruction goes to its owner's custodian, on the fund's account.

    At most one finding is yielded.
    has_ssis: the owner keeps SSIs, so a fund without any details was overlooked.
    """
    owner, own = Supplier(instruction.role.value), instruction.own
    stated = find_stated_custodian(instruction)

    # The details name one bank, and the client file is another's, which does not keep that account.
    if stated and recipient.bic and recipient.differs_from(stated):
        yield build_finding("other_custodian", owner, stated=stated, bic=recipient.bic)
        return

    # The message must name its receiver, but neither the details nor the client file have its BIC.
    has_receiver = bool(stated or recipient.bic)
    if recipient.needs_bic and not has_receiver:
        if own is not None and (own.agent or own.participant):
            # The firm has named an agent, if only by number or as itself. The operator can add the BIC.
            yield build_finding("no_receiver", Supplier.OPERATOR, client=recipient.name)
        else:
            # Only the firm can say who keeps the fund's securities.
            yield build_finding("no_ssi", owner)
        return

    if own is None:
        # The custodian's mapping supplies the account, so the fund needs no details.
        if recipient.knows_account:
            return
        # The custodian would not know which account to settle on. A firm without any SSIs passes only if its
        # custodian's file has no BIC, so that the mapping alone addresses the message.
        if has_ssis or recipient.bic:
            yield build_finding("no_ssi", owner)
        return

    # The fund's code would stand in for the account, and may be another client's number at that bank.
    if own.account is None and recipient.bic and not recipient.knows_account:
        yield build_finding("no_ssi", owner)
        return

    # A chain has accounts at several banks, and the instruction must not settle on the wrong one.
    if own.chain is not None:
        yield from _check_own_chain(instruction, flatten_side(own), recipient)


def _check_own_chain(
    instruction: SettlementInstruction, chain: dict[str, str], recipient: Recipient
) -> Iterator[Finding]:
    """Check that a chain leaves no doubt about the bank that keeps the owner's account.

    chain: its parties and accounts by name. "owner" is the last party, and "account" is that party's.
    """
    owner, owner_bic = Supplier(instruction.role.value), instruction.owner.bic

    if custodian := chain.get("custodian"):
        if is_among(custodian, (owner_bic,)):
            # The firm names itself as the custodian, which leaves open which bank is to be instructed.
            yield build_finding("unread_party", owner, field="custodian", value=custodian)
        elif "account" not in chain:
            # Any other account in the chain is a bank's, and not the fund's at its custodian.
            yield build_finding("no_ssi", owner)
        return

    # Without a custodian, the agent keeps the account. That is beyond doubt unless the chain ends at a BIC
    # other than the firm's own, which may be the custodian in the owner's place.
    last_party = chain.get("owner", "")
    if not is_bic(last_party) or is_among(last_party, (owner_bic,)):
        return

    # An investor's chain may end at its custodian, and only a BIC in the client file could tell. A broker's
    # is not held for this.
    if recipient.bic is None:
        if instruction.role is Role.INVESTOR:
            yield build_finding("no_receiver", Supplier.OPERATOR, client=recipient.name)
        return

    # If the chain ends at the custodian, behind another agent, it has the custodian's omnibus account there.
    ends_at_custodian = last_party[:_BIC_OF_BANK] == recipient.bic[:_BIC_OF_BANK]
    is_also_agent = is_among(last_party, (chain.get("agent"),))
    if ends_at_custodian and not is_also_agent:
        yield build_finding("no_ssi", owner)


def find_stated_custodian(instruction: SettlementInstruction) -> str | None:
    """Return the BIC of the owner's custodian, unless that is the owner itself."""
    agent = find_custodian(instruction.own)
    return agent if agent and is_bic(agent) and not is_among(agent, (instruction.owner.bic,)) else None


def check_counterparty(
    instruction: SettlementInstruction, stated: SettlementSide | None, disclosed: DisclosedSsi | None
) -> Iterator[Finding]:
    """Check that an instruction has only such details of its counterparty as were stated or disclosed.

    stated: in the trade's messages. disclosed: the counterparty's latest SSI for the fund, from the ledger.
    """
    proven = [*list_details(stated), *list_details(disclosed.side if disclosed else None)]
    if not all(is_among(value, proven) for value in list_stated_values(instruction.other)):
        yield UNDISCLOSED


def check_annotations(
    instruction: SettlementInstruction, annotations: Sequence[StatedAnnotation]
) -> Iterator[Finding]:
    """Check that an instruction lacks no settlement party or condition that either side has stated.

    Each annotation gives one finding at most, by the first case that fits.
    """
    owner = Supplier(instruction.role.value)
    has_account = bool(instruction.own and instruction.own.account)

    for author, annotation in annotations:
        # The sender adds its capacities to the instruction itself, so they are not lost.
        if annotation.field in CAPACITIES:
            continue
        if _carries(instruction, annotation):
            continue

        supplier = Supplier(author.value)
        is_about_owner = annotation.side is instruction.role
        is_from_owner = author is instruction.role
        stated = {"field": annotation.field.rpartition("/")[2], "value": annotation.value}
        match annotation.kind:
            # A condition such as "no partial settlement" binds both sides, whoever has stated it.
            case AnnotationKind.CONDITION:
                yield build_finding("condition", supplier, **stated)

            # A condition such as "do not instruct" binds one firm's instruction. Only that firm can set it.
            case AnnotationKind.OWN_CONDITION if is_about_owner and is_from_owner:
                yield build_finding("own_condition", supplier, **stated)

            # Without the counterparty's whole chain, the instruction may not match at the depository.
            case AnnotationKind.CUSTODIAN | AnnotationKind.CHAIN if not is_about_owner:
                yield build_finding("chain", owner, **stated)

            # The owner's custodian is known, but not the fund's account there.
            case AnnotationKind.CUSTODIAN if not has_account:
                yield build_finding("no_ssi", owner)

            # Without a stated party, account or place, the trade may not settle where the firm means it to.
            case AnnotationKind.CUSTODIAN | AnnotationKind.DETAIL if _lacks(instruction, annotation):
                yield build_finding("unread_party", supplier, **stated)

            # Annotations that had no room, or that this release cannot read, could be any of the above.
            case AnnotationKind.OVERFLOW:
                yield build_finding("unread_details", supplier)

            # The rest holds nothing here. The owner's further parties, say, are for the counterparty.
            case _:
                pass


def _carries(instruction: SettlementInstruction, stated: Annotation) -> bool:
    """Return whether an instruction has a stated condition, or a further party of its counterparty."""
    if stated.kind is AnnotationKind.CHAIN:
        other = instruction.other
        return other is not None and other.chain is not None and is_among(stated.value, list_details(other))
    codes = list_codes(instruction.conditions, stated.field)
    return stated.value in codes or codes == ("NPAR",)  # stricter than any threshold


def _lacks(instruction: SettlementInstruction, stated: Annotation) -> bool:
    """Return whether an instruction lacks a stated party, account or place.

    Before matching/3 it has nothing about the counterparty, whose details the custodian then supplies.
    """
    own, other = [*list_details(instruction.own), instruction.own_account], list_details(instruction.other)
    if stated.side is instruction.role:
        return not is_among(stated.value, own)
    if stated.side is not None:
        return bool(other) and not is_among(stated.value, other)
    places = list(filter(None, (instruction.place, instruction.own_place)))
    if not places or any(is_same_depository(stated.value, place) for place in places):
        return False
    return not is_among(stated.value, (*(place[4:6] for place in places), *own, *other))
