"""Configuration checks for the web page and its users."""

from collections.abc import Collection, Iterator

from adapters.errors import YakujoError
from adapters.links.http.server import ListenAddress
from node.consortium.setup.page_settings import PageSettings
from node.workflow.users.proxy import AuthProxy
from node.workflow.users.roster_entry import Entries


def find_page_problems(page: PageSettings) -> Iterator[str]:
    """Yield a message for each certificate or proxy secret of the page that cannot be used."""
    try:
        ListenAddress(page.host, page.port, page.certificate_file, page.key_file).tls()
    except ValueError as error:
        yield f"[page]: {error}"
    try:
        if page.proxy is not None:
            AuthProxy(page.proxy)
    except YakujoError as error:
        yield f"[page.proxy]: {error}"


def find_unserved_users(entries: Entries, served: Collection[str]) -> Iterator[str]:
    """Yield a warning for each user whose institution is not among the LEIs that this SP serves."""
    for name, entry in entries.items():
        lei = entry.person.rights.institution
        if lei and lei not in served:
            yield f"person {name}: this provider does not act for {lei}, so the page shows no trades"
