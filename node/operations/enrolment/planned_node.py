"""The network and the clients that a node will have once its drafts are signed and active."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import date
from pathlib import Path
from zoneinfo import ZoneInfo

from adapters.clock import current_time
from adapters.errors import YakujoError
from canonical.contracts import CONTRACTS, choose_trial_version
from canonical.identifiers import FundAccount
from canonical.message import Role
from canonical.settlement.participants import is_among
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.network_file import Delegation, Institution, Network, Relationship, copy_network
from node.consortium.network_state.rules_history import RulesUnavailableError
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import ClientSettings, NodeSettings, load_client_settings
from node.core.store.store import STORE_FILE
from node.onboarding.fix_tools.log_analysis import list_sent_messages
from node.onboarding.mapping_tools.trial import MappingTrial
from node.onboarding.new_client.client_files import DRAFTS_FOLDER, REQUEST_SUFFIX, ClientFiles
from node.onboarding.new_client.drafts import is_fix_log
from node.onboarding.new_client.redraft import can_redraft
from node.onboarding.new_client.table_mapping import try_table
from node.operations.enrolment.request import read_request
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.table_client import TableClient
from node.pipeline.funds.directory import FundDirectory, include_private_funds
from node.pipeline.funds.records import FundChange
from node.pipeline.preview.dry_run import DryRun, scratch_run
from node.pipeline.ssis.ssi import DETAILS_MAX, SsiProposal, list_ssis
from node.pipeline.terms.counterparty_codes import find_firm
from node.reporting.breaks.queue.relationship_items import list_missing_signatures
from node.reporting.inspection.store_reader import load_current_state, open_reader


class PlannedNode:
    """A node with its open signing requests applied, as far as one firm trades in it.

    firms: that firm and its counterparties. absent: those that are neither admitted nor requested.
    remote: those that other providers serve. drafts: their drafted clients. unusable: errors, by draft.
    senders: the drafts whose samples have trades.
    """

    def __init__(self, folder: Path, settings: NodeSettings, lei: str) -> None:
        self.folder, self.settings, self.current = folder, settings, load_current_state(settings)
        # A node that has not run yet announces its release before any firm is activated.
        self.current.installed.setdefault(settings.sp, tuple(CONTRACTS))
        network, served = self.current.now, self.current.served_by(settings.sp)
        self.today: date = current_time(ZoneInfo(network.time_zone)).date()
        paths = sorted((folder / DRAFTS_FOLDER).glob(f"*{REQUEST_SUFFIX}"))
        self.requests = [one for one, _ in map(read_request, paths) if one.firm.lei not in served]
        known = {**{one.firm.lei: one.firm for one in self.requests}, **network.by_lei}
        if lei not in known:
            raise YakujoError(f"{lei} is not in the network: add it with `yakujo client add`")
        self.firm, self._known = known[lei], known
        pairs = [
            *network.first_rules,
            *((r.firm.lei, one) for r in self.requests for one in r.counterparties),
        ]
        pairs += ((one.signer, one.other) for one in list_missing_signatures(self.current))
        role = Role.INVESTOR if self.firm.role is Role.BROKER else Role.BROKER
        named = sorted({one for pair in pairs if lei in pair for one in pair} - {lei})
        others = (
            known.get(one) or Institution(lei=one, name=one, role=role, identity_key="") for one in named
        )
        self.counterparties = [one for one in others if one.role is role]
        self.firms = {one.lei: one for one in (self.firm, *self.counterparties)}
        self.absent = sorted(self.firms.keys() - known.keys())
        self.remote = self.firms.keys() - {*served, *(one.firm.lei for one in self.requests)}
        partners = {one for pair in pairs if not self.firms.keys().isdisjoint(pair) for one in pair}
        self._partners = {lei: one for lei, one in known.items() if lei in partners}
        self.is_sponsor = lei in settings.guests.sponsors
        self.network = self._build_network()
        self.unusable: dict[str, str] = {}
        self.drafts = list(self._load_drafts())
        sampled = (one for one in self.drafts if ClientFiles(folder, one.name).sample.exists())
        self.senders = [one for one in sampled if one.blotter is None]

    def read_sample(
        self, client: ClientSettings, wants: Callable[[str], bool] = lambda _: True
    ) -> list[bytes]:
        """Return a draft's sample files, or the messages that the client has sent in its FIX log.

        wants: selects by MsgType, which is empty for a file.
        """
        files = ClientFiles(self.folder, client.name)
        if not (sample := files.sample).exists():
            return []
        if is_fix_log(sample):
            return [one.recorded.raw for one in list_sent_messages(sample, client)[1] if wants(one.type)]
        return [one.read_bytes() for one in files.list_samples()] if wants("") else []

    def list_ssis(self, lei: str) -> list[StandingDetail]:
        """List a firm's approved and requested SSIs."""
        found = [one for proposal in self.list_proposals(lei) for one in proposal.details]
        if (self.settings.data_folder / STORE_FILE).exists():
            with open_reader(self.settings) as view:
                found += list_ssis(view.connection, lei)
        return found

    def may_be_third_firm(self, sender: str, code: str) -> bool:
        """Return whether a code in a counterparty's sample may name another of that firm's counterparties."""
        named = {lei for one in self.requests if one.firm.lei == sender for lei in one.counterparties}
        if named - self._known.keys() or sender in self.settings.guests.sponsors:
            return True  # their BICs and names are not known yet
        clients = (one for one in self.drafts if one.institution == sender)
        own = {key: firm for one in clients for key, firm in one.counterparties.items()}
        code = find_firm(code, own) or code
        return any(
            is_among(code, (one.lei, one.bic, *one.names, *(each.code for each in one.codes)))
            for one in self._known.values()
            if one.lei not in (sender, self.firm.lei)
        )

    def find_fund(self, investor: str) -> FundAccount | None:
        """Return any fund of an asset manager."""
        changes = (one for proposal in self.list_proposals(investor) for one in proposal.funds or ())
        requested = (one.fund.account for one in changes if one.fund.investor == investor)
        listed = (one.account for one in self.network.funds if one.investor == investor)
        return next(requested, None) or next(listed, None)

    @contextmanager
    def run(self, clients: Sequence[ClientSettings], network: Network | None = None) -> Iterator[DryRun]:
        """Open a dry run with the firms' funds and SSIs, in which no message waits for an unknown code.

        network: instead of the planned one. The run has the data of only the firm's counterparties in it.
        """
        state = NetworkState(network or self.network)
        related = {self.firm.lei, *(lei for pair in state.now.first_rules for lei in pair)}
        state.cross_reference, state.guests = self.current.cross_reference, self.current.guests
        prompt = (one.model_copy(update={"unknown_code_wait_seconds": 0}) for one in clients)
        built = {one.name: build_client(one, state.now, self.settings.provider_bic) for one in prompt}
        with scratch_run(state, self.settings.sp, built, self.today) as run:
            for client in built.values():
                client.use_master_data(run.parser.directory.state)
            for lei in filter(related.__contains__, self.firms):
                held = [
                    FundChange(fund=one) for one in FundDirectory(self.current).search(lei) if one.custodian
                ]
                funds = [
                    *held,
                    *(one for proposal in self.list_proposals(lei) for one in proposal.funds or ()),
                ]
                for at in range(0, len(funds), DETAILS_MAX):
                    run.change_standing_data(lei, (), funds[at : at + DETAILS_MAX])
                run.change_standing_data(lei, self.list_ssis(lei))
            yield run

    def try_table(self, raw: bytes, client: ClientSettings) -> MappingTrial:
        """Read a table as the node will, once the requests are signed."""
        with self.run([]) as run:
            return try_table(raw, TableClient(client, self.network, self.settings.provider_bic), run.parser)

    def list_proposals(self, lei: str) -> list[SsiProposal]:
        """List the funds and SSIs in a firm's open signing request."""
        return [proposal for one in self.requests if one.firm.lei == lei for proposal in one.proposals]

    def _build_network(self) -> Network:
        """Build a network in which this provider acts for both sides. A dry run uses no keys.

        Third firms have no relationship in it, by which the run recognises the trades with them.
        """
        here = {"delegations": (Delegation(sp=self.settings.sp, encryption_key="", signing_key=""),)}
        network = include_private_funds(self.current, self.firm.lei if self.firm.identity_key else "")
        served = {lei: one.model_copy(update=here) for lei, one in self.firms.items()}
        firms = network.by_lei | self._partners | served
        return copy_network(
            network,
            institutions=tuple(firms.values()),
            relationships=tuple(map(self._build_relationship, self.counterparties)),
            contract=choose_trial_version(self.current.contracts.latest_name),
        )

    def _build_relationship(self, other: Institution) -> Relationship:
        broker, investor = (self.firm, other) if self.firm.role is Role.BROKER else (other, self.firm)
        found = Relationship(broker=broker.lei, investor=investor.lei)
        if self.current.is_relationship(broker.lei, investor.lei):
            with suppress(RulesUnavailableError):  # a firm's new provider gets them with its delegation
                rules = self.current.rules_for(broker.lei, investor.lei, self.today)
                return found.model_copy(update={"rules": rules})
        return found

    def _load_drafts(self) -> Iterator[ClientSettings]:
        # A draft may add a firm to an active custodian.
        active = {one.name for one in self.settings.clients if not can_redraft(one)}
        for path in sorted((self.folder / DRAFTS_FOLDER).glob("*.toml")):
            try:
                for client in load_client_settings(path).list_per_firm():
                    if client.institution in self.firms and client.name not in active:
                        build_client(client, self.network, self.settings.provider_bic)
                        yield client
            except YakujoError as error:
                self.unusable[path.stem] = "; ".join(str(error).splitlines())
