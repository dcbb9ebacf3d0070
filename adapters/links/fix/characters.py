"""Re-encodes the Encoded fields of outgoing FIX messages in the client's character set.

quickfix sends only UTF-8, so messages are rewritten on their way out. A character that the set lacks becomes
a question mark.
"""

from collections.abc import Callable, Set
from dataclasses import replace
from functools import partial

from adapters.format import Fields
from adapters.formats.fix.dictionary import load
from adapters.formats.fix.format import FixFormat
from adapters.formats.fix.text import DEFAULT_CHARSET, make_encodable
from adapters.links.fix.settings import FixSession

_NAMED = f"\x01347={DEFAULT_CHARSET}\x01".encode()


def build_transcoder(session: FixSession) -> Callable[[bytes], bytes]:
    """Build the function that re-encodes outgoing messages in a session's character set."""
    if session.charset == DEFAULT_CHARSET:
        return bytes
    codec = FixFormat(load(session.dictionaries[-1]), session.begin_string)
    return partial(_written, codec, session.charset)


def _written(codec: FixFormat, charset: str, message: bytes) -> bytes:
    if _NAMED not in message:
        return message
    [decoded] = codec.decode(message)
    fields = {**_sayable(decoded.fields, codec.dictionary.encoded_tags, charset), "347": charset}
    return codec.encode((replace(decoded, fields=fields),))


def _sayable(fields: Fields, encoded: Set[str], charset: str) -> Fields:
    found: Fields = {}
    for tag, value in fields.items():
        if isinstance(value, list):
            found[tag] = [_sayable(entry, encoded, charset) for entry in value]
        else:
            found[tag] = (
                make_encodable(value, charset) if tag in encoded and isinstance(value, str) else value
            )
    return found
