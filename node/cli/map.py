"""`yakujo map`: draft, try, check and test mappings without a node."""

from pathlib import Path
from typing import Annotated, get_args

import typer

from adapters.charsets import UTF_8, Charset
from adapters.errors import YakujoError
from canonical.message import Role
from node.cli.map_output import (
    print_difference,
    print_examples,
    print_mapping_findings,
    print_mapping_trial,
    print_new_mapping,
)
from node.cli.map_translation import compare_files, translate_file
from node.cli.options import (
    HERE,
    AsJson,
    Columns,
    load_lenient_settings,
    make_console,
    print_json,
    split_choices,
)
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import load_client_settings
from node.core.base.exit_codes import FOUND
from node.onboarding.mapping_tools.check import MappingFinding, check_mapping_file
from node.onboarding.mapping_tools.client_file import BYTES_MAX, read_client_file, read_input, restore_sample
from node.onboarding.mapping_tools.examples import find_example_folders, run_example_cases
from node.onboarding.mapping_tools.mapping_diff import diff_mappings, list_example_inputs
from node.onboarding.mapping_tools.message_types import explain_unread
from node.onboarding.mapping_tools.selection import (
    LoadedMapping,
    NoMappingError,
    find_fitting_mappings,
    load_client_mappings,
    select_mapping,
)
from node.onboarding.mapping_tools.trial import MappingTrial, try_mappings
from node.onboarding.new_client.new_mapping import draft_new_mapping, message_name, save_new_mapping
from node.onboarding.new_client.table_mapping import try_stated_table
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.translation.placeholders import build_network
from node.operations.translation.reader import trace_message
from node.reporting.inspection.store_reader import load_current_state

Sample = Annotated[Path, typer.Argument(metavar="FILE", help="A file as the client sends it.")]
Mapping = Annotated[
    str, typer.Argument(metavar="MAPPING", help="A mapping file, or the name of a shipped one.")
]
NodeFolder = Annotated[
    Path,
    typer.Option(
        "--node",
        metavar="FOLDER",
        envvar="YAKUJO_FOLDER",
        help="The node's folder, for --client. By default the current one.",
        show_default=False,
    ),
]

map = typer.Typer(  # noqa: A001 - the command's name
    name="map",
    help="Draft, try, check and test the mapping for a client's files.",
    no_args_is_help=True,
    rich_markup_mode=None,
)


@map.command()
def new(
    sample: Sample,
    *,
    output: Annotated[
        Path | None,
        typer.Option(
            metavar="MAPPING",
            help="Write the mapping to this file, and supporting files beside it. By default it is printed.",
        ),
    ] = None,
    fields: Annotated[
        Path | None,
        typer.Option(
            metavar="LIST",
            help="The client's field list: CSV or .xlsx with names and byte lengths, or a copybook.",
        ),
    ] = None,
    role: Annotated[
        Role | None, typer.Option(help="The sender's role. By default it is inferred from the fields.")
    ] = None,
    column: Columns = None,
    charset: Annotated[
        str, typer.Option(metavar="NAME", help="Of a sample that is not Unicode, such as cp1252 or cp932.")
    ] = UTF_8,
    as_json: AsJson = False,
) -> None:
    """Draft a mapping from a sample: its layout and each field's likely meaning.

    CSV, Excel, JSON, XML and fixed width get a [table], as with `client add`. Open questions are listed under
    `undecided`, each with the line that answers it; the mapping cannot be used until they are resolved.
    """
    if charset not in get_args(Charset):
        raise typer.BadParameter(f"give one of {', '.join(get_args(Charset))}", param_hint="--charset")
    name = message_name(output or sample)
    found = draft_new_mapping(
        read_client_file(sample),
        name,
        role,
        fields.read_bytes() if fields else None,
        split_choices(column),
        charset=charset,
    )
    files = save_new_mapping(found, output) if output else []
    if as_json:
        print_json(found)
    elif output:
        faults = check_mapping_file(str(output)) or _try_draft(str(output), read_client_file(sample))
        print_new_mapping(make_console(), found, files, faults, sample)
    else:
        print(found.file, end="")


def _try_draft(file: str, raw: bytes) -> list[MappingFinding]:
    """Report it as a mistake if a draft rejects messages of its type in its own sample."""
    draft = select_mapping(file, raw)
    native = draft.mapping.message
    messages = (
        try_stated_table(raw, draft) if draft.mapping.table else try_mappings(raw, {native: draft})
    ).messages
    count = sum(one.rejected and one.message == native for one in messages)
    text = f"the draft mapping rejects {count} of the sample's messages: `yakujo map try` shows why"
    return [MappingFinding(file=file, line=None, rule="", text=text)] if count else []


@map.command()
def check(
    mappings: Annotated[
        list[str], typer.Argument(metavar="MAPPING...", help="Mapping files, or names of shipped ones.")
    ],
    *,
    as_json: AsJson = False,
) -> None:
    """List all errors in mapping files, each with its line and a fix.

    A draft's open items are listed too, but are not errors. Exit code 1: there are errors.
    """
    found: list[MappingFinding] = [fault for mapping in mappings for fault in check_mapping_file(mapping)]
    if as_json:
        print_json(found)
    else:
        print_mapping_findings(make_console(), found)
    raise typer.Exit(FOUND if any(not fault.is_open for fault in found) else 0)


@map.command("try")
def try_(
    file: Annotated[
        Path, typer.Argument(metavar="FILE", help="A message, a log or a table; - for standard input.")
    ],
    other: Annotated[
        Path | None, typer.Argument(metavar="[OTHER]", help="The counterparty's file, to compare with FILE.")
    ] = None,
    *,
    to: Annotated[
        str,
        typer.Option(
            metavar="FORMAT", help="Translate to canonical, fix (4.4), fix42, fix50sp2, mt, iso20022 or csv."
        ),
    ] = "",
    mapping: Annotated[
        str,
        typer.Option(
            metavar="MAPPING",
            help="The mapping's file, or the name of a shipped one, such as delimited/allocations.",
        ),
    ] = "",
    client: Annotated[
        str, typer.Option(metavar="CLIENT", help="The client's file, or its name: its mappings are used.")
    ] = "",
    node: NodeFolder = HERE,
    messages: Annotated[
        int, typer.Option(min=1, help="How many messages to show, rejected ones first. All are read.")
    ] = 10,
    as_json: AsJson = False,
) -> None:
    """Show how a file is read, translate it, or compare it with the counterparty's.

    By default, each client field is shown beside its canonical field. With --to or OTHER, the result goes to
    standard output, and notes on assumptions, placeholders and losses to standard error. Without --mapping
    and --client, the shipped mappings that fit the file are used. Parties, securities and funds are looked up
    only for a --client with [table]. Exit code 1: some messages are rejected, or the two files differ.
    """
    if mapping and client:
        raise YakujoError("give --mapping or --client, not both")
    if bool(to) + bool(other) + bool(client) > 1:
        raise YakujoError("give only one of --to, --client and a second file")
    if to:
        raise typer.Exit(translate_file(file, to, mapping, as_json=as_json))
    if other:
        raise typer.Exit(compare_files(file, other, mapping, as_json=as_json))
    found = _try_file(file, mapping, client, node)
    if as_json:
        print_json(found)
    else:
        print_mapping_trial(make_console(), found, messages)
    raise typer.Exit(FOUND if found.rejected else 0)


def _try_file(file: Path, mapping: str, client: str, node: Path) -> MappingTrial:
    given = read_input(file, BYTES_MAX)
    raw = restore_sample(given)
    mappings = load_client_mappings(client, node) if client else _find_mappings(file, raw, mapping)
    settings = load_lenient_settings(node) if client and (node / NODE_FILE).exists() else None
    if client and any(one.mapping.table for one in mappings.values()):
        found = _try_table(raw, client, node)
    elif table := next((one for one in mappings.values() if one.mapping.table), None):
        found = try_stated_table(raw, table)
    elif settings:
        codes = load_client_settings(_find_client_file(client, node)).counterparties
        state = load_current_state(settings)
        found = try_mappings(raw, mappings, state, is_log=raw != given, counterparties=codes)
    else:
        found = try_mappings(raw, mappings, build_network(), is_log=raw != given, read=trace_message)
    return found


def _find_mappings(file: Path, raw: bytes, name: str) -> dict[str, LoadedMapping]:
    if name:
        chosen = select_mapping(name, raw)
        return {chosen.mapping.message: chosen}
    if not (mappings := find_fitting_mappings(raw)):
        raise NoMappingError(f"{file}: {explain_unread(raw)}")
    return mappings


def _try_table(raw: bytes, name: str, node: Path) -> MappingTrial:
    """Read a table with the master data of the node that has the client's file."""
    path = _find_client_file(name, node)
    folder, client = path.absolute().parent.parent, load_client_settings(path)
    return PlannedNode(folder, load_lenient_settings(folder), client.institution).try_table(raw, client)


def _find_client_file(name: str, node: Path) -> Path:
    return Path(name) if Path(name).is_file() else node / "clients" / f"{name}.toml"


@map.command("test")
def run_examples(
    mapping: Mapping,
    *,
    examples: Annotated[
        Path | None,
        typer.Option(
            metavar="FOLDER",
            help="The folder with the examples. By default examples/NAME beside the mapping.",
        ),
    ] = None,
    accept: Annotated[
        bool,
        typer.Option("--accept", help="Save this run's results as the expected ones. Review them first."),
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Run a mapping's examples, and show those with unexpected results.

    Each example is a folder: a client's file (message.*) with its canonical form (said.json), or a canonical
    message or answer (object.json) with what the client receives (written.*). Exit code 1: a result is
    unexpected.
    """
    found = run_example_cases(
        select_mapping(mapping), *([examples] if examples else find_example_folders(mapping)), accept=accept
    )
    if as_json:
        print_json(found)
    else:
        print_examples(make_console(), found)
    raise typer.Exit(FOUND if any(one.changes and not one.accepted for one in found) else 0)


@map.command()
def diff(
    old: Mapping,
    new: Mapping,
    files: Annotated[
        list[Path] | None,
        typer.Argument(
            metavar="[FILE...]", help="The client's files. By default the old mapping's examples."
        ),
    ] = None,
    *,
    as_json: AsJson = False,
) -> None:
    """Compare two mappings: their rules, and what they read and write.

    Exit code 1: there are differences.
    """
    samples = files or list_example_inputs(*find_example_folders(old))
    raw = read_client_file(samples[0]) if samples else b""
    found = diff_mappings(select_mapping(old, raw), select_mapping(new, raw), samples)
    if as_json:
        print_json(found)
    else:
        print_difference(make_console(), found)
    raise typer.Exit(FOUND if found.rules or found.files else 0)
