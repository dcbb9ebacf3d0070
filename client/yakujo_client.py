"""A client of a Yakujo node's API. Copy this file beside your program. It needs Python 3.9.

    client = Client("https://node.example:8443", token)
    client.submit({"messages": [...]}, idempotency_key="2026-11-20/1")
    for answer in client.take_answers():
        ...

scripts/python_client.py writes this file from the API's document.
"""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Mapping
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import TYPE_CHECKING, Any, Literal, TypedDict, Union
from urllib.parse import quote, urlencode, urlsplit

if TYPE_CHECKING:
    from ssl import SSLContext
    from typing import NotRequired

AGAIN_SECONDS = 1.0
AWAY = (HTTPStatus.BAD_GATEWAY, HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT)  # says a proxy


class RejectedError(Exception):
    """The node rejected a request. The text says what to do.

    status: the HTTP status. problems: all errors, each with its `field`. retry_after: seconds after which the
    same request can succeed; None if it must be corrected first.
    """

    def __init__(self, status: int, details: Mapping[str, Any], retry_after: float | None) -> None:
        problems = [f"{one['field']}: {one['text']}" for one in details.get("problems", ())]
        super().__init__("; ".join([f"{status}: {details.get('detail', 'no reason given')}", *problems]))
        self.status = status
        self.problems: list[dict[str, Any]] = list(details.get("problems", ()))
        self.retry_after = retry_after


class Caller:
    """An HTTP client for one node.

    url: its address, such as https://node.example:8443. tls: for a private certificate authority.
    patience_seconds: how long `take_answers` and `follow_events` retry while the node is unreachable.
    """

    def __init__(
        self, url: str, token: str, *, tls: SSLContext | None = None, patience_seconds: float = 600.0
    ) -> None:
        self._url = urlsplit(url)
        if self._url.scheme not in ("http", "https") or not self._url.hostname:
            raise ValueError(f"{url} is not a node's URL: write it like https://node.example:8443")
        self._token = token.strip()  # as a file has it, with the end of its line
        self._tls = tls
        self._patience_seconds = patience_seconds

    def _call(
        self,
        method: str,
        path: str,
        asked: Mapping[str, object] | None = None,
        *,
        headers: Mapping[str, str | None] | None = None,
        body: object = None,
    ) -> bytes:
        """The body of the reply. Raises RejectedError, OSError, HTTPException."""
        connection, reply = self._reply(method, path, asked or {}, headers or {}, body)
        with closing(connection):
            return reply.read()

    def _reply(
        self,
        method: str,
        path: str,
        asked: Mapping[str, object],
        headers: Mapping[str, str | None],
        body: object,
    ) -> tuple[HTTPConnection, HTTPResponse]:
        query = urlencode({name: value for name, value in asked.items() if value is not None})
        sent = {name: value.encode() for name, value in headers.items() if value}
        sent["Authorization"] = f"Bearer {self._token}".encode()
        raw = None if body is None else json.dumps(body, ensure_ascii=False).encode()
        if raw is not None:
            sent["Content-Type"] = b"application/json"
        connection = self._connection()
        try:
            connection.request(method, f"{self._url.path.rstrip('/')}{path}?{query}".rstrip("?"), raw, sent)
            reply = connection.getresponse()
        except BaseException:
            connection.close()
            raise
        if reply.status < HTTPStatus.BAD_REQUEST:
            return connection, reply
        with closing(connection):
            raise _rejected(reply)

    def _connection(self) -> HTTPConnection:
        """Open a new connection, so that threads can share a client. A long poll lasts up to 60 seconds."""
        host, port = self._url.hostname or "", self._url.port
        if self._url.scheme == "https":
            return HTTPSConnection(host, port, timeout=90.0, context=self._tls)
        return HTTPConnection(host, port, timeout=90.0)

    def _events(self, path: str, last_event_id: str | None) -> Iterator[Any]:
        """Yield events indefinitely, resuming after the last one if the connection breaks."""
        heard = time.monotonic()
        while True:
            try:
                headers = {"Last-Event-ID": last_event_id}
                connection, reply = self._reply("GET", path, {}, headers, None)
                with closing(connection):
                    for event in _parsed(reply):
                        if event is not None:
                            last_event_id = event["id"] or last_event_id
                            yield event
                        heard = time.monotonic()  # however long the program has taken
            except (OSError, HTTPException, RejectedError) as error:
                self._wait_after(error, heard)
            else:
                time.sleep(AGAIN_SECONDS)

    def _wait_after(self, error: Exception, heard: float) -> None:
        """Wait before a retry, or raise the error if retrying is pointless.

        heard: when the node last responded.
        """
        pause = error.retry_after if isinstance(error, RejectedError) else AGAIN_SECONDS
        if pause is None or time.monotonic() + pause > heard + self._patience_seconds:
            raise error
        time.sleep(pause)


def _rejected(reply: HTTPResponse) -> RejectedError:
    raw, again = reply.read(), reply.headers.get("Retry-After", "")
    try:
        details = json.loads(raw)
    except ValueError:  # something between here and the node has answered
        details = {}
    return RejectedError(
        reply.status,
        details if isinstance(details, dict) else {},
        float(again) if again.isdecimal() else AGAIN_SECONDS if reply.status in AWAY else None,
    )


def _parsed(reply: HTTPResponse) -> Iterator[dict[str, Any] | None]:
    """Server-sent events, each once it is whole; None for a heartbeat."""
    fields: dict[str, str] = {}
    while line := reply.readline():
        text = line.decode().rstrip("\r\n")
        name, _, value = text.partition(":")
        if text and name:
            value = value[1:] if value.startswith(" ") else value
            fields[name] = f"{fields[name]}\n{value}" if name == "data" and name in fields else value
        elif text:
            yield None
        elif "data" in fields:
            yield {
                "event": fields.get("event", ""),
                "id": fields.get("id", ""),
                "data": json.loads(fields["data"]),
            }
            fields = {}
        else:
            fields = {}


def _in_path(name: str) -> str:
    return quote(name, safe="")


AccountScheme = Literal["bic", "jasdec", "omgeo", "dtcc", "proprietary"]
AccrualConvention = Literal[
    "japan",
    "us_treasury",
    "gilt",
    "actual/actual",
    "actual/365",
    "actual/360",
    "30/360",
    "30/360us",
    "30e/360",
]
Act = Literal[
    "accept",
    "affirm",
    "confirm",
    "consent",
    "cancel",
    "refuse",
    "correct",
    "withdraw",
    "dispute",
    "retract",
    "pair",
    "release",
    "reinstruct",
    "recalculate",
    "further_trade",
    "replace_earlier",
    "custodian_cancelled",
    "approve_details",
    "confirm_date",
    "not_instructed",
    "instructed_by_hand",
    "confirm_figures",
    "another_trade",
    "take_over",
]
Acts = Literal["you", "they", "both"]
AnswerStatus = Literal[
    "received",
    "refused",
    "pending",
    "mismatched",
    "funds_mismatched",
    "matched",
    "within_tolerance",
    "unmatched",
    "alleged",
    "cancelled",
    "cancel_requested",
    "cancel_asked",
    "amend_requested",
    "amend_asked",
    "cancel_refused",
    "amend_refused",
    "calculated",
]
AuditOutcome = Literal[
    "done",
    "sending",
    "awaiting_approval",
    "rejected",
    "withdrawn",
    "replaced",
    "author_removed",
    "lapsed",
    "expired",
    "not_on_ledger",
]
Awaited = Literal["trust_bank"]
Bands = Literal["whole", "marginal"]
BookDifferenceKind = Literal[
    "uncancelled", "not_booked", "not_agreed", "quantity", "currency", "settlement_date", "price", "amount"
]
BooksState = Literal[
    "comparing", "differs", "incomplete", "missing", "outdated", "partial", "pending", "agrees"
]
BulkAction = Literal[
    "accept",
    "pair",
    "reinstruct",
    "further_trade",
    "withdraw",
    "dispute",
    "consent",
    "refuse",
    "recalculate",
    "not_instructed",
    "instructed_by_hand",
    "confirm_figures",
]
By = Literal["quantity", "gross"]
Capacity = Literal[
    "agency", "agent_for_member", "individual", "principal", "proprietary", "riskless_principal"
]
ChainRole = Literal["agent", "intermediary", "custodian", "owner"]
Code = Literal["EXCT", "PTOL", "PTMX", "MNMX", "NUFM", "CPOP", "TELL"]
CommissionBasis = Literal["per_unit", "rate", "amount"]
CureKind = Literal["tolerance", "agreeing_rule", "alias", "ssi", "declaration", "calendar"]
DatedBy = Literal["trade_date", "settlement_date"]
Discounted = Literal["last", "first"]
Exclusion = Literal[
    "not_found",
    "both_sides",
    "cancelled",
    "not_final",
    "under_way",
    "proposed",
    "same_trade",
    "agreed",
    "change_pending",
    "not_asked",
    "withheld",
    "no_figures",
    "still_differs",
    "wrong_amount",
    "no_partner",
    "several_partners",
    "not_sent",
    "already_sent",
    "already_disputed",
    "not_possible",
    "unchanged",
    "settled",
    "needs_amendment",
    "not_proved",
    "not_late",
    "no_objection",
    "no_proposal",
    "own_proposal",
    "several_proposals",
]
FeeKind = Literal[
    "regulatory",
    "exchange",
    "stamp",
    "levy",
    "transaction_tax",
    "transfer",
    "local_commission",
    "local_tax",
    "other",
    "research",
    "withholding_tax",
    "markup",
    "rebate",
    "shared_commission",
]
Figure = Literal["price", "gross", "commission", "consumption_tax", "fees", "accrued", "net"]
Finality = Literal["final", "provisional", "withdrawn"]
Holder = Literal["investor", "broker", "calculation"]
Kind = Literal[
    "execution_notice",
    "block_response",
    "allocation_instruction",
    "allocation_response",
    "confirmation",
    "investor_calculation",
    "affirmation",
    "cancellation",
    "change_response",
    "calculation_request",
    "reminder",
    "trust_bank_affirmation",
]
Level = Literal["fund", "block", "account"]
LinkKind = Literal[
    "client_order",
    "broker_order",
    "execution",
    "investor_block",
    "broker_block",
    "common",
    "unowned_from_broker",
    "unowned_from_investor",
]
MatchingModel = Literal[
    "tripartite", "bilateral", "own_account", "through", "local", "duplex", "pre_accepted"
]
Mode = Literal["down", "up", "half_up", "half_even", "floor", "ceiling"]
OrderFormat = Literal["basic", "discretionary", "algorithmic", "principal", "program"]
PageRole = Literal["look", "act", "approve", "operate", "administer"]
PeopleAction = Literal["add", "roles", "reset", "remove", "grant", "revoke"]
PredictedResult = Literal["agrees", "fits", "differs", "refused"]
QueueCause = Literal[
    "quantity",
    "price",
    "charges",
    "funds",
    "dates",
    "other",
    "refused",
    "unsent",
    "rejected",
    "upload",
    "overdue",
    "consent",
    "approval",
    "settlement",
    "reminder",
    "rules",
    "relationship",
    "waiting",
    "recalculation",
    "owed",
    "books",
]
Remainder = Literal["largest_fund", "larger_fraction", "larger_order", "receipt"]
Resolution = Literal["tell", "propose"]
Role = Literal["broker", "investor"]
Rule = Literal[
    "undecodable",
    "too_large",
    "empty",
    "structure",
    "required",
    "unknown_field",
    "unknown_code",
    "malformed",
    "check_digit",
    "out_of_range",
    "decimals",
    "date_order",
    "sum",
    "unknown_sender",
    "unknown_party",
    "unknown_instrument",
    "unknown_account",
    "unknown_reference",
    "duplicate",
    "reused_reference",
    "not_allowed",
    "unsupported",
    "unavailable",
]
Saying = Literal["note", "taken", "handed_back", "reminder"]
SecurityKind = Literal["share", "fund", "government_bond", "corporate_bond"]
SecurityScheme = Literal["cusip", "sedol", "local", "ticker"]
SettlementState = Literal[
    "failing", "cancelling", "held", "manual", "sending", "instructed", "settled", "cancelled", "none"
]
Side = Literal["buy", "sell"]
Status = Literal["NMAT", "MISM", "MACH", "MTOL"]
StepName = Literal["gross", "commission", "fee", "consumption_tax", "accrued", "net"]
TouchCause = Literal[
    "unknown_fund",
    "unknown_security",
    "unknown_counterparty",
    "undeclared_cell",
    "no_calendar",
    "rejected",
    "rounding",
    "charges",
    "quantity",
    "price",
    "funds",
    "dates",
    "other_terms",
    "pairing",
    "refused",
    "missing_ssi",
    "held",
    "custodian",
    "possible_duplicate",
    "late_release",
    "unsent",
    "unconfirmed",
    "unaffirmed",
    "consent",
    "manual_change",
]
TradeLineState = Literal["open", "agreed", "changing", "held", "instructed", "uncancelled"]
TradeStatus = Literal["NMAT", "PEND", "MISM", "DISQ", "MAGR", "CANC", "CREQ", "CANA", "UNKN"]
TransactionType = Literal["trade", "collateral", "lending", "repurchase", "other"]
WaitsFor = Literal["us", "them", "custodian", "nobody"]
Way = Literal["central_matching", "affirmation", "local_matching"]


class ActTaken(TypedDict):
    """The action is stored and goes to the ledger once, however often you send it. trade: its id.

    waits: a colleague has to approve it on the page first. preview: if requested; then nothing is stored.
    """

    trade: str
    waits: bool
    preview: NotRequired[ActionPreview]


class ActWanted(TypedDict):
    """An action to take: its name in `act`, or corrected `figures` together with `seen`.

    reason: for the counterparty. A dispute needs one, and a withdrawal may have one.
    preview: only show the effect. previewed: a preview's digest; nothing is sent if the effect differs.
    """

    act: NotRequired[str]
    reason: NotRequired[str]
    seen: NotRequired[int | None]
    figures: NotRequired[dict[str, str]]
    preview: NotRequired[bool]
    previewed: NotRequired[str]


class ActionPreview(TypedDict):
    """The result of a dry run, as far as it concerns your firm.

    is_known: false if there is no result. is_withheld: that is because it would disclose the counterparty's
    figures before you have sent yours. is_too_large: or because the action concerns too many allocations.
    needs_approval: this action on a trade would wait for a second person. Never set with is_withheld.
    is_of_guest: the action is a guest's. Its sponsor's instructions follow, and are not listed.
    late_trades: your references, by trade id, of the late trades that an approver can release on the page.
    digest: changes with the effect. Send it as `previewed` to act only if the effect is still this one.
    """

    messages: list[PreviewedMessage]
    trades: list[PreviewedAgreement]
    instructions: list[PreviewedInstruction]
    is_known: bool
    is_withheld: bool
    is_of_guest: bool
    is_too_large: bool
    needs_approval: bool
    late_trades: NotRequired[dict[str, str]]
    digest: str


class AffectedTrade(TypedDict):
    """A trade's fund that gets another SSI. reference: of the instruction, if there is one.

    state: the trade is open, its instruction is held, or the change contradicts a live instruction.
    """

    state: Literal["open", "held", "live"]
    trade: str
    reference: str
    fund: str
    settlement_date: str


class Affirmation(TypedDict):
    """Step 7: the investor affirms or rejects the broker's figures, with the reason in the remarks.

    account: The one fund that is affirmed or rejected. Without it, the message is for all funds.
    affirmed: True affirms the figures, and false rejects them.
    answers: The reference of the broker's confirmation.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    account: NotRequired[FundAccount]
    affirmed: bool
    answers: str
    broker: Party
    investor: Party
    kind: Literal["affirmation"]
    links: list[Link]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]


class AgreedAllocation(TypedDict):
    """One fund's agreed totals. parts: its figures, once for each price.

    net: in the trade's currency. paid: the amount that settles; none if only its currency is stated.
    """

    account: FundAccount
    terms: Terms
    quantity: str
    net: Money
    paid: NotRequired[Money]
    parts: list[TradeFundFigures]


class AgreedTerms(TypedDict):
    """The terms of an agreed trade. net: the total of its funds, by the currency that is paid."""

    side: Side
    quantity: str
    price: str
    currency: str
    settlement_date: str
    net: dict[str, str]


class Agreeing(TypedDict):
    """The rules on who must confirm or affirm a trade.

    auto_affirm: a confirmation that the shared calculation reproduces is affirmed without the investor.
    confirm_by_calculation: the shared calculation confirms for the broker, once block and allocation match.
    resolve: the response to a difference.
    trust_bank_affirms: the investor's trust bank also affirms the broker's figures, from matching/3 on,
    unless a trade's matching model leaves it out.
    own_figures_first: each side sees the other's commission, tax, fees and net amount only after stating its
    own, from matching/4 on. False is stored as absent: earlier releases do not know the field.
    confirm_by_acceptance: the broker's acceptance of an allocation confirms the investor's amounts in it,
    from matching/7 on. False is stored as absent.
    """

    auto_affirm: bool
    confirm_by_acceptance: NotRequired[bool]
    confirm_by_calculation: bool
    own_figures_first: NotRequired[bool]
    resolve: Resolution
    trust_bank_affirms: NotRequired[bool]
    way: Way


class Agreement(TypedDict):
    """The figures on which both sides agree, and from which custodians are instructed.

    revision: the ledger position that agreed them. block: none for a third party that holds only some funds.
    stepped_out: the allocations that another broker confirms and settles.
    """

    revision: int
    block: NotRequired[BlockFigures]
    funds: list[AgreedAllocation]
    stepped_out: list[TradeAllocation]


class AllocationInstruction(TypedDict):
    """Step 3: the investor allocates the block to funds.

    allocations: The quantity of each fund.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    allocations: list[TradeAllocation]
    as_stated: NotRequired[AsStated]
    block: BlockFigures
    broker: Party
    investor: Party
    kind: Literal["allocation_instruction"]
    links: list[Link]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]
    terms: Terms


class AllocationResponse(TypedDict):
    """Step 4: the broker accepts the allocation, or rejects it in full or for some funds.

    agreed: True accepts the allocation, and false rejects it.
    answers: The reference of the asset manager's allocation.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    refused_accounts: The funds whose allocation is rejected. A rejection without any is for all funds.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    agreed: bool
    answers: str
    broker: Party
    investor: Party
    kind: Literal["allocation_response"]
    links: list[Link]
    reference: str
    refused_accounts: list[FundAccount]
    remarks: NotRequired[str]
    replaces: NotRequired[str]


class Answer(TypedDict):
    """The status reported to a client for one raw message, which may hold several canonical messages.

    awaits: Whose affirmation is missing although both sides agree on the trade.
    awaits_cancellation: A trade that this one may rebook, and whose cancellation awaits consent. Do not
        settle yet.
    block: With status `alleged`: the counterparty's block trade.
    calculated: The calculation for each fund of the message.
    calculation: The figures under the agreed rules, if they are reported and cover a fund of the message.
    cancels: The receiver's earlier message that was cancelled, unless that message gets an answer of its own.
    differences: The differences in the block trade.
    finality: Whether both sides' nodes have confirmed the result. If not, every text begins by saying so.
    id: Unique for each answer to one side, and safe as a file name. A provisional answer has the id of the
        final one with `-p` at its end, and a withdrawn one with `-w`.
    links: With status `alleged`: references to find the trade by.
    outcome: The `id` of the receipt, rejection or result.
    partner: The probable counterpart of an unmatched trade.
    problems: The reasons for a rejection.
    reason: The first field that differs, or the `rule` of the first problem.
    summary: `text` without the texts of the funds, for formats that report each fund separately.
    summary_ja: `text_ja` without the texts of the funds.
    terms: The terms of a calculated or alleged trade.
    text: The whole answer in words.
    text_ja: The differences and their causes in Japanese. Empty if there are none.
    theirs: The references of the counterparty's messages that the status is based on. While the counterparty
        requests a change, they are those of the requests to respond to.
    to: The messages that are answered. With status `alleged`, those of the counterparty.
    trade: The trade's id, empty before there is one.
    """

    awaits: NotRequired[Awaited]
    awaits_cancellation: NotRequired[str]
    block: NotRequired[BlockFigures]
    calculated: list[FundCalculation]
    calculation: NotRequired[Calculation]
    cancels: NotRequired[str]
    differences: list[Difference]
    finality: Finality
    funds: list[FundAnswer]
    id: str
    links: list[Link]
    outcome: str
    partner: NotRequired[Partner]
    problems: list[Problem]
    reason: str
    status: AnswerStatus
    summary: str
    summary_ja: str
    terms: NotRequired[Terms]
    text: str
    text_ja: str
    theirs: list[str]
    to: list[Source]
    trade: str
    trade_date: NotRequired[str]


class AnswerHead(TypedDict):
    """An answer to the submission. /v1/answers gives its content. taken: whether you have acknowledged it."""

    id: str
    kind: str
    status: str
    taken: bool


class AsStated(TypedDict):
    """The sender's names for the security, and the commissions of an allocation without figures.

    They serve FIX copies, and are never matched. Copies in the canonical layout omit them. The sender's node
    sets them from matching/7 on, and replaces a client's values.

    code: The sender's CUSIP or SEDOL, which its node has resolved to the ISIN.
    commissions: The commissions of an allocation that has no other amounts.
    symbol: The sender's ticker: Symbol (55) in FIX.
    symbol_suffix: SymbolSfx (65) in FIX.
    """

    code: NotRequired[SecurityCode]
    commissions: NotRequired[list[PreliminaryCommission]]
    symbol: NotRequired[str]
    symbol_suffix: NotRequired[str]


class AssignedItems(TypedDict):
    """The keys of the items that were assigned, and of those that are no longer in the queue."""

    assigned: list[str]
    gone: list[str]


class AssignmentWanted(TypedDict):
    """Items of the work queue, by `key`. assignee: a colleague's login, or empty for nobody."""

    items: list[str]
    assignee: str


class AuditChange(TypedDict):
    """One value that an action changes, or would have changed. An empty value was not stated.

    reference: of the message; for an SSI, the trades that it applies to. fund: empty for the whole trade.
    """

    reference: str
    fund: str
    field: str
    before: str
    after: str


class AuditEntry(TypedDict):
    """One action of a user, with the colleague's decision if it needed approval.

    action: one of the kinds of /acts; or upload, ssi, guests, rules, dismiss, note, taken, handed_back,
    reminder. trade: its id. references: yours for the trade. file: an upload's name.
    rejected: the user who ended a proposal without effect; `outcome` says how.
    guest: the name of the guest whose side it is. origin: "entered" by your staff, or sent by the guest's
    user ("link") or system ("file").
    """

    action: str
    outcome: AuditOutcome
    channel: NotRequired[Literal["page", "bulk", "api"]]
    by: AuditStep
    approved: NotRequired[AuditStep]
    rejected: NotRequired[AuditStep]
    trade: str
    references: list[str]
    counterparty: str
    counterparty_references: list[str]
    file: str
    changes: list[AuditChange]
    guest: NotRequired[str]
    origin: NotRequired[Literal["entered", "link", "file", "unknown"]]


class AuditPage(TypedDict):
    """A page of the audit trail, the latest first. next: the `before` of the next page; none on the last."""

    entries: list[AuditEntry]
    next: NotRequired[int]


class AuditStep(TypedDict):
    """One user's part in an action. login: empty for notes; `client NAME` for a system that used the API.

    at: in the network's time zone. comment: a reason, or a note's text. position: of the record on the
    ledger; absent while it is on its way there, and for the decision on an SSI.
    """

    name: str
    login: str
    at: str
    comment: str
    position: NotRequired[int]


class Backlog(TypedDict):
    """A firm's received messages that the provider is still processing. A file counts once until begun.

    messages: the firm's own. answers: its custodians' and trust banks'. oldest: when the first was received.
    """

    messages: int
    answers: int
    oldest: str


class Band(TypedDict):
    """What is charged from an amount on. Of rate, per_share and flat one or several, which add up.

    above: the band begins above this gross amount, which itself is in the band below (Japan's tables say
    超 and 以下: jia-sec.co.jp/charge.html); the first one's is 0. rate: of the gross amount. per_share: for
    each unit. flat: once.
    """

    above: str
    flat: str
    per_share: str
    rate: str


class BlockCompared(TypedDict):
    """The tolerance for each field of the block (BLOCK_FIELDS)."""

    currency: Tolerance
    gross: Tolerance
    instrument: Tolerance
    order_format: Tolerance
    price: Tolerance
    quantity: Tolerance
    settlement_date: Tolerance
    side: Tolerance
    trade_date: Tolerance
    venue: Tolerance


class BlockFigures(TypedDict):
    """The quantity and price of the whole block trade.

    gross: Quantity times price, rounded as agreed.
    price: The average price.
    quantity: More than 0, up to 18 digits, 6 of them after the point.
    settlement_currency: In an execution notice, the settlement currency if it is not the trade's. The
        instruction of a fund that settles in another currency is held. From matching/6 on.
    """

    gross: NotRequired[Charge]
    price: Price
    quantity: str
    settlement_currency: NotRequired[str]


class BlockResponse(TypedDict):
    """Step 2: the investor accepts or rejects the block.

    agreed: True accepts the block trade, and false rejects it.
    answers: The reference of the broker's execution notice.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    agreed: bool
    answers: str
    broker: Party
    investor: Party
    kind: Literal["block_response"]
    links: list[Link]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]


class BlotterSummary(TypedDict):
    """A blotter in force. source: its client or user. rows: those compared. unread: the first causes.

    other_counterparties: the number of rows with each firm that is not on the network.
    has_amounts: every row has a net amount. changed: how many blocks have changed since it was received.
    partial_days: earlier dates without a blotter, of which it has only late rows.
    """

    id: str
    file: str
    source: str
    received: str
    days: list[str]
    rows: int
    has_amounts: bool
    unread: list[UnreadRow]
    unread_count: int
    other_counterparties: dict[str, int]
    changed: int
    partial_days: list[str]


class BondCompared(TypedDict):
    """The tolerances for a bond's terms. quantity_type: face amount or units.

    By default days accrued are only reported: the accrued interest itself decides.
    """

    days_accrued: Tolerance
    factor: Tolerance
    quantity_type: Tolerance


class BondTerms(TypedDict):
    """Marks the quantity as a face amount, and holds what a message states of a bond.

    The price is per unit of face amount, so 99.5 percent is 0.995. An empty object only marks a bond.

    days_accrued: Negative in an ex-dividend period.
    factor: The pool factor or index ratio: Factor (228) in FIX. Gross is face amount times factor times
        price.
    """

    days_accrued: NotRequired[int]
    factor: NotRequired[str]


class BookDifference(TypedDict):
    """A difference in one security, side, counterparty and trade date, with the lines that have no equal.

    funds: those that differ in the same way. account, in_books, in_trades: those of the first.
    amount: the net amount of the trades, or else of the rows; quantity times price where there is none.
    blotter: the blotter's id.
    """

    key: str
    kind: BookDifferenceKind
    blotter: str
    trade_date: str
    counterparty_lei: str
    side: Side
    isin: str
    account: str
    field: str
    in_books: str
    in_trades: str
    rows: list[ComparedLine]
    trades: list[ComparedLine]
    more_lines: int
    funds: list[DifferingFund]
    more_funds: int
    amount: str
    currency: str


class BooksStatus(TypedDict):
    """The comparison with a firm's books. blotters: the latest first; "agrees" is about that one's days.

    last_agreed: when the latest blotter that agreed was received. missing: a trade date that lacks its
    blotter. releasable: the ids of the possible duplicates that the books prove to be further trades.
    """

    state: BooksState
    differences: int
    last_agreed: NotRequired[str]
    missing: NotRequired[str]
    blotters: list[BlotterSummary]
    releasable: list[str]


class BulkActsTaken(TypedDict):
    """The trades' ids by outcome. proposed: a colleague has to approve. changed: nothing was sent."""

    sent: list[str]
    proposed: list[str]
    changed: list[str]


class BulkActsWanted(TypedDict):
    """Actions to take. acts: names, and previewed: digests of previews, by trade id. reason: for all."""

    acts: dict[str, str]
    reason: NotRequired[str]
    previewed: NotRequired[dict[str, str]]


class BulkReview(TypedDict):
    """The review of a bulk action: its effect on each trade. Nothing has been sent.

    previews: with `preview`, by trade id, assuming that all included actions are taken in this order.
    """

    included: list[IncludedAct]
    excluded: list[ExcludedAct]
    totals: list[BulkTotal]
    previews: NotRequired[dict[str, ActionPreview]]


class BulkReviewWanted(TypedDict):
    """One action for many trades. trades: their ids, or references of either side. preview: add effects."""

    action: BulkAction
    trades: list[str]
    preview: NotRequired[bool]


class BulkTotal(TypedDict):
    """The included trades in one currency: their number, and the amounts bought and sold."""

    currency: str
    trades: int
    bought: str
    sold: str


class Calculation(TypedDict):
    """A trade's figures as calculated under the agreed rules.

    days_accrued: Set if accrued interest was calculated from coupon terms. Negative in an ex-dividend period.
    funds: The calculated figures of each fund, in the trade's order.
    settlement_date: The settlement date under the rules, if their calendar is known that far. For a bond, it
        is the date up to which interest has accrued.
    working: How each figure was computed, those of the block included.
    """

    block: BlockFigures
    days_accrued: NotRequired[int]
    funds: list[TradeFundFigures]
    settlement_date: NotRequired[str]
    side: Side
    totals: Totals
    working: list[Step]


class CalculationRequest(TypedDict):
    """Step 10: requests a trade's figures by the agreed rules, or adopts them as the author's own.

    about: The reference of any message about the trade, of either side.
    adopts: Whether the author adopts the calculation as its own figures, or only asks for it.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    net: With `adopts`, the net amount of all funds that the author has seen. The request is rejected if the
        calculation gives another amount.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    about: str
    adopts: bool
    broker: Party
    investor: Party
    kind: Literal["calculation_request"]
    links: list[Link]
    net: NotRequired[Money]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]


class Cancellation(TypedDict):
    """Step 8: cancels the author's messages of every kind that have the reference `cancels`.

    account: The one fund to cancel. Without it, all funds are cancelled. From matching/3 on.
    broker: The broker. On the ledger it always has its LEI.
    cancels: The reference of the author's message that is cancelled.
    cancels_earlier: Applies if `cancels` is a pending amendment. If true, the message that it amends is
        cancelled too. Otherwise only the amendment is withdrawn. From matching/8 on.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    account: NotRequired[FundAccount]
    broker: Party
    cancels: str
    cancels_earlier: NotRequired[bool]
    investor: Party
    kind: Literal["cancellation"]
    links: list[Link]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]


class CapacityShare(TypedDict):
    """The part of a confirmed quantity that was traded in one capacity.

    quantity: How much the broker traded in this capacity.
    """

    capacity: Capacity
    quantity: str


class Card(TypedDict):
    """An institution's scorecard for one counterparty.

    response: the time from the institution's first message to the counterparty's, where that came second.
    own_response: the reverse.
    """

    counterparty: str
    role: Role
    trades: int
    agreed: int
    on_time: int
    on_time_share: NotRequired[str]
    mismatches: int
    ended_by_counterparty: int
    ended_by_institution: int
    response: Span
    own_response: Span
    fields: list[CardField]


class CardField(TypedDict):
    """The mismatches of one field with a counterparty, by which side's message resolved them."""

    place: str
    field: str
    mismatches: int
    ended_by_counterparty: int
    ended_by_institution: int


class CarriedField(TypedDict):
    """A value for its author's own instruction, which matching carries and never compares.

    Any name is valid, so that a node can match a field that only a later release can write. For the same
    reason the limits of name, code and list are part of matching/8, and never change.

    code: Up to 64 printable ASCII characters without a space at either end, such as a BIC.
    name: Up to 35 of `a` to `z`, digits and `_`, beginning with a letter. An example is `clearing_place`.
    """

    code: str
    name: str


class CauseFigures(TypedDict):
    """The number of a relationship's trades with one mismatch cause. kind, parts_at: empty if undiagnosed."""

    broker: str
    investor: str
    field: str
    kind: str
    parts_at: str
    trades: int


class ChainParty(TypedDict):
    """One party in the chain from the settlement agent to the owner of the securities.

    account: The party's account at the party before it. The agent's account is at the depository.
    party: A BIC, a code as `SCHEME/number`, or a name. Absent for an owner that is the trading firm or its
        fund, and for an agent that has only a participant number.
    role: The parties of a chain are in the order of these roles.
    """

    account: NotRequired[str]
    party: NotRequired[str]
    role: ChainRole


class ChangeResponse(TypedDict):
    """Step 9: accepts or rejects a change that the counterparty requested after match agreed.

    agreed: True accepts the change. Accepting a replacement that has all figures makes them the author's own.
    answers: The reference of the counterparty's cancellation or replacement.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    agreed: bool
    answers: str
    broker: Party
    investor: Party
    kind: Literal["change_response"]
    links: list[Link]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]


class ChangeState(TypedDict):
    """A change that one side requested after match agreed, and its state.

    by: The side that asks.
    cancels: True if the side cancels the whole trade. Otherwise it replaces or cancels a part.
    differences: If both firms have a pending change, the first 20 differences between the two. Empty if one
        of them cancels the trade, or lacks only a fund or an affirmation. From matching/8 on.
    refused: Whether the counterparty has rejected the request.
    """

    by: Role
    cancels: bool
    differences: NotRequired[list[DraftDifference]]
    refused: bool


class ChangedFigure(TypedDict):
    """A figure that an action changes. account: the fund; none for the block. Empty means not stated."""

    account: NotRequired[str]
    field: str
    before: str
    after: str


class Charge(TypedDict):
    """Money that is never negative: a gross amount, commission or consumption tax.

    currency: An ISO 4217 code.
    """

    amount: str
    currency: str


class Commission(TypedDict):
    """The commission rules. tariffs: the first that fits a part applies; without one, no calculation."""

    level: Level
    rounding: Mode
    spread: Spread
    tariffs: list[Tariff]


class Compare(TypedDict):
    """The tolerances on each level: block, fund, totals and settlement details.

    settlement: for each fund, from matching/3 on. None: the defaults of SettlementCompared.
    bond, second_currency: from matching/5 on. None: the defaults of their classes.
    fees_by_kind: a kind of fee that both sides name must be equal, as it always must before matching/8.
    """

    block: BlockCompared
    bond: NotRequired[BondCompared]
    fees_by_kind: NotRequired[bool]
    fund: FundCompared
    second_currency: NotRequired[SecondCurrencyCompared]
    settlement: NotRequired[SettlementCompared]
    total: TotalCompared


class ComparedFund(TypedDict):
    """A fund's agreed quantity and net amount."""

    account: str
    quantity: str
    net: str
    currency: str


class ComparedLine(TypedDict):
    """A blotter's row, with its `line`, or a fund of a trade, with `trade` and `state`. amounts: by name.

    file: set if a later file has added the row to its date's blotter.
    """

    reference: str
    account: str
    quantity: str
    price: str
    currency: str
    settlement_date: NotRequired[str]
    amounts: dict[str, str]
    line: NotRequired[int]
    file: NotRequired[str]
    trade: NotRequired[str]
    state: NotRequired[TradeLineState]


class ComparedTrade(TypedDict):
    """One of two trades in the same position, as last agreed. since: the time of its first message."""

    id: str
    status: TradeStatus
    your_references: list[str]
    their_references: list[str]
    since: str
    quantity: str
    price: str
    settlement_date: str
    funds: list[ComparedFund]
    more_funds: int


class Conditions(TypedDict):
    """The settlement conditions that one side states for a fund.

    A field with an MT qualifier holds ISO 15022 indicators: four characters, or `SCHEME/CODE`. The fields up
    to `carried` are for the author's own instruction. Those from `trade` on are for both instructions.

    borrowing: Securities borrowing (BORR).
    carried: Further values for the author's instruction, sorted by name and code, each once. From matching/8
        on.
    cash_system: The cash settlement system (CASY).
    central_counterparty: Eligibility for a central counterparty (CCPT).
    delivery: Settlement conditions, such as physical delivery or no market claim (STCO).
    do_not_instruct: The author's instruction is not sent.
    gross_settlement: Real-time gross settlement (RTGS).
    guarantee_letter: Whether a letter of guarantee is accepted (LEOG).
    hold: The author's instruction is sent on hold, so that it matches but does not settle yet.
    netting: Eligibility for netting (NETT).
    ownership_change: Whether the beneficial owner changes (BENE).
    partial_settlement: Whether the trade may settle in parts (STCO).
    registration: Whether the securities are to be registered (REGT).
    restriction: Legal restrictions (REST).
    safekeeping_place: The place of safekeeping as `TYPE/BIC`. The type is `CUST`, `ICSD`, `NCSD` or `SHHE`.
    settlement_system: The settlement system or method (SETS).
    short_sale: Marks a short sale.
    stamp_duty: The stamp duty status (STAM).
    standing_fx: The standing instruction for foreign exchange (FXCX).
    trade: Trade conditions, such as ex, cum or guaranteed delivery (TTCO).
    transaction: The type of transaction, such as placement, issue, subscription or redemption (SETR).
    """

    borrowing: NotRequired[str]
    carried: NotRequired[list[CarriedField]]
    cash_system: NotRequired[str]
    central_counterparty: NotRequired[str]
    delivery: NotRequired[list[str]]
    do_not_instruct: NotRequired[bool]
    gross_settlement: NotRequired[str]
    guarantee_letter: NotRequired[str]
    hold: NotRequired[bool]
    netting: NotRequired[str]
    ownership_change: NotRequired[str]
    partial_settlement: NotRequired[Literal["PART", "NPAR", "PARC", "PARQ"]]
    registration: NotRequired[str]
    restriction: NotRequired[str]
    safekeeping_place: NotRequired[str]
    settlement_system: NotRequired[str]
    short_sale: NotRequired[Literal["short", "short_exempt"]]
    stamp_duty: NotRequired[str]
    standing_fx: NotRequired[str]
    trade: NotRequired[list[str]]
    transaction: NotRequired[str]


class Confirmation(TypedDict):
    """Step 5: the broker's figures per fund.

    block: The block trade, to which the funds add up. A message about single funds, such as FIX AK, omits it.
    broker: The broker. On the ledger it always has its LEI.
    capacities: How much the broker traded in each capacity. Absent for a plain agency trade. From matching/3
        on.
    funds: The amounts of each fund.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    as_stated: NotRequired[AsStated]
    block: NotRequired[BlockFigures]
    broker: Party
    capacities: NotRequired[list[CapacityShare]]
    funds: list[TradeFundFigures]
    investor: Party
    kind: Literal["confirmation"]
    links: list[Link]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]
    terms: Terms


class ConflictFigures(TypedDict):
    """One version of a fund's figures, or of the block's if `account` is None. security: its ISIN.

    net: None if it is not stated, or is the counterparty's unmatched amount.
    """

    account: NotRequired[str]
    side: Side
    security: str
    trade_date: str
    settlement_date: str
    quantity: str
    price: str
    currency: str
    net: NotRequired[str]
    safekeeping_account: NotRequired[str]


class ConflictLine(TypedDict):
    """Agreed figures beside those that the firm has last stated.

    stated: None if it has withdrawn them, or has never stated the fund.
    """

    agreed: ConflictFigures
    stated: NotRequired[ConflictFigures]


class ConflictMessage(TypedDict):
    """A message of the party `firm` that contradicts an agreed trade. text: says how.

    cause: a code for that, such as cancelled or other_figures. holds: unsent instructions wait.
    is_tied: a pairing, an order number or a reference ties it to the trade; else it may be another trade's.
    funds: the agreed funds that it concerns. lines: none for an objection, which has no figures to show.
    more_lines: the number of lines that the work queue leaves out. The trade's actions list them all.
    """

    firm: Role
    cause: str
    reference: str
    text: Words
    holds: bool
    is_tied: bool
    funds: list[str]
    lines: list[ConflictLine]
    more_lines: int


class ConsumptionTax(TypedDict):
    """The rules for consumption tax on commission and, with `on_fees`, on fees. rates: oldest first.

    A trade that its conditions do not cover pays none. Nor do `exempt_funds`, such as non-resident ones.
    """

    currency: NotRequired[str]
    except_securities: NotRequired[list[str]]
    except_venues: NotRequired[list[str]]
    exempt_funds: NotRequired[list[str]]
    kinds: NotRequired[list[SecurityKind]]
    level: Level
    on_fees: bool
    rates: list[TaxRate]
    rounding: Mode
    securities: NotRequired[list[str]]
    spread: Spread
    venues: NotRequired[list[str]]


class Coupon(TypedDict):
    """The terms of a fixed coupon.

    A bond that matures on the last day of a month pays on the last days of months, unless its first coupon is
    on another day.

    convention: The day count and rounding of accrued interest.
    dated: The day from which interest accrues.
    first_coupon: The first payment, if the first period is long.
    frequency: The number of payments a year.
    maturity: Coupon dates are counted back from this date.
    percent: The yearly interest, in percent of the face amount.
    """

    convention: AccrualConvention
    dated: NotRequired[str]
    first_coupon: NotRequired[str]
    frequency: Literal[1, 2, 4, 12]
    maturity: str
    percent: str


class CureOffer(TypedDict):
    """A cure that ends one cause for all of its trades. key: stable while the offer lasts.

    title: the cause. step: the cure, or who must make it. count: the trades or messages with this cause.
    items: the keys of their items in the queue. link: the path of the page's review; None if only the
    provider can act.
    """

    key: str
    cause: TouchCause
    kind: CureKind
    title: Words
    step: Words
    count: int
    counterparty: NotRequired[str]
    counterparty_lei: NotRequired[str]
    items: list[str]
    link: NotRequired[str]


class CurrencyLimits(TypedDict):
    """A tolerance's absolute limits for trades in one currency. They mean the same as in Tolerance."""

    above: NotRequired[str]
    below: NotRequired[str]
    currency: str
    maximum: NotRequired[str]


class DayFigures(TypedDict):
    """The statistics of one trade date; the date is None for rejected messages that name none."""

    trade_date: NotRequired[str]
    figures: Figures


class Deadlines(TypedDict):
    """The times of the trade date, by the network's clock, at which unmatched trades are reported.

    Asset managers want confirmed data by 16:00; the exchange closes at 15:30. allege_at_once: a trade is
    alleged to the side that has not submitted it at once, not at the next deadline. After the last deadline
    of its trade date, a trade is always alleged at once.
    """

    allege_at_once: bool
    remind_at: list[str]


class DeskFirm(TypedDict):
    """A firm for which you work, with your roles there. count, overdue: of its whole queue."""

    lei: str
    name: str
    roles: list[PageRole]
    count: int
    overdue: int


class DeskItem(TypedDict):
    """An item of a firm's queue. firm: its LEI, which goes into the path of every action."""

    firm: str
    item: QueueItem


class DeskQueue(TypedDict):
    """The work queues of all your firms, in the order of one firm's.

    count, overdue: of the items that match the filters. next: the `offset` of the following items.
    """

    at: str
    count: int
    overdue: int
    firms: list[DeskFirm]
    items: list[DeskItem]
    next: NotRequired[int]
    complete: bool


class DeskTrades(TypedDict):
    """Your firms at which a search has found trades."""

    firms: list[FoundAtFirm]


class Difference(TypedDict):
    """One field in which the two sides differ.

    broker: The broker's value. Empty if it has stated none.
    calculated_for: The side that gave no figure, so the calculated one is used.
    expected: Set if both sides state a value that contradicts the rest of the trade. It is the value that the
        other figures give. From matching/6 on.
    explanation: Why the values differ, in English. Only answers have it.
    explanation_ja: The explanation in Japanese.
    field: The name of the field that differs.
    holds: The figure that settles if `within` is true.
    investor: The asset manager's value. Empty if it has stated none.
    refused_by: Who has rejected the figures, if it was neither side.
    tolerance: The deviation that the rules allow. Absent if the values must be equal.
    within: Whether the values match although they differ.
    """

    broker: str
    calculated_for: NotRequired[Role]
    expected: NotRequired[str]
    explanation: str
    explanation_ja: str
    field: str
    holds: str
    investor: str
    refused_by: NotRequired[Awaited]
    tolerance: NotRequired[Tolerance]
    within: bool


class DifferingFund(TypedDict):
    """A fund's two values of a difference's `field`. amount: as in the difference, for this fund."""

    account: str
    in_books: str
    in_trades: str
    amount: str
    currency: str


class DraftDifference(TypedDict):
    """A field in which the two firms' pending changes differ.

    account: The fund. Absent for a difference in the block trade.
    difference: The two firms' pending values.
    """

    account: NotRequired[FundAccount]
    difference: Difference


class ExchangeRate(TypedDict):
    """An exchange rate as it was stated. It is never inverted.

    quoted_currency: The quoted currency, such as `JPY` in USD/JPY.
    unit_currency: The base currency, such as `USD` in USD/JPY.
    value: The price of one `unit_currency` in `quoted_currency`, such as `150.25`.
    """

    quoted_currency: str
    unit_currency: str
    value: str


class ExcludedAct(TypedDict):
    """A trade that the action does not apply to. trade: as you named it. text: why, in English."""

    trade: str
    why: Exclusion
    text: str


class ExecutionNotice(TypedDict):
    """Step 1: the broker reports the executed block.

    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    settlement: The broker's settlement details and conditions for all funds. From matching/6 on.
    """

    as_stated: NotRequired[AsStated]
    block: BlockFigures
    broker: Party
    investor: Party
    kind: Literal["execution_notice"]
    links: list[Link]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]
    settlement: NotRequired[TradeSettlement]
    terms: Terms


class Fee(TypedDict):
    """One fee or tax besides commission and consumption tax (VAT, GST).

    charge: From matching/6 on, the amount is negative if it is credited to the fund.
    """

    charge: Money
    kind: FeeKind


class FeeRate(TypedDict):
    """A fee's rates from a date on. rate, per_share and flat are added; without any, the fee is zero."""

    flat: str
    per_share: str
    rate: str
    since: str


class FeeRule(TypedDict):
    """One fee besides commission and consumption tax. side: of the trades it is for; None for both.

    What rate, per_share and flat give adds up; minimum and maximum hold for the sum.
    rates: in place of these three, oldest first; dated_by: by default the trade date. threshold: nothing is
    charged up to this gross amount, on the fee's level. rounding_unit: by default the currency's minor unit.
    exempt_funds: their account codes. on_net_purchases: the tax falls on a day's net purchases, so a trade
    may rightly bear less than is calculated. taxed: it bears consumption tax; by default as `on_fees` says.
    """

    currency: NotRequired[str]
    dated_by: NotRequired[DatedBy]
    except_securities: NotRequired[list[str]]
    except_venues: NotRequired[list[str]]
    exempt_funds: NotRequired[list[str]]
    flat: str
    kind: FeeKind
    kinds: NotRequired[list[SecurityKind]]
    level: Level
    maximum: NotRequired[str]
    minimum: NotRequired[str]
    name: NotRequired[str]
    on_net_purchases: NotRequired[bool]
    per_share: str
    rate: str
    rates: NotRequired[list[FeeRate]]
    rounding: Mode
    rounding_unit: NotRequired[str]
    securities: NotRequired[list[str]]
    side: NotRequired[Side]
    spread: Spread
    taxed: NotRequired[bool]
    threshold: NotRequired[str]
    venues: NotRequired[list[str]]


class FieldFigures(TypedDict):
    """The mismatches of one field in one relationship. place: block or fund.

    ended_by_broker, ended_by_investor: resolved by that side's message. dissolved: the trade was unpaired or
    cancelled. open: unresolved. These four add up to `mismatches`.
    """

    broker: str
    investor: str
    place: str
    field: str
    mismatches: int
    ended_by_broker: int
    ended_by_investor: int
    dissolved: int
    open: int


class FigurePair(TypedDict):
    """Both sides' values of one field of a trade. account: the fund; None for the block.

    calculated: the value by the agreed rules, if that has been released.
    """

    account: NotRequired[str]
    field: str
    name: Words
    yours: NotRequired[str]
    theirs: NotRequired[str]
    calculated: NotRequired[str]


class Figures(TypedDict):
    """Confirmation statistics for a set of trades. The ten counts after `trades`, plus `unknown`, sum to it.

    unknown: trades that depend on a destroyed day. disputed: the sides' nodes reached different results.
    not_final: other trades whose last result is not yet attested by both. change_waiting: agreed trades with
    a pending change request. funds, funds_matched: compared funds. on_time, late: of the agreed trades.
    on_time_share: of all trades not cancelled. to_match: from the second side's first message to match
    agreed. mismatches: block or fund fields. amended_before_match, amended_after_match: replacements.
    cancellations: messages. messages_refused: whole submissions rejected.
    """

    trades: int
    agreed_exactly: int
    agreed_within_tolerance: int
    agreed_by_calculation: int
    unmatched: int
    pending: int
    mismatched: int
    disqualified: int
    cancelled: int
    cancelled_after_match: int
    disputed: int
    not_final: int
    change_waiting: int
    funds: int
    funds_matched: int
    on_time: int
    late: int
    on_time_share: NotRequired[str]
    to_match: Span
    mismatches: int
    amended_before_match: int
    amended_after_match: int
    cancellations: int
    amendments_asked: int
    cancellations_asked: int
    changes_consented: int
    changes_refused: int
    changes_taken_back: int
    messages_refused: int
    unknown: int


class FiguresReport(TypedDict):
    """The complete statistics report, with the parameters needed to reproduce it.

    network_id, root: hexadecimal. root: the Merkle root of the entries up to `position`, which is -1 for an
    empty ledger. time: ledger time there. contracts: the matching versions counted. by: the cut-off for an
    on-time match, in the market's time zone, or else in time_zone. institution: only its relationships; None
    for all that this node reads. verification: None unless requested.
    """

    network: str
    network_id: str
    position: int
    root: str
    time: NotRequired[str]
    contracts: list[str]
    time_zone: str
    by: str
    institution: NotRequired[str]
    total: Figures
    days: list[DayFigures]
    relationships: list[PairFigures]
    funds: list[FiguresFundFigures]
    fields: list[FieldFigures]
    causes: list[CauseFigures]
    rules: list[RuleFigures]
    cards: list[Card]
    verification: NotRequired[Verification]


class FirmGuests(TypedDict):
    """Your guests by name, and the changes that await approval."""

    guests: list[ListedGuest]
    pending: list[PendingGuests]


class FirmOutcome(TypedDict):
    """A trade's outcome for one firm. turn: who acts next, in words. due: by when. Both None if nobody.

    book_differences: the keys of the trade's differences from the firm's blotter, as in the work queue.
    """

    waits_for: WaitsFor
    turn: NotRequired[Words]
    due: NotRequired[str]
    agreed: NotRequired[AgreedTerms]
    settlement: SettlementSummary
    book_differences: NotRequired[list[str]]


class FirmPeople(TypedDict):
    """Your users of this service provider's page, and the changes that await approval.

    desk: the provider's staff to whom you have granted roles.
    """

    people: list[ListedPerson]
    desk: list[ListedDeskUser]
    pending: list[PendingPersonChange]


class FirmSsis(TypedDict):
    """Your SSIs that apply today or later, and those that await approval."""

    ssis: list[Ssi]
    pending: list[Ssi]


class FoundAtFirm(TypedDict):
    """A firm's latest trades that match a search. more: it has further ones."""

    lei: str
    name: str
    trades: list[ListedTrade]
    more: bool


class Fund(TypedDict):
    """An investor's fund. account: its code on the ledger. aliases: other codes that messages may use.

    last_trade_date: the fund is closed for later trades. custodian, custodian_bic: the client that gets its
    instructions; counterparties do not see them. A broker's record has only that broker's own aliases.
    """

    account: FundAccount
    aliases: list[FundAccount]
    custodian: NotRequired[str]
    custodian_bic: NotRequired[str]
    investor: str
    last_trade_date: NotRequired[str]
    name: str


class FundAccount(TypedDict):
    """The account of a fund that takes part of a block.

    scheme: Who has issued the code. A `proprietary` code is agreed between the two sides.
    """

    code: str
    scheme: AccountScheme


class FundAnswer(TypedDict):
    """The status of one fund in an answer.

    awaits: Whose affirmation is missing although both sides agree on the fund.
    reason: The first field that differs.
    reference: The receiver's own reference for this fund.
    text: The fund's status in words.
    text_ja: The differences and their causes in Japanese. Empty if there are none.
    theirs: The references of the counterparty's messages that the status is based on.
    unaffirmed: The differences from the agreed rules that prevent automatic affirmation.
    uti: The unique trade identifier of the fund's trade, once it has both sides.
    """

    account: FundAccount
    awaits: NotRequired[Awaited]
    differences: list[Difference]
    reason: str
    reference: NotRequired[str]
    status: Status
    text: str
    text_ja: str
    theirs: list[str]
    unaffirmed: list[Difference]
    uti: NotRequired[str]


class FundCalculation(TypedDict):
    """One fund's figures as calculated by the agreed rules.

    id: Unique, like the id of an answer.
    reference: The receiver's own reference for this fund.
    text: The figures in words.
    working: How the figures were computed, in words.
    """

    figures: TradeFundFigures
    id: str
    reference: NotRequired[str]
    text: str
    working: str


class FundCompared(TypedDict):
    """The tolerance for each field of a fund (FUND_FIELDS)."""

    accrued: Tolerance
    commission: Tolerance
    consumption_tax: Tolerance
    currency: Tolerance
    fees: Tolerance
    gross: Tolerance
    instrument: Tolerance
    net: Tolerance
    price: Tolerance
    quantity: Tolerance
    settlement_date: Tolerance
    side: Tolerance
    trade_date: Tolerance


class FundEffect(TypedDict):
    """The values that a change alters, and the fund's open trades and live instructions.

    waits: the change is proposed, and two people have to approve it on the page. drop_copies: the third
    parties that get copies of its trades, if the fund is new or changes custodian and your firm has any.
    on_approval: with `dry_run`, what would be agreed and instructed if the change were approved now.
    """

    changes: list[AuditChange]
    open_trades: list[TouchedItem]
    instructions: list[TouchedItem]
    waits: bool
    drop_copies: NotRequired[list[str]]
    on_approval: NotRequired[ActionPreview]


class FundPage(TypedDict):
    """Your funds or, for a broker, its counterparties'. next: the `offset` of the next page, if any.

    custodians: the names that you can choose from.
    """

    funds: list[Fund]
    pending: list[PendingFund]
    custodians: list[str]
    next: NotRequired[int]


class FundRequest(TypedDict):
    """A new fund, or a change of one. Whatever you leave out stays as it is.

    is_new: true to add the fund. investor: a broker names the fund's asset manager, and changes only its own
    aliases. aliases: to add. custodian: a name from /v1/funds; empty for the provider's settings.
    last_trade_date: closes the fund for later trades. ssis: for this fund. dry_run: only show the effect.
    """

    account: SentFundAccount
    is_new: NotRequired[bool]
    investor: NotRequired[str | None]
    name: NotRequired[str | None]
    aliases: NotRequired[list[SentFundAccount]]
    remove_aliases: NotRequired[list[SentFundAccount]]
    custodian: NotRequired[str | None]
    last_trade_date: NotRequired[str | None]
    reopen: NotRequired[bool]
    ssis: NotRequired[list[StandingDetail]]
    dry_run: NotRequired[bool]


class FundShown(TypedDict):
    """The state of a fund. A difference has its cause in English and Japanese, if that is known.

    unaffirmed: the broker's figures that the rules could not reproduce, so the fund was not affirmed.
    awaits: whose word alone is missing, where both sides agree on the fund.
    uti: the unique trade identifier, the same for all parties. There is none until the trade has both sides.
    """

    account: FundAccount
    status: Status
    broker_reference: NotRequired[str]
    investor_reference: NotRequired[str]
    differences: list[Difference]
    unaffirmed: list[Difference]
    awaits: NotRequired[Awaited]
    uti: NotRequired[str]


class FurtherAct(TypedDict):
    """An action that cancels, rejects, pairs or releases a trade. name: send it to take the action.

    needs_reason: send `reason` with it. needs_consent: the trade is agreed, so this asks the counterparty.
    partner: the id of the trade that it pairs with, or withdraws as the earlier one. changes: to your
    messages. instructions: the references of those that it releases, or reports as cancelled.
    rule_breaches: as in `acts`. The act `correct` gives your side of an open trade the tariff's amounts,
    or asks to amend an agreed one to your own messages that it contradicts.
    answers: the contradicting messages that `confirm_figures` or `another_trade` answers, and no others.
    """

    name: str
    act: Act
    needs_reason: bool
    needs_consent: bool
    partner: NotRequired[str]
    changes: list[ChangedFigure]
    instructions: list[str]
    rule_breaches: list[str]
    preview: NotRequired[ActionPreview]
    answers: NotRequired[list[ConflictMessage]]


class Guest(TypedDict):
    """A guest's private record. id: its pseudonym. lei, bic, codes: of the real firm.

    The sponsor's own codes have its LEI as their issuer. closed: it has no users and takes no new trades.
    receipt_figures: its receipts have the confirmations attached.
    """

    addresses: list[str]
    bic: NotRequired[str]
    closed: NotRequired[bool]
    codes: list[LocalCode]
    id: str
    lei: NotRequired[str]
    name: str
    receipt_figures: NotRequired[bool]
    sponsor: str
    successor: NotRequired[Successor]


class GuestFund(TypedDict):
    """A fund of a guest. last_trade_date: closes it for later trades."""

    account: SentFundAccount
    name: NotRequired[str]
    aliases: NotRequired[list[SentFundAccount]]
    last_trade_date: NotRequired[str | None]


class GuestRequest(TypedDict):
    """A new guest, or a change of the one whose id, LEI, BIC or code is `id`. Omitted fields stay.

    A guest needs a name, and a code, an LEI or a BIC. codes: for your own, give your LEI as the issuer.
    addresses: of its users. funds, ssis: to add or replace. successor: the member that it has become.
    closed: true signs its users out and rejects new trades.
    receipt_figures: true attaches amounts and accounts to the receipts that it is mailed.
    """

    id: NotRequired[str | None]
    name: NotRequired[str]
    lei: NotRequired[str | None]
    bic: NotRequired[str | None]
    codes: NotRequired[list[LocalCode]]
    addresses: NotRequired[list[str]]
    funds: NotRequired[list[GuestFund]]
    ssis: NotRequired[list[StandingDetail]]
    successor: NotRequired[SentSuccessor | None]
    closed: NotRequired[bool | None]
    receipt_figures: NotRequired[bool | None]


class GuestRequests(TypedDict):
    """The guests to add or change."""

    guests: list[GuestRequest]


class GuestSource(TypedDict):
    """The source of a guest's messages. The guest has signed none: its sponsor's provider signs for it.

    origin: "entered" by the sponsor's staff, sent by the guest's user after a mailed "link", or a "file" or
    message from its system.
    """

    origin: Literal["entered", "link", "file", "unknown"]
    person: str
    approver: str


class Health(TypedDict):
    """The node's health status.

    reading: the progress of replaying the ledger after a start. Submissions are accepted once it is done.
    """

    status: Literal["up"]
    reading: NotRequired[str]


class IncludedAct(TypedDict):
    """The action for one trade. trade, name: send both to take it. amounts: of the trade, by currency.

    rule_breaches: the fields in which the figures that you would accept break the agreed rules.
    """

    trade: str
    name: str
    act: Act
    amounts: dict[str, str]
    changes: list[ChangedFigure]
    rule_breaches: list[str]


class Instrument(TypedDict):
    """A security by ISIN or, where the client has no ISIN, by its Japanese local code or other codes.

    At least one of the fields is required.

    codes: The sender's node resolves them to the ISIN. They never go on the ledger.
    japan_code: The Japanese securities code, such as 7203 or 130A.
    """

    codes: NotRequired[list[SecurityCode]]
    isin: NotRequired[str]
    japan_code: NotRequired[str]


class InvestorCalculation(TypedDict):
    """Step 6: the investor's own figures per fund.

    block: The block trade, to which the funds add up. A message about single funds, such as FIX AK, omits it.
    broker: The broker. On the ledger it always has its LEI.
    funds: The amounts of each fund.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    as_stated: NotRequired[AsStated]
    block: NotRequired[BlockFigures]
    broker: Party
    funds: list[TradeFundFigures]
    investor: Party
    kind: Literal["investor_calculation"]
    links: list[Link]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]
    terms: Terms


class KindCycle(TypedDict):
    """The settlement cycle of one kind of security, in business days."""

    days: int
    kind: SecurityKind


class Link(TypedDict):
    """A typed reference, such as an order id, by which a message is paired with the counterparty's.

    kind: `common` is a number that both sides know. From matching/8 on, `unowned_from_broker` or
        `unowned_from_investor` can accompany an equal `client_order`. It says which side has stated that
        order number, and that the number may be either firm's.
    """

    kind: LinkKind
    value: str


class ListedDeskUser(TypedDict):
    """One of your provider's staff who may work for you. name: the login."""

    name: str
    full_name: str
    roles: list[PageRole]


class ListedGuest(TypedDict):
    """A guest. admitted: false until the network's members have voted for it."""

    guest: Guest
    admitted: bool


class ListedPerson(TypedDict):
    """A user of the page. name: the login. managed: false if only the service provider can change them."""

    name: str
    full_name: str
    roles: list[PageRole]
    status: Literal["active", "invited", "invitation_expired"]
    managed: bool


class ListedSecurities(TypedDict):
    """The voted securities and up to 1,000 imported ones, by ISIN. has_more: more are imported."""

    securities: list[Security]
    has_more: bool


class ListedTrade(TypedDict):
    """A trade in a list.

    broker_lei, investor_lei: the two sides. finality: final, or provisional while the counterparty's node has
    not confirmed the result. awaited: whether a later result still waits for that node.
    settlement: the state of your instructions; none if there are none, and for a third party.
    """

    trade: str
    status: TradeStatus
    block: Status | Literal["UNKN"]
    broker: str
    investor: str
    side: Side
    isin: NotRequired[str]
    japan_code: NotRequired[str]
    trade_date: str
    settlement_date: str
    quantity: NotRequired[str]
    price: NotRequired[str]
    currency: NotRequired[str]
    funds_matched: int
    funds_total: int
    differing: list[str]
    broker_references: list[str]
    investor_references: list[str]
    opened: int
    changed: NotRequired[int]
    waiting: NotRequired[Waiting]
    bond: NotRequired[BondTerms]
    rejected_by: NotRequired[Role]
    broker_lei: str
    investor_lei: str
    finality: str
    awaited: bool
    settlement: NotRequired[SettlementState]


class LiveInstruction(TypedDict):
    """An instruction that a custodian can still settle. custodian: its BIC, if known.

    side: the fund's. quantity, amount: not yet settled. cancelling: it is no longer wanted.
    """

    account: str
    reference: str
    custodian: NotRequired[str]
    side: Side
    quantity: str
    amount: str
    currency: str
    settlement_date: str
    cancelling: bool


class LocalCode(TypedDict):
    """A firm's code in the numbering of an institution or system.

    issuer: Who defines the code, such as TSE.
    """

    code: str
    issuer: str


class Money(TypedDict):
    """An amount with no more decimals than its currency has minor units: yen have none.

    currency: An ISO 4217 code.
    """

    amount: str
    currency: str


class OfferedAct(TypedDict):
    """An available action. name: send it to take the action. block, funds: the resulting figures.

    cancelled_funds: the agreed figures of the funds whose cancellation it accepts.
    rule_breaches: the fields in which the resulting figures break the agreed rules, such as the tariff.
    """

    name: str
    act: Act
    block: NotRequired[BlockFigures]
    funds: list[TradeFundFigures]
    cancelled_funds: list[TradeFundFigures]
    rule_breaches: list[str]
    preview: NotRequired[ActionPreview]


class OpenCause(TypedDict):
    """A break: open trades with one counterparty and one cause. A trade appears only under its first cause.

    key: stable while the break lasts. acts, whose: who must act, and its name, such as "the trust bank".
    one_sided: only the counterparty has sent these trades. count: of trades; a near match counts once. title:
    what differs, and why. text: the extent. step: what the viewer should do; None if it can only wait.
    amount, currency: the sum of the differences, if they are money. rows: the first rows, oldest first. more:
    the number left out. habit: a recurring rounding difference that a change of the two sides' rules would
    end.
    """

    key: str
    acts: Acts
    whose: Words
    one_sided: bool
    counterparty: str
    counterparty_lei: str
    count: int
    title: Words
    text: Words
    step: NotRequired[Words]
    amount: NotRequired[str]
    currency: NotRequired[str]
    rows: list[OpenRow]
    more: int
    habit: bool


class OpenRow(TypedDict):
    """One mismatch of an open trade, or the trade itself if there is nothing to compare.

    trade: its id. security: the code and, if the network knows it, the name. account: the mismatched fund;
    None for the block. field: the canonical field name. yours, theirs: both sides' values. reference: of the
    viewer's message, or the counterparty's if the viewer has sent none. since: the time of the trade's first
    message. english_security: as `security`, with the English name, if that is another. bond: present if the
    quantity is a face amount. note: the part of the trade's net difference that has another cause.
    """

    trade: str
    security: str
    side: Side
    account: NotRequired[str]
    quantity: NotRequired[str]
    field: NotRequired[str]
    yours: NotRequired[str]
    theirs: NotRequired[str]
    reference: NotRequired[str]
    since: str
    english_security: NotRequired[str]
    bond: NotRequired[BondTerms]
    note: NotRequired[Words]


class OwnFigure(TypedDict):
    """One of your figures that can be corrected. field: send another text for it under this name."""

    field: str
    yours: str
    theirs: str


class PairFigures(TypedDict):
    """The statistics of one broker-investor relationship. broker, investor: LEIs."""

    broker: str
    investor: str
    figures: Figures


class Partner(TypedDict):
    """A probable counterpart: an open trade of the counterparty that differs in only one respect.

    apart: The difference between the two trades. If their references differ, there is one for each kind.
    references: The references of its messages.
    trade: The id of that trade.
    """

    apart: list[Difference]
    references: list[str]
    trade: str


class Party(TypedDict):
    """A firm by one or more of its identifiers.

    bic: A BIC of 8 or 11 characters.
    lei: The legal entity identifier (ISO 17442).
    """

    bic: NotRequired[str]
    lei: NotRequired[str]
    local: NotRequired[LocalCode]


class PendingFund(TypedDict):
    """A change that awaits a colleague's approval on the page. fund: as it would be."""

    id: str
    person: str
    fund: Fund


class PendingGuests(TypedDict):
    """A change that awaits approval on the page. names: of its guests."""

    id: str
    person: str
    names: list[str]


class PendingPersonChange(TypedDict):
    """A change to the user `name` that awaits approval. approved_by: the administrators so far, of two."""

    id: str
    action: PeopleAction
    name: str
    full_name: str
    roles_before: list[PageRole]
    roles: list[PageRole]
    proposed_by: str
    at: str
    approved_by: list[str]


class PersonWanted(TypedDict):
    """A change to one user. name: the login. full_name: only to add. roles: for add, roles and grant.

    The actions grant and revoke are about a user of your provider's desk. A revocation needs no approval.
    """

    action: PeopleAction
    name: str
    full_name: NotRequired[str]
    roles: NotRequired[list[PageRole]]


class PreliminaryCommission(TypedDict):
    """The commission of one allocation, which account, quantity and price identify.

    basis: How `value` is expressed: CommType (13) in FIX.
    currency: The commission's currency, if the sender has stated one.
    value: The commission as the sender has stated it.
    """

    account: FundAccount
    basis: NotRequired[CommissionBasis]
    currency: NotRequired[str]
    price: NotRequired[Price]
    quantity: str
    value: str


class PreviewedAgreement(TypedDict):
    """A trade that would be agreed, or cancelled by both sides. amounts: net, by currency.

    deliveries: only for a guest, which has no instructions of its own.
    """

    status: Literal["agreed", "cancelled"]
    after: Literal["none", "consent", "cancellation"]
    reference: str
    amounts: dict[str, str]
    deliveries: NotRequired[list[PreviewedDelivery]]


class PreviewedDelivery(TypedDict):
    """Both ends of one fund's delivery. agent, account: your own. place: of settlement."""

    fund: str
    place: NotRequired[str]
    agent: NotRequired[str]
    account: NotRequired[str]
    counterparty_agent: NotRequired[str]
    counterparty_account: NotRequired[str]


class PreviewedInstruction(TypedDict):
    """A message to your custodian. after: its precondition.

    step: it is sent as new, cancel or release, or it is held, or your other provider decides it.
    With possible, it is sent unless its reasons still apply after the counterparty's consent.
    A cancel has the quantity and amount that have not settled.
    With settled, nothing is sent: this quantity and amount have settled, and the action reverses neither.
    With uninstructed, nothing is sent either: this much is agreed beyond what has settled.
    account: the safekeeping account. reasons: for a hold or a discrepancy, in English and Japanese.
    place: of settlement. counterparty_agent, counterparty_account: the other end of the delivery.
    digest: of its terms and parties, and of its custodians' settings and mappings.
    """

    step: Literal["new", "cancel", "release", "held", "possible", "other_provider", "settled", "uninstructed"]
    after: Literal["none", "consent", "cancellation"]
    custodians: list[str]
    fund: str
    account: str
    place: NotRequired[str]
    counterparty_agent: NotRequired[str]
    counterparty_account: NotRequired[str]
    movement: Literal["receive", "deliver"]
    isin: str
    quantity: str
    amount: str
    currency: str
    settlement_date: str
    reasons: list[list[str]]
    digest: str


class PreviewedMessage(TypedDict):
    """One of your messages. codes: the unknown ones that it waits for. amounts: net, by currency."""

    state: Literal["submitted", "waiting", "rejected"]
    reference: str
    amounts: dict[str, str]
    codes: list[str]
    problems: list[Problem]
    predicted: NotRequired[PredictedResult]


class Price(TypedDict):
    """A price per unit.

    currency: An ISO 4217 code.
    decimals: To how many decimals the price was rounded, if the sender says so: AvgPxPrecision (74) in FIX.
    value: More than 0, with up to 18 digits. Of these, 12 may be decimals, and 10 before matching/6. A 512th
        of a percent needs 11.
    """

    currency: str
    decimals: NotRequired[int]
    value: str


class PriceRounding(TypedDict):
    """How an average price is rounded: at one Japanese manager, half up to 4 decimals."""

    decimals: int
    mode: Mode


class Problem(TypedDict):
    """One thing wrong with one field.

    field: The field as the sender knows it, such as `78[2]/80`, `数量` or `TradDtls/DealPric/Val/Amt`.
    line: The line of the file, counted from 1.
    path: The field in the canonical layout, such as `funds.1.net`. Empty if there is none.
    rule: The rule that the field breaks.
    text: What is wrong and what to do.
    value: The field's content, shortened. Empty if it had none.
    """

    field: str
    line: NotRequired[int]
    path: str
    rule: Rule
    text: str
    value: str


class ProblemDetails(TypedDict):
    """Why a request was rejected.

    detail: what to do. problems: all that is wrong with the submission. instance: path of the submission.
    """

    type: Literal["about:blank"]
    title: str
    status: int
    detail: str
    problems: list[Problem]
    instance: NotRequired[str]


class QueueItem(TypedDict):
    """One thing to do. key: stable while it lasts; the trade's id if the trade is open.

    group: shared by items with the same explanation. title: what is wrong. step: what to do. note: more
    about it, such as the accepted trades of its file. day: the trade date, or else the day on which it arose.
    amount, currency: quantity times price of the trade, or of its rejected funds; for `books`, its own.
    figure: the first mismatch. more_figures: how many
    others have this cause. assignee, assignee_firm: who works on it; the firm is None for a colleague.
    reminded: when the counterparty sent an unanswered reminder. dismissible: the key by which a user can take
    it off the queue. recurring: a change of the rules would end this difference. message, file: the
    reference of a rejected message, and the name of the file that held it. summary: a long title in one
    line. link: the path of the page's screen that resolves the item, if that is not its trade's.
    compared: the earlier trade for which this one's instructions wait, and then this one.
    waits_for: "us" if Today counts it, even if the task is only to chase another party.
    difference: the counterparty's value of `figure` less the institution's, if both are numbers.
    revised_funds, revised_date: the funds and the settlement date that corrected rules or calendars change.
    books: a difference from the firm's blotter. The filter `cause=books` finds it under any cause.
    conflict: both versions of the figures, if a firm's own message contradicts the agreed trade.
    rejected: what could be read of a rejected message that has no `trade`.
    """

    key: str
    cause: QueueCause
    group: str
    title: Words
    step: NotRequired[Words]
    note: NotRequired[Words]
    reference: str
    day: str
    deadline: str
    overdue: bool
    trade: NotRequired[QueuedTrade]
    amount: NotRequired[str]
    currency: NotRequired[str]
    figure: NotRequired[FigurePair]
    more_figures: int
    message: NotRequired[str]
    file: NotRequired[str]
    proposal: NotRequired[QueuedProposal]
    assignee: NotRequired[str]
    assignee_firm: NotRequired[str]
    reminded: NotRequired[str]
    dismissible: NotRequired[str]
    recurring: bool
    summary: NotRequired[Words]
    link: NotRequired[str]
    compared: NotRequired[list[ComparedTrade]]
    waits_for: WaitsFor
    difference: NotRequired[str]
    revised_funds: NotRequired[list[RevisedFund]]
    revised_date: NotRequired[str]
    books: NotRequired[BookDifference]
    conflict: NotRequired[TradeConflict]
    rejected: NotRequired[RejectedTrade]


class QueuedGroup(TypedDict):
    """Items of the work queue with one day and one explanation.

    step: what to do, if it is the same for all. references: those of the first few.
    """

    day: str
    count: int
    title: Words
    step: NotRequired[Words]
    references: list[str]


class QueuedProposal(TypedDict):
    """A pending proposal. act: as in the API's actions, or "list" or "ssi". person: who made it."""

    id: str
    act: str
    person: str
    full_name: str


class QueuedTrade(TypedDict):
    """The trade of a queue item. market: empty without one. is_bond: the quantity is a face amount."""

    id: str
    security: Words
    side: Side
    quantity: NotRequired[str]
    is_bond: bool
    counterparty: str
    counterparty_lei: str
    market: str
    settlement_date: str


class RankedCause(TypedDict):
    """The touches of one cause with one counterparty, which is None if it is unknown.

    trades: those among the touches; the rest are messages without a trade. trend: None for a single day.
    subjects: the most frequent codes, fields, markets or currencies.
    cure_kind: None if no setting is left to cure it.
    subject_touches: the touches with one of these subjects. A wait that has ended no longer has its code.
    """

    cause: TouchCause
    name: Words
    counterparty: NotRequired[str]
    counterparty_lei: NotRequired[str]
    touches: int
    trades: int
    trend: NotRequired[TouchTrend]
    subjects: list[str]
    subject_touches: int
    cure: Words
    cure_kind: NotRequired[CureKind]


class RejectedTrade(TypedDict):
    """The trade of a rejected message, as far as it could be read. The other values are empty."""

    security: Words
    side: NotRequired[Side]
    quantity: NotRequired[str]
    counterparty: str
    counterparty_lei: str


class RelationshipRules(TypedDict):
    """All versions of a relationship's rules, in order. If several fit a trade date, the last one applies."""

    broker: str
    investor: str
    versions: list[RulesVersion]


class Rematch(TypedDict):
    """The new rules that a reminder applies to open trades, from matching/8 on.

    rules_position: The ledger position of the rules' last signature.
    sent_at: The sending node's clock, in seconds since 1970.
    """

    rules_position: int
    sent_at: int


class Reminder(TypedDict):
    """Step 11: a deadline has passed, so open trades are reported again. Sent by a node, not a client.

    after: Where the previous reminder ended, since each covers a limited number of trades. Empty in the
        first.
    broker: The broker. On the ledger it always has its LEI.
    deadline: The deadline that has passed, by the market's clock.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    market: The market whose deadline has passed. Without it, the deadline is the network's. From matching/4
        on.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    rematch: Set if no deadline has passed, but rules were signed. The open trades of all markets are then
        compared again, and `deadline` is not read. From matching/8 on.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    trade_date: The trade date whose open trades are reported.
    """

    after: str
    broker: Party
    deadline: str
    investor: Party
    kind: Literal["reminder"]
    links: list[Link]
    market: NotRequired[str]
    reference: str
    remarks: NotRequired[str]
    rematch: NotRequired[Rematch]
    replaces: NotRequired[str]
    trade_date: str


class RevisedFund(TypedDict):
    """A fund's net amount as agreed, and by corrected rules.

    owed: what the fund owes the broker if the agreed amount settles; negative if the broker owes it.
    settled_net: set if an earlier instruction has settled at another amount. `owed` then starts from that.
    """

    account: str
    agreed_net: str
    revised_net: str
    owed: str
    currency: str
    settled_net: NotRequired[str]


class RuleFigures(TypedDict):
    """The number of messages rejected for breaking a rule. author: None if the sender was neither side."""

    broker: str
    investor: str
    author: NotRequired[Role]
    rule: Rule
    messages: int


class RuleLine(TypedDict):
    """One rule in words. place: where it is in the document."""

    place: str
    text: str


class Rules(TypedDict):
    """The matching and calculation rules that a broker and an investor have agreed.

    currency: of every amount that names none itself, from matching/6 on.
    gross: how quantity times price is rounded to the currency's minor units. commission: None if the sides
    share no tariff: nothing can be calculated then.
    provisional_after_seconds: how long a result waits for the counterparty's node before it is reported as
    provisional, from 1 to 86,400; None: it waits for as long as that node is away.
    """

    agreeing: Agreeing
    allocation: SpreadAllocation
    average_price: PriceRounding
    commission: NotRequired[Commission]
    compare: Compare
    consumption_tax: ConsumptionTax
    currency: NotRequired[str]
    deadlines: Deadlines
    fees: list[FeeRule]
    gross: Mode
    provisional_after_seconds: NotRequired[int]
    settlement: Settlement


class RulesVersion(TypedDict):
    """One version of the rules. from_trade_date: none for the first version, which is for all trade dates.

    agreed: number of the ledger entry that completed the agreement. rules: none if this service provider
    cannot read the document that the two sides have agreed on.
    """

    version: int
    from_trade_date: NotRequired[str]
    agreed: NotRequired[int]
    rules: NotRequired[Rules]
    lines: list[RuleLine]


class SaidLine(TypedDict):
    """One message's figures for a fund, as text. Their names are those of the rules.

    withheld: true while commission, taxes, fees and net amount wait for those of the reader's own side.
    """

    account: FundAccount
    reference: NotRequired[str]
    values: dict[str, str]
    withheld: NotRequired[bool]


class SaidOfTrade(TypedDict):
    """One side's current message about a trade, or its last about a cancelled one. block: if it has one."""

    message: Source
    terms: Terms
    block: NotRequired[dict[str, str]]
    funds: list[SaidLine]


class Scorecards(TypedDict):
    """A firm's scorecards, one for each counterparty. Other fields: as in the statistics."""

    network: str
    network_id: str
    position: int
    root: str
    time: NotRequired[str]
    time_zone: str
    by: str
    institution: str
    cards: list[Card]


class SecondCurrencyCompared(TypedDict):
    """The tolerances for a fund that settles in another currency, which itself must always be equal.

    The amount's limits are in that currency. By default rates are only reported: the amount decides.
    """

    exchange_rate: Tolerance
    settlement_amount: Tolerance


class Security(TypedDict):
    """An instrument that the members trade, by both of its codes.

    english_name, kind, coupon: always None before matching/5: older nodes do not know the fields.
    """

    coupon: NotRequired[Coupon]
    english_name: NotRequired[str]
    isin: str
    japan_code: NotRequired[str]
    kind: NotRequired[SecurityKind]
    name: str


class SecurityCode(TypedDict):
    """A code other than the ISIN.

    market: The MIC or country in which a local code or ticker is valid. The default is the trade's market.
    """

    code: str
    market: NotRequired[str]
    scheme: SecurityScheme


class SecurityTerms(TypedDict):
    """The master data of one security, as the matching gets it.

    coupon: The terms from which accrued interest is calculated. Absent if it cannot be calculated.
    isin: The trade's security.
    """

    coupon: NotRequired[Coupon]
    isin: str
    kind: NotRequired[SecurityKind]


class SentAffirmation(TypedDict):
    """Step 7: the investor affirms or rejects the broker's figures, with the reason in the remarks.

    account: The one fund that is affirmed or rejected. Without it, the message is for all funds.
    affirmed: True affirms the figures, and false rejects them.
    answers: The reference of the broker's confirmation.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    account: NotRequired[SentFundAccount | None]
    affirmed: bool
    answers: str
    broker: NotRequired[SentParty]
    investor: NotRequired[SentParty]
    kind: Literal["affirmation"]
    links: NotRequired[list[Link]]
    reference: str
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]


class SentAllocation(TypedDict):
    """One fund's allocation of a block, without amounts.

    An account may occur once, or once for each price. The quantities add up to the block trade.

    order_format: Overrides the order format of the terms for this fund. From matching/7 on.
    price: Set only if executed prices are allocated, and not the average: AllocPrice (366) in FIX.
    quantity: More than 0, up to 18 digits, 6 of them after the point.
    reference: The author's own reference for this fund.
    settlement: The settlement details. From matching/3 on.
    settlement_currency: The currency in which the fund pays or is paid, if it is not the trade's. From
        matching/5 on.
    step_out: Set if another broker settles the fund. From matching/6 on.
    """

    account: SentFundAccount
    order_format: NotRequired[OrderFormat | None]
    price: NotRequired[SentPrice | None]
    quantity: str
    reference: NotRequired[str | None]
    settlement: NotRequired[SentSettlement | None]
    settlement_currency: NotRequired[str | None]
    step_out: NotRequired[SentStepOut | None]


class SentAllocationInstruction(TypedDict):
    """Step 3: the investor allocates the block to funds.

    allocations: The quantity of each fund.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    allocations: list[SentAllocation]
    as_stated: NotRequired[SentAsStated | None]
    block: SentBlockFigures
    broker: NotRequired[SentParty]
    investor: NotRequired[SentParty]
    kind: Literal["allocation_instruction"]
    links: NotRequired[list[Link]]
    reference: str
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]
    terms: SentTerms


class SentAllocationResponse(TypedDict):
    """Step 4: the broker accepts the allocation, or rejects it in full or for some funds.

    agreed: True accepts the allocation, and false rejects it.
    answers: The reference of the asset manager's allocation.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    refused_accounts: The funds whose allocation is rejected. A rejection without any is for all funds.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    agreed: bool
    answers: str
    broker: NotRequired[SentParty]
    investor: NotRequired[SentParty]
    kind: Literal["allocation_response"]
    links: NotRequired[list[Link]]
    reference: str
    refused_accounts: NotRequired[list[SentFundAccount]]
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]


class SentAsStated(TypedDict):
    """The sender's names for the security, and the commissions of an allocation without figures.

    They serve FIX copies, and are never matched. Copies in the canonical layout omit them. The sender's node
    sets them from matching/7 on, and replaces a client's values.

    code: The sender's CUSIP or SEDOL, which its node has resolved to the ISIN.
    commissions: The commissions of an allocation that has no other amounts.
    symbol: The sender's ticker: Symbol (55) in FIX.
    symbol_suffix: SymbolSfx (65) in FIX.
    """

    code: NotRequired[SentSecurityCode | None]
    commissions: NotRequired[list[SentPreliminaryCommission] | None]
    symbol: NotRequired[str | None]
    symbol_suffix: NotRequired[str | None]


class SentBlockFigures(TypedDict):
    """The quantity and price of the whole block trade.

    gross: Quantity times price, rounded as agreed.
    price: The average price.
    quantity: More than 0, up to 18 digits, 6 of them after the point.
    settlement_currency: In an execution notice, the settlement currency if it is not the trade's. The
        instruction of a fund that settles in another currency is held. From matching/6 on.
    """

    gross: NotRequired[Charge | None]
    price: SentPrice
    quantity: str
    settlement_currency: NotRequired[str | None]


class SentBlockResponse(TypedDict):
    """Step 2: the investor accepts or rejects the block.

    agreed: True accepts the block trade, and false rejects it.
    answers: The reference of the broker's execution notice.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    agreed: bool
    answers: str
    broker: NotRequired[SentParty]
    investor: NotRequired[SentParty]
    kind: Literal["block_response"]
    links: NotRequired[list[Link]]
    reference: str
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]


class SentBondTerms(TypedDict):
    """Marks the quantity as a face amount, and holds what a message states of a bond.

    The price is per unit of face amount, so 99.5 percent is 0.995. An empty object only marks a bond.

    days_accrued: Negative in an ex-dividend period.
    factor: The pool factor or index ratio: Factor (228) in FIX. Gross is face amount times factor times
        price.
    """

    days_accrued: NotRequired[int | None]
    factor: NotRequired[str | None]


class SentCalculationRequest(TypedDict):
    """Step 10: requests a trade's figures by the agreed rules, or adopts them as the author's own.

    about: The reference of any message about the trade, of either side.
    adopts: Whether the author adopts the calculation as its own figures, or only asks for it.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    net: With `adopts`, the net amount of all funds that the author has seen. The request is rejected if the
        calculation gives another amount.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    about: str
    adopts: NotRequired[bool]
    broker: NotRequired[SentParty]
    investor: NotRequired[SentParty]
    kind: Literal["calculation_request"]
    links: NotRequired[list[Link]]
    net: NotRequired[Money | None]
    reference: str
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]


class SentCancellation(TypedDict):
    """Step 8: cancels the author's messages of every kind that have the reference `cancels`.

    account: The one fund to cancel. Without it, all funds are cancelled. From matching/3 on.
    broker: The broker. On the ledger it always has its LEI.
    cancels: The reference of the author's message that is cancelled.
    cancels_earlier: Applies if `cancels` is a pending amendment. If true, the message that it amends is
        cancelled too. Otherwise only the amendment is withdrawn. From matching/8 on.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    account: NotRequired[SentFundAccount | None]
    broker: NotRequired[SentParty]
    cancels: str
    cancels_earlier: NotRequired[bool | None]
    investor: NotRequired[SentParty]
    kind: Literal["cancellation"]
    links: NotRequired[list[Link]]
    reference: str
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]


class SentChainParty(TypedDict):
    """One party in the chain from the settlement agent to the owner of the securities.

    account: The party's account at the party before it. The agent's account is at the depository.
    party: A BIC, a code as `SCHEME/number`, or a name. Absent for an owner that is the trading firm or its
        fund, and for an agent that has only a participant number.
    role: The parties of a chain are in the order of these roles.
    """

    account: NotRequired[str | None]
    party: NotRequired[str | None]
    role: ChainRole


class SentChangeResponse(TypedDict):
    """Step 9: accepts or rejects a change that the counterparty requested after match agreed.

    agreed: True accepts the change. Accepting a replacement that has all figures makes them the author's own.
    answers: The reference of the counterparty's cancellation or replacement.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    agreed: bool
    answers: str
    broker: NotRequired[SentParty]
    investor: NotRequired[SentParty]
    kind: Literal["change_response"]
    links: NotRequired[list[Link]]
    reference: str
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]


class SentConditions(TypedDict):
    """The settlement conditions that one side states for a fund.

    A field with an MT qualifier holds ISO 15022 indicators: four characters, or `SCHEME/CODE`. The fields up
    to `carried` are for the author's own instruction. Those from `trade` on are for both instructions.

    borrowing: Securities borrowing (BORR).
    carried: Further values for the author's instruction, sorted by name and code, each once. From matching/8
        on.
    cash_system: The cash settlement system (CASY).
    central_counterparty: Eligibility for a central counterparty (CCPT).
    delivery: Settlement conditions, such as physical delivery or no market claim (STCO).
    do_not_instruct: The author's instruction is not sent.
    gross_settlement: Real-time gross settlement (RTGS).
    guarantee_letter: Whether a letter of guarantee is accepted (LEOG).
    hold: The author's instruction is sent on hold, so that it matches but does not settle yet.
    netting: Eligibility for netting (NETT).
    ownership_change: Whether the beneficial owner changes (BENE).
    partial_settlement: Whether the trade may settle in parts (STCO).
    registration: Whether the securities are to be registered (REGT).
    restriction: Legal restrictions (REST).
    safekeeping_place: The place of safekeeping as `TYPE/BIC`. The type is `CUST`, `ICSD`, `NCSD` or `SHHE`.
    settlement_system: The settlement system or method (SETS).
    short_sale: Marks a short sale.
    stamp_duty: The stamp duty status (STAM).
    standing_fx: The standing instruction for foreign exchange (FXCX).
    trade: Trade conditions, such as ex, cum or guaranteed delivery (TTCO).
    transaction: The type of transaction, such as placement, issue, subscription or redemption (SETR).
    """

    borrowing: NotRequired[str | None]
    carried: NotRequired[list[CarriedField] | None]
    cash_system: NotRequired[str | None]
    central_counterparty: NotRequired[str | None]
    delivery: NotRequired[list[str] | None]
    do_not_instruct: NotRequired[bool | None]
    gross_settlement: NotRequired[str | None]
    guarantee_letter: NotRequired[str | None]
    hold: NotRequired[bool | None]
    netting: NotRequired[str | None]
    ownership_change: NotRequired[str | None]
    partial_settlement: NotRequired[Literal["PART", "NPAR", "PARC", "PARQ"] | None]
    registration: NotRequired[str | None]
    restriction: NotRequired[str | None]
    safekeeping_place: NotRequired[str | None]
    settlement_system: NotRequired[str | None]
    short_sale: NotRequired[Literal["short", "short_exempt"] | None]
    stamp_duty: NotRequired[str | None]
    standing_fx: NotRequired[str | None]
    trade: NotRequired[list[str] | None]
    transaction: NotRequired[str | None]


class SentConfirmation(TypedDict):
    """Step 5: the broker's figures per fund.

    block: The block trade, to which the funds add up. A message about single funds, such as FIX AK, omits it.
    broker: The broker. On the ledger it always has its LEI.
    capacities: How much the broker traded in each capacity. Absent for a plain agency trade. From matching/3
        on.
    funds: The amounts of each fund.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    as_stated: NotRequired[SentAsStated | None]
    block: NotRequired[SentBlockFigures | None]
    broker: NotRequired[SentParty]
    capacities: NotRequired[list[CapacityShare] | None]
    funds: list[SentFundFigures]
    investor: NotRequired[SentParty]
    kind: Literal["confirmation"]
    links: NotRequired[list[Link]]
    reference: str
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]
    terms: SentTerms


class SentCoupon(TypedDict):
    """The terms of a fixed coupon.

    A bond that matures on the last day of a month pays on the last days of months, unless its first coupon is
    on another day.

    convention: The day count and rounding of accrued interest.
    dated: The day from which interest accrues.
    first_coupon: The first payment, if the first period is long.
    frequency: The number of payments a year.
    maturity: Coupon dates are counted back from this date.
    percent: The yearly interest, in percent of the face amount.
    """

    convention: AccrualConvention
    dated: NotRequired[str | None]
    first_coupon: NotRequired[str | None]
    frequency: Literal[1, 2, 4, 12]
    maturity: str
    percent: str


class SentExecutionNotice(TypedDict):
    """Step 1: the broker reports the executed block.

    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    settlement: The broker's settlement details and conditions for all funds. From matching/6 on.
    """

    as_stated: NotRequired[SentAsStated | None]
    block: SentBlockFigures
    broker: NotRequired[SentParty]
    investor: NotRequired[SentParty]
    kind: Literal["execution_notice"]
    links: NotRequired[list[Link]]
    reference: str
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]
    settlement: NotRequired[SentSettlement | None]
    terms: SentTerms


class SentFundAccount(TypedDict):
    """The account of a fund that takes part of a block.

    scheme: Who has issued the code. A `proprietary` code is agreed between the two sides.
    """

    code: str
    scheme: NotRequired[AccountScheme]


class SentFundFigures(TypedDict):
    """One fund's allocation with its amounts.

    Accounts and quantities follow the rules of Allocation. All amounts but `settlement_amount` are in the
    trade's currency.

    accrued: Accrued interest. From matching/5 on, it is negative in an ex-dividend period.
    derived: The figures that the sender's node has calculated. The sender has stated the others. From
        matching/6 on.
    disclosed: Charges that the price or another charge includes. They do not add to the net amount. From
        matching/6 on.
    fees: All other charges that add to the net amount.
    gross: Quantity times price, rounded as agreed. It is not compared if the format lacks it, as FIX AS does.
    net: The amount that the fund pays or receives. If `gross` is given, it must be gross plus accrued
        interest, plus all charges for a purchase or less all charges for a sale.
    order_format: Overrides the order format of the terms for this fund. From matching/7 on.
    reference: The author's own reference for this fund.
    settlement: The settlement details. From matching/3 on.
    settlement_amount: The amount that is paid, if the fund settles in another currency. From matching/5 on.
    step_out: Set if another broker settles the fund. From matching/6 on.
    """

    account: SentFundAccount
    accrued: NotRequired[Money | None]
    commission: NotRequired[Charge | None]
    consumption_tax: NotRequired[Charge | None]
    derived: NotRequired[list[Figure] | None]
    disclosed: NotRequired[list[Fee] | None]
    fees: NotRequired[list[Fee]]
    gross: NotRequired[Charge | None]
    net: NotRequired[Money | None]
    order_format: NotRequired[OrderFormat | None]
    price: NotRequired[SentPrice | None]
    quantity: str
    reference: NotRequired[str | None]
    settlement: NotRequired[SentSettlement | None]
    settlement_amount: NotRequired[SentSettlementAmount | None]
    step_out: NotRequired[SentStepOut | None]


class SentInstrument(TypedDict):
    """A security by ISIN or, where the client has no ISIN, by its Japanese local code or other codes.

    At least one of the fields is required.

    codes: The sender's node resolves them to the ISIN. They never go on the ledger.
    japan_code: The Japanese securities code, such as 7203 or 130A.
    """

    codes: NotRequired[list[SentSecurityCode] | None]
    isin: NotRequired[str | None]
    japan_code: NotRequired[str | None]


class SentInvestorCalculation(TypedDict):
    """Step 6: the investor's own figures per fund.

    block: The block trade, to which the funds add up. A message about single funds, such as FIX AK, omits it.
    broker: The broker. On the ledger it always has its LEI.
    funds: The amounts of each fund.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    as_stated: NotRequired[SentAsStated | None]
    block: NotRequired[SentBlockFigures | None]
    broker: NotRequired[SentParty]
    funds: list[SentFundFigures]
    investor: NotRequired[SentParty]
    kind: Literal["investor_calculation"]
    links: NotRequired[list[Link]]
    reference: str
    remarks: NotRequired[str | None]
    replaces: NotRequired[str | None]
    terms: SentTerms


class SentParty(TypedDict):
    """A firm by one or more of its identifiers.

    bic: A BIC of 8 or 11 characters.
    lei: The legal entity identifier (ISO 17442).
    """

    bic: NotRequired[str | None]
    lei: NotRequired[str | None]
    local: NotRequired[LocalCode | None]


class SentPreliminaryCommission(TypedDict):
    """The commission of one allocation, which account, quantity and price identify.

    basis: How `value` is expressed: CommType (13) in FIX.
    currency: The commission's currency, if the sender has stated one.
    value: The commission as the sender has stated it.
    """

    account: SentFundAccount
    basis: NotRequired[CommissionBasis | None]
    currency: NotRequired[str | None]
    price: NotRequired[SentPrice | None]
    quantity: str
    value: str


class SentPrice(TypedDict):
    """A price per unit.

    currency: An ISO 4217 code.
    decimals: To how many decimals the price was rounded, if the sender says so: AvgPxPrecision (74) in FIX.
    value: More than 0, with up to 18 digits. Of these, 12 may be decimals, and 10 before matching/6. A 512th
        of a percent needs 11.
    """

    currency: str
    decimals: NotRequired[int | None]
    value: str


class SentRematch(TypedDict):
    """The new rules that a reminder applies to open trades, from matching/8 on.

    rules_position: The ledger position of the rules' last signature.
    sent_at: The sending node's clock, in seconds since 1970.
    """

    rules_position: int
    sent_at: NotRequired[int]


class SentSecurityCode(TypedDict):
    """A code other than the ISIN.

    market: The MIC or country in which a local code or ticker is valid. The default is the trade's market.
    """

    code: str
    market: NotRequired[str | None]
    scheme: SecurityScheme


class SentSecurityTerms(TypedDict):
    """The master data of one security, as the matching gets it.

    coupon: The terms from which accrued interest is calculated. Absent if it cannot be calculated.
    isin: The trade's security.
    """

    coupon: NotRequired[SentCoupon | None]
    isin: str
    kind: NotRequired[SecurityKind | None]


class SentSettlement(TypedDict):
    """Both sides' settlement details for one allocation, as stated by one side.

    broker: The broker's agents and accounts.
    conditions: Conditions such as a hold, partial settlement or the stamp status. From matching/6 on.
    investor: The asset manager's agents and accounts.
    place: The BIC of the depository (PSET). An invalid BIC is a difference to correct, and rejects no trade.
    standing: The id of the SSI with these details, in a database that both sides use.
    """

    broker: NotRequired[SentSettlementSide | None]
    conditions: NotRequired[SentConditions | None]
    investor: NotRequired[SentSettlementSide | None]
    place: NotRequired[str | None]
    standing: NotRequired[str | None]


class SentSettlementAmount(TypedDict):
    """A fund's net amount in the currency in which it settles, where that is not the trade's.

    net: The net amount in the currency of settlement, which is not the trade's.
    rate: The rate between the two currencies, quoted either way.
    """

    net: Money
    rate: NotRequired[ExchangeRate | None]


class SentSettlementSide(TypedDict):
    """One side's settlement details: its agents and accounts.

    account: The safekeeping account. With a `chain`, it is the account of the chain's last party.
    account_name: The holder of the safekeeping account. From matching/4 on.
    agent: The BIC of the firm that settles at the depository for this side: its custodian, or itself.
    cash_account: The account at the cash agent. From matching/4 on.
    cash_agent: The BIC of the bank that pays and receives for this side. From matching/4 on.
    chain: All parties from `agent` to the owner. Absent if `agent` and `account` are enough. From matching/6
        on.
    participant: The agent's number at the depository.
    """

    account: NotRequired[str | None]
    account_name: NotRequired[str | None]
    agent: NotRequired[str | None]
    cash_account: NotRequired[str | None]
    cash_agent: NotRequired[str | None]
    chain: NotRequired[list[SentChainParty] | None]
    participant: NotRequired[str | None]


class SentSsi(TypedDict):
    """An SSI, with the columns of the spreadsheet. account, market, currency, security: its keys.

    since: the first settlement date. remove: no SSI from then on. In a change, an omitted value stays as it
    is, and "-" deletes it.
    """

    account: NotRequired[str | None]
    market: NotRequired[str | None]
    currency: NotRequired[str | None]
    security: NotRequired[str | None]
    since: str
    place: NotRequired[str | None]
    agent: NotRequired[str | None]
    participant: NotRequired[str | None]
    safekeeping: NotRequired[str | None]
    account_name: NotRequired[str | None]
    cash_agent: NotRequired[str | None]
    cash_account: NotRequired[str | None]
    stamp_duty: NotRequired[str | None]
    custodian: NotRequired[str | None]
    custodian_account: NotRequired[str | None]
    agent_account: NotRequired[str | None]
    owner: NotRequired[str | None]
    intermediary: NotRequired[str | None]
    intermediary_account: NotRequired[str | None]
    intermediary2: NotRequired[str | None]
    intermediary2_account: NotRequired[str | None]
    remove: NotRequired[bool | None]


class SentStepOut(TypedDict):
    """Marks an allocation that another broker confirms and settles.

    broker: The code of the broker that steps in.
    """

    broker: NotRequired[str | None]


class SentSuccessor(TypedDict):
    """The member that takes a guest's place from a trade date on.

    identity_key: a new public key of that firm. It becomes the guest's, so the firm can get its history.
    """

    from_trade_date: str
    identity_key: NotRequired[str | None]
    lei: str


class SentTerms(TypedDict):
    """The terms shared by the block and all of its funds.

    bond: Marks the quantity as a face amount. From matching/5 on.
    instrument: The security.
    listing_market: The MIC of the market where the security is listed: SecurityExchange (207) in FIX. From
        matching/6 on.
    market_country: The country code of the trade's market, if that is not the ISIN's country. The sender's
        node sets it from venue, listing and currency. From matching/7 on.
    matching_model: Who takes part in matching a trade in Japan. From matching/3 on.
    order_format: How the order was placed. `basic` is a limit or market order. `program` needs matching/7.
    per_piece: The quantity is in units and not a face amount, even for a bond. A node also sets it if a
        message states units of a security that is of unknown kind and not in the voted master data. Never
        together with `bond`. From matching/6 on.
    security_terms: The sender's node sets it from its cross-reference of securities, unless the members have
        voted on the security's kind. A client's value is replaced.
    settlement_date: Never before the trade date.
    side: Whether the asset manager buys or sells, whoever sends the message.
    transaction_type: Only purchases and sales (`trade`) can be confirmed. From matching/4 on.
    venue: The MIC of the market. From matching/6 on, it only means where the trade was executed.
    """

    bond: NotRequired[SentBondTerms | None]
    instrument: SentInstrument
    listing_market: NotRequired[str | None]
    market_country: NotRequired[str | None]
    matching_model: NotRequired[MatchingModel | None]
    order_format: NotRequired[OrderFormat | None]
    per_piece: NotRequired[Literal[True] | None]
    security_terms: NotRequired[SentSecurityTerms | None]
    settlement_date: NotRequired[str | None]
    side: Side
    trade_date: str
    transaction_type: NotRequired[TransactionType | None]
    venue: NotRequired[str | None]


class Settlement(TypedDict):
    """The settlement cycle: `days` business days of `calendar`. Japanese shares settle on T+2.

    by_kind: the kinds of securities that settle otherwise. Unless it names government bonds, JGBs, gilts and
    US Treasuries settle on T+1.
    """

    by_kind: NotRequired[list[KindCycle]]
    calendar: str
    days: int


class SettlementAmount(TypedDict):
    """A fund's net amount in the currency in which it settles, where that is not the trade's.

    net: The net amount in the currency of settlement, which is not the trade's.
    rate: The rate between the two currencies, quoted either way.
    """

    net: Money
    rate: NotRequired[ExchangeRate]


class SettlementCompared(TypedDict):
    """The tolerance for each settlement detail (SETTLEMENT_FIELDS).

    By default differences are only reported.
    """

    broker_account: Tolerance
    broker_agent: Tolerance
    broker_participant: Tolerance
    investor_account: Tolerance
    investor_agent: Tolerance
    investor_participant: Tolerance
    settlement_place: Tolerance
    standing_instruction: Tolerance


class SettlementSide(TypedDict):
    """One side's settlement details: its agents and accounts.

    account: The safekeeping account. With a `chain`, it is the account of the chain's last party.
    account_name: The holder of the safekeeping account. From matching/4 on.
    agent: The BIC of the firm that settles at the depository for this side: its custodian, or itself.
    cash_account: The account at the cash agent. From matching/4 on.
    cash_agent: The BIC of the bank that pays and receives for this side. From matching/4 on.
    chain: All parties from `agent` to the owner. Absent if `agent` and `account` are enough. From matching/6
        on.
    participant: The agent's number at the depository.
    """

    account: NotRequired[str]
    account_name: NotRequired[str]
    agent: NotRequired[str]
    cash_account: NotRequired[str]
    cash_agent: NotRequired[str]
    chain: NotRequired[list[ChainParty]]
    participant: NotRequired[str]


class SettlementSummary(TypedDict):
    """A firm's settlement of a trade. label: the state in words. summary: `live` in words, if any."""

    state: SettlementState
    label: Words
    summary: NotRequired[Words]
    live: list[LiveInstruction]


class Source(TypedDict):
    """A pointer to a message by author, kind and reference.

    raw: The SHA-256 of the client's message that contained it, in hexadecimal.
    """

    author: Role
    kind: Kind
    raw: str
    reference: str


class Span(TypedDict):
    """A summary of durations, in seconds of ledger time; None if there were none.

    median, p95: the smallest duration that 50% or 95% do not exceed.
    """

    count: int
    median_seconds: NotRequired[str]
    p95_seconds: NotRequired[str]


class Spread(TypedDict):
    """The rule for spreading a block's charge over its funds. remainder: None for the version's default."""

    by: By
    remainder: NotRequired[Remainder]


class Ssi(TypedDict):
    """An SSI, with the columns of the spreadsheet. account, market, currency, security: its keys.

    since: the first settlement date. remove: no SSI from then on. In a change, an omitted value stays as it
    is, and "-" deletes it.
    """

    account: NotRequired[str]
    market: NotRequired[str]
    currency: NotRequired[str]
    security: NotRequired[str]
    since: str
    place: NotRequired[str]
    agent: NotRequired[str]
    participant: NotRequired[str]
    safekeeping: NotRequired[str]
    account_name: NotRequired[str]
    cash_agent: NotRequired[str]
    cash_account: NotRequired[str]
    stamp_duty: NotRequired[str]
    custodian: NotRequired[str]
    custodian_account: NotRequired[str]
    agent_account: NotRequired[str]
    owner: NotRequired[str]
    intermediary: NotRequired[str]
    intermediary_account: NotRequired[str]
    intermediary2: NotRequired[str]
    intermediary2_account: NotRequired[str]
    remove: NotRequired[bool]


class SsiDifference(TypedDict):
    """The change to one SSI. scope: its keys. superseded: the date on which a later SSI takes over."""

    kind: Literal["new", "changed", "removed"]
    scope: dict[str, str]
    since: str
    superseded: NotRequired[str]
    fields: list[SsiValue]


class SsiReview(TypedDict):
    """The effect of a change of SSIs. affected: the first 200 of affected_count, live instructions first.

    suspect_values: changes that a spreadsheet makes by itself, such as lost leading zeros.
    on_approval: with `preview`, the instructions that would leave if the change were approved now.
    """

    differences: list[SsiDifference]
    affected: list[AffectedTrade]
    affected_count: int
    suspect_values: list[SsiValue]
    on_approval: NotRequired[ActionPreview]


class SsiValue(TypedDict):
    """One field of an SSI, before and after a change. Empty means not stated."""

    field: str
    before: str
    after: str


class SsisWanted(TypedDict):
    """SSIs to add, change or remove; all others stay. preview: only show the effect."""

    ssis: list[SentSsi]
    preview: NotRequired[bool]


class StandingDetail(TypedDict):
    """One standing settlement instruction (SSI).

    account: a fund's code. market: a two-letter country code, or the BIC of a place of settlement.
    currency: of the payment. security: an ISIN or ISIN prefix. since: the first settlement date that it
    covers. place, own: as in a message; without both, the entry ends the earlier SSI with these keys.
    stamp_duty: the stamp status of purchases with its scheme, such as "CRST/GBSX", for the firm's own
    instructions.
    """

    account: NotRequired[str | None]
    currency: NotRequired[str | None]
    market: NotRequired[str | None]
    own: NotRequired[SentSettlementSide | None]
    place: NotRequired[str | None]
    security: NotRequired[str | None]
    since: str
    stamp_duty: NotRequired[str | None]


class Step(TypedDict):
    """One step in the working of a calculation.

    account: The fund. Absent for a figure of the block trade.
    exact: The value before rounding, cut with an ellipsis after 10 decimals.
    kind: The kind of a fee.
    label: The fee's name in the rules.
    name: The figure that is computed.
    of: The sum or product, written out.
    rounded: The value after rounding.
    rule: How the value was rounded, or spread over the funds. Empty if there was nothing to round.
    """

    account: NotRequired[FundAccount]
    exact: str
    kind: NotRequired[FeeKind]
    label: NotRequired[str]
    name: StepName
    of: str
    rounded: str
    rule: str


class StepOut(TypedDict):
    """Marks an allocation that another broker confirms and settles.

    broker: The code of the broker that steps in.
    """

    broker: NotRequired[str]


class SubmissionShown(TypedDict):
    """A submission. state: stored, held (pending), ordered (on its way to the ledger) or answered (rejected).

    received: when it arrived, or first arrived if the same bytes were sent several times.
    """

    id: str
    state: str
    received: str
    answers: list[AnswerHead]


class Submitted(TypedDict):
    """The messages that a client submits together. All of them are accepted, or none."""

    messages: list[SentMessage]


class Successor(TypedDict):
    """The member that takes a guest's place from a trade date on.

    identity_key: a new public key of that firm. It becomes the guest's, so the firm can get its history.
    """

    from_trade_date: str
    identity_key: NotRequired[str]
    lei: str


class Taken(TypedDict):
    """The receipt for a stored submission. id: the SHA-256 of its bytes, by which answers refer to it."""

    id: str


class Tariff(TypedDict):
    """The commission of one kind of order. order_format, venue: which orders it is for; None for any.

    minimum, maximum: of the commission, on its level. discount_percent: off it. discounted: before or after
    minimum and maximum; a published table has the minimum hold after the discount (naito-sec.co.jp).
    funds: the account codes that it is for. price_below: it is for parts at a lower price than this.
    maximum_rate: of the gross amount. It is applied last, and so prevails over the minimum.
    """

    applied: Bands
    bands: list[Band]
    currency: NotRequired[str]
    discount_percent: str
    discounted: Discounted
    except_securities: NotRequired[list[str]]
    except_venues: NotRequired[list[str]]
    funds: NotRequired[list[str]]
    kinds: NotRequired[list[SecurityKind]]
    maximum: NotRequired[str]
    maximum_rate: NotRequired[str]
    minimum: NotRequired[str]
    order_format: NotRequired[OrderFormat]
    price_below: NotRequired[str]
    securities: NotRequired[list[str]]
    venue: NotRequired[str]
    venues: NotRequired[list[str]]


class TaxRate(TypedDict):
    """A consumption tax rate. since: the first trade date to which it applies."""

    rate: str
    since: str


class Terms(TypedDict):
    """The terms shared by the block and all of its funds.

    bond: Marks the quantity as a face amount. From matching/5 on.
    instrument: The security.
    listing_market: The MIC of the market where the security is listed: SecurityExchange (207) in FIX. From
        matching/6 on.
    market_country: The country code of the trade's market, if that is not the ISIN's country. The sender's
        node sets it from venue, listing and currency. From matching/7 on.
    matching_model: Who takes part in matching a trade in Japan. From matching/3 on.
    order_format: How the order was placed. `basic` is a limit or market order. `program` needs matching/7.
    per_piece: The quantity is in units and not a face amount, even for a bond. A node also sets it if a
        message states units of a security that is of unknown kind and not in the voted master data. Never
        together with `bond`. From matching/6 on.
    security_terms: The sender's node sets it from its cross-reference of securities, unless the members have
        voted on the security's kind. A client's value is replaced.
    settlement_date: Never before the trade date.
    side: Whether the asset manager buys or sells, whoever sends the message.
    transaction_type: Only purchases and sales (`trade`) can be confirmed. From matching/4 on.
    venue: The MIC of the market. From matching/6 on, it only means where the trade was executed.
    """

    bond: NotRequired[BondTerms]
    instrument: Instrument
    listing_market: NotRequired[str]
    market_country: NotRequired[str]
    matching_model: NotRequired[MatchingModel]
    order_format: NotRequired[OrderFormat]
    per_piece: NotRequired[Literal[True]]
    security_terms: NotRequired[SecurityTerms]
    settlement_date: str
    side: Side
    trade_date: str
    transaction_type: NotRequired[TransactionType]
    venue: NotRequired[str]


class Today(TypedDict):
    """A summary of an institution's trades and breaks on one trade date.

    at: the time of the summary. deadline: the day's next one; None if none is left or agreed. trades: agreed
    + open + unknown, without cancelled ones. unknown: trades that depend on a destroyed day. open: needs_you
    + waits; a near match counts once. one_sided: the part of needs_you that only the counterparty has sent.
    causes: the breaks, most urgent first: those that need the viewer, then one-sided ones, then those that
    wait. earlier: the number of open trades of earlier dates. complete_from: the first trade date that is
    fully indexed; None if all are. other_days: the number of work queue items that belong to other days.
    queue_count: the number of all its items, as on Today. uninstructed: of all days.

    No count includes the following. settlement: agreed trades that would fail, of this day and of earlier
    ones due later or in the last ten days; cancelled trades that can still settle; and, without rows,
    custodian answers that match no instruction. rejected: the institution's messages of the day that were
    rejected, not resent and about no open trade; without rows. delayed: answers, instructions and matching of
    any day that are on hold at the service provider. queued: the 20 most urgent groups of the
    work queue that nothing above names: those of other days, approvals and unsent uploads. queued_more: the
    number of items in further groups.
    """

    institution: str
    institution_lei: str
    day: str
    at: str
    deadline: NotRequired[str]
    trades: int
    agreed: int
    open: int
    needs_you: int
    waits: int
    one_sided: int
    unknown: int
    headline: Words
    causes: list[OpenCause]
    earlier: int
    other_days: int
    complete_from: NotRequired[str]
    settlement: list[OpenCause]
    rejected: list[OpenCause]
    delayed: list[OpenCause]
    queued: list[QueuedGroup]
    queued_more: int
    queue_count: int
    uninstructed: NotRequired[UninstructedMoney]


class ToldAnswer(TypedDict):
    """One answer or copy delivered to you. id: stable across redelivery. content: answer or message.

    possible_duplicate: present if you may have had this id before the provider's takeover or restore.
    """

    id: str
    kind: Literal["result", "refusal", "copy"]
    possible_duplicate: NotRequired[Literal[True]]
    content: Answer | Message


class ToldAnswers(TypedDict):
    """Your answers in order, or an empty list. Send the last id as `after` in the next request."""

    answers: list[ToldAnswer]


class Tolerance(TypedDict):
    """The tolerance for one field. A document may write the code alone: `quantity = "EXCT"`.

    above: How far the broker's figure may be above the asset manager's.
    below: How far the broker's figure may be below the asset manager's.
    by_currency: The limits for trades in other currencies than that of the rules, one entry for each.
    code: The kind of tolerance.
    holds: Whose figure settles if the two are unequal.
    maximum: An absolute limit in addition to the percentage.
    percent: The allowed difference in percent of the larger magnitude, so that it is symmetric.
    """

    above: NotRequired[str]
    below: NotRequired[str]
    by_currency: NotRequired[list[CurrencyLimits]]
    code: Code
    holds: Holder
    maximum: NotRequired[str]
    percent: NotRequired[str]


class TotalCompared(TypedDict):
    """The tolerances for sums over all funds (TOTAL_FIELDS), which limit accumulated deviations."""

    commission: Tolerance
    consumption_tax: Tolerance
    gross: Tolerance
    net: Tolerance


class Totals(TypedDict):
    """The sums over all funds.

    fees: The total of each kind of fee, in the order of the rules.
    """

    accrued: NotRequired[Money]
    commission: Charge
    consumption_tax: Charge
    fees: list[Fee]
    gross: Charge
    net: Money


class TouchReport(TypedDict):
    """A firm's touches of the trade dates from `first` to `last`, with the most frequent cause first.

    messages: rejected or waiting ones that belong to no trade. straight_through: the trades without a touch.
    straight_through_share: of trades and messages together, rounded down; None without any.
    """

    institution: str
    institution_lei: str
    first: str
    last: str
    trades: int
    messages: int
    straight_through: int
    straight_through_share: NotRequired[str]
    touches: int
    causes: list[RankedCause]


class TouchTrend(TypedDict):
    """The average touches a day, in the earlier and in the later half of a period's days with trades."""

    earlier: str
    later: str


class TouchedItem(TypedDict):
    """An open trade or a live instruction of a fund. trade: the trade's id."""

    trade: str
    reference: str
    trade_date: str


class TradeActs(TypedDict):
    """The actions that you can take on a trade now.

    seen: the ledger position of this state; send it with corrected figures. under_way: an action is pending,
    and the next one has to wait for it. acts: those that accept the counterparty's figures or answer its
    request. further_acts: all others, such as withdraw, release and further_trade.
    amendable: the figures of an agreed trade. Sent as `figures`, they ask the counterparty for its consent.
    on_approval: with `preview`, the effect of approving each open proposal, by its id.
    """

    trade: str
    seen: int
    under_way: bool
    acts: list[OfferedAct]
    figures: list[OwnFigure]
    further_acts: list[FurtherAct]
    amendable: list[OwnFigure]
    on_approval: NotRequired[dict[str, ActionPreview]]


class TradeConflict(TypedDict):
    """The contradictions between an agreed trade and the messages of the party `firm`.

    messages: all of them, the trade's own first. cause, reference: of the first. holds: unsent instructions
    wait. lines: each fund's first contradiction. more_lines: the number of funds that are left out.
    """

    firm: Role
    cause: str
    reference: str
    holds: bool
    lines: list[ConflictLine]
    more_lines: int
    messages: list[ConflictMessage]


class TradeNote(TypedDict):
    """A note on a trade. institution: the LEI of the author's side."""

    id: str
    saying: Saying
    at: str
    institution: str
    person: str
    text: str


class TradeNotes(TypedDict):
    """Both sides' notes on a trade, in order.

    trade: its id. in_hand: the note that assigned the trade. unanswered: the last reminder, until the
    counterparty responds.
    """

    trade: str
    in_hand: NotRequired[TradeNote]
    unanswered: NotRequired[TradeNote]
    notes: list[TradeNote]


class TradePage(TypedDict):
    """A page of trades, the latest first. next: the `before` of the next page; none on the last.

    A page can have fewer trades than asked for, or none, although more pages follow.
    """

    trades: list[ListedTrade]
    next: NotRequired[int]


class TradeShown(TypedDict):
    """One trade. also: ids of other trades with the same reference.

    broker_said, investor_said: the figures of both sides, message by message. block_differences, funds: how
    they compare. calculation: the figures by the agreed rules, step by step, if the nodes have sent them.
    problems: why there is no calculation. candidates: trades that fit equally well.
    partner: where the other side has no message about it, the trade that was probably meant.
    agreed: the figures that settle, also while a change request or the trust bank's affirmation is pending.
    outcome: who acts next and by when, and what is live at your custodians; none for a third party.
    guest_side: only if one party is a guest: who sent its messages.
    """

    trade: ListedTrade
    terms: NotRequired[Terms]
    broker_said: list[SaidOfTrade]
    investor_said: list[SaidOfTrade]
    block_differences: list[Difference]
    funds: list[FundShown]
    calculation: NotRequired[Calculation]
    problems: list[Problem]
    change: NotRequired[ChangeState]
    candidates: list[str]
    also: list[str]
    partner: NotRequired[Partner]
    agreed: NotRequired[Agreement]
    outcome: NotRequired[FirmOutcome]
    guest_side: NotRequired[list[GuestSource]]


class TrustBankAffirmation(TypedDict):
    """Step 12: the investor's trust bank affirms or rejects the broker's figures, giving reasons in remarks.

    It adds to the investor's own affirmation and never replaces it.

    account: The one fund that is affirmed or rejected. Without it, the message is for all funds.
    affirmed: True affirms the figures, and false rejects them.
    answers: The reference of the broker's confirmation.
    broker: The broker. On the ledger it always has its LEI.
    investor: The asset manager. On the ledger it always has its LEI.
    links: References to the order, block or execution, by which the two sides' messages are paired.
    parts: The ids of the affirmed AgreedParts, if the broker gave its figures by consenting to a change or by
        adopting the calculation. Only a node sets it. From matching/6 on.
    reference: The author's own reference. It is used only once for each kind of message and relationship.
    remarks: Free text, which may have line feeds.
    replaces: The reference of the author's earlier message that this one replaces. All other canonical
        messages from the same client message are replaced with it.
    """

    account: NotRequired[FundAccount]
    affirmed: bool
    answers: str
    broker: Party
    investor: Party
    kind: Literal["trust_bank_affirmation"]
    links: list[Link]
    parts: NotRequired[list[str]]
    reference: str
    remarks: NotRequired[str]
    replaces: NotRequired[str]


class UninstructedMoney(TypedDict):
    """The agreed trades for which a firm's custodians lack an instruction, whoever is awaited.

    totals: the net amounts of those funds, by currency. complete: false if there are further such trades.
    """

    trades: int
    totals: dict[str, str]
    complete: bool


class UnreadRow(TypedDict):
    """Why a row was not read. line: None if the cause concerns the whole file."""

    line: NotRequired[int]
    text: Words


class Verification(TypedDict):
    """The result of checking statistics against a replay of the archive.

    same: the stored outcomes, and so the figures, equal the replay's. differing: the figures that do not.
    findings: other audit findings. found: their number. not_checked: what could not be replayed.
    """

    same: bool
    differing: list[str]
    findings: list[str]
    found: int
    not_checked: list[str]


class Waiting(TypedDict):
    """The missing third-party affirmation of a trade on which both sides agree.

    of: The party whose affirmation is missing.
    until: The next deadline of the trade date. Absent if all have passed.
    """

    of: Awaited
    until: NotRequired[str]


class Words(TypedDict):
    """A text in English and in Japanese. Both are plain text, never markup."""

    en: str
    ja: str


class WorkQueue(TypedDict):
    """A firm's work queue: conflicts and differences from its books, then by deadline, currency and amount.

    count, overdue, totals: of all items that match the filters; totals by currency, never converted. next:
    the `offset` of the following items; None at the end. complete: false while archived days are being read.
    waiting: on request, the other trades that wait for somebody else. No count includes them.
    backlog: set while more than a few received messages are being processed, or one has waited long.
    books: the comparison with the firm's blotters; None if it has sent none, and none is due.
    cures: the offers that would end recurring causes, the most frequent first.
    uninstructed: of the whole queue and the waiting trades, without filters.
    """

    institution: str
    institution_lei: str
    at: str
    count: int
    overdue: int
    totals: dict[str, str]
    items: list[QueueItem]
    next: NotRequired[int]
    complete: bool
    waiting: list[QueueItem]
    backlog: NotRequired[Backlog]
    books: NotRequired[BooksStatus]
    cures: list[CureOffer]
    uninstructed: NotRequired[UninstructedMoney]


class WrittenNote(TypedDict):
    """A note to write on a trade, for both sides to read.

    saying: note; taken or handed_back, to assign or release the trade; or a reminder to the counterparty.
    person: the author's full name.
    """

    saying: NotRequired[Saying]
    person: str
    text: NotRequired[str]


class SpreadAllocation(TypedDict):
    """The rule for allocating a partly filled block: pro rata to the orders, truncated to lots.

    lot: the trading unit. remainder: which funds get the remaining lots.
    """

    lot: NotRequired[str]
    remainder: Remainder


class TradeAllocation(TypedDict):
    """One fund's allocation of a block, without amounts.

    An account may occur once, or once for each price. The quantities add up to the block trade.

    order_format: Overrides the order format of the terms for this fund. From matching/7 on.
    price: Set only if executed prices are allocated, and not the average: AllocPrice (366) in FIX.
    quantity: More than 0, up to 18 digits, 6 of them after the point.
    reference: The author's own reference for this fund.
    settlement: The settlement details. From matching/3 on.
    settlement_currency: The currency in which the fund pays or is paid, if it is not the trade's. From
        matching/5 on.
    step_out: Set if another broker settles the fund. From matching/6 on.
    """

    account: FundAccount
    order_format: NotRequired[OrderFormat]
    price: NotRequired[Price]
    quantity: str
    reference: NotRequired[str]
    settlement: NotRequired[TradeSettlement]
    settlement_currency: NotRequired[str]
    step_out: NotRequired[StepOut]


class TradeFundFigures(TypedDict):
    """One fund's allocation with its amounts.

    Accounts and quantities follow the rules of Allocation. All amounts but `settlement_amount` are in the
    trade's currency.

    accrued: Accrued interest. From matching/5 on, it is negative in an ex-dividend period.
    derived: The figures that the sender's node has calculated. The sender has stated the others. From
        matching/6 on.
    disclosed: Charges that the price or another charge includes. They do not add to the net amount. From
        matching/6 on.
    fees: All other charges that add to the net amount.
    gross: Quantity times price, rounded as agreed. It is not compared if the format lacks it, as FIX AS does.
    net: The amount that the fund pays or receives. If `gross` is given, it must be gross plus accrued
        interest, plus all charges for a purchase or less all charges for a sale.
    order_format: Overrides the order format of the terms for this fund. From matching/7 on.
    reference: The author's own reference for this fund.
    settlement: The settlement details. From matching/3 on.
    settlement_amount: The amount that is paid, if the fund settles in another currency. From matching/5 on.
    step_out: Set if another broker settles the fund. From matching/6 on.
    """

    account: FundAccount
    accrued: NotRequired[Money]
    commission: Charge
    consumption_tax: Charge
    derived: NotRequired[list[Figure]]
    disclosed: NotRequired[list[Fee]]
    fees: list[Fee]
    gross: NotRequired[Charge]
    net: Money
    order_format: NotRequired[OrderFormat]
    price: Price
    quantity: str
    reference: NotRequired[str]
    settlement: NotRequired[TradeSettlement]
    settlement_amount: NotRequired[SettlementAmount]
    step_out: NotRequired[StepOut]


class TradeSettlement(TypedDict):
    """Both sides' settlement details for one allocation, as stated by one side.

    broker: The broker's agents and accounts.
    conditions: Conditions such as a hold, partial settlement or the stamp status. From matching/6 on.
    investor: The asset manager's agents and accounts.
    place: The BIC of the depository (PSET). An invalid BIC is a difference to correct, and rejects no trade.
    standing: The id of the SSI with these details, in a database that both sides use.
    """

    broker: NotRequired[SettlementSide]
    conditions: NotRequired[Conditions]
    investor: NotRequired[SettlementSide]
    place: NotRequired[str]
    standing: NotRequired[str]


class FiguresFundFigures(TypedDict):
    """The statistics of one investor's fund: its trades by how they were agreed, and those still open.

    mismatches: the number of its fields on which the two sides differed.
    """

    investor: str
    scheme: str
    account: str
    agreed_exactly: int
    agreed_within_tolerance: int
    agreed_by_calculation: int
    open: int
    mismatches: int


class AnswerEvent(TypedDict):
    """An event. id: where the stream can be resumed; if empty, resume from the previous event."""

    event: Literal["answer"]
    id: str
    data: ToldAnswer


class TradeEvent(TypedDict):
    """An event. id: where the stream can be resumed; if empty, resume from the previous event."""

    event: Literal["trade"]
    id: str
    data: ListedTrade


Event = Union[AnswerEvent, TradeEvent]
SentMessage = Union[
    SentExecutionNotice,
    SentBlockResponse,
    SentAllocationInstruction,
    SentAllocationResponse,
    SentConfirmation,
    SentInvestorCalculation,
    SentAffirmation,
    SentCancellation,
    SentChangeResponse,
    SentCalculationRequest,
]
Message = Union[
    ExecutionNotice,
    BlockResponse,
    AllocationInstruction,
    AllocationResponse,
    Confirmation,
    InvestorCalculation,
    Affirmation,
    Cancellation,
    ChangeResponse,
    CalculationRequest,
    Reminder,
    TrustBankAffirmation,
]


class Client(Caller):
    """All operations of the API."""

    def submit(self, body: Submitted, *, idempotency_key: str | None = None) -> Taken:
        """Send one to four messages in the canonical layout. Either all of them are accepted or none.

        idempotency_key: A submission that is sent again with the same key is processed only once.
        """
        found: Taken = json.loads(
            self._call("POST", "/v1/submissions", headers={"Idempotency-Key": idempotency_key}, body=body)
        )
        return found

    def get_submission(self, name: str) -> SubmissionShown:
        """The state of a submission and its answers.

        name: The submission's id.
        """
        found: SubmissionShown = json.loads(self._call("GET", f"/v1/submissions/{_in_path(name)}"))
        return found

    def get_answers(
        self, *, after: str | None = None, limit: int | None = None, wait: float | None = None
    ) -> ToldAnswers:
        """Receive your answers in order: results, rejections and copies of the counterparty's messages.

        after: The id of the last answer that you have processed. It acknowledges all answers up to it.
        limit: The maximum number of items. Trades that were opened by one message stay together.
        wait: How many seconds to wait if no answer is ready.
        """
        found: ToldAnswers = json.loads(
            self._call("GET", "/v1/answers", {"after": after, "limit": limit, "wait": wait})
        )
        return found

    def follow_events(self, *, last_event_id: str | None = None) -> Iterator[Event]:
        """Follow your answers and your trades live, as server-sent events. This acknowledges no answer.

        last_event_id: The id of the last event received. By default the stream starts at unacknowledged
        answers.
        """
        found: Iterator[Event] = self._events("/v1/events", last_event_id)
        return found

    def list_trades(
        self,
        *,
        trade_date: str | None = None,
        counterparty: str | None = None,
        status: TradeStatus | None = None,
        before: int | None = None,
        limit: int | None = None,
    ) -> TradePage:
        """Your trades, the latest first.

        trade_date: Trades of this date only, or the rules in force on it.
        counterparty: Trades with this counterparty only, by its LEI.
        status: Trades with this status only.
        before: The `next` value of the previous page.
        limit: The maximum number of items. Trades that were opened by one message stay together.
        """
        found: TradePage = json.loads(
            self._call(
                "GET",
                "/v1/trades",
                {
                    "trade_date": trade_date,
                    "counterparty": counterparty,
                    "status": status,
                    "before": before,
                    "limit": limit,
                },
            )
        )
        return found

    def get_audit(
        self,
        *,
        person: str | None = None,
        trade: str | None = None,
        first: str | None = None,
        last: str | None = None,
        before: int | None = None,
        limit: int | None = None,
    ) -> AuditPage:
        """Your users' actions and approvals, with the values before and after, the latest first.

        person: Actions by or approved by this person only: a part of a name or login.
        trade: Actions on this trade only: its id, or any reference.
        first: Actions from this day on, in the network's time zone.
        last: Actions up to and including this day.
        before: The `next` value of the previous page.
        limit: The maximum number of items. Trades that were opened by one message stay together.
        """
        found: AuditPage = json.loads(
            self._call(
                "GET",
                "/v1/audit",
                {
                    "person": person,
                    "trade": trade,
                    "first": first,
                    "last": last,
                    "before": before,
                    "limit": limit,
                },
            )
        )
        return found

    def get_notes(self, name: str) -> TradeNotes:
        """Both sides' notes on a trade, and the user to whom it is assigned.

        name: A reference of the trade, or its id.
        """
        found: TradeNotes = json.loads(self._call("GET", f"/v1/trades/{_in_path(name)}/notes"))
        return found

    def write_note(self, name: str, body: WrittenNote, *, idempotency_key: str | None = None) -> TradeNotes:
        """Add a note to a trade for both sides, assign or release the trade, or remind the counterparty.

        name: A reference of the trade, or its id.
        idempotency_key: A submission that is sent again with the same key is processed only once.
        """
        found: TradeNotes = json.loads(
            self._call(
                "POST",
                f"/v1/trades/{_in_path(name)}/notes",
                headers={"Idempotency-Key": idempotency_key},
                body=body,
            )
        )
        return found

    def get_acts(self, name: str, *, preview: bool | None = None) -> TradeActs:
        """The actions available on a trade now, such as accept, consent, correct, cancel, reject or pair.

        name: A reference of the trade, or its id.
        preview: Also work out the effect of each action and open proposal.
        """
        found: TradeActs = json.loads(
            self._call("GET", f"/v1/trades/{_in_path(name)}/acts", {"preview": preview})
        )
        return found

    def act(self, name: str, body: ActWanted) -> ActTaken:
        """Take an action on a trade. It is rejected if the trade has changed since you fetched its actions.

        name: A reference of the trade, or its id.
        """
        found: ActTaken = json.loads(self._call("POST", f"/v1/trades/{_in_path(name)}/acts", body=body))
        return found

    def review_acts(self, body: BulkReviewWanted) -> BulkReview:
        """Preview one action on many trades, with the reason for each excluded trade. Nothing is sent."""
        found: BulkReview = json.loads(self._call("POST", "/v1/acts/review", body=body))
        return found

    def act_on_many(self, body: BulkActsWanted) -> BulkActsTaken:
        """Take actions on many trades. A trade that has changed since your review is skipped."""
        found: BulkActsTaken = json.loads(self._call("POST", "/v1/acts", body=body))
        return found

    def get_trade(self, name: str) -> TradeShown:
        """One trade: both sides' figures, the differences and their causes.

        name: A reference of the trade, or its id.
        """
        found: TradeShown = json.loads(self._call("GET", f"/v1/trades/{_in_path(name)}"))
        return found

    def list_funds(
        self, *, search: str | None = None, limit: int | None = None, offset: int | None = None
    ) -> FundPage:
        """Funds by code.

        search: Only items with this text in a code or a name.
        limit: The maximum number of items. Trades that were opened by one message stay together.
        offset: How many items to skip.
        """
        found: FundPage = json.loads(
            self._call("GET", "/v1/funds", {"search": search, "limit": limit, "offset": offset})
        )
        return found

    def propose_fund(self, body: FundRequest, *, idempotency_key: str | None = None) -> FundEffect:
        """Add, change or close a fund, or preview that. Two people approve it on the page.

        idempotency_key: A submission that is sent again with the same key is processed only once.
        """
        found: FundEffect = json.loads(
            self._call("POST", "/v1/funds", headers={"Idempotency-Key": idempotency_key}, body=body)
        )
        return found

    def list_guests(self) -> FirmGuests:
        """Your guests: counterparties that have not joined the network."""
        found: FirmGuests = json.loads(self._call("GET", "/v1/guests"))
        return found

    def propose_guests(self, body: GuestRequests) -> FirmGuests:
        """Add or change guests, with their funds and SSIs. Two people approve it on the page."""
        found: FirmGuests = json.loads(self._call("POST", "/v1/guests", body=body))
        return found

    def get_today(self, *, trade_date: str | None = None) -> Today:
        """The open trades of a trade date, by cause, and who must act. In English and Japanese.

        trade_date: Trades of this date only, or the rules in force on it.
        """
        found: Today = json.loads(self._call("GET", "/v1/today", {"trade_date": trade_date}))
        return found

    def get_queue(
        self,
        *,
        counterparty: str | None = None,
        market: str | None = None,
        cause: str | None = None,
        day: str | None = None,
        offset: int | None = None,
        limit: int | None = None,
        waiting: bool | None = None,
    ) -> WorkQueue:
        """Your firm's work queue for all days, by deadline and amount.

        counterparty: Trades with this counterparty only, by its LEI.
        market: Items of this market only.
        cause: Items with this cause only, or those of this `group`.
        day: Items of this trade date only.
        offset: How many items to skip.
        limit: The maximum number of items. Trades that were opened by one message stay together.
        waiting: Also list, as `waiting`, the trades that wait for the counterparty or a custodian.
        """
        found: WorkQueue = json.loads(
            self._call(
                "GET",
                "/v1/queue",
                {
                    "counterparty": counterparty,
                    "market": market,
                    "cause": cause,
                    "day": day,
                    "offset": offset,
                    "limit": limit,
                    "waiting": waiting,
                },
            )
        )
        return found

    def assign_items(self, body: AssignmentWanted) -> AssignedItems:
        """Assign items of your work queue to a colleague, or to nobody."""
        found: AssignedItems = json.loads(self._call("POST", "/v1/assignments", body=body))
        return found

    def get_desk_queue(
        self,
        *,
        counterparty: str | None = None,
        market: str | None = None,
        cause: str | None = None,
        day: str | None = None,
        firm: str | None = None,
        offset: int | None = None,
        limit: int | None = None,
    ) -> DeskQueue:
        """For a desk user: one work queue of all firms that have granted you roles.

        counterparty: Trades with this counterparty only, by its LEI.
        market: Items of this market only.
        cause: Items with this cause only, or those of this `group`.
        day: Items of this trade date only.
        firm: Items of this firm only, by its LEI.
        offset: How many items to skip.
        limit: The maximum number of items. Trades that were opened by one message stay together.
        """
        found: DeskQueue = json.loads(
            self._call(
                "GET",
                "/v1/desk/queue",
                {
                    "counterparty": counterparty,
                    "market": market,
                    "cause": cause,
                    "day": day,
                    "firm": firm,
                    "offset": offset,
                    "limit": limit,
                },
            )
        )
        return found

    def search_desk_trades(self, *, words: str | None = None, limit: int | None = None) -> DeskTrades:
        """For a desk user: search the trades of all firms that have granted you roles.

        words: References, securities, funds, counterparties, dates or amounts, as in the page's search.
        limit: The maximum number of items. Trades that were opened by one message stay together.
        """
        found: DeskTrades = json.loads(self._call("GET", "/v1/desk/trades", {"words": words, "limit": limit}))
        return found

    def list_ssis(self) -> FirmSsis:
        """Your SSIs, and those that await approval."""
        found: FirmSsis = json.loads(self._call("GET", "/v1/ssis"))
        return found

    def propose_ssis(self, body: SsisWanted) -> SsiReview:
        """Preview or propose changes to your SSIs. Two people approve them on the page."""
        found: SsiReview = json.loads(self._call("POST", "/v1/ssis", body=body))
        return found

    def list_people(self) -> FirmPeople:
        """Your users of the page."""
        found: FirmPeople = json.loads(self._call("GET", "/v1/people"))
        return found

    def propose_person(self, body: PersonWanted) -> FirmPeople:
        """Propose a change to a user, for two administrators to approve; or end a desk user's access."""
        found: FirmPeople = json.loads(self._call("POST", "/v1/people", body=body))
        return found

    def export_cash(self, *, settlement_date: str | None = None) -> str:
        """Each fund's payments and receipts on one settlement date, by default that of the latest trades.

        settlement_date: Trades that settle on this date only.
        """
        found: str = self._call("GET", "/v1/cash.csv", {"settlement_date": settlement_date}).decode(
            "utf-8-sig"
        )
        return found

    def export_funds(self, *, trade_date: str | None = None, settlement_date: str | None = None) -> str:
        """A row for each fund of each trade, with its security, quantity and agreed amounts.

        trade_date: Trades of this date only, or the rules in force on it.
        settlement_date: Trades that settle on this date only.
        """
        found: str = self._call(
            "GET", "/v1/funds.csv", {"trade_date": trade_date, "settlement_date": settlement_date}
        ).decode("utf-8-sig")
        return found

    def get_statistics_csv(
        self,
        *,
        by: str | None = None,
        at: int | None = None,
        table: Literal["total", "days", "relationships", "funds", "fields", "causes", "rules", "ledger"]
        | None = None,
    ) -> str:
        """One table of `get_statistics`, as CSV.

        by: The cut-off for an on-time match, in the time zone of the trade's market.
        at: The last ledger entry to count.
        table: The table to return as CSV.
        """
        found: str = self._call(
            "GET", "/v1/statistics", {"by": by, "at": at, "format": "csv", "table": table}
        ).decode()
        return found

    def get_statistics(self, *, by: str | None = None, at: int | None = None) -> FiguresReport:
        """Statistics on how your trades were confirmed. docs/clerks/reports.md explains them.

        by: The cut-off for an on-time match, in the time zone of the trade's market.
        at: The last ledger entry to count.
        """
        found: FiguresReport = json.loads(self._call("GET", "/v1/statistics", {"by": by, "at": at}))
        return found

    def get_scorecards_csv(
        self,
        *,
        by: str | None = None,
        at: int | None = None,
        table: Literal["cards", "card_fields", "ledger"] | None = None,
    ) -> str:
        """One table of `get_scorecards`, as CSV.

        by: The cut-off for an on-time match, in the time zone of the trade's market.
        at: The last ledger entry to count.
        table: The table to return as CSV.
        """
        found: str = self._call(
            "GET", "/v1/scorecards", {"by": by, "at": at, "format": "csv", "table": table}
        ).decode()
        return found

    def get_scorecards(self, *, by: str | None = None, at: int | None = None) -> Scorecards:
        """A scorecard for each counterparty: how quickly and correctly you confirm trades with each other.

        by: The cut-off for an on-time match, in the time zone of the trade's market.
        at: The last ledger entry to count.
        """
        found: Scorecards = json.loads(self._call("GET", "/v1/scorecards", {"by": by, "at": at}))
        return found

    def get_touches(self, *, first: str | None = None, last: str | None = None) -> TouchReport:
        """Your straight-through rate, and the causes for which a person had to act, each with its cure.

        first: Actions from this day on, in the network's time zone.
        last: Actions up to and including this day.
        """
        found: TouchReport = json.loads(self._call("GET", "/v1/touches", {"first": first, "last": last}))
        return found

    def get_rules(self, name: str, *, trade_date: str | None = None) -> RelationshipRules:
        """All versions of the rules that you and a counterparty have agreed on.

        name: The counterparty's LEI.
        trade_date: Trades of this date only, or the rules in force on it.
        """
        found: RelationshipRules = json.loads(
            self._call("GET", f"/v1/rules/{_in_path(name)}", {"trade_date": trade_date})
        )
        return found

    def list_securities(self, *, search: str | None = None) -> ListedSecurities:
        """The network's securities, with the kinds and coupon terms that the calculation uses.

        search: Only items with this text in a code or a name.
        """
        found: ListedSecurities = json.loads(self._call("GET", "/v1/securities", {"search": search}))
        return found

    def get_health(self) -> Health:
        """Check that the node is up."""
        found: Health = json.loads(self._call("GET", "/v1/health"))
        return found

    def take_answers(self, after: str | None = None) -> Iterator[ToldAnswer]:
        """Your answers as they come, for as long as you ask for the next one.

        after: the id of the last answer that you have. To go on acknowledges what you have had. If you stop,
        the last answers can come again when you begin again.
        """
        heard = time.monotonic()
        while True:
            try:
                answers = self.get_answers(after=after, wait=30)["answers"]
            except (OSError, HTTPException, RejectedError) as error:
                self._wait_after(error, heard)
                continue
            for answer in answers:
                yield answer
                after = answer["id"]
            heard = time.monotonic()
