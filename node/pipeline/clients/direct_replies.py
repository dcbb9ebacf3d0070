"""Build the replies to client messages that are rejected or only recorded.

Each sentence of the text is written where the fault is found; problem_text joins them.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import date

from pydantic import BaseModel

from adapters.format import NativeMessage
from adapters.mapping.base.paths import without_exclusions
from adapters.mapping.mapping import MappingResult, read_reference
from adapters.messages import code_of, translate
from canonical.answer import Answer, AnswerStatus
from canonical.answer_text import problem_text
from canonical.identifiers import Party
from canonical.journal.stances import CHANGES, Stance
from canonical.message import Kind, Role
from canonical.problems import Problem, Rule
from canonical.result import Source
from canonical.submission import Submission
from node.pipeline.clients.client import Client
from node.pipeline.clients.stated_objections import read_stated
from node.pipeline.history.message_state import CANCELS, REPLACES, MessageState
from node.pipeline.terms.code_lookup import try_validate

NO_REFERENCE = "UNKNOWN"
STATED_DEAL = "@deal"  # echo key of a rejected message: a StatedDeal as JSON
UNAPPLIED = Problem(field="message", rule=Rule.STRUCTURE, text="the message is not applied")
"""The stand-in for the problem of a message that waits, is set aside, or is rejected by a link's engine."""
_ORDERS_MAX = 5


class StatedDeal(BaseModel, frozen=True):
    """The values by which reports find a rejected message's relationship and trade."""

    counterparty: Party | None = None
    trade_date: date | None = None
    orders: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class DirectReply:
    """A rejection or other reply that this node sends without the ledger. name: the mapping to use.

    content: of a rejected message, as far as it could be read. objections: its stances on earlier messages.
    valid: the message, if it is rejected although it is valid.
    has_resolved_objections: they name reports by their references on the ledger, and not by a cited ExecID.
    """

    name: str
    echo: dict[str, str]
    answer: Answer
    fate: MessageState = MessageState.ANSWERED
    content: MappingResult | None = field(default=None, compare=False, repr=False)
    objections: tuple[Stance, ...] = ()
    valid: Submission | None = field(default=None, compare=False, repr=False)
    has_resolved_objections: bool = False

    @property
    def source(self) -> str:
        """The digest of the message that is answered."""
        return self.answer.to[0].raw


def build_rejection(
    client: Client,
    name: str,
    mapped: MappingResult,
    source: str,
    echo: dict[str, str],
    problems: tuple[Problem, ...],
    *,
    unread: bool = False,
) -> DirectReply:
    """Build the rejection of a client message. unread: its type is unknown, so no usual answer fits."""
    problems = tuple(
        problem.model_copy(update={"field": without_exclusions(problem.field)}) for problem in problems
    )
    answer = Answer(
        id=f"{source[:40]}-refused",
        outcome="",
        to=(build_answer_source(client, mapped, source),),
        status=AnswerStatus.REFUSED,
        trade_date=mapped.trade_date,
        reason=problems[0].rule,
        problems=problems,
        text=problem_text(problems),
    )
    if replaced := read_reference({"reference": mapped.document.get("replaces")}):
        echo = {**echo, REPLACES: replaced}
    if Kind.CANCELLATION in mapped.kinds or mapped.document.get("cancels"):
        echo = {CANCELS: read_reference({"reference": mapped.document.get("cancels")}), **echo}
    if mapped.document:
        echo = {**echo, STATED_DEAL: _read_deal(client, mapped).model_dump_json(exclude_defaults=True)}
    fits_no_answer = unread or not mapped.reference
    name = "" if client.format.last_refusal and fits_no_answer else name
    return DirectReply(name, echo, answer, content=mapped, objections=read_stated(mapped))


def hold_trades(rejection: DirectReply, stances: Sequence[Stance]) -> DirectReply:
    """Make a rejected message object to earlier ones, given by their references on the ledger.

    It counts as a change of the first, so an accepted change of that message resolves the rejection.
    """
    target = CANCELS if CANCELS in rejection.echo else REPLACES
    changed = {target: stances[0].reference} if stances and stances[0].kind in CHANGES else {}
    return replace(
        rejection,
        echo=rejection.echo | changed,
        objections=tuple(stances),
        has_resolved_objections=True,
    )


def _read_deal(client: Client, mapped: MappingResult) -> StatedDeal:
    """Read what a rejected message says of its trade. Any value may be missing or malformed."""
    party = mapped.document.get("investor" if client.institution.role is Role.BROKER else "broker")
    links = mapped.document.get("links")
    values = [one.get("value") for one in links if isinstance(one, dict)] if isinstance(links, list) else []
    orders = (read_reference({"reference": one}) for one in values[:_ORDERS_MAX])
    return StatedDeal(
        counterparty=try_validate(Party, party),
        trade_date=mapped.trade_date,
        orders=tuple(filter(None, orders)),
    )


def build_recorded_receipt(
    client: Client, name: str, decoded: NativeMessage, source: str, text: str
) -> DirectReply:
    """Build the receipt for a message that is recorded but has no effect. text: the reason."""
    mapped = client.read(name, (decoded,), client.given(None, source))
    answer = Answer(
        id=f"{source[:40]}-noted",
        outcome="",
        to=(build_answer_source(client, mapped, source),),
        status=AnswerStatus.RECEIVED,
        trade_date=mapped.trade_date,
        text=text,
    )
    return DirectReply(name, client.echo(name, decoded), answer, MessageState.RECORDED)


def build_silent_record(client: Client, source: str, text: str) -> DirectReply:
    """Record a message that no mapping reads, and so none answers."""
    to = build_answer_source(client, MappingResult((), (), "", None, ()), source)
    return DirectReply("", {}, build_status_answer(to, AnswerStatus.RECEIVED, text), MessageState.RECORDED)


def build_file_receipt(client: Client, decoded: NativeMessage, source: str, text: str) -> DirectReply:
    """Build a receipt that concerns a whole file, and none of its trades."""
    name = next(iter(client.settings.reads.values()))
    to = build_answer_source(client, MappingResult((), (), "FILE", None, ()), source)
    answer = build_status_answer(to, AnswerStatus.RECEIVED, text)
    return DirectReply(name, client.echo(name, decoded), answer, MessageState.RECORDED)


def build_status_answer(to: Source, status: AnswerStatus, text: str, day: date | None = None) -> Answer:
    """Build a status that this node reports without the ledger. day: the trade date."""
    name, code = f"{to.raw[:40]}-{status.value}", code_of(text)
    japanese = (translate("ja", **code) if code else None) or ""
    return Answer(
        id=name,
        outcome="",
        to=(to,),
        status=status,
        trade_date=day,
        text=text,
        text_ja=japanese,
        summary=text,
        summary_ja=japanese,
    )


def build_answer_source(client: Client, mapped: MappingResult, source: str) -> Source:
    """Identify the message that an answer refers to, as far as it could be parsed."""
    return Source(
        author=client.institution.role,
        kind=mapped.kinds[0] if mapped.kinds else Kind.ALLOCATION_INSTRUCTION,
        reference=mapped.reference or NO_REFERENCE,
        raw=source,
    )
