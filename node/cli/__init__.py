"""The command line, assembled here from one module per command.

Only the module of the typed command is imported, because importing all takes a second.

Exit codes for all commands: 0 done, 1 done with findings that need attention, 2 not done because of a bad
argument, setting or file, explained in one sentence on standard error. `yakujo run` has two more.

The frame:
    command_list, command_groups                   the table of commands, and the help of its groups; start
                                                   here
    options, host_role                             shared arguments and loaders; the refusal of a command on a
                                                   standby
    command_server, served_command,                run read-only commands in copies of a process that has
    forked_process                                 their code loaded
    loaded_code, sandbox_view                      detect that this process has other code or files than its
                                                   client
    fitted_console, prose, line_wrapping           fit text to the terminal
    plain_table, progress_bar, market_clock        print tables, progress and times
    market_notice                                  prints a notice about markets with its command

Setting up a node and a network:
    init, check, install, run, reload              create, check, install, run and reload a node
    assemble, sign                                 build and sign the founders' network file
    invite, votes, members                         invite, admit, remove and list members
    propose, decisions, governance_submit          start, approve and submit decisions
    apply, change_review, calendar, securities     `data`: change master data, after showing the effect
    keys, keys_own, keys_api, page                 keys, grants and API tokens; the page's users

Connecting a firm:
    client_add, client_addition                    `client add`; the client's firm and signing request
    client_handover, client_screen                 the firm's files; the output, on one screen
    client_drafting, client_questions              its draft and questions
    table_interview                                those about a table, at a terminal
    client_proof, client_rehearsal                 its trial of the samples, and its rehearsal
    client_sign, client                            the firm signs, and the provider activates
    identity, delegate, document, move             `firm`: its identity key, providers and agreements, and its
                                                   move to another node
    statement_files, submit, fund_grant,           write and submit a firm's signed statements and grants
    desk_grant
    rules, rules_tables, ssi_import                two firms' rules; a file of SSIs
    map, map_output, map_translation               draft, try and test mappings
    fix, fix_sessions, fix_learn_output, alliance  FIX sessions; files from SWIFT Alliance
    practise, replay, shadow, shadow_output        try a client against a practice counterparty, its past
                                                   messages or another system

The daily work:
    status, alarm, retry                           the node's health; a test alarm; work that was set aside
    trades, today, why, trade_texts                `trade list`, `trade breaks` and `trade explain`
    trace, trace_summary, trace_detail             `trade history`, short and long
    stats, stats_output, stats_touches             `trade stats`
    refused, resend                                list a client's rejections; deliver its answers again
    instructing, cancelled                         `settlement`: stop or resume instructions; record a
                                                   cancellation

Evidence and repair:
    prove, verify, verified_terms                  export and check proofs
    audit, scrub                                   replay the archive; check it for corruption
    backup, restore, recover, quarantine           take backups, replace a store, recover a node, and end its
                                                   quarantine
    standby, relocate, rebuild                     the second host; the ledger's replicas and a new generation
                                                   of its stream
    finalize                                       makes an upgrade final
    downgrade                                      converts the store for the previous release

Trials:
    demo, bench, drill                             a sample day, benchmarks and injected faults
"""

import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from inspect import getdoc
from io import TextIOWrapper
from typing import Annotated, Any

import typer

from adapters.errors import YakujoError
from adapters.file_errors import describe_os_error
from adapters.posix import HAS_POSIX, NoPosixError
from node.cli.command_groups import NounGroup, RootCommandGroup
from node.cli.command_list import COMMANDS, SIGNING_MODULES
from node.cli.prose import print_prose
from node.core.base.exit_codes import NOT_DONE
from node.core.base.version import describe_version

PURPOSE = "Trade confirmation between brokers and asset managers over a shared, encrypted ledger."
FIRST_STEPS = """\b
Start here:
  yakujo demo --stay                      take a tour in the browser
  yakujo map try FILE --to mt             translate a message, without a node
  yakujo init trial && yakujo run trial   run a trial node"""  # \b keeps the lines


def _tell(wanted: bool) -> None:  # noqa: FBT001 - the form of a callback
    if wanted:
        print(describe_version())
        raise typer.Exit


def put_together(typed: Sequence[str] | None = None) -> typer.Typer:
    """Build the command line. Given the `typed` words, import only their command, and else all."""
    root = typer.Typer(
        name="yakujo",
        cls=RootCommandGroup,
        help=PURPOSE,
        epilog=FIRST_STEPS,
        no_args_is_help=True,
        add_completion=False,
        pretty_exceptions_enable=False,
        rich_markup_mode=None,
    )
    root.callback()(_first)
    groups = {"": root}
    for command in COMMANDS:
        if not command.source:
            groups[command.name] = typer.Typer(
                name=command.name,
                cls=NounGroup,
                help=f"{command.summary}.",
                no_args_is_help=True,
                rich_markup_mode=None,
            )
            root.add_typer(groups[command.name])
            continue
        words = command.name.split()
        group = groups[" ".join(words[:-1])]
        is_needed = typed is None or list(typed[: len(words)]) == words
        loaded = _load_command(command.source) if is_needed else _unread
        if isinstance(loaded, typer.Typer):
            _list_whole_sentences(loaded)
            group.add_typer(loaded, name=words[-1])
        else:
            group.command(words[-1], short_help=command.summary)(loaded)
    return root


def _unread() -> None:
    """Stand in for a command that is not loaded, so that a mistyped name still gets suggestions."""
    raise AssertionError


def _first(
    *,
    version: Annotated[
        bool, typer.Option("--version", help="Print the version and exit.", callback=_tell, is_eager=True)
    ] = False,
) -> None:
    """Declare the options that precede any command."""


def _load_command(source: str) -> Any:
    """Import a command's function, or its group of subcommands."""
    module, _, name = source.partition(".")
    if not HAS_POSIX and module not in SIGNING_MODULES:
        raise NoPosixError
    return getattr(import_module(f"node.cli.{module}"), name or module)


def _list_whole_sentences(group: typer.Typer) -> None:
    """Make a group's help list each command's full first sentence, which Typer would truncate."""
    for command in group.registered_commands:
        command.short_help = _first_sentence(getdoc(command.callback))


def _first_sentence(text: str | None) -> str:
    assert text, "each command says what it does"
    return " ".join(text.partition("\n\n")[0].split()).partition(". ")[0].rstrip(".")


def build_cli_for(arguments: Sequence[str]) -> typer.Typer:
    """Build the command line with only the command that `arguments` name."""
    return put_together([word for word in arguments if not word.startswith("-")])


def app(arguments: Sequence[str] | None = None, commands: typer.Typer | None = None) -> None:
    """Run the command in `arguments`, by default those of the process, and exit with its code."""
    arguments = sys.argv[1:] if arguments is None else arguments
    if isinstance(sys.stdout, TextIOWrapper):  # the terminal may not encode every name
        with suppress(OSError):  # some pipes wrongly claim to be seekable
            sys.stdout.reconfigure(errors="backslashreplace")
    try:
        (commands or build_cli_for(arguments))(arguments)
    except (YakujoError, OSError) as error:
        reason = describe_os_error(error) if isinstance(error, OSError) else error
        print_prose(f"yakujo: {reason}", stderr=True)
        sys.exit(NOT_DONE)
