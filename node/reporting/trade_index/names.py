"""Index the names of securities, institutions and funds from the network's master data, for searches."""

import sqlite3
from collections.abc import Iterator

from node.consortium.network.network_file import Network
from node.core.store.store import fetch_all
from node.reporting.trade_index.text_folding import fold_text

SECURITY, INSTITUTION, FUND, FUND_NAME = "security", "institution", "fund", "fund name"
LETTERS_MIN = 2  # shortest partial name, such as 日産


def write_names(index: sqlite3.Connection, network: Network) -> None:
    """Replace the index's names with the current master data. Call it within a transaction."""
    index.execute("DELETE FROM called")
    index.executemany("INSERT INTO called VALUES (?, ?, ?)", _names(network))


def resolve_name(index: sqlite3.Connection, kind: str, text: str) -> list[str]:
    """Return the codes that a text names: a FUND by a whole alias, others by part of a name."""
    if kind == FUND:
        looked_for = f"\n{text}\n"
    elif kind == FUND_NAME and text.isdecimal():  # more likely a code or a figure
        return []
    else:
        looked_for = text if len(text) >= LETTERS_MIN else f" {text}\n"  # as in "Asset Management A"
    query = "SELECT DISTINCT means FROM called WHERE kind = ? AND instr(name, ?) > 0"
    return [means for (means,) in fetch_all(index, query, kind, looked_for)]


def _names(network: Network) -> Iterator[tuple[str, str, str]]:
    for security in network.securities:
        names = _joined(security.name, security.english_name, security.isin, security.japan_code)
        yield SECURITY, names, security.isin
        if security.japan_code is not None:
            yield SECURITY, names, security.japan_code
    for one in network.institutions:
        codes = (code.code for code in one.codes)
        yield INSTITUTION, _joined(one.name, one.lei, one.bic, *codes), one.lei
    for fund in network.funds:
        if fund.aliases:
            yield FUND, _joined(*(alias.code for alias in fund.aliases)), fund.account.code
        if names_of_fund := [one.code for one in fund.aliases if " " in one.code or not one.code.isascii()]:
            yield FUND_NAME, _joined(*names_of_fund), fund.account.code


def _joined(*names: str | None) -> str:
    return fold_text("\n{}\n".format("\n".join(name for name in names if name)))
