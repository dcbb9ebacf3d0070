"""Choose the copies that a new client gets, by what its sample answers, cites or has received."""

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from canonical.message import Kind, Role
from node.onboarding.mapping_tools.trial import MappingTrialMessage

_ANSWERED_BY: Final = {
    Kind.ALLOCATION_INSTRUCTION: Kind.ALLOCATION_RESPONSE,
    Kind.CONFIRMATION: Kind.AFFIRMATION,
}
_ALL_OR_NONE: Final = {  # where a copy is cancelled or affirmed by another type of message
    ("iso20022", Role.BROKER): {
        "investor_calculation": "setr.027",
        "affirmation": "setr.030",
        "cancellation": "setr.029",
    },
    ("iso20022", Role.INVESTOR): {"confirmation": "setr.027", "cancellation": "setr.029"},
}
_LINKED_TYPE: Final = re.compile(rb":13A::LINK//([0-9]{3})")
_FIX_ANSWERS: Final = {"J": "P", "AS": "AT", "AK": "AU", "8": "Q"}


def choose_swift_copies(
    form: str,
    role: Role,
    usual: Mapping[str, str],
    messages: Sequence[MappingTrialMessage],
    samples: Sequence[bytes],
) -> tuple[dict[str, str], list[str]]:
    """Return the [copies] of an MT or ISO 20022 client, and remarks. usual: those of the example's file."""
    kinds = {kind for one in messages for kind in one.kinds}
    # A firm needs the counterparty's funds if it answers them, or states no figures of its own.
    if role is Role.BROKER:
        needed, figures = Kind.ALLOCATION_INSTRUCTION, Kind.CONFIRMATION
    else:
        needed, figures = Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION
    is_needed = _ANSWERED_BY[needed] in kinds or figures not in kinds
    if together := _ALL_OR_NONE.get((form, role)):
        return _keep(together, together if is_needed else ())
    # An MT513 advises a block that still awaits its allocation.
    is_needed |= any(one.message == "MT513" for one in messages)
    cited = {f"MT{number.decode()}" for raw in samples for number in _LINKED_TYPE.findall(raw)}
    return _keep(
        usual, [kind for kind, name in usual.items() if name in cited or (is_needed and kind == needed)]
    )


def list_swift_copies(form: str, role: Role, usual: Mapping[str, str]) -> Mapping[str, str]:
    """Return all copies that an MT or ISO 20022 client can get. usual: those of the example's file."""
    return _ALL_OR_NONE.get((form, role), usual)


def choose_fix_copies(
    usual: Mapping[str, str], sent: Collection[str], received: Collection[str]
) -> tuple[dict[str, str], list[str]]:
    """Return the [copies] of a FIX client, and remarks. sent, received: the log's post-trade MsgTypes."""
    # A log of one direction does not show what the client can read.
    if not received:
        return dict(usual), []
    known = {*received, *(copy for copy, answer in _FIX_ANSWERS.items() if answer in sent)}
    return _keep(usual, [kind for kind, name in usual.items() if name.partition(".")[0] in known])


def _keep(usual: Mapping[str, str], wanted: Collection[str]) -> tuple[dict[str, str], list[str]]:
    others = ", ".join(f'{kind} = "{name}"' for kind, name in usual.items() if kind not in wanted)
    remark = f"the sample shows no use for these copies. If the firm wants one, add it to [copies]: {others}"
    return {kind: usual[kind] for kind in wanted}, [remark] if others else []
