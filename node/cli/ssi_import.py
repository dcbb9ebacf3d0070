"""Import standing settlement instructions (SSIs) from a file, for `yakujo propose details`."""

from collections.abc import Sequence
from pathlib import Path

from adapters.clock import epoch_microseconds
from node.cli.options import make_console
from node.consortium.setup.cards import SetupError
from node.consortium.setup.settings import NodeSettings
from node.core.base.identity import is_same_person
from node.operations.governance.act_submission import submit_entries
from node.pipeline.replica.assembly import business_date
from node.pipeline.settlement.details.ssi_gaps import describe_gaps
from node.pipeline.ssis.ssi import SsiProposal, build_ssi_entry, split_details
from node.pipeline.ssis.ssi_lists import SsiListReader, describe_unsent_numbers
from node.pipeline.ssis.ssi_merge import SsiFunds
from node.reporting.inspection.store_reader import open_reader
from node.workflow.users.roster import Roster


def propose_details(
    settings: NodeSettings,
    file: Path,
    institution: str,
    person: str,
    wait_seconds: float,
    choices: Sequence[tuple[str, str]],
) -> tuple[int, bool]:
    """Propose the SSIs in a CSV file or workbook; return their count and whether they are on the ledger.

    Raises SetupError, ActSubmissionError.
    """
    with open_reader(settings) as view:
        if institution not in view.network_state.now.served_by(view.settings.sp):
            raise SetupError(
                f"{settings.sp} does not act for {institution}: run this at one of that firm's providers"
            )
        funds = SsiFunds(view.network_state, institution)
        reader = SsiListReader(
            funds.identify,
            business_date(view.network_state.now),
            choices,
            funds.is_broker,
            view.network_state.now.find_charset(institution),
        )
        details = reader.read_details(file)
        if unknown := funds.list_unknown(details):
            make_console(stderr=True).print(
                f"warning: nobody can approve this until these fund codes exist: {', '.join(unknown)}"
            )
        network = view.network_state.now
        firm = network.by_lei[institution]
        gaps = (english for english, _ in describe_gaps(details, network.markets, firm.role, firm.bic))
        for note in (*gaps, *describe_unsent_numbers(details)):
            make_console(stderr=True).print(f"warning: {note}")
        name, full_name = _identify(settings, institution, person)
        entries = [
            build_ssi_entry(
                view.network_state,
                institution,
                SsiProposal(person=name, full_name=full_name, at=epoch_microseconds(), details=part),
            )
            for part in split_details(details)
        ]
    return len(details), submit_entries(settings, entries, wait_seconds)


def _identify(settings: NodeSettings, institution: str, typed: str) -> tuple[str, str]:
    """Return the sign-in and full name of the firm's one matching user; else warn and keep the name.

    An unknown name is no error: the person may sign in at another SP, or nowhere.
    """
    people = (entry.person for entry in Roster(settings.data_folder).entries.values())
    names = [(one.name, one.full_name) for one in people if one.rights.institution == institution]
    found = [one for one in names if is_same_person([typed], one)]
    if len(found) == 1:
        return found[0]
    matches = "several people" if found else "nobody"
    make_console(stderr=True).print(
        f'warning: --person "{typed}" matches {matches} of {institution} in `yakujo user list`. If the '
        "name is misspelt, the proposer can approve this alone: have it rejected, and propose it again"
    )
    return typed, typed
