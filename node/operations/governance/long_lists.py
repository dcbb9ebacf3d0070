"""Split long lists of securities or funds into governance acts that each fit a ledger entry.

The split is deterministic, so that members who propose the same list vote for the same parts.
"""

import re
from collections.abc import Mapping
from typing import Any, Final, TypeVar

from node.consortium.network.act import ACT_BYTES_MAX, DeclareFunds, ListSecurities
from node.consortium.network.act_votes import LISTED_MAX
from node.consortium.setup.cards import SetupError
from node.core.base.toml_files import validate_model
from node.operations.governance.statements import act_size, check_act_size

FILE_MAX: Final = 20_000  # securities or funds

ListAct = TypeVar("ListAct", ListSecurities, DeclareFunds)


def build_list_act(model: type[ListAct], given: Mapping[str, Any], name: str, place: str = "") -> ListAct:
    """Validate the list `given[name]` as one act of any size. place: error prefix. Raises SetupError."""
    tables = given.get(name)
    if not isinstance(tables, list) or len(tables) <= LISTED_MAX:
        return validate_model(model, given, SetupError, place)
    if len(tables) > FILE_MAX:
        raise SetupError(
            f"{place}{name}: the file has {len(tables):,}, but at most {FILE_MAX:,} are allowed: split it"
        )
    made: list[ListAct] = []
    faults: dict[str, None] = {}  # errors outside the list repeat in each part
    for first in range(0, len(tables), LISTED_MAX):
        part = {**given, name: tables[first : first + LISTED_MAX]}
        try:
            made.append(validate_model(model, part, SetupError, place))
        except SetupError as error:
            faults |= dict.fromkeys(_renumbered(str(error), name, first).splitlines())
    if faults:
        raise SetupError("\n".join(faults))
    return made[0].model_copy(update={name: tuple(one for part in made for one in getattr(part, name))})


def _renumbered(text: str, name: str, first: int) -> str:
    """Shift the indexes in an error text from one part of a list to the whole list."""
    return re.sub(rf"\b{name}\[(\d+)\]", lambda found: f"{name}[{int(found[1]) + first}]", text)


def split_act(act: ListAct, place: str = "") -> tuple[ListAct, ...]:
    """Split a list act into acts that each fit a ledger entry, in the order of submission.

    Closed accounts go in the first part, since other funds may reuse their codes. Raises SetupError if a
    single item is too large.
    """
    name = "securities" if isinstance(act, ListSecurities) else "funds"
    entries = getattr(act, name)
    if len(entries) <= LISTED_MAX and act_size(act) <= ACT_BYTES_MAX:
        return (act,)
    if len(entries) <= 1:
        check_act_size(act, place)
    half = len(entries) // 2
    later: dict[str, Any] = {name: entries[half:]} | ({"closed": ()} if name == "funds" else {})
    halves: list[ListAct] = [act.model_copy(update={name: entries[:half]}), act.model_copy(update=later)]
    return tuple(part for each in halves for part in split_act(each, place))
