"""Names a document's path as a person would head its column, so that the vocabulary of tables applies."""

import re
from collections import defaultdict
from collections.abc import Sequence
from typing import Final
from urllib.parse import unquote

from adapters.formats.delimited.column_names import (
    INFORMATIVE_FIGURES,
    OTHER_DATES,
    OTHER_FIGURES,
    PEOPLE,
    VAGUE_NAMES,
    expand_words,
    find_meaning,
    is_figure_name,
    is_named,
    split_words,
)
from adapters.formats.delimited.hints import (
    FigureHints,
    find_cancel_word,
    find_hints,
    find_status_word,
    is_status_name,
)
from node.pipeline.tables.columns.meanings import ACCOUNT, AMOUNTS, QUANTITY, REFERENCE
from node.pipeline.tables.documents.coded_lists import CHARGE_WORDS

_AMOUNT: Final = "value val amount content chargevalue chargeamount feevalue feeamount"
_OWN_VALUE: Final = f"{_AMOUNT} code id identifier text date bic lei number no"
"""Names that only mean the value of the element around them."""
_GENERIC: Final = f"{_OWN_VALUE} ref reference name description type key"
_QUALIFIERS: Final = frozenset(
    f"""{OTHER_FIGURES} {PEOPLE} underlying original previous prior old before parent related base contra
    counterparty broker custodian custody clearing agent ssi settlement reporting estimated position
    """.split()
)
"""Words in a path that may make its value something other than the trade's own."""
_CODED: Final = re.compile(r"(?P<list>.*)\[(?P<code>.*)]", re.DOTALL)
_PREFIX: Final = re.compile(r"[A-Z0-9]+[-_](?=.)")
_SIBLINGS_MIN: Final = 3


def label_paths(paths: Sequence[str], sampled: Sequence[str], funds: str) -> list[str]:
    """Return each path's label. It depends on no other path of the file. funds: the path of their list."""
    prefixes, found = _find_prefixes(sampled), list[str]()
    for path in paths:
        parent, slash, name = path.rpartition("/")
        found.append(_label_path(parent + slash + name.removeprefix(prefixes.get(parent, "")), funds))
    return found


def _find_prefixes(paths: Sequence[str]) -> dict[str, str]:
    """Find the prefix that all fields of an element share, as a copybook's do: TR-SIDE, TR-PRICE."""
    found = defaultdict[str, list[str]](list)
    for parent, _, name in (one.rpartition("/") for one in paths):
        if not name.startswith(("FILLER", "(")):
            found[parent].append(prefix[0] if (prefix := _PREFIX.match(name)) else "")
    return {
        parent: own[0] for parent, own in found.items() if len(set(own)) == 1 and len(own) >= _SIBLINGS_MIN
    }


def _label_path(path: str, funds: str) -> str:
    is_of_fund = bool(funds) and f"{path}/".startswith(f"{funds}/")
    steps = [
        unquote(one).lstrip("@") for one in path.removeprefix(funds if is_of_fund else "").split("/") if one
    ]
    if is_of_fund:
        entry = _singular(funds.rpartition("/")[2])
        return (
            f"{entry} {steps[0]}"
            if len(steps) == 1 and is_named(steps[0], _GENERIC) and not is_named(steps[0], "amount value")
            else _label_steps(steps or [entry])
        )
    label = _label_steps(steps or [path])
    meaning = find_meaning(label)
    # The number or date of a file is not that of its trades.
    if path.startswith("/") and is_named(
        label, VAGUE_NAMES, _GENERIC, "clientref senderref externalid uniqueid"
    ):
        return f"file {label}"
    # Beside a list of funds, a record's own quantity and account are those of the block.
    if funds and meaning in (QUANTITY, ACCOUNT):
        return (
            "block quantity"
            if meaning == QUANTITY and find_hints(label) == FigureHints()
            else f"block {label}"
        )
    return label


def _label_steps(steps: Sequence[str]) -> str:
    """Return the label of a path's names: the last one, with those before it that change its meaning."""
    *outer, label = map(_label_entry, steps)
    is_idle = is_named(label, INFORMATIVE_FIGURES, OTHER_DATES) or expand_words(label)[-1:] == ["by"]
    if is_idle and not any(map(names_change, outer)):
        return label
    while outer and (joined := _join(outer[-1], label)):
        outer, label = outer[:-1], joined
    # A charge's own security or type is not the trade's, and an entry's code may be a unit.
    is_amount = find_meaning(label) in AMOUNTS
    kept = (
        one
        for one, step in zip(outer, steps, strict=False)
        if _is_qualifier(one) or _CODED.fullmatch(step) or (_names_charge(one) and not is_amount)
    )
    return " ".join([*kept, label])


def names_change(name: str) -> bool:
    """Tell whether an element's name, such as TradeCancel or corrections, says that it is no new trade."""
    words = " ".join(one.removesuffix("s") for one in split_words(name))
    return bool(find_cancel_word(words) or find_status_word(words))


def _names_charge(name: str) -> bool:
    return not CHARGE_WORDS.isdisjoint(expand_words(name))


def _label_entry(step: str) -> str:
    """Name a coded entry by its code. In a list of fees, SEC is the SEC fee and no security."""
    if (found := _CODED.fullmatch(step)) is None:
        return step
    code, kind = found["code"], _singular(found["list"])
    is_charge = _names_charge(kind)
    if find_meaning(code) in AMOUNTS or (find_meaning(code) and not is_charge):
        return code
    return f"{code} fee" if is_charge and find_meaning(f"{code} fee") in AMOUNTS else f"{code} {kind}"


def _join(parent: str, name: str) -> str:
    """Return the label of a name within its parent; empty if the name speaks for itself."""
    if is_named(name, _AMOUNT) and (is_named(parent, _AMOUNT) or _names_charge(parent)):
        return parent
    for joined in (f"{_singular(parent)} {name}", f"{name} {_singular(parent)}"):
        if find_meaning(joined):  # such as Account/Id and Dates/Trade
            return joined
    # A parent such as Trade means its number only beside a name for one.
    if (
        is_named(name, _OWN_VALUE)
        and find_meaning(parent) not in ("", REFERENCE)
        and not _is_other_kind(parent, name)
    ):
        return parent
    if is_named(name, "code value") and is_status_name(parent):
        return parent
    is_of_figure = is_figure_name(parent) and find_meaning(parent) != ACCOUNT and not is_figure_name(name)
    return f"{parent} {name}" if is_named(name, _GENERIC) or is_of_figure else ""


def _is_other_kind(parent: str, name: str) -> bool:
    """Tell whether a value cannot be what its parent names, as a commission's code or a broker's date."""
    meaning = find_meaning(parent)
    if is_figure_name(parent) and meaning != ACCOUNT:
        return not is_named(name, _AMOUNT)
    return is_named(name, "amount") or (is_named(name, "date") and not meaning.endswith("date"))


def _is_qualifier(step: str) -> bool:
    has_unit = find_hints(" ".join(split_words(step))) != FigureHints()
    return has_unit or names_change(step) or not _QUALIFIERS.isdisjoint(expand_words(step))


def _singular(name: str) -> str:
    return re.sub(r"(?i)(?<=x)es$|(?<![su])s$", "", re.sub(r"ies$", "y", name))
