"""Reads a custodian's settlement allegement, or its end, by a format's table of paths.

The standards define these messages, so no mapping is needed. A field that is read must be valid, and must
have one value. Otherwise the message is rejected with all such faults.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import date
from decimal import Decimal, InvalidOperation
from typing import Any, Final, NamedTuple

from pydantic import ValidationError

from adapters.bounded_problem import build_problem
from adapters.format import AllegementReading, NativeMessage
from adapters.messages import CodedText
from adapters.statement import MOVEMENTS, NO_REFERENCE
from canonical.problems import Problem, Rule
from canonical.settlement.allegement import AllegementFunction, SettlementAllegement
from canonical.settlement.instruction import Movement
from canonical.settlement.statement import ReportTime

_ENTRY: Final = re.compile(r"\[[0-9]+\]")
_UTI: Final = re.compile(r"[A-Z0-9]{18}[0-9]{2}[A-Z0-9]{1,32}")
_REQUIRED: Final = ("account", "security", "movement", "is_free", "quantity")
_REPEATABLE: Final = ("security", "uti")  # a message may give further codes
_CONVERTERS: Final[Mapping[str, Callable[[str], object]]] = {
    "movement": MOVEMENTS.__getitem__,
    "is_free": {"FREE": True, "APMT": False}.__getitem__,
    **dict.fromkeys(("quantity", "amount", "price", "percent"), Decimal),
    **dict.fromkeys(("trade_date", "settlement_date"), lambda text: date.fromisoformat(text[:10])),
}


class ChainPaths(NamedTuple):
    """The paths of one side's parties from its agent on, and of a party's BIC, number and its issuer."""

    parties: Sequence[str]
    bic: str
    participant: str
    issuer: str


def read_allegement(
    decoded: NativeMessage,
    function: AllegementFunction,
    paths: Mapping[str, Sequence[str]],
    chains: Mapping[Movement, ChainPaths],
    **known: object,
) -> AllegementReading:
    """Read the fields of a `SettlementAllegement`, each from the first of its paths that has a value.

    paths: the amount's `currency` has its own. chains: by the counterparty's movement. known: further fields.
    """
    reader = _FieldReader(decoded)
    fields = {name: value for name in paths if (value := reader.read(name, paths[name])) is not None}
    is_new = function is AllegementFunction.NEW
    required = ["reference", *(_REQUIRED if is_new else ())]
    required += ["amount"] if is_new and fields.get("is_free") is False else []
    for name in required:
        if name not in reader.places:
            reader.reject(paths[name][0], "", Rule.REQUIRED, "allegement_field_missing")
    if is_new and "movement" in fields:
        fields |= reader.read_chain(chains[fields["movement"]])
    currency = fields.pop("currency", None)
    if "amount" in fields:
        fields["amount"] = {"amount": fields["amount"], "currency": currency}

    reference = str(fields.get("reference", ""))
    if not reader.problems:
        try:
            allegement = SettlementAllegement.model_validate({"function": function, **fields, **known})
            return AllegementReading(allegement, (), reference)
        except ValidationError as error:
            for name in dict.fromkeys(str(one["loc"][0]) for one in error.errors()):
                place, text = reader.places.get(name, (name, ""))
                reader.reject(place, text, Rule.MALFORMED, "allegement_field_invalid")
    return AllegementReading(None, tuple(dict.fromkeys(reader.problems)), reference)


def format_preparation(prepared: ReportTime | None, *, is_duplicate: bool) -> str | None:
    """Format a message's time. That of a duplicate says nothing about when its original was true."""
    return prepared.format() if prepared is not None and not is_duplicate else None


def list_texts(tree: Any, path: str) -> list[str]:
    """List the different texts at a path, through all entries of its repeated parts."""
    texts = (one.get("#") if isinstance(one, dict) else one for one in _iter_values(tree, path.split("/")))
    return list(dict.fromkeys(one for one in texts if isinstance(one, str) and one))


def _iter_values(tree: Any, names: Sequence[str]) -> Iterator[Any]:
    if isinstance(tree, list):
        for entry in tree:
            yield from _iter_values(entry, names)
    elif not names:
        yield tree
    elif isinstance(tree, dict) and names[0] in tree:
        yield from _iter_values(tree[names[0]], names[1:])


class _FieldReader:
    """Reads one message's fields, and collects their faults. places: the path and text of each one."""

    def __init__(self, decoded: NativeMessage) -> None:
        self._decoded = decoded
        self._doubts = [(f"{_ENTRY.sub('', one.field)}/", one) for one in decoded.doubts]
        self.problems: list[Problem] = list(decoded.problems)
        self.places = dict[str, tuple[str, str]]()

    def read(self, name: str, paths: Sequence[str]) -> Any:
        """Return a field's value; None if it is absent or has a fault."""
        for path in paths:
            texts = [one for one in list_texts(self._decoded.fields, path) if one.upper() != NO_REFERENCE]
            texts = [one for one in texts if name != "uti" or _UTI.fullmatch(one)]
            doubts = [one for place, one in self._doubts if f"{path}/".startswith(place)]
            if not (texts or doubts):
                continue
            self.places[name] = path, next(iter(texts), "")
            if doubts:
                self.problems += doubts
            elif len(texts) > 1 and name not in _REPEATABLE:
                self.reject(path, texts[1], Rule.STRUCTURE, "allegement_field_twice")
            else:
                return self._convert(name, path, texts[0])
            break
        return None

    def _convert(self, name: str, path: str, text: str) -> Any:
        try:
            value = _CONVERTERS.get(name, str)(text)
        except (KeyError, ValueError, InvalidOperation):
            self.reject(path, text, Rule.MALFORMED, "allegement_field_invalid")
            return None
        return None if name in ("price", "percent") and not value else value  # zero stands for no price

    def read_chain(self, paths: ChainPaths) -> dict[str, Any]:
        """Read the BIC of each party of one side, and the number of its agent."""
        agent, *others = paths.parties
        stated = [agent, *(one for one in others if any(_iter_values(self._decoded.fields, one.split("/"))))]
        return {
            "chain": tuple(self.read("chain", [f"{one}/{paths.bic}"]) or "" for one in stated),
            "participant": self.read("participant", [f"{agent}/{paths.participant}"]),
            "issuer": self.read("issuer", [f"{agent}/{paths.issuer}"]),
        }

    def reject(self, path: str, text: str, rule: Rule, code: str) -> None:
        """Record a fault of the field at a path."""
        line = self._decoded.line
        self.problems.append(
            build_problem(field=path, value=text, rule=rule, text=CodedText(code), line=line)
        )
