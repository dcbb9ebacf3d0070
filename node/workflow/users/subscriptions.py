"""Where users and firms have chosen to get notices: a user's mail address, or a firm's webhook.

Each choice is a small file beside the sessions. Backups, a standby and a firm's move take them along.
"""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Final
from urllib.parse import unquote, urlsplit

from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.workflow.users.roster import SIGN_INS

FOLDER: Final = "subscriptions"
FIRM: Final = "firm "  # before an LEI, it names the owner of a webhook. No login has a space
_MAIL_ADDRESS: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9._%+'-]{0,63}@[A-Za-z0-9][A-Za-z0-9.-]{0,188}")
_PLAIN_URL: Final = re.compile(r"https?://[A-Za-z0-9.:\[\]-]+([/?][!$-\[\]-~]{0,2000})?")


class Subscription(OutputModel):
    """The destination of a user's or a firm's notices.

    address: a mail address, or a webhook's URL, which is a secret. full_name: of the user who chose it.
    deputy: the login of the colleague who also gets the user's reminders.
    """

    address: str
    language: str
    full_name: str
    deputy: str = ""


class Subscriptions:
    """The subscriptions of a node, by their owner: a user's login, or FIRM and an LEI."""

    def __init__(self, data_folder: Path) -> None:
        self._folder = data_folder / SIGN_INS / FOLDER

    def list_owners(self) -> list[str]:
        """List the users and firms that have a subscription."""
        return sorted(file.stem for file in self._folder.glob("*.json"))

    def load(self, owner: str) -> Subscription | None:
        """Return a subscription, if there is one. Raises OSError, and ValidationError if it is damaged."""
        try:
            return Subscription.model_validate_json((self._folder / f"{owner}.json").read_bytes())
        except FileNotFoundError:
            return None

    def save(self, owner: str, subscription: Subscription | None) -> None:
        """Replace a subscription, or end it."""
        file = self._folder / f"{owner}.json"
        if subscription is None:
            file.unlink(missing_ok=True)
        else:
            self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_private(file, subscription.model_dump_json().encode())


def is_mail_address(text: str) -> bool:
    """Return whether a text is one plain mail address."""
    return _MAIL_ADDRESS.fullmatch(text) is not None


def is_allowed_webhook(url: str, allowed: Iterable[str]) -> bool:
    """Return whether a URL is one that the operator allows, or lies below one."""
    if not _PLAIN_URL.fullmatch(url):
        return False
    try:
        asked = urlsplit(url)
    except ValueError:
        return False
    # The client or the server would resolve these to a path outside the allowed one.
    if ".." in (path := unquote(asked.path)) or "\\" in path:
        return False
    return any(
        (asked.scheme, asked.netloc.lower()) == (one.scheme, one.netloc.lower())
        and f"{asked.path}/".startswith(f"{one.path.rstrip('/')}/")
        and one.query in ("", asked.query)
        for one in map(urlsplit, allowed)
    )
