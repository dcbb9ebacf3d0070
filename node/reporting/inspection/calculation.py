"""Calculate a trade's amounts by the agreed rules, whether or not a side has requested it."""

from zoneinfo import ZoneInfo

from adapters.clock import current_time
from canonical.calculation.calculation import Calculation
from canonical.contracts import CONTRACTS, WITH_AGREED_TRADE
from canonical.contracts.facade import Half, SecuritiesBook, calculate_sides, half_key, read_sides
from canonical.contracts.state import Entry, Working
from canonical.identifiers import Party
from canonical.message import CalculationRequest, Role
from canonical.result import Result
from canonical.submission import Submission
from node.consortium.network_state.market_rules import clock_for_security, find_trade_rules
from node.core.store.archive_table import count_entries
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trade_summary import is_lost


def calculate_trade(view: StoreReader, trade: str) -> Calculation | None:
    """Calculate a trade's amounts from both sides' current data; None if that is not possible."""
    half = view.record(half_key(trade), Half)
    if half is None or is_lost(view.connection, half):
        return None
    if view.register.agreed.missing(half.broker, half.investor):
        return None
    network, position = view.register.now, count_entries(view.connection)
    version = (view.register.contracts.at(position).contract or "").partition(":")[0]
    if version in WITH_AGREED_TRADE:
        return _request_calculation(view, half, version, position)
    book = SecuritiesBook(Working(view.state), calendars=network.calendars, securities=network.security_terms)
    day = half.terms.trade_date
    clock = clock_for_security(network, half.terms.instrument.isin, day)
    rules = find_trade_rules(view.register, (half.broker, half.investor), day, position, clock)
    found = calculate_sides(read_sides(book, half, book.other(half)), rules)
    return found if isinstance(found, Calculation) else None


def _request_calculation(view: StoreReader, half: Half, version: str, position: int) -> Calculation | None:
    """Try a calculation request on the matching version, and keep nothing of it."""
    network, unused = view.register.now, "0" * 64
    request = CalculationRequest(
        reference=unused,
        broker=Party(lei=half.broker),
        investor=Party(lei=half.investor),
        about=half.statements[-1].source.reference,
    )
    sender = half.broker if half.role is Role.BROKER else half.investor
    submission, now = (
        Submission(sender=sender, source=unused, messages=(request,)),
        current_time(ZoneInfo(network.time_zone)),
    )
    entry = Entry(position, submission, now, network.calendars, (), network.markets, network.security_terms)
    rules = view.register.rules_versions(half.broker, half.investor, position)
    outcomes = CONTRACTS[version](view.state, entry, rules, version).outcomes
    return next((one.calculation for one in outcomes if isinstance(one, Result) and one.requests), None)
