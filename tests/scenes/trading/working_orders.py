"""Write a working order's execution reports, and read what becomes of its booking."""

from dataclasses import replace

from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.desk_scene import BLOCK, Desks
from scenes.nodes.network_setup import BROKER, INVESTOR

FUND = next(iter(BLOCK.funds))
BOOKED = replace(BLOCK, funds={FUND: 700}, price=1000, buys=True)


def report(name: str, last: int, done: int, more: str = "", *, price: int = 1000, minute: int = 1) -> bytes:
    """Write a report of an order for 5,000. more: fields that take the place of a plain fill's."""
    usual = (
        f"35=8|49=FIRM|56=YAKUJO|34=1|52=20261120-00:00:00|97=|37=B1|11={BLOCK.order}|17={name}|19=|150=F"
        f"|39={int(done > 0)}|453=1|448=ASMGJPJT|447=B|452=9|54=1|55=[N/A]|48={BLOCK.isin}|22=4|15=JPY"
        "|75=20261120"
        f"|64={BLOCK.settlement_date:%Y%m%d}|60=20261120-00:{minute:02}:00|38=5000|32={last}|31={price}"
        f"|151={5000 - done}|14={done}|6={price if done else 0}"
    )
    fields = dict(one.split("=") for one in f"{usual}|{more}".strip("|").split("|"))
    return fix_bytes("".join(f"{tag}={value}|" for tag, value in fields.items() if value))


def bust(name: str, last: int, done: int, more: str = "", **changes) -> bytes:
    return report(f"H{name}", last, done, f"150=H|19={name}|{more}".strip("|"), minute=2, **changes)


def list_causes(desks: Desks) -> list[str]:
    return [one.conflict.cause for firm in (INVESTOR, BROKER) for one in desks.queue(firm) if one.conflict]


def count_instructions(desks: Desks) -> int:
    return sum(one.raw.count(b":23G:NEWM") for one in desks.node.link.sent if "custodian" in one.client)
