"""Records rejected FIX logons, and sanitizes remote text for display."""

from adapters import refused_logons
from adapters.refused_logons import KEPT_MAX, RefusedLogonError

__all__ = ["KEPT_MAX", "RefusedFixLogons", "RefusedLogonError", "shown"]


class RefusedFixLogons(refused_logons.RefusedLogons):
    """The bounded log of rejected logons for all FIX sessions."""

    def __init__(self) -> None:
        super().__init__("fix_logon_refused")


def shown(text: str, characters_max: int = 32) -> str:
    """Truncate untrusted text and replace all but printable ASCII by "?"; "nothing" if empty."""
    plain = (sign if sign.isascii() and sign.isprintable() else "?" for sign in text[:characters_max])
    return "".join(plain) or "nothing"
