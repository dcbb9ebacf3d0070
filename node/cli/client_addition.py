"""The firm of a client that is being added: its counterparties, and its signing request."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from adapters.charsets import find_usual_charset
from canonical.settlement.participants import find_custodian, is_bic
from node.cli.client_screen import Rank, Screen
from node.cli.keys_own import add_keys
from node.cli.options import load_owner_settings
from node.consortium.network.network_file import Institution
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.cards import SetupError, build_card, check_names
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import NodeSettings
from node.core.base.toml_files import validate_model
from node.core.keys.files import load_keys
from node.core.rules.document import RulesDocument
from node.onboarding.new_client.client_files import REQUEST_SUFFIX, ClientFiles, NewClient
from node.onboarding.new_client.question_file import QuestionFile
from node.operations.enrolment.broker_accounts import BrokerClients
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.request import (
    FINGERPRINT_DIGITS,
    EnrolmentRequest,
    read_request,
    write_request,
)
from node.operations.rehearsal.tariff_files import save_tariffs
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.settlement.details.ssi_gaps import describe_gaps
from node.pipeline.ssis.ssi import SsiProposal
from node.reporting.inspection.store_reader import load_current_state

_BIC_OF_BANK = 8  # characters before the branch code


class Addition:
    """A client that is being added, with its firm and counterparties. Raises SetupError."""

    def __init__(
        self,
        folder: Path,
        files: ClientFiles,
        lei: str,
        details: dict[str, Any],
        counterparties: Sequence[str],
        screen: Screen,
    ) -> None:
        self.screen = screen
        self.folder, self.files, self.settings = folder, files, load_owner_settings(folder)
        self.state = state = load_current_state(self.settings)
        requested = list_requested_firms(files)
        self._known = known = {**requested, **state.now.by_lei}
        self.firm = _choose_firm(lei, known, details)
        declared = files.redraft.settings.charset if files.redraft else None
        charset = declared or find_usual_charset(self.firm.bic, state.now.time_zone)
        self.questions = QuestionFile(files.questions, lei, charset)
        covered = {*state.served_by(self.settings.sp), *requested.keys() - state.now.by_lei}
        self.needs_request = self.firm.lei not in covered
        named = [one.rpartition("=") for one in counterparties]
        self.codes = [(code, other) for code, _, other in named if code]
        self.codes += files.redraft.settings.counterparties.items() if files.redraft else ()
        self.named = sorted({other for _, _, other in named})
        self._unrelated = _choose_counterparties(self.firm, self.named, known, state)

    def check_request(self, *, has_lists: bool) -> str:
        """Reject what nobody would sign. Return the client's counterparty, if it has only one."""
        planned = [] if self.needs_request else [one.lei for one in self.plan().counterparties]
        if not self.needs_request and (set(self._unrelated) - set(planned) or has_lists):
            raise SetupError(
                "a new counterparty, --funds and --ssis are only for a firm's first client: leave them out"
            )
        partners = self.named or planned
        return partners[0] if len(partners) == 1 else ""

    def check_banks(self, given: Sequence[str]) -> list[str]:
        """Return a custodian's distinct BICs. Several leave the receiver to the SSIs: name any other bank."""
        banks = list({one[:_BIC_OF_BANK]: one for one in given if one}.values())
        if len(banks) > 1:
            if wrong := [one for one in banks if not is_bic(one)]:
                raise SetupError(f"--custodian {wrong[0]} is not a BIC: give 8 or 11 characters")
            named = {find_custodian(one.own) or "" for one in self.plan().list_ssis(self.firm.lei)}
            own = {one[:_BIC_OF_BANK] for one in (*banks, self.firm.bic or "")}
            if others := sorted(one for one in named if is_bic(one) and one[:_BIC_OF_BANK] not in own):
                self.screen.add_check(
                    f"the SSIs also name {', '.join(others)}. This client gets those instructions too,"
                    " unless `funds` in its draft leaves their funds out"
                )
        return banks

    def list_clients(self) -> BrokerClients:
        """List a new broker's counterparties, with their funds as far as this node knows them."""
        paths = self.files.request.parent.glob(f"*{REQUEST_SUFFIX}")
        requests = [one for one, _ in map(read_request, paths) if one.firm.lei in self.named]
        funds = {lei: FundDirectory(self.state).search(lei) for lei in self.named}
        for request in (one for one in requests if one.firm.lei not in self.state.now.by_lei):
            funds[request.firm.lei] = [one.fund for each in request.proposals for one in each.funds or ()]
        return BrokerClients(self.named, self._known, funds, dict(self.codes))

    def list_places(self) -> set[str]:
        """List the places of settlement in the firm's SSIs."""
        ssis = () if self.needs_request else self.plan().list_ssis(self.firm.lei)
        return {one.place for one in ssis if one.place}

    def add_ssi_gaps(self, proposals: Sequence[SsiProposal]) -> None:
        """Say what the firm's first SSIs lack."""
        ssis = (ssi for one in proposals for ssi in one.details)
        for english, _ in describe_gaps(ssis, self.state.now.markets, self.firm.role, self.firm.bic):
            self.screen.add_remark(english)

    def save(
        self, draft: NewClient, proposals: tuple[SsiProposal, ...], tariffs: Sequence[RulesDocument]
    ) -> None:
        """Write the draft, its signing request and the tariffs for its rehearsal."""
        add_codes(draft, self.codes)
        self.files.save(draft)
        mappings = f" and {self.files.mappings}" if draft.mappings else ""
        self.screen.add(Rank.RESULT, f"Wrote {self.files.draft}{mappings}")
        if self.needs_request:
            _write_request(self.folder, self.settings, self.files, self.firm, self._unrelated, proposals)
            fingerprint = read_request(self.files.request)[1][:FINGERPRINT_DIGITS]
            self.screen.add(Rank.VERDICT, f"Wrote {self.files.request}, fingerprint {fingerprint}")
        if tariffs:
            save_tariffs(self.plan(), tariffs)

    def plan(self) -> PlannedNode:
        """Return the node as it will be, with the drafts that are saved so far."""
        return PlannedNode(self.folder, self.settings, self.firm.lei)


def list_requested_firms(files: ClientFiles) -> dict[str, Institution]:
    """Return the firms of other clients' signing requests."""
    paths = sorted(set(files.request.parent.glob(f"*{REQUEST_SUFFIX}")) - {files.request})
    return {request.firm.lei: request.firm for request, _ in map(read_request, paths)}


def _choose_firm(lei: str, known: dict[str, Institution], options: dict[str, Any]) -> Institution:
    """Return the known firm, which the options must not contradict, or build a new one."""
    given, firm = {key: value for key, value in options.items() if value}, known.get(lei)
    if firm is None and not given.keys() >= {"name", "role"}:
        raise SetupError(f"{lei} is new to the network: give --name and --role, and --bic if it has one")
    base = firm.model_dump() if firm else {"lei": lei, "identity_key": ""}
    stated = validate_model(Institution, base | given, SetupError)
    if firm is not None and (other := [key for key in given if getattr(stated, key) != getattr(firm, key)]):
        raise SetupError(
            f"{firm.name} is already registered with different values for {', '.join(other)}: leave them out"
        )
    return stated


def _choose_counterparties(
    firm: Institution, leis: Sequence[str], known: dict[str, Institution], state: NetworkState
) -> tuple[str, ...]:
    """Check the counterparties, and return those without a relationship to the firm."""
    check_names(firm.name, leis)
    for lei in leis:
        if lei == firm.lei or (lei in known and known[lei].role is firm.role):
            raise SetupError(
                f"--counterparty {lei} has the role {firm.role.value} too: name a firm with the opposite role"
            )
    related = {lei for sides in state.now.first_rules if firm.lei in sides for lei in sides}
    # The firm's statements count in this order, so those that may have to wait come last.
    return tuple(
        sorted(set(leis) - related, key=lambda one: (one not in state.now.by_lei, one not in known, one))
    )


def _write_request(
    folder: Path,
    settings: NodeSettings,
    files: ClientFiles,
    firm: Institution,
    counterparties: tuple[str, ...],
    proposals: tuple[SsiProposal, ...],
) -> None:
    """Write the signing request, after creating the provider's keys for the firm if it has none."""
    keys, state = load_keys(settings.keys_folder, load_key_protection(settings)), load_current_state(settings)
    has_keys = firm.lei in keys.institutions
    card = build_card(settings.sp, keys, None) if has_keys else add_keys(folder, settings, firm.lei)
    request = EnrolmentRequest(
        client=files.name,
        firm=firm,
        counterparties=counterparties,
        proposals=proposals,
        number=state.next_number(firm.lei),
        delegation=card.requested_delegation(firm.lei),
        network=state.genesis,
    )
    write_request(files.request, request)


def add_codes(draft: NewClient, codes: Iterable[tuple[str, str]]) -> None:
    """Add the client's codes for its counterparties to a draft. Raises SetupError."""
    for code, lei in codes:
        if draft.settings.setdefault("counterparties", {}).setdefault(code, lei) != lei:
            raise SetupError(f"--counterparty gives the code {code} to two firms: keep one")
