"""List a sample's unknown counterparties and their funds as the rows of a guest import."""

from collections.abc import Iterator, Sequence
from datetime import date
from typing import Final

from adapters.mapping.base.paths import Tree
from canonical.identifiers import FundAccount, Party
from canonical.message import Role
from canonical.problems import Problem
from node.consortium.network.guest import format_codes, format_stated_party
from node.consortium.setup.settings import ClientSettings
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.sample_codes import read_statements
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.table_client import TableClient
from node.pipeline.funds.records import fold_code, format_code
from node.pipeline.inbound.unknown_codes.inspection import list_accounts
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.tables.columns.column_guess import COUNTERPARTY
from node.pipeline.tables.columns.meanings import ACCOUNT, TRADE_DATE
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.terms.code_lookup import try_validate
from node.pipeline.terms.counterparty_codes import FIRMS
from node.pipeline.terms.security_lookup import get_trade_date

GUEST_COLUMNS: Final = (
    "name",
    "codes",
    "lei",
    "bic",
    "addresses",
    "fund",
    "since",
    "place",
    "agent",
    "safekeeping",
)

_Row = dict[str, str]
_Stated = tuple[Party | None, Sequence[FundAccount], date | None]


def list_guest_rows(plan: PlannedNode, settings: ClientSettings) -> list[_Row]:
    """Return a row for each unknown fund of a new or known guest, and for each new guest without funds.

    SSIs stay empty even if the sample states them: the sponsor has to confirm them with the guest. They
    begin on the sample's first trade date, so that they cover its trades.
    """
    sponsor, found = plan.firm.lei, list[tuple[_Row, list[FundAccount]]]()
    with plan.run([]) as run:
        index = run.parser.directory.for_firm(sponsor)
        stated = list_stated_parties(plan, run, settings)
        for party, accounts, _ in stated:
            funds = accounts if plan.firm.role is Role.BROKER else ()
            firm = index.institution(party) if party else None
            if party and firm is None:
                _merge(found, format_stated_party(party, sponsor), funds)
            elif firm and (guest := index.state.guests.get(firm.lei)):
                known = {"name": guest.name, "lei": guest.lei or "", "bic": guest.bic or ""}
                if funds := [one for one in funds if not index.fund(guest.id, one, sponsor)]:
                    _merge(found, known | {"codes": format_codes(guest.codes, sponsor)}, funds)
    since = min([plan.today, *(day for *_, day in stated if day)]).isoformat()
    return [
        row | {"fund": code, "since": since}
        for row, funds in found
        for code in dict.fromkeys(map(format_code, funds)) or [""]
    ]


def list_stated_parties(plan: PlannedNode, run: DryRun, settings: ClientSettings) -> list[_Stated]:
    """List the counterparty, funds and trade date of each message in a draft's sample."""
    client = build_client(settings, run.parser.directory.network, plan.settings.provider_bic)
    return [one for raw in read_statements(plan, settings) for one in _read(run.parser, client, raw)]


def _read(parser: MessageParser, client: Client, raw: bytes) -> Iterator[_Stated]:
    if isinstance(client, TableClient):
        if isinstance(file := client.open_file(raw, parser.directory.state), LinkFile):
            yield from _read_table(file)
        return
    other = Role.INVESTOR if client.institution.role is Role.BROKER else Role.BROKER
    found, guests = list[_Stated](), parser.directory.for_firm(client.institution.lei).guest_codes

    def collect(document: Tree) -> Sequence[Problem]:
        party: Tree = document.get(other.value, {})
        for code in document.get(FIRMS, ()):
            party = _classify(code) | party
        day = get_trade_date(document.get("terms", {}))
        found.append((try_validate(Party, party), list_accounts([document]), day))
        return ()

    for decoded in client.decode(raw):
        if name := client.mapping_name(decoded.message):
            client.read(name, (decoded,), client.given(None, "sample"), collect, guests=guests)
    yield from found


def _read_table(file: LinkFile) -> Iterator[_Stated]:
    known, (party_at, fund_at) = file.layout.known, map(file.layout.column, (COUNTERPARTY, ACCOUNT))
    for draft in file.drafts:
        for cells in (row.source.cells for row in draft.sources):
            text = draft.terms.get(COUNTERPARTY) or ("" if party_at is None else cells[party_at].text.strip())
            party = _classify(known.party(text) or text) or {"local": {"code": text, "issuer": known.own.lei}}
            fund = (
                None if fund_at is None else try_validate(FundAccount, {"code": cells[fund_at].text.strip()})
            )
            yield try_validate(Party, party), [fund] if fund else [], draft.terms.get(TRADE_DATE)


def _classify(code: str) -> Tree:
    return {name: code for name in ("lei", "bic") if try_validate(Party, {name: code})}


def _merge(found: list[tuple[_Row, list[FundAccount]]], stated: _Row, funds: Sequence[FundAccount]) -> None:
    """Add funds to the firm that shares an identifier and contradicts none, or else to a new one."""
    stated = {name: text for name, text in stated.items() if text}
    for row, known in found:
        shared = row.keys() & stated.keys()
        if shared and all(fold_code(row[name]) == fold_code(stated[name]) for name in shared):
            row.update(stated)
            known.extend(funds)
            return
    found.append((stated, list(funds)))
