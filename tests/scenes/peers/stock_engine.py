"""A client's FIX 4.4 engine that validates all it receives, as a program: SETTINGS DICTIONARY.

It sends each line of its input, and prints its logon, the messages that it accepts, and its Rejects.
"""

import os
import sys

import quickfix as fix


def show(message):
    print(message.toString().replace("\x01", "|"), flush=True)


class Printer(fix.Application):
    """quickfix's callbacks."""

    def onCreate(self, session):
        """Keep the session's name."""
        self.session = fix.SessionID()
        self.session.fromString(session.toString())

    def onLogon(self, _):
        """Say that messages can be sent."""
        print("logon", flush=True)

    def toAdmin(self, message, _):
        """Print a Reject."""
        if message.getHeader().getField(35) == "3":
            show(message)

    def fromApp(self, message, _):
        """Print an accepted message."""
        show(message)

    fromAdmin = toAdmin  # noqa: N815 - quickfix's name
    onLogout = toApp = lambda *_: None  # noqa: N815 - quickfix's names


if __name__ == "__main__":
    printer, settings, stores = Printer(), fix.SessionSettings(sys.argv[1]), fix.MemoryStoreFactory()
    dictionary, initiator = fix.DataDictionary(sys.argv[2]), fix.SocketInitiator(printer, stores, settings)
    initiator.start()
    for line in sys.stdin:
        text = f"8=FIX.4.4|9=0|{line.strip()}|10=000|".replace("|", "\x01")
        fix.Session.sendToTarget(fix.Message(text, dictionary, False), printer.session)  # noqa: FBT003 - no checksum
    os._exit(0)
