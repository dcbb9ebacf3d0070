"""The desks of a story of three days, whose references may start at 1 each day."""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from datetime import date

from day_habits import DayHabits
from desk_messages import CANCEL, Draft, read_confirmation
from desk_truth import LARGE_FUND, Block
from simulated_desks import ROLES, Desk, Outgoing

DAYS = (date(2026, 11, 24), date(2026, 11, 25), date(2026, 11, 26))


class References:
    """The counters of both firms' systems. A habit that is "daily" restarts its counters each day."""

    def __init__(self, habits: DayHabits) -> None:
        self._habits, self.today = habits, DAYS[0]
        self._counts = Counter[tuple[str, date | None]]()

    def peek(self, habit: str, letters: str) -> str:
        """Return the next reference, without using it up. letters: tell a habit's counters apart."""
        return f"{self._habits.desks.tag}{letters}{self._counts[self._find_key(habit, letters)] + 1}"

    def take(self, habit: str, letters: str, in_use: Collection[str] = ()) -> str:
        """Return the next reference that is not in use."""
        reference = self.peek(habit, letters)
        self._counts[self._find_key(habit, letters)] += 1
        return self.take(habit, letters, in_use) if reference in in_use else reference

    def _find_key(self, habit: str, letters: str) -> tuple[str, date | None]:
        return letters, self.today if self._habits[habit] == "daily" else None


class DayDesk(Desk):
    """A desk that follows its own books, whatever the node answers. It only reads what it has to affirm."""

    def __init__(self, firm: str, habits: DayHabits, books: Mapping[int, Block], names: References) -> None:
        super().__init__(firm, habits.desks, books, "")
        self._day_habits, self._names = habits, names
        self._counter = f"{ROLES[firm]}-messages", ROLES[firm][0].upper()
        self._groups: dict[int, str] = {}
        self._kept = ""

    def affirm(self, block: Block) -> Iterator[Outgoing]:
        """Affirm the copies that have come since the last time, if they have this block's figures."""
        funds = {(block.isin, size, block.calculate(fund).net) for fund, size in block.funds.items()}
        copies, self._inbox = [*filter(None, map(read_confirmation, self._inbox))], []
        self._day = f"{self._date_of(block):%Y%m%d}"
        return (self._accept(one.reference, affirms=True) for one in copies if one[1:] in funds)

    def _state(self, booking: int, action: int, earlier: str, block: Block, fund: str | None) -> Outgoing:
        self._kept = earlier if self._kind == "CSV" and self._day_habits["amendment"] == "kept" else ""
        return super()._state(booking, action, earlier, block, fund)

    def _record_draft(self, kind: str, draft: Draft) -> Outgoing:
        habits, block, own = self._day_habits, draft.block, self._counter[1]
        if draft.action == CANCEL:
            block = replace(block, trade_date=self._date_of(block))
        funds = block.funds if habits["rows"] != "missing" and kind != "J42" else ()
        draft = replace(
            draft,
            block=block,
            order=draft.order * (habits["client-orders"] != "missing"),
            rows={fund: self._names.take("rows", f"R{own}") for fund in funds},
            block_id=self._names.take("iso-blocks", f"K{own}")
            if kind == "setr" and not draft.earlier
            else "",
        )
        message = super()._record_draft(kind, draft)
        cited = {"allocation": draft.allocation, "block": draft.block_id or draft.group * ("MT" in kind)}
        more = "".join(f", {name} {value}" for name, value in cited.items() if value)
        label = message.label if draft.order else message.label.replace(f", order {block.order}", "")
        return message._replace(label=f"{label}, dated {block.trade_date:%m-%d}{more}")

    def _date_of(self, block: Block) -> date:
        return self._names.today if self._day_habits["cancel-date"] == "sending" else block.trade_date

    def _record(self, raw: bytes, text: str) -> Outgoing:
        return Outgoing(self.client, raw, f"{self._kept or self._names.take(*self._counter)} {text}")

    def _name_next(self) -> str:
        return self._kept or self._names.peek(*self._counter)

    def _name_group(self, booking: int) -> str:
        if booking not in self._groups:
            self._groups[booking] = self._names.take("mt-blocks", f"G{self._counter[1]}")
        return self._groups[booking] if self._day_habits["mt-blocks"] != "missing" else ""


def spoil(message: Outgoing, mishap: str, cited: str) -> Outgoing:
    """Mistype the reference that a change cites, drop its side, or give it a fund that nobody has added."""
    is_table = message.client.endswith("csv")
    text = message.raw.decode(encoding := "cp932" if is_table else "utf-8")
    if mishap == "mistyped-reference":
        head, _, tail = text.rpartition(cited)
        text = f"{head}{cited[:-1]}X{tail}"
    elif mishap == "late-code":
        text = re.sub(rf"\b{LARGE_FUND}\b", "DX", text)
    elif is_table:
        text = re.sub(r"(?m),[^,\r\n]*(?=\r?$)", "", text)
    else:
        text = re.sub(r"\x0154=\d|<Sd>.*?</Sd>", "", text)
    raw = text.encode(encoding)
    return message._replace(raw=raw, label=f"{message.label} ({mishap})")
