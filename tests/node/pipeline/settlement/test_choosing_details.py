"""Which entry of a book of standing details is for a trade."""

from datetime import date
from pathlib import Path
from typing import Any

import pytest

from canonical.settlement.standing_details import StandingDetail, Traded, TwoFitError, chosen
from canonical.trade import SettlementSide
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import ListRow, read_list_rows
from node.pipeline.ssis.ssi_input import FIELDS, SsiFieldsError, parse_ssi_rows

TRADED = Traded("F1", "JPY", "JP3633400001", None, date(2026, 11, 25))


def entry(agent: str | None, since: str = "2026-01-01", **keys: str) -> StandingDetail:
    said = {"since": since, "own": {"agent": agent} if agent else None, **keys}
    return StandingDetail.model_validate(said)


def agent(*details: StandingDetail, **other: Any) -> str | None:
    found = chosen(details, TRADED._replace(**other))
    return found.own.agent if found is not None and found.own is not None else None


def test_the_entry_with_more_keys_wins():
    of_all, of_fund = entry("A"), entry("B", account="F1")
    of_bonds = entry("C", account="F1", security="JP1")
    every = (of_bonds, of_fund, of_all, entry("D", currency="USD", account="F1", market="JP"))
    assert agent(*every) == "B"
    assert agent(*every, account="F2") == "A"
    assert agent(*every, isin="JP1103221C40") == "C"
    assert agent(of_fund, account="F2") is None


def test_a_market_is_where_the_message_says_that_it_settles():
    """Where it says nothing, it is the security's country."""
    every = (
        entry("A", market="JP"),
        entry("B", market="BE"),
        entry("C", market="MGTCBEBEECL", currency="JPY"),
    )
    assert agent(*every) == "A"
    assert agent(*every, place="MGTCBEBEECL") == "C"
    assert agent(*every, place="CIKBBEBB") == "B"


def test_an_entry_holds_from_its_settlement_date_until_the_next_or_its_end():
    every = (entry("B", "2026-12-01"), entry("A"), entry(None, "2026-12-10"))
    dates = (date(2025, 12, 31), date(2026, 11, 30), date(2026, 12, 1), date(2026, 12, 10))
    assert [agent(*every, settles=day) for day in dates] == [None, "A", "B", None]


def test_two_that_fit_equally_well_are_named_and_none_is_taken():
    with pytest.raises(TwoFitError, match=r"account F1 since 2026-01-01, and currency JPY since 2026-01-01"):
        agent(entry("A", currency="JPY"), entry("B", account="F1"))


def rows(path: Path, text: str, encoding: str = "utf-8") -> list[ListRow]:
    path.write_text(text, encoding=encoding)
    return read_list_rows(path, FIELDS, ("since",), SetupError, charset="cp932")


def test_a_file_says_where_it_is_wrong(tmp_path: Path):
    path = tmp_path / "details.csv"
    text = "account,since,place,agent,safekeeping\nF1,2026-12-01,jjsdjpjt,custjpjt,12345\n,2027-01-04,,,\n"
    first, end = parse_ssi_rows(rows(path, text))
    assert (first.account, first.place, first.own) == (
        "F1",
        "JJSDJPJT",
        SettlementSide(agent="CUSTJPJT", account="12345"),
    )
    assert end.is_end
    more = "since,place,account_name,cash_agent,cash_account\n2026-12-01,JJSDJPJT,Fund One,custjpjt,ab-1\n"
    [detail] = parse_ssi_rows(rows(path, more))
    assert detail.own == SettlementSide(account_name="Fund One", cash_agent="CUSTJPJT", cash_account="ab-1")
    with pytest.raises(SsiFieldsError, match=r"^line 3, place: .*; line 3, since: "):
        parse_ssi_rows(rows(path, text.replace("2027-01-04,", "soon,nowhere")))
    with pytest.raises(SetupError, match=r"line 1, agnet: .*\nThe columns may be account, market"):
        rows(path, text.replace("agent", "agnet"))


def test_a_file_is_read_as_a_spreadsheet_in_japan_saves_it(tmp_path: Path):
    saved = "決済口座一覧;;;;\n\nAccount;Since;Place;Account_Name\nF1;2026/12/1;JJSDJPJT;ファンド一\n;;;\n"
    [detail] = parse_ssi_rows(rows(tmp_path / "details.csv", saved, "cp932"))
    assert (detail.since, detail.own) == (date(2026, 12, 1), SettlementSide(account_name="ファンド一"))
