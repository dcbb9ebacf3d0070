"""The fields in which MT and ISO 20022 messages name the fund and the asset manager.

Mappings read one usual field for each. A value from another field is moved there, so that it passes the same
rules and checks. Agents, custodians and settlement parties are never listed.
"""

from collections.abc import Iterator
from copy import deepcopy
from dataclasses import replace
from functools import cache
from typing import Any, Final, NamedTuple

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree, find, get_first, parse_path
from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.converters.converters import CONVERTERS
from adapters.mapping.file import load_mapping
from adapters.mapping.rules.rules import MappingFile, RuleLevel
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.reading_settings import ReadingSettings

_INVESTOR, _BENEFICIARY = "OthrBizPties/Invstr", "ConfPties/TradBnfcryPty"
_SHIPPED: Final = {
    "MT513": ("mt/MT513",),
    "MT514": ("mt/MT514",),
    "MT515": ("mt/MT515",),
    "setr.027": ("iso20022/setr.027", "iso20022/setr.027.broker"),
}
_PARTY_TARGETS: Final = ("account", "@account", "funds[0]/account", "investor", "broker", "terms/side")
_PURCHASES: Final = ("BUYI", "BUMI", "SUBS")


class PartyField(NamedTuple):
    """One party of a message.

    firms: its identifiers, as canonical parties. code: its own code or name, which may be a fund's.
    account: its safekeeping account. Both are canonical accounts, or empty.
    """

    place: str
    firms: list[Tree]
    code: Tree
    account: Tree


class MtParties:
    """The confirmation parties of an MT513, MT514 or MT515.

    own_side: the buyer of a purchase, or the seller of a sale. other_side: the opposite one.
    """

    def __init__(self, fields: Tree) -> None:
        self._fields, self._sequence = fields, "ORDRDET" if "ORDRDET" in fields else "CONFDET"
        buys = _get(fields, f"{self._sequence}/22BUSE/code") in _PURCHASES
        self.receiver: Tree = {"bic": _get(fields, "header/receiver")}
        self._own, other = ("95BUYR", "95SELL") if buys else ("95SELL", "95BUYR")
        self.investors, self.own_side, self.other_side = (
            [*self._read(tag)] for tag in ("95INVE", self._own, other)
        )

    def with_manager(self, firm: Tree) -> Tree:
        """Return the fields with the asset manager as the buyer or seller."""
        fields = deepcopy(self._fields)
        if "bic" in firm:
            named = {self._own: {"option": "P", "bic": firm["bic"]}}
        elif "lei" in firm:
            named = {self._own: {"option": "Q", "name": firm["lei"]}, "95ALTE": {"option": "L", **firm}}
        else:
            local = firm["local"]
            named = {self._own: {"option": "R", "issuer": local["issuer"], "party": local["code"]}}
        self._ensure_party(fields, self._own).update(named)
        return fields

    def with_fund(self, account: Tree) -> Tree:
        """Return the fields with a fund's code as the only account."""
        fields = deepcopy(self._fields)
        for entry in self._list_parties(fields):
            entry.pop("97SAFE", None)
        issuer = {"issuer": "JASDEC"} if account["scheme"] == "jasdec" else {}
        investor = self._ensure_party(fields, "95INVE")
        investor["95INVE"] = {"option": "R", "party": account["code"], **issuer}
        return fields

    def _list_parties(self, fields: Tree) -> list[Tree]:
        return _list(fields, f"{self._sequence}/CONFPRTY")

    def _ensure_party(self, fields: Tree, tag: str) -> Tree:
        parties = self._list_parties(fields)
        if (entry := next((one for one in parties if tag in one), None)) is None:
            _list(fields, self._sequence)[0]["CONFPRTY"] = [*parties, entry := {}]
        return entry

    def _read(self, tag: str) -> Iterator[PartyField]:
        for entry in (one for one in self._list_parties(self._fields) if tag in one):
            code, issuer = _get(entry, f"{tag}/party"), _get(entry, f"{tag}/issuer")
            names = {
                "bic": _get(entry, f"{tag}/bic"),
                "lei": _get(entry, "95ALTE/lei"),
                "local": code and {"code": code, "issuer": issuer},
            }
            yield PartyField(
                f"{self._sequence}/CONFPRTY/{tag}",
                [{kind: name} for kind, name in names.items() if name],
                _build_mt_account(code or _get(entry, f"{tag}/name"), issuer),
                _build_mt_account(_get(entry, "97SAFE/account"), _get(entry, "97SAFE/issuer")),
            )


class IsoParties:
    """The parties of a setr.027, as in `MtParties`."""

    def __init__(self, fields: Tree) -> None:
        self._fields = fields
        self.receiver: Tree = {}
        buys = _get(fields, "TradDtls/Sd") in _PURCHASES
        self._own, other = ("Buyr", "Sellr") if buys else ("Sellr", "Buyr")
        self.investors = [*self._read(_BENEFICIARY), *self._read(_INVESTOR)]
        self.own_side, self.other_side = ([*self._read(f"ConfPties/{one}")] for one in (self._own, other))

    def with_manager(self, firm: Tree) -> Tree:
        """Return the fields with the asset manager as the buyer or seller."""
        fields, local = deepcopy(self._fields), firm.get("local", {"code": firm.get("lei"), "issuer": "LEI"})
        own = {"PrtryId": {"Id": local["code"], "Issr": local["issuer"]}}
        fields.setdefault("ConfPties", [{}])
        named = _list(fields, f"ConfPties/{self._own}")
        party = named[0] if named else _list(fields, "ConfPties")[0].setdefault(self._own, {})
        party["Id"] = {"AnyBIC": firm["bic"]} if "bic" in firm else own
        return fields

    def with_fund(self, account: Tree) -> Tree:
        """Return the fields with a fund's code as the investor. A block's message has none."""
        fields = deepcopy(self._fields)
        for investor in _list(fields, _INVESTOR):
            investor.pop("SfkpgAcct", None)
            investor["Id"] = {"PrtryId": {"Id": account["code"], "Issr": account["scheme"]}}
        return fields

    def _read(self, place: str) -> Iterator[PartyField]:
        for entry in _list(self._fields, place):
            stated = _get(entry, "Id/AnyBIC") or _get(entry, "Id/PrtryId")
            try:
                firms = [CONVERTERS["party_id"].decode(stated, RuleOptions())] if stated else []
            except ConversionError:
                firms = [{}]  # stated, but no firm's code
            code = _get(entry, "Id/PrtryId/Id") or _get(entry, "Id/NmAndAdr/Nm")
            account = _build_account(_get(entry, "SfkpgAcct/Id") or _get(entry, "SfkpgAcct"))
            yield PartyField(place, firms, _build_account(code, _get(entry, "Id/PrtryId/Issr")), account)


def has_shipped_party_rules(mapping: MappingFile, *, is_shipped: bool = False) -> bool:
    """Return whether a mapping reads funds and parties as a shipped one does. Own rules always prevail."""
    names = () if mapping.layout else _SHIPPED.get(mapping.message[: len("setr.027")], ())
    return any(is_shipped or [*_iter_party_rules(mapping)] == _load_party_rules(name) for name in names)


@cache
def _load_party_rules(name: str) -> list[object]:
    folder = shared_folder("mappings")
    return [*_iter_party_rules(load_mapping(folder / f"{name}.toml", folder))]


def _iter_party_rules(level: RuleLevel) -> Iterator[object]:
    yield from (one.model_dump() for one in level.field if one.reads and one.to[0].startswith(_PARTY_TARGETS))
    for group in level.group:
        yield from _iter_party_rules(group)


def restate_decoded(
    message: NativeMessage, reading: ReadingSettings, *, has_shipped_rules: bool
) -> NativeMessage:
    """Move the values that need no master data to their usual fields."""
    if reading.lone_local_commission == "commission" and has_lone_local_commission(message):
        message = replace(message, fields=deepcopy(message.fields))
        for at, local, usual in (
            ("SETDET/AMT", "19LOCO", "19EXEC"),
            ("OthrAmts", "LclBrkrComssn", "ExctgBrkrAmt"),
        ):
            for amounts in (one for one in _list(message.fields, at) if local in one):
                amounts[usual] = amounts.pop(local)
    if has_shipped_rules and (fund := _find_beneficiary_fund(message.fields, reading)):
        others = {**(_get(message.fields, "OthrBizPties") or {}), "Invstr": fund}
        return replace(message, fields={**message.fields, "OthrBizPties": others})
    return message


def has_lone_local_commission(message: NativeMessage) -> bool:
    """Return whether a local broker's commission is a message's only one."""
    local = ("SETDET/AMT/19LOCO", "OthrAmts/LclBrkrComssn")
    usual = ("SETDET/AMT/19EXEC", "OthrAmts/ExctgBrkrAmt", "TradDtls/Comssn")
    return any(_get(message.fields, at) for at in local) and not any(_get(message.fields, at) for at in usual)


def _find_beneficiary_fund(fields: Tree, reading: ReadingSettings) -> list[Tree]:
    """Return a setr.027's beneficiaries as investors, if they are what makes it a fund's message."""
    if not (beneficiaries := _list(fields, _BENEFICIARY)) or _get(fields, _INVESTOR):
        return []
    # Without an investor, a linked message has always been the block's own. Number 0 is that in any case.
    may_be_fund = reading.all_parties and _get(fields, "NbCnt/TtlNb/CurInstrNb") != "000"
    if _get(fields, "Refs/Ref/BlckId") and not may_be_fund:
        return []
    # A beneficiary with only a BIC, or with the buyer's or seller's code, is the asset manager.
    firms = (None, *(_get(fields, f"ConfPties/{one}/Id/PrtryId") for one in ("Buyr", "Sellr")))
    return [
        {"Id": one.get("Id", {})} | ({"SfkpgAcct": account} if account else {})
        for one in beneficiaries
        if (account := _get(one, "SfkpgAcct/Id")) or _get(one, "Id/PrtryId") not in firms
    ]


def _build_mt_account(code: object, issuer: object) -> Tree:
    """Build an account as the MT mappings do, which know only one issuer."""
    return _build_account(code, issuer if issuer == "JASDEC" else None)


def _build_account(code: object, issuer: object = None) -> Tree:
    if not code or not isinstance(code, str):
        return {}
    return dict(
        CONVERTERS["account_id"].decode({"PrtryId": {"Id": code, "Issr": issuer or ""}}, RuleOptions())
    )


def _get(tree: Tree, at: str) -> Any:
    return get_first(tree, parse_path(at))


def _list(tree: Tree, at: str) -> list[Tree]:
    return [one for _, one in find(tree, parse_path(at)) if isinstance(one, dict)]
