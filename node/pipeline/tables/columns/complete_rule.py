"""Completes a [table] that lacks `key` or `constants`, as releases 0.6.0 and 0.7.0 drafted it.

Those releases saved their guesses like answers. A guess is taken out, so that the rows which depend on it
raise the usual question. The reader only ever gets a complete rule.
"""

from collections.abc import Iterator, Sequence

from adapters.mapping.rules.table_rule import TableRule
from node.pipeline.tables.base.contract import ANY_VALUE_IS_NEW, ASK_FOR_FIELD, RowKey
from node.pipeline.tables.columns.action_codes import is_plain_action
from node.pipeline.tables.columns.amounts import is_vague_tax
from node.pipeline.tables.columns.meanings import FIELDS, IGNORED, TAX
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW, UNREAD_MEANINGS


def complete_rule(rule: TableRule, headings: Sequence[str]) -> TableRule:
    """Return a rule with `key` and `constants`, and without guesses. headings: the sample's."""
    if rule.key is None:
        # With both columns, rows go on changing whole trades.
        keys = (one for one in (RowKey.REFERENCE, RowKey.ALLOCATION_ID) if one in rule.columns.values())
        answers = {name: one for name, one in rule.answers.items() if not _is_guessed_code(name, one)}
        rule = rule.model_copy(update={"key": next(keys, RowKey.NONE).value, "answers": answers})
    if rule.constants is None:
        taxes = dict.fromkeys(_iter_guessed_taxes(rule), ASK_FOR_FIELD)
        columns = {heading: field for heading, field in rule.columns.items() if heading not in taxes}
        # Nothing shows which values the sample had, so no code in an unread column counts as usual.
        unread = (one for one in headings if FIELDS.get(columns.get(one, ""), IGNORED) in UNREAD_MEANINGS)
        constants = dict.fromkeys(unread, ANY_VALUE_IS_NEW) | taxes
        rule = rule.model_copy(update={"columns": columns, "constants": constants})
    return rule


def _is_guessed_code(name: str, answer: str) -> bool:
    """Tell whether an answer gives an action to a code such as R, whose meaning depends on the system."""
    topic, _, code = name.partition(":")
    return topic == "action_code" and answer in (NEW, AMEND, CANCEL) and not is_plain_action(code)


def _iter_guessed_taxes(rule: TableRule) -> Iterator[str]:
    """Yield each heading such as "Tax" that is read as consumption tax, unless `tax_kind` confirms that."""
    for heading, field in rule.columns.items():
        if FIELDS.get(field) == TAX and is_vague_tax(heading) and rule.answers.get("tax_kind") != field:
            yield heading
