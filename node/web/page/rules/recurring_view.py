"""The review of a cure that changes the rules, or of its withdrawal, and the files for signing it."""

from datetime import date, datetime
from functools import partial
from http import HTTPStatus
from urllib.parse import urlencode

from adapters.links.http.call import HttpRequest, HttpResponse, http_error, parse_query
from canonical.encoding import canonical_bytes
from node.consortium.encryption.document import DocumentKind
from node.core.base.output_model import OutputModel
from node.core.rules.document import RulesDocument
from node.core.rules.rule_cures import withdraw_cure
from node.operations.governance.documents import format_rules
from node.operations.governance.signing_requests import build_signing_request
from node.operations.governance.statements import build_document
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.open_trades.break_groups import group_breaks
from node.reporting.breaks.open_trades.causes import break_key
from node.reporting.breaks.open_trades.open_trade_reader import OpenTradeReader, build_viewer
from node.reporting.breaks.touches.rule_offers import (
    draft_cure,
    draft_unchanged,
    find_sides,
    get_recent_days,
    list_rule_offers,
)
from node.reporting.breaks.touches.touches import list_touches
from node.reporting.inspection.rule_proposals import continue_terms
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.rules.rule_changes_view import send_signing_request
from node.web.page.rules.rule_review import review_rules
from node.web.page.rules.rule_signing import build_signing_offer
from node.web.page.rules.rule_trial import try_rules
from node.web.page.shell.day_fields import TypedDay
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult

_TOML = "application/toml; charset=utf-8"


class RecurringQuery(OutputModel):
    """The URL parameters of the review. since: the first trade date of the new rules.

    withdraw: the key names a cure that is in force. day: released addresses have it; it changes nothing.
    """

    day: date | None = None
    since: TypedDay | None = None
    withdraw: bool = False


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views of a cure and of its proposed rules: as TOML, and for signing."""
    return (
        PageView("/habits/{key}", Permission.INSTITUTION, partial(_review, sources)),
        PageView("/habits/{key}/rules.toml", Permission.INSTITUTION, partial(_document, sources)),
        PageView("/habits/{key}/request.json", Permission.INSTITUTION, partial(_signing_request, sources)),
    )


async def _review(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    document, firm = await _load_draft(sources, call, reader), reader.rights.institution

    def question(store: StoreReader, index: TradeIndex) -> dict[str, object]:
        today = sources.now().astimezone(store.zone).date()
        review = review_rules(store, document, reader, today, today)
        return {
            "called": store.name_of(document.investor if firm == document.broker else document.broker),
            "review": review,
            "trial": try_rules(store, index, document, firm, today, review=review),
            "offer": build_signing_offer(store, reader, document, today),
        }

    withdraws = parse_query(call, RecurringQuery).withdraw
    values = await sources.ask(question, reader.language) | {
        "document": document,
        "key": call.names["key"],
        "withdraws": withdraws,
        "query": urlencode(
            {"since": document.from_trade_date, **({"withdraw": "true"} if withdraws else {})}
        ),
        "can_act": reader.person.may(Permission.ACT),
    }
    return ViewResult("recurring_difference.html", values)


async def _load_draft(sources: PageData, call: HttpRequest, reader: Viewer) -> RulesDocument:
    """Draft the rules that an address names. Raises HttpError if they are no longer offered."""
    asked, firm, key = parse_query(call, RecurringQuery), reader.rights.institution, call.names["key"]

    def question(store: StoreReader, index: TradeIndex) -> RulesDocument | None:
        at = sources.now().astimezone(store.zone)
        if asked.withdraw:
            return _draft_withdrawal(store, firm, key, max(asked.since or date.min, at.date()), at.date())
        return _draft_offer(store, index, firm, key, at, since=asked.since)

    if (found := await sources.ask(question, reader.language)) is None:
        raise http_error(HTTPStatus.NOT_FOUND, "this change is made already, or not needed: go back to Today")
    return found


def _draft_withdrawal(
    store: StoreReader, firm: str, key: str, day: date, today: date
) -> RulesDocument | None:
    subject, _, other = key.partition("-")
    if (sides := find_sides(store, firm, other)) is None:
        return None
    draft = draft_unchanged(store, sides, day, today)
    rules = withdraw_cure(draft.rules, subject)
    return (
        continue_terms(store, draft.model_copy(update={"rules": rules}), today)
        if rules != draft.rules
        else None
    )


def _draft_offer(
    store: StoreReader, index: TradeIndex, firm: str, key: str, at: datetime, *, since: date | None
) -> RulesDocument | None:
    """Draft an offer's rules. key: the offer's, or that of one of its breaks."""
    touches = list_touches(store, index, firm, *get_recent_days(at.date()), at)
    trades = OpenTradeReader().of(store, firm, index.list_open(firm), at)
    for group in group_breaks(trades, build_viewer(store, firm)):
        if break_key(group) == key and group.is_recurring:
            key = f"{TouchCause.ROUNDING}-{group.counterparty}"
    for one in list_rule_offers(store, index, firm, at.date(), open_trades=trades, touches=touches):
        if one.key == key and one.document is not None:
            sides = one.document.broker, one.document.investor
            return draft_cure(store, sides, one.cure, since, at.date()) if since else one.document
    return None


async def _document(sources: PageData, call: HttpRequest, reader: Viewer) -> HttpResponse:
    document = await _load_draft(sources, call, reader)
    headers = {"Content-Disposition": f'attachment; filename="rules-{document.version}.toml"'}
    return HttpResponse(HTTPStatus.OK, format_rules(document), _TOML, headers)


async def _signing_request(sources: PageData, call: HttpRequest, reader: Viewer) -> HttpResponse:
    rules = await _load_draft(sources, call, reader)

    def build(store: StoreReader, _: TradeIndex) -> str:
        text = canonical_bytes(rules)
        document = build_document(store.network, rules.broker, rules.investor, DocumentKind.RULES, text)
        return build_signing_request(store, reader.rights.institution, document).model_dump_json()

    return send_signing_request(await sources.ask(build), rules.version)
