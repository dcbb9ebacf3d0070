"""Checks of the settlement instructions that a custodian received, based only on its files."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

REFERENCE: Final = re.compile(rb":20C::SEME//(\w+)|<BizMsgIdr>(\w+)<")
TAKEN_BACK: Final = re.compile(rb":20C::PREV//(\w+)|<SctiesSttlmTxId>\s*<TxId>(\w+)<")
_TRADE: Final = re.compile(rb":20U::TRRF//(\w+)|<TradId>(\w+)<")
_NET: Final = re.compile(rb":19A::SETT//JPY(\d+),|<SttlmAmt>\s*<Amt Ccy=\"JPY\">(\d+)<")


def deviations(told: Sequence[bytes], due: Counter[int]) -> Iterator[str]:
    """Describe missing, duplicate and surplus instructions. due: net amounts of the trades that stand."""
    references = Counter(found_in(REFERENCE, raw) for raw in told)
    taken_back = Counter(found_in(TAKEN_BACK, raw) for raw in told if TAKEN_BACK.search(raw))
    new = {found_in(REFERENCE, raw): raw for raw in told if not TAKEN_BACK.search(raw)}
    for name, times in references.items():
        if times > 1:
            yield f"{name} came {times} times"
    for name, times in taken_back.items():
        if times > 1 or name not in new:
            yield f"{name} was taken back {times} times, and instructed {int(name in new)} times"
    standing = [raw for name, raw in new.items() if name not in taken_back]
    for trade, times in Counter(found_in(_TRADE, raw) for raw in standing).items():
        if times > 1:
            yield f"{times} instructions stand for {trade}"
    nets = Counter(int(found_in(_NET, raw)) for raw in standing)
    for what, some in (("is not instructed", due - nets), ("is instructed and does not stand", nets - due)):
        yield from (f"a trade of JPY {net} {what}" for net in some)


def found_in(pattern: re.Pattern[bytes], raw: bytes) -> str:
    """Return the first non-empty group that `pattern` captures in `raw`; "" if it does not match."""
    found = pattern.search(raw)
    return next(part for part in found.groups() if part).decode() if found is not None else ""
