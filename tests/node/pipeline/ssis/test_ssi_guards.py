"""The approval of SSIs, their input, merge and choice by market, clause by clause."""

import pytest
from scenes.nodes.network_setup import INVESTOR
from scenes.settlement.guard_cases import BANK, PLACE, TRADE_DATE, given, rows, ssi, table
from scenes.trading.trades import message, submission

from canonical.identifiers import FundAccount, Instrument
from canonical.settlement.standing_details import StandingDetail, Traded
from canonical.trade import Side, Terms
from node.consortium.setup.cards import SetupError
from node.core.base.identity import CLIENT_LOGIN
from node.core.base.list_files import ListRow
from node.pipeline.funds.records import Fund, FundChange
from node.pipeline.ssis.ssi import (
    SsiDecision,
    SsiEndorsement,
    SsiProposal,
    find_change,
    list_pending_changes,
    list_ssis,
    next_decision_number,
)
from node.pipeline.ssis.ssi_input import SsiFieldsError, format_ssi, parse_ssi, parse_ssi_rows
from node.pipeline.ssis.ssi_lists import SsiListReader
from node.pipeline.ssis.ssi_market import choose_by_terms, list_uncovered_markets, note_uncovered_markets
from node.pipeline.ssis.ssi_merge import MergedSsis, merge_ssi_rows

FUND = FundChange(fund=Fund(investor=INVESTOR, account=FundAccount(code="F7")))


def propose(case, account: str, **more) -> str:
    proposal = SsiProposal(person="a", full_name="A", at=0, details=(ssi(f"account={account}"),), **more)
    return case.store_ssi_step(INVESTOR, proposal)[0]


def decide(case, proposal: str, **changes) -> None:
    usual = {"person": "b", "full_name": "B", "at": 0, "approves": True, "number": 5}
    case.store_ssi_step(INVESTOR, SsiDecision(about=proposal, **usual | changes))


@rows(
    "decisions, has_fund, is_approved",
    {
        "no decision": ([], True, False),
        "a second person": ([{}], True, True),
        "a rejection": ([{"approves": False}], True, False),
        "the same login": ([{"person": "a"}], True, False),
        "the same name": ([{"full_name": "A"}], True, False),
        "a void decision comes first": ([{"person": "a", "number": 4}, {}], True, True),
        "a later rejection": ([{}, {"approves": False, "number": 6}], True, True),
        "a later approval": ([{"approves": False}, {"number": 6}], False, False),
        "a later approval of a fund": ([{"approves": False}, {"number": 6}], True, True),
        "an earlier rejection is read late": ([{}, {"approves": False, "number": 4}], False, False),
    },
)
def test_an_ssi_and_its_fund_need_a_second_persons_approval(decisions, has_fund, is_approved):
    case = given()
    proposal = propose(case, "A2", funds=(FUND,) if has_fund else None)
    for changes in decisions:
        decide(case, proposal, **changes)
    assert [each.own.account for each in list_ssis(case.store, INVESTOR)] == ["A2" if is_approved else "A1"]
    assert bool(case.read_column("SELECT code FROM fund")) is (has_fund and is_approved)


@rows("number, account", {"in order": (6, "A3"), "out of order": (4, "A2")})
def test_the_highest_decision_counts(number, account):
    case = given()
    decide(case, "0" * 64, number=2)  # its proposal has yet to arrive
    decide(case, propose(case, "A2"))
    decide(case, propose(case, "A3"), number=number)
    pending = propose(case, "A4")
    assert [each.own.account for each in list_ssis(case.store, INVESTOR)] == [account]
    assert [change.id for change in list_pending_changes(case.store, INVESTOR)] == [pending]
    assert next_decision_number(case.store, INVESTOR) == max(5, number) + 1


@rows(
    "login, endorsers, needs_one, authors",
    {
        "a person's proposal": ("a", "", False, "a"),
        "one from the API": (f"{CLIENT_LOGIN}oms", "", True, "a"),
        "the first endorsement counts": (f"{CLIENT_LOGIN}oms", "bc", False, "ab"),
    },
)
def test_a_proposal_from_the_api_needs_two_people(login, endorsers, needs_one, authors):
    case = given()
    proposal, _ = case.store_ssi_step(
        INVESTOR, SsiProposal(person=login, full_name="a", at=0, details=(ssi(),))
    )
    for at, name in enumerate(endorsers):
        case.store_ssi_step(INVESTOR, SsiEndorsement(person=name, full_name=name, at=at, about=proposal))
    change = find_change(case.store, INVESTOR, proposal)
    assert change.needs_endorsement is needs_one
    assert [name for name in "abc" if change.is_by(name, name)] == list(authors)


def build_row(text: str) -> ListRow:
    return ListRow(
        2, {"since": "2026-11-20"} | dict(word.split("=") for word in text.replace("@", BANK).split())
    )


def parse(text: str) -> StandingDetail:
    return parse_ssi_rows([build_row(text)])[0]


@table(
    {
        "custodian=@ custodian_account=1": "agent",
        "agent=@ custodian=BANK": "custodian",
        "agent=@ custodian_account=1": "custodian",
        "participant=1 intermediary=@": "custodian",
        "agent=@ custodian=@ intermediary2=@": "intermediary",
        "stamp_duty=CRST/GBSX": "stamp_duty",
        "market=UK agent=@": "market",
        "market=UK place=CRSTGB22": "market",
        f"safekeeping={'1' * 300}": "safekeeping",
    }
)
def test_the_field_for_which_an_ssi_is_refused(facts, expected):
    with pytest.raises(SsiFieldsError) as raised:
        parse_ssi(build_row(facts).cells)
    assert list(raised.value.wrong) == [expected]


@table(
    {
        "market=UK agent=@": "market=GB agent=@",
        "market=UK agent=@ remove=yes": "market=UK",
        "market=France remove=yes": "market=FR",
        "market=日本 remove=yes": "market=JP",
        "agent=custjpjt safekeeping=a cash_account=c participant=-": "agent=@ safekeeping=a cash_account=c",
    }
)
def test_a_row_is_read_as_it_is_meant(facts, expected):
    assert {name: text for name, text in format_ssi(parse(facts)).items() if text} == build_row(
        expected
    ).cells


CURRENT = (
    "account=F1 agent=@ safekeeping=A1",
    "account=OLD agent=@",
    "account=ALIAS2 agent=@",
    "account=F2 remove=yes",
)
CODES = {"F1": "F1", "F2": "F2", "ALIAS1": "F1", "ALIAS2": "F2"}


def merge(text: str) -> MergedSsis:
    return merge_ssi_rows(map(build_row, text.split("|")), [*map(parse, CURRENT)], CODES.get)


@rows(
    "text, change, kept",
    {
        "an empty cell keeps its value": (
            "account=F1 safekeeping=A2",
            "account=F1 agent=@ safekeeping=A2",
            1,
        ),
        "a dash deletes it": ("account=F1 safekeeping=-", "account=F1 agent=@", 1),
        "an alias": ("account=ALIAS1 safekeeping=-", "account=F1 agent=@", 1),
        "a first place": ("account=F1 place=JJSDJPJT", f"{CURRENT[0]} place=JJSDJPJT", 2),
        "a new bank with its account": (
            "account=F1 agent=ELSEJPJT safekeeping=A1",
            f"{CURRENT[0]} agent=ELSEJPJT",
            0,
        ),
        "an earlier date": ("account=F1 agent=@ since=2026-11-19", "account=F1 agent=@ since=2026-11-19", 0),
        "an exact repeat": ("agent=@|agent=@", "agent=@", 0),
        "a removal under an alias": ("account=ALIAS2 remove=yes", "account=ALIAS2", 0),
        "a repeated removal": ("account=F2 remove=yes", None, 0),
        "an unchanged row of an unknown fund": ("account=OLD agent=@ since=2026-11-21", None, 0),
    },
)
def test_the_change_that_a_row_makes(text, change, kept):
    assert merge(text) == MergedSsis(
        [parse(change)] if change else [], unchanged=0 if change else 1, kept=kept
    )


@table(
    {
        "remove=yes": "nothing_to_remove remove",
        "account=F9 agent=@": "unknown_fund account",
        "account=F2": "empty remove",
        "account=F1 agent=- safekeeping=-": "empty remove",
        "account=F1 agent=ELSEJPJT": "other_bank safekeeping",
        "account=F1 agent=@ custodian=ELSEJPJT": "other_bank safekeeping",
        "agent=@|agent=ELSEJPJT": "twice since",
        "remove=maybe|account=F2|account=F2": "details_wrong_remove remove, empty remove, empty remove",
    }
)
def test_a_fault_stops_the_whole_list(facts, expected):
    merged = merge(f"{facts}|market=FR agent=@")
    faults = (f"{each.cause.removeprefix('details_fault_')} {each.field}" for each in merged.faults)
    assert (", ".join(faults), merged.changes) == (expected, ())


LONDON, NEW_YORK = "market=GB place=CRSTGB22", "market=US place=DTCYUS33"
MADRID, FRANKFURT = "market=ES place=IBRCESMM", "market=DE place=DAKVDEFF"
BRITISH_IN_NEW_YORK, BRITISH, SPANISH = (
    "GB0007980591 USD XNYS",
    "GB0007980591 GBP XLON",
    "ES0113900J37 EUR XMAD",
)
VIA_FRANKFURT = "market=ES place=DAKVDEFF"


@rows(
    "trade, book, own, claimed, chosen",
    {
        "the home market": (BRITISH, [LONDON, NEW_YORK], None, None, 0),
        "a foreign market": (BRITISH_IN_NEW_YORK, [LONDON, NEW_YORK], None, None, 1),
        "an SSI for the security": (BRITISH_IN_NEW_YORK, [f"{LONDON} security=GB", NEW_YORK], None, None, 0),
        "an SSI for the currency": (BRITISH_IN_NEW_YORK, [f"{LONDON} currency=USD", NEW_YORK], None, None, 0),
        "no SSI for that market": (BRITISH_IN_NEW_YORK, [LONDON], None, None, 0),
        "another fund's SSI there": (BRITISH_IN_NEW_YORK, [LONDON, f"{NEW_YORK} account=F2"], None, None, 0),
        "reached from abroad": (BRITISH_IN_NEW_YORK, [LONDON, "market=US place=MGTCBEBE"], None, None, 1),
        "its SSI has no place": (BRITISH_IN_NEW_YORK, [LONDON, "market=US agent=@"], None, None, 0),
        "two depositories there": (
            BRITISH_IN_NEW_YORK,
            [LONDON, NEW_YORK, "account=F1 market=FRNYUS33 place=FRNYUS33"],
            None,
            None,
            0,
        ),
        "a stated place": (BRITISH, [LONDON, NEW_YORK], "DTCYUS33", "CRSTGB22", 1),
        "a stated place without an SSI": (BRITISH, [LONDON], "DTCYUS33", None, None),
        "the counterparty's place": (BRITISH, [LONDON, NEW_YORK], None, "DTCYUS33", 1),
        "it bypasses no SSI": (BRITISH, [LONDON], None, "DTCYUS33", 0),
        "nor one keyed by a depository": (
            BRITISH,
            ["market=CRSTGB22 place=CRSTGB22", "market=FR agent=@"],
            None,
            "DTCYUS33",
            0,
        ),
        "a counterparty on T2S": (SPANISH, [MADRID, FRANKFURT], None, "DAKVDEFF", 0),
        "it selects no other market": (SPANISH, [FRANKFURT], None, "DAKVDEFF", None),
        "the usual SSI's place": (SPANISH, [VIA_FRANKFURT, FRANKFURT], "DAKVDEFF", None, 0),
        "beside an SSI for all markets": (SPANISH, [VIA_FRANKFURT, "place=DAKVDEFF"], "DAKVDEFF", None, 0),
        "beside one for that depository": (
            SPANISH,
            [VIA_FRANKFURT, "market=DAKVDEFF agent=@"],
            "DAKVDEFF",
            None,
            1,
        ),
        "beside one for the security there": (
            SPANISH,
            [VIA_FRANKFURT, f"{FRANKFURT} security=ES"],
            "DAKVDEFF",
            None,
            1,
        ),
        "a depository without links": (BRITISH, ["market=GB place=DTCYUS33", NEW_YORK], "DTCYUS33", None, 1),
        "an unknown depository": (BRITISH, ["market=GB place=ELSEUS33", NEW_YORK], "ELSEUS33", None, 1),
        "two fit equally": (BRITISH, [LONDON, "account=F1 agent=@"], None, None, None),
    },
)
def test_the_ssi_for_a_trades_market_and_places(trade, book, own, claimed, chosen):
    isin, currency, venue = trade.split()
    terms = Terms(
        side=Side.BUY,
        instrument=Instrument(isin=isin),
        trade_date=TRADE_DATE,
        settlement_date=TRADE_DATE,
        venue=venue,
    )
    ssis = [parse(text) for text in book]
    found = choose_by_terms(ssis, terms, Traded("F1", currency, isin, own, TRADE_DATE), claimed)
    assert found == (None if chosen is None else ssis[chosen])


@rows(
    "approved, place, currency, is_noted",
    {
        "a general SSI abroad": ("place=JJSDJPJT", PLACE, "USD", True),
        "the currency's depository": ("place=JJSDJPJT", PLACE, "JPY", False),
        "the issuer's depository": ("place=DTCYUS33", "DTCYUS33", "JPY", False),
        "an international depository": ("place=MGTCBEBE", "MGTCBEBE", "USD", False),
        "a stated place": ("place=CRSTGB22", PLACE, "USD", False),
        "an SSI for the currency": ("currency=USD place=JJSDJPJT", PLACE, "USD", False),
        "an SSI for the security": ("security=US place=JJSDJPJT", PLACE, "USD", False),
    },
)
def test_a_us_share_that_took_an_unsuitable_ssi_is_noted_until_there_is_another(
    approved, place, currency, is_noted
):
    case = given()
    case.approve(INVESTOR, parse(approved))
    funds = ["F2 100", "F3 100 investor_account=1", f"F1 100 settlement_place={place}"]
    allocation = message(
        {"instruction": "J", "quantity": "300", "isin": "US0378331005", "currency": currency, "funds": funds}
    )
    note_uncovered_markets(case.store, case.state.securities, submission(INVESTOR, allocation))
    assert [each.country for each in list_uncovered_markets(case.store, INVESTOR)] == ["US"] * is_noted
    case.approve(INVESTOR, parse(f"market=US place={place}"))
    assert list(list_uncovered_markets(case.store, INVESTOR)) == []


@rows(
    "text, is_broker, cause",
    {
        "two bare accounts": ("Fund,Agent BIC,A/C No,Account No|F1,@,1,2", False, "No"),
        "a bare account beside a cash agent": ("Agent BIC,Cash Agent,A/C No|@,@,1", True, "A/C No"),
        "beside a safekeeping account": ("Agent BIC,Safekeeping Account,A/C No|@,1,2", True, "A/C No"),
        "beside two banks": ("Agent BIC,Custodian BIC,A/C No|@,ELSEJPJT,1", True, "may be safekeeping"),
        "one of its values is a fund": ("Market,Agent BIC,A/C No|JP,@,1|FR,@,F1", True, "A/C No"),
        "one account is no fund": ("Account,Agent BIC|F1,@|123,@", True, "or safekeeping"),
        "a broker's several holders": ("Market,Agent BIC,Account Name|JP,@,One|FR,@,Two", True, "every fund"),
        "a remark in a later row": ("Market,Agent BIC,Comments|JP,@,|FR,@,only one", False, "every fund"),
        "a number without a place": ("Agent BIC,DTC #|@,0902", False, "DTC #"),
        "a custodian's account without its agent": (
            "since,custodian,custodian_account|2026-11-20,@,1",
            False,
            "must begin with an agent",
        ),
        "a title above rows without a fund": ("Fund,Agent BIC|Growth Fund,|,@|F2,@", False, "may restrict"),
        "an account as a date": ("Market,Agent BIC,Safekeeping Account|JP,@,01-Dec", False, "a spreadsheet"),
        "a custodian that is the agent": (
            "Agent,Account at Agent,Custodian|@,1,@",
            False,
            "may be safekeeping",
        ),
        "a BIC beside a bank's BIC": ("Subcustodian,SWIFT|@,ELSEJPJT", False, "SWIFT"),
        "a currency in the title": ("USD accounts|Market,Agent BIC|JP,@", False, "may name a currency"),
        "a blank below a fund's name": (
            "Fund Name,Market,Agent BIC|F1,JP,@|,FR,@",
            False,
            "the fund is empty",
        ),
        "a missing date": ("Market,Agent BIC,Since|JP,@,2026-11-20|FR,@,", False, "since"),
    },
)
def test_a_list_is_not_guessed(tmp_path, text, is_broker, cause):
    with pytest.raises(SetupError, match=cause):
        read_list(tmp_path, text, is_broker=is_broker)


@rows(
    "text, is_broker, expected",
    {
        "a broker's funds": ("Account,Agent BIC|F1,@", True, "account=F1 agent=@"),
        "a manager's unknown fund": ("Account,Agent BIC|F9,@", False, "account=F9 agent=@"),
        "beside a safekeeping account": (
            "Account,Safekeeping Account|F9,1",
            True,
            "account=F9 safekeeping=1",
        ),
        "an alias": ("Fund,Agent BIC|ALIAS1,@", False, "account=F1 agent=@"),
        "an alias in the export": (
            "Account,since,agent|ALIAS1,2026-11-20,@",
            False,
            "account=ALIAS1 agent=@",
        ),
        "a name in the export": ("fund_name,since,agent|ALIAS1,2026-11-20,@", False, "account=F1 agent=@"),
        "all by name": ("Fund Name,Security,Agent BIC|All,All,@", False, "agent=@"),
        "a fund that is called Any": ("Fund,Market,Agent BIC|Any,All,@", False, "account=Any agent=@"),
        "an empty column of dates": ("Agent BIC,Since|@,", False, "agent=@"),
        "a depository as market": ("Market,Agent BIC|JJSDJPJT,@", False, "market=JJSDJPJT agent=@"),
        "a country's prefix": ("Market,Security,Agent BIC|US,JP,@", False, "market=US security=JP agent=@"),
        "a prefix with a digit": ("Security,Agent BIC|JP36,@", False, "security=JP36 agent=@"),
        "a prefix of three letters": ("Security,Agent BIC|USN,@", False, "security=USN agent=@"),
        "prose in the title": (
            "ALL SSIs are in force|Agent BIC,Safekeeping Account|@,1",
            False,
            "agent=@ safekeeping=1",
        ),
        "a title that a column repeats": ("SSIs of F1|Fund Name,Agent BIC|F1,@", False, "account=F1 agent=@"),
    },
)
def test_a_list_without_a_doubt_is_read(tmp_path, text, is_broker, expected):
    assert read_list(tmp_path, text, is_broker=is_broker) == (parse(expected),)


def read_list(folder, text: str, *, is_broker: bool):
    path = folder / "ssis.csv"
    path.write_text(text.replace("@", BANK).replace("|", "\n"))
    return SsiListReader((CODES | {"Any": "Any"}).get, TRADE_DATE, is_broker=is_broker).read_details(path)
