"""The figure in which a firm's own line differs most gravely from the agreed one."""

from typing import NamedTuple

from canonical.amounts import plain
from canonical.journal.conflicts import Cause, Conflict, Figures


class FigureDifference(NamedTuple):
    """A field's agreed and stated values. stated: None if the firm states nothing any more."""

    field: str
    agreed: str
    stated: str | None


def find_difference(conflict: Conflict) -> FigureDifference | None:
    """Return a conflict's main difference; None if a refused request has changed none of these figures."""
    agreed = _list_values(conflict.agreed)
    if conflict.stated is None:
        return FigureDifference("quantity", agreed["quantity"], None)
    stated = _list_values(conflict.stated)
    # These causes leave a rounded price alone.
    only = {Cause.OTHER_AMOUNT: "net", Cause.OTHER_ACCOUNT: "safekeeping_account"}.get(conflict.cause)
    for field, value in agreed.items():
        if only in (None, field) and value and stated[field] not in ("", value):
            return FigureDifference(field, value, stated[field])
    return None


def _list_values(figures: Figures) -> dict[str, str]:
    subject, line = figures
    return {
        "instrument": subject.security,
        "side": subject.side.value,
        "account": line.fund,
        "quantity": plain(line.quantity),
        "trade_date": subject.trade_date.isoformat(),
        "settlement_date": line.settlement_date.isoformat(),
        "currency": subject.currency,
        "price": plain(line.price),
        "net": plain(line.net) if line.net is not None else "",
        "safekeeping_account": line.account or "",
    }
