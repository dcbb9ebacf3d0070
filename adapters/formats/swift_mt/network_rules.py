"""SWIFT's network validated rules, which span fields, with their codes (C1/E62 and so on).

A message that breaks one is still read if its meaning is clear. Two fields that contradict each other are a
doubt, because there is no telling which is right.
"""

from collections.abc import Callable
from typing import Any

from adapters.format import Fields
from adapters.formats.swift_mt.findings import MtFindings
from adapters.formats.swift_mt.layout import ANY, MtSequence, load_layout
from canonical.problems import Rule

Entries = list[tuple[str, dict[str, Any]]]

_REFUSALS = {"REJT", "NMAT", "NAFI", "REPR"}
_CHAINS = ("DEI2", "DEI1", "DECU", "SELL"), ("REI2", "REI1", "RECU", "BUYR")
_ONE_EACH = "SETDET/SETPRTY", "SETDET/CSHPRTY", "OTHRPRTY"


def check_contradictions(message: str, fields: Fields, notes: MtFindings) -> None:
    """Add to `notes` the network rule violations that make a message ambiguous or incomplete."""
    for rule in _CONTRADICTIONS.get(message, ()):
        rule(fields, notes)


def check_omissions(message: str, fields: Fields, notes: MtFindings) -> None:
    """Add objections to `notes` for missing fields and for unambiguous network rule violations."""
    top = load_layout(message)
    if top is None:
        return
    _missing(fields, top, "", notes)
    for rule in _SHORTCOMINGS.get(message, ()):
        rule(fields, notes)


def _missing(fields: dict[str, Any], table: MtSequence, where: str, notes: MtFindings) -> None:
    for name, place in table.places.items():
        if place.is_required and name not in fields:
            notes.add_objection(
                where + name, "", Rule.REQUIRED, f"{_tag(name, place.options)} is missing: send it"
            )
    for names in table.one_of:
        if fields.keys().isdisjoint(names) and not (ANY in names[-1] and _has_number(fields, names[-1][:2])):
            advice = f"no such field: send one, as {_tag(names[0], table.places[names[0]].options)}"
            notes.add_objection(where + names[0], "", Rule.REQUIRED, advice)
    for name, inner in table.sequences.items():
        if inner.is_required and name not in fields:
            notes.add_objection(where + name, "", Rule.REQUIRED, f"sequence {name} is missing: send it")
        for inside, entry in _entries(fields, name):
            _missing(entry, inner, f"{where}{inside}/", notes)


def _has_number(fields: dict[str, Any], number: str) -> bool:
    return any(name.startswith(number) for name in fields)


def _tag(name: str, options: str) -> str:
    """Format a field in SWIFT notation, such as ":20C::SEME"; "a" means any of several options."""
    tag, qualifier = f":{name[:2]}{'a' if options[1:] else options}:", name[2:]
    return f"{tag}:{qualifier}" if qualifier else tag


def _entries(fields: dict[str, Any], path: str) -> Entries:
    """List (indexed path, entry) for a path of one or two sequences."""
    holder, _, name = path.rpartition("/")
    found = fields.get(holder, {}).get(name, ()) if holder else fields.get(name, ())
    if isinstance(found, dict):
        return [(path, found)]
    return [(f"{path}[{number}]", entry) for number, entry in enumerate(found, start=1)]


def _function(fields: dict[str, Any]) -> str:
    return str(fields.get("GENL", {}).get("23", {}).get("function", ""))


def _same_net(fields: dict[str, Any], notes: MtFindings) -> None:
    """Check rule E73: the settlement amount is in CONFDET or SETDET, not both."""
    net = fields.get("CONFDET", {}).get("19SETT")
    for place, amount in _entries(fields, "SETDET/AMT") if net else ():
        other = amount.get("19SETT")
        if other and other != net:
            advice = "E73: CONFDET has a different settlement amount: send one of them"
            notes.add_doubt(f"{place}/19SETT/amount", other.get("amount", ""), Rule.STRUCTURE, advice)
        elif other:
            notes.add_objection(
                f"{place}/19SETT", "", Rule.STRUCTURE, "E73: also occurs in CONFDET: send it once"
            )


def _parties_once(fields: dict[str, Any], notes: MtFindings) -> None:
    """Check rule E84: a party must not appear twice with different values."""
    for path in _ONE_EACH:
        parties = [
            (place, name, party)
            for place, entry in _entries(fields, path)
            for name, party in entry.items()
            if name.startswith("95") and name != "95ALTE"
        ]
        if len({name for _, name, _ in parties}) == len(parties):
            continue
        seen: dict[str, Any] = {}
        for place, name, party in parties:
            if seen.setdefault(name, party) != party:
                advice = "E84: this party occurs in two entries with two names: send one of them"
                notes.add_doubt(f"{place}/{name}", "", Rule.STRUCTURE, advice)
            elif seen[name] is not party:
                notes.add_objection(f"{place}/{name}", "", Rule.STRUCTURE, "E84: occurs twice: send it once")


def _one_previous(fields: dict[str, Any], notes: MtFindings) -> None:
    """Check rule E08: a cancellation refers to only one previous message."""
    if _function(fields) != "CANC":
        return
    previous = [(place, link["20PREV"]) for place, link in _entries(fields, "GENL/LINK") if "20PREV" in link]
    for place, reference in previous[1:]:
        if reference != previous[0][1]:
            advice = "E08: a cancellation names one message as :20C::PREV: send one for each"
            notes.add_doubt(
                f"{place}/20PREV/reference", reference.get("reference", ""), Rule.STRUCTURE, advice
            )


def _status_and_reason(fields: dict[str, Any], notes: MtFindings) -> None:
    """Check that each reason's qualifier matches the status that it belongs to."""
    for place, status in _entries(fields, "GENL/STAT"):
        told = next(((name, part) for name, part in status.items() if name.startswith("25")), None)
        if told is None or "issuer" in told[1]:
            continue
        name, code = told[0], told[1].get("code", "")
        for below, reason in _entries(status, "REAS"):
            given = next((each[2:] for each in reason if each.startswith("24")), code)
            if given == code:
                continue
            if given in _REFUSALS and code not in _REFUSALS:
                advice = f"E37: the reason belongs to status {given}: send that status"
                notes.add_doubt(f"{place}/{name}/code", code, Rule.STRUCTURE, advice)
                break
            advice = f"E37: the status is {code}: send the reason as :24B::{code}"
            notes.add_objection(f"{place}/{below}/24{given}", "", Rule.STRUCTURE, advice)


def _names_previous(fields: dict[str, Any], notes: MtFindings) -> None:
    links = [link for _, link in _entries(fields, "GENL/LINK")]
    if _function(fields) == "CANC" and not any("20PREV" in link for link in links):
        advice = "E08: a cancellation names the message that it cancels as :20C::PREV: send it"
        notes.add_objection("GENL/LINK/20PREV/reference", "", Rule.REQUIRED, advice)


def _on_one_page(fields: dict[str, Any], notes: MtFindings) -> None:
    """Reject a confirmation that is only one of several pages."""
    page = fields.get("GENL", {}).get("28", {})
    if page.get("code", "ONLY") != "ONLY" and not (
        page["code"] == "LAST" and page["number"].strip("0") == "1"
    ):
        advice = "one of several pages: send the whole confirmation in one message"
        notes.add_problem("GENL/28/code", page["code"], Rule.UNSUPPORTED, advice)


def _rate_and_result(fields: dict[str, Any], notes: MtFindings) -> None:
    for place, amount in _entries(fields, "SETDET/AMT"):
        if ("92EXCH" in amount) != ("19RESU" in amount):
            missing = "19RESU" if "92EXCH" in amount else "92EXCH"
            advice = "E62: an exchange rate and the resulting amount belong together: send both or none"
            notes.add_objection(f"{place}/{missing}", "", Rule.REQUIRED, advice)


def _whole_chains(fields: dict[str, Any], notes: MtFindings) -> None:
    named = {name[2:] for _, entry in _entries(fields, "SETDET/SETPRTY") for name in entry}
    for chain in _CHAINS:
        first = next((number for number, party in enumerate(chain) if party in named), len(chain))
        for party in chain[first:]:
            if party not in named:
                advice = f"E86: {chain[first]} is named, so {party} is required: send it"
                notes.add_objection(f"SETDET/SETPRTY/95{party}", "", Rule.REQUIRED, advice)


def _names_confirmation(fields: dict[str, Any], notes: MtFindings) -> None:
    linked = [link.get("13LINK", {}).get("number") for _, link in _entries(fields, "GENL/LINK")]
    if _function(fields) != "CANC" and "515" not in linked:
        advice = "E59: an affirmation names its MT515: send :13A::LINK//515"
        notes.add_objection("GENL/LINK/13LINK/number", "", Rule.REQUIRED, advice)


def _quantity_or_amount(fields: dict[str, Any], notes: MtFindings) -> None:
    trade = fields.get("TRADE")
    if trade and any(name.startswith("36") for name in trade) == any(name.startswith("19") for name in trade):
        advice = "E58: either a quantity or an amount is given, not both: send one"
        notes.add_objection("TRADE/36", "", Rule.STRUCTURE, advice)


NetworkRule = Callable[[dict[str, Any], MtFindings], None]

_OF_TRADES = (_same_net, _parties_once, _one_previous)
_CONTRADICTIONS: dict[str, tuple[NetworkRule, ...]] = {
    "509": (_status_and_reason,),
    "513": _OF_TRADES,
    "514": _OF_TRADES,
    "515": (*_OF_TRADES, _on_one_page),
    "517": (_one_previous,),
    "518": _OF_TRADES,
}
_SHORT_TRADES = (_names_previous, _rate_and_result, _whole_chains)
_SHORTCOMINGS: dict[str, tuple[NetworkRule, ...]] = {
    "509": (_quantity_or_amount,),
    "513": _SHORT_TRADES,
    "514": _SHORT_TRADES,
    "515": _SHORT_TRADES,
    "517": (_names_confirmation, _names_previous),
    "518": _SHORT_TRADES,
}
