"""Annotations: what a message states about settlement, where its matching version has no field for it.

Messages travel on the ledger to nodes of earlier releases, which reject unknown fields. An annotation is
therefore a line at the end of a message's remarks, which no matching version compares:

    YKJO/["condition","partial_settlement","NPAR",null,["F1"]]

So every provider of both sides reads the same annotations, also after a restore or a takeover.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple, TypeAlias, TypeVar

from pydantic import TypeAdapter, ValidationError

from canonical.base import Term
from canonical.chain_comparison import flatten_side
from canonical.identifiers import REMARK_CHARACTERS_MAX, FundAccount, Reference
from canonical.message import (
    Affirmation,
    AllocationResponse,
    BaseMessage,
    BlockResponse,
    ChangeResponse,
    ExecutionNotice,
    Message,
    Role,
)
from canonical.settlement.participants import build_side
from canonical.trade import Allocation, FundFigures, Settlement, SettlementSide


class AnnotationKind(Term):
    """The meaning of an annotation for the two sides' instructions."""

    CONDITION = "condition"  # binds both instructions, such as "no partial settlement"
    OWN_CONDITION = "own_condition"  # binds the instruction of `side`, such as "do not instruct"
    DETAIL = "detail"  # a party, account or place that no rule has read: instructions must have it anyway
    CHAIN = "chain"  # a further party or account of `side`, which its counterparty's instruction needs
    CUSTODIAN = "custodian"  # the custodian of `side`, whose `agent` is that custodian's local agent
    SSI = "ssi"  # a field of the author's SSI, in an execution notice or an answer
    SHORT_SALE = "short_sale"  # for copies: "short" or "short_exempt"
    UNAPPROVED = "unapproved"  # the details of `side` contradict its SSI; the value is their digest
    OVERFLOW = "overflow"  # annotations that have no room, or cannot be read


class Annotation(NamedTuple):
    """One stated value. field: its name. side: whose it is. funds: their codes; all if empty."""

    kind: AnnotationKind
    field: Reference
    value: Reference
    side: Role | None = None
    funds: tuple[str, ...] = ()


class StatedAnnotation(NamedTuple):
    """An annotation with the side whose message has it."""

    author: Role
    annotation: Annotation


Answering: TypeAlias = Affirmation | AllocationResponse | BlockResponse | ChangeResponse
"""The messages by which a party adopts funds without stating them. They can carry its SSIs."""
VALUE_CHARACTERS_MAX: Final = 64
CAPACITIES: Final = ("settlement_capacity", "tax_capacity")
"""Own conditions that no matching version has a field for. The sender adds them to its instruction."""
COUNTERPARTY_PLACE: Final = "counterparty_place"
"""The field of the annotation that keeps a stated place, where the SSI's linked one has replaced it."""
_PREFIX: Final = "YKJO/"
_LINE: Final = TypeAdapter(Annotation)
_OVERFLOW: Final = Annotation(AnnotationKind.OVERFLOW, "remarks", "-")
_OF_PARTIES: Final = (
    AnnotationKind.DETAIL,
    AnnotationKind.CHAIN,
    AnnotationKind.CUSTODIAN,
    AnnotationKind.UNAPPROVED,
)
_Message = TypeVar("_Message", bound=BaseMessage)


def annotate(message: _Message, annotations: Iterable[Annotation]) -> _Message:
    """Replace a message's annotations. Its own remarks are cut short if there is no room for both."""
    lines = "\n".join(map(_format_line, _merge_funds(message, annotations)))
    # An instruction must not leave with only some of its conditions. The overflow line holds it instead.
    if len(lines) >= REMARK_CHARACTERS_MAX:
        lines = _format_line(_OVERFLOW)

    remarks = without_annotations(message).remarks or ""
    if not lines:
        return message.model_copy(update={"remarks": remarks[:REMARK_CHARACTERS_MAX] or None})

    # Annotations decide how the trade settles, so the free text gives way to them and their line break.
    remarks = remarks[: REMARK_CHARACTERS_MAX - len(lines) - 1]
    return message.model_copy(update={"remarks": f"{remarks}\n{lines}" if remarks else lines})


def _merge_funds(message: BaseMessage, annotations: Iterable[Annotation]) -> Iterator[Annotation]:
    """Merge the annotations that differ only in their funds, since the remarks have little room."""
    all_funds = dict.fromkeys(part.account.code for part in list_parts(message))
    funds_of: dict[Annotation, dict[str, None]] = {}
    for one in annotations:
        funds = funds_of.setdefault(one._replace(funds=()), {})
        funds.update(dict.fromkeys(one.funds or all_funds))

    for annotation, funds in funds_of.items():
        # An annotation that names no fund concerns them all.
        if funds == all_funds:
            yield annotation
        else:
            yield annotation._replace(funds=tuple(funds))


def _format_line(annotation: Annotation) -> str:
    return _PREFIX + _LINE.dump_json(annotation).decode()


def read_annotations(message: BaseMessage, account: FundAccount | None = None) -> Iterator[Annotation]:
    """Yield a message's annotations, or only those that concern one fund."""
    for line in message.remarks.split("\n") if message.remarks else ():
        if line.startswith(_PREFIX):
            try:
                found = _LINE.validate_json(line.removeprefix(_PREFIX))
            except ValidationError:  # of a later release
                found = _OVERFLOW
            if account is None or not found.funds or account.code in found.funds:
                yield found


def without_annotations(message: _Message) -> _Message:
    """Return a message with only the remarks that its author wrote."""
    if not message.remarks or _PREFIX not in message.remarks:
        return message
    lines = (line for line in message.remarks.split("\n") if not line.startswith(_PREFIX))
    return message.model_copy(update={"remarks": "\n".join(lines) or None})


def list_parts(message: BaseMessage) -> Sequence[Allocation | FundFigures]:
    """Return a message's allocations or fund figures."""
    return getattr(message, "allocations", ()) or getattr(message, "funds", ())


def list_settlements(message: BaseMessage) -> list[Settlement | None]:
    """List the settlement details of a message's funds, or those of a notice."""
    if isinstance(message, ExecutionNotice):
        return [message.settlement]
    return [one.settlement for one in list_parts(message)]


def with_settlements(message: _Message, settlements: Sequence[Settlement | None]) -> _Message:
    """Replace the details that `list_settlements` lists."""
    if settlements == list_settlements(message):
        return message
    if not (parts := list_parts(message)):
        return message.model_copy(update={"settlement": settlements[0]})
    pairs = zip(parts, settlements, strict=True)
    name = "funds" if isinstance(parts[0], FundFigures) else "allocations"
    return message.model_copy(update={name: tuple(a.model_copy(update={"settlement": b}) for a, b in pairs)})


def list_in_force(
    earlier: Sequence[Message], current: Sequence[Message], account: FundAccount
) -> list[Message]:
    """List the messages whose conditions apply to a fund: an affirmation or a consent does not end them."""
    messages = [one for one in (*earlier, *current) if _concerns(one, account)]
    replaced = {(one.author, one.replaces) for one in messages if one.replaces != one.reference}
    latest = {(one.kind, getattr(one, "block", None) is None): one for one in messages}
    return [*(one for one in latest.values() if (one.author, one.reference) not in replaced), *current]


def find_annotations(
    earlier: Sequence[Message], current: Sequence[Message], account: FundAccount
) -> tuple[StatedAnnotation, ...]:
    """Return the annotations in force for a fund, each once, from notices and messages that state the fund.

    earlier: the trade's messages before the current ones.
    """
    # Annotations are lines of the remarks, and most trades have none.
    if not any(one.remarks for one in (*earlier, *current)):
        return ()
    messages = [one for one in (*earlier, *current) if _concerns(one, account)]
    in_force = list_in_force(earlier, current, account)
    party_sources = _find_party_sources(messages, account)

    found = []
    for message in messages:
        author = message.author
        if author is None:
            continue
        for annotation in read_annotations(message, account):
            if message in in_force:
                # An annotation outlasts an affirmation or a consent, which do not repeat it. It ends when its
                # author corrects the message.
                found.append(StatedAnnotation(author, annotation))
            elif annotation.kind in _OF_PARTIES and party_sources.get((author, annotation.side)) is message:
                # A correction that leaves out a side's parties keeps them. Without their annotations, the
                # instruction would name only a part of the chain.
                found.append(StatedAnnotation(author, annotation))
    return tuple(dict.fromkeys(found))


def _find_party_sources(
    messages: Sequence[Message], account: FundAccount
) -> dict[tuple[Role | None, Role | None], Message]:
    """Find the latest message in which an author states a side's parties for a fund, by author and side."""
    latest: dict[tuple[Role | None, Role | None], Message] = {}
    for message in messages:
        for part in list_parts(message):
            if part.account != account:
                continue
            for side in Role:
                if getattr(part.settlement, side.value, None):
                    latest[message.author, side] = message
    return latest


def _concerns(message: Message, account: FundAccount) -> bool:
    return isinstance(message, ExecutionNotice) or any(one.account == account for one in list_parts(message))


def with_custodians(details: Settlement, message: Message, account: FundAccount) -> Settlement:
    """Put the custodians that a message names in the place of their local agents."""
    for one in read_annotations(message, account):
        if one.kind is AnnotationKind.CUSTODIAN and one.side is not None:
            side = getattr(details, one.side.value) or SettlementSide()
            details = details.model_copy(
                update={one.side.value: side.model_copy(update={"agent": one.value})}
            )
    return details


def read_notice_ssi(messages: Iterable[Message]) -> Settlement | None:
    """Return the broker's place and details from the latest execution notice that has an SSI; else None."""
    notices = [one for one in messages if isinstance(one, ExecutionNotice)]
    for notice in reversed(notices):
        # Only the broker's own side is taken: a notice must not choose the asset manager's account.
        stated = notice.settlement
        if stated is not None and stated.broker is not None:
            return Settlement(place=stated.place, broker=stated.broker)

        # Under a matching version whose notices have no such field, the SSI travels as annotations.
        ssi = {one.field: one.value for one in read_annotations(notice) if one.kind is AnnotationKind.SSI}
        if ssi:
            return Settlement(place=ssi.get("place"), broker=build_side(ssi))
    return None


def read_answered_ssi(message: Message, account: FundAccount, role: Role) -> SettlementSide | None:
    """Return a side's SSI for a fund, as its answer states it."""
    named = _read_answered(message, account, role)
    try:
        return build_side(named) if named else None
    except ValidationError:  # the instruction is held for the missing agent
        return None


def read_answered_place(message: Message, account: FundAccount, role: Role) -> str | None:
    """Return the place of the SSI that a side's answer states. Release 0.7.0 states none."""
    return _read_answered(message, account, role).get("place")


def _read_answered(message: Message, account: FundAccount, role: Role) -> dict[str, str]:
    """Return the fields of a side's SSI in an answer. A fund's own value prevails."""
    stated = sorted(read_annotations(message, account), key=lambda one: bool(one.funds))
    return {one.field: one.value for one in stated if one.kind is AnnotationKind.SSI and one.side is role}


def list_own_details(message: Message) -> Iterator[Annotation]:
    """Yield the parties and accounts that a message states for its author, as annotations."""
    for part in list_parts(message):
        own = getattr(
            with_custodians(part.settlement or Settlement(), message, part.account), message.author or ""
        )
        for name, value in flatten_side(own).items() if own else ():
            if name not in ("participant", "account_name", "cash_agent", "cash_account"):
                yield Annotation(AnnotationKind.DETAIL, name, value, message.author, (part.account.code,))
