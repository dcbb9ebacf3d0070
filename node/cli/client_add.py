"""`yakujo client add`: draft a client, try its sample, and write the institution's signing request."""

from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated, Any

import typer

from canonical.message import Role
from node.cli.client_addition import Addition, list_requested_firms
from node.cli.client_drafting import add_table_mapping, draft_client
from node.cli.client_handover import FirmFiles
from node.cli.client_proof import prove_draft
from node.cli.client_questions import exit_on_questions
from node.cli.client_rehearsal import run_rehearsal
from node.cli.client_screen import Rank, Screen
from node.cli.host_role import refuse_on_standby
from node.cli.options import HERE, Columns, Folder, load_owner_settings, split_choices
from node.consortium.setup.cards import SetupError
from node.consortium.setup.settings import load_client_settings
from node.core.rules.document import RulesDocument
from node.onboarding.mapping_tools.draft_options import DraftOptions
from node.onboarding.new_client.blotter_client import mark_as_blotter
from node.onboarding.new_client.client_files import ClientFiles
from node.onboarding.new_client.drafts import (
    INBOUND_FILE,
)
from node.onboarding.new_client.firm_custodians import drop_drafted, inherit_answers
from node.onboarding.new_client.further_firms import draft_further_firm, is_further_firm
from node.onboarding.new_client.sample_files import collect_samples
from node.operations.enrolment.first_data import FirstData
from node.operations.enrolment.handover import FileKind
from node.operations.enrolment.list_questions import Choices
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.rehearsal.tariff_files import read_tariff, save_tariffs
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.tables.answered_file import COLUMN_PREFIX
from node.reporting.inspection.store_reader import load_current_state

_COUNTERPARTY_HELP = "A firm it trades with, and the client's code for it. Repeatable."
_HANDOVER_HELP = "The firm's files: samples, funds, SSIs, securities, account numbers and tolerances."
_SAMPLE_HELP = "A file as the client sends it, its FIX log, or a folder of them. Repeatable."
_TARIFF_HELP = "Rules (TOML) with a tariff or tolerances, only to rehearse. Repeatable."
_CUSTODIAN_HELP = (
    "Instead of --sample: a custodian that gets files. Repeat it for its BIC in each market."
    " If CLIENT exists, the firm is added to it."
)
_LIVE_ADVICE = (
    "{client} is active, so its firm changes its lists on the page, under Settings: funds, SSIs, and a"
    " broker's account numbers as aliases of its clients' funds.\nFor a bank that the firm confirms only now,"
    " answer in {questions}, and give `yakujo client activate` that custodian's name.\nFor a new layout of"
    " its trades, give --replace"
)


def _option(metavar: str, text: str, *names: str) -> Any:
    return typer.Option(*names, metavar=metavar, help=text, show_default=False)


def add(
    context: typer.Context,
    client: Annotated[str, typer.Argument(metavar="CLIENT", help="A name for it.")],
    folder: Folder = HERE,
    *,
    institution: Annotated[str, _option("LEI", "The firm that it sends or settles for.")],
    handover: Annotated[Path | None, _option("FOLDER", _HANDOVER_HELP)] = None,
    sample: Annotated[list[Path] | None, _option("FILE", _SAMPLE_HELP)] = None,
    custodian: Annotated[list[str] | None, _option("BIC", _CUSTODIAN_HELP)] = None,
    name: Annotated[str, _option("TEXT", "A new firm's name.")] = "",
    role: Annotated[Role | None, typer.Option(help="A new firm's role.")] = None,
    bic: Annotated[str, _option("BIC", "A new firm's BIC.", "--bic")] = "",
    code: Annotated[list[str] | None, _option("ISSUER:CODE", "Another code for it. Repeatable.")] = None,
    counterparty: Annotated[list[str] | None, _option("[CODE=]LEI", _COUNTERPARTY_HELP)] = None,
    funds: Annotated[Path | None, _option("FILE", "A new firm's list of funds.")] = None,
    ssis: Annotated[Path | None, _option("FILE", "A new firm's list of SSIs.")] = None,
    securities: Annotated[Path | None, _option("FILE", "A list of securities, imported at once.")] = None,
    tariff: Annotated[list[Path] | None, _option("FILE", _TARIFF_HELP)] = None,
    prepared_by: Annotated[str, _option("NAME", "The firm's person who prepared these lists.")] = "",
    fields: Annotated[Path | None, _option("LIST", "The field list of a fixed-width sample.")] = None,
    column: Columns = None,
    answer: Annotated[list[str] | None, _option("QUESTION=VALUE", "As it asks. Repeatable.")] = None,
    sender: Annotated[str, _option("COMPID", "FIX: the client's CompID, if the log has several.")] = "",
    host: Annotated[str, _option("ADDRESS", "FIX: the session's address. By default 127.0.0.1.")] = "",
    port: Annotated[int | None, _option("NUMBER", "FIX: its port. By default 9876.")] = None,
    allow: Annotated[list[str] | None, _option("NETWORK", "FIX: the client's addresses. Repeatable.")] = None,
    files: Annotated[
        bool, typer.Option("--files", help="FIX: it exchanges files, and has no session.")
    ] = False,
    blotter: Annotated[bool, typer.Option("--blotter", help="Only compare its files with trades.")] = False,
    replace: Annotated[bool, typer.Option("--replace", help="Draft it again, even if active.")] = False,
) -> None:
    """Draft a client from its firm's files, with one signing request, and rehearse it.

    --handover places each file by its content, joins the lists by fund, and drafts the custodians too.
    The output fits one screen; onboarding/CLIENT.details.txt and the readiness report have the rest.
    With no option but --institution and --tariff, an existing draft is only rehearsed again.
    All questions go into onboarding/CLIENT.questions.csv: the firm answers there, and you repeat the command.
    For a column of a list, write --column funds.FIELD=HEADING or ssis.FIELD=HEADING. A sponsor also gets a
    guest import. The node ignores the draft until `yakujo client activate`. Exit code 1: correct the draft.
    """
    refuse_on_standby(folder)
    tariffs = [read_tariff(path) for path in tariff or ()]
    context.call_on_close((screen := Screen(ClientFiles(folder, client).details)).flush)
    if _add_further_firm(context, folder, screen) or _rehearse_again(context, folder, tariffs, screen):
        return
    details = {"name": name, "role": role, "bic": bic, "codes": [*map(_split_code, code or ())]}
    new = Addition(folder, ClientFiles(folder, client), institution, details, counterparty or (), screen)
    _check_name(new, client, has_handover=bool(handover), replace=replace)
    partner, choices = new.check_request(has_lists=bool(funds or ssis)), _sort_choices(column)
    _give_answers(context, new, choices[""], answer or ())
    given = FirmFiles(new, sample or (), funds=funds, ssis=ssis, securities=securities, fields=fields)
    _take_files(context, given, handover)
    session = {"sender": sender, "host": host, "port": port, "allowed_addresses": allow, "files": files}
    options = DraftOptions((), partner, is_blotter=blotter, charset=new.questions.charset)
    data = given.read_lists(prepared_by, choices)
    _draft_and_prove(new, given, data, custodian or (), session, options=options, tariffs=tariffs)


def _check_name(new: Addition, client: str, *, has_handover: bool, replace: bool) -> None:
    if has_handover and new.files.active.exists() and not replace:
        raise SetupError(_LIVE_ADVICE.format(client=client, questions=new.files.questions))
    new.files.check_unused(replace=replace or (new.questions.is_resumed and not new.files.active.exists()))


def _take_files(context: typer.Context, given: FirmFiles, handover: Path | None) -> None:
    given.propose_charset(handover)
    if handover:
        given.add_folder(handover, Path(context.with_resource(TemporaryDirectory())))
    given.show_charset()


def _give_answers(context: typer.Context, new: Addition, columns: Choices, answers: Sequence[str]) -> None:
    """Take the options' answers, and have the questions saved however the command ends."""
    context.call_on_close(new.questions.save)
    new.questions.give((COLUMN_PREFIX + heading, field) for field, heading in columns)
    new.questions.give(map(_split_answer, answers))


def _draft_and_prove(
    new: Addition,
    given: FirmFiles,
    data: FirstData,
    custodians: Sequence[str],
    session: dict[str, Any],
    *,
    options: DraftOptions,
    tariffs: Sequence[RulesDocument],
) -> None:
    new.add_ssi_gaps(data.proposals)
    if banks := new.check_banks(custodians):
        inherit_answers(new.folder, new.firm.lei, banks, new.questions)
    with collect_samples(given.paths[FileKind.SAMPLES]) as samples:
        draft = draft_client(new, samples, given.fields, banks, session, options=options)
    with given.import_lists():
        drop_drafted(new.folder, new.firm.lei, banks)
        new.save(mark_as_blotter(draft) if options.is_blotter else draft, data.proposals, tariffs)
        given.draft_custodians(data, draft)
        if draft.mappings.get(INBOUND_FILE) == "":
            draft = add_table_mapping(new, draft, options)
        exit_on_questions(new.files.name, new.questions, new.screen)
    prove_draft(new, draft)


def _add_further_firm(context: typer.Context, folder: Path, screen: Screen) -> bool:
    """Add the firm to a custodian's client, if the command names one that exists. Return whether it does."""
    given = {name: value for name, value in context.params.items() if value}
    files, lei = ClientFiles(folder, context.params["client"]), context.params["institution"]
    if "custodian" not in given or not is_further_firm(files, lei, replace="replace" in given):
        return False
    settings = load_owner_settings(folder)
    known = {*load_current_state(settings).served_by(settings.sp), *list_requested_firms(files)}
    if lei not in known or given.keys() - {"client", "folder", "institution", "custodian", "replace"}:
        raise SetupError(
            f"{files.name} exists. To add a firm to it, first add that firm's own client,"
            " and then give only --custodian and --institution"
        )
    list_ssis = PlannedNode(folder, settings, lei).list_ssis
    own = draft_further_firm(files, lei, given["custodian"], lambda firm: (s.own for s in list_ssis(firm)))
    screen.add(Rank.VERDICT, f"{files.draft} has this firm as client {own.name}, on the same link.")
    screen.add(
        Rank.VERDICT,
        "Check: compare each firm's safekeeping_accounts in the draft with the bank's list."
        " A firm can read the statements of its accounts.",
    )
    plan = PlannedNode(folder, settings, lei)
    build_client(own, plan.network, settings.provider_bic)
    first = "remove the obstacles; then " if run_rehearsal(plan, own.name, screen) else ""
    screen.add(Rank.NEXT, f"Next: {first}`yakujo client activate` with {files.name}.")
    return True


def _rehearse_again(
    context: typer.Context, folder: Path, tariffs: Sequence[RulesDocument], screen: Screen
) -> bool:
    """Rehearse a draft as it is, if the command names one and changes nothing. Return whether it does."""
    client, lei = context.params["client"], context.params["institution"]
    given, draft = (
        {name for name, value in context.params.items() if value},
        ClientFiles(folder, client).draft,
    )
    if given - {"client", "folder", "institution", "tariff"} or not draft.exists():
        return False
    names = {one.institution: one.name for one in load_client_settings(draft).list_per_firm()}
    if lei not in names:
        raise SetupError(f"{draft} is a client of {' or '.join(names)}: give that as --institution")
    plan = PlannedNode(folder, load_owner_settings(folder), lei)
    save_tariffs(plan, tariffs)
    run_rehearsal(plan, names[lei], screen)
    return True


def _sort_choices(column: list[str] | None) -> dict[str, list[tuple[str, str]]]:
    """Sort the assigned columns by file: the sample's, and those with the prefix of a list."""
    found: dict[str, list[tuple[str, str]]] = {"": [], "funds": [], "ssis": [], "accounts": []}
    for name, heading in split_choices(column):
        file, _, field = name.rpartition(".")
        if file not in found:
            raise SetupError(f"--column {name}: write {field}, funds.{field} or ssis.{field}")
        found[file].append((field, heading))
    return found


def _split_code(text: str) -> dict[str, str]:
    issuer, _, code = text.partition(":")
    return {"issuer": issuer, "code": code}


def _split_answer(text: str) -> tuple[str, str]:
    name, _, answer = text.rpartition("=")
    if not name or not answer:
        raise SetupError(f"--answer {text}: write QUESTION=VALUE")
    return name, answer
