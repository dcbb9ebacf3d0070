"""A large block that comes fund by fund gets the results of matching/9, which compares it whole each time."""

from random import Random

import pytest
from scenes.trading.order_desks import Desks, nets
from scenes.trading.trades import BROKER, INVESTOR

from canonical.contracts import FORGET, NEWEST
from canonical.contracts.facade import Half, Trade, read_whole

FUNDS = {f"F{number}": 100 + number for number in range(20)}
CALCULATED = {"currency": "USD", "commission": {"tariffs": [{"bands": [{"per_share": "0.01"}]}]}}
RULES = (
    {},
    {"agreeing": {"own_figures_first": False}},
    {"agreeing": {"own_figures_first": False}},
    {"agreeing": {"own_figures_first": False, "trust_bank_affirms": True}},
    CALCULATED | {"agreeing": {"own_figures_first": False, "auto_affirm": True}},
)


def list_steps(seed):
    """Draw a conversation. Each step takes the desks. Some funds are wrong, rejected or cancelled."""
    chance, steps = Random(seed), []
    has_amounts, orders, cites = seed % 5 == 0 or chance.random() < 0.3, *chance.choice(CITATIONS)
    steps.append(lambda desks: desks.allocate(FUNDS, amounts=has_amounts))
    if chance.random() < 0.3:
        steps.append(lambda desks: desks.fill(quantity=sum(FUNDS.values())))
    if chance.random() < 0.3:
        steps.append(lambda desks: desks.accept())
    threads = [list_fund_steps(chance, one, orders, cites) for one in FUNDS]
    is_in_turn = chance.random() < 0.5
    while threads := [one for one in threads if one]:
        longest = [one for one in threads if len(one) > 1] or threads
        steps.append(chance.choice(longest if is_in_turn else threads).pop(0))
    return steps


CITATIONS = (("", "J"), ("a", "J"), ("a", ""), ("", ""))


def list_fund_steps(chance, fund, orders, cites):
    def confirm(name, quantity=FUNDS[fund], **words):
        return lambda desks: desks.confirm({fund: quantity}, "10", orders, cites, name, **words)

    def send(sender, kind, reference, **words):
        return lambda desks: desks.send(sender, kind, reference + fund, **words)

    detours = (
        [confirm("W", 99), confirm("K", replaces=f"W{fund}")],
        [confirm("W"), send(BROKER, "cancellation", "X", cancels=f"W{fund}"), confirm("K")],
        [confirm("K"), send(INVESTOR, "affirmation", "N", answers=f"K{fund}", affirmed=False, remarks="why")],
        [confirm("K"), send(INVESTOR, "affirmation", "V", answers=f"K{fund}", affirmed=True)],
    )
    steps = chance.choice(detours) if chance.random() < 0.1 else [confirm("K")]
    return [*steps, lambda desks: desks.affirm(f"K{fund}")]


def read_trades(desks):
    """Return each side's messages and each report, as readers get them."""
    whole = {key: read_whole(desks.replica.view, key) for key in desks.replica.state}
    sides = (one for one in whole.values() if isinstance(one, Half))
    return (
        {one.id: (one.statements, set(one.words), set(one.mentions), one.other, one.agreed) for one in sides},
        {key: one for key, one in whole.items() if isinstance(one, Trade)},
    )


@pytest.mark.parametrize("seed", range(10))
def test_each_message_has_the_results_of_a_whole_comparison(seed):
    both = [Desks(version, **RULES[seed % 5]) for version in ("matching/9", NEWEST)]
    for desks in both:
        desks.replica.stored, desks.held = False, {}
    for number, step in enumerate(list_steps(seed)):
        for desks in both:
            desks.results.clear()
            step(desks)
        earlier, newest = both
        assert (newest.results, newest.rejections) == (earlier.results, earlier.rejections), number
        assert read_trades(newest) == read_trades(earlier), number


def confirm_most(contract=NEWEST, funds=FUNDS):
    desks = Desks(contract)
    desks.allocate(funds)
    desks.confirm(dict(list(funds.items())[:-2]))
    return desks


def test_a_confirmation_reads_and_stores_as_many_records_in_a_larger_block():
    def measure(count):
        desks = confirm_most(funds={f"F{number:02}": 100 for number in range(count)})
        before, read, view = dict(desks.replica.state), set(), desks.replica.view
        desks.replica.view = lambda key: read.add(key) or view(key)
        assert desks.confirm({f"F{count - 2}": 100}) == "PEND"
        assert (desks.results[-1].funds_matched, desks.results[-1].funds_total) == (count - 1, count)
        return len(read), sorted(one[0] for key, one in desks.replica.state.items() if before.get(key) != one)

    small, large = measure(16), measure(32)
    assert small == large
    assert not {"Half", "Trade"} & set(large[1])


@pytest.mark.parametrize("versions", [("matching/9", NEWEST), (NEWEST, "matching/9")])
def test_a_large_block_that_is_open_during_a_vote_is_agreed(versions):
    desks = confirm_most(versions[0])
    desks.replica.contract = versions[1]
    assert desks.confirm(dict(list(FUNDS.items())[-2:])) == "MAGR"
    assert desks.agreed == nets(FUNDS, "10")
    assert not [key for key in desks.replica.state if "/funds" in key]


@pytest.mark.parametrize("version", ["matching/9", NEWEST])
def test_a_destroyed_block_leaves_no_record_of_a_fund(version):
    replica = confirm_most().replica
    sides = tuple(key.removeprefix("half/") for key, (kind, _) in replica.state.items() if kind == "Half")
    changes = FORGET[version](replica.view, sides)
    assert [key for key in replica.state if changes.get(key, "kept") is not None] == []
