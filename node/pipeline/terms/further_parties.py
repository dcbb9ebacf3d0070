"""Decide which fund and asset manager an MT or ISO 20022 message names, by all its fields for them.

A buyer or seller whose BIC or code is neither a firm's nor a fund's rejects the message. Without
`all_parties`, a setr.027 with a BlckId is a fund's message only if it has Invstr. A mapping with its own
rules for funds or parties reads only those. `yakujo map try` does not look up the further fields.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import date

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.messages import CodedText
from canonical.identifiers import FundAccount, Party
from canonical.message import Role
from canonical.problems import Rule
from node.consortium.network.network_file import Institution
from node.consortium.setup.settings import ClientSettings
from node.pipeline.funds.records import fold_code
from node.pipeline.terms.code_lookup import MasterDataIndex, try_validate
from node.pipeline.terms.counterparty_codes import OwnCodes
from node.pipeline.terms.party_fields import IsoParties, MtParties, PartyField

PARTY_READERS: dict[str, type[MtParties | IsoParties]] = {"swift_mt": MtParties, "iso20022": IsoParties}


class FurtherParties:
    """Restates one message. index: the sender's. document: as the mapping has read the usual fields."""

    def __init__(self, index: MasterDataIndex, client: ClientSettings, document: Tree) -> None:
        self._index, self._client, self._document = index, client, document
        self._read = PARTY_READERS[client.format.kind]
        self._matches: dict[tuple[str, FundAccount], list[FundAccount]] = {}
        self._read_funds: set[FundAccount] | None = None

    def restate(self, parts: Sequence[NativeMessage]) -> list[NativeMessage]:
        """Return the parts with fund and asset manager in the usual fields, or with their contradictions."""
        manager = self._find_firm(self._document.get("investor", {}))
        # Without `all_parties`, further fields never change or stop a message that the usual ones explain.
        if manager and not self._client.reading.all_parties and self._knows_funds(manager):
            return [*parts]
        return [one if one.problems else self._restate_part(one, manager) for one in parts]

    def _knows_funds(self, manager: Institution) -> bool:
        funds = (one for name in ("allocations", "funds") for one in self._document.get(name, ()))
        return all(len(self._match(manager, one.get("account", {}))) == 1 for one in funds)

    def _restate_part(self, part: NativeMessage, manager: Institution | None) -> NativeMessage:
        parties = self._read(part.fields)
        named = [
            (party.place, stated, firm)
            for party in (*parties.own_side, *parties.investors)
            for stated in party.firms
            if (firm := self._find_firm(stated))
            and firm.role is Role.INVESTOR
            # A fund may have the code of another firm.
            and not (manager and self._match(manager, party.code))
        ]
        if manager is None:
            # The mapping has tried the receiver, unless it took a fund's code for the counterparty.
            receiver = parties.receiver if any(one.firms for one in parties.own_side) else {}
            stated = named[0][1] if named else receiver
            if not (manager := self._find_firm(stated)) or not self._lacks_only_manager(parties, manager):
                return part
            part = replace(part, fields=parties.with_manager(stated))
        if manager.role is not Role.INVESTOR:
            return part  # the lookup of the parties rejects it
        # The trade would reach only one of two asset managers.
        for place, _, firm in named:
            if firm.lei != manager.lei:
                return _reject(part, place, CodedText("parties_two_firms", one=manager.name, other=firm.name))
        if part.message == "MT513":  # a block has no fund
            return part
        return self._restate_fund(part, [*parties.investors, *parties.own_side], manager)

    def _lacks_only_manager(self, parties: MtParties | IsoParties, manager: Institution) -> bool:
        if manager.role is not Role.INVESTOR:
            return False
        # A buyer or seller that is no fund may be the real counterparty, which is not enrolled yet.
        if any(one.firms and not self._match(manager, one.code) for one in parties.own_side):
            return False
        # Unless the opposite party is the sender, the side may be reversed.
        opposite = (self._find_firm(stated) for one in parties.other_side for stated in one.firms)
        return all(firm and firm.lei == self._index.sender for firm in opposite)

    def _restate_fund(
        self, part: NativeMessage, parties: Sequence[PartyField], manager: Institution
    ) -> NativeMessage:
        codes = [one.code for one in parties if one.code and not self._is_code_of(manager, one)]
        accounts = [one.account for one in parties if one.account]
        by_code = {fund for one in (*codes, *accounts) for fund in self._match(manager, one)}
        unknown = (one["code"] for one in accounts if not self._match(manager, one))
        by_ssi = [code for one in unknown for code in self._find_by_ssi(one)]
        funds = by_code.union(*(self._match(manager, one) for one in by_ssi))
        naming = [one for one in (*codes, *accounts, *by_ssi) if len(self._match(manager, one)) == 1]

        # No field names exactly one fund. The usual field's unknown or ambiguous code is reported.
        if not naming:
            return part
        # An unknown code may be a new fund that shares another's account, so the account must not decide.
        if codes and not by_code:
            return replace(part, fields=self._read(part.fields).with_fund(codes[0]))
        # Either fund could be the one that is meant.
        if len(funds) > 1:
            text = CodedText("parties_two_funds", funds=", ".join(sorted(one.code for one in funds)))
            return _reject(part, parties[0].place, text)
        # The usual field names it too.
        if self._has_read(manager, funds):
            return part
        return replace(part, fields=self._read(part.fields).with_fund(naming[0]))

    def _has_read(self, manager: Institution, funds: set[FundAccount]) -> bool:
        if self._read_funds is None:
            read = (one for name in ("allocations", "funds") for one in self._document.get(name, ()))
            known = read if self._knows_funds(manager) else ()
            self._read_funds = {fund for one in known for fund in self._match(manager, one["account"])}
        return funds <= self._read_funds

    def _is_code_of(self, manager: Institution, party: PartyField) -> bool:
        """Return whether a party's code or name is the asset manager's own, and so no fund's."""
        names = map(fold_code, (manager.lei, manager.name, *manager.names))
        coded = (self._find_firm(one) for one in party.firms if "local" in one)
        return fold_code(party.code["code"]) in names or manager in coded

    def _find_by_ssi(self, account: str) -> Iterator[Tree]:
        """Yield a safekeeping account's fund code, if the sender's SSIs in force give it to no other."""
        if isinstance(day := self._document.get("terms", {}).get("settlement_date"), date):
            rows = self._index.state.fund_rows.find_safekeeping(self._index.sender, account)
            codes = {code for code, since, until in rows if since <= day.isoformat() < until}
            if len(codes) == 1:  # an SSI for all funds has an empty code, which names none
                yield {"code": codes.pop(), "scheme": "proprietary"}

    def _match(self, manager: Institution, stated: Tree) -> list[FundAccount]:
        if (account := try_validate(FundAccount, stated)) is None:
            return []
        if (key := (manager.lei, account)) not in self._matches:
            self._matches[key] = [one.account for one in self._index.funds.match(*key, self._index.sender)]
        return self._matches[key]

    def _find_firm(self, stated: Tree) -> Institution | None:
        codes = OwnCodes(self._index.sender, self._client.counterparties, self._index.guest_codes)
        party = try_validate(Party, codes.resolve(stated))
        return self._index.institution(party) if party else None


def _reject(part: NativeMessage, place: str, text: str) -> NativeMessage:
    problem = build_problem(field=place, rule=Rule.STRUCTURE, text=text, line=part.line)
    return replace(part, problems=(problem,))
