"""The models of a mapping file: rules that link native and canonical fields, validated at load."""

from collections.abc import Callable, Iterator
from functools import cached_property
from typing import Annotated, Any

from pydantic import AfterValidator, Field, model_validator

from adapters.mapping.base.currency import CurrencyRule
from adapters.mapping.base.paths import (
    FieldCondition,
    Getter,
    Tree,
    compile_all_getter,
    compile_getter,
    compile_parent_getter,
    parse_conditions,
    parse_path,
)
from adapters.mapping.base.paths import Path as FieldPath
from adapters.mapping.base.rule_base import (
    AnyPlaces,
    Conditions,
    MappingModel,
    OptionalPlace,
    Place,
    Places,
    ReadConditionRule,
    WriteConditionRule,
)
from adapters.mapping.converters.converter import ConversionError, Converter, RuleOptions
from adapters.mapping.converters.converters import CONVERTERS
from adapters.mapping.converters.signs import without_sign
from adapters.mapping.rules.fills import FillsRule
from adapters.mapping.rules.parts_rule import PartsRule
from adapters.mapping.rules.table_rule import TableRule
from adapters.mapping.rules.tax_default import TAX, DefaultText, mark_default_zero
from canonical.identifiers import LinkKind
from canonical.message import Kind
from canonical.problems import Rule as ProblemRule

HERE = "@"
"""The path of the current tree. A rule that reads to it stores nothing and only checks."""
ZONE = "@zone"  # the market's time zone, such as "Asia/Tokyo"
ECHO = "@echo"
DIFFERENCES = "@differences"  # passed with a confirmation: its known differences
PARENT = ".."  # as the first segment of a native path in a group: the enclosing tree


class FieldRule(ReadConditionRule, WriteConditionRule):
    """A mapping rule that links one native field to one canonical field."""

    at: Places
    """One native place, or several. When reading, the first that has a value counts. When writing, the first
    one is written."""
    to: Places
    """One canonical place, or several. When reading, the first one is filled. When writing, the first that
    has a value counts."""
    convert: str = "text"
    """The name of a converter."""
    codes: dict[str, str] = Field(default={})
    """A table from native codes to canonical ones. It must be one to one if the rule reads and writes."""
    written_as: dict[str, str] = Field(default={})
    """A table from canonical codes to native ones, for writing. Several may have the same native code."""
    nothing: tuple[str, ...] = ()
    """Native texts that mean "no value", such as `MANUAL` for an order number. If the file has a `[layout]`,
    texts such as `NULL`, `N/A`, `なし` and `-` mean that anyway, unless `codes` or `when` list them."""
    single: bool = False
    """The field may occur only once."""
    required: bool = False
    """The field must be present. This is implied if the canonical layout requires it."""
    default: Annotated[str, AfterValidator(DefaultText)] | None = None
    """When reading, the text that replaces a missing field. When writing, the code for values that are not in
    the table."""
    currency: Place | None = None
    """The place of this amount's own currency."""
    issuer: str = ""
    """The issuer of a local code."""
    characters_max: int = 0
    """The longest text that is written. Only free text is cut, with a mark that says how much is missing."""
    continued: bool = False
    """A longer text is not cut: it continues in further entries of its list."""
    adds: str = ""
    """Appends the text to another rule's value for the same place, with this separator."""
    advice: str = ""
    """The remedy that a rejection for this field gives, in place of the converter's own."""
    explains: str = ""
    """Another canonical place, such as an amount whose unit this field gives. If this field is invalid,
    errors at that place are not reported."""
    unsigned: bool = False
    """The sign is ignored: `-300` is read as 300. For clients that write sales, or what a fund pays, with a
    minus."""
    passing: bool = False
    """The rule only rejects bad values. The field is not used otherwise, and `yakujo trade history --full`
    lists it as unused."""
    reads: bool = True
    """`false` makes the rule apply only when writing."""
    writes: bool = True
    """`false` makes the rule apply only when reading."""

    @model_validator(mode="after")
    def _known_and_one_to_one(self) -> "FieldRule":
        if self.convert not in CONVERTERS:
            raise ValueError(
                f"{self.at[0]}: no converter {self.convert!r}; there are {', '.join(sorted(CONVERTERS))}"
            )
        both = self.reads and self.writes and not self.written_as
        if both and len(set(self.codes.values())) != len(self.codes):
            raise ValueError(
                f"codes of {self.at[0]} are not one to one: give written_as for outgoing messages"
            )
        return self

    @cached_property
    def converter(self) -> Converter:
        """The converter named by the rule's `convert` setting."""
        return CONVERTERS[self.convert]

    @cached_property
    def decode(self) -> Callable[[Any, RuleOptions], Any]:
        """The function from native text to canonical value, with `codes`, `issuer` and `unsigned` applied."""
        decode, codes, issuer = self.converter.decode, self.codes, self.issuer
        decode = without_sign(decode) if self.unsigned else decode
        if self.default is not None and self.to[0].endswith(TAX):
            decode = mark_default_zero(decode)
        if issuer:
            return lambda text, _: decode(text, RuleOptions(issuer=issuer))
        if not codes:
            return decode

        def decode_code(text: str, options: RuleOptions) -> Any:
            if text not in codes:
                raise ConversionError(ProblemRule.UNKNOWN_CODE, f"not one of {', '.join(codes)}")
            return decode(codes[text], options)

        return decode_code

    @cached_property
    def at_paths(self) -> tuple[FieldPath, ...]:
        """The rule's native paths (`at`), parsed."""
        return tuple(parse_path(text) for text in self.at)

    @cached_property
    def getters(self) -> tuple[Getter, ...]:
        """A compiled getter for each of the rule's native paths (`at`)."""
        return tuple(get_whole_tree if at == HERE else compile_getter(parse_path(at)) for at in self.at)

    @property
    def reads_whole_entry(self) -> bool:
        """Whether the rule reads its whole enclosing entry rather than one field."""
        return self.at[0] == HERE

    @cached_property
    def input_types(self) -> tuple[type, ...]:
        """The Python types that the rule accepts as input; a pure presence check accepts any."""
        only_looks = self.is_check_only and self.convert == "text" and not self.codes
        return (str,) if self.converter.takes == "text" and not only_looks else (str, dict, list)

    @cached_property
    def all_getters(self) -> tuple[Callable[[Tree], list[Any]], ...]:
        """For each native path, a getter of all its values, for converters that take them all."""
        return tuple(
            (lambda tree: [tree]) if at == HERE else compile_all_getter(path)
            for at, path in zip(self.at, self.at_paths, strict=True)
        )

    def look_up(self, native: Tree) -> Any:
        """Return the first non-empty value at the rule's native paths, or all if the converter takes all.

        An object or list in place of an expected text is returned only if no other path has a text.
        """
        if self.converter.takes == "all":
            return [found for get_all in self.all_getters if (found := get_all(native))]
        nothing, misplaced = self.nothing, None
        for get in self.getters:
            found = get(native)
            if found and not (nothing and found in nothing):
                if isinstance(found, self.input_types):
                    return found
                misplaced = misplaced or found
        return misplaced

    @cached_property
    def to_paths(self) -> tuple[FieldPath, ...]:
        """The rule's canonical paths (`to`), parsed."""
        return tuple(parse_path(text) for text in self.to)

    @cached_property
    def to_getters(self) -> tuple[Getter, ...]:
        """A compiled getter for each of the rule's canonical paths (`to`)."""
        return tuple(compile_getter(path) for path in self.to_paths)

    @cached_property
    def get_currency(self) -> Getter | None:
        """The getter of the native field with this amount's own currency; None if it has none."""
        return compile_getter(parse_path(self.currency)) if self.currency else None

    @cached_property
    def plain_at(self) -> str:
        """The native path if it is a single plain name, which allows a direct lookup; else empty."""
        path = self.at_paths[0]
        is_plain = len(self.at) == len(path) == 1 and not path[0].chooses and self.converter.takes == "text"
        return path[0].name if is_plain else ""

    @cached_property
    def plain_to(self) -> tuple[str, ...]:
        """The names in the first canonical path, if it has no index or filter; else empty."""
        path = self.to_paths[0]
        return () if any(step.chooses for step in path) else tuple(step.name for step in path)

    @property
    def is_check_only(self) -> bool:
        """Whether the rule only validates its field and stores no canonical value."""
        return self.plain_to == (HERE,)

    @cached_property
    def native_codes(self) -> dict[str, str]:
        """The code table for writing, from canonical code to native code."""
        natives = {canonical: native for native, canonical in reversed(self.codes.items())}
        return natives | self.written_as


def get_whole_tree(tree: Tree) -> Tree:
    """Return the tree unchanged: the getter for the path "@"."""
    return tree


class ConstantRule(WriteConditionRule):
    """A mapping rule that writes a fixed value to a native field."""

    at: Place
    """The native field."""
    value: str | dict[str, str]
    """The text that is written. `{}` writes an empty part."""


class RuleLevel(MappingModel):
    """The field, group and constant rules for a message, or for the entries of one group."""

    field: tuple[FieldRule, ...] = ()
    """The rules for single fields."""
    group: tuple["GroupRule", ...] = ()
    """The rules for repeating groups."""
    constant: tuple[ConstantRule, ...] = ()
    """The native fields that are always written with the same value."""

    @cached_property
    def notes(self) -> tuple[FieldPath, ...]:
        """The canonical paths of temporary values, named "@…", that only serve to complete a message."""
        paths = (rule.to_paths[0] for rule in self.field if rule.reads)
        return tuple(path for path in paths if path[-1].name != HERE and path[-1].name.startswith(HERE))

    @cached_property
    def note_names(self) -> tuple[str, ...]:
        """The names of the temporary "@…" values stored directly at this level."""
        return tuple(path[0].name for path in self.notes if len(path) == 1)

    @cached_property
    def note_places(self) -> tuple[tuple[Getter, str], ...]:
        """The nested temporary "@…" values, each as its parent's getter and its name."""
        return tuple((compile_parent_getter(path), path[-1].name) for path in self.notes if len(path) > 1)

    @cached_property
    def groups_with_notes(self) -> tuple[tuple[Getter, str, "GroupRule"], ...]:
        """The groups with temporary "@…" values, each after its list's parent getter and name."""
        groups = [group for group in self.group if group.notes or group.groups_with_notes]
        return tuple(
            (compile_parent_getter(group.to_path), group.to_path[-1].name, group) for group in groups
        )

    @cached_property
    def fields_written(self) -> tuple[FieldRule, ...]:
        """The field rules that apply when writing a native message."""
        return tuple(rule for rule in self.field if rule.writes and not rule.at[0].startswith("@"))

    @cached_property
    def steps(self) -> list[tuple[str, Callable[[Tree, Tree, RuleOptions], None]]]:
        """The compiled reading rules of `field`: `steps.compile_steps` fills it."""
        return []

    @cached_property
    def write_plans(self) -> dict[tuple[str, ...], Any]:
        """The compiled writing rules, by the field names of the canonical tree: `write` fills it."""
        return {}

    @cached_property
    def groups_read(self) -> tuple[tuple["GroupRule", None], ...]:
        """The group rules that apply when reading, each paired with None for "no plan"."""
        return tuple((group, None) for group in self.group if group.reads)


class GroupRule(RuleLevel, ReadConditionRule, WriteConditionRule):
    """A mapping rule that links a native repeating group to a canonical list.

    The places in its own rules, such as `[[group.field]]`, start from one entry of the group.
    """

    at: Place
    """The native list. `"@"` takes the enclosing part as the only entry, for a row or message that is one
    fund."""
    to: Place
    """The canonical list. `"fees[kind=levy]"` reads into entries of that kind, and writes only these."""
    required: bool = False
    """There must be at least one entry."""
    reads: bool = True
    """`false` makes the group apply only when writing."""
    writes: bool = True
    """`false` makes the group apply only when reading."""

    @cached_property
    def at_path(self) -> FieldPath:
        """The group's native path (`at`), parsed."""
        return parse_path(self.at)

    @cached_property
    def trigger_field(self) -> str:
        """The native name whose absence lets the reader skip the group; empty if it is never skipped."""
        return "" if self.required or self.at == HERE else self.at_path[0].name

    @cached_property
    def get_entries(self) -> Callable[[Tree], list[Any]]:
        """The compiled getter of the group's native entries."""
        return compile_all_getter(self.at_path)

    @cached_property
    def to_path(self) -> FieldPath:
        """The group's canonical path (`to`), parsed."""
        return parse_path(self.to)

    @cached_property
    def preset_values(self) -> Tree:
        """The values that each canonical entry gets from the path's filter, as in `fees[kind=levy]`."""
        return {name: test.value for test in self.to_path[-1].tests if test.equal for name in test.names}

    @cached_property
    def reads_parent(self) -> bool:
        """Whether an inner rule reads a field outside the group, through `..`."""
        return any(path[0].name == PARENT for rule in self.field for path in rule.at_paths)


class SaysRule(ReadConditionRule):
    """A mapping rule that declares which canonical message a native message yields, and when.

    If several of these rules apply, their messages are accepted or rejected together.
    """

    kind: Kind
    """The kind of canonical message."""
    if_amounts: bool = False
    """The rule applies only if some fund has a value in a field that the group `funds` reads as an amount."""
    present: tuple[Place, ...] = ()
    """Native places that must have a value."""
    unless: Conditions = Field(default={})
    """Native conditions of which none may be met."""
    each: str = ""
    """A list that the mapping reads. Each entry yields a canonical message with its own reference, and an
    empty list yields one message."""

    @cached_property
    def conditions(self) -> tuple[FieldCondition, ...]:
        """The parsed `when` and `present` conditions, all of which must hold."""
        return parse_conditions({**self.when, **dict.fromkeys(self.present, ("*",))})

    @cached_property
    def exceptions(self) -> tuple[FieldCondition, ...]:
        """The parsed `unless` conditions, none of which may hold."""
        return parse_conditions(self.unless)

    def holds(self, native: Tree) -> bool:
        """Return whether a native message yields this rule's kind of canonical message."""
        for condition in self.conditions:
            if not condition.holds(native):
                return False
        return not any(exception.holds(native) for exception in self.exceptions)


class ObjectsRule(ReadConditionRule):
    """A mapping rule for a message that says no to an earlier one, although it yields no canonical message.

    The message is still rejected or only recorded, but an agreed trade with those figures is held.
    """

    to_own: AnyPlaces = ()
    """Native places that may have the reference of the client's own message. The first known one counts."""
    to: AnyPlaces = ()
    """The same for the counterparty's message, if `to_own` finds none."""
    account: OptionalPlace = ""
    """The native place with the code of the one fund that is meant."""


class MappingFile(RuleLevel, WriteConditionRule):
    """A mapping file: the rules that translate one native message type, both ways."""

    format: str
    """The name of the format, such as `fix`, `delimited` or `fixed_width`."""
    message: str
    """The native message type that the file reads or writes."""
    answer: tuple[str, ...] = ()
    """The mappings that write the answers to this message, in this order."""
    refusal: tuple[str, ...] = ()
    """The mappings that write rejections. The default is those of `answer`."""
    copies: tuple[str, ...] = ()
    """The mappings that write copies for a client whose `[copies]` names this file, if it does not write them
    itself."""
    echo: tuple[Place, ...] = ()
    """Native places that answers repeat."""
    looks_up: OptionalPlace = ""
    """The native place with the reference of a counterparty's message. Set it for messages that identify the
    counterparty only by that reference."""
    looks_up_own: OptionalPlace = ""
    """The native place with the reference of the client's own message. It is used if `looks_up` finds
    none."""
    looks_up_links: dict[Place, LinkKind] = Field(default={})
    """Native places of order or block references, each with its kind. The node finds the trade by them if the
    message cites no other message."""
    party_of: OptionalPlace = ""
    """The native place with the reference of the client's own earlier message. That message identifies the
    counterparty if this one does not."""
    cumulative: bool = False
    """Each message states its order's running total, as execution reports do, and replaces the earlier one
    for that order."""
    or_where: Conditions = Field(default={})
    """An alternative to `where`: the message is also written under these conditions."""
    each: OptionalPlace = ""
    """A canonical list. One native message is written for each entry, with references that end in `/1`, `/2`
    and so on."""
    says: tuple[SaysRule, ...] = ()
    """The kinds of canonical message that the native message contains."""
    objects: tuple[ObjectsRule, ...] = ()
    """The variants that object to an earlier message, but that no `[[says]]` reads."""
    informs: Conditions = Field(default={})
    """Conditions under which the message is a copy for information: the node only records and acknowledges
    it."""
    fills: FillsRule | None = None
    """How to distinguish one fill from the whole order."""
    ignores: AnyPlaces = ()
    """Native places that neither reject a message nor hold its instruction although no rule reads them. They
    may be material fields, other unread content, or settlement parties and conditions."""
    undecided: tuple[str, ...] = ()
    """Open points of a draft, as texts. A mapping with an entry cannot be used."""
    tells_unused: bool = False
    """`yakujo trade history --full` lists the fields that no rule reads."""
    otherwise_silent: bool = False
    """If no `[[says]]` applies, the message is recorded and not rejected. For receipts and partial fills."""
    silent_variants: tuple[Conditions, ...] = ()
    """A list of conditions, each like `when`. If given, `otherwise_silent` covers only a message that meets
    one. Any other is rejected."""
    otherwise_advice: str = ""
    """The rejection's text if no `[[says]]` applies. By default, it lists the codes of the first one."""
    synonyms: dict[Place, dict[str, str]] = Field(default={})
    """For a place, codes that are read as another code: `{ "CONFDET/22BUSE/code" = { SUBS = "BUYI" } }`."""
    custodian: bool = False
    """The mapping reads a custodian's responses to a settlement instruction."""
    currency: CurrencyRule = CurrencyRule()
    """The currency of all amounts without one of their own."""
    parts: PartsRule | None = None
    """How several native messages form one canonical message."""
    table: TableRule | None = None
    """Has the client's files read by column, as uploads are, in place of field rules."""
    layout: dict[str, Any] = Field(default={})
    """The format's settings for this message, such as the columns of a file."""

    @cached_property
    def has_nested_paths(self) -> bool:
        """Whether any rule reads a nested field, which makes a precomputed read plan worthwhile."""
        return any(len(path) > 1 and not path[0].chooses for rule in self.field for path in rule.at_paths)

    @cached_property
    def readers(self) -> dict[str, list[FieldRule]]:
        """The reading rules outside groups, by the canonical place that they fill."""
        found = dict[str, list[FieldRule]]()
        for rule in (one for one in self.field if one.reads):
            found.setdefault(rule.to[0], []).append(rule)
        return found

    @cached_property
    def echo_getters(self) -> tuple[tuple[str, Getter], ...]:
        """The native fields that an answer repeats (`echo`), each as its last name and its getter."""
        return tuple((at.rpartition("/")[2], compile_getter(parse_path(at))) for at in self.echo)

    @cached_property
    def price_currency_getters(self) -> tuple[Getter, ...]:
        """The getters of the native fields that give a price a currency of its own."""
        return tuple(get for rule in self.field if (get := rule.get_currency) and "price" in rule.convert)

    @cached_property
    def get_party_of(self) -> Getter | None:
        """The getter of the reference to an earlier message that names the counterparty, if any."""
        return compile_getter(parse_path(self.party_of)) if self.party_of else None

    @cached_property
    def filter_names(self) -> frozenset[str]:
        """The native field names that the mapping's paths test in entry filters."""
        return frozenset(_choosing(self))

    @cached_property
    def plans(self) -> dict[Any, Any]:
        """The read plans of the message shapes met so far: `sound` fills it."""
        return {}

    @cached_property
    def material_checks(self) -> dict[str, Any]:
        """The prepared checks of material fields, by scope: `material_fields` fills it."""
        return {}

    @cached_property
    def words(self) -> dict[str, dict[str, str]]:
        """A cache of the mapping's codes, by field name and normalized spelling."""
        return {}

    def read_echo(self, native: Tree) -> dict[str, str]:
        """Return the values that answers echo, keyed by the last name in each field's path."""
        found = {name: get(native) for name, get in self.echo_getters}
        return {name: text for name, text in found.items() if isinstance(text, str)}

    def is_information(self, native: Tree) -> bool:
        """Return whether a native message is an informational copy, which is not put on the ledger."""
        return bool(self.informs) and all(condition.holds(native) for condition in self._informing)

    def is_silent(self, native: Tree) -> bool:
        """Return whether a native message that yields no canonical one passes without an answer."""
        return self.otherwise_silent and any(all(c.holds(native) for c in one) for one in self._silent)

    @cached_property
    def _silent(self) -> tuple[tuple[FieldCondition, ...], ...]:
        return tuple(map(parse_conditions, self.silent_variants)) or ((),)

    def is_fill(self, native: Tree) -> bool:
        """Return whether a native message is an execution notice for a partial fill."""
        return (
            self.fills is not None
            and self.fills.is_fill(native)
            and any(rule.kind is Kind.EXECUTION_NOTICE and rule.holds(native) for rule in self.says)
        )

    @cached_property
    def _informing(self) -> tuple[FieldCondition, ...]:
        return parse_conditions(self.informs)


def _choosing(rules: RuleLevel) -> Iterator[str]:
    places = [at for rule in rules.field for at in (*rule.at, *rule.when, rule.currency or "")]
    places += [at for group in rules.group for at in (group.at, *group.when)]
    for path in (parse_path(at) for at in places if at):
        yield from (test.names[-1] for step in path for test in step.tests)
    for group in rules.group:
        yield from _choosing(group)
