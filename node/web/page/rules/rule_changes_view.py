"""Settings, Rules: each counterparty's tariffs, pending changes, and signing or declining one."""

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import date
from functools import partial
from http import HTTPStatus
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo

from adapters.links.http.call import FORM, HttpRequest, HttpResponse, Route, http_error, see_other
from adapters.messages import CodedText, translate
from node.consortium.network.act import AgreeRules
from node.consortium.network_state.proposals import Proposal, ProposalState
from node.core.rules.mandate import describe_bounds
from node.core.rules.rule_cures import RuleCure, describe_rule_cure, read_cure
from node.operations.governance.signing_requests import FILE_BYTES_MAX, parse_signed_rules
from node.pipeline.clients.permissions import Permission
from node.reporting.inspection.rule_proposals import (
    PendingSignature,
    RuleProposal,
    is_misstated,
    list_declined,
    list_pending_signatures,
    list_rule_proposals,
)
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.rules.rule_review import RuleReview, TariffTable, build_table, review_rules
from node.web.page.rules.rule_signing import (
    Signer,
    SigningOffer,
    build_signing_offer,
    list_signers,
    render_for,
)
from node.web.page.rules.rule_trial import FUNDS_MAX, RuleTrial, try_rules
from node.web.page.rules.rule_versions import SignedVersion, list_relationships, list_versions
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.multipart import MULTIPART, find_uploaded_file
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, Viewer, ViewResult
from node.workflow.action_handlers.late_answers import NOT_INSTRUCTED
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.action_handlers.rule_signatures import may_answer

PATH: Final = "/rules"
_DOCUMENT_POLLS, _POLL_SECONDS = 15, 0.2
_SUCCESSES: Final = (ActionStatus.DONE, ActionStatus.PROPOSED)
_RESULTS: Final = (*_SUCCESSES, "asked", "refused", "declined")
_HISTORY_MAX: Final = 20  # versions for each counterparty


@dataclass(frozen=True, slots=True)
class RuleChangeRow:
    """A pending rule change as displayed. review, trial, offer: None if this node cannot read the rules.

    signers: none while only a colleague has signed. pending: that colleague's signature.
    """

    proposal: RuleProposal
    counterparty: str
    signers: list[Signer]
    pending: PendingSignature | None
    is_misstated: bool
    review: RuleReview | None = None
    trial: RuleTrial | None = None
    offer: SigningOffer | None = None


class EndedChange(NamedTuple):
    """An agreed or declined rule change. counterparty: its name. void: why it never applies, if so."""

    act: AgreeRules
    counterparty: str
    signers: list[Signer]
    void: str


@dataclass(frozen=True, slots=True)
class CounterpartyTariffs:
    """The tariffs with one counterparty. versions: today's and later ones; none if they are unreadable."""

    lei: str
    name: str
    versions: list[tuple[SignedVersion, TariffTable]]
    cure: RuleCure
    cure_texts: list[CodedText]
    history: list[EndedChange]


def views(sources: PageData, asking: ActionClient) -> tuple[PageView, ...]:
    """Return the view of tariffs and pending rule changes."""
    return (
        PageView(PATH, Permission.INSTITUTION, partial(_show, sources, asking), section="tariff_section"),
    )


def routes(guard: PageAccess, sources: PageData, asking: ActionClient, framed: Framed) -> tuple[Route, ...]:
    """Return the POST routes of the screen."""
    upload = partial(_upload, sources, asking, framed)
    return (
        guard.act(PATH, Permission.ACT, upload, FILE_BYTES_MAX, bodies=(MULTIPART, FORM)),
        guard.act(f"{PATH}/request", Permission.ACT, partial(_download, sources, asking, framed)),
        *(  # the node checks the roles, which differ
            guard.act(
                f"{PATH}/{step}",
                Permission.INSTITUTION,
                partial(_take_step, sources, asking, framed, step=step),
                FILE_BYTES_MAX,
            )
            for step in ("sign", "answer", "decline")
        ),
    )


def send_signing_request(text: str, version: int) -> HttpResponse:
    """Return a signing request as a download."""
    headers = {"Content-Disposition": f'attachment; filename="rules-{version}.json"'}
    return HttpResponse(HTTPStatus.OK, text.encode(), "application/json", headers)


async def _show(sources: PageData, asking: ActionClient, call: HttpRequest, reader: Viewer) -> ViewResult:
    result = call.query.get("result", "")
    return await _build_page(sources, asking, reader, result if result in _RESULTS else "")


async def _build_page(
    sources: PageData, asking: ActionClient, reader: Viewer, result: str, reason: str = ""
) -> ViewResult:
    today = sources.now().astimezone(ZoneInfo(sources.time_zone)).date()

    def query(store: StoreReader, index: TradeIndex) -> tuple[dict[str, object], list[int]]:
        firm, state = reader.rights.institution, store.network_state
        rows, tariffs = list(_iter_rows(store, index, reader, today)), _list_tariffs(store, reader, today)
        declined = [_describe_ended(store, reader, one) for one, _ in list_declined(store, firm, today)]
        shown: list[RuleChangeRow | EndedChange] = [
            *rows,
            *declined,
            *(one for each in tariffs for one in each.history),
        ]
        bounds = state.mandates.get_bounds(firm)
        return {
            "rows": rows,
            "declined": declined,
            "counterparties": tariffs,
            "has_guests": bool(state.guests.of_sponsor(firm)),
            "has_mandates": not state.mandates.find_release_problem(state),
            "bounds": "" if bounds.is_empty else render_for(reader, describe_bounds(bounds)),
        }, [one.position for change in shown for one in change.signers if one.sp]

    values, positions = await sources.ask(query, reader.language)
    notes = (
        await asking.ask(reader.person.name, "read rule notes", {"positions": positions})
        if positions
        else None
    )
    values |= {
        "notes": notes.more if notes else {},
        "can_act": reader.person.may(Permission.ACT),
        "can_decline": _may_decide(reader),
        "may_answer": partial(may_answer, reader.person),
        "has_succeeded": result in _RESULTS,
    }
    return ViewResult("rule_changes.html", {**values, "result": result, "reason": reason})


def _may_decide(reader: Viewer) -> bool:
    return reader.person.may(Permission.ACT) or reader.person.may(Permission.APPROVE)


def _iter_rows(store: StoreReader, index: TradeIndex, reader: Viewer, today: date) -> Iterator[RuleChangeRow]:
    firm, state = reader.rights.institution, store.network_state
    waiting = {one.anchor: one for one in list_pending_signatures(store, firm, today)}
    drafts = (
        RuleProposal(name, one.request.agreement, one.counterparty, is_signed=False, document=one.document)
        for name, one in waiting.items()
        if one.proposal is None
    )
    proposals = [*drafts, *list_rule_proposals(store, firm, today)]
    for one in proposals:
        signers = list_signers(store, found) if (found := state.proposals.get_open(one.id)) else []
        row = RuleChangeRow(
            one, store.name_of(one.counterparty), signers, waiting.get(one.id), is_misstated(store, one)
        )
        if one.document is not None:
            proposed_on, share = state.agreed.get_proposal_day(one.act) or today, FUNDS_MAX // len(proposals)
            review = review_rules(store, one.document, reader, today, proposed_on)
            trial = try_rules(store, index, one.document, firm, today, review=review, funds_max=share)
            offer = build_signing_offer(store, reader, one.document, today, one.id)
            row = replace(row, review=review, trial=trial, offer=offer)
        yield row


def _list_tariffs(store: StoreReader, reader: Viewer, today: date) -> list[CounterpartyTariffs]:
    say, found = get_translator(reader.language), list[CounterpartyTariffs]()
    ended = dict[tuple[str, str], list[Proposal]]()
    for each in reversed(store.network_state.proposals.all):
        if isinstance(each.act, AgreeRules) and each.state in (ProposalState.DECIDED, ProposalState.DECLINED):
            ended.setdefault((each.act.broker, each.act.investor), []).append(each)
    for lei, sides in list_relationships(store, reader.rights.institution).items():
        versions = [(one, build_table(one.rules, say)) for one in list_versions(store, sides, today)]
        cure = read_cure(versions[0][0].rules) if versions else RuleCure()
        history = [_describe_ended(store, reader, one) for one in ended.get(sides, [])[:_HISTORY_MAX]]
        found.append(
            CounterpartyTariffs(
                lei, store.name_of(lei), versions, cure, list(describe_rule_cure(cure)), history
            )
        )
    return sorted(found, key=lambda one: one.name)


def _describe_ended(store: StoreReader, reader: Viewer, proposal: Proposal) -> EndedChange:
    act = proposal.act
    assert isinstance(act, AgreeRules), "the caller has chosen proposals of rules"
    other = act.investor if reader.rights.institution == act.broker else act.broker
    void = store.network_state.agreed.list_void((act.broker, act.investor)).get(act.version)
    reason = render_for(reader, void if proposal.state is ProposalState.DECIDED else None)
    return EndedChange(act, store.name_of(other), list_signers(store, proposal), reason)


async def _take_step(
    sources: PageData,
    asking: ActionClient,
    framed: Framed,
    call: HttpRequest,
    reader: Viewer,
    form: Form,
    *,
    step: str,
) -> HttpResponse:
    """Pass a signature, its approval or rejection, or the refusal of a proposal to the node."""
    if not _may_decide(reader):
        raise http_error(HTTPStatus.FORBIDDEN, CodedText("rules_result_staff_forbidden"))
    approves, ticked = form.get("do") == "approve", form.get(NOT_INSTRUCTED, "").split()
    what = {name: form.get(name, "") for name in ("document", "proposal", "id", "reason")}
    status, more = await asking.ask(
        reader.person.name, f"{step} rules", {**what, "approve": approves, NOT_INSTRUCTED: ticked}
    )
    if status not in _SUCCESSES:
        reason = translate(reader.language, more.get("code"), more.get("parameters", {})) or more.get(
            "reason", ""
        )
        return framed(await _build_page(sources, asking, reader, f"staff_{status}", reason), call, reader)
    if "document" in more:
        await _await_document(sources, more["document"])
    results = {"sign": "asked", "decline": "declined", "answer": status if approves else "refused"}
    return see_other(f"{PATH}?result={results[step]}")


async def _download(
    sources: PageData, asking: ActionClient, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    response = await asking.ask(reader.person.name, "request rules", {"proposal": form.get("proposal", "")})
    if response.status is ActionStatus.DONE:
        return send_signing_request(response.more["request"], response.more["version"])
    page = await _build_page(sources, asking, reader, response.status, response.more.get("reason", ""))
    return framed(page, call, reader)


async def _upload(
    sources: PageData, asking: ActionClient, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    """Pass signed rules to the node. Any other file, such as a key chosen by mistake, goes no further."""
    file = find_uploaded_file(call)
    signed = parse_signed_rules(file.content) if file is not None else None
    if signed is None:
        return framed(await _build_page(sources, asking, reader, "unsigned"), call, reader)
    what = {"file": signed.model_dump_json(), NOT_INSTRUCTED: form.get(NOT_INSTRUCTED, "").split()}
    response = await asking.ask(reader.person.name, "submit rules", what)
    if response.status in _SUCCESSES:
        await _await_document(sources, signed.statement.document)
        return see_other(f"{PATH}?result={response.status}")
    page = await _build_page(sources, asking, reader, response.status, response.more.get("reason", ""))
    return framed(page, call, reader)


async def _await_document(sources: PageData, name: str) -> None:
    """Wait until the node has passed a new document to the page's process, which shows it next."""
    for _ in range(_DOCUMENT_POLLS):
        if await sources.ask(lambda store, _: name in store.rules()):
            return
        await asyncio.sleep(_POLL_SECONDS)
