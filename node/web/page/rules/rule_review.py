"""The review of a rule change, which both firms see before they sign: tariffs, changes and warnings."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from typing import ClassVar, Final

from adapters.messages import CodedText
from canonical.rules import Rules
from canonical.rules.charges import Tariff
from canonical.rules.reading import RulesReader, has_default_tax, list_amounts, names_market
from node.consortium.network_state.market_rules import has_tokyo_time
from node.core.rules.document import RulesDocument, take_terms
from node.core.rules.lint import RuleWarning, lint_rules
from node.core.rules.readings import list_doubtful_settings
from node.core.store.archive_table import count_entries
from node.operations.governance.documents import list_unknown_funds
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.rules.rule_labels import (
    ChangedRule,
    RuleValue,
    label_rule,
    list_changed_rules,
    translate_rule,
)
from node.web.page.rules.rule_versions import SignedVersion, list_versions
from node.web.page.rules.tariff_cells import AMOUNTS, RATES
from node.web.page.rules.tariff_form import SETTINGS, TariffDraft, draft_rules
from node.web.page.shell.renderer import Translator, get_translator
from node.web.page.shell.views import Viewer

_TARIFFS: Final = "rules.commission.tariffs"


@dataclass(frozen=True, slots=True)
class TariffTable:
    """Tariffs for reading. settings: labels and values. changed: the numbers of the tariffs to mark."""

    FIGURES: ClassVar[tuple[str, ...]] = (*AMOUNTS, *RATES)

    draft: TariffDraft
    settings: Sequence[tuple[str, str]]
    changed: Sequence[int]


@dataclass(frozen=True, slots=True)
class ReplacedVersion:
    """A version that a change replaces. table: None if the tariffs stay. changes: of all other rules."""

    version: SignedVersion
    table: TariffTable | None
    changes: Sequence[ChangedRule]


@dataclass(frozen=True, slots=True)
class RuleReview:
    """A rule change as displayed. kept: later versions that stay, with the terms that they take.

    has_new_terms: its tolerances or automatic steps differ. warnings: each with its rule's label.
    """

    table: TariffTable
    replaced: Sequence[ReplacedVersion]
    kept: Sequence[ReplacedVersion]
    has_new_terms: bool
    warnings: Sequence[tuple[str, RuleValue | None]]
    is_backdated: bool
    may_start_today: bool


def review_rules(
    store: StoreReader, document: RulesDocument, reader: Viewer, today: date, proposed_on: date
) -> RuleReview | None:
    """Compare a document with every version that it replaces; None if this node cannot read those.

    proposed_on: the day of the first signature. Rules that start by then leave later versions in force.
    """
    say = get_translator(reader.language)
    versions = list_versions(store, (document.broker, document.investor), document.from_trade_date)
    if not versions:
        return None
    is_correction = document.from_trade_date <= proposed_on
    kept = [one for one in versions if is_correction and one.since and one.since > proposed_on]
    versions = versions[: len(versions) - len(kept)]
    latest = versions[-1].rules
    warnings = (
        *list_unknown_funds(store, document, reader.rights.institution),
        *_list_lint_warnings(document),
        *_check_currencies(store, document, latest),
    )
    return RuleReview(
        table=build_table(document.rules, say, latest),
        replaced=[_compare(one, document, say) for one in versions],
        kept=[
            _compare(one, document.model_copy(update={"rules": _continue(one.rules, document)}), say)
            for one in kept
        ],
        has_new_terms=take_terms(latest, document.rules) != latest,
        warnings=[(label_rule(place, say), translate_rule(text, say)) for place, text in warnings],
        is_backdated=document.from_trade_date <= today,
        may_start_today=not store.network_state.find_start_problem(
            today, today, count_entries(store.connection)
        ),
    )


def _continue(later: Rules, document: RulesDocument) -> Rules:
    return take_terms(later, document.rules) if document.terms_continue else later


def build_table(rules: Rules, say: Translator, other: Rules | None = None) -> TariffTable:
    """Tabulate tariffs, and mark those that the other rules lack or have in another order."""
    draft, own = draft_rules(rules, say.language), _get_tariffs(rules)
    others = _get_tariffs(other or rules) or own
    kept = zip((one for one in own if one in others), (one for one in others if one in own), strict=False)
    same = [one for one, theirs in kept if one == theirs]
    return TariffTable(
        draft,
        [(label_rule(key, say), text) for key, text in draft.settings.items() if text]
        + ([(label_rule("currency", say), rules.currency)] if rules.currency else []),
        [number for number, one in enumerate(own, start=1) if one not in same],
    )


def _get_tariffs(rules: Rules) -> tuple[Tariff, ...]:
    return rules.commission.tariffs if rules.commission else ()


def _compare(version: SignedVersion, new: RulesDocument, say: Translator) -> ReplacedVersion:
    """List what differs. Tariffs are shown as tables, and the editor's settings in the editor's words."""
    old = version.rules
    before, after = (draft_rules(one, say.language).settings for one in (old, new.rules))
    changes = [
        ChangedRule(
            label_rule(key, say),
            f"rules.{key}",
            *(RuleValue(text, say.language) if text else None for text in (before[key], after[key])),
        )
        for key in SETTINGS
        if before[key] != after[key]
    ]
    shown = (_TARIFFS, *(f"rules.{key}" for key in SETTINGS))
    every = list_changed_rules(new.model_copy(update={"rules": old}), new, say)
    changes += (one for one in every if one.key != "rules.commission" and not one.key.startswith(shown))
    has_same_tariffs = _get_tariffs(old) == _get_tariffs(new.rules)
    return ReplacedVersion(version, None if has_same_tariffs else build_table(old, say, new.rules), changes)


def _list_lint_warnings(document: RulesDocument) -> Iterator[RuleWarning]:
    """Yield the warnings of `rules check`, except those that the reading by currency settles."""
    is_tax_for_yen = has_default_tax(document.rules)
    for place, text in lint_rules(document):
        if place.endswith(".spread"):  # a signed document states every default, so this one means nothing
            continue
        is_about_currency = place.startswith(_TARIFFS) and "`currency`" in text  # see _check_currencies
        if not is_about_currency and not (is_tax_for_yen and place == "rules.consumption_tax"):
            yield place, text


def _check_currencies(store: StoreReader, document: RulesDocument, old: Rules) -> Iterator[RuleWarning]:
    """Say how amounts without a currency are read. The tariffs' currency can decide that for fees, too."""
    rules, is_in_tokyo = document.rules, has_tokyo_time(store.network_state.now, document.from_trade_date)
    reader = RulesReader(rules, is_in_tokyo)
    for number, tariff in enumerate(_get_tariffs(rules), start=1):
        if list_amounts(tariff) and not (rules.currency or tariff.currency or names_market(tariff)):
            if currency := reader.find_charge_currency(tariff):
                yield f"{_TARIFFS}[{number}]", CodedText("tariff_implied_currency", currency=currency)
            else:
                yield f"{_TARIFFS}[{number}]", CodedText("tariff_any_currency")
    before = dict(list_doubtful_settings(old, is_in_tokyo=is_in_tokyo))
    for place, text in list_doubtful_settings(rules, is_in_tokyo=is_in_tokyo):
        if not place.startswith("commission") and before.get(place, text) != text:
            yield place, text
