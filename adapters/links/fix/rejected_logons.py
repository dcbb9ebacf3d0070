"""Records rejected FIX logons, and sanitizes remote text for display."""

from adapters import rejected_logons
from adapters.rejected_logons import KEPT_MAX, LogonRejectedError

__all__ = ["KEPT_MAX", "LogonRejectedError", "RejectedFixLogonLog", "sanitize_for_log"]


class RejectedFixLogonLog(rejected_logons.RejectedLogonLog):
    """The bounded log of rejected logons for all FIX sessions."""

    def __init__(self) -> None:
        super().__init__("fix_logon_refused")


def sanitize_for_log(text: str, characters_max: int = 32) -> str:
    """Truncate untrusted text and replace all but printable ASCII by "?"; "nothing" if empty."""
    plain = (sign if sign.isascii() and sign.isprintable() else "?" for sign in text[:characters_max])
    return "".join(plain) or "nothing"
