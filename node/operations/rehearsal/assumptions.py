"""Assume what a provider cannot know yet: unadmitted counterparties, their funds, and a firm's custodian.

A firm at another provider gets the sample's fund codes, and details that meet the depository's needs, with
the agent MADEUS00. Each unknown counterparty code is taken for a firm that is not admitted yet, or for a
sponsor's new guest. With several, `--counterparty CODE=LEI` is needed to propose terms for each. Without a
custodian's client, the banks in an asset manager's or sponsor's SSIs are instructed in MT.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from stdnum.iso7064 import mod_97_10

from canonical.identifiers import FundAccount, Party
from canonical.message import Role
from canonical.rules import Rules
from canonical.settlement.participants import find_custodian, is_among, is_bic
from node.consortium.network.network_file import FundEntry, Institution, Network, Relationship, copy_network
from node.consortium.setup.settings import ClientSettings
from node.core.rules.rule_cures import apply_cure, read_cure
from node.onboarding.new_client.drafts import draft_custodian
from node.onboarding.new_client.firm_custodians import list_unconfirmed
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.sample_guests import list_stated_parties
from node.operations.rehearsal.readiness import join_examples
from node.operations.rehearsal.tariff_files import load_tariffs
from node.pipeline.terms.code_lookup import MasterDataIndex

MADE_UP_FUND: Final = FundAccount(code="MADE-UP")
MADE_UP_BIC: Final = "MADEUS00"  # the 0 in its eighth place marks a BIC for tests


class Assumptions:
    """A plan, completed so that the firm's samples can run. notes: what is assumed, for the firm.

    counterparties: by LEI, including the assumed ones. unseen: those whose settlement details are made up.
    tariffs: the unsigned rules that the rehearsal was given, by counterparty.
    clients: those that would run. waiting: the custodians' drafts that their firms have not confirmed.
    """

    def __init__(self, plan: PlannedNode) -> None:
        self.plan, self.notes = plan, list[str]()
        self.counterparties = {one.lei: one for one in plan.counterparties}
        self.rules = {
            self.get_other(one.broker, one.investor): one.rules for one in plan.network.relationships
        }
        self.tariffs = load_tariffs(plan)
        self._assumed, self._funds = [*plan.absent], defaultdict[str, dict[str, FundAccount]](dict)
        if plan.remote or plan.is_sponsor:
            self._read_samples()
        self.unseen = {lei for lei in self.counterparties if self._is_unseen(lei)}
        active = [one for one in plan.settings.clients if one.instructions and one.institution in plan.firms]
        unconfirmed = list_unconfirmed(plan.folder)
        self.waiting = [one for one in plan.drafts if one.name in unconfirmed]
        self.clients = [*active, *(one for one in plan.drafts if one.name not in unconfirmed)]
        self.clients += self._assume_custodians()

    def get_other(self, broker: str | None, investor: str | None) -> str:
        """Return the LEI of the side that is not the firm's."""
        return (investor if self.plan.firm.role is Role.BROKER else broker) or ""

    def get_name(self, lei: str) -> str:
        """Return the name of the firm or of a counterparty."""
        return (self.plan.current.guests.get(lei) or self.counterparties.get(lei) or self.plan.firm).name

    def get_planned_rules(self, lei: str) -> Rules:
        """Return a relationship's signed rules, or its given tariff with the cures that are signed."""
        signed = self.rules.get(lei, Rules())
        if (given := self.tariffs.get(lei)) is None:
            return signed
        return apply_cure(given, read_cure(signed)) or given

    def can_sign(self, lei: str) -> bool:
        """Return whether a counterparty can sign rules. A sponsor's present and future guests cannot."""
        if lei in self.plan.firms:
            return not self.plan.current.guests.get(lei)
        return lei in self.counterparties and not self.plan.is_sponsor

    def find_fund(self, investor: str) -> FundAccount | None:
        """Return any fund of an asset manager."""
        return MADE_UP_FUND if self._has_assumed_funds(investor) else self.plan.find_fund(investor)

    def build_network(self, rules: Mapping[str, Rules]) -> Network:
        """Build the network for the samples. rules: by counterparty, where they differ from today's."""
        funds = [
            FundEntry(investor=lei, account=account)
            for lei in filter(self._has_assumed_funds, self.counterparties)
            for account in dict.fromkeys((MADE_UP_FUND, *self._funds[lei].values()))
        ]
        return relate(self.plan, [*self.counterparties.values()], {**self.rules, **rules}, funds)

    def _read_samples(self) -> None:
        """Take the codes of absent firms and new guests, and the funds of remote ones, from the samples."""
        plan = self.plan
        with plan.run([]) as run:
            index = run.parser.directory.for_firm(plan.firm.lei)
            drafts = (one for one in plan.senders if one.institution == plan.firm.lei)
            stated = defaultdict[Party, list[FundAccount]](list)
            for party, accounts, _ in (
                each for one in drafts for each in list_stated_parties(plan, run, one)
            ):
                if party is not None:
                    stated[party] += accounts
            for party, accounts in stated.items():
                if (lei := self._identify(party, index, [*stated])) and self._has_assumed_funds(lei):
                    unknown = (one for one in accounts if not index.fund(lei, one, plan.firm.lei))
                    self._funds[lei] |= {one.code: one for one in unknown}
        if names := join_examples(self.get_name(lei) for lei in self._assumed if lei not in plan.absent):
            self.notes.append(f"{names}: each stands for a counterparty or guest that is not added yet")
        if names := join_examples(self.get_name(lei) for lei, funds in self._funds.items() if funds):
            self.notes.append(f"the funds of {names} are assumed to have the sample's codes")

    def _identify(self, party: Party, index: MasterDataIndex, parties: Sequence[Party]) -> str:
        """Return the LEI of a sample's counterparty, which may be assumed; empty if it is unknown."""
        plan, known = self.plan, index.institution(party)
        if known is not None and known.lei not in plan.absent:
            return known.lei
        # All of the firm's counterparties are known, so the node would reject this code.
        if not (plan.absent or plan.is_sponsor):
            return ""
        firm = next((one for lei in self._assumed if _is_named(one := self.counterparties[lei], party)), None)
        own = (one.counterparties for one in plan.senders if one.institution == plan.firm.lei)
        given = (lei for codes in own for code, lei in codes.items() if is_among(code, [party.bic]))
        firm = firm or next((self.counterparties[lei] for lei in given if lei in plan.absent), None)
        # A message that names no counterparty is read as for its receiver, and the provider is none.
        if firm is None and party.bic and is_among(party.bic, [plan.settings.provider_bic]):
            return ""
        if firm is None and len(plan.absent) == 1 and not (plan.is_sponsor or party.lei):
            firms = [index.institution(one) for one in parties]
            if sum(one is None or one.lei in plan.absent for one in firms) == 1:
                firm = self.counterparties[plan.absent[0]]
        if firm is None:
            name = party.local.code if party.local else party.bic or party.lei or ""
            firm = make_up_firm(plan, len(self._assumed), name)
            firm = replace(firm, lei=party.lei or firm.lei)
            self._assumed.append(firm.lei)
        codes = tuple(dict.fromkeys(filter(None, (*firm.codes, party.local))))
        self.counterparties[firm.lei] = replace(firm, bic=firm.bic or party.bic, codes=codes)
        return firm.lei

    def _has_assumed_funds(self, lei: str) -> bool:
        """An asset manager at another provider shares its funds only once the relationship has begun."""
        plan = self.plan
        is_elsewhere = plan.firm.role is Role.BROKER and (lei in plan.remote or lei in self._assumed)
        return is_elsewhere and not (plan.current.is_relationship(plan.firm.lei, lei) and plan.find_fund(lei))

    def _is_unseen(self, lei: str) -> bool:
        plan = self.plan
        if plan.current.guests.get(lei):
            return False  # only the SSIs that its sponsor keeps count
        return not (any(one.institution == lei for one in plan.senders) or plan.list_ssis(lei))

    def _assume_custodians(self) -> Iterator[ClientSettings]:
        """Yield the banks in the SSIs of each asset manager or sponsor that has no custodian yet."""
        plan, drafts = self.plan, (*self.clients, *self.waiting)
        instructing = {one.institution for one in drafts if one.instructions or one.instructs_itself}
        for lei, firm in plan.firms.items():
            if lei in instructing or lei in plan.remote or plan.current.guests.get(lei):
                continue
            banks = sorted({find_custodian(one.own) or "" for one in plan.list_ssis(lei)})
            is_due = firm.role is Role.INVESTOR or (firm is plan.firm and plan.is_sponsor)
            if is_due and plan.settings.provider_bic and banks and all(map(is_bic, banks)):
                if firm is plan.firm:
                    self.notes.append("the banks in the SSIs stand in for the custodian")
                draft = draft_custodian(f"assumed-custodian-of-{lei}", lei, banks)
                yield ClientSettings.model_validate(draft.settings)


def make_up_firm(plan: PlannedNode, number: int, name: str) -> Institution:
    """Make up a counterparty for the plan's firm."""
    stem, role = f"MADEUP{number:012}", Role.INVESTOR if plan.firm.role is Role.BROKER else Role.BROKER
    return Institution(lei=stem + mod_97_10.calc_check_digits(stem), name=name, role=role, identity_key="")


def relate(
    plan: PlannedNode, others: Sequence[Institution], rules: Mapping[str, Rules], funds: Sequence[FundEntry]
) -> Network:
    """Return the plan's network with these as the firm's only counterparties, and with further funds."""
    network, own = plan.network, plan.network.by_lei[plan.firm.lei]
    firms = network.by_lei | {one.lei: replace(one, delegations=own.delegations) for one in others}
    relationships = (
        Relationship(**{own.role.value: own.lei, one.role.value: one.lei}, rules=rules.get(one.lei, Rules()))
        for one in others
    )
    return copy_network(
        network,
        institutions=(*firms.values(),),
        relationships=(*relationships,),
        funds=(*network.funds, *funds),
    )


def _is_named(firm: Institution, party: Party) -> bool:
    return (
        party.lei == firm.lei
        or party.local in firm.codes
        or bool(party.bic and is_among(party.bic, [firm.bic]))
    )
