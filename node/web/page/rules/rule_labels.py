"""Word the differences between two rules documents for the page: a label for each key, and both values."""

from collections.abc import Iterator
from dataclasses import dataclass

from adapters.messages import CodedText, render
from node.core.rules.description import describe_rules, diff_rules
from node.core.rules.document import RulesDocument
from node.reporting.breaks.open_trades.break_texts import field_name, for_screen
from node.web.page.shell.renderer import Translator, in_language

_COMPARED_FIELD = 2  # its place in compare.fund.net


@dataclass(frozen=True, slots=True)
class RuleValue:
    """The description of a rule. language: English, unless the catalogue has the text."""

    text: str
    language: str = "en"


@dataclass(frozen=True, slots=True)
class ChangedRule:
    """A rule that differs. key: its place in the file. before, after: None if that document lacks it."""

    label: str
    key: str
    before: RuleValue | None
    after: RuleValue | None


def list_changed_rules(old: RulesDocument, new: RulesDocument, say: Translator) -> Iterator[ChangedRule]:
    """Yield the rules that differ between two documents, in a reader's language."""
    before, after = (dict(describe_rules(one.rules)) for one in (old, new))  # with their codes
    for one in diff_rules(old, new):
        place = one.place.removeprefix("rules.")
        values = (
            translate_rule(text, say) for text in (before.get(place, one.before), after.get(place, one.after))
        )
        yield ChangedRule(label_rule(one.place, say), one.place, *values)


def label_rule(key: str, say: Translator) -> str:
    """Label a key such as rules.commission.tariffs[2].minimum: "Commission / Tariff 2 / Minimum"."""
    labels, parent, steps = list[str](), "", key.removeprefix("rules.").split(".")
    for place, step in enumerate(steps):
        name, _, number = step.removesuffix("]").partition("[")
        if steps[0] == "compare" and place == _COMPARED_FIELD:
            label = in_language(for_screen(field_name(name)), say.language)
        else:
            label = say.texts.get(f"rule_key_{parent}_{name}") or say.texts.get(f"rule_key_{name}", name)
        labels.append(f"{label[:1].upper()}{label[1:]} {number}".rstrip())
        parent = name
    return " / ".join(labels)


def translate_rule(text: str | None, say: Translator) -> RuleValue | None:
    """Return a description or warning in the reader's language, if the catalogue has it."""
    if isinstance(text, CodedText):
        return RuleValue(render(say.language, text.code, **text.parameters), say.language)
    return RuleValue(text) if text else None
