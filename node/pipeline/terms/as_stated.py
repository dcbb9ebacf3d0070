"""Note a sender's symbol, security code and preliminary commissions, and give them to the copies' mappings.

None of them is matched or instructed. So a value that cannot be passed on safely is left out, and never
rejects the message.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from decimal import Decimal
from typing import Any, Final

from pydantic import ValidationError

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.security_codes import OWN_CODE
from adapters.mapping.mapping import MappingResult
from canonical.amounts import total
from canonical.as_stated import AsStated, CommissionBasis, PreliminaryCommission
from canonical.contracts.facade import Stating
from canonical.identifiers import SecurityCode, SecurityScheme
from canonical.message import AllocationInstruction, InvestorCalculation, Message
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.trade_rules import select_trade_rules

_FIX_SCHEMES: Final = {"1": SecurityScheme.CUSIP, "2": SecurityScheme.SEDOL}
_FIX_BASES: Final = {"1": CommissionBasis.PER_UNIT, "2": CommissionBasis.RATE, "3": CommissionBasis.AMOUNT}
_TAGGED: Final = ("fix",)  # formats whose fields are read and written here


def note_as_stated(
    directory: MasterDataIndex,
    kind: str,
    parts: Sequence[NativeMessage],
    mapped: MappingResult,
    messages: Sequence[Message],
) -> tuple[Message, ...]:
    """Set `as_stated` in the resolved messages that were read from `parts`. kind: of their format."""
    tagged = [one.fields for one in parts] if kind in _TAGGED else []
    is_preliminary = not any(isinstance(one, InvestorCalculation) for one in messages)

    def note(message: Stating) -> Message:
        found = _read_names(
            directory, tagged[0] if tagged else {}, mapped.document.get(OWN_CODE, ""), message
        )
        if is_preliminary and isinstance(message, AllocationInstruction):
            commissions = tuple(read_commissions(tagged, message))
            if commissions and _may_show_amounts(directory, message):
                found["commissions"] = commissions
        stated = AsStated(**found) if found else None
        return message if stated == message.as_stated else message.model_copy(update={"as_stated": stated})

    return tuple(note(one) if isinstance(one, Stating) else one for one in messages)


def _read_names(directory: MasterDataIndex, fields: Tree, own_code: str, message: Stating) -> dict[str, Any]:
    """Return the symbol and code. The resolver has already rejected those that name another security."""
    instrument, found = message.terms.instrument, dict[str, Any]()
    if instrument.japan_code:  # it is the symbol in every copy, however the sender spelled it
        return found
    scheme, _, code = own_code.partition(" ")[2].partition(" ")
    symbol = {"symbol": _text(fields, "55"), "symbol_suffix": _text(fields, "65") or None}
    if not fields and scheme == SecurityScheme.TICKER:
        symbol = {"symbol": code}
    if symbol["symbol"] not in ("", "[N/A]"):
        with suppress(ValidationError):
            found |= AsStated.model_validate(symbol).model_dump(exclude_none=True)
    if _text(fields, "22") in _FIX_SCHEMES:
        scheme, code = _FIX_SCHEMES[_text(fields, "22")], _text(fields, "48")
    if scheme in _FIX_SCHEMES.values():
        isin = directory.securities.find_by_code(scheme, code, day=message.terms.trade_date)
        if isin == instrument.isin:  # an unknown code passes beside a known one
            with suppress(ValidationError):
                found["code"] = SecurityCode(scheme=SecurityScheme(scheme), code=code)
    return found


def read_commissions(
    parts: Sequence[Tree], message: AllocationInstruction
) -> Iterator[PreliminaryCommission]:
    """Yield the commissions of the accounts (78), which the allocations follow in order."""
    entries = [entry for part in parts for entry in _entries(part, "78")]
    if len(entries) != len(message.allocations):
        return
    for entry, one in zip(entries, message.allocations, strict=True):
        with suppress(ValueError, ArithmeticError):
            stated = _read_commission(entry) or (_read_commission(parts[0]) if len(entries) == 1 else None)
            if stated is not None and Decimal(_text(entry, "80")) == one.quantity:
                yield PreliminaryCommission(
                    account=one.account, quantity=one.quantity, price=one.price, **stated
                )


def _read_commission(level: Tree) -> dict[str, Any] | None:
    """Read 12 with its type and currency, or else the amounts of FIX 5.0's group."""
    if value := _text(level, "12"):
        basis, currency = _text(level, "13"), _text(level, "479") or None
        if basis and basis not in _FIX_BASES:
            return None
        return {"value": Decimal(value), "basis": _FIX_BASES.get(basis), "currency": currency}
    listed = _entries(level, "2653")
    if len(currencies := {_text(one, "2657") for one in listed}) != 1:
        return None
    amount = total(Decimal(_text(one, "2654")) for one in listed)
    return {"value": amount, "basis": CommissionBasis.AMOUNT, "currency": currencies.pop() or None}


def _may_show_amounts(directory: MasterDataIndex, message: Message) -> bool:
    """Return whether the broker may see amounts before stating its own: allocations are copied at once."""
    found = select_trade_rules(directory, message.model_dump(exclude_none=True))
    return not (found.unusable or found.rules.agreeing.speaks_first)


def with_stated_values(kind: str, tree: Tree) -> Tree:
    """Put a dumped message's `as_stated` where the mappings of its copy find it. kind: of the format.

    The symbol stays in `as_stated`. Beside a CUSIP or SEDOL, the ISIN becomes an alternative code.
    """
    if kind not in _TAGGED or (stated := tree.get("as_stated")) is None:
        return tree
    if "code" in stated:
        instrument = {**tree["terms"]["instrument"], "codes": [stated["code"]]}
        tree = {**tree, "terms": {**tree["terms"], "instrument": instrument}, "@isin": instrument["isin"]}
    if "commissions" in stated and "allocations" in tree:
        known = {_identify(one): {"@commission": one} for one in stated["commissions"]}
        tree = {**tree, "allocations": [one | known.get(_identify(one), {}) for one in tree["allocations"]]}
    return tree


def _identify(allocation: Tree) -> tuple[object, ...]:
    return allocation["account"]["code"], allocation["quantity"], allocation.get("price", {}).get("value")


def _entries(tree: Tree, tag: str) -> list[Tree]:
    found = tree.get(tag)
    return found if isinstance(found, list) else []


def _text(tree: Tree, tag: str) -> str:
    found = tree.get(tag)
    return found.strip() if isinstance(found, str) else ""


def without_as_stated(message: Message) -> Message:
    """Return a message without the values that are only for copies."""
    is_set = isinstance(message, Stating) and message.as_stated is not None
    return message.model_copy(update={"as_stated": None}) if is_set else message
