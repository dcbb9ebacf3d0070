"""The values before and after an action: its messages, against those that they replace, cancel or answer."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from canonical.amounts import plain
from canonical.chain_comparison import flatten_side
from canonical.contracts.facade import account_key, figures_of
from canonical.fund_amounts import FUND_AMOUNTS
from canonical.identifiers import UNOWNED_ORDERS
from canonical.message import Affirmation, AllocationInstruction, Cancellation, ChangeResponse, Message
from canonical.settlement.conditions import flatten_settlement
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import Allocation, FundFigures
from node.core.store import decrypted_table
from node.pipeline.funds.records import Fund, FundChange, format_code
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.history.by_reference import has_same_parties
from node.pipeline.history.trade_results import is_reply_only, read_history
from node.pipeline.ssis.ssi import SsiChange, list_approved_ssis
from node.pipeline.trade_notes.user_action import UserAction
from node.pipeline.trade_view.trade_ids import resolve_trade_id
from node.pipeline.trade_view.trade_summary import read_trade
from node.reporting.inspection.released_state import ReleasedState
from node.reporting.inspection.security_names import bond_terms_of
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.action_messages import find_accepted
from node.workflow.audit_trail.models import AuditChange
from node.workflow.trade_actions.restatement import Calculated, Stating
from node.workflow.uploads.approval import WHOLE_UPLOAD

Values = dict[tuple[str, str], str]
"""By fund and field. The fund is empty for the whole trade."""

_ADOPTING = ("accept", "affirm", "confirm", "pair")
_CONSENTING = ("consent", "cancel")
_AMENDING = ("correct", "reinstruct", "recalculate", "consent")
_OPTIONAL = ("gross", "isin", "japan_code")  # some formats have no place for them
_FUND_ORDER = ("quantity", "price", *FUND_AMOUNTS)
SETTLEMENT_PREFIXES = ("broker_", "investor_", "settlement_place", "standing_instruction")


def compare_messages(
    view: StoreReader, action: UserAction, messages: Sequence[Message], reference: str = ""
) -> list[AuditChange]:
    """List what an action's messages about one trade change. reference: names them in the result."""
    own = action.institution
    before, after = _withdrawn(view, own, messages), _values(messages)
    affirmed = [one for one in messages if isinstance(one, Affirmation) and one.affirmed]
    if affirmed:
        held = _values(_read_seen(view, action)[0])
        for one in affirmed:
            adopted = _values(_named(view, _other(one, own), one.answers, one), one)
            funds = {fund for fund, _ in adopted if fund}
            before = _figures(held, funds) | before
            after |= _figures(adopted, funds)
    for message in messages:
        if isinstance(message, ChangeResponse) and message.agreed:
            asked = _named(view, _other(message, own), message.answers, message)
            before |= _withdrawn(view, _other(message, own), asked)
            after |= _values(asked)
    if action.act in _AMENDING:
        before = _as_agreed(view, action, before, after)
    return list(_differences(before, after, reference, is_bond=_is_bond(view, action, messages)))


def compare_unsent(view: StoreReader, action: UserAction) -> list[AuditChange]:
    """List what a proposal without stored messages would have changed, by the trade as its author saw it."""
    own, theirs = _read_seen(view, action)
    if action.act in _CONSENTING:
        seen = decrypted_table.submissions_at(view.connection, action.position)
        asked = next((one for one in seen if one.sender != action.institution), None)
        messages = asked.messages if asked is not None else ()
        before, after = _withdrawn(view, asked.sender, messages) if asked else {}, _values(messages)
        before = _as_agreed(view, action, before, after)
    elif action.act in _ADOPTING:
        before, after = _values(own), _values(theirs)
        funds = {fund for fund, _ in (*before, *after)}
        shared = {key for key in after if key in before or key[0] or not before}
        before = {key: text for key, text in _figures(before, funds).items() if key[0] or key in shared}
        after = {key: text for key, text in _figures(after, funds).items() if key in shared}
    else:
        return []
    return list(_differences(before, after, "", is_bond=_is_bond(view, action, ())))


def _as_agreed(view: StoreReader, action: UserAction, before: Values, after: Values) -> Values:
    """Put the agreed figures, over which a user types an amendment, in the place of a side's own."""
    results = (
        one for one, _ in read_history(view.connection, resolve_trade_id(view.connection, action.trade))
    )
    seen = [one for one in results if one.position <= action.position and not is_reply_only(one)]
    if not seen or (agreed := load_agreed(view.connection, seen[-1])) is None:
        return before
    block = {"quantity": plain(agreed.block.quantity), "price": plain(agreed.block.price.value)}
    block["settlement_date"] = str(agreed.terms.settlement_date)
    found = before | {("", name): text for name, text in block.items() if ("", name) in after}
    figures = {
        _name_part(fund.account.code, number): _fund_values(part.figures)
        for fund in agreed.funds
        for number, part in enumerate(fund.parts, 1)
    }
    fees = ((fund, name) for fund, values in figures.items() for name in values if name.startswith("fee "))
    for fund, name in (*before, *after, *fees):
        if fund in figures and (fund, "net") in after and (name in _FUND_ORDER or name.startswith("fee ")):
            found[fund, name] = figures[fund].get(name, "")
    return found


def _name_part(code: str, number: int) -> str:
    return code if number == 1 else f"{code} ({number})"


def compare_ssis(change: SsiChange, earlier: Iterable[SsiChange]) -> Iterator[AuditChange]:
    """List what an SSI change alters. earlier: the changes that were decided before it."""
    for fund in change.proposed.funds or ():
        yield from compare_fund(fund)
    yield from compare_details(change.proposed.details, (one.detail for one in list_approved_ssis(earlier)))


def compare_fund(change: FundChange) -> Iterator[AuditChange]:
    """List what a change alters in a fund's record."""
    before = _record_values(change.before) if change.before is not None else {}
    for name, new in _record_values(change.fund).items():
        if new != (old := before.get(name, "")):
            yield AuditChange(fund=change.fund.account.code, field=f"funds_{name}", before=old, after=new)


def _record_values(fund: Fund) -> dict[str, str]:
    return {
        "code": format_code(fund.account),
        "name": fund.name,
        "aliases": ", ".join(map(format_code, fund.aliases)),
        "custodian": " ".join(filter(None, (fund.custodian, fund.custodian_bic))),
        "last_trade_date": str(fund.last_trade_date or ""),
    }


def compare_details(
    details: Iterable[StandingDetail], known: Iterable[StandingDetail]
) -> Iterator[AuditChange]:
    """List how new SSIs differ from the known ones that they replace."""
    approved = sorted(known, key=lambda one: one.since)
    for detail in details:
        old = [one for one in approved if one.keys == detail.keys and one.since <= detail.since]
        before = _ssi_values(old[-1], detail) if old else {}
        scope = " ".join(filter(None, detail.keys[1:]))
        yield from _differences(before, _ssi_values(detail, detail), scope, is_bond=False)


def _ssi_values(detail: StandingDetail, of: StandingDetail) -> Values:
    own = flatten_side(detail.own) if detail.own is not None else {}
    values = {"since": detail.since.isoformat(), "place": detail.place or "", **own}
    return {(of.account or "", f"ssi_{name}"): text for name, text in values.items()}


def _differences(before: Values, after: Values, reference: str, *, is_bond: bool) -> Iterator[AuditChange]:
    keys = dict.fromkeys([*before, *after])
    order = {fund: place for place, fund in enumerate(dict.fromkeys(["", *(fund for fund, _ in keys)]))}
    in_both = {fund for fund, _ in before} & {fund for fund, _ in after}
    for fund, field in sorted(keys, key=lambda key: order[key[0]]):
        old, new = before.get((fund, field), ""), after.get((fund, field), "")
        is_unstated = field in _OPTIONAL and not (old and new) and fund in in_both
        if old != new and {old, new} != {"", "0"} and not is_unstated:
            name = "unit_price" if is_bond and field == "price" else field
            yield AuditChange(reference=reference, fund=fund, field=name, before=old, after=new)


def _is_bond(view: StoreReader, action: UserAction, messages: Sequence[Message]) -> bool:
    """Check the security's kind as Trades does. An upload names no trade, so its messages tell."""
    if action.trade != WHOLE_UPLOAD:
        stored = read_trade(view.connection, resolve_trade_id(view.connection, action.trade))
        if stored is not None:
            return bond_terms_of(view.network_state, stored.summary.isin, stored.summary.bond) is not None
    stated = list(messages)
    for message in messages:
        if earlier := message.cancels if isinstance(message, Cancellation) else message.replaces:
            stated += _named(view, action.institution, earlier, message)
    terms = (one.terms for one in stated if isinstance(one, Stating))
    return any(bond_terms_of(view.network_state, one.instrument.isin, one.bond) is not None for one in terms)


def _figures(values: Values, funds: set[str]) -> Values:
    """Keep the values of some funds that a side adopts: not the other's references or settlement details."""
    kept_apart = ("link_", *SETTLEMENT_PREFIXES)
    return {
        key: text for key, text in values.items() if key[0] in funds and not key[1].startswith(kept_apart)
    }


def _other(message: Message, own: str) -> str:
    return (message.investor.lei if message.broker.lei == own else message.broker.lei) or ""


def _named(view: StoreReader, sender: str, reference: str, like: Message) -> list[Message]:
    """Return the messages that a firm submitted under a reference, between the parties of `like`."""
    found = (one.messages for one in find_accepted(view.connection, sender, reference))
    return [one for group in found if has_same_parties(like, group[0]) for one in group]


def _withdrawn(view: StoreReader, sender: str, messages: Iterable[Message]) -> Values:
    """Return the values of the earlier messages that these replace or cancel."""
    earlier, single_funds = list[Message](), dict[tuple[str, str], str]()
    for message in messages:
        if isinstance(message, Cancellation):
            named = _named(view, sender, message.cancels, message)
            named = [one for one in named if one.reference == message.cancels]
            if message.account is None:
                earlier += named
            else:
                single_funds |= _values(named, message)
        elif message.replaces is not None:
            groups = [one.messages for one in find_accepted(view.connection, sender, message.replaces)]
            groups = [group for group in groups if has_same_parties(message, group[0])]
            alike = [group for group in groups if any(one.kind is message.kind for one in group)]
            earlier += [one for group in alike or groups for one in group]
    return _values({(one.kind, one.reference): one for one in earlier}.values()) | single_funds


def _read_seen(view: StoreReader, action: UserAction) -> tuple[list[Message], list[Message]]:
    """Return the firm's and the counterparty's messages in force at the position that the user saw."""
    state = ReleasedState()
    for result, finality in read_history(view.connection, resolve_trade_id(view.connection, action.trade)):
        if result.position <= action.position:
            state.add(result, finality)
    sources = [*state.block.sources, *(s for of in state.funds.values() for one in of for s in one.sources)]
    rows = {
        row.position: row.source
        for raw in dict.fromkeys(one.raw for one in sources)
        for row in decrypted_table.rows_for_message(view.connection, raw)
        if row.position <= action.position and not row.fault
    }
    own, theirs = list[Message](), list[Message]()
    for position in sorted({*rows, action.position}):
        for one in decrypted_table.submissions_at(view.connection, position):
            (own if one.sender == action.institution else theirs).extend(one.messages)
    return own, theirs


def _values(messages: Iterable[Message], about: Cancellation | Affirmation | None = None) -> Values:
    """Flatten what messages state. about: a message that may concern a single fund."""
    only = account_key(about.account) if about is not None and about.account is not None else None
    found: Values = {}
    seen = Counter[tuple[str, str]]()  # a fund has one part for each executed price
    for message in messages:
        if not isinstance(message, Stating):
            continue
        if only is None:
            found |= {("", name): text for name, text in _trade_values(message).items()}
        parts: Sequence[Allocation | FundFigures] = message.funds if isinstance(message, Calculated) else ()
        for part in message.allocations if isinstance(message, AllocationInstruction) else parts:
            code = part.account.code
            number = seen[message.kind, code] = seen[message.kind, code] + 1
            fund = _name_part(code, number)
            if only in (None, account_key(part.account)):
                found |= {(fund, name): text for name, text in _fund_values(part).items()}
    return found


def _trade_values(message: Stating) -> dict[str, str]:
    terms, block = message.terms, message.block
    values: dict[str, Any] = {
        "side": terms.side.value,
        "isin": terms.instrument.isin,
        "japan_code": terms.instrument.japan_code,
        "trade_date": terms.trade_date,
        "settlement_date": terms.settlement_date,
        "venue": terms.venue,
        "listing_market": terms.listing_market,
        "order_format": terms.order_format,
    }
    if block is not None:
        values |= {"quantity": plain(block.quantity), "price": plain(block.price.value)}
        values |= {"currency": block.price.currency, "gross": block.gross and plain(block.gross.amount)}
    if terms.bond is not None:
        values |= terms.bond.model_dump(mode="json")
    for link in (one for one in message.links if one.kind not in UNOWNED_ORDERS):
        name = f"link_{link.kind}"
        values[name] = f"{values[name]} {link.value}" if name in values else link.value
    return {name: str(value) for name, value in values.items() if value is not None}


def _fund_values(part: Allocation | FundFigures) -> dict[str, str]:
    if isinstance(part, FundFigures):
        stated = dict(figures_of(part).values)
        values = {name: stated.pop(name, "") for name in _FUND_ORDER} | stated
        del values["currency"], values["fees"]
        values |= {f"fee {fee.kind}": plain(fee.charge.amount) for fee in part.fees}
        values["net"] = values.pop("net")
    else:
        values = {"quantity": plain(part.quantity), "price": plain(part.price.value) if part.price else ""}
        values["settlement_currency"] = part.settlement_currency or ""
    values |= flatten_settlement(part.settlement) | {"order_format": str(part.order_format or "")}
    return {name: text for name, text in values.items() if text}
