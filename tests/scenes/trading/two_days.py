"""Write the execution reports of Thursday's and Friday's order, book them, and read what is instructed."""

import re
from dataclasses import replace
from datetime import date

from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.desk_scene import BLOCK, Desks
from scenes.nodes.network_setup import BROKER, INVESTOR

FUND = next(iter(BLOCK.funds))
THURSDAY = "75=20261119|64=20261124|60=20261119-06:00:00|37=B1|11=O1|14=700"
FRIDAY = "75=20261120|64=20261125|60=20261120-06:00:00|37=B2|11=O2|14=300"
CORRECT, BUST = "17=E2|19=E1|150=G", "17=E2|19=E1|150=H|39=4|14=0|6=0"
TRADES = {
    "O1": replace(
        BLOCK, funds={FUND: 700}, trade_date=date(2026, 11, 19), settlement_date=date(2026, 11, 24)
    ),
    "O2": replace(BLOCK, funds={FUND: 300}),
}


def report(*parts: str) -> bytes:
    """Write a report. Later parts override the fields of earlier ones, and an empty value drops a field."""
    usual = (
        "35=8|49=FIRM|56=YAKUJO|34=1|52=20261120-06:00:00|453=1|448=ASMGJPJT|447=B|452=9|54=1|55=[N/A]"
        f"|48={BLOCK.isin}|22=4|15=JPY|17=E1|150=F|39=2|151=0|6=1000"
    )
    fields = dict(one.split("=") for one in "|".join((usual, *parts)).split("|"))
    return fix_bytes("".join(f"{tag}={value}|" for tag, value in fields.items() if value))


async def book(desks: Desks, *orders: str, price: int = 1000) -> None:
    """Allocate and confirm some orders."""
    for order in orders:
        block = replace(TRADES[order], price=price, buys=True)
        await desks.state(INVESTOR, "J", f"J{order}", block=block, order=order)
        await desks.state(
            BROKER, "AK", f"C{order}", block=block, fund=FUND, order=order, allocation=f"J{order}"
        )


def list_instructed(desks: Desks, function: str = "NEWM") -> list[int]:
    """List the quantities that the manager's custodian has received."""
    sent = (one.raw.decode() for one in desks.node.link.to("manager-custodian"))
    return sorted(int(re.search(r"SETT//UNIT/(\d+)", one)[1]) for one in sent if f":23G:{function}" in one)


def list_rejected(desks: Desks) -> list[str]:
    return [text for (text,) in desks.node.rows("SELECT text FROM refused")]
