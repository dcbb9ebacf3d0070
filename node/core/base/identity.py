"""The forms of a login, and the comparison of users' names for rules that need two different people."""

import unicodedata
from collections.abc import Iterable

CLIENT_LOGIN = "client "  # begins the login of a system that acts through the API
FOR_GUEST = " for "  # joins the login of a sponsor's user and the id of the guest for which the user acts
SERVING = " serving "  # joins the login of a desk user and the LEI of the firm for which the user acts


def build_desk_login(login: str, lei: str) -> str:
    """Return the login under which a desk user acts for a firm. Audit records have it."""
    return f"{login}{SERVING}{lei}"


def is_desk_login(login: str) -> bool:
    """Return whether a login is that of a desk user who acts for a firm, on the page or by the API."""
    return SERVING in login


def own_login(login: str) -> str:
    """Return the name under which a desk user has signed in; any other login is returned unchanged."""
    return login.removeprefix(CLIENT_LOGIN).partition(SERVING)[0] if is_desk_login(login) else login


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
