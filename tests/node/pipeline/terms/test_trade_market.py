"""A trade's dates and deadlines follow its place of trade or listing, in a message and an upload alike.

The expected dates are counted from the published cycles and holidays. From Wednesday 2026-12-30, New York
settles on the 31st (T+1), London and the euro area on January 4, and Tokyo on January 5. From Thursday
2027-08-26, London skips its bank holiday on the 30th, and the euro area does not.
"""

from datetime import date
from types import SimpleNamespace

import pytest
from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.network_setup import INVESTOR, SERVED, client, founded
from uploading import empty_view, errors

from canonical.market import market_of
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.cross_reference import open_cross_reference
from node.consortium.securities.resolver import StatedFacts
from node.consortium.securities.venue_cycles import find_bond_cycle
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.operations.securities.importer import ImportOptions, import_securities
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.staff import build_staff_client
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.workflow.uploads.preview import Upload, preview_upload

# Without listings in master data:
ACCENTURE, RECEIPT, DCC, APPLE = "IE00B4BNMY34", "US7960508882", "IE0002424939", "US0378331005"
TOYOTA, BP, SAP, NESTLE = "JP3633400001", "GB0007980591", "DE0007164600", "CH0038863350"
VOLVO, EQUINOR, NOVO, NORDEA = "SE0000115446", "NO0010096985", "DK0062498333", "FI4000297767"
EUROBOND, UNKNOWN_DAYS = "XS0971721963", "international bond's currency"
BUND, AUSTRALIAN, SWISS_BOND = "DE0001102580", "AU3TB0000150", "CH0224397213"
T1_BOND, VENUE_IN_DOUBT = "423=1|75=20271011", "traded on a European venue"
T2_CLOSED = "a holiday of calendar T2"
# With them:
CRH, SHELL, HALYK, ETF = "IE0001827041", "GB00BP6MXD84", "US46627J3023", "IE00B5BMR087"
TREASURY, GILT, JGB = "US91282CJL63", "GB00BMBL1G81", "JP1103001AA0"
LISTINGS = f"""isin,kind,ticker,market,currency
{CRH},share,CRH,XNYS,
{CRH},share,CRH,XLON,
{SHELL},share,SHEL,XLON,GBP
{SHELL},share,SHELL,XAMS,EUR
{HALYK},share,HSBK,XLON,
{ETF},fund,CSPX,XLON,USD
{ETF},fund,CSPX,XSWX,USD
{TREASURY},government_bond,,,
"""
NEW_YORK, EUROPE, TOKYO = "2026-12-31", "2027-01-04", "2027-01-05"
IN_DOUBT, AUGUST, BOND = "several markets", "75=20270826", "423=1|167=TBOND"


@pytest.fixture(scope="module")
def state(tmp_path_factory) -> NetworkState:
    folder = tmp_path_factory.mktemp("listings")
    found = NetworkState(founded(SERVED, plan=with_shipped_markets({})))
    found.cross_reference = open_cross_reference(folder)
    (folder / "list").write_text(LISTINGS)
    import_securities(folder / "list", folder, found.securities, ImportOptions(since=date(2026, 1, 1)))
    return found


def read(state: NetworkState, sender, raw: bytes):
    """The terms that go on the ledger, or the texts of the rejection."""
    [item] = MessageParser(MasterDataIndex(state)).items(sender, "a" * 64, raw)
    if isinstance(item, DirectReply):
        return " ".join(one.text for one in item.answer.problems)
    return item.submission.messages[0].terms


def allocate(state: NetworkState, isin: str, currency: str, fields: str):
    stated = {"75": "20261230", "63": "0"} | dict(one.split("=") for one in fields.split("|") if one)
    terms = "|".join(f"{tag}={value}" for tag, value in stated.items() if value)
    text = f"35=J|70=J1|71=0|626=2|54=1|53=100|48={isin}|22=4|15={currency}|6=99|{terms}|"
    raw = fix_bytes(f"{text}453=1|448=BRKAJPJT|447=B|452=1|78=1|79=F1|80=100|")
    return read(state, build_client(client("fix"), state.now, "YKJOJPJT"), raw)


@pytest.mark.parametrize(
    ("isin", "currency", "fields", "expected"),
    [
        *((ACCENTURE, "USD", f"30={one}", NEW_YORK) for one in ("XNYS", "XNGS", "BATS", "SGMT")),
        *((ACCENTURE, "USD", one, NEW_YORK) for one in ("30=XOFF|207=XNYS", "207=XNYS", "207=N")),
        *((ACCENTURE, "USD", one, IN_DOUBT) for one in ("", "30=XOFF", "30=XLON|207=XNYS")),
        (ACCENTURE, "USD", "63=|64=20261231", NEW_YORK),
        (ACCENTURE, "USD", "63=2", NEW_YORK),  # the next day is the same in all its markets
        (ACCENTURE, "USD", "75=20271012", "2027-10-13"),  # so is the cycle, once Europe has T+1
        (ACCENTURE, "USD", "30=XNYS|75=20260302", "2026-03-03"),  # a past sample
        *((RECEIPT, "USD", one, EUROPE) for one in ("30=XLON", "30=XLOM", "30=CHIX|207=XLON")),
        *((HALYK, "USD", one, EUROPE) for one in ("", "30=XOFF", "30=XLON")),
        *((APPLE, "USD", one, NEW_YORK) for one in ("", "30=XOFF", "30=UBSA")),
        (APPLE, "EUR", "30=XETR", EUROPE),
        (APPLE, "HKD", "30=XHKG", "2027-01-05"),  # nothing settles on 31 December, a half day
        (APPLE, "SGD", "30=XSES", "no market in master data"),
        *((DCC, "GBP", f"{AUGUST}|{one}", "2027-08-31") for one in ("30=XLON", "30=CHIX", "30=BATS", "")),
        *((CRH, "USD", one, NEW_YORK) for one in ("", "30=XOFF")),
        (CRH, "GBP", f"{AUGUST}|30=CHIX", "2027-08-31"),
        (SHELL, "EUR", f"{AUGUST}|30=CEUX", "2027-08-30"),
        (SHELL, "GBP", f"{AUGUST}|30=XOFF", "2027-08-31"),
        (ETF, "USD", "30=XLON", EUROPE),
        (ETF, "USD", AUGUST, IN_DOUBT),
        (BP, "GBP", "30=BATS", EUROPE),
        (SAP, "EUR", "30=XLON", EUROPE),
        (SAP, "EUR", f"{AUGUST}|30=XLON", IN_DOUBT),
        *((TOYOTA, "JPY", one, TOKYO) for one in ("", "30=SBIJ", "30=XOFF", "30=XPOS")),
        (NESTLE, "CHF", "30=CHIX", EUROPE),
        (NESTLE, "CHF", "30=XSWX|75=20270504", "2027-05-07"),  # Ascension Day
        (NESTLE, "CHF", "30=XSWX|75=20271011", "2027-10-12"),
        (TREASURY, "USD", f"{BOND}|30=XLON", NEW_YORK),
        (JGB, "JPY", "423=1", "2027-01-04"),
        (GILT, "GBP", "423=1", "government bond"),
        (VOLVO, "SEK", "30=XSTO|75=20270623", "2027-06-28"),  # Midsummer Eve
        (VOLVO, "SEK", "", "2027-01-05"),  # New Year's Eve
        (EQUINOR, "NOK", "30=XOSL", EUROPE),  # Oslo settles on it
        (EQUINOR, "NOK", "75=20270323", "2027-03-30"),  # Maundy Thursday
        (NOVO, "DKK", "30=XCSE|75=20270504", "2027-05-10"),  # Ascension Day and the day after
        (NORDEA, "SEK", "30=XSTO", "2027-01-05"),
        *(
            (one, own, "75=20271011", "2027-10-12")
            for one, own in ((VOLVO, "SEK"), (EQUINOR, "NOK"), (NOVO, "DKK"))
        ),
        (EUROBOND, "USD", "423=1|30=XLON", EUROPE),
        (EUROBOND, "USD", "423=1|75=20261124", "2026-11-27"),  # Thanksgiving
        (EUROBOND, "EUR", "423=1|75=20261124", "2026-11-26"),
        (EUROBOND, "EUR", "423=1|75=20270325", "2027-03-31"),  # Easter
        (EUROBOND, "GBP", f"423=1|{AUGUST}", "2027-08-31"),
        (EUROBOND, "JPY", "423=1", TOKYO),
        (EUROBOND, "JPY", "423=1|75=20261223", T2_CLOSED),  # only Tokyo is open on 25 December
        (EUROBOND, "USD", "423=1|75=20270325", T2_CLOSED),  # New York is open on Easter Monday
        (EUROBOND, "JPY", "423=1|75=20261223|63=2", "2026-12-24"),
        *((EUROBOND, "ZAR", f"423=1|63={one}", UNKNOWN_DAYS) for one in ("", "0", "3")),
        (EUROBOND, "ZAR", "423=1|63=|64=20270104", EUROPE),
        (EUROBOND, "USD", "423=1|120=JPY", UNKNOWN_DAYS),
        (EUROBOND, "USD", "423=1|120=USD", EUROPE),
        *((EUROBOND, "EUR", f"{T1_BOND}|30={one}", "2027-10-12") for one in ("XFRA", "XLON", "XSTO")),
        *((EUROBOND, "EUR", f"{T1_BOND}|30={one}", "2027-10-12") for one in ("XLUX", "MOTX")),
        *((EUROBOND, "EUR", f"{T1_BOND}|30={one}", "2027-10-13") for one in ("XOFF", "XSES")),
        *(
            (EUROBOND, "EUR", f"{T1_BOND}|{one}", VENUE_IN_DOUBT)
            for one in ("", "63=", "207=XFRA", "30=TWEM", "30=XWAR", "30=XSWX")
        ),
        *((EUROBOND, "EUR", f"423=1|75=20271008|{one}", "2027-10-12") for one in ("", "30=XFRA")),
        (EUROBOND, "USD", f"{T1_BOND}|30=XFRA|75=20271110", "2027-11-12"),  # Veterans Day
        (EUROBOND, "EUR", f"{T1_BOND}|63=3", "2027-10-13"),
        (EUROBOND, "EUR", f"{T1_BOND}|63=|64=20271013", "2027-10-13"),
        (BUND, "EUR", T1_BOND, "2027-10-12"),
        (BUND, "EUR", f"{T1_BOND}|30=XSWX", "2027-10-12"),
        (AUSTRALIAN, "AUD", T1_BOND, "2027-10-13"),
        (AUSTRALIAN, "AUD", f"{T1_BOND}|30=XFRA", VENUE_IN_DOUBT),
        (TREASURY, "USD", f"{BOND}|75=20271012|30=XFRA", "2027-10-13"),
    ],
)
def test_the_settlement_date_of_a_message(state, isin, currency, fields, expected):
    found = allocate(state, isin, currency, fields)
    assert expected in (found if isinstance(found, str) else str(found.settlement_date))


@pytest.mark.parametrize(
    ("isin", "venue", "days"),
    [
        (BUND, "XFRA", 1),
        (BUND, "", 2),
        (BUND, "XSWX", None),
        (SWISS_BOND, "XSWX", 2),
        (SWISS_BOND, "XFRA", None),
        (SHELL, "XLON", 2),
    ],
)
def test_the_venue_shortens_a_signed_cycle_only_for_a_bond(state, isin, venue, days):
    facts = StatedFacts(date(2027, 10, 11), venue=venue, currency="EUR", product="a bond")
    assert find_bond_cycle(state.securities, state.now.markets, isin, facts, 2) == days


@pytest.mark.parametrize(
    ("isin", "fields", "market"),
    [(ACCENTURE, "30=XNYS", "United States"), (CRH, "", "United States"), (HALYK, "", "London")],
)
def test_the_recorded_market_selects_the_deadlines(state, isin, fields, market):
    assert market_of(state.now.markets, allocate(state, isin, "USD", fields)).name == market


@pytest.mark.parametrize(
    ("isin", "heading", "cell", "expected"),
    [
        (ACCENTURE, "Exchange", "NYSE", NEW_YORK),
        (ACCENTURE, "Venue", "XNYS", NEW_YORK),
        (RECEIPT, "Exchange", "XLON", EUROPE),
        (CRH, "Venue", "XOFF", NEW_YORK),
        (ACCENTURE, "Venue", "XOFF", "asked"),
    ],
)
def test_the_settlement_date_of_an_upload(state, isin, heading, cell, expected):
    text = f"Trade Date,Side,ISIN,Currency,Quantity,Price,Fund,{heading}\n"
    text += f"2026-12-30,Buy,{isin},USD,100,99,F1,{cell}\n"
    view, answers = SimpleNamespace(**{**vars(empty_view()), "network_state": state}), {}
    for _ in range(3):
        preview = preview_upload(view, INVESTOR, Upload("trades", text.encode(), date(2026, 12, 30)), answers)
        answers |= {one.key: one.proposed for one in preview.form.open if one.proposed}
    if expected == "asked":
        assert [one.topic for one in preview.form.open] == ["settlement_date"]
    else:
        assert [*preview.form.open, *errors(preview)] == []
        terms = read(state, build_staff_client(INVESTOR, state.now), preview.raw)
        assert str(terms.settlement_date) == expected
        assert market_of(state.now.markets, terms).name == ("London" if isin == RECEIPT else "United States")


NIGHT, EVENING = "20261230-02:30:00", "2026-12-29"  # 21:30 on that Tuesday in New York
ASKED = "next day's session"


@pytest.mark.parametrize(
    ("isin", "fields", "expected"),
    [
        (APPLE, "", ASKED),
        (APPLE, "150=2", ASKED),
        (ACCENTURE, "", ASKED),  # London is closed
        (APPLE, "75=20261230", "2026-12-30"),
        (APPLE, "75=20261229", EVENING),
        (APPLE, "60=20261230-00:59:59", EVENING),
        (APPLE, "60=20261230-01:00:00", ASKED),
        (APPLE, "60=20261230-05:00:00", "2026-12-30"),
        (APPLE, "60=20270708-00:00:01", ASKED),  # summer time
        (APPLE, "60=20270104-02:30:00", ASKED),  # Sunday
        (APPLE, "60=20270109-01:30:00", "2027-01-08"),  # Friday
        *((APPLE, one, EVENING) for one in ("150=3|39=3", "150=4|39=4", "150=B|39=B", "150=G|19=E0")),
        (APPLE, "15=HKD|30=XHKG", "2026-12-30"),
        (EUROBOND, "423=1|15=JPY|60=20261228-22:30:00", EVENING),  # the morning in Tokyo, not Brussels' night
    ],
)
def test_the_trade_date_of_a_report_at_night(state, isin, fields, expected):
    stated = {"150": "F", "39": "2", "15": "USD", "60": NIGHT}
    stated |= dict(one.split("=") for one in fields.split("|") if one)
    text = "".join(f"{tag}={value}|" for tag, value in stated.items())
    text = f"35=8|37=X1|11=O1|17=E1|54=1|38=100|151=0|14=100|6=99|48={isin}|22=4|64=20271231|{text}"
    raw = fix_bytes(f"{text}453=1|448={state.now.by_lei[INVESTOR].bic}|447=B|452=13|")
    found = read(state, build_client(client("broker", reads={"8": "8"}), state.now, "YKJOJPJT"), raw)
    assert expected in (found if isinstance(found, str) else str(found.trade_date))


@pytest.mark.parametrize(
    ("moment", "codes"),
    [
        ("2026-12-30T02:30:00Z", ["night_session"]),
        ("2026-12-29T21:30:00-05:00", ["night_session"]),
        ("2026-12-30T00:30:00Z", []),
        ("2026-12-29 21:30:00", []),  # on an unknown clock: it may be the afternoon in New York
    ],
)
def test_an_upload_is_asked_for_the_date_of_a_night_trade(state, moment, codes):
    text = f"Trade Date,Side,ISIN,Currency,Quantity,Price,Fund\n{moment},Buy,{APPLE},USD,100,99,F1\n"
    view, answers = SimpleNamespace(**{**vars(empty_view()), "network_state": state}), {}
    for _ in range(3):
        preview = preview_upload(view, INVESTOR, Upload("trades", text.encode(), date(2026, 12, 30)), answers)
        answers |= {one.key: one.proposed for one in preview.form.open if one.proposed}
    assert [one[-1] for one in errors(preview)] == codes
