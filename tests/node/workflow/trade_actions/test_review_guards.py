"""The changes and the amount that a user sees before an action, with a row for each clause."""

from decimal import Decimal

from scenes.tooling.named_rows import table
from scenes.trading.trades import Replica, submission
from small_trade import (
    AGREED,
    AMENDMENT,
    BREAK,
    DEARER,
    F2,
    FUNDS,
    SINGLES,
    agree,
    allocation,
    at_broker,
    at_manager,
    build,
    cancel,
    figures,
    find_sender,
    notice,
    report,
    single,
)

from canonical.settlement.agreed import add_settlement_details
from canonical.trade import Side
from node.consortium.setup.page_settings import Act
from node.workflow.trade_actions.bulk import total_by_currency
from node.workflow.trade_actions.offers import TradeAction, build_actions
from node.workflow.trade_actions.preview import TradeAmount, list_amounts, list_changes

RECORD = agree(*AGREED)
TAXED = "F1 200 tax=3, F2 100"
TAXED_RECORD = agree(report(TAXED), figures(TAXED))
MORE_TAX = {"F1 consumption_tax 2>3", "F1 net 20022>20023"}
NO_F2 = {
    "F2 quantity 100>",
    "F2 price 100>",
    "F2 currency JPY>",
    "F2 gross 10000>",
    "F2 commission 10>",
    "F2 consumption_tax 1>",
    "F2 net 10011>",
}
OWN_BLOCKS = (
    single("F1 200", "B2", block=True, quantity="200"),
    single("F2 100", "B3", block=True, quantity="100"),
)


def describe(state, offer) -> set[str]:
    return {
        f"{account or 'block'} {field} {old}>{new}" for account, field, old, new in list_changes(state, offer)
    }


def amend(funds: str = FUNDS, **words):
    return report(funds, "B9", replaces="B1", **words)


@table(
    "state, expected",
    {
        "an affirmation": (at_manager(report(TAXED), figures()), MORE_TAX),
        "a replacement": (at_broker(report(), figures(TAXED)), MORE_TAX),
        "beside an agreed fund": (at_manager(report(TAXED), figures(), matched={F2}), MORE_TAX),
        "own details stay": (
            at_manager(
                report("F1 200 tax=3 investor_account=B, F2 100"),
                figures("F1 200 investor_account=A, F2 100"),
            ),
            MORE_TAX,
        ),
        "no own figures": (at_manager(report()), set()),
        "a consent": (at_manager(*AGREED, agreed=RECORD, asked=amend(TAXED)), MORE_TAX),
        "without a record": (at_manager(*AGREED, asked=amend(TAXED)), MORE_TAX),
        "the record counts": (at_manager(report(DEARER), agreed=RECORD, asked=amend(TAXED)), MORE_TAX),
        "its date too": (
            at_manager(
                report(settlement_date="2026-11-26"), agreed=RECORD, asked=amend(settlement_date="2026-11-26")
            ),
            {"block settlement_date 2026-11-25>2026-11-26"},
        ),
        "an unstated gross amount": (
            at_manager(*AGREED, agreed=RECORD, asked=amend("F1 200 gross=none, F2 100")),
            set(),
        ),
        "another gross amount": (
            at_manager(notice(), agreed=RECORD, asked=amend("F1 200 gross=20001, F2 100")),
            {"F1 gross 20000>20001", "F1 net 20022>20023"},
        ),
        "interest of nothing": (
            at_manager(*AGREED, agreed=RECORD, asked=amend("F1 200 accrued=0, F2 100")),
            set(),
        ),
        "an account": (
            at_manager(
                report("F1 200 broker_account=A, F2 100"),
                agreed=RECORD,
                asked=amend("F1 200 broker_account=B, F2 100"),
            ),
            {"F1 broker_account A>B"},
        ),
        "a cancelled fund": (at_manager(*AGREED, agreed=RECORD, asked=cancel("B1", account="F2")), NO_F2),
        "a cancelled message": (at_manager(*SINGLES, agreed=RECORD, asked=cancel("B3")), NO_F2),
        "the others fill the block": (
            at_manager(notice(), agreed=RECORD, asked=amend("F1 200", quantity="200")),
            {"block quantity 300>200", *NO_F2},
        ),
        "a request for one fund": (
            at_manager(notice(), agreed=RECORD, asked=single("F1 200 tax=3", "B9")),
            MORE_TAX,
        ),
        "a block for each fund": (
            at_manager(
                *OWN_BLOCKS,
                agreed=RECORD,
                asked=single("F1 200 tax=3", "B9", block=True, quantity="200", replaces="B2"),
            ),
            MORE_TAX,
        ),
        "the same block twice": (
            at_manager(notice(), notice("B2"), agreed=RECORD, asked=single("F1 200 tax=3", "B9")),
            MORE_TAX,
        ),
        "an allocation has no amounts": (
            at_broker(allocation(), agreed=RECORD, asked=allocation("F1 100, F2 200", "M2", replaces="M1")),
            {"F1 quantity 200>100", "F2 quantity 100>200"},
        ),
        "an adoption": (
            at_manager(
                *AGREED,
                agreed=RECORD,
                adopted=TAXED_RECORD,
                asked=build("calculation_request", "B2", about="B1", adopts=True),
            ),
            MORE_TAX,
        ),
    },
)
def test_the_changes_of_an_acceptance_or_consent(state, expected):
    assert describe(state, build_actions(state)[0]) == expected


def test_an_acceptance_shows_that_a_funds_second_part_goes():
    state = at_manager(report("F1 300"), figures("F1 150 price=99, F1 150 price=101"))
    assert {"F1 quantity 150>300", "F1 quantity 150>"} <= describe(state, build_actions(state)[0])


@table(
    "state, sent, expected",
    {
        "a correction": (at_broker(report()), amend(TAXED), MORE_TAX),
        "an order": (at_broker(report()), amend(links={"client_order": "O2"}), {"block client_order O1>O2"}),
        "a bond's days": (
            at_broker(report(days_accrued=5)),
            amend(days_accrued=6),
            {"block days_accrued 5>6"},
        ),
        "an amendment starts from the record": (
            at_broker(SINGLES[0], single("F2 100 tax=9", "B3"), agreed=RECORD),
            single("F1 200 tax=3", "B9", replaces="B2"),
            MORE_TAX,
        ),
        "a removed account": (
            at_broker(report("F1 200 broker_account=A, F2 100")),
            amend(),
            {"F1 broker_account A>"},
        ),
        "one of two messages": (at_broker(*SINGLES), single("F1 200 tax=3", "B9", replaces="B2"), MORE_TAX),
    },
)
def test_the_changes_of_a_correction(state, sent, expected):
    assert describe(state, TradeAction(Act.CORRECT, (sent,))) == expected


@table(
    "state, act, fields, expected",
    {
        "an acceptance has theirs": (at_manager(*BREAK), Act.ACCEPT, {}, [30_143]),
        "a withdrawal has ours": (at_manager(*BREAK), Act.WITHDRAW, {}, [30_033]),
        "or else theirs": (at_manager(report(DEARER), allocation()), Act.WITHDRAW, {}, [30_143]),
        "a dispute has theirs": (at_manager(*BREAK), Act.DISPUTE, {}, [30_143]),
        "a near match is not ours": (at_manager(*BREAK, is_near_match=True), Act.RETRACT, {}, [30_143]),
        "the record counts": (at_manager(*BREAK, agreed=TAXED_RECORD), Act.WITHDRAW, {}, [30_034]),
        "a consent": (at_manager(*AGREED, agreed=RECORD, asked=AMENDMENT), Act.CONSENT, {}, [30_143]),
        "an amendment": (at_broker(*AGREED, agreed=RECORD), Act.CORRECT, {"groups": (AMENDMENT,)}, [30_143]),
        "a recalculation": (
            at_broker(*AGREED, agreed=RECORD),
            Act.RECALCULATE,
            {"revised": TAXED_RECORD},
            [30_034],
        ),
        "only a block": (at_broker(notice()), Act.WITHDRAW, {}, [30_000]),
        "with a factor": (at_broker(notice(factor="0.5")), Act.WITHDRAW, {}, [15_000]),
        "nothing is known": (at_manager(), Act.DISPUTE, {}, []),
    },
)
def test_the_amount_of_an_action(state, act, fields, expected):
    amounts = list_amounts(state, TradeAction(act, **{"groups": ()} | fields))
    assert amounts == tuple((Side.BUY, "JPY", amount) for amount in expected)


def test_totals_net_neither_sides_nor_currencies():
    trades = [(Side.BUY, "JPY", 1), (Side.BUY, "JPY", 2), (Side.SELL, "JPY", 4), (Side.SELL, "EUR", 8)]
    totals = total_by_currency(TradeAmount(side, currency, Decimal(net)) for side, currency, net in trades)
    assert totals == (("EUR", 1, 0, 8), ("JPY", 3, 3, 4))


PLACE = "settlement_place=JJSDJPJT"
OF_BROKER, OF_MANAGER = "broker_agent=BAGTJPJT", "investor_agent=CUSTJPJT"


@table(
    "brokers, managers, requested, expected",
    {
        "its own place": (
            "settlement_place=DAKVDEFF",
            PLACE,
            PLACE,
            {"F1 settlement_place DAKVDEFF>JJSDJPJT"},
        ),
        "it repeats the manager's place": ("", PLACE, PLACE, set()),
        "it leaves out a side": (OF_BROKER, OF_MANAGER, "", set()),
        "it drops its account": (f"{OF_BROKER} broker_account=A", "", OF_BROKER, {"F1 broker_account A>"}),
        "which only the manager stated": (
            "",
            f"{OF_BROKER} broker_account=A",
            OF_BROKER,
            {"F1 broker_account A>"},
        ),
        "it repeats a part of the manager's side": (
            "",
            f"{OF_MANAGER} investor_account=A",
            OF_MANAGER,
            set(),
        ),
        "it drops a part of its claim": (
            f"{OF_MANAGER} investor_account=A",
            OF_MANAGER,
            OF_MANAGER,
            {"F1 investor_account A>"},
        ),
    },
)
def test_the_instructed_details_that_a_brokers_request_changes(brokers, managers, requested, expected):
    groups, replica = (report(f"F1 300 {brokers}"), figures(f"F1 300 {managers}")), Replica()
    sent = [submission(find_sender(group), *group) for group in groups]
    [result] = (
        outcome for entry in sent for outcome in replica.apply(entry) if getattr(outcome, "agreed", None)
    )
    details = add_settlement_details(result.agreed.funds, result, sent)
    state = at_manager(
        *groups, agreed=result.agreed, agreed_details=details, asked=amend(f"F1 300 {requested}")
    )
    assert describe(state, build_actions(state)[0]) == expected
