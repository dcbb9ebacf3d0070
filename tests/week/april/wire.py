"""FIX encoding. Fields are a dictionary by tag; a list is a repeating group, and None is left out."""

from datetime import UTC, date, datetime

from .firms import PROVIDER


def _text(value, firm):
    if isinstance(value, datetime):
        stamp = f"{value.astimezone(UTC):%Y%m%d-%H:%M:%S.%f}"
        return stamp[:21] if firm.channel == "FIX.4.4" else stamp[:17]
    return f"{value:%Y%m%d}" if isinstance(value, date) else str(value)


def _flatten(fields, firm):
    for tag, value in fields.items():
        if value is None or value == []:
            continue
        if isinstance(value, list):
            yield f"{tag}={len(value)}\x01"
            for entry in value:
                yield from _flatten(entry, firm)
        else:
            yield f"{tag}={_text(value, firm)}\x01"


def encode(firm, sequence, at, fields):
    """Return a complete message from a firm to the provider."""
    header = {35: fields[35], 49: firm.comp_id, 56: PROVIDER, 34: sequence, 52: at}
    body = "".join(_flatten(header | fields, firm))
    message = f"8={firm.channel}\x019={len(body)}\x01{body}".encode("latin-1")
    return message + b"10=%03d\x01" % (sum(message) % 256)


def decode(content):
    """Return the first value of each tag in a message."""
    fields = {}
    for part in content.split(b"\x01"):
        tag, _, value = part.partition(b"=")
        if tag.isdigit() and value:
            fields.setdefault(int(tag), value.decode("latin-1"))
    return fields
