"""Write a kind of fee that a mapping does not name as "other", so that the written amounts add up."""

from collections.abc import Iterator

from adapters.mapping.base.paths import Tree
from adapters.mapping.rules.rules import MappingFile, RuleLevel
from canonical.amounts import LATER_FEE_KINDS, FeeKind, total

FEES = "@fees"  # with a settlement instruction: the total of each kind of fee, if its amounts add up


def with_writable_fees(mapping: MappingFile, document: Tree) -> Tree:
    """Return a message, answer or instruction with only the kinds of fee that a mapping writes."""
    funds, calculated = document.get("funds", ()), document.get("calculated", ())
    holders = (document, *funds, *(one["figures"] for one in calculated))
    later = {fee["kind"] for one in holders for fee in one.get("fees", ())} & LATER_FEE_KINDS
    if not later:
        return document
    unknown = later - set(_list_written_names(mapping))

    def relabel(holder: Tree) -> Tree:
        fees = holder.get("fees", ())
        known = ({**fee, "kind": FeeKind.OTHER.value} if fee["kind"] in unknown else fee for fee in fees)
        return {**holder, "fees": tuple(known)} if fees else {**holder}

    written = relabel(document)
    if funds:
        written["funds"] = tuple(map(relabel, funds))
    if calculated:
        written["calculated"] = tuple({**one, "figures": relabel(one["figures"])} for one in calculated)
    if others := [money for kind, money in document.get(FEES, {}).items() if kind in (*unknown, "other")]:
        merged = {**others[0], "amount": total(one["amount"] for one in others)}
        written[FEES] = {**document[FEES], "other": merged}
    return written


def _list_written_names(level: RuleLevel) -> Iterator[str]:
    for rule in level.fields_written:
        yield from rule.native_codes
        for step in (step for path in rule.to_paths for step in path):
            yield from (step.name, *(test.value for test in step.tests if test.equal))
    for group in level.group:
        if group.writes and group.to_path[-1].name != "disclosed":
            yield from (*group.preset_values.values(), *_list_written_names(group))
            if group.to_path[-1].name == "fees" and _writes_kind_by_name(group):
                yield from LATER_FEE_KINDS


def _writes_kind_by_name(fees: RuleLevel) -> bool:
    plain = (rule for rule in fees.fields_written if not rule.native_codes)
    return any(step.name == "kind" for rule in plain for path in rule.to_paths for step in path)
