"""The custodians and SSIs of the demo's firms, and checks of the settlement instructions they receive.

Each firm has one custodian: the broker's reads SWIFT MT, the asset managers' read ISO 20022.
"""

import asyncio
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing
from dataclasses import replace
from datetime import UTC, date, datetime
from decimal import Decimal
from itertools import chain
from pathlib import Path
from typing import Any, Final, NamedTuple

from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.consortium.network.loader import load_network
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.node_folder import NETWORK_FILE, NODE_FILE, write_client
from node.consortium.setup.settings import ClientSettings, load_settings
from node.core.keys.identity import load_identity
from node.core.ledger.entry import DocumentEntry
from node.core.store.file import connect_for_reading
from node.core.store.store import close_store, fetch_all, open_store
from node.operations.governance.act_submission import submit_entries
from node.pipeline.funds.shared_lists import FundList, build_list_entry, sign_grant
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.settlement.ssi import SsiDecision, SsiProposal, build_ssi_entry
from node.trials.demo.instruments import list_market_ssis
from node.trials.demo.market import BROKER, EXTRA_MANAGERS, FIRMS, DemoFirm
from node.trials.demo.provider_setup import build_folder_link
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario import DemoPayment, ScenarioBlock

INSTRUCTING: Final = (*FIRMS, *EXTRA_MANAGERS)
LOOK_SECONDS: Final = 0.1
PATIENCE_SECONDS: Final = 60.0
DEPOSITORY: Final = "JJSDJPJT"
SINCE: Final = date(2025, 1, 6)
PROPOSED_AT: Final = to_microseconds(datetime(2024, 12, 27, 1, 30, tzinfo=UTC))
APPROVED_AT: Final = to_microseconds(datetime(2024, 12, 27, 2, 15, tzinfo=UTC))
_STANDARDS: Final[Mapping[bool, dict[str, Any]]] = {
    True: {
        "format": "swift_mt",
        "mappings": "mt",
        "instructions": ["MT541", "MT543"],
        "reads": {"MT548": "MT548", "MT545": "MT545", "MT547": "MT545"},
    },
    False: {
        "format": "iso20022",
        "mappings": "iso20022",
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


def custodian_name(firm: DemoFirm) -> str:
    """Return the client name under which the provider serves a firm's custodian."""
    return f"{firm.client}-custodian"


def add_custodians(
    providers: Iterable[DemoProvider], firms: Iterable[DemoFirm], *, all_markets: bool = False
) -> None:
    """Set up the firms' custodians and SSIs before the first start. all_markets: not only for shares."""
    by_sp = {provider.sp: provider for provider in providers}
    for firm in firms:
        write_custodian(by_sp[firm.sp], firm)
    for provider in by_sp.values():
        _queue_ssis(provider, [firm for firm in firms if firm.sp == provider.sp], all_markets=all_markets)


def write_custodian(provider: DemoProvider, firm: DemoFirm) -> None:
    """Write the client settings file with which a provider serves a firm's custodian."""
    own = replace(firm, client=custodian_name(firm))
    link = build_folder_link(own, provider, "fin" if firm is BROKER else "xml")
    settings = {
        "name": own.client,
        "institution": firm.lei,
        "drop_copy": "agreed",
        **_STANDARDS[firm is BROKER],
        "link": {"kind": link.kind, **link.model_dump(mode="json", exclude_unset=True)},
    }
    write_client(provider.folder / "clients", ClientSettings.model_validate(settings))


def _queue_ssis(provider: DemoProvider, firms: Iterable[DemoFirm], *, all_markets: bool) -> None:
    """Queue the firms' SSIs in a provider's store, to be published once it runs."""
    register = NetworkState(load_network(provider.folder / NETWORK_FILE))
    provider.data.mkdir(mode=0o700, exist_ok=True)
    connection = open_store(provider.store)
    try:
        for entry in chain.from_iterable(
            _ssi_entries(register, firm, all_markets=all_markets) for firm in firms
        ):
            queue_public(connection, entry)
    finally:
        close_store(connection, provider.store)


def grant_fund_management(providers: Iterable[DemoProvider], firms: Iterable[DemoFirm]) -> None:
    """Let the asset managers' staff manage their funds. Call it before the first start."""
    by_sp = {provider.sp: provider for provider in providers}
    for firm in (one for one in firms if one is not BROKER):
        provider = by_sp[firm.sp]
        state = NetworkState(load_network(provider.folder / NETWORK_FILE))
        identity = load_identity(provider.folder.parent / "institutions" / firm.lei, None)
        granted = FundList(grant=sign_grant(identity, state.id, allows=True), signed=0)
        connection = open_store(provider.store)
        try:
            queue_public(connection, build_list_entry(state, granted, state.now.by_lei[firm.lei].delegations))
        finally:
            close_store(connection, provider.store)


def submit_ssis(provider: DemoProvider, firms: Iterable[DemoFirm]) -> None:
    """Submit the firms' SSIs through a running provider, and wait until they are on the ledger."""
    register = NetworkState(load_network(provider.folder / NETWORK_FILE))
    entries = [entry for firm in firms if firm.sp == provider.sp for entry in _ssi_entries(register, firm)]
    submit_entries(load_settings(provider.folder / NODE_FILE), entries, PATIENCE_SECONDS)


def _ssi_entries(
    register: NetworkState, firm: DemoFirm, *, all_markets: bool = False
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
            own=SettlementSide(agent=custodian_bic(firm), account=account),
        )
        for fund, account in accounts or [(None, _safekeeping(firm, ""))]
    )
    if all_markets:
        details += tuple(one for usual in details for one in list_market_ssis(firm, usual))
    maker, checker = ("Hanako Tanaka", "Ken Sato") if firm is BROKER else ("Akira Mori", "Naomi Kato")
    proposed = build_ssi_entry(
        register,
        firm.lei,
        SsiProposal(person=maker.split()[1].lower(), full_name=maker, at=PROPOSED_AT, details=details),
    )
    yield proposed
    about = proposed.document_id.hex()
    answered = SsiDecision(
        person=checker.split()[1].lower(),
        full_name=checker,
        at=APPROVED_AT,
        about=about,
        approves=True,
        number=1,
    )
    yield build_ssi_entry(register, firm.lei, answered)


def custodian_bic(firm: DemoFirm) -> str:
    """Return the BIC of a firm's custodian."""
    return f"{firm.bic[0]}C{firm.bic[2:]}"


def _safekeeping(firm: DemoFirm, fund: str) -> str:
    return f"70{fund or firm.bic[:4]}"


async def wait_for_ssis(providers: Iterable[DemoProvider], firms: Iterable[DemoFirm]) -> None:
    """Wait until the running providers have read their firms' SSIs from the ledger."""
    missing = list(providers)
    while missing := [provider for provider in missing if not _has_books(provider, firms)]:
        for provider in missing:
            provider.check()
        await asyncio.sleep(LOOK_SECONDS)


def _has_books(provider: DemoProvider, firms: Iterable[DemoFirm]) -> bool:
    with closing(connect_for_reading(provider.store)) as connection:
        known = {lei for (lei,) in fetch_all(connection, "SELECT DISTINCT institution FROM standing_detail")}
    return {firm.lei for firm in firms if firm.sp == provider.sp} <= known


def list_instruction_files(firm: DemoFirm, provider: DemoProvider) -> list[Path]:
    """List the instruction files delivered to a firm's custodian, sorted by name."""
    return sorted(provider.client_folder(custodian_name(firm), "out").iterdir())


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


def count_expected_instructions(
    blocks: Iterable[ScenarioBlock], firms: Iterable[DemoFirm]
) -> Counter[DemoInstruction]:
    """Count the expected settlement instructions: one for each fund and side of every agreed block."""
    by_client = {firm.client: firm for firm in firms}
    due = Counter[DemoInstruction]()
    for block in blocks:
        for share in block.payments():
            for firm in (BROKER, by_client[block.client]):
                account = _safekeeping(firm, "" if firm is BROKER else share.fund)
                receives = share.buys is not (firm is BROKER)
                figures = share.quantity, share.net, share.currency, share.is_face
                due[DemoInstruction(firm.client, receives, account, *figures)] += 1
    return due


def check_instructions(due: Counter[DemoInstruction], told: Counter[DemoInstruction]) -> Iterator[str]:
    """Describe each settlement instruction that is missing or should not have been sent."""
    for what, some in (("was not told", due - told), ("was told, and is not agreed,", told - due)):
        for one, times in some.items():
            yield f"the custodian of {one.client} {what} {times} times: {one}"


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
