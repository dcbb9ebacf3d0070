"""`yakujo practise`: act as the counterparty in a trial network."""

import time
from typing import Annotated

import typer

from node.commands.options import HERE, Folder, readable_settings
from node.daemon.operating import READ_AGAIN, Order, operate
from node.setup.data_folder import is_running
from node.store.store import STORE_FILE
from node.trials.practise.practice import LOOK_SECONDS, Practice
from node.trials.practise.turns import COMING, Turn


def practise(
    folder: Folder = HERE,
    *,
    answer: Annotated[
        Turn | None,
        typer.Option(
            metavar="ANSWER",
            help=f"Answer every trade in this way, not in each in turn: {', '.join(Turn)}.",
            show_default=False,
        ),
    ] = None,
) -> None:
    """Act as the counterparty of every trade that a client sends in a trial network, until Ctrl-C.

    It runs beside a trial node made by `yakujo init`, and prints what it receives and does. The first trade
    matches, the next is one yen off, the next is rejected, and so on, until the client has seen each answer.
    After a restart it resumes. In any other network it does nothing and says why.
    """
    settings = readable_settings(folder)
    practice = Practice(folder, settings, answer, _say)
    is_new = practice.connect()
    if not is_running(settings.data_folder):
        _say(f"No node runs yet: start it with `yakujo run {folder}` in another terminal.")
    elif is_new:
        for text in operate(settings, Order(word=READ_AGAIN)).refused:
            _say(f"The node does not take the other side as a client: {text}")
            raise typer.Exit(1)
    _say(f"Send a trade from your system. The first one {COMING[practice.coming]}. Ctrl-C ends this.")
    try:
        while True:
            if (settings.data_folder / STORE_FILE).exists():
                practice.look()
            time.sleep(LOOK_SECONDS)
    except KeyboardInterrupt:
        _say("Ended. Start it again to go on where you were.")


def _say(text: str) -> None:
    print(text, flush=True)
