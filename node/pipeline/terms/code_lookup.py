"""Resolve a message's parties, instruments and accounts against the network's master data.

A message may name a party by BIC or local code, a security by a national code, and a fund by the broker's
alias. The ledger uses one identifier for each; unknown codes are reported to the client.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from copy import copy
from datetime import date
from typing import Any, NamedTuple, TypeVar

from pydantic import ValidationError

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.base import Canonical
from canonical.calendar import Calendar
from canonical.identifiers import FundAccount, Instrument, LocalCode, Party
from canonical.message import Affirmation, Message, Role
from canonical.problems import Problem, Rule
from canonical.security import SecurityTerms
from node.consortium.network.guest import FIX_ISSUER, Guest
from node.consortium.network.network_file import Institution, Network
from node.consortium.network_state.state import NetworkState
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import fold_code
from node.pipeline.terms.security_lookup import (
    get_trade_date,
    read_facts,
    resolve_instrument,
    resolve_terms,
)

_UNKNOWN_PARTY = "not a firm of this network: check the code, or have the firm enrolled"
_UNKNOWN_CODE = "not a firm of this network: check the code, or have it added to your [counterparties]"
_UNKNOWN_ACCOUNT = "not a fund account of this asset manager: check the code, or have the fund added"
_BIC_OF_FIRM, _BIC_WITH_BRANCH = 8, 11
_COMMON = ("broker", "investor", "terms")  # shared by messages parsed from one raw message


Named = TypeVar("Named", bound=Canonical)


class _FundContext(NamedTuple):
    """The parts of a message that decide which funds it may name. investor: None if it is unknown."""

    investor: str | None
    sender: str
    trade_date: date | None = None


class MasterDataIndex:
    """Looks up parties, securities and fund accounts by any of their codes. Built once per network.

    source: a node's network state. Tools without a ledger pass a network file.
    sender: the firm whose messages this index reads, if it comes from `for_firm`.
    """

    def __init__(self, source: NetworkState | Network) -> None:
        self.state = source if isinstance(source, NetworkState) else NetworkState(source)
        network = self.network = self.state.now
        self._parties = {i.lei: _party_of(i) for i in network.institutions}
        self.sender = ""
        self._views: dict[tuple[str, int], MasterDataIndex] = {}
        self._successions: dict[str, list[date]] = {}
        self._index_firms((), None)
        self.securities, self.funds = self.state.securities, FundDirectory(self.state)

    def for_firm(self, lei: str, trade_date: date | None = None) -> "MasterDataIndex":
        """Return the index for one firm's messages, in which real codes also name its guests."""
        if lei not in self._successions:
            successors = (one.successor for one in self.state.guests.of_sponsor(lei))
            self._successions[lei] = sorted(one.from_trade_date for one in successors if one)
        key = lei, bisect_right(self._successions[lei], trade_date or date.min)
        if key not in self._views:
            view = copy(self)
            view.sender = lei
            if self.network.sponsors:
                view._index_firms(self.state.guests.list_known(lei), trade_date if key[1] else None)
            self._views[key] = view
        return self._views[key]

    def _index_firms(self, guests: Iterable[Guest], trade_date: date | None) -> None:
        firms = self.network.by_lei
        named: list[tuple[Institution | Guest, Institution]] = [(i, i) for i in self.network.institutions]
        self.same_firms: dict[str, Party] = {}  # a guest and the member that it has become, both ways
        self._by_own_code: dict[str, Institution] = {}
        for one in (one for one in guests if one.id in firms and firms[one.id].delegations):
            self._by_own_code |= {fold_code(code): firms[one.get_firm(trade_date)] for code in one.own_codes}
            named += ((firms[one.id], firms[one.id]), (one, firms[one.get_firm(trade_date)]))
            if (member := one.successor.lei if one.successor else one.lei or "") in firms:
                self.same_firms |= {one.id: self._parties[member], member: self._parties[one.id]}
        self._by_lei = {names.lei: i for names, i in named}
        self._by_bic = {_without_xxx(names.bic): i for names, i in named if names.bic}
        self._by_code = {code: i for names, i in named for code in names.codes}
        plain = [((fold_code(code.code), fold_code(code.issuer)), i) for code, i in self._by_code.items()]
        often = Counter(key for key, _ in plain)
        self._by_plain_code = {key: i for key, i in plain if often[key] == 1}

    def resolve(
        self, message: Message, before: tuple[Message, Message] | None = None, sender: str = ""
    ) -> tuple[Message, tuple[Problem, ...]]:
        """Return `message` with the ledger's identifiers, or unchanged with problems for unknown codes.

        before: another message of the client and its resolved form, whose shared parts are reused.
        sender: the LEI of the client's firm. A broker may use its own aliases of funds.
        """
        problems: list[Problem] = []
        changes = _taken_over(message, *before) if before is not None else {}
        if not changes:
            changes = self._common(message, problems)
        trade_date = changes["terms"].trade_date if "terms" in changes else None
        context = _FundContext(changes["investor"].lei, sender, trade_date)
        for name in ("allocations", "funds"):
            if hasattr(message, name):
                parts = self._parts(getattr(message, name), name, context, problems)
                changes[name] = tuple(
                    self._step_in(one, changes["broker"]) if one.step_out else one for one in parts
                )
        if isinstance(message, Affirmation) and message.account is not None:
            changes["account"] = self._account(
                message.account, "", context, []
            )  # matching checks the account
        if problems:
            return message, tuple(problems)
        resolved: Message = message.model_copy(update=changes)
        return resolved, ()

    def _step_in(self, part: Any, broker: Party) -> Any:
        """Remove the mark of a step-out if the message's own broker is the one that steps in."""
        code, own = part.step_out.broker or "", self.institution(broker)
        is_own = own is not None and (
            own is self._firm(code) or code in (own.lei, *(one.code for one in own.codes))
        )
        return part.model_copy(update={"step_out": None}) if is_own else part

    def _common(self, message: Message, problems: list[Problem]) -> dict[str, Any]:
        """Resolve the parties and terms, which all messages from one raw message share."""
        changes: dict[str, Any] = {
            "broker": self._party(message.broker, Role.BROKER, problems),
            "investor": self._party(message.investor, Role.INVESTOR, problems),
        }
        self._check_relationship(changes, problems)
        terms = getattr(message, "terms", None)
        if terms is not None:
            changes["terms"] = resolve_terms(self.securities, message, terms, problems)
        return changes

    def institution(self, party: Party) -> Institution | None:
        """Return the institution for a party's first known identifier, or None."""
        return next((found for _, _, found in self._named(party) if found is not None), None)

    def fund(self, investor: str, stated: FundAccount, viewer: str = "") -> FundAccount | None:
        """Return the ledger's account for an investor's fund code or alias; None if it is unknown."""
        found = self.funds.find(investor, stated, viewer)
        return found.account if found is not None else None

    def find_fund_code(self, investor: str | None, account: object, viewer: str) -> str:
        """Return the ledger's code for an unchecked account, or "". Without an investor, it is as stated."""
        stated = try_validate(FundAccount, account)
        found = self.fund(investor, stated, viewer) if investor and stated else stated
        return found.code if found else ""

    @property
    def guest_codes(self) -> Collection[str]:
        """The sender's own codes for its guests, folded."""
        return self._by_own_code.keys()

    @property
    def calendars(self) -> tuple[Calendar, ...]:
        """The business days of the markets."""
        return self.network.calendars

    def partners(self, lei: str) -> tuple[str, ...]:
        """Return the LEIs of the institutions that have a relationship with this one."""
        pairs = [pair for pair in self.network.first_rules if lei in pair]
        return tuple(broker if investor == lei else investor for broker, investor in pairs)

    def list_counterparties(self, lei: str) -> Iterator[Institution]:
        """Yield the firms that a table may name. A guest's real LEI is among its codes.

        A successor with the guest's LEI stands for both, since the trade date then decides.
        """
        for firm in (self.network.by_lei[one] for one in self.partners(lei)):
            guest = self.state.guests.get(firm.lei)
            if guest is None or guest.lei is None:
                yield firm
            elif guest.lei != guest.get_firm(date.max):
                yield firm.model_copy(
                    update={"codes": (*firm.codes, LocalCode(code=guest.lei, issuer="GLEIF"))}
                )

    def find_relationship(self, document: dict[str, Any]) -> tuple[str, str] | None:
        """Return the LEIs of a document's broker and investor; None if they have no relationship."""
        parties = (try_validate(Party, document.get(role.value)) for role in (Role.BROKER, Role.INVESTOR))
        broker, investor = (self.institution(one) if one is not None else None for one in parties)
        if broker is None or investor is None or not self.state.is_relationship(broker.lei, investor.lei):
            return None
        return broker.lei, investor.lei

    def find_security_terms(self, document: dict[str, Any]) -> SecurityTerms | None:
        """Return the kind and coupon of a document's security; None if master data has neither."""
        return self.securities.find_terms(self.find_isin(document.get("terms", {})))

    def find_isin(self, terms: dict[str, Any]) -> str:
        """Return the ISIN of mapped terms: as stated, or by the Japanese code; else empty."""
        codes: dict[str, str] = terms.get("instrument", {})
        return codes.get("isin") or self.securities.find_by_japan_code(
            codes.get("japan_code") or "", get_trade_date(terms)
        )

    def find_unknown_codes(self, document: dict[str, Any], sender: str = "") -> tuple[Problem, ...]:
        """Return problems for the unknown codes in a message that is already rejected for other reasons."""
        problems: list[Problem] = []
        parties = {role: try_validate(Party, document.get(role.value)) for role in Role}
        known = {role: self._party(p, role, problems) for role, p in parties.items() if p is not None}
        instrument = try_validate(Instrument, document.get("terms", {}).get("instrument"))
        if instrument is not None:
            found = resolve_instrument(self.securities, instrument, read_facts(document["terms"]))
            problems += [found] if isinstance(found, Problem) else []
        investor = known[Role.INVESTOR].lei if Role.INVESTOR in known else None
        for name in ("allocations", "funds"):
            for number, part in enumerate(document.get(name, ())):
                account = try_validate(FundAccount, part.get("account"))
                if account is not None:
                    self._account(account, f"{name}/{number}", _FundContext(investor, sender), problems)
        return tuple(problems)

    def _party(self, party: Party, role: Role, problems: list[Problem]) -> Party:
        named = list(self._named(party))
        unknown = [(name, code) for name, code, found in named if found is None]
        for name, code in unknown:
            text = (self._other_issuer(party) or _UNKNOWN_CODE) if name == "local" else _UNKNOWN_PARTY
            problems.append(_problem(f"{role.value}/{name}", code, Rule.UNKNOWN_PARTY, text))
        if unknown:
            return party
        found = [institution for _, _, institution in named if institution is not None]
        if any(i.lei != found[0].lei for i in found) or found[0].role is not role:
            text = f"its codes do not identify a single {role.value}: correct them"
            problems.append(_problem(role.value, _shown(party), Rule.UNKNOWN_PARTY, text))
            return party
        return self._parties[found[0].lei]

    def _other_issuer(self, party: Party) -> str:
        """Return an error text if a local code is known only under another issuer; else ""."""
        assert party.local is not None
        issuers = sorted({known.issuer for known in self._by_code if known.code == party.local.code})
        if not issuers:
            return ""
        return (
            f"known as a code of {', '.join(issuers)}, not of {party.local.issuer}: send the BIC or the LEI, "
            "or have this code enrolled"
        )

    def _named(self, party: Party) -> Iterator[tuple[str, str, Institution | None]]:
        """Yield (field, code, institution or None) for each identifier of a party."""
        if party.lei is not None:
            yield "lei", party.lei, self._by_lei.get(party.lei)
        if party.bic is not None:
            yield "bic", party.bic, self._firm(party.bic)
        if party.local is not None:
            key = fold_code(party.local.code), fold_code(party.local.issuer)
            found = self._by_code.get(party.local) or self._by_plain_code.get(key)
            guest = self._by_own_code.get(key[0])
            yield "local", party.local.code, guest or found
            # A later counterparty has the guest's code, perhaps as its BIC or LEI: reject.
            for rival in (
                (found, self._firm(party.local.code), self._by_lei.get(party.local.code)) if guest else ()
            ):
                if rival and rival is not guest and rival.lei in self.partners(self.sender):
                    yield "local", party.local.code, rival
            # The issuer has given this code to another firm, whether or not that is a counterparty.
            if guest and found and party.local.issuer != FIX_ISSUER and self._is_other_firm(guest, found):
                yield "local", party.local.code, found

    def _is_other_firm(self, guest: Institution, firm: Institution) -> bool:
        """Tell whether a guest's LEI or BIC proves that it has not joined the network as a firm."""
        real = self.state.guests.get(guest.lei) or guest
        if real.lei:
            return real.lei != firm.lei
        return bool(real.bic and firm.bic and real.bic[:_BIC_OF_FIRM] != firm.bic[:_BIC_OF_FIRM])

    def _firm(self, bic: str) -> Institution | None:
        """Find an institution by BIC. A branch that is not enrolled resolves to its head office."""
        return self._by_bic.get(_without_xxx(bic)) or self._by_bic.get(bic[:_BIC_OF_FIRM])

    def _check_relationship(self, parties: dict[str, Any], problems: list[Problem]) -> None:
        broker: str | None = parties["broker"].lei
        investor: str | None = parties["investor"].lei
        if broker is None or investor is None or problems:
            return
        if (broker, investor) not in self.network.first_rules:
            text = "you have no relationship with this counterparty: both sides must set it up first"
            problems.append(_problem("broker", broker, Rule.NOT_ALLOWED, text))

    def _parts(
        self, parts: tuple[Any, ...], name: str, context: _FundContext, problems: list[Problem]
    ) -> Iterator[Any]:
        for number, part in enumerate(parts):
            account = self._account(part.account, f"{name}/{number}", context, problems)
            yield part if account == part.account else part.model_copy(update={"account": account})

    def _account(
        self, stated: FundAccount, place: str, context: _FundContext, problems: list[Problem]
    ) -> FundAccount:
        """Resolve an account to its ledger form; if unknown, add a problem and return it as is."""
        investor, sender, trade_date = context
        if investor is None:
            return stated
        found, path = self.funds.match(investor, stated, sender), f"{place}/account/code"
        if len(found) == 1:
            if trade_date is not None and found[0].is_closed_on(trade_date):
                closed = CodedText("funds_closed_for_trade", day=str(found[0].last_trade_date))
                problems.append(_problem(path, stated.code, Rule.NOT_ALLOWED, closed))
            return found[0].account
        value, text = stated.code, _UNKNOWN_ACCOUNT
        if found:
            text = CodedText("funds_ambiguous", funds=", ".join(sorted(one.account.code for one in found)))
        elif (other := self.funds.find(investor, FundAccount(code=value), sender)) and any(
            one.code == value for one in other.codes
        ):
            path, value = f"{place}/account/scheme", stated.scheme.value
            text = f"{stated.code} is a fund, but not under this code scheme: correct or omit the scheme"
        problems.append(_problem(path, value, Rule.UNKNOWN_ACCOUNT, text))
        return stated


def _taken_over(message: Message, stated: Message, resolved: Message) -> dict[str, Any]:
    """Reuse the resolved parties and terms of an earlier message if all are shared; else empty."""
    names = [name for name in _COMMON if hasattr(message, name)]
    is_shared = all(getattr(message, name) is getattr(stated, name, None) for name in names)
    return {name: getattr(resolved, name) for name in names} if is_shared else {}


def _party_of(institution: Institution) -> Party:
    local = institution.codes[0] if institution.codes else None
    return Party(lei=institution.lei, bic=institution.bic, local=local)


def try_validate(model: type[Named], tree: object) -> Named | None:
    """Validate `tree` as `model`; return None if it is invalid."""
    try:
        return model.model_validate(tree)
    except ValidationError:
        return None


def _without_xxx(bic: str) -> str:
    """A BIC without the branch code XXX, which means the head office as its absence does (ISO 9362)."""
    return bic.removesuffix("XXX") if len(bic) == _BIC_WITH_BRANCH else bic


def _shown(party: Party) -> str:
    return party.lei or party.bic or (party.local.code if party.local else "")


def _problem(path: str, value: str, rule: Rule, text: str) -> Problem:
    return build_problem(field=path, value=value[:64], rule=rule, text=text, path=path)
