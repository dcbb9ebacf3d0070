"""Faults to plant in a copy of the product, each with the compared case and the place where it shows."""

from pathlib import Path

RANDOM, RESENT = "random 9 2 6", "resent 9 0 2"
FAULTS = {
    "a wrong code in an instruction": (
        ("mappings/mt/MT541.toml", 'value = "ACTU"', 'value = "PREM"'),
        RANDOM,
        "deliveries",
    ),
    "an incomplete instruction is not held": (
        ("canonical/settlement/would_fail.py", "\ndef lacking(", "\nlacking = lambda _: ()\ndef unused("),
        RANDOM,
        "dispatches .hold",
    ),
    "a resend is taken for a new message": (
        ("node/pipeline/inbound/resends.py", "if not sent.reference or", "if sent.reference or"),
        RESENT,
        "submissions",
    ),
    "a list miscounts funds": (
        ("node/reporting/inspection/trades.py", "=summary.funds_total", "=summary.funds_total + 1"),
        RANDOM,
        "commands list [][].funds_total",
    ),
}


def plant(folder: Path, path: str, old: str, new: str) -> None:
    """Replace one text in a copy of the product."""
    text = (folder / path).read_text(encoding="utf-8")
    assert text.count(old) == 1, f"{path} has changed: plant the fault anew"
    (folder / path).write_text(text.replace(old, new), encoding="utf-8")
