"""Says what a client's tables will lack in the markets of its SSIs. A sample may have no row for them."""

from collections.abc import Iterator, Sequence
from datetime import date
from typing import Final

from canonical.market import market_for
from canonical.message import Role
from canonical.settlement.participants import is_bic
from canonical.settlement.standing_details import StandingDetail
from node.onboarding.new_client.table_survey import TableSurvey
from node.pipeline.tables.columns.layout import NO_TAX, TAX_ADDED, TAX_INCLUDED
from node.pipeline.tables.columns.meanings import COMMISSION, VENUE

_TAX_QUESTION: Final = "tax:(JP, JPY)"  # the one market whose commission is taxed without signed rules


def list_market_remarks(survey: TableSurvey, ssis: Sequence[StandingDetail]) -> Iterator[str]:
    """Yield what the operator should ask the firm before its first trade in one of its markets."""
    layout, countries = survey.file.layout, {_find_country(one) for one in ssis if not one.is_end}
    if "JP" in countries and _is_tax_open(survey):
        yield (
            "the SSIs cover Japan, and no column has the consumption tax, so Japanese rows may be rejected. "
            f"Ask the firm, and give `--answer '{_TAX_QUESTION}={NO_TAX}'` if no tax is charged, "
            f"`={TAX_INCLUDED}` if the commission includes it, or `={TAX_ADDED}`"
        )
    if layout.known.own.role is Role.BROKER and VENUE not in layout.columns:  # only the broker knows it
        markets = (market_for(layout.known.directory.network.markets, one, date.max) for one in countries)
        for name in sorted({one.name for one in markets if one and "venue" in one.needs}):
            yield (
                f"{name} requires the place of trade, and no column has it. Unless the counterparty states "
                "it, instructions are held or rejected. Ask the firm for a column"
            )


def _find_country(ssi: StandingDetail) -> str:
    """Return the country of an SSI's market, else of its depository or securities; empty if it has none."""
    code = ssi.market or ssi.place or (ssi.security or "")[:2]
    return code[4:6] if is_bic(code) else code


def _is_tax_open(survey: TableSurvey) -> bool:
    """Return whether a Japanese row can raise a question that is neither answered nor asked already."""
    columns, answered = survey.file.layout.columns, survey.file.form.questions.values()
    if _TAX_QUESTION in (*survey.questions, *survey.dependent, *(one.name for one in answered)):
        return False
    is_given = survey.given.get(_TAX_QUESTION) in (NO_TAX, TAX_ADDED, TAX_INCLUDED)
    return COMMISSION in columns and not survey.file.layout.tax_columns and not is_given
