"""The mapping rule that combines several native messages into one."""

from functools import cached_property

from pydantic import model_validator

from adapters.mapping.base.paths import Getter, compile_getter, parse_path
from adapters.mapping.base.paths import Path as FieldPath
from adapters.mapping.base.rule_base import OptionalPlace, Place, ReadConditionRule


class PartsRule(ReadConditionRule):
    """A mapping rule that combines several native messages into one canonical message.

    A message that does not meet `when` is complete on its own.
    """

    key: Place
    """The native place with the same value in all parts."""
    number: OptionalPlace = ""
    """The native place of the part's number: the 2 in "part 2 of 5". A separate head is not counted."""
    total: OptionalPlace = ""
    """The native place of the number of parts."""
    head_lacks: OptionalPlace = ""
    """A native place that only the parts about single funds have. The part without it is the head. Without
    this setting, all parts are alike and the first is the head."""
    last: OptionalPlace = ""
    """In place of `number` and `total`, the native place that has `Y` in the last part and `N` in the
    others."""
    joined: tuple[str, ...]
    """The canonical lists that the parts fill together."""
    summed: tuple[Place, ...] = ()
    """Canonical numbers and amounts that are added up over the parts, if no part is about the block trade."""
    same: tuple[Place, ...] = ()
    """Canonical places whose values must be equal in all parts."""

    @model_validator(mode="after")
    def _counted(self) -> "PartsRule":
        if bool(self.last) is bool(self.number and self.total):
            raise ValueError("parts are counted by number and total, or by last: give one or the other")
        return self

    @cached_property
    def get_last(self) -> Getter | None:
        """The getter of the native flag that marks the last part; None if parts are numbered."""
        return compile_getter(parse_path(self.last)) if self.last else None

    @cached_property
    def summed_paths(self) -> tuple[FieldPath, ...]:
        """The parsed canonical paths of the values that are summed over all parts."""
        return tuple(parse_path(place) for place in self.summed)

    @cached_property
    def same_getters(self) -> tuple[tuple[str, Getter], ...]:
        """Each canonical path that must be equal in all parts, with its getter."""
        return tuple((name, compile_getter(parse_path(name))) for name in self.same)
