"""Keep the tariffs that a rehearsal is given, for both firms' later rehearsals. Nobody has signed them."""

from collections.abc import Sequence
from pathlib import Path

from canonical.rules import Rules
from node.consortium.setup.cards import SetupError
from node.core.base.private_file import make_private_folder, write_private
from node.core.rules.document import RulesDocument, load_rules
from node.onboarding.new_client.client_files import DRAFTS_FOLDER
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.governance.documents import format_rules


def read_tariff(path: Path) -> RulesDocument:
    """Read a rules document that has a tariff or tolerances. Raises YakujoError."""
    if path.suffix.lower() in (".csv", ".xls", ".xlsx"):
        raise SetupError(f"--tariff {path} is a spreadsheet: give a rules document like conf/rules.toml")
    document = load_rules(path)
    if document.rules.commission is None and document.rules.compare == Rules().compare:
        raise SetupError(f"--tariff {path} has no tariff or tolerance: add one, as in conf/rules.toml")
    return document


def save_tariffs(plan: PlannedNode, documents: Sequence[RulesDocument]) -> None:
    """Keep tariffs for some of a firm's relationships. Raises SetupError."""
    signed = {(one.broker, one.investor): one.rules for one in plan.network.relationships}
    given = [(one.broker, one.investor) for one in documents]
    for sides in given:
        subject = f"--tariff names the broker {sides[0]} and the investor {sides[1]}"
        if sides not in signed:
            raise SetupError(f"{subject}: name {plan.firm.name} and one of its counterparties")
        if given.count(sides) > 1:
            raise SetupError(f"{subject} twice: put their tariffs into one file")
        if signed[sides].commission is not None:
            raise SetupError(f"{subject}, whose signed tariff is rehearsed: leave it out")
    for document in documents:
        path = _locate(plan.folder, document.broker, document.investor)
        make_private_folder(path.parent)
        write_private(path, format_rules(document))


def load_tariffs(plan: PlannedNode) -> dict[str, Rules]:
    """Return the kept rules by counterparty, unless they or a tariff are signed. Raises YakujoError."""
    found = dict[str, Rules]()
    for one in plan.network.relationships:
        path = _locate(plan.folder, one.broker, one.investor)
        if one.rules.commission is None and path.exists():
            if (given := read_tariff(path).rules) != one.rules:
                found[one.investor if one.broker == plan.firm.lei else one.broker] = given
    return found


def list_tariff_files(folder: Path, lei: str) -> list[Path]:
    """List the kept tariffs of a firm."""
    return sorted((folder / DRAFTS_FOLDER / "tariffs").glob(f"*{lei}*.toml"))


def _locate(folder: Path, broker: str, investor: str) -> Path:
    return folder / DRAFTS_FOLDER / "tariffs" / f"{broker}-{investor}.toml"
