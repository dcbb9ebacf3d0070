"""The conditional rules of the allocation and confirmation messages, which no data dictionary holds.

Source: the field tables of FIX 4.4 volume 5, "Required if" and "Conditionally required" of each message.
Sums and amounts are not here: they are checked on the canonical message.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from adapters.format import Fields

ANY: frozenset[str] = frozenset()  # every value


@dataclass(frozen=True, slots=True)
class RequiredTagsRule:
    """A "required if" rule: a message or group entry that matches `when` must also have `tags`.

    group: the level, as a path of count tags: "" the message, "78" each allocation, "78/85" each delivery.
    when: tag -> values that trigger the rule, or ANY; empty means always. tags: the required tags; under a
    condition, "88|78" is satisfied by either. reason: the end of the sentence "… is required".
    """

    group: str
    when: Mapping[str, frozenset[str]]
    tags: tuple[str, ...]
    reason: str

    def find_missing(self, fields: Fields) -> Iterator[tuple[str, tuple[str, ...]]]:
        """Yield the reason and the acceptable tags for each requirement that `fields` misses."""
        for tag, values in self.when.items():
            if tag not in fields or (values and fields[tag] not in values):
                return
        for wanted in self.tags:
            alternatives = tuple(wanted.split("|"))
            if fields.keys().isdisjoint(alternatives):
                yield self.reason, alternatives


@dataclass(frozen=True, slots=True)
class LevelRules:
    """The "required if" rules of a message or group, indexed so that valid messages pass quickly.

    constant: unconditional rules. always: the tags that they require. conditional: each other rule, with a
    tag that triggers it. inside: count tag -> the rules for that group's entries.
    """

    constant: tuple[RequiredTagsRule, ...]
    always: frozenset[str]
    conditional: tuple[tuple[str, RequiredTagsRule], ...]
    inside: Mapping[str, "LevelRules"]

    def find_missing(self, fields: Fields) -> list[tuple[str, tuple[str, ...]]]:
        """Return the reason and the acceptable tags for each requirement that `fields` misses."""
        called = [rule for tag, rule in self.conditional if tag in fields]
        if not self.always <= fields.keys():
            called += self.constant
        return [found for rule in called for found in rule.find_missing(fields)]


def build_level_rules(rules: Iterable[RequiredTagsRule], group: str = "") -> LevelRules:
    """Index the rules for the level `group` and, recursively, for the groups inside it."""
    found = tuple(rules)
    here = [rule for rule in found if rule.group == group]
    start = f"{group}/" if group else ""
    inside = {rule.group.removeprefix(start).split("/")[0] for rule in found if rule.group.startswith(start)}
    constant = tuple(rule for rule in here if not rule.when)
    return LevelRules(
        constant,
        frozenset(tag for rule in constant for tag in rule.tags),
        tuple((next(iter(rule.when)), rule) for rule in here if rule.when),
        {tag: build_level_rules(found, start + tag) for tag in sorted(inside) if tag},
    )


def _codes(codes: str) -> frozenset[str]:
    return frozenset(codes.split())


_IDENTIFIED = (
    RequiredTagsRule(
        "", {"48": ANY}, ("22",), "when SecurityID (48) is sent, to say what kind of code it is"
    ),
)

_ORDERS = (
    RequiredTagsRule("", {"857": _codes("1")}, ("73",), "when AllocNoOrdersType (857) is 1"),
    RequiredTagsRule("73", {}, ("11",), 'in each order ("MANUAL" where there was none)'),
)

_BLOCK = (
    RequiredTagsRule("", {"196": ANY}, ("197",), "when AllocLinkID (196) is sent"),
    RequiredTagsRule("", {"893": _codes("N")}, ("892",), "when further fragments follow (893=N)"),
    RequiredTagsRule("124", {}, ("32", "31"), "in each execution"),
    RequiredTagsRule("78", {}, ("79", "80"), "in each allocation"),
    RequiredTagsRule("78", {"119": ANY}, ("120",), "when SettlCurrAmt (119) is sent"),
    RequiredTagsRule("78", {"737": ANY}, ("736",), "when AllocSettlCurrAmt (737) is sent"),
    RequiredTagsRule("78", {"736": ANY}, ("737",), "when AllocSettlCurrency (736) is sent"),
    RequiredTagsRule("78", {"12": ANY}, ("13",), "when Commission (12) is sent"),
    RequiredTagsRule("78/136", {}, ("137", "139"), "in each fee"),
)


def _settlement(group: str) -> tuple[RequiredTagsRule, ...]:
    """Build the rules for the SettlInstructionsData component at the level `group`."""
    inside = f"{group}/" if group else ""
    return (
        RequiredTagsRule(
            group, {"780": _codes("2")}, ("172", "85"), "when the instructions are given in full (780=2)"
        ),
        RequiredTagsRule(
            group,
            {"780": _codes("3")},
            ("169", "170"),
            "where an SSI database is named (780=3)",
        ),
        RequiredTagsRule(f"{inside}85", {}, ("165", "787"), "in each delivery instruction"),
        RequiredTagsRule(f"{inside}85/781", {}, ("782", "783", "784"), "in each settlement party"),
        RequiredTagsRule(
            f"{inside}85/781/801", {}, ("785", "786"), "in each settlement party's sub-identifier"
        ),
    )


def _acknowledged(kind: str, to_intermediary: str) -> tuple[RequiredTagsRule, ...]:
    """Build the rules for P and AT. kind: the tag that holds the acknowledged message's type."""
    return (
        RequiredTagsRule("", {"87": _codes("1")}, ("88",), "when the block is rejected (87=1)"),
        RequiredTagsRule("", {"87": _codes("2")}, ("88|78",), "when accounts are rejected (87=2)"),
        RequiredTagsRule(
            "",
            {kind: _codes(to_intermediary)},
            ("808",),
            f"when the request goes to an intermediary ({kind}=8)",
        ),
        RequiredTagsRule("78", {}, ("79", "776"), "in each account that is listed"),
    )


_NEEDS: Mapping[str, tuple[RequiredTagsRule, ...]] = {
    "8": _IDENTIFIED,
    "AE": _IDENTIFIED,
    "J": (
        RequiredTagsRule(
            "",
            {"71": _codes("1 2")},
            ("72", "796"),
            "when an instruction is replaced or cancelled (71=1, 71=2)",
        ),
        RequiredTagsRule(
            "", {"71": _codes("0 1"), "626": _codes("1 2 8")}, ("78",), "except for cancel and ready-to-book"
        ),
        RequiredTagsRule(
            "", {"626": _codes("8")}, ("808",), "when the request goes to an intermediary (626=8)"
        ),
        *_IDENTIFIED,
        *_ORDERS,
        *_BLOCK,
        *_settlement("78"),
    ),
    "P": _acknowledged("626", "8"),
    "AS": (
        RequiredTagsRule(
            "",
            {"71": _codes("1 2")},
            ("795", "796", "72"),
            "when a report is replaced or cancelled (71=1, 71=2)",
        ),
        RequiredTagsRule(
            "",
            {"71": _codes("0 1"), "794": _codes("3 4 8")},
            ("78",),
            "except for cancel and warehouse recap",
        ),
        RequiredTagsRule("", {"87": _codes("1")}, ("88",), "when the block is rejected (87=1)"),
        RequiredTagsRule(
            "", {"794": _codes("8")}, ("808",), "when the request goes to an intermediary (794=8)"
        ),
        *_IDENTIFIED,
        *_ORDERS,
        *_BLOCK,
        *_settlement("78"),
    ),
    "AT": _acknowledged("794", "8"),
    "AK": (
        RequiredTagsRule(
            "",
            {"666": _codes("1 2")},
            ("772",),
            "when a confirmation is replaced or cancelled (666=1, 666=2)",
        ),
        RequiredTagsRule("", {"119": ANY}, ("120",), "when SettlCurrAmt (119) is sent"),
        RequiredTagsRule("", {"12": ANY}, ("13",), "when Commission (12) is sent"),
        RequiredTagsRule("73", {}, ("11",), 'in each order ("MANUAL" where there was none)'),
        RequiredTagsRule("136", {}, ("137", "139"), "in each fee"),
        *_IDENTIFIED,
        *_settlement(""),
    ),
    "AU": (
        RequiredTagsRule("", {"940": _codes("2")}, ("774",), "when the confirmation is rejected (940=2)"),
    ),
}

RULES: Mapping[str, LevelRules] = {message: build_level_rules(needs) for message, needs in _NEEDS.items()}
NO_RULES = build_level_rules(())
