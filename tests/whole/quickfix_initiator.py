"""A client's plain QuickFIX engine: it sends each line of its input, and prints each business message.

Arguments: its folder, the node's port, and any other QuickFIX settings. It queues while disconnected, and
never resets its numbers unless a setting says so. The file `logged-on` in its folder shows its state.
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

    toAdmin = fromAdmin = toApp = _ignore  # noqa: N815 - QuickFIX's names

    def onCreate(self, session: fix.SessionID) -> None:
        """Keep the session's name."""
        self.session = session.toString()

    def onLogon(self, _: object) -> None:
        """Show the logon."""
        Path(sys.argv[1], "logged-on").touch()

    def onLogout(self, _: object) -> None:
        """Show the logout."""
        Path(sys.argv[1], "logged-on").unlink(missing_ok=True)

    def fromApp(self, message: fix.Message, _: object) -> None:
        """Print a message."""
        print(message.toString().replace("\x01", "|"), flush=True)


def main(folder: str, port: str, *more: str) -> None:
    (file := Path(folder, "engine.cfg")).write_text(
        SETTINGS.format(folder, port, DICTIONARY) + "\n".join(more)
    )
    settings, dictionary, printer = fix.SessionSettings(str(file)), fix.DataDictionary(DICTIONARY), Printer()
    stores, is_checked = fix.FileStoreFactory(settings), False
    make = fix.SocketAcceptor if "ConnectionType=acceptor" in more else fix.SocketInitiator
    engine, session = make(printer, stores, settings), fix.SessionID()
    session.fromString(printer.session)
    engine.start()
    for line in sys.stdin:
        fix.Session.sendToTarget(fix.Message(line.rstrip("\n"), dictionary, is_checked), session)
    os._exit(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
