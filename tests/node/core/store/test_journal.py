"""The rule about a firm's own messages, clause by clause: the real matching fills a store's journal."""

from contextlib import closing
from datetime import date

import pytest
from scenes.trading.amended_trades import answer, cancel, figures
from scenes.trading.journal_cases import (
    AGREED,
    EVEN,
    HALF,
    HELD,
    LATER,
    REPRICED,
    SOUND,
    TENFOLD,
    accept_block,
    account,
    affirm,
    affirmed,
    allocate,
    singly,
)
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.contracts import NEWEST
from canonical.encoding import canonical_bytes
from canonical.journal.acceptance import Acceptance, mark_acceptance
from canonical.journal.conflicts import find_conflicts
from canonical.result import Result
from canonical.rules import Rules
from node.core.store import decrypted_table, journal_table, outcome_table
from node.core.store.agreed_encoding import encode_agreed
from node.core.store.file import open_store
from node.core.store.journal_rows import build_rows, fill_journal


@pytest.fixture(scope="module")
def connection(tmp_path_factory):
    with closing(open_store(tmp_path_factory.mktemp("journal") / "store")) as found:
        yield found


@pytest.fixture
def store(connection):
    connection.execute("BEGIN")
    yield connection
    connection.execute("ROLLBACK")


def enter(store, replica, step):
    sides = (BROKER, INVESTOR) if step.party == "broker" else (INVESTOR, BROKER)
    messages = (
        mark_acceptance(message(one), Acceptance(one.get("how", "undeclared"))) for one in step.messages
    )
    outcomes = replica.apply(sent := submission(sides[0], *messages))
    assert outcomes[0].kind == "receipt", outcomes[0].problems
    position, text = outcomes[0].position, canonical_bytes(sent).decode()
    decrypted_table.insert(
        store, decrypted_table.DecryptedRow(position, sides[0], sent.source, None, text, "", b"")
    )
    journal_table.insert(store, build_rows(store, sent, outcomes, {}, date.min))
    names = [(one.reference, position, sides[0], one.kind.value, sides[1], None) for one in sent.messages]
    decrypted_table.insert_references(store, names)
    for one in outcomes:
        record = encode_agreed(one.agreed) if isinstance(one, Result) and one.agreed else ""
        outcome_table.insert(store, one, canonical_bytes(one), record)


def play(store, steps, rules=None, agreed_account=None, contract=NEWEST):
    """Return cause and effect of the gravest conflict, if any. No summary may hide it from a reader."""
    replica, found = Replica(contract=contract, rules=Rules.model_validate(rules or {})), []
    for step in steps:
        enter(store, replica, step)
    assert store.execute("SELECT 1 FROM outcome WHERE status = 'MAGR'").fetchall()
    rows = store.execute("SELECT * FROM journal").fetchall()
    for deal in {row[0] for row in rows}:
        entries, summary = journal_table.list_entries(store, deal), journal_table.read_summary(store, deal)
        revised = {one.trade: entry.position for entry in entries for one in entry.events if one.revision}
        conflicts = find_conflicts(entries, replica.rules, lambda *_: agreed_account)
        assert all(summary.watchers and revised[one.trade] <= summary.doubted for one in conflicts)
        found += conflicts
    # An upgrade builds the same rows.
    store.execute("DELETE FROM journal")
    fill_journal(store)
    assert store.execute("SELECT * FROM journal").fetchall() == rows
    return next(((one.cause.value, one.effect.name) for one in found), None)


@pytest.mark.parametrize("name", SOUND)
def test_sound_business_has_no_conflict(store, name):
    assert play(store, SOUND[name]) is None


@pytest.mark.parametrize(("cause", "name"), [(cause, name) for cause in HELD for name in HELD[cause]])
def test_a_contradicted_trade_is_held(store, cause, name):
    assert play(store, HELD[cause][name]) == (cause, "HOLD")


@pytest.mark.parametrize(
    ("contract", "refusal", "cause"),
    [("matching/8", [answer("broker", "XJ", agreed=False)], "other_figures"), (NEWEST, [], "cancelled")],
)
def test_cancelling_an_allocation_releases_no_affirmed_trade_with_other_lines(
    store, contract, refusal, cause
):
    """From matching/9 on, the allocation is no part of that trade, so its cancellation needs no consent."""
    steps = [allocate(), *affirmed(funds=EVEN), cancel("manager", "J"), *refusal]
    assert play(store, steps, contract=contract) == (cause, "HOLD")


@pytest.mark.parametrize(
    "other",
    [
        {"funds": EVEN},
        {"price": "1100"},
        {"settlement_date": LATER},
        {"trade_date": "2026-11-19"},
        {"funds": HALF, "quantity": "500"},
    ],
    ids=str,
)
@pytest.mark.parametrize(
    ("how", "effect"), [("automatic", "HOLD"), ("undeclared", "SHOW"), ("deliberate", "ANSWER")]
)
def test_the_link_decides_whether_an_affirmation_accepts_other_figures(store, other, how, effect):
    assert play(store, [allocate(), *affirmed(how=how, **other)]) == ("other_figures", effect)


@pytest.mark.parametrize("accept", [affirm, accept_block])
def test_a_link_without_the_setting_only_has_a_raised_fund_shown(store, accept):
    assert play(store, [*AGREED, TENFOLD, accept("S2", "undeclared")]) == ("raised", "SHOW")


def test_a_deliberate_acceptance_outlasts_an_amendment(store):
    assert play(store, [allocate(funds=EVEN), *affirmed(how="deliberate"), *REPRICED])[1] == "ANSWER"


@pytest.mark.parametrize("later", [[], REPRICED], ids=["at once", "after another amendment"])
def test_a_refused_cancellation_is_only_shown(store, later):
    steps = [*AGREED, cancel("manager", "J"), answer("broker", "XJ", agreed=False), *later]
    assert play(store, steps) == ("refused", "SHOW")


@pytest.mark.parametrize(
    ("agreed", "found"), [("7002", None), (None, None), ("7001", ("other_account", "HOLD"))]
)
def test_a_dropped_allocations_account_is_compared(store, agreed, found):
    assert play(store, [*affirmed(), figures("J", account(7002))], agreed_account=agreed) == found


@pytest.mark.parametrize(("commission", "found"), [(607, None), (608, ("other_amount", "HOLD"))])
def test_a_signed_tolerance_widens_the_bound_for_amounts(store, commission, found):
    rules = {"compare": {"fund": {"net": {"code": "MNMX", "below": 5, "above": 5}}}}
    assert (
        play(store, [*affirmed(), figures("J", [f"A 600 commission={commission}", "B 400"])], rules) == found
    )


@pytest.mark.parametrize(("price", "found"), [("1005", None), ("1006", ("other_figures", "HOLD"))])
def test_a_signed_tolerance_covers_an_allocated_price(store, price, found):
    rules = {"compare": {"block": {"price": {"code": "MNMX", "below": 5, "above": 5}}}}
    assert play(store, [allocate(price=price), *affirmed()], rules) == found


@pytest.mark.parametrize("steps", [AGREED, affirmed(), [allocate(), *singly()]])
def test_an_ordinary_deal_is_never_replayed(store, steps):
    play(store, steps)
    assert journal_table.list_watched(store, INVESTOR) == []
