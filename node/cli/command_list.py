"""The table of commands, from which the command line, its help and the command reference are built.

The table imports no command, because that takes seconds. A command that only reads may also be listed in
node.core.base.served_commands, so that a running node answers it at once.
"""

from typing import NamedTuple


class Command(NamedTuple):
    """A command or a group of commands.

    name: the words after `yakujo`. summary: its line in the help, which fits 80 columns.
    source: its function or Typer in node.cli, as `module.name`, or `module` if both are named alike.
    A group whose commands follow in the table has none.
    """

    name: str
    summary: str
    source: str = ""


SECTIONS = {
    "Try Yakujo": (
        Command("demo", "Confirm a day's trades locally; --stay adds a browser tour", "demo"),
        Command("bench", "Measure a node's throughput and latency", "bench"),
    ),
    "Run a node": (
        Command("init", "Create a node's folder for a trial or a member", "init"),
        Command("check", "Check settings, keys, mappings and ports before a start", "check"),
        Command("run", "Run the node until SIGTERM or Ctrl-C", "run"),
        Command("status", "Show the node's health, and what needs your attention", "status"),
        Command("reload", "Apply changed settings without a restart", "reload"),
        Command("backup", "Take, list and restore backups", "backup"),
        Command("node", "Install, recover, fail over or downgrade a node; test alarms"),
        Command("node install", "Install the node as a systemd service", "install"),
        Command("node test-alarm", "Send a test alarm to all recipients", "alarm.send_test_alarm"),
        Command("node retry", "Retry work that an internal error has set aside", "retry"),
        Command("node recover", "Bring a node back after any loss of data: start here", "recover"),
        Command("node replace-store", "Replace only a damaged store, from the ledger", "restore"),
        Command("node quarantine", "Show or end the quarantine after a recovery", "quarantine"),
        Command("node standby", "Set up a standby host from a backup", "standby"),
        Command("node takeover", "Fail over: make this standby the active host", "standby.takeover"),
        Command("node finalize", "Make an upgrade final, or keep the way back open", "finalize"),
        Command("node downgrade", "Convert the store for the previous release", "downgrade"),
        Command("node shadow", "Compare a node with the system that it will replace", "shadow"),
        Command("node drill", "Rehearse a failure or an upgrade in a test network", "drill"),
    ),
    "Follow trades": (
        Command("trade", "List trades and breaks, explain one, or show statistics"),
        Command("trade list", "List all trades, latest first", "trades"),
        Command("trade breaks", "Sum up the open trades by cause, and by who must act", "today"),
        Command("trade explain", "Explain why one trade is open, and how to correct it", "why"),
        Command("trade history", "Show what happened to a message or a trade", "trace"),
        Command("trade stats", "Count trades that were on time, late or corrected", "stats"),
        Command("settlement", "Stop or resume instructions to custodians; record a cancellation"),
        Command("settlement instructing", "Stop or resume a firm's instructions", "instructing"),
        Command("settlement cancelled", "Record a custodian's cancellation by phone", "cancelled"),
    ),
    "Connect clients": (
        Command("client", "Add a client, list its rejected messages, or resend answers"),
        Command("client add", "Draft a client from a sample file or FIX log", "client_add.add"),
        Command("client sign", "Sign a provider's request to add a client, as the firm", "client_sign.sign"),
        Command("client activate", "Start the drafted clients whose requests are signed", "client.activate"),
        Command("client replay", "Check a client's past messages; nothing is sent", "replay"),
        Command("client practise", "Act as a client's counterparty in a trial network", "practise"),
        Command("client rejections", "List rejected messages with their reasons", "refused"),
        Command("client resend", "Resend answers that a client has lost", "resend"),
        Command("client alliance", "Check SWIFT Alliance files; list SWIFT's reports", "alliance"),
        Command("map", "Draft, try and test the mapping for a client's files", "map"),
        Command("fix", "Manage FIX sessions, read their logs, and onboard FIX clients", "fix"),
        Command("user", "Manage the users of the web page, and export their actions"),
        Command("user list", "List the users and what each can see", "page.people"),
        Command("user add", "Add a user", "page.add"),
        Command("user invite", "Print a sign-in link for a new user or a lost password", "page.invite"),
        Command("user password", "Set a user's password", "page.password"),
        Command("user remove", "Revoke a user's access", "page.remove"),
        Command("user actions", "Export users' actions and notes for an auditor", "page.acts"),
        Command("user trial", "Print a sign-in link for a trial node", "page.trial"),
    ),
    "Govern the network": (
        Command("network", "Found or join a network; list members; vote on proposals"),
        Command("network members", "List members, delegations and open votes", "members"),
        Command("network decisions", "List proposals and their votes", "decisions"),
        Command("network approve", "Approve a pending proposal", "decisions.approve"),
        Command("network withdraw", "Withdraw a vote from a pending proposal", "decisions.withdraw"),
        Command("network invite", "Write an invitation for another provider", "invite"),
        Command("network join", "Create a node from an invitation", "invite.join"),
        Command("network admit", "Vote to admit a provider as a member", "votes.admit"),
        Command("network remove", "Vote to remove a member", "votes.remove"),
        Command("network replace-key", "Vote to replace a member's signing key", "votes.replace_key"),
        Command("network assemble", "Build the network file from the founders' cards", "assemble"),
        Command("network sign", "Sign the network file as a founder", "sign"),
        Command("firm", "Create a firm's identity, authorize providers, submit statements"),
        Command("firm identity", "Create a firm's identity (its signing key)", "identity"),
        Command("firm delegate", "Authorize a provider to act for a firm", "delegate"),
        Command("firm move", "Move a firm between a provider's nodes", "move"),
        Command("firm revoke", "End a provider's authority to act for a firm", "delegate.revoke"),
        Command("firm replace-identity", "Replace a firm's key", "identity.replace_identity"),
        Command("firm submit", "Put a firm's signed statement on the ledger", "submit"),
        Command("firm document", "Show a document agreed between two firms", "document"),
        Command("propose", "Propose rules, SSIs, a relationship, a correction and more", "propose"),
        Command("rules", "Show, check and try matching rules: tolerances, commission, tax", "rules"),
        Command("data", "Maintain master data: funds, securities and holiday calendars"),
        Command("data apply", "Merge a file into the master data, after a preview", "apply"),
        Command("data securities", "List securities, or import a list of them", "securities"),
        Command("data calendar", "Draft or extend a market's business days", "calendar"),
        Command("keys", "Manage keys, API tokens and read access to messages", "keys"),
        Command("ledger", "Export and verify proofs; audit, scrub or rebuild the ledger"),
        Command("ledger prove", "Export a proof that an entry is on the ledger", "prove"),
        Command("ledger verify", "Verify an exported proof offline", "verify"),
        Command("ledger audit", "Compute every result in the archive again, and compare", "audit"),
        Command("ledger scrub", "Check the archive on this disk for corruption", "scrub"),
        Command("ledger rebuild", "Rebuild the shared stream after most servers lost it", "rebuild"),
        Command("ledger relocate", "Move a former member's ledger replica", "relocate"),
    ),
}
"""The headings of `yakujo --help` with their commands, in the order in which users need them."""

SIGNING_MODULES = frozenset({"client_sign", "delegate", "identity", "keys", "propose", "rules", "verify"})
"""The modules whose commands a firm runs on its own desktop. They load without POSIX calls."""

COMMANDS = tuple(command for section in SECTIONS.values() for command in section)
