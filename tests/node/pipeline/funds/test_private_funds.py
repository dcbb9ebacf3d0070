"""Private funds reach exactly the entitled nodes, and their number does not slow a lookup or a change."""

import shutil
from contextlib import closing
from itertools import count
from pathlib import Path

import pytest
from scenes.ledger.governance_acts import delegate, signed
from scenes.ledger.managed_funds import change_fund, publish, sign_grant, submit_grant
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, keys_of, network
from scenes.nodes.scene import in_folder, running
from scenes.stores.plain_store import open_sqlite
from scenes.trading.trades import message

from canonical.encoding import canonical_bytes
from canonical.identifiers import FundAccount
from canonical.settlement.standing_details import StandingDetail
from node.consortium.encryption.document import DocumentKind, new_document
from node.consortium.network.act import encode_act
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.cards import SetupError
from node.core.ledger.entry import ActEntry
from node.core.store import store
from node.operations.recovery.restore import restore_store
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import Fund, FundChange
from node.pipeline.funds.table import StoredFundRows, refresh_rows
from node.pipeline.ssis.ssi import SsiDecision, SsiProposal, apply_ssi_document, find_ssis
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.workflow.action_handlers.dispatcher import ActionDispatcher

NAMES = "SELECT code, record ->> '$.fund.name' FROM fund ORDER BY code"


@pytest.fixture
def connection():
    with closing(open_sqlite(":memory:")) as opened:
        opened.executescript(Path(store.__file__).with_name("schema.sql").read_text(encoding="utf-8"))
        yield opened


def open_directory(connection) -> FundDirectory:
    state = NetworkState(network())
    state.fund_rows = StoredFundRows(connection)
    return FundDirectory(state)


def write_change(number: int, code: str, *, firm=INVESTOR, public=None, **fields) -> list:
    """The proposal of a fund with an SSI, and its approval."""

    def seal(step):
        return new_document(b"n", firm, firm, DocumentKind.STANDING_DETAILS, canonical_bytes(step))

    fund = FundChange(fund=Fund(investor=INVESTOR, account={"code": code}, **fields), public=public)
    ssi = StandingDetail(account=code, since="2020-01-01", own={"account": f"S{number}"})
    proposal = seal(SsiProposal(person="a", full_name="A", at=0, details=(ssi,), funds=(fund,)))
    approval = SsiDecision(
        person="b", full_name="B", at=0, about=proposal.id.hex(), approves=True, number=number
    )
    return [proposal, seal(approval)]


def apply(connection, documents) -> None:
    for position, document in enumerate(documents):
        apply_ssi_document(connection, position, document)


@pytest.mark.parametrize("order", [(0, 1, 2, 3), (2, 3, 0, 1), (3, 1, 2, 0)])
def test_the_latest_approval_counts_in_any_order(connection, order):
    documents = [
        *write_change(1, "N1", aliases=[{"code": "OLD"}]),
        *write_change(2, "N1", name="Asia Growth"),
    ]
    apply(connection, (documents[one] for one in order))
    directory = open_directory(connection)
    assert directory.find_by_name(INVESTOR, " ASIA  growth").account.code == "N1"
    assert directory.find(INVESTOR, FundAccount(code="OLD")) is None
    assert [one.own.account for one in find_ssis(connection, INVESTOR, "N1")] == ["S2"]


def test_each_firm_at_one_provider_sees_its_own_part(connection):
    apply(connection, write_change(1, "N1", custodian="bank"))
    apply(connection, write_change(1, "N1", firm=BROKER, aliases=[{"code": "B7"}]))
    directory, alias = open_directory(connection), FundAccount(code="B7")
    assert directory.find(INVESTOR, alias, BROKER).custodian is None
    assert directory.find(INVESTOR, alias) is None
    assert directory.search(INVESTOR, "N1", RIVAL) == []
    apply(connection, write_change(2, "B7"))
    assert directory.find(INVESTOR, alias, BROKER) is None, "it could mean either fund"


def test_a_unique_code_resolves_under_an_issuer_until_the_firm_has_its_codes(connection):
    state = NetworkState(network())
    directory, positions = FundDirectory(state), count()

    def register(code: str, alias: dict[str, str], firm: str = INVESTOR) -> None:
        for document in write_change(1, code, firm=firm, aliases=[alias]):
            apply_ssi_document(connection, next(positions), document)
        refresh_rows(connection, state.fund_rows)

    def find(code: str, viewer: str = BROKER) -> str | None:
        fund = directory.find(INVESTOR, FundAccount(code=code, scheme="omgeo"), viewer)
        return fund and fund.account.code

    register("F2", {"code": "B7"}, BROKER)
    register("F1", {"code": "R7", "scheme": "omgeo"}, RIVAL)
    assert [find("F1"), find("B7"), find("R7"), find("B7", RIVAL)] == ["F1", "F2", None, None]
    register("N1", {"code": "B7", "scheme": "dtcc"})
    assert find("B7") is None, "it could mean either fund"
    register("N2", {"code": "G2", "scheme": "omgeo"})
    assert [find("G2"), find("F1")] == ["N2", None]


def test_later_statements_of_the_identity_key_still_count(connection):
    aliases = [{"code": "GONE"}, {"code": "OWN"}]
    apply(
        connection,
        [*write_change(1, "F1", aliases=aliases, public=aliases[:1]), *write_change(2, "F0", public=())],
    )
    found = {
        one.account.code: [alias.code for alias in one.aliases]
        for one in open_directory(connection).search(INVESTOR)
    }
    assert found == {"F1": ["OWN", "00000001"], "F2": []}


def test_a_change_and_a_lookup_take_the_same_steps_with_more_funds(connection):
    def count_steps(number: int) -> int:
        steps = []
        connection.set_progress_handler(lambda: steps.append(1), 1)
        apply(connection, write_change(number, f"N{number}"))
        assert open_directory(connection).find(INVESTOR, FundAccount(code=f"n{number}"))
        return len(steps)

    counts = [count_steps(number) for number in range(1, 150)]
    assert counts[-1] < 1.1 * counts[10]


async def test_funds_reach_counterparties_a_later_provider_and_an_empty_store(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger())
    scene.sp3.keys = keys_of("sp3", (BROKER,))
    scene.sp2.desk = ActionDispatcher(scene.sp2.settings, scene.sp2.network)
    async with running(scene):
        with pytest.raises(SetupError, match="not signed"):
            await submit_grant(scene, sign_grant(scene.sp2, by=RIVAL))
        assert await change_fund(scene, "N1", is_new=True) == "changed"
        await submit_grant(scene)
        assert await change_fund(scene, "N1", is_new=True, name="Asia Growth") == "done"
        assert scene.sp1.rows(NAMES) == [("N1", "Asia Growth")]
        assert b"Asia Growth" not in scene.sp3.bytes_on_disk()

        await publish(scene, ActEntry(encode_act(signed(delegate(BROKER, "sp3", 1)))))
        assert scene.sp3.rows(NAMES) == [("N1", "Asia Growth")]

        await scene.sp2.stop()
        shutil.rmtree(scene.sp2.folder)
        restore_store(scene.sp2.folder)
        await scene.sp2.start()
        await scene.settled()
        assert await change_fund(scene, "N1", name="Renamed") == "done"
        assert [one.rows(NAMES) for one in scene.nodes.values()] == [[("N1", "Renamed")]] * 3

        await submit_grant(scene, sign_grant(scene.sp2, 2, allows=False))
        assert await change_fund(scene, "N2", is_new=True) == "changed"
        with pytest.raises(SetupError, match="later statement"):
            await submit_grant(scene)


def test_a_code_under_an_issuer_that_the_firm_uses_is_rejected_with_the_cause():
    """JASDEC knows F1 by a number. F2 has no code there, and is no number that another fund could have."""
    _, [problem] = MasterDataIndex(network()).resolve(
        message(
            {"broker": BROKER, "investor": INVESTOR, "instruction": "J", "funds": ["F1 20000", "F2 10000"]}
        ),
        None,
        INVESTOR,
    )
    assert problem.text == "F1 is a fund, but not under this code scheme: correct or omit the scheme"
