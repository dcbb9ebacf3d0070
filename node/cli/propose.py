"""`yakujo propose`: start a decision that several members or both parties must approve."""

import re
from datetime import date, datetime
from pathlib import Path
from typing import Annotated

import typer

from adapters.file_errors import describe_os_error
from adapters.secret_files import read_secret
from node.cli.change_review import Replace, Review, print_remark
from node.cli.desk_grant import desk
from node.cli.fund_grant import fund_management
from node.cli.governance_submit import submit_all_and_exit, submit_and_exit, submit_updates_and_exit
from node.cli.options import (
    HERE,
    PATIENCE,
    AsJson,
    Columns,
    Folder,
    IdentityFolder,
    NetworkFile,
    NoWait,
    Number,
    Output,
    PassphraseFile,
    Wait,
    load_node_settings,
    make_console,
    split_choices,
)
from node.cli.prose import print_prose
from node.cli.ssi_import import propose_details
from node.cli.statement_files import prepare_signing, save_statement, save_statements
from node.consortium.network.act import (
    ActivateContract,
    AdmitInstitution,
    EnableTakeover,
    MembersAct,
    SetQuorum,
    StopContract,
)
from node.consortium.network.act_mandates import GrantMandate
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.cards import SetupError
from node.core.keys.identity import load_identity
from node.core.rules.document import load_rules
from node.core.rules.mandate import parse_bounds
from node.operations.governance.admissions import draft_admission_rules, without_unsigned_rules
from node.operations.governance.differences import compare_acts
from node.operations.governance.documents import format_rules
from node.operations.governance.master_files import (
    build_deadlines_vote,
    load_member_votes,
    load_own_changes,
    require_kinds,
    sign_correction,
    sign_relationship,
)
from node.operations.governance.merger import Merger
from node.operations.governance.preview import format_differences
from node.operations.governance.signing_base import load_signing_base
from node.operations.governance.statements import build_statement, sign_rules_agreement, validate_act
from node.pipeline.contracts.versions import installed_contracts
from node.reporting.inspection.store_reader import open_reader

_CONTRACT_ID = re.compile("[a-z][a-z0-9_]*/[1-9][0-9]*:[0-9a-f]{64}")
_FRACTION = re.compile("([0-9]{1,4})/([1-9][0-9]{0,3})")

MasterFile = Annotated[
    Path,
    typer.Argument(
        metavar="FILE", help="TOML in the network file's format, or a list as CSV or an Excel workbook."
    ),
]

propose = typer.Typer(
    name="propose",
    help="Propose a decision that several members or both sides must approve. The others approve it by id.",
    no_args_is_help=True,
    rich_markup_mode=None,
)


@propose.command()
def contract(
    name: Annotated[
        str,
        typer.Argument(
            metavar="CONTRACT", help="The matching version: its name, such as matching/9, or its id."
        ),
    ],
    folder: Folder = HERE,
    *,
    since: Annotated[
        int | None,
        typer.Option(
            "--from", metavar="POSITION", min=0, help="The number of the first entry that it applies to."
        ),
    ] = None,
    notice: Annotated[
        int | None,
        typer.Option(metavar="POSITIONS", min=0, help="Start this many entries after the vote is complete."),
    ] = None,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Vote to activate a matching version, by default right after the vote.

    As many members must have installed it as must vote for it. If matching is stopped, the version processes
    all entries since the stop. Exit code 1: the vote does not count, or is not on the ledger yet.
    """
    if since is not None and notice is not None:
        raise SetupError("give either --from or --notice")
    act = validate_act(ActivateContract, {"contract": _contract_id(name), "since": since, "notice": notice})
    submit_and_exit(load_node_settings(folder), act, 0 if no_wait else wait, as_json=as_json)


@propose.command()
def stop(
    folder: Folder = HERE,
    *,
    reason: Annotated[str, typer.Option(help="The reason, which is public.", show_default=False)] = "",
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Vote to stop all matching: from the next entry on no node decides anything.

    Nodes still accept, order and store messages, and earlier decisions stay as they are. Matching resumes
    when the members propose and approve a matching version, the same or another. That version then processes
    the backlog. A third of the members is enough for a stop, unless they have decided otherwise.
    """
    act = validate_act(StopContract, {"reason": reason})
    submit_and_exit(load_node_settings(folder), act, 0 if no_wait else wait, as_json=as_json)


@propose.command()
def takeover(
    folder: Folder = HERE, *, wait: Wait = PATIENCE, no_wait: NoWait = False, as_json: AsJson = False
) -> None:
    """Vote to let each member's standby take over from its active host.

    The network needs at least three members, and all must run a release that supports takeover. After the
    vote no member can go back to an earlier release. Members without a standby work as before.
    """
    submit_and_exit(load_node_settings(folder), EnableTakeover(), 0 if no_wait else wait, as_json=as_json)


@propose.command()
def quorum(
    kind: Annotated[
        str, typer.Argument(metavar="KIND", help="The kind of decision, from `yakujo network decisions`.")
    ],
    folder: Folder = HERE,
    *,
    over: Annotated[
        str | None, typer.Option("--over", metavar="1/2", help="More than this fraction of the members.")
    ] = None,
    least: Annotated[
        str | None,
        typer.Option("--least", metavar="2/3", help="At least this fraction of the members, rounded up."),
    ] = None,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Vote on how many members must vote for one kind of decision."""
    if (over is None) == (least is None):
        raise SetupError("give either --over or --least")
    part, of = _fraction(over or least or "")
    act = validate_act(SetQuorum, {"about": kind, "over": over is not None, "part": part, "of": of})
    submit_and_exit(load_node_settings(folder), act, 0 if no_wait else wait, as_json=as_json)


@propose.command()
def deadline(
    times: Annotated[
        str, typer.Argument(metavar="TIMES", help="Times on the trade date, such as 15:45,16:00, or none.")
    ],
    folder: Folder = HERE,
    *,
    since: Annotated[
        datetime, typer.Option("--from", metavar="DAY", formats=["%Y-%m-%d"], help="The first trade date.")
    ],
    at_once: Annotated[
        bool,
        typer.Option(
            "--allege-at-once", help="Also notify the counterparty immediately when its message is missing."
        ),
    ] = False,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Vote on the network's deadlines: the times at which both sides are reminded of unmatched trades.

    They apply to trades from the given trade date on, in all relationships whose own rules name no times. The
    date must still be in the future when the last vote arrives.
    """
    act = build_deadlines_vote(times, since.date(), at_once=at_once)
    submit_and_exit(load_node_settings(folder), act, 0 if no_wait else wait, as_json=as_json)


@propose.command()
def rules(
    identity: IdentityFolder,
    document: Annotated[Path, typer.Argument(metavar="DOCUMENT", help="The rules, as TOML.")],
    *,
    network: NetworkFile,
    number: Number = None,
    output: Output = None,
    passphrase_file: PassphraseFile = None,
) -> None:
    """Write a firm's statement that a rules document applies between it and a counterparty.

    The rules apply once both sides have made the same statement, to trades from the document's trade date on.
    The command writes the statement and, next
    to it, the document with its own key. A provider of the firm submits both. On the ledger only the
    providers of the two sides can read the document.
    """
    who = load_identity(identity, read_secret(passphrase_file))
    statement, made = sign_rules_agreement(
        who, load_rules(document), *prepare_signing(network, who.lei, number)
    )
    save_statement(statement, output, made)


@propose.command()
def mandate(
    identity: IdentityFolder,
    *,
    network: NetworkFile,
    tolerance: Annotated[
        list[str] | None,
        typer.Option(
            metavar="CURRENCY=AMOUNT",
            help="Allow tolerances up to this bound, such as USD=0.05. Repeat it for each currency.",
        ),
    ] = None,
    future_tariffs: Annotated[
        bool, typer.Option("--future-tariffs", help="Allow any commission tariff for future trade dates.")
    ] = False,
    withdraw: Annotated[
        bool, typer.Option("--withdraw", help="Revoke the mandate. Agreed rules stay in force.")
    ] = False,
    number: Number = None,
    output: Output = None,
    passphrase_file: PassphraseFile = None,
) -> None:
    """Write a firm's statement that its staff may sign some rule changes on the page.

    One person signs and another approves. A tolerance applies to each amount of each fund, and may be
    backdated. All other changes still need the identity key. The statement is public, and replaces the firm's
    earlier mandate.
    """
    bounds = parse_bounds(tolerance or (), future_tariffs=future_tariffs)
    if bounds.is_empty != withdraw:
        raise SetupError("give --tolerance, --future-tariffs or both; or give --withdraw alone")
    who = load_identity(identity, read_secret(passphrase_file))
    base = prepare_signing(network, who.lei, number)
    save_statement(build_statement(GrantMandate, who, *base, bounds=bounds), output)


@propose.command("master-data")
def master_data(
    file: MasterFile,
    folder: Folder = HERE,
    *,
    since: Annotated[
        datetime | None,
        typer.Option(
            "--from",
            metavar="DAY",
            formats=["%Y-%m-%d"],
            help="A market's first trade date. By default the date in its file, or a week from now.",
        ),
    ] = None,
    column: Columns = None,
    replace: Replace = False,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Vote on master data that all members share. Each file holds one of four kinds.

    [institution] with its [[relationships]]: a new firm, which then delegates to its providers itself.
    [[securities]]: new securities, or more identifiers for known ones. [calendar]: a market's business days,
    as `yakujo data calendar make` drafts them. [market]: a market's time zone, deadlines, settlement days and
    required details, as in conf/markets.

    A list of securities has the column isin and optionally japan_code and name. It may
    have english_name and kind, and for bonds coupon, frequency, convention, maturity, dated and first_coupon.
    For a long list, the members vote on the new entries in batches: the other members propose the same file.

    For a folder such as conf/markets, the vote is for its new markets, settlement cycles and holidays.

    The file is merged into the current data. `yakujo data apply --dry-run` shows its effect without voting.
    """
    settings, review = load_node_settings(folder), Review(replace=replace)
    first = since.date() if since is not None else None
    if file.is_dir():
        submit_updates_and_exit(settings, file, first, 0 if no_wait else wait, as_json=as_json, review=review)
    with open_reader(settings) as view:
        state = view.network_state
    acts = load_votes(file, first, state, review, split_choices(column))
    submit_all_and_exit(settings, acts, 0 if no_wait else wait, as_json=as_json, review=review)


@propose.command("own-data")
def own_data(
    identity: IdentityFolder,
    file: MasterFile,
    *,
    network: NetworkFile,
    number: Number = None,
    column: Columns = None,
    replace: Replace = False,
    output: Output = None,
    passphrase_file: PassphraseFile = None,
) -> None:
    """Write a firm's statement of its own master data, which applies as soon as it is on the ledger.

    name, bic and [[codes]]: how messages name the firm. [[funds]]: its accounts. [[closed]]: its
    closed accounts. `yakujo firm submit` puts the statement on the ledger.

    A list of funds has the column account and optionally alias, bic, jasdec, omgeo and dtcc: the codes by
    which brokers know the fund. Separate several codes in one cell with a semicolon. A long list uses several
    statement numbers, which the command prints.

    With a node's folder or snapshot for --network, values that the file leaves out are kept.
    """
    who = load_identity(identity, read_secret(passphrase_file))
    base = load_signing_base(network)
    number = base.number(who.lei, number)
    known = base.before(who.lei, number)
    acts = load_own_changes(
        file,
        who,
        base.network,
        number,
        Merger(known, replace=replace, notify=print_remark),
        choices=split_choices(column),
    )
    if known is None:
        print_remark(
            "The current data is not known here. `yakujo firm submit` checks that nothing is removed."
        )
    else:
        differences = [each for one in compare_acts(known, acts) for each in one.differences]
        print_remark("\n".join(format_differences(differences)))
        if any(one.omitted for one in differences):
            print_remark("For these removals, `yakujo firm submit` needs --replace too.")
    save_statements(acts, output)


@propose.command()
def relationship(
    identity: IdentityFolder,
    *,
    broker: Annotated[str, typer.Option(metavar="LEI", help="The broker.")],
    investor: Annotated[str, typer.Option(metavar="LEI", help="The asset manager.")],
    network: NetworkFile,
    number: Number = None,
    end: Annotated[
        datetime | None,
        typer.Option(metavar="DAY", formats=["%Y-%m-%d"], help="End the relationship after this trade date."),
    ] = None,
    output: Output = None,
    passphrase_file: PassphraseFile = None,
) -> None:
    """Write one side's statement that it confirms trades with the other. Both must be in the network.

    The relationship starts once both sides have made the statement. Until they agree on rules, all figures
    are compared exactly and nothing is calculated.

    With --end, one side can end the relationship. Trades up to that day can still be completed, corrected
    and cancelled, and their instructions stay live. Messages about later trades are rejected.
    """
    who = load_identity(identity, read_secret(passphrase_file))
    statement = sign_relationship(
        who, *prepare_signing(network, who.lei, number), (broker, investor), end.date() if end else None
    )
    save_statement(statement, output)


@propose.command()
def correction(
    identity: IdentityFolder,
    document: Annotated[
        Path, typer.Argument(metavar="DOCUMENT", help="The message that replaces the entry's.")
    ],
    *,
    position: Annotated[int, typer.Option(min=0, help="The number of the entry to correct.")],
    broker: Annotated[str, typer.Option(metavar="LEI", help="The broker.")],
    investor: Annotated[str, typer.Option(metavar="LEI", help="The asset manager.")],
    network: NetworkFile,
    number: Number = None,
    output: Output = None,
    passphrase_file: PassphraseFile = None,
) -> None:
    """Write one side's statement that a document replaces the content of a ledger entry.

    The correction applies once the counterparty has approved it. The entry itself stays. The command writes
    the statement and, next to it, the document with its own key. A provider of the firm submits both. On the
    ledger only the providers of the two sides can read the document.
    """
    who = load_identity(identity, read_secret(passphrase_file))
    sides = (broker, investor)
    statement, made = sign_correction(
        who, document, *prepare_signing(network, who.lei, number), sides=sides, position=position
    )
    save_statement(statement, output, made)


@propose.command()
def details(
    file: Annotated[
        Path, typer.Argument(metavar="FILE", help="A CSV file or Excel workbook with column headers.")
    ],
    folder: Folder = HERE,
    *,
    institution: Annotated[str, typer.Option(metavar="LEI", help="The firm that the SSIs belong to.")],
    person: Annotated[
        str, typer.Option(metavar="NAME", help="The full name of the proposer, who cannot also approve.")
    ],
    column: Columns = None,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
) -> None:
    """Propose a firm's SSIs. Another of its users approves them on the web page.

    The columns are account, market, currency, security, since, place, agent, participant and safekeeping, and
    optionally account_name, cash_agent, cash_account and stamp_duty. A row whose first four columns are empty
    applies to all trades; since is the first settlement date, by default today. Usual headings, such as
    PSET BIC, are read too.
    """
    count, landed = propose_details(
        load_node_settings(folder), file, institution, person, 0 if no_wait else wait, split_choices(column)
    )
    where = "on the ledger" if landed else "in the outbox, not on the ledger yet"
    make_console().print(f"SSIs proposed: {count}, {where}")


propose.command()(fund_management)
propose.command()(desk)


def load_votes(
    file: Path, since: date | None, state: NetworkState, review: Review, choices: list[tuple[str, str]]
) -> tuple[MembersAct, ...]:
    """Merge a file of shared master data into votes. An admission's rules are set aside for signing."""
    merger = Merger(state.now, replace=review.replace, notify=print_remark)
    acts = load_member_votes(
        file, since, known=frozenset(state.now.securities), merger=merger, choices=choices
    )
    require_kinds(file, acts, state)
    if not isinstance(admission := acts[0], AdmitInstitution):
        return acts
    if not review.dry_run:
        _save_rules_to_sign(file, admission, state)
    return (without_unsigned_rules(admission),)


def _save_rules_to_sign(file: Path, admission: AdmitInstitution, state: NetworkState) -> None:
    """Write each relationship's rules beside the admission's file, and say how they come into force."""
    for draft in draft_admission_rules(admission, state):
        other = draft.investor if draft.broker == admission.institution.lei else draft.broker
        path = file.with_name(f"{file.stem}.rules-{other}.toml")
        try:
            path.write_bytes(format_rules(draft))
            step = f"One firm signs {path} with `yakujo propose rules`, and the other approves."
        except OSError as error:
            step = f"Write them into a document for `yakujo propose rules`: {describe_os_error(error)}"
        text = f"The rules with {other} wait for both firms' signatures. Until then the default rules apply."
        print_prose(f"{text} {step}", stderr=True)


def _contract_id(name: str) -> str:
    """Resolve the name of a contract in this release to its id; an id passes through. Raises SetupError."""
    known = {one.name: one.id for one in installed_contracts().values()}
    if name in known or _CONTRACT_ID.fullmatch(name):
        return known.get(name, name)
    if ":" in name:
        raise SetupError(
            f"{name} is not a matching version id: write matching/9, a colon and 64 hexadecimal digits"
        )
    raise SetupError(f"this release has no matching version {name}: it has {', '.join(sorted(known))}")


def _fraction(text: str) -> tuple[int, int]:
    if not (found := _FRACTION.fullmatch(text)):
        raise SetupError(f"{text} is not a simple fraction: write it as 1/2")
    return int(found[1]), int(found[2])
