"""Builds `Words`, the English and Japanese form of one text, from the message catalogue."""

from collections.abc import Iterable

from adapters.messages import render_both
from node.reporting.breaks.base.models import Words


def words(code: str, /, **parameters: object) -> Words:
    """Render a code in both languages. A parameter that is `Words` or a pair has a value for each."""
    values = {name: (one.en, one.ja) if isinstance(one, Words) else one for name, one in parameters.items()}
    english, japanese = render_both(code, **values)
    return Words(en=english, ja=japanese)


def join_words(separator: str, parts: Iterable[Words]) -> Words:
    """Join texts with the separator that has this code."""
    between, listed = words(separator), list(parts)
    return Words(en=between.en.join(one.en for one in listed), ja=between.ja.join(one.ja for one in listed))


def untranslated(text: str) -> Words:
    """Return a name or a figure, which is the same in both languages."""
    return Words(en=text, ja=text)
