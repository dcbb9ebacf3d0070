"""The custodians and SSIs of the demo's firms, and checks of the settlement instructions they receive.

Each firm has one custodian: the broker's reads SWIFT MT, the asset managers' read ISO 20022.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import UTC, date, datetime
from decimal import Decimal
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.consortium.network.loader import load_network
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.node_folder import NETWORK_FILE
from node.core.keys.identity import load_identity
from node.core.ledger.entry import DocumentEntry
from node.core.store.store import close_store, open_store
from node.operations.governance.act_submission import submit_entries
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import Fund, FundChange
from node.pipeline.funds.shared_lists import FundList, build_list_entry, sign_grant
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.ssis.ssi import SsiDecision, SsiProposal, build_ssi_entry, split_details
from node.trials.demo.instruments import list_market_ssis
from node.trials.demo.ledger_view import count_rows
from node.trials.demo.market import BROKER, BY_CLIENT, EXTRA_MANAGERS, FIRMS, DemoFirm
from node.trials.demo.provider_setup import build_client_settings
from node.trials.demo.providers import DemoProvider
from node.trials.demo.runner import Demo
from node.trials.demo.scenario import DemoPayment, ScenarioBlock

INSTRUCTING: Final = (*FIRMS, *EXTRA_MANAGERS)
PATIENCE_SECONDS: Final = 60.0
DEPOSITORY: Final = "JJSDJPJT"
SINCE: Final = date(2025, 1, 6)
PROPOSED_AT: Final = to_microseconds(datetime(2024, 12, 27, 1, 30, tzinfo=UTC))
APPROVED_AT: Final = to_microseconds(datetime(2024, 12, 27, 2, 15, tzinfo=UTC))
_STANDARDS: Final[Mapping[str, dict[str, Any]]] = {
    "swift_mt": {
        "instructions": ["MT541", "MT543"],
        "reads": {"MT548": "MT548", "MT545": "MT545", "MT547": "MT545"},
    },
    "iso20022": {
        "instructions": ["sese.023", "sese.020"],
        "reads": {
            "sese.024.002.12": "sese.024",
            "sese.025.002.11": "sese.025",
            "sese.027.001.09": "sese.027",
        },
    },
}
_MT: Final = re.compile(
    r"\{2:I(?P<moves>\d+).*:36B::SETT//(?P<type>UNIT|FAMT)/(?P<quantity>\d+),\s+:97A::SAFE//(?P<account>\w+)"
    r".*:19A::SETT//(?P<currency>[A-Z]{3})(?P<net>\d+,\d*)",
    re.DOTALL,
)
_ISO: Final = re.compile(
    r"<SctiesMvmntTp>(?P<moves>\w+)<.*<SttlmQty>\s*<Qty>\s*<(?P<type>Unit|FaceAmt)>"
    r"(?P<quantity>\d+)<.*?<SfkpgAcct>\s*<Id>(?P<account>\w+)<"
    r".*<SttlmAmt>\s*<Amt Ccy=\"(?P<currency>\w+)\">(?P<net>[\d.]+)<",
    re.DOTALL,
)


class DemoInstruction(NamedTuple):
    """The key figures of a settlement instruction that a custodian receives for one allocation."""

    client: str
    receives: bool
    account: str
    quantity: int
    net: Decimal
    currency: str
    is_face: bool


def custodian_of(firm: DemoFirm) -> DemoFirm:
    """Return a firm's custodian, which the firm's provider serves through folders."""
    native, bic = "swift_mt" if firm is BROKER else "iso20022", f"{firm.bic[0]}C{firm.bic[2:]}"
    return replace(firm, client=f"{firm.client}-custodian", bic=bic, format=native)


def add_custodians(provider: DemoProvider, firms: Iterable[DemoFirm], *, all_markets: bool = False) -> None:
    """Set up a provider's custodians and SSIs before its first start. all_markets: not only for shares."""
    state = NetworkState(load_network(provider.folder / NETWORK_FILE))
    for firm in (one for one in firms if one.sp == provider.sp):
        provider.write_client(build_custodian_settings(firm, provider))
        _queue(provider, build_ssi_entries(state, firm, all_markets=all_markets))


def build_custodian_settings(firm: DemoFirm, provider: DemoProvider) -> dict[str, Any]:
    """Build the client settings with which a provider serves a firm's custodian."""
    custodian = custodian_of(firm)
    return {
        **build_client_settings(custodian, provider),
        "drop_copy": "agreed",
        **_STANDARDS[custodian.format],
    }


def grant_fund_management(provider: DemoProvider, firms: Iterable[DemoFirm]) -> None:
    """Before a provider's first start, let its asset managers manage their funds, and name these."""
    state = NetworkState(load_network(provider.folder / NETWORK_FILE))
    for firm in (one for one in firms if one.sp == provider.sp and one is not BROKER):
        identity = load_identity(provider.folder.parent / "institutions" / firm.lei, None)
        granted = FundList(grant=sign_grant(identity, state.id, allows=True), signed=0)
        _queue(provider, [build_list_entry(state, granted, state.now.by_lei[firm.lei].delegations)])
        public = FundDirectory(state).search(firm.lei)
        _queue(provider, _approve(state, firm, 2, funds=tuple(map(_name_fund, public))))


def _name_fund(fund: Fund) -> FundChange:
    """Name a fund as its aliases do. Only its manager's private record can hold a name."""
    named = replace(fund, name=" / ".join(one.code for one in fund.aliases))
    return FundChange(fund=named, before=fund, public=fund.aliases)


def _queue(provider: DemoProvider, entries: Iterable[DocumentEntry]) -> None:
    """Queue ledger entries in a provider's store, to be published once it runs."""
    provider.data.mkdir(mode=0o700, exist_ok=True)
    connection = open_store(provider.store)
    try:
        for entry in entries:
            queue_public(connection, entry)
    finally:
        close_store(connection, provider.store)


def submit_ssis(provider: DemoProvider, firms: Iterable[DemoFirm]) -> None:
    """Submit the firms' SSIs through a running provider, and wait until they are on the ledger."""
    network_state = NetworkState(load_network(provider.folder / NETWORK_FILE))
    entries = [
        entry for firm in firms if firm.sp == provider.sp for entry in build_ssi_entries(network_state, firm)
    ]
    submit_entries(provider.settings, entries, PATIENCE_SECONDS)


def build_ssi_entries(
    network_state: NetworkState, firm: DemoFirm, *, all_markets: bool = False
) -> Iterator[DocumentEntry]:
    """Yield the ledger entries in which one user proposes a firm's SSIs and another approves them."""
    accounts: list[tuple[str | None, str]] = [
        (fund.code, _safekeeping(firm, fund.code)) for fund in firm.funds if firm is not BROKER
    ]
    details = tuple(
        StandingDetail(
            account=fund,
            since=SINCE,
            place=DEPOSITORY,
            own=SettlementSide(agent=custodian_of(firm).bic, account=account),
        )
        for fund, account in accounts or [(None, _safekeeping(firm, ""))]
    )
    if all_markets:
        details += tuple(one for usual in details for one in list_market_ssis(firm, usual))
    for number, portion in enumerate(split_details(details), 1):
        yield from _approve(network_state, firm, number, portion)


def _approve(
    network_state: NetworkState,
    firm: DemoFirm,
    number: int,
    details: tuple[StandingDetail, ...] = (),
    funds: tuple[FundChange, ...] | None = None,
) -> Iterator[DocumentEntry]:
    """Yield the proposal and the approval of a firm's change with this number."""
    maker, checker = ("Hanako Tanaka", "Ken Sato") if firm is BROKER else ("Akira Mori", "Naomi Kato")
    proposed = build_ssi_entry(
        network_state,
        firm.lei,
        SsiProposal(
            person=maker.split()[1].lower(), full_name=maker, at=PROPOSED_AT, details=details, funds=funds
        ),
    )
    yield proposed
    about = proposed.document_id.hex()
    answered = SsiDecision(
        person=checker.split()[1].lower(),
        full_name=checker,
        at=APPROVED_AT,
        about=about,
        approves=True,
        number=number,
    )
    yield build_ssi_entry(network_state, firm.lei, answered)


def _safekeeping(firm: DemoFirm, fund: str) -> str:
    return f"70{fund or firm.bic[:4]}"


async def wait_for_ssis(demo: Demo, firms: Iterable[DemoFirm]) -> None:
    """Wait until the running providers have read their firms' SSIs from the ledger."""
    for firm in firms:
        found = partial(
            count_rows, demo.providers[firm.sp], "standing_detail WHERE institution = ?", firm.lei
        )
        await demo.wait_unless_stalled(found, f"the SSIs of {firm.client} are on the ledger")


def list_instruction_files(firm: DemoFirm, provider: DemoProvider) -> list[Path]:
    """List the instruction files delivered to a firm's custodian, sorted by name."""
    return sorted(provider.client_folder(custodian_of(firm).client, "out").iterdir())


def parse_instructions(firm: DemoFirm, files: Iterable[Path]) -> Iterator[DemoInstruction]:
    """Parse the key figures from the instruction files of a firm's custodian."""
    pattern = _MT if firm is BROKER else _ISO
    for file in files:
        found = pattern.search(file.read_text(encoding="utf-8"))
        if found is not None:
            receives = found["moves"] in ("541", "RECE")
            numbers = (int(found["quantity"]), Decimal(found["net"].replace(",", ".")))
            is_face = found["type"] in ("FAMT", "FaceAmt")
            yield DemoInstruction(
                firm.client, receives, found["account"], *numbers, found["currency"], is_face
            )


def count_expected_instructions(blocks: Iterable[ScenarioBlock]) -> Counter[DemoInstruction]:
    """Count the expected settlement instructions: one for each fund and side of every agreed block."""
    due = Counter[DemoInstruction]()
    for block in blocks:
        for share in block.payments():
            for firm in filter(None, (BROKER, BY_CLIENT.get(block.client))):  # a guest has no custodian here
                account = _safekeeping(firm, "" if firm is BROKER else share.fund)
                receives = share.buys is not (firm is BROKER)
                figures = share.quantity, share.net, share.currency, share.is_face
                due[DemoInstruction(firm.client, receives, account, *figures)] += 1
    return due


def check_instructions(due: Counter[DemoInstruction], instructed: Counter[DemoInstruction]) -> Iterator[str]:
    """Describe each settlement instruction that is missing or should not have been sent."""
    for what, some in (("missing", due - instructed), ("unexpected", instructed - due)):
        for one, times in some.items():
            yield f"{what} instruction to the custodian of {one.client}, {times} times: {one}"


def check_stated_values(
    firm: DemoFirm, payments: Iterable[DemoPayment], files: Iterable[Path]
) -> Iterator[str]:
    """Describe each payment whose security and settlement chain are in none of a firm's instructions."""
    texts = [file.read_text(encoding="utf-8") for file in files]
    for payment in payments:
        values = payment.in_broker_mt if firm is BROKER else payment.in_investor_iso
        pattern = re.compile(".*".join(map(re.escape, values)), re.DOTALL)
        if values and not any(map(pattern.search, texts)):
            yield f"the custodian of {firm.client} has no instruction with {', '.join(values)}"
