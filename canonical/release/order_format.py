"""Find calculated amounts that ignore a stated order format.

Before matching/7, only the format of the broker's block selects the tariff. With "algorithmic 4 bp, otherwise
10", a trade that only the asset manager marks as algorithmic is agreed at 10 bp. The firm has signed no such
amount, so the instruction is held.
"""

from dataclasses import replace

from canonical.agreed.record import AgreedPart, AgreedTrade
from canonical.message import Role
from canonical.release.comparison import format_number
from canonical.release.evidence import Evidence
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.release.signed_rules import TradeRules
from canonical.rules.tolerance import Code
from canonical.trade import OrderFormat


def find_ignored_formats(record: AgreedTrade, evidence: Evidence, rules: TradeRules) -> dict[str, Finding]:
    """Return a finding for each part, by its id, whose calculated amount a stated format would change."""
    if not rules.rules.names_order_format:
        return {}
    is_waived = rules.rules.compare.block.order_format.code is Code.NUFM  # the broker's format then prevails
    ignored: dict[str, tuple[Role, OrderFormat]] = {}
    for part in record.parts:
        recorded = part.figures.order_format or record.terms.order_format
        for role in Role if recorded is None or not is_waived else ():
            stated = evidence.find_order_format(role, part.figures)
            if stated and stated is not recorded and not rules.rules.is_mere_capacity(stated):
                ignored.setdefault(part.id, (role, stated))
    if not ignored:
        return {}

    def restate(part: AgreedPart) -> AgreedPart:
        if part.id not in ignored:
            return part
        return replace(part, figures=replace(part.figures, order_format=ignored[part.id][1]))

    funds = tuple(replace(one, parts=tuple(map(restate, one.parts))) for one in record.funds)
    old, new = rules.calculate(record), rules.calculate(replace(record, funds=funds))
    if old is None or new is None:
        return {}
    first = next(iter(ignored.values()))  # a charge on the block also moves the other parts' amounts
    return {
        part.id: build_finding(
            "unconfirmed",
            Supplier.BOTH,
            variant="order_format",
            figure="net",
            recorded=format_number(part.figures.net.amount),
            stated=format_number(after.net.amount),
            firm=ignored.get(part.id, first)[0].value,
            format=ignored.get(part.id, first)[1].value,
        )
        for part, before, after in zip(record.parts, old.funds, new.funds, strict=True)
        if after.net not in (before.net, part.figures.net)
    }
