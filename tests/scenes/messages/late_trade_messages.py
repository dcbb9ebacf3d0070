"""Messages about trades that are already archived, and queries for their effect."""

import random

from scenes.messages.messages import HEADER, block, file, fix, report
from scenes.messages.native_messages import broker_cancellation
from scenes.nodes.scene import Node

MATCHED = (
    "SELECT * FROM said ORDER BY position",
    "SELECT * FROM reference WHERE kind NOT GLOB '* copy*' ORDER BY reference, position, kind",
    "SELECT * FROM outcome ORDER BY position, rowid",
    "SELECT * FROM state ORDER BY key",
    "SELECT * FROM decided ORDER BY position",
    "SELECT * FROM attested ORDER BY position, sp",
)
OWN = (
    "SELECT client, kind, status, source FROM delivery ORDER BY client, number",
    "SELECT id, client, origin, digest, bytes, state FROM raw ORDER BY id",
    "SELECT source, client, echo, raw, fate FROM submission ORDER BY source, client",
    "SELECT client, source, reference FROM refused ORDER BY rowid",
    # Only a node that copies a replacement to its clients makes up these references.
    "SELECT reference, sender, counterparty FROM reference WHERE kind GLOB '* copy*' ORDER BY 1, 2, 3",
)


def corrected(reference: str, replaces: str, order: str, commission: str) -> bytes:
    new = report(reference, order=order, commission=commission).replace(b"\x0171=0\x01", b"\x0171=1\x01")
    fields = [tuple(part.split("=", 1)) for part in new.decode().split("\x01")[2:-2]]
    return fix(*fields[:7], ("795", replaces), *fields[7:])


def changed(kind: str, reference: str, original: str, **said: str) -> bytes:
    """An investor's file that corrects (訂正) or cancels (取消) a block."""
    rows = block(reference, **said).replace("新規", kind).replace("\r\n", f",{original}\r\n")
    return (HEADER.replace("\r\n", ",元参照番号\r\n") + rows).encode("cp932")


def new_trade(number: int) -> list[tuple[str, bytes]]:
    return [("broker", report(f"B{number}")), ("investor", file(block(f"A{number}", order=f"B{number}")))]


def late_messages(chance: random.Random, number: int, step: int) -> list[tuple[str, bytes]]:
    """List the messages that clients may send about an earlier trade."""
    theirs, ours, commission = f"B{number}", f"A{number}", str(56_000 + step)
    correction = ("broker", corrected(f"C{step}", theirs, theirs, commission))
    consent = ("investor", changed("訂正", f"G{step}", ours, order=theirs, commission=commission))
    cancellation = ("broker", broker_cancellation(f"X{step}", theirs))
    withdrawal = ("investor", changed("取消", f"H{step}", ours, order=theirs))
    return chance.choice(
        [
            [correction, consent],
            [consent, correction],
            [cancellation, withdrawal],
            [withdrawal, cancellation],
            [correction],
            new_trade(number),  # sent again
            [("broker", report(theirs, commission=commission))],  # a reference used twice
            [("broker", report(f"D{step}", order=theirs))],  # a second report on the same order
            [("investor", file(block(f"E{step}", order=theirs), block(f"F{step}")))],
        ]
    )


EVERYTHING = (*MATCHED, *OWN, "SELECT number, id, bytes, queued, delivered FROM delivery ORDER BY number")


def waiting(node: Node) -> list[str]:
    """The alarms about waiting work. That about the file itself follows within a minute."""
    return [text for key, text in node.alarms().items() if key != "old days/files"]
