"""A client's plain QuickFIX engine: it sends each line of its input, and prints each business message.

Arguments: its folder, and the node's port. It queues while disconnected, and never resets its numbers.
"""

import os
import sys
from pathlib import Path

import quickfix as fix

DICTIONARY = f"{sys.prefix}/share/quickfix/FIX44.xml"
SETTINGS = """[DEFAULT]
ReconnectInterval=1
[SESSION]
ConnectionType=initiator
BeginString=FIX.4.4
SenderCompID=BROKER
TargetCompID=YAKUJO
NonStopSession=Y
HeartBtInt=30
SocketConnectHost=127.0.0.1
FileStorePath={}
SocketConnectPort={}
DataDictionary={}
"""


class Printer(fix.Application):
    """The engine's application."""

    def _ignore(self, *_: object) -> None:
        pass

    onCreate = onLogon = onLogout = toAdmin = fromAdmin = toApp = _ignore  # noqa: N815 - QuickFIX's names

    def fromApp(self, message: fix.Message, _: object) -> None:
        """Print a message."""
        print(message.toString().replace("\x01", "|"), flush=True)


def main(folder: str, port: str) -> None:
    (file := Path(folder, "engine.cfg")).write_text(SETTINGS.format(folder, port, DICTIONARY))
    settings, dictionary, printer = fix.SessionSettings(str(file)), fix.DataDictionary(DICTIONARY), Printer()
    stores, is_checked = fix.FileStoreFactory(settings), False
    initiator = fix.SocketInitiator(printer, stores, settings)
    initiator.start()
    for line in sys.stdin:
        fix.Session.sendToTarget(fix.Message(line.rstrip("\n"), dictionary, is_checked))
    os._exit(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
