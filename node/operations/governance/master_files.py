"""Turn files of master data changes into governance acts. They use the syntax of a network file.

A file holds one change, which is one act unless its list is too long (node.operations.governance.long_lists).

A vote: [institution] with [[relationships]], or [[securities]], or [calendar], or [market], or one of
[[calendars]] as `yakujo data calendar make` drafts it. A statement: name, bic and [[codes]], or [[funds]] and
[[closed]]. Securities and funds may also come as lists (node.operations.governance.master_lists).
"""

import datetime
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

from pydantic import ValidationError

from adapters.charsets import UTF_8
from adapters.clock import current_time
from adapters.file_errors import describe_read_error
from canonical.rules.timetable import DEADLINES_MAX
from node.consortium.encryption.document import TEXT_BYTES_MAX, DocumentKind, PrivateDocument
from node.consortium.network.act import (
    AdmitInstitution,
    CorrectEntry,
    DeclareCodes,
    DeclareFunds,
    EndRelationship,
    InstitutionAct,
    ListSecurities,
    MembersAct,
    SetCalendar,
    SetDeadlines,
    SetMarket,
    StartRelationship,
)
from node.consortium.network.network_file import Network, NetworkDeadlines, Security
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.cards import SetupError
from node.consortium.setup.market_clocks import with_clock
from node.core.base.list_files import is_list_file
from node.core.base.toml_files import find_close_match
from node.core.keys.identity import InstitutionIdentity
from node.core.rules.document import read_rules_toml
from node.operations.governance.code_validation import code_faults, describe_missing_kinds, normalize_codes
from node.operations.governance.long_lists import FILE_MAX, ListAct, build_list_act, split_act
from node.operations.governance.master_lists import MasterList, read_fund_list, read_securities
from node.operations.governance.merger import AS_STATED, Merger
from node.operations.governance.statements import add_signature, build_document, build_statement, validate_act

DAYS_TO_VOTE = 7
_FUNDS = frozenset({"funds", "closed"})
_NAMES = frozenset({"name", "bic", "codes"})

Checked = TypeVar("Checked", AdmitInstitution, ListSecurities, DeclareCodes, DeclareFunds)


def load_member_votes(
    path: Path,
    since: datetime.date | None = None,
    *,
    today: datetime.date | None = None,
    known: Collection[Security] = (),
    merger: Merger = AS_STATED,
    choices: Sequence[tuple[str, str]] = (),
) -> tuple[MembersAct, ...]:
    """Read a file of shared master data as acts for members to vote on.

    since: a market's first trade date; by default from the file or `today`. known: securities already listed,
    which are dropped from a long list. choices: the user's columns. Raises SetupError, RulesDocumentError.
    """
    act = _common_change(path, since, today, merger, choices)
    if not isinstance(act, ListSecurities):
        return (act,)
    by_isin = {one.isin: one for one in known}
    codes = {one.japan_code for one in act.securities}
    if not merger.replace:
        listed = tuple(_with_known_terms(one, by_isin.get(one.isin), codes) for one in act.securities)
        act = act.model_copy(update={"securities": listed})
    parts = split_act(act, f"{path}: ")
    if len(parts) == 1:
        return parts
    new = tuple(one for one in act.securities if one not in known)
    if not new:
        raise SetupError(
            f"{path}: the network already has all {len(act.securities):,} securities with the same details"
        )
    return split_act(act.model_copy(update={"securities": new}), f"{path}: ")


def require_kinds(path: Path, acts: Iterable[MembersAct], state: NetworkState) -> None:
    """Refuse to propose a new security that may be a bill, unless it has its kind. Raises SetupError.

    Nodes do not check this when they apply a vote, since older releases still propose such securities.
    """
    # A member may still support another's proposal, and rename a security that is listed already.
    proposed = {one.isin for one in _iter_securities(each.act for each in state.proposals.open)}
    new = (one for one in _iter_securities(acts) if one.isin not in proposed)
    if fault := describe_missing_kinds(one for one in new if one.isin not in state.now.by_isin):
        raise SetupError(f"{path}: {fault}")


def _iter_securities(acts: Iterable[object]) -> Iterator[Security]:
    return (one for act in acts if isinstance(act, ListSecurities) for one in act.securities)


def _with_known_terms(security: Security, known: Security | None, codes: Collection[str | None]) -> Security:
    """Keep a listed security's code, names, kind and coupon where a file leaves them out.

    codes: all that the file gives. One of them may have moved to another ISIN.
    """
    if known is None:
        return security
    terms = security if security.kind is not None else known
    names = {one: getattr(security, one) or getattr(known, one) for one in ("name", "english_name")}
    code = security.japan_code or (known.japan_code if known.japan_code not in codes else None)
    return security.model_copy(
        update={**names, "japan_code": code, "kind": terms.kind, "coupon": terms.coupon}
    )


def _common_change(
    path: Path,
    since: datetime.date | None,
    today: datetime.date | None,
    merger: Merger,
    choices: Sequence[tuple[str, str]],
) -> MembersAct:
    if since is None and is_list_file(path):
        charset = merger.network.find_charset() if merger.network else UTF_8
        return _of_list(path, ListSecurities, {}, "securities", read_securities(path, choices, charset))
    tree = _alone(read_rules_toml(path))
    if "market" in tree:
        return _market(path, tree, since, today or current_time().date(), merger)
    if since is not None:
        raise SetupError(
            f"{path} has no market: a first trade date applies only to a market, so leave out --from"
        )
    if "institution" in tree:
        return _validate_codes(f"{path}: ", _admission(path, tree))
    if "securities" in tree:
        return _validate_codes(f"{path}: ", build_list_act(ListSecurities, tree, "securities", f"{path}: "))
    if "calendar" in tree:
        merged = merger.merge_calendar(validate_act(SetCalendar, tree, f"{path}: ").calendar)
        return validate_act(SetCalendar, {"calendar": merged}, f"{path}: ")
    _refuse_misspelt(path, tree, ("institution", "securities", "calendar", "market"))
    known = "institution, securities, calendar or market"
    raise SetupError(f"{path} has no {known}: members vote only on those")


def _admission(path: Path, tree: dict[str, Any]) -> AdmitInstitution:
    try:
        return validate_act(AdmitInstitution, tree, f"{path}: ")
    except SetupError as error:
        where = "copy it from identity.toml, which `yakujo firm identity` writes at the firm"
        text = str(error).replace(
            "identity_key: it is missing: add it", f"identity_key: it is missing: {where}"
        )
        raise SetupError(text) from error


def _validate_codes(place: str, act: Checked) -> Checked:
    """Normalize and validate an act's codes. place: an error prefix. Raises SetupError."""
    act = normalize_codes(act)
    if faults := [f"{place}{fault}" for fault in code_faults(act)]:
        raise SetupError("\n".join(faults))
    return act


def _of_list(
    path: Path, model: type[ListAct], given: Mapping[str, Any], name: str, found: MasterList
) -> ListAct:
    """Build the act for a master list. name: the act's field for its rows. Raises SetupError."""
    try:
        return _validate_codes("", build_list_act(model, {**given, name: found.tables}, name))
    except SetupError as error:
        faults = found.with_line_numbers(str(error)).splitlines()
        raise SetupError("\n".join(f"{path}: {fault}" for fault in faults)) from error


def _refuse_misspelt(path: Path, tree: Mapping[str, Any], known: Sequence[str]) -> None:
    """Raise SetupError if a key looks like a misspelling of a known one."""
    for name in tree:
        if meant := find_close_match(name, known):
            raise SetupError(f"{path}: there is no {name} here: do you mean {meant[0]}?")


def _market(
    path: Path, tree: dict[str, Any], since: datetime.date | None, today: datetime.date, merger: Merger
) -> SetMarket:
    """Build a market act. By default it applies in a week, so that members have time to vote."""
    market = tree["market"]
    if isinstance(market, dict):
        named = {"from_trade_date": since} if since is not None else {}
        market = with_clock(
            merger.merge_market({**market, **named}), today + datetime.timedelta(days=DAYS_TO_VOTE)
        )
    return validate_act(SetMarket, {**tree, "market": market}, f"{path}: ")


def build_deadlines_vote(times: str, since: datetime.date, *, at_once: bool) -> SetDeadlines:
    """Build a vote on the network's deadlines. times: "15:45,16:00" or "none". Raises SetupError."""
    named = [] if times == "none" else times.split(",")
    tree = {"from_trade_date": since, "remind_at": named, "allege_at_once": at_once}
    try:
        deadlines = NetworkDeadlines.model_validate(tree)
    except ValidationError as error:
        how = (
            f"write up to {DEADLINES_MAX} times in ascending order, separated by commas, such as 15:45,16:00"
        )
        raise SetupError(f"{times}: {how}") from error
    return SetDeadlines(deadlines=deadlines)


def is_own_data(path: Path, charset: str, choices: Sequence[tuple[str, str]] = ()) -> bool:
    """Return whether a file holds an institution's names or funds. Raises RulesDocumentError."""
    if not is_list_file(path):
        return not (_FUNDS | _NAMES).isdisjoint(read_rules_toml(path))
    try:
        return bool(read_fund_list(path, AS_STATED.notify, choices=choices, charset=charset).tables)
    except SetupError:
        return False


def load_own_changes(
    path: Path,
    identity: InstitutionIdentity,
    network: Network,
    number: int,
    merger: Merger = AS_STATED,
    *,
    choices: Sequence[tuple[str, str]] = (),
) -> tuple[InstitutionAct, ...]:
    """Read an institution's funds or codes as signed statements. Raises SetupError, RulesDocumentError."""
    charset = (merger.network or network).find_charset(identity.lei)
    act = _own_change(path, identity, number, merger, choices, charset=charset)
    if isinstance(act, DeclareCodes):
        merged = validate_act(DeclareCodes, merger.merge_codes(act).model_dump(), f"{path}: ")
        return (add_signature(identity, network, merged),)
    last = act.model_copy(update={"number": number + FILE_MAX})  # the longest possible number
    parts = split_act(merger.merge_funds(last), f"{path}: ")
    numbered = (part.model_copy(update={"number": number + at}) for at, part in enumerate(parts))
    return tuple(add_signature(identity, network, part) for part in numbered)


def _own_change(
    path: Path,
    identity: InstitutionIdentity,
    number: int,
    merger: Merger,
    choices: Sequence[tuple[str, str]],
    *,
    charset: str,
) -> DeclareCodes | DeclareFunds:
    by = {"institution": identity.lei, "number": number}
    if is_list_file(path):
        found, accounts = (
            read_fund_list(path, merger.notify, choices=choices, charset=charset),
            merger.index_accounts(identity.lei),
        )
        for fund in found.tables:
            fund["investor"] = identity.lei
            fund["account"] = accounts.get(fund["account"]["code"], fund["account"])
        return _of_list(path, DeclareFunds, by, "funds", found)
    document = read_rules_toml(path)
    tree = {**document, **by}
    has_funds, has_names = not _FUNDS.isdisjoint(document), not _NAMES.isdisjoint(document)
    if has_funds and has_names:
        raise SetupError(f"{path} has names and funds: write two files")
    if has_funds:
        if isinstance(tree.get("funds"), dict):  # one fund, written as [funds] instead of [[funds]]
            tree["funds"] = [tree["funds"]]
        for fund in tree.get("funds", []):
            if isinstance(fund, dict):
                fund.setdefault("investor", identity.lei)
        return _validate_codes(f"{path}: ", build_list_act(DeclareFunds, tree, "funds", f"{path}: "))
    if has_names:
        tree = merger.with_known_name(identity.lei, tree)
        return _validate_codes(f"{path}: ", validate_act(DeclareCodes, tree, f"{path}: "))
    _refuse_misspelt(path, document, (*sorted(_FUNDS), *sorted(_NAMES)))
    raise SetupError(f"{path} has neither funds nor a name: a firm can state only those")


def sign_correction(
    identity: InstitutionIdentity,
    document: Path,
    network: Network,
    number: int,
    *,
    sides: tuple[str, str],
    position: int,
) -> tuple[CorrectEntry, PrivateDocument]:
    """Sign a statement that a document corrects the ledger entry at a position, and return both.

    sides: the LEIs of broker and investor. Raises SetupError.
    """
    if identity.lei not in sides:
        raise SetupError(
            f"{identity.lei} is not a party to this statement: the parties are {sides[0]} and {sides[1]}."
            " Sign with the identity of one of them"
        )
    try:
        with document.open("rb") as file:
            text = file.read(TEXT_BYTES_MAX + 1)
    except OSError as error:
        raise SetupError(describe_read_error(document, error)) from error
    made = build_document(network, *sides, DocumentKind.CORRECTION, text)
    tree = {"broker": sides[0], "investor": sides[1], "position": position, "document": made.id.hex()}
    return build_statement(CorrectEntry, identity, network, number, **tree), made


def sign_relationship(
    identity: InstitutionIdentity,
    network: Network,
    number: int,
    sides: tuple[str, str],
    end: datetime.date | None = None,
) -> StartRelationship | EndRelationship:
    """Sign one side's statement that it confirms trades with the other, or none after trade date `end`.

    sides: the LEIs of broker and investor. Raises SetupError.
    """
    if identity.lei not in sides:
        raise SetupError(
            f"{identity.lei} is not a party to this statement: the parties are {sides[0]} and {sides[1]}."
            " Sign with the identity of one of them"
        )
    between = {"broker": sides[0], "investor": sides[1]}
    if end is not None:
        return build_statement(EndRelationship, identity, network, number, **between, last_trade_date=end)
    return build_statement(StartRelationship, identity, network, number, **between)


def _alone(tree: dict[str, Any]) -> dict[str, Any]:
    """Turn a draft's single [[calendars]] or [[markets]] entry into [calendar] or [market]."""
    match tree:
        case {"calendars": [calendar], **others}:
            return {**others, "calendar": calendar}
        case {"markets": [market], **others}:
            return {**others, "market": market}
    return tree
