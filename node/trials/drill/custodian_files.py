"""Checks of the settlement instructions that a custodian received, based only on its files."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

REFERENCE: Final = re.compile(rb":20C::SEME//(\w+)|<BizMsgIdr>(\w+)<")
CANCELLED_REFERENCE: Final = re.compile(rb":20C::PREV//(\w+)|<SctiesSttlmTxId>\s*<TxId>(\w+)<")
_TRADE: Final = re.compile(rb":20U::TRRF//(\w+)|<TradId>(\w+)<")
_NET: Final = re.compile(rb":19A::SETT//JPY(\d+),|<SttlmAmt>\s*<Amt Ccy=\"JPY\">(\d+)<")


def check_custodian_files(instructions: Sequence[bytes], due: Counter[int] | None) -> Iterator[str]:
    """Describe missing, duplicate and surplus instructions. due: net amounts of live trades, if known."""
    references = Counter(first_group(REFERENCE, raw) for raw in instructions)
    taken_back = Counter(
        first_group(CANCELLED_REFERENCE, raw) for raw in instructions if CANCELLED_REFERENCE.search(raw)
    )
    new = {first_group(REFERENCE, raw): raw for raw in instructions if not CANCELLED_REFERENCE.search(raw)}
    for name, times in references.items():
        if times > 1:
            yield f"{name}  arrived {times} times"
    # An instruction that a killed node may have sent is cancelled without another copy.
    for name, times in taken_back.items():
        if times > 1:
            yield f"{name} was cancelled {times} times, and instructed {int(name in new)} times"
    standing = [raw for name, raw in new.items() if name not in taken_back]
    for trade, times in Counter(first_group(_TRADE, raw) for raw in standing).items():
        if times > 1:
            yield f"{times} instructions are live for {trade}"
    if due is None:
        return
    nets = Counter(int(first_group(_NET, raw)) for raw in standing)
    for what, some in (("is not instructed", due - nets), ("is instructed but is not live", nets - due)):
        yield from (f"a trade of JPY {net} {what}" for net in some)


def first_group(pattern: re.Pattern[bytes], raw: bytes) -> str:
    """Return the first non-empty group that `pattern` captures in `raw`; "" if it does not match."""
    found = pattern.search(raw)
    return next(part for part in found.groups() if part).decode() if found is not None else ""
