"""The mapping rule that combines several native messages into one."""

from functools import cached_property

from pydantic import model_validator

from adapters.mapping.paths import Getter, compile_getter, parse_path
from adapters.mapping.paths import Path as FieldPath
from adapters.mapping.rule_base import OptionalPlace, Place, ReadConditionRule


class PartsRule(ReadConditionRule):
    """A mapping rule that combines several native messages into one canonical message.

    when: others are whole by themselves. key: what the parts have in common.
    joined: the canonical lists that the parts fill together. same: canonical parts that each of them must say
    as the head does. summed: canonical numbers and amounts of which each part says its own share, where none
    is about the whole.
    number, total: "part 2 of 5"; the head, which has none of the paths in `head_lacks`, comes beside them.
    Without `head_lacks` all parts are alike, and the first one is the head.
    last: instead of these, where each part says whether it is the last: "Y", or "N".
    """

    key: Place
    number: OptionalPlace = ""
    total: OptionalPlace = ""
    head_lacks: OptionalPlace = ""
    last: OptionalPlace = ""
    joined: tuple[str, ...]
    summed: tuple[Place, ...] = ()
    same: tuple[Place, ...] = ()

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
