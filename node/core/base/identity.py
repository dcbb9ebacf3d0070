"""Comparison of users' names, for rules that need two different people."""

import unicodedata
from collections.abc import Iterable

CLIENT_LOGIN = "client "  # begins the login of a system that acts through the API


def is_same_person(names: Iterable[str], others: Iterable[str]) -> bool:
    """Return whether any of a person's names (sign-in name, full name) is among another's.

    Ignores case, character width, spaces, punctuation and the order of given and family name.
    """
    return not _keys(names).isdisjoint(_keys(others))


def _keys(names: Iterable[str]) -> set[str]:
    keys = set[str]()
    for name in names:
        folded = unicodedata.normalize("NFKC", name).casefold()
        words = "".join(" " if unicodedata.category(one)[0] in "CPZ" else one for one in folded).split()
        keys |= {name, "".join(words), "".join(reversed(words)), "".join(sorted(words))}
    return keys - {""}
