"""Lists the places of a client's own layout that a mapping's field rules read, and what they leave out."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Final, NamedTuple

from adapters.document_layout import TEXT, Place
from adapters.mapping.base.paths import Found, Path, Tree, find, parse_path
from adapters.mapping.reader.read import LINE
from adapters.mapping.rules.rules import HERE, PARENT, FieldRule, GroupRule, MappingFile, RuleLevel

_ROWS: Final = "rows"
_FUND_LISTS: Final = ("allocations", "funds")


class UnreadPart(NamedTuple):
    """An object, element or row, with only its unread content.

    place: the names from the document's root. path: as a problem names it, with a slash at its end.
    """

    place: Place
    path: str
    fields: Tree
    line: int | None = None

    @property
    def name(self) -> str:
        """The part's own name; empty for a document or message."""
        return self.place[-1] if self.path else ""

    @property
    def texts(self) -> dict[str, str]:
        """The part's own values, by name."""
        return {name: value for name, value in self.fields.items() if isinstance(value, str)}


class RuleCoverage:
    """The places that a mapping reads or ignores. place: that of its messages in a document."""

    def __init__(self, mapping: MappingFile, place: Place, *, has_rows: bool) -> None:
        self.mapping, self.place = mapping, place
        self._has_rows = has_rows
        self._reads = list(_list_reads(mapping, ()))
        # A remark is only passed on: it cannot cancel anything.
        paths = [one.path for one in self._reads if one.target != ("remarks",)]
        tested = [*mapping.currency.at, *(at for says in mapping.says for at in says.when)]
        self._read = {self._resolve(one) for one in (*paths, *map(parse_path, tested))}
        ignores = (at.removeprefix(f"{_ROWS}/") for at in mapping.ignores)
        self._ignored = [tuple(step.name for step in parse_path(at) if step.name != PARENT) for at in ignores]
        self._accounts = [
            one for one in self._reads if one.target in [(name, "account", "code") for name in _FUND_LISTS]
        ]
        self.account_names = {one.path[-1].name for one in self._accounts}
        self.quantity_names = self._list_names("quantity")
        self.reference_names = self._list_names("reference", "replaces", "cancels")
        self.term_names = self._list_names("side", "price")
        self.trade_places = {place} | {self._resolve(one.path)[:-1] for one in self._accounts}
        # The canonical names that get a value from the message, and not from the node, as "@sender" does.
        stated = (one for one in self._reads if not one.path[0].name.startswith("@"))
        self.targets = {name for one in stated for name in one.target}
        self.targets |= {"currency"} if mapping.currency.at else set()
        self._list_unread = lru_cache(maxsize=256)(self._select_unread)

    def build_part(self, place: Place, path: str, fields: Tree, line: int | None = None) -> UnreadPart:
        """Reduce a part to its unread content."""
        unread = {name: fields[name] for name in self._list_unread(place, tuple(fields)) if fields[name]}
        return UnreadPart(place, path, unread, line)

    def iter_children(self, part: UnreadPart) -> Iterator[UnreadPart]:
        """Yield the parts directly in a part. A row has its message's place: they share their fields."""
        for name, value in part.fields.items():
            if isinstance(value, dict):
                yield self.build_part((*part.place, name), f"{part.path}{name}/", value, part.line)
            elif isinstance(value, list) and self._has_rows:
                yield from (self.build_part((), "", row, int(row[LINE])) for row in value)
            elif isinstance(value, list):
                for number, entry in enumerate(value, start=1):
                    yield self.build_part(
                        (*part.place, name), f"{part.path}{name}[{number}]/", entry, part.line
                    )

    def iter_parts(self, part: UnreadPart) -> Iterator[UnreadPart]:
        """Yield a part and all parts in it, if they have unread content."""
        if part.fields:
            yield part
            for child in self.iter_children(part):
                yield from self.iter_parts(child)

    def read_accounts(self, message: Tree) -> dict[str, str]:
        """Return the funds that the rules read, by path: one from each entry of a rule's group."""
        read: dict[str, str] = {}
        for one in self._accounts:
            first: dict[Place, Found] = {}
            for path, account in find(message, one.path):
                first.setdefault(tuple(path.split("/")[: one.depth]), (path, str(account)))
            read.update(first.values())
        return read

    def find_further_accounts(self, message: Tree) -> dict[str, str]:
        """Return the funds, by path, that repeat an element of which the rules read fewer."""
        stated = {
            path: account
            for one in self._accounts
            if one.may_skip and not self._is_ignored(self._resolve(one.path))
            for path, account in find(message, tuple(replace(step, index=None) for step in one.path))
            if account
        }
        read = self.read_accounts(message) if stated else {}
        return {path: str(account) for path, account in stated.items() if path not in read}

    def read_values(self, message: Tree, target: str) -> set[str]:
        """Return the texts that the rules read into a field such as the reference."""
        rules = (one for one in self.mapping.field if one.reads and one.to[0] == target)
        found = (one.look_up(message) for one in rules if all(each.holds(message) for each in one.conditions))
        return {one for one in found if isinstance(one, str)}

    def _list_names(self, *targets: str) -> set[str]:
        return {one.path[-1].name for one in self._reads if one.target[-1] in targets}

    def _select_unread(self, place: Place, names: Iterable[str]) -> list[str]:
        places = ((*place, name) for name in names if name not in (PARENT, LINE))
        return [one[-1] for one in places if one not in self._read and not self._is_ignored(one)]

    def _is_ignored(self, place: Place) -> bool:
        return any(place[at : at + len(one)] == one for one in self._ignored for at in range(len(place)))

    def _resolve(self, path: Path) -> Place:
        """Convert a path from the message to the names from the document's root."""
        place = self.place
        for step in path[1:] if self._has_rows and path[0].name == _ROWS else path:
            place = place[:-1] if step.name == PARENT else (*place, step.name)
        return place


@dataclass(frozen=True, slots=True)
class _Read:
    """A path from the message that a rule reads. depth: how many of its steps are those of groups.

    target: the names of its canonical path.
    """

    path: Path
    depth: int
    target: Place

    @property
    def may_skip(self) -> bool:
        """Whether the path can cross a list without reading each entry."""
        return len(self.path) > self.depth + 1 or any(step.index is not None for step in self.path)


def _list_reads(level: RuleLevel, groups: tuple[GroupRule, ...]) -> Iterator[_Read]:
    for rule in level.field:
        if rule.reads and not rule.passing:
            yield from _list_rule_reads(rule, groups)
    for group in level.group:
        if group.reads:
            yield from _list_reads(group, (*groups, group))


def _list_rule_reads(rule: FieldRule, groups: tuple[GroupRule, ...]) -> Iterator[_Read]:
    target = tuple(
        step.name for path in (*(one.to_path for one in groups), rule.to_paths[0]) for step in path
    )
    for at in rule.at:
        path, holders = parse_path(TEXT if at == HERE else at), groups
        while holders and path[1:] and path[0].name == PARENT:
            path, holders = path[1:], holders[:-1]
        outer = tuple(step for one in holders if one.at != HERE for step in one.at_path)
        yield _Read((*outer, *path), len(outer), target)
