"""The list of commands in `yakujo --help`, grouped in the order in which users need them.

The list imports no command, because that takes seconds.
"""

import re
from datetime import datetime
from typing import Any

import typer
from typer.core import TyperGroup
from typing_extensions import override

LISTED = {
    "Set up a node and run it": {
        "init": "Make a node's folder: a trial, or a member's keys",
        "check": "Check settings, keys, mappings and ports",
        "run": "Run the node until SIGTERM or Ctrl-C",
        "install": "Make the node a service of systemd",
        "reload": "Apply changed settings without a restart",
    },
    "Look at a node and its trades": {
        "status": "Show the node's health, and what needs your attention",
        "today": "Say what is open, why, and who must act",
        "why": "Explain one open trade in a few lines",
        "trades": "List the trades, the latest first",
        "trace": "Show the status of one trade, the reasons and its history",
        "refused": "List rejected messages, and what clients received",
        "stats": "Count trades: on time, late, still open, corrected",
        "alarm": "Send a test notice to everybody who is told of alarms",
    },
    "Connect clients and look after them": {
        "page": "Let people open the node's page in a browser",
        "practise": "Answer a client in a trial, each trade otherwise",
        "map": "Write the mapping for a client's files",
        "fix": "Manage FIX sessions, and set up clients that use FIX",
        "replay": "Check a client's past messages; nothing is sent",
        "resend": "Deliver answers to a client again",
        "cancelled": "Say that a custodian has cancelled, by telephone",
        "instructing": "Say that an institution no longer instructs custodians",
        "shadow": "Try a node beside the system that it is to replace",
    },
    "Found a network": {
        "identity": "Make an institution's identity, with which it signs",
        "delegate": "Let an SP act for an institution",
        "assemble": "Make the network file from the founders' cards",
        "sign": "Sign the network file as a founder",
    },
    "Decide with other members and institutions": {
        "members": "List the members, who acts for whom, and open votes",
        "decisions": "List proposals, and who voted for them",
        "propose": "Propose rules, master data, a correction and more",
        "approve": "Approve a pending proposal",
        "withdraw": "Withdraw a vote from a pending proposal",
        "document": "Show what two institutions agree on",
        "rules": "Show, check, compare and try rules of two institutions",
        "calendar": "Draft a market's business days",
        "admit": "Vote to admit an SP as a member",
        "remove": "Vote to remove a member",
        "relocate": "Move a former member's copy of the ledger",
        "replace-key": "Vote to replace a member's signing key",
        "submit": "Put an institution's signed statement on the ledger",
        "revoke": "Write the statement that an SP no longer acts for it",
        "replace-identity": "Write the statement that another identity signs",
    },
    "Keys, proofs and audits": {
        "keys": "Manage a node's keys, and who can read which messages",
        "prove": "Export a proof that an entry is on the ledger",
        "verify": "Check such a proof without a node or a network",
        "audit": "Check a whole archive: apply it again and compare",
    },
    "Keep and repair a node's data": {
        "backup": "Back up a running node, and bring it back",
        "retry": "Retry work that an internal error has set aside",
        "scrub": "Read the whole archive again and check it",
        "restore": "Replace a damaged or lost store with a new one",
        "rebuild": "Rebuild the ledger's stream after most servers lost it",
        "downgrade": "Convert the store for an earlier release",
    },
    "Demonstrate and measure": {
        "demo": "Confirm a day's trades through three SPs on this machine",
        "drill": "Cause a fault, and check that the promises for it hold",
        "bench": "Measure a node from raw message to native result",
    },
}
"""The help's headings with their commands. Each command fits one line of 80 columns."""

COMMANDS = tuple(name for group in LISTED.values() for name in group)


_EXAMPLE = datetime(2026, 11, 20, 15, 50)  # noqa: DTZ001 - as somebody types it
_FORMS = re.compile(r"does not match the formats (.+)\.$")


def _in_words(fault: str) -> str:
    """Reword an argument error without programmer's jargon."""
    told = fault.removeprefix("Value error, ")
    if forms := _FORMS.search(told):
        examples = re.findall(r"'([^']+)'", _EXAMPLE.strftime(forms[1]))
        return f"{told[: forms.start()]}cannot be: write it as {' or '.join(examples)}"
    numbers = {"valid integer": "write a whole number, as digits alone", "valid number": "write a number"}
    return next((remedy for word, remedy in numbers.items() if word in told), told)


class RootCommandGroup(TyperGroup):
    """The top-level command group, which lists commands under headings and rewords argument errors."""

    @override
    def invoke(self, ctx: Any) -> Any:
        """Run the command that was typed."""
        try:
            return super().invoke(ctx)
        except typer.BadParameter as error:
            error.message = _in_words(error.message)
            raise

    def format_commands(self, ctx: Any, formatter: Any) -> None:  # noqa: ARG002 - typer gives it
        """List the commands under their headings."""
        width = max(map(len, COMMANDS))
        for heading, group in LISTED.items():
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(width), text) for name, text in group.items()])
