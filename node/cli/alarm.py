"""`yakujo node test-alarm`: test the delivery of alarms by webhook and mail."""

import asyncio

import typer

from adapters.clock import current_time
from node.cli.options import HERE, AsJson, Folder, print_json
from node.cli.prose import print_prose
from node.consortium.network.loader import load_network
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import SettingsError, load_without_clients
from node.core.base.exit_codes import FOUND
from node.core.base.output_model import OutputModel
from node.operations.monitoring.notices import build_notice
from node.operations.monitoring.receivers import (
    NoticeDeliveryError,
    RecipientsRefusedError,
    Send,
    build_senders,
)


class AlarmTestResult(OutputModel):
    """The result of sending a test alarm. by: webhook or mail. answer: the response, or the error."""

    by: str
    taken: bool
    answer: str


def send_test_alarm(folder: Folder = HERE, *, as_json: AsJson = False) -> None:
    """Send a test alarm to the webhook and mail addresses in node.toml, and print the responses.

    The node need not be running. Exit code 1: at least one of them did not accept it.
    """
    settings = load_without_clients(folder / NODE_FILE)
    network = settings.network_file
    receivers = build_senders(settings.alarms, load_network(network).time_zone if network.exists() else "UTC")
    if not receivers:
        raise SettingsError(
            f"{folder / NODE_FILE} has no alarm recipients: add [alarms.webhook] or [alarms.mail]"
        )
    found = asyncio.run(_try(settings.sp, receivers))
    if as_json:
        print_json(found)
    else:
        for one in found:
            print_prose(f"{one.by}: {'taken' if one.taken else 'NOT taken'}: {one.answer}")
    raise typer.Exit(0 if all(one.taken for one in found) else FOUND)


async def _try(sp: str, receivers: dict[str, Send]) -> list[AlarmTestResult]:
    text = "this is a test alarm from an operator; nothing is wrong"
    notice, found = build_notice(sp, "test", "test", text, current_time()), []
    for name, send in receivers.items():
        try:
            found.append(AlarmTestResult(by=name, taken=True, answer=await send(notice)))
        except RecipientsRefusedError as error:
            found.append(AlarmTestResult(by=name, taken=error.accepted > 0, answer=str(error)))
        except NoticeDeliveryError as error:
            found.append(AlarmTestResult(by=name, taken=False, answer=str(error)))
    return found
