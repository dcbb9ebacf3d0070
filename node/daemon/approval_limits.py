"""Warn, for `yakujo check`, of an approval limit without a currency at a firm that trades in several."""

from collections.abc import Iterator
from contextlib import closing
from decimal import Decimal

from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.store.decrypted_table import list_recent_currencies
from node.core.store.file import connect_for_reading
from node.core.store.migrations import FIRST_VERSION
from node.core.store.store import STORE_FILE

_SUBMISSIONS_MAX = 20_000  # searched for currencies
_NAMED_MAX = 5


def find_bare_limits(settings: NodeSettings, network: Network) -> Iterator[str]:
    """Yield a warning for each limit that is one number for several currencies."""
    for rule in settings.page.approvals if settings.page is not None else ():
        is_bare = isinstance(rule.above, Decimal) and rule.above > 0
        if is_bare and (evidence := _describe_currencies(settings, network, rule.institution)):
            yield (
                f"[[page.approvals]] of {rule.institution}: above = {rule.above} counts in every currency "
                f"alike, and {evidence}. Give each currency its limit, as in "
                "above = { JPY = 25000000, USD = 150000 }"
            )


def _describe_currencies(settings: NodeSettings, network: Network, institution: str) -> str:
    """Say why a firm seems to use several currencies; empty if it does not."""
    if (path := settings.data_folder / STORE_FILE).exists():
        with closing(connect_for_reading(path, FIRST_VERSION)) as connection:
            currencies = list_recent_currencies(connection, institution, _SUBMISSIONS_MAX)
        if len(currencies) > 1:
            return f"the firm has trades in {', '.join(currencies[:_NAMED_MAX])}"
    countries = sorted({one.isin[:2] for one in network.securities})
    return (
        f"the network lists securities of {', '.join(countries[:_NAMED_MAX])}" if len(countries) > 1 else ""
    )
