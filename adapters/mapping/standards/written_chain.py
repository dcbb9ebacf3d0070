"""Writes a settlement chain into a standard message, behind the agent that its mapping has written."""

from collections.abc import Sequence
from typing import Final

from stdnum import bic as stdnum_bic

from adapters.mapping.base.paths import Tree
from adapters.mapping.standards.settlement_parties import PARTY_CODE
from canonical.chain import ChainParty, ChainRole
from canonical.message import Role
from canonical.settlement.participants import is_bic

MT_RECEIVERS: Final = ("95REAG", "95REI2", "95REI1", "95RECU", "95BUYR")
MT_DELIVERERS: Final = ("95DEAG", "95DEI2", "95DEI1", "95DECU", "95SELL")
_ISSUER_CHARACTERS: Final = 4
_FIX_ROLES: Final = {ChainRole.INTERMEDIARY: "29", ChainRole.CUSTODIAN: "28", ChainRole.OWNER: "27"}


def name_owner(chain: Sequence[ChainParty], firm: str) -> list[ChainParty]:
    """Name the trading firm as the owner, unless the chain has another."""
    return [*chain[:-1], chain[-1].model_copy(update={"party": chain[-1].party or firm or None})]


def write_mt_chain(fields: Tree, chain: Sequence[ChainParty], *, is_buyer: bool) -> None:
    """Replace the buyer's or the seller's SETPRTY sequences."""
    qualifiers = MT_RECEIVERS if is_buyer else MT_DELIVERERS
    entries = fields.get("SETDET", {}).get("SETPRTY", ())
    agent = next((one[qualifiers[0]] for one in entries if qualifiers[0] in one), None)
    if agent is None:
        return
    written: list[Tree] = []
    for party, qualifier in zip(chain, (qualifiers[0], *qualifiers[1 - len(chain) :]), strict=True):
        name = agent if party.role is ChainRole.AGENT else _name_in_mt(party.party or "")
        written.insert(
            0, {qualifier: name} | ({"97SAFE": {"account": party.account}} if party.account else {})
        )
    fields["SETDET"]["SETPRTY"] = [*written, *(one for one in entries if one.keys().isdisjoint(qualifiers))]


def refer_to_database(details: Tree, firm: str, *, is_buyer: bool) -> Tree:
    """Let a SETDET without agent or place refer to its receiver's SSIs of a firm, as rule E91 demands."""
    entries, (agent, *_, owner) = details.get("SETPRTY", []), MT_RECEIVERS if is_buyer else MT_DELIVERERS
    named = {name for entry in entries for name in entry}
    if {"95PSET", agent} <= named:
        return details
    added = [] if owner in named else [{owner: _name_in_mt(firm)}]
    return {"22DBNM": {"code": "INTE"}} | details | {"SETPRTY": [*added, *entries]}


def _name_in_mt(name: str) -> Tree:
    if code := PARTY_CODE.fullmatch(name):
        return {"option": "R", "issuer": code[1], "party": code[2]}
    return {"option": "P", "bic": name} if _is_valid_bic(name) else {"option": "Q", "name": name}


def write_iso_chain(fields: Tree, chain: Sequence[ChainParty], *, is_buyer: bool) -> None:
    """Replace Pty1 to Pty5 of the buyer or the seller, in a setr.027 or a sese.023."""
    element = "RcvgSttlmPties" if is_buyer else "DlvrgSttlmPties"
    before = fields.get(element, {})
    if "Pty1" not in before:
        return
    fields[element] = {name: value for name, value in before.items() if not name.startswith("Pty")}
    for number, party in enumerate(chain, start=1):
        entry = {"Id": before["Pty1"]["Id"] if number == 1 else _name_in_iso(party.party or "")}
        if party.account:
            entry["SfkpgAcct"] = {"Id": party.account} if "QtyAndAcctDtls" in fields else party.account
        fields[element][f"Pty{number}"] = entry


def _name_in_iso(name: str) -> Tree:
    if code := PARTY_CODE.fullmatch(name):
        return {"PrtryId": build_proprietary_id(code[1], code[2])}
    return {"AnyBIC": name} if _is_valid_bic(name) else {"NmAndAdr": {"Nm": name}}


def build_proprietary_id(scheme: str, code: str) -> Tree:
    """Build an ISO 20022 identification, which splits a data source scheme into its issuer and the rest."""
    issuer, rest = scheme[:_ISSUER_CHARACTERS], scheme[_ISSUER_CHARACTERS:]
    return {"Id": code, "Issr": issuer} | ({"SchmeNm": rest} if rest else {})


def write_fix_chain(level: Tree, chain: Sequence[ChainParty], side: Role) -> None:
    """Complete a side's entry of group 85, in a message or in one of its accounts."""
    source = "1" if side is Role.BROKER else "2"
    for entry in level.get("85", ()):
        agents = [one for one in entry.get("781", ()) if one.get("784") in ("30", "28")]
        if entry.get("165") != source or entry.get("787") == "C" or not agents:
            continue
        for agent in agents:
            others = [one for one in agent.pop("801", ()) if one.get("786") != "10"]
            agent.update({"784": "30"} | _build_sub_ids(chain[0], others))
        for party in chain[1:]:
            name = (party.party or "").encode("ascii", "replace").decode()
            named = {"782": name, "783": "B" if _is_valid_bic(name) else "D", "784": _FIX_ROLES[party.role]}
            entry["781"].append(named | _build_sub_ids(party, []))


def _build_sub_ids(party: ChainParty, others: list[Tree]) -> Tree:
    entries = [{"785": party.account, "786": "10"}, *others] if party.account else others
    return {"801": entries} if entries else {}


def _is_valid_bic(name: str) -> bool:
    """Return whether a name is a BIC, and not just a word of eight or eleven capitals."""
    return is_bic(name) and bool(stdnum_bic.is_valid(name))
