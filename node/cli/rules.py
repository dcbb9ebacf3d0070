"""`yakujo rules`: show, check, compare, try and sign the rules between a broker and an investor."""

import sys
from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from functools import partial
from pathlib import Path
from typing import Annotated

import typer
from pydantic import ValidationError
from rich.table import Table

from adapters.secret_files import read_secret
from canonical.calculation.deal import Deal
from canonical.market import Market
from canonical.rules import Rules
from canonical.rules.spread import Remainder
from node.cli.options import (
    AsJson,
    IdentityFolder,
    PassphraseFile,
    load_node_settings,
    make_console,
    print_json,
)
from node.cli.rules_tables import COLOURS, build_amounts_table, build_rules_table, build_steps_table
from node.consortium.network_state.market_rules import has_tokyo_time
from node.consortium.securities.directory import SecurityDirectory
from node.consortium.securities.resolver import StatedFacts
from node.consortium.securities.trade_market import NO_COUNTRY, choose_countries
from node.consortium.setup.cards import SetupError
from node.consortium.setup.market_drift import list_departures_in
from node.core.base.exit_codes import FOUND
from node.core.base.private_file import write_private
from node.core.base.toml_files import explain_errors
from node.core.keys.identity import load_identity
from node.core.rules.description import RuleDifference, describe_document, diff_rules
from node.core.rules.document import RulesDocument, RulesDocumentError, load_rules, read_rules_toml
from node.core.rules.lint import lint_rules, list_rule_errors
from node.core.rules.trial import SampleTradeResult, calculate_sample_trade
from node.daemon.preflight import CheckSeverity, PreflightCheck
from node.operations.governance.signing_requests import read_signing_request, sign_request
from node.reporting.inspection.market_notices import describe_departure
from node.reporting.inspection.store_reader import load_current_state

Document = Annotated[Path, typer.Argument(metavar="FILE", help="A rules document, such as conf/rules.toml.")]

rules = typer.Typer(
    name="rules",
    help="Work with the rules between a broker and an asset manager: tolerances, commission, tax, fees, "
    "deadlines.",
    no_args_is_help=True,
    rich_markup_mode=None,
)


@rules.command()
def show(file: Document, *, as_json: AsJson = False) -> None:
    """Show a document's rules in words, including the defaults for omitted rules."""
    document = load_rules(file)
    if as_json:
        print_json(describe_document(document))
    else:
        _print_rules(document)


@rules.command()
def check(file: Document, *, as_json: AsJson = False) -> None:
    """Check a rules document before signing: list errors with location and fix, and unusual values.

    List positions start at 1. Exit code 1: there is at least one error.
    """
    found = _checks_of_document(file)
    if as_json:
        print_json(found)
    else:
        _print_checks(found)
    raise typer.Exit(FOUND if any(one.verdict is CheckSeverity.ERROR for one in found) else 0)


@rules.command()
def diff(
    old: Annotated[Path, typer.Argument(metavar="OLD", help="The old rules document.")],
    new: Annotated[Path, typer.Argument(metavar="NEW", help="The new rules document.")],
    *,
    as_json: AsJson = False,
) -> None:
    """Show each rule that differs between two documents, with its old and new value.

    A rule that one document leaves out and the other sets to its default does not differ. Exit code 1: there
    is at least one difference.
    """
    found = diff_rules(load_rules(old), load_rules(new))
    if as_json:
        print_json(found)
    else:
        _print_differences(found)
    raise typer.Exit(FOUND if found else 0)


@rules.command(name="try")
def try_(
    file: Document,
    trade: Annotated[
        Path,
        typer.Argument(
            metavar="TRADE", help="A trade, such as conf/trade.toml, or a canonical message in JSON."
        ),
    ],
    *,
    remainder: Annotated[
        Remainder,
        typer.Option(
            help="The fund that gets the remainder of a spread amount, unless the rules specify one."
        ),
    ] = Remainder.LARGER_FRACTION,
    node: Annotated[
        Path | None,
        typer.Option(
            metavar="FOLDER",
            help="A node's folder. Its network's current calendars, markets and securities are used.",
        ),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Calculate a trade under a rules document, and show each step.

    Exit code 1: the trade cannot be calculated, and the output gives all reasons.
    """
    found = _calculate(load_rules(file), trade, remainder, node)
    if as_json:
        print_json(found)
    else:
        _print_trial(found)
    raise typer.Exit(FOUND if found.problems else 0)


@rules.command()
def sign(
    identity: IdentityFolder,
    request: Annotated[Path, typer.Argument(metavar="REQUEST", help="The signing request from the page.")],
    *,
    output: Annotated[
        Path | None, typer.Option(metavar="FILE", help="The file to write. By default REQUEST.signed.json.")
    ] = None,
    passphrase_file: PassphraseFile = None,
) -> None:
    """Sign a rule change that the page has prepared. It needs no node and no network.

    The command prints all rules and the changes, and at a terminal asks before it writes the signed file.
    Upload that file on the page, or give it to your provider for `yakujo firm submit`.
    """
    found = read_signing_request(request)
    signed = sign_request(load_identity(identity, read_secret(passphrase_file)), found)
    _, document = found.open_document()
    console = make_console()
    _print_rules(document)
    if found.replaced is not None:
        console.print("\nChanges from the current rules, as your provider has them:")
        _print_differences(diff_rules(found.replaced, document))
    if sys.stdin.isatty():
        typer.confirm(f"Sign these rules as {found.institution}?", abort=True, err=True)
    path = output or request.with_suffix(".signed.json")
    if output is not None and output.exists():
        raise SetupError(f"{output} exists and is not overwritten: name another file with --output")
    write_private(path, signed.model_dump_json().encode() + b"\n")
    console.print(f"\n{path}: signed. Upload it on the page.", soft_wrap=True)


def _print_rules(document: RulesDocument) -> None:
    console = make_console()
    console.print(f"broker {document.broker}, asset manager {document.investor}")
    console.print(f"version {document.version}, for trades from {document.from_trade_date} on")
    if document.terms_continue:
        console.print("the versions that are signed for later dates take its `compare` and `agreeing`")
    console.print(build_rules_table(describe_document(document).rules))


def _print_differences(found: Sequence[RuleDifference]) -> None:
    table = Table(box=None, pad_edge=False)
    for name in ("rule", "before", "after"):
        table.add_column(name, overflow="fold")
    for one in found:
        table.add_row(one.place, one.before or "-", one.after or "-")
    make_console().print(table if found else "no differences")


def _checks_of_document(path: Path) -> list[PreflightCheck]:
    """List a document's errors by place; if there are none, a success line and any advice."""
    try:
        document = RulesDocument.model_validate(read_rules_toml(path))
    except RulesDocumentError as error:
        return [PreflightCheck(subject="document", verdict=CheckSeverity.ERROR, text=str(error))]
    except ValidationError as error:
        return _as_errors(explain_errors(error, RulesDocument))
    if errors := _as_errors(list_rule_errors(document.rules)):
        return errors
    text = f"version {document.version}, for trades from {document.from_trade_date} on"
    well = PreflightCheck(subject="document", verdict=CheckSeverity.OK, text=text)
    advice = lint_rules(document)
    return [
        well,
        *(PreflightCheck(subject=place, verdict=CheckSeverity.WARNING, text=text) for place, text in advice),
    ]


def _calculate(
    document: RulesDocument, trade: Path, remainder: Remainder, folder: Path | None
) -> SampleTradeResult:
    """Calculate a sample trade, with the master data and matching version of a node's network if given."""
    if folder is None:
        return calculate_sample_trade(document.rules, trade, remainder)
    state = load_current_state(load_node_settings(folder))
    now = state.now
    return calculate_sample_trade(
        document.rules,
        trade,
        remainder,
        now.calendars,
        now.markets,
        list(now.security_terms.values()),
        is_in_tokyo=has_tokyo_time(now, document.from_trade_date),
        find_country=partial(_find_country, state.securities),
        list_notes=partial(_list_notes, document.rules),
    )


def _list_notes(signed: Rules, market: Market, day: date) -> Iterator[str]:
    for one in list_departures_in(signed, market, day):
        yield (
            f"these rules keep T+{one.signed_days}, but {describe_departure(one)}. To follow the market, "
            "leave out [rules.settlement]"
        )


def _find_country(securities: SecurityDirectory, deal: Deal) -> str:
    """Return the country of a sample's market. If that is in doubt, no market dates the trade."""
    product = "a bond" if deal.face_amount else ""
    facts = StatedFacts(deal.trade_date, venue=deal.venue or "", currency=deal.currency, product=product)
    country, *others = choose_countries(securities, deal.isin or "", facts)
    return NO_COUNTRY if others else country


def _print_trial(found: SampleTradeResult) -> None:
    console = make_console()
    if found.calculation is not None:
        console.print(build_amounts_table(found.calculation, console.width, is_bond=found.is_bond))
        console.print()
        console.print(build_steps_table(found.calculation))
    if found.calculation is not None and found.calculation.days_accrued is not None:
        console.print(f"days accrued: {found.calculation.days_accrued}")
    if found.settlement_date is not None:
        console.print(f"settlement date: {found.settlement_date}")
    for note in found.notes:
        console.print(f"note: {note}", style="yellow", markup=False)
    for problem in found.problems:
        value = f" ({problem.value})" if problem.value else ""
        console.print(f"{problem.field}{value}: {problem.text}", style="red", soft_wrap=True)


def _print_checks(found: list[PreflightCheck]) -> None:
    table = Table(box=None, pad_edge=False)
    for name in ("", "place", "finding"):
        table.add_column(name, overflow="fold")
    for one in found:
        table.add_row(one.verdict.value, one.subject, one.text, style=COLOURS[one.verdict])
    make_console().print(table)


def _as_errors(faults: Iterable[tuple[str, str]]) -> list[PreflightCheck]:
    return [PreflightCheck(subject=place, verdict=CheckSeverity.ERROR, text=text) for place, text in faults]
