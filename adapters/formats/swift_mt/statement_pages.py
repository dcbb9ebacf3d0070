"""Split a page of an MT537 or MT536 into its lines, each with the single message that would say the same.

A pending transaction becomes an MT548, and a posting an MT544 to MT547. So a custodian's mappings for those
messages read its statements too. A fault in a line is a problem of that line alone.

An MT537 may be by status or by transaction, and complete or delta. It needs a date in :98a::STAT. If that has
no time, :98a::PREP of the same day supplies one, and :13a::STAT breaks ties.

A posting has its quantity and amount in PSTA, and its day in ESET. The amount's sign is ignored, because
:22H::REDE says who pays. :20C::ASRF and MITI tell equal postings apart. A line with a :22F::TRAN other than
SETT, or with :22F::SETR//CLAI, settles no trade. With `statements_only`, an MT536 is rejected if it has no
basis, or has :23G:CANC.
"""

import datetime
import hashlib
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from typing import Any, Final, NamedTuple
from zoneinfo import ZoneInfo

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage, NativeStatement
from adapters.statement import MOVEMENTS, NO_REFERENCE, LineTerms, StatementLine, StatementPage
from canonical.problems import Problem, Rule
from canonical.settlement.statement import ReportTime

PENDING: Final = "MT537"
POSTINGS: Final = "MT536"
STRAY_LINE: Final = "text/16R"
"""The field of the doubt about transactions that belong to no line."""
_CUSTODIAN_REFERENCES: Final = ("20ASRF", "20MITI")
_GROUP: Final = re.compile(r"(?:STAT|TRANS|SUBSAFE)\[[0-9]+\](?:/(?:FIN|TRAN)\[[0-9]+\])*")
_READ_IN_LINE: Final = re.compile(
    r"/(?:20RELA|35|36PSTA|19PSTA|22REDE|22PAYM|25MOVE|98ESET|98SETT|98TRAD)\b"
    r"|/(?:TRANSDET|25[A-Z]{4})$|^SUBSAFE\[[0-9]+\]/97SAFE"
)
"""The fields whose doubts make a line unreadable. A doubt about a whole field means that it occurs twice."""
_READ_IN_PAGE: Final = re.compile(r"GENL(?:$|/(?:98STAT|97SAFE|22STBA|23)\b)")
_KEPT: Final = re.compile(r"MT(?:508|535|538|56[4678]|586|9[01]0|94[012]|950)")
"""Holdings, lists of allegements, corporate actions and cash: none of them answers an instruction."""
_PERIOD: Final = re.compile(r"([0-9]{8})([0-9]{6})?/([0-9]{8})([0-9]{6})?")
_DIRECTIONS: Final = {"MT544": "RECE", "MT545": "RECE", "MT546": "DELI", "MT547": "DELI"}
_NO_BASIS: Final = Problem(
    field="GENL/22STBA",
    rule=Rule.REQUIRED,
    text="the statement's basis is missing, so its postings settle nothing: send :22F::STBA//SETT",
)
_WITHDRAWN: Final = Problem(
    field="GENL/23/function",
    value="CANC",
    rule=Rule.UNSUPPORTED,
    text="the postings of a cancelled statement still count: report each wrong one with :25D::MOVE//REVE",
)
_Tree = Mapping[str, Any]


class _Transaction(NamedTuple):
    """A transaction's sequence, and what it takes from those around it. places: its own path first."""

    places: tuple[str, ...]
    tree: _Tree
    account: _Tree
    security: _Tree
    statuses: tuple[_Tree, ...] = ()


def read_statement(decoded: NativeMessage, zone: ZoneInfo) -> NativeStatement | None:
    """Read a page of a statement; None if the message is none, or is an unread kind and damaged."""
    if decoded.message not in (PENDING, POSTINGS):
        is_kept = _KEPT.fullmatch(decoded.message) and all(
            one.rule is Rule.UNSUPPORTED for one in decoded.problems
        )
        return NativeStatement() if is_kept else None
    page, problems = _read_page(decoded, zone)
    general: Any = decoded.fields.get("GENL", {})
    has_postings = "SUBSAFE" in decoded.fields
    # A page that cancels an earlier one repeats lines that do not hold.
    if _get(general, "23", "function") == "CANC":
        return NativeStatement(page, (), problems, (_WITHDRAWN,) if has_postings else ())
    lacks_basis = has_postings and not _get_code(general, "22STBA")
    strays = tuple(one for one in decoded.doubts if one.field == STRAY_LINE)
    return NativeStatement(page, _iter_lines(decoded), problems, (_NO_BASIS,) if lacks_basis else (), strays)


def _read_page(decoded: NativeMessage, zone: ZoneInfo) -> tuple[StatementPage, tuple[Problem, ...]]:
    """Read a page's general part, and list the faults that concern more than one line."""
    general: Any = decoded.fields.get("GENL", {})
    number, paging = _get(general, "13STAT", "number"), _get(general, "28", "code") or "ONLY"
    as_of = _read_as_of(general, int(number) if re.fullmatch("[0-9]{1,5}", number) else None, zone)
    problems = [*decoded.problems, *(one for one in decoded.doubts if _READ_IN_PAGE.match(one.field))]
    is_pending = decoded.message == PENDING
    if is_pending and as_of is None and not problems and any(_iter_transactions(decoded)):
        problems.append(_report_missing("GENL/98STAT", "the statement's date", decoded))
    identity = (number, paging == "ONLY", _get(general, "69STAT", "text"), _get(general, "97SAFE", "account"))
    is_complete, position = _get(general, "22CODE", "code") != "DELT", _get(general, "28", "number")
    page = StatementPage(
        reference=_get(general, "20SEME", "reference"),
        statement=repr(identity),
        number=int(position) if re.fullmatch("[0-9]{1,5}", position) else 1,
        is_last=paging != "MORE",
        content=hashlib.sha256(ascii(decoded.fields.get("SUBSAFE")).encode()).hexdigest()[:16],
        as_of=as_of if is_pending else None,
        is_whole=is_complete and (paging == "ONLY" or "STAT" not in decoded.fields),
        has_postings=not is_pending,
        proves_settlement=_get_code(general, "22STBA") == "SETT",
        period=_read_period(_get(general, "69STAT", "text")),
    )
    return page, tuple(problems)


def _read_period(text: str) -> tuple[str, str] | None:
    if (found := _PERIOD.fullmatch(text)) is None:
        return None
    start, end = found[1] + (found[2] or "000000"), found[3] + (found[4] or "235959")
    return (start, end) if start < end else None


def _read_as_of(general: _Tree, number: int | None, zone: ZoneInfo) -> ReportTime | None:
    """Read a statement's moment. The time of its preparation on the same day stands for a missing one."""
    stated, prepared = (read_time(general.get(name), zone) for name in ("98STAT", "98PREP"))
    if stated is None or (stated.time is None and prepared is not None and prepared.day == stated.day):
        stated = prepared
    return stated._replace(number=number) if stated is not None else None


def read_time(field: Any, zone: ZoneInfo) -> ReportTime | None:
    """Read a field 98A, 98C or 98E; None if it is missing or invalid. A time in UTC is given in `zone`."""
    with suppress(KeyError, TypeError, ValueError, OverflowError):
        if "moment" in field:
            moment = datetime.datetime.fromisoformat(field["moment"]).astimezone(zone)
            return ReportTime(moment.date(), moment.time().replace(microsecond=0))
        time = datetime.time.fromisoformat(field["time"]) if "time" in field else None
        return ReportTime(datetime.date.fromisoformat(field["date"]), time)
    return None


def _iter_lines(decoded: NativeMessage) -> Iterator[tuple[StatementLine, NativeMessage, str]]:
    """Yield each line of a page, with the single message that says the same and its shipped mapping."""
    doubts = defaultdict[str, list[Problem]](list)
    for doubt in decoded.doubts:
        if (group := _GROUP.match(doubt.field)) and _READ_IN_LINE.search(doubt.field):
            doubts[group[0]].append(doubt)
    general: Any = decoded.fields.get("GENL", {})
    found = _iter_transactions(decoded)
    for one in _join_repeated(found) if decoded.message == PENDING else found:
        references = _list_links(one.tree, "20RELA")
        problems = [doubt for place in one.places for doubt in doubts.get(place, ())]
        if len(references) > 1:
            text = "the line has several references: give each transaction a sequence of its own"
            problems.append(_build(f"{one.places[0]}/LINK/20RELA", Rule.STRUCTURE, text, decoded))
        if decoded.message == PENDING and not any(name[:2] == "25" for each in one.statuses for name in each):
            problems.append(_report_missing(f"{one.places[0]}/STAT/25", "the line's status", decoded))
        line = _build_line(one, tuple(problems))
        head = {
            "20SEME": general.get("20SEME") or {"option": "C", "reference": NO_REFERENCE},
            "23": {"option": "G", "function": "INST"},
            "LINK": [{"20RELA": {"option": "C", "reference": line.reference or NO_REFERENCE}}],
        }
        build = _build_status_advice if decoded.message == PENDING else _build_confirmation
        message, fields = build(one, head)
        header: Any = decoded.fields.get("header", {})
        single = NativeMessage(
            f"MT{message}", {"header": {**header, "type": message}, **fields}, (), decoded.line
        )
        yield line, single, "mt/MT548" if decoded.message == PENDING else "mt/MT545"


def _build_line(one: _Transaction, problems: tuple[Problem, ...]) -> StatementLine:
    return StatementLine(
        place=one.places[0],
        reference=next(iter(_list_links(one.tree, "20RELA")), ""),
        custodian_references={
            name: value for name in _CUSTODIAN_REFERENCES for value in _list_links(one.tree, name)
        },
        terms=None if problems else _read_terms(one),
        is_settlement=_is_settlement(one),
        problems=problems,
    )


def read_answer_line(decoded: NativeMessage) -> StatementLine:
    """Read an MT544 to MT548 as the line of a statement that says the same."""
    top = dict[str, Any](decoded.fields)
    sequences = (top.get(one, {}) for one in ("SETDET", "FIAC", "TRADDET", "SETTRAN"))
    details = {name: value for one in sequences for name, value in one.items()}
    details.setdefault("22REDE", {"code": _DIRECTIONS.get(decoded.message, "")})
    if not any("/36" in one.field for one in decoded.doubts):
        details["36PSTA"] = details.get("36ESTT") or details.get("36SETT", ())
    tree = {"LINK": top.get("GENL", {}).get("LINK", ()), "TRANSDET": details}
    return _build_line(_Transaction(("",), tree, details.get("97SAFE", {}), details.get("35", {})), ())


def _iter_transactions(decoded: NativeMessage) -> Iterator[_Transaction]:
    """Yield the transactions of an MT537 by status, of one by transaction, and of an MT536."""
    top: _Tree = decoded.fields
    general: Any = top.get("GENL", {})
    account: Any = general.get("97SAFE", {})
    for outer, status in _iter_entries(top, "STAT"):
        stated = {name: value for name, value in status.items() if name != "TRAN"}
        for place, tree in _iter_entries(status, "TRAN", outer):
            yield _Transaction(
                (place, outer), tree, account, tree.get("TRANSDET", {}).get("35", {}), (stated,)
            )
    for place, tree in _iter_entries(top, "TRANS"):
        security = tree.get("TRANSDET", {}).get("35", {})
        yield _Transaction((place,), tree, account, security, tuple(tree.get("STAT", ())))
    for outer, subaccount in _iter_entries(top, "SUBSAFE"):
        for middle, instrument in _iter_entries(subaccount, "FIN", outer):
            around = subaccount.get("97SAFE", account), instrument.get("35", {})
            for place, tree in _iter_entries(instrument, "TRAN", middle):
                yield _Transaction((place, middle, outer), tree, *around)


def _iter_entries(holder: _Tree, name: str, place: str = "") -> Iterator[tuple[str, _Tree]]:
    for number, entry in enumerate(holder.get(name, ()), start=1):
        yield f"{place}/{name}[{number}]".lstrip("/"), entry


def _join_repeated(transactions: Iterator[_Transaction]) -> Iterator[_Transaction]:
    """Join the entries of one transaction, which a statement by status lists under each of its statuses."""
    groups = defaultdict[object, list[_Transaction]](list)
    for one in transactions:
        names = [link for name in ("20RELA", *_CUSTODIAN_REFERENCES) for link in _list_links(one.tree, name)]
        # A claim may have only the reference of its trade, which must not get the claim's statuses.
        groups[tuple(names) or one.places, _is_settlement(one)].append(one)
    for group in groups.values():
        places = tuple(place for one in group for place in one.places)
        statuses = {repr(status): status for one in group for status in one.statuses}
        yield group[0]._replace(places=places, statuses=tuple(statuses.values()))


def _is_settlement(one: _Transaction) -> bool:
    details = one.tree.get("TRANSDET", {})
    return _get_code(details, "22TRAN") in ("", "SETT") and _get_code(details, "22SETR") != "CLAI"


def _list_links(tree: _Tree, name: str) -> Sequence[str]:
    found = (_get(link, name, "reference") for link in tree.get("LINK", ()))
    return [one for one in dict.fromkeys(found) if one and one.upper() != NO_REFERENCE]


def _read_terms(one: _Transaction) -> LineTerms | None:
    """Read a line's terms; None if it lacks one, as the standard allows."""
    details = one.tree.get("TRANSDET", {})
    quantities = sorted(details.get("36PSTA", ()), key=lambda each: each.get("type") != "FAMT")
    security = one.security.get("isin") or one.security.get("code")
    movement = MOVEMENTS.get(_get(details, "22REDE", "code"))
    if not (quantities and security and movement and one.account):
        return None
    traded, due = (read_time(details.get(name), ZoneInfo("UTC")) for name in ("98TRAD", "98SETT"))
    return LineTerms(
        one.account.get("account", ""),
        security,
        movement,
        Decimal(quantities[0].get("quantity", 0)),
        traded.day if traded else None,
        due.day if due else None,
    )


def _build_status_advice(one: _Transaction, head: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    details = one.tree.get("TRANSDET", {})
    stated = {"35": one.security, "36SETT": details.get("36PSTA", []), "22REDE": details.get("22REDE", {})}
    return "548", {"GENL": {**head, "STAT": list(one.statuses)}, "SETTRAN": stated}


def _build_confirmation(one: _Transaction, head: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    details = one.tree.get("TRANSDET", {})
    is_reversal = _get_code(details, "25MOVE") == "REVE"
    is_delivery, is_free = (
        _get(details, "22REDE", "code") == "DELI",
        _get(details, "22PAYM", "code") == "FREE",
    )
    dates = {name: details[name] for name in ("98ESET", "98SETT", "98TRAD") if name in details}
    # Custodians sign a purchase's amount in both ways, and the direction says who has paid.
    cash = details.get("19PSTA", {})
    amounts = [{"19ESTT": {**cash, "amount": cash["amount"].lstrip("-")}}] if "amount" in cash else []
    fields = {
        "GENL": {**head, "23": {"option": "G", "function": "RVSL" if is_reversal else "NEWM"}},
        "TRADDET": {**dates, "35": one.security},
        "FIAC": {"36ESTT": details.get("36PSTA", []), "97SAFE": one.account},
        "SETDET": {"SETPRTY": details.get("SETPRTY", []), "AMT": amounts},
    }
    return str(544 + 2 * is_delivery + (not is_free)), fields


def _get(tree: _Tree, name: str, component: str) -> str:
    return str(tree.get(name, {}).get(component, ""))


def _get_code(tree: _Tree, name: str) -> str:
    """Return a field's code, behind its issuer if it is a proprietary one."""
    issuer, code = _get(tree, name, "issuer"), _get(tree, name, "code")
    return f"{issuer}/{code}" if issuer else code


def _report_missing(field: str, what: str, decoded: NativeMessage) -> Problem:
    return _build(field, Rule.REQUIRED, f"{what} is missing: send it", decoded)


def _build(field: str, rule: Rule, text: str, decoded: NativeMessage) -> Problem:
    return build_problem(field=field, rule=rule, text=text, line=decoded.line)
