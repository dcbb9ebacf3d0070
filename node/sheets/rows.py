"""The rows of a list that is ready to be sent, as the node will read them."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

from pydantic import TypeAdapter

from adapters.format import Decoded, Fields
from adapters.mapping.parts import gather
from adapters.mapping.read import LINE
from canonical.message import Cancellation, Message
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.clients.code_lookup import Directory
from node.clients.parsing import Parser, Ready, sources_in
from node.clients.staff import StaffClient, staff_client
from node.inbound.steps.restating import restated
from node.inbound.steps.standing_details import with_standing_details
from node.inspection.view import View
from node.replica.application import entries_archived
from node.sheets.mapping import ROWS
from node.sheets.meanings import SIDE
from node.sheets.sides import BY_SIGN
from node.store.store import each

_REFUSED: Final = "SELECT problems FROM refused WHERE reference = ? AND source = ? AND client = ? ORDER BY at"
_PROBLEMS: Final = TypeAdapter(tuple[Problem, ...])
_WANTED: Final = frozenset(("allocations", "funds", "reference", "broker", "investor", "terms", "block"))
_WHOLE: Final = "block.quantity"
_BOTH_SIDES: Final = Problem(
    field="row",
    path="terms.side",
    rule=Rule.OUT_OF_RANGE,
    text="some rows of this trade buy and some sell: add a column that says which",
)


class News(StrEnum):
    """What sending a trade does."""

    NEW = "new"
    SAME = "same"  # it was sent before, and is not sent again
    CHANGED = "changed"  # it replaces or cancels what was sent before
    WRONG = "wrong"  # it cannot be sent


@dataclass(frozen=True, slots=True)
class Cell:
    """text: as it stands in the list. value: what was understood; None where nothing was."""

    text: str = ""
    value: Any = None
    problems: tuple[Problem, ...] = ()


@dataclass(frozen=True, slots=True)
class Line:
    """A row. cells: by the columns' places. problems: that stand at none of them."""

    number: int
    cells: Mapping[str, Cell]
    problems: tuple[Problem, ...] = ()


@dataclass(frozen=True, slots=True)
class Trade:
    """The rows that are one trade. refused: why it was, when it was sent before.

    messages: what is sent; none where something is wrong, or nothing new.
    """

    news: News
    lines: tuple[Line, ...]
    reference: str = ""
    refused: tuple[Problem, ...] = ()
    messages: tuple[Message, ...] = ()

    @property
    def is_wrong(self) -> bool:
        """Whether it cannot be sent."""
        return self.news is News.WRONG


def trades_in(view: View, institution: str, raw: bytes) -> tuple[tuple[Trade, ...], tuple[Problem, ...]]:
    """The trades of a list; or why nothing of it can be read."""
    network = view.register.now
    contract = view.register.contracts.at(entries_archived(view.connection)).contract
    parser = Parser(Directory(network), contract=lambda: contract)
    client = staff_client(institution, network)
    trades: list[Trade] = []
    for decoded, source in sources_in(client, "", raw):
        if not decoded.fields:
            return (), decoded.problems
        trades.append(_trade(view, parser, client, decoded, source))
    return tuple(trades), ()


def _trade(view: View, parser: Parser, client: StaffClient, decoded: Decoded, source: str) -> Trade:
    name, parts = decoded.message, (decoded,)
    checked = parser.check(client, name, parts, source)
    [*items] = parser.item_of(client, name, parts, source, checked)
    news, messages = News.WRONG, tuple[Message, ...]()
    if not checked.problems and isinstance(items[0], Ready):
        meant = _settling_by_the_book(view, parser, client, items[0].submission)
        said = restated(view.connection, meant)
        first = meant.messages[0]
        is_new = said is meant and first.replaces is None and not isinstance(first, Cancellation)
        news = News.SAME if said is None else News.NEW if is_new else News.CHANGED
        messages = said.messages if said is not None else ()
    lines = tuple(_lines(decoded, _understood(client, decoded, source), _to_mend(checked.problems)))
    reference = checked.said.reference
    refused = [
        _PROBLEMS.validate_json(text)
        for (text,) in each(view.connection, _REFUSED, reference, source, client.name)
    ]
    return Trade(news, lines, reference, refused[-1] if refused else (), messages)


def _settling_by_the_book(view: View, parser: Parser, client: StaffClient, said: Submission) -> Submission:
    """As it is sent: what was sent before has the details of the book, too."""
    if not parser.all_fields_known:
        return said
    filled = with_standing_details(view.connection, said, client.institution.role)
    return filled if isinstance(filled, Submission) else said


def _to_mend(problems: Sequence[Problem]) -> tuple[Problem, ...]:
    """Without what is wrong only because a quantity is: that of the whole trade, or a side by its sign."""
    counted = [one for one in problems if one.path.endswith(".quantity")]
    is_wrong = any(one.path != _WHOLE for one in counted)
    told = (one for one in problems if not (is_wrong and one.path == _WHOLE and not one.value))
    return tuple(
        _BOTH_SIDES.model_copy(update={"line": one.line}) if _is_by_sign(one) else one
        for one in told
        if not (_is_by_sign(one) and counted)
    )


def _is_by_sign(problem: Problem) -> bool:
    """Whether it is about a side that the signs of all rows of a trade tell."""
    return problem.path == "terms.side" and problem.field.startswith(ROWS)


def _understood(client: StaffClient, decoded: Decoded, source: str) -> dict[tuple[int | None, str], Any]:
    """What was understood of each cell, by its line and column, and the side by the signs of all rows."""
    given = client.given(None, source)
    reading = gather(client.mapping(decoded.message), (decoded,), given, _WANTED, traced=True)
    places = reading.places or {}
    said = {(at.line, at.field): _value_at(reading.document, place) for place, at in places.items()}
    return said | {(decoded.line, BY_SIGN): _value_at(reading.document, SIDE)}


def _value_at(tree: Any, place: str) -> Any:
    for name in place.split("/"):
        tree = (
            tree[int(name)] if isinstance(tree, list) else tree.get(name) if isinstance(tree, dict) else None
        )
    return tree


def _lines(
    decoded: Decoded, understood: Mapping[tuple[int | None, str], Any], problems: Sequence[Problem]
) -> Iterator[Line]:
    rows = decoded.fields.get(ROWS)
    entries: list[Fields] = rows if isinstance(rows, list) else [decoded.fields]
    told: dict[int, list[Problem]] = defaultdict(list)
    numbers = {int(str(entry[LINE])) for entry in entries}
    for problem in problems:
        told[problem.line if problem.line in numbers else decoded.line or 0].append(problem)
    for entry in entries:
        number = int(str(entry[LINE]))
        texts = {place: text for place, text in entry.items() if isinstance(text, str) and place != LINE}
        own = told[number]
        cells = {
            place: Cell(text, understood.get((number, place)), tuple(p for p in own if p.field == place))
            for place, text in texts.items()
        }
        if (side := understood.get((number, BY_SIGN))) is not None:
            cells[BY_SIGN] = Cell(value=side)
        yield Line(number, cells, tuple(problem for problem in own if problem.field not in texts))
