"""Find errors in client configuration files, which a running node ignores until they are fixed."""

from collections.abc import Sequence

from adapters.errors import YakujoError
from node.clients.canonical_client import client_of
from node.clients.settings_files import contents, known_settings
from node.inspection.view import View
from node.setup.data_folder import is_running


def wrong_files(view: View, unreadable: Sequence[str]) -> tuple[str, ...]:
    """List the errors in client files, worded as by `yakujo reload` and `yakujo check`.

    unreadable: errors found earlier. Files that a running node has loaded unchanged are not checked again.
    """
    settings, found = view.settings, list(unreadable)
    node = known_settings(settings.data_folder) if is_running(settings.data_folder) else None
    if node is not None and node.files == contents(settings):
        return tuple(found)
    for client in settings.clients:
        try:
            client_of(client, view.register.now, settings.provider_bic)
        except (YakujoError, OSError) as error:  # OSError: a folder that this user may not look into
            found += str(error).splitlines()
    return tuple(dict.fromkeys(found))
