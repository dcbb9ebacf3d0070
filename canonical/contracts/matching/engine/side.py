"""One party's side of a trade: its statements in force, and the counterparty's responses to them."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal

from canonical.agreed.record import AgreedFund
from canonical.base import Canonical
from canonical.contracts.matching.engine.executions import combine_headers
from canonical.contracts.matching.engine.figures import PRICE_DECIMALS
from canonical.contracts.matching.engine.lifecycle import LOCKED, Phase
from canonical.contracts.matching.engine.statement import CONSENT_KINDS, OWN_BLOCK, Adjustment, Statement
from canonical.contracts.matching.engine.storage import (
    Header,
    Line,
    Lines,
    LinksByKind,
    Response,
    StoredSide,
    Values,
    decode_lines,
    discard,
    encode_lines,
    encode_link,
    group_links,
    history_key,
    lines_key,
    side_key,
)
from canonical.contracts.state import Working
from canonical.message import Role
from canonical.source import Source
from canonical.trade import Settlement


class SupersededPart(Canonical):
    """A part in a message about single funds, which a consent has superseded.

    is_outdated: the message is a single confirmation, whose fund a consent has changed or removed.
    """

    source: Source
    account: str
    price: str | None = None
    is_outdated: bool = False


class SupersededMessages(Canonical):
    """A party's messages whose references now stand for its consent.

    messages: those about the whole block. parts: those about single funds. added: the consent's accounts that
    the party has yet to state. is_summed: the party's block is the total of its single funds.
    details: a digest of its own settlement details, by account. restatements: the later ones among the
    messages and parts, which equal the consent and are in force. named: its accounts before any consent.
    """

    messages: tuple[Source, ...]
    consent: Source
    details: dict[str, str]
    parts: tuple[SupersededPart, ...] = ()
    added: tuple[str, ...] = ()
    named: tuple[str, ...] = ()
    is_summed: bool = False
    restatements: tuple[Source, ...] = ()


class Original(Canonical):
    """A statement as it came. lines: None unless it has adjustments."""

    header: Header
    lines: Lines | None = None
    adjustments: tuple[Adjustment, ...] = ()
    settlement: Settlement | None = None


class Revision(Canonical):
    """The funds of a trade's last revision, stored only where its statements may come to give others.

    awaited: while the trust bank's affirmation is missing, the digest of the figures that the sides match on.
    is_binding: the awaited revision amends an agreed trade, which still changes only by consent.
    """

    funds: tuple[AgreedFund, ...]
    awaited: str | None = None
    is_binding: bool | None = None


class AgreedRules(Canonical):
    """The ledger position whose rules an agreed trade keeps. Without it, that is where its side opened."""

    position: int


class History(Canonical):
    """A side's statements as they came. It is stored only if `StoredSide`, which is derived, says less."""

    statements: tuple[Original, ...]
    summed_quantity: str | None = None
    superseded: SupersededMessages | None = None
    contested: tuple[str, ...] | None = None
    declined: tuple[str, ...] | None = None
    was_agreed: bool | None = None
    is_combined: bool | None = None
    dormant: tuple[Response, ...] | None = None


@dataclass(slots=True)
class Content:
    """A side's messages. summed_quantity: the total of its funds, where that stands for its block's.

    contested: the references of the single confirmations that the investor has declined to change.
    declined: the accounts that the investor has asked to add, in amendments that were rejected or withdrawn.
    was_agreed: its trade was agreed and then amended, and has not been cancelled since.
    is_combined: its execution reports are those of several orders or fills, and add up to its block.
    dormant: the affirmations that have lapsed with the investor's cancelled allocation (`lapses`).
    """

    statements: tuple[Statement, ...] = ()
    responses: tuple[Response, ...] = ()
    summed_quantity: str | None = None
    superseded: SupersededMessages | None = None
    contested: tuple[str, ...] | None = None
    declined: tuple[str, ...] | None = None
    was_agreed: bool | None = None
    is_combined: bool | None = None
    dormant: tuple[Response, ...] | None = None

    def derive_headers(self) -> tuple[Header, ...]:
        """Return the statements' headers as they apply."""
        headers, quantity = tuple([one.header for one in self.statements]), self.summed_quantity
        if self.is_combined:
            headers = combine_headers(self.statements)
        if quantity is None:
            return headers
        return tuple(
            one.model_copy(update={"block": one.block and resize_block(one.block, quantity)})
            for one in headers
        )


def resize_block(block: Values, quantity: str) -> Values:
    """Return a block with a quantity, and without the gross amount of another."""
    if block["quantity"] == quantity:
        return block
    return {name: value for name, value in block.items() if name != "gross"} | {"quantity": quantity}


class TradeSide:
    """A side while an entry is applied. Its lines are read only when they are needed.

    stored: its record before the entry; without statements for a new side. candidates: counterparts that fit
    equally well. is_orphaned: it has lost its counterpart, which is not yet reported. mentions: the messages
    about it, as "author/reference". terms, block: those of its last statement of the block.
    omitted: the quantity of the funds that an excerpt leaves out.
    """

    omitted = Decimal(0)

    def __init__(self, state: Working, stored: StoredSide, phase: Phase = Phase.OPEN) -> None:
        self._state, self.stored, self.phase = state, stored, phase
        self.id, self.role, self.terms = stored.id, stored.role, stored.terms
        self.counterpart, self.candidates = stored.other, stored.candidates
        self.is_orphaned, self.mentions = stored.stirred, stored.mentions
        self._content: Content | None = None if stored.statements else Content()
        self._loaded = Content()
        self._summarize(stored.statements)

    def _summarize(self, headers: tuple[Header, ...]) -> None:
        self.headers = headers
        self.block: Values | None = None
        for header in headers:
            if header.block is not None or self.block is None:
                self.terms, self.block = header.terms, header.block
        self.links = tuple({link: None for header in headers for link in header.links})
        self.names = group_links(self.links)

    @property
    def is_locked(self) -> bool:
        """Whether its trade is agreed, so that a change needs consent."""
        return self.phase in LOCKED

    @property
    def is_running_total(self) -> bool:
        """Whether its block is only the total that a broker's node adds to each single confirmation."""
        if self.role is not Role.BROKER or self.block is None:
            return False
        singles = {one.source.raw for one in self.headers if one.funds == 1 and not one.block}
        return all(one.source.raw in singles for one in self.headers)

    @property
    def was_agreed(self) -> bool:
        """Whether an amendment has unlocked its trade, which keeps its id and its pair until cancelled."""
        if self._content is None and self._state.get(history_key(self.id), History) is None:
            return False  # without reading its lines
        return bool(self.content.was_agreed)

    @property
    def content(self) -> Content:
        """Its statements with their lines, and the responses."""
        if self._content is None:
            self._loaded = loaded = _load_content(self._state, self.stored)
            self._content = Content(
                loaded.statements,
                loaded.responses,
                loaded.summed_quantity,
                loaded.superseded,
                loaded.contested,
                loaded.declined,
                loaded.was_agreed,
                loaded.is_combined,
                loaded.dormant,
            )
        return self._content

    @property
    def statements(self) -> tuple[Statement, ...]:
        """Its statements in force, oldest first."""
        return self.content.statements

    @property
    def responses(self) -> tuple[Response, ...]:
        """The responses in force, oldest first."""
        return self.content.responses

    @property
    def lines(self) -> list[Line]:
        """The lines of all statements, as they apply."""
        return [line for statement in self.statements for line in statement.lines.values()]

    @property
    def accounts(self) -> set[str]:
        """The account keys of its funds."""
        return {line.account for line in self.lines}

    @property
    def sources(self) -> tuple[Source, ...]:
        """The messages of its statements."""
        return tuple([header.source for header in self.headers])

    @property
    def given_names(self) -> LinksByKind:
        """Its links without the references of its own messages."""
        own = {encode_link(OWN_BLOCK[self.role], source.reference) for source in self.sources}
        return group_links(link for link in self.links if link not in own)

    @property
    def currency(self) -> str:
        """The currency of its price; XXX if it states none."""
        stated = self.block or next((one.figures.values for one in self.lines), {})
        return stated.get("currency", "XXX")

    def get_figure(self, name: str) -> str | None:
        """Return a figure of its block, if it states one."""
        return self.block.get(name) if self.block is not None else None

    def find_fund_price(self) -> Values | None:
        """Return the price of its funds, with its currency and decimals; None unless they have just one."""
        lines = [one.figures.values for one in self.lines]
        if len({one.get("price") for one in lines}) != 1 or "price" not in lines[0]:
            return None
        return {name: lines[0][name] for name in ("price", "currency", PRICE_DECIMALS) if name in lines[0]}

    def find_statement(self, source: Source) -> Statement | None:
        """Find the statement of a message."""
        return next((one for one in self.statements if one.source == source), None)

    @property
    def superseded(self) -> SupersededMessages | None:
        """The messages that its consent has superseded; None without one."""
        has_consent = any(one.source.kind in CONSENT_KINDS for one in self.headers)
        return self.content.superseded if has_consent else None

    @property
    def restatements(self) -> tuple[Source, ...]:
        """The messages in force that only restate its consent."""
        return self.superseded.restatements if self.superseded else ()

    def resolve(self, source: Source) -> Source:
        """Return the consent that a superseded message stands for, or else the message itself."""
        superseded = self.superseded
        return superseded.consent if superseded and source in superseded.messages else source

    def has_withdrawn_funds(self) -> bool:
        """Return whether it lacks a fund that it named before the entry."""
        now = self.accounts
        return any(line.account not in now for one in self._loaded.statements for line in one.lines.values())

    def set_statements(self, statements: Iterable[Statement]) -> None:
        """Replace its statements. Responses lapse with the statements and lines that they answer."""
        content = self.content
        content.statements = tuple(statements)
        self._summarize(content.derive_headers())
        if content.superseded and content.superseded.consent not in self.sources:
            content.superseded = None
        self.keep_responses(lambda _response, _line: True)
        self.set_dormant(content.dormant or ())

    def set_dormant(self, affirmations: Sequence[Response]) -> None:
        """Keep those of some lapsed affirmations that answer its statements."""
        stated = set(self.sources) if affirmations else ()
        answering = tuple(one for one in dict.fromkeys(affirmations) if one.answers in stated)
        self.content.dormant = answering or None

    @property
    def dormant(self) -> tuple[Response, ...]:
        """The affirmations that apply again if the investor allocates their lines anew."""
        return self.content.dormant or ()

    def keep_responses(self, applies: Callable[[Response, Line], bool]) -> None:
        """Restrict the responses to the lines in force that pass a test."""
        in_force = {one.source: one.lines for one in self.statements} if self.responses else {}
        kept = []
        for response in self.responses:
            if (lines := in_force.get(response.answers)) is not None:
                numbers = tuple(n for n in response.lines if n in lines and applies(response, lines[n]))
                if numbers or not response.lines:
                    kept.append(response.model_copy(update={"lines": numbers}))
        self.content.responses = tuple(kept)

    def save(self, *, waits: bool) -> StoredSide:
        """Write what has changed. waits: a change request is filed under this side's id."""
        fields: dict[str, object] = {
            "terms": self.terms,
            "statements": self.headers,
            "other": self.counterpart,
            "candidates": self.candidates,
            "agreed": self.is_locked and self.phase is not Phase.REVISED,  # it stays among the open trades
            "stirred": self.is_orphaned,
            "waits": waits,
            "mentions": self.mentions,
        }
        if self._content is not None and self._content != self._loaded:
            fields["words"] = _renumber(self._content, to_stored=True)
            self._save_statements()
        record = self.stored.model_copy(update=fields)
        self._state.put(side_key(self.id), record)
        return record

    def _save_statements(self) -> None:
        content = self.content
        before = {lines_key(self.id, one.source): one for one in self._loaded.statements if one.lines}
        for statement in content.statements:
            if (
                statement.lines
                and before.pop(key := lines_key(self.id, statement.source), None) is not statement
            ):
                self._state.put(key, encode_lines(tuple(statement.lines.values())))
        discard(self._state, *before)
        has_notes = content.summed_quantity or content.superseded or content.contested or content.declined
        has_details = any(one.adjustments or one.settlement for one in content.statements)
        if not (has_notes or has_details or content.was_agreed or content.is_combined or content.dormant):
            discard(self._state, history_key(self.id))
            return
        originals = tuple(
            Original(
                header=one.stated,
                lines=encode_lines(one.stated_lines) if one.adjustments and one.stated_lines else None,
                adjustments=one.adjustments,
                settlement=one.settlement,
            )
            for one in content.statements
        )
        self._state.put(
            history_key(self.id),
            History(
                statements=originals,
                summed_quantity=content.summed_quantity,
                superseded=content.superseded,
                contested=content.contested,
                declined=content.declined,
                was_agreed=content.was_agreed,
                is_combined=content.is_combined,
                dormant=content.dormant,
            ),
        )


def _load_content(state: Working, stored: StoredSide) -> Content:
    """Read a side's messages. Statements that an earlier version has edited count as having come so."""
    current = [
        Statement(one, decode_lines(state.must(lines_key(stored.id, one.source), Lines)) if one.funds else ())
        for one in stored.statements
    ]
    history = state.get(history_key(stored.id), History)
    if history is not None and len(history.statements) == len(current):
        statements = tuple(
            Statement(
                one.header,
                decode_lines(one.lines) if one.lines else now.stated_lines,
                one.adjustments,
                one.settlement,
            )
            for one, now in zip(history.statements, current, strict=True)
        )
        content = Content(
            statements,
            stored.words,
            history.summed_quantity,
            history.superseded,
            history.contested,
            history.declined,
            history.was_agreed,
            history.is_combined,
            history.dormant,
        )
        if content.derive_headers() == stored.statements and all(map(_has_same_lines, statements, current)):
            return replace(content, responses=_renumber(content, to_stored=False))
    return Content(tuple(current), stored.words)


def _has_same_lines(derived: Statement, stored: Statement) -> bool:
    pairs = zip(derived.lines.values(), stored.stated_lines, strict=True)
    return all(one == other or one.figures.values == other.figures.values for one, other in pairs)


def _renumber(content: Content, *, to_stored: bool) -> tuple[Response, ...]:
    """Convert the responses' line numbers: stored ones count only the lines that still apply."""
    tables = {
        one.source: dict((n, place) if to_stored else (place, n) for place, n in enumerate(one.lines))
        for one in content.statements
        if len(one.lines) < len(one.stated_lines)
    }
    return tuple(
        one.model_copy(update={"lines": tuple(table[n] for n in one.lines)})
        if tables and (table := tables.get(one.answers))
        else one
        for one in content.responses
    )
