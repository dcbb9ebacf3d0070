"""List the work queue's items for unknown codes: one for each code, however many messages wait for it."""

from collections.abc import Iterator
from datetime import date
from urllib.parse import urlencode

from canonical.guest_ids import is_guest_id
from canonical.identifiers import FundAccount
from node.consortium.securities.resolver import name_claimants
from node.pipeline.funds.records import format_code
from node.pipeline.history.waiting_messages import list_waiting
from node.pipeline.ssis.ssi import list_pending_changes
from node.pipeline.terms.code_lookup import try_validate
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.pipeline.trade_view.waiting_corrections import list_delaying_codes
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.dismissals import build_item_key
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.unknown_codes import list_awaited_codes


def list_waiting_items(builder: QueueItemBuilder, only: TradeSummary | None = None) -> Iterator[QueueItem]:
    """Yield an item for each unknown code. only: the trade whose corrections must wait for it."""
    waiting = list_waiting(builder.view.connection, builder.institution)
    in_corrections = {code.code for message in waiting if message.original for code in message.codes}
    delaying = list_delaying_codes(builder.view.connection, only, waiting) if only else None
    for one in list_awaited_codes(builder.view, builder.institution):
        if delaying is not None and one.code not in delaying:
            continue
        if one.kind == "security":
            (title, step), link = _describe_security(builder, one.code, one.count), None
        elif one.kind == "counterparty":
            title = words("waiting_counterparty", code=one.code, count=one.count)
            link = f"/settings/guests/new?{urlencode(one.model_dump(include={'code', 'scheme'}))}"
            step = words("waiting_add_guest")
        else:
            title = words("waiting_fund", code=one.code, count=one.count)
            step, link = describe_fund_step(
                builder.view, builder.institution, one.code, one.scheme, one.investor
            )
        references = ", ".join(one.references) + (", …" if one.count > len(one.references) else "")
        note = words("waiting_references", references=references) if one.count > 1 else None
        if one.code in in_corrections:
            note = words("waiting_original_in_force", references=references)
        key = build_item_key("waiting", one.kind, one.investor, one.scheme, one.code)
        yield builder.without_trade(
            one.since,
            QueueCause.WAITING,
            key=key,
            group=key,
            reference=one.references[0],
            title=title,
            step=step,
            note=note,
            deadline=one.deadline,
            link=link,
        )


def describe_fund_step(
    view: StoreReader, lei: str, code: str, scheme: str, investor: str
) -> tuple[Words, str]:
    """Return how a firm adds an unknown fund code, and the path of that screen."""
    if is_guest_id(investor):
        account = try_validate(FundAccount, {"code": code, "scheme": scheme})
        form = {"id": investor, "fund": format_code(account) if account else code}
        return words(
            "guests_add_fund", name=view.name_of(investor)
        ), f"/settings/guests/edit?{urlencode(form)}"
    if change := _find_pending_change(view, lei, code, scheme, investor):
        return words("offer_code_pending"), f"/settings/funds/change?{urlencode({'id': change})}"
    link = f"/settings/funds/new?{urlencode({'code': code, 'investor': investor, 'scheme': scheme})}"
    if investor in ("", lei):
        return words("waiting_add_fund"), link
    return words("waiting_add_alias", investor=view.name_of(investor)), link


def _find_pending_change(view: StoreReader, lei: str, code: str, scheme: str, investor: str) -> str | None:
    """Return the id of a firm's proposal that would add a fund code."""
    account = try_validate(FundAccount, {"code": code, "scheme": scheme or "proprietary"})
    for name, proposed, *_ in list_pending_changes(view.connection, lei):
        funds = (one.fund for one in proposed.funds or ())
        if any(investor in ("", one.investor) and account in one.codes for one in funds):
            return name
    return None


def _describe_security(builder: QueueItemBuilder, code: str, count: int) -> tuple[Words, Words]:
    """Return title and step for a security's code, which is either contested or unknown."""
    if rivals := name_claimants(builder.view.network_state.securities.list_candidates(code, date.max)):
        title = words("waiting_contested", code=code, securities=rivals, count=count)
        return title, words("waiting_decide_ticker")
    return words("waiting_security", code=code, count=count), words("waiting_add_security")
