"""Read a new institution's lists of funds and SSIs as proposals, which its signature approves."""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from datetime import date
from functools import partial
from pathlib import Path

from adapters.clock import epoch_microseconds
from canonical.message import Role
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.network_file import Institution
from node.consortium.setup.cards import SetupError
from node.core.base.toml_files import validate_model
from node.operations.governance.master_lists import PRIVATE_FUND, read_fund_list
from node.pipeline.funds.records import Fund, FundChange, build_key
from node.pipeline.ssis.ssi import DETAILS_MAX, SsiProposal, split_details
from node.pipeline.ssis.ssi_lists import SsiListReader, describe_unsent_numbers
from node.pipeline.ssis.ssi_merge import find_named_fund

_ALWAYS = date(2000, 1, 1)  # a new firm's SSIs replace none, so without a date they cover its samples too


def propose_first_data(
    firm: Institution,
    funds: Path | None,
    ssis: Path | None,
    person: str,
    notify: Callable[[str], None],
    choices: Mapping[str, Sequence[tuple[str, str]]],
) -> tuple[SsiProposal, ...]:
    """Read the lists, funds first. person: who prepared them. notify: gets remarks.

    choices: the assigned columns of "funds" and "ssis". Raises SetupError.
    """
    if funds is None and ssis is None:
        return ()
    if firm.identity_key:
        raise SetupError(
            f"{firm.name} is in the network already: its staff change funds and SSIs on the page"
        )
    if not person.strip():
        raise SetupError("give --prepared-by: the full name of the firm's person who prepared the lists")
    if funds is not None and firm.role is Role.BROKER:
        raise SetupError("a broker has no funds: leave out --funds")
    changes = _read_funds(funds, firm.lei, notify, choices["funds"]) if funds else ()
    details = _read_ssis(ssis, [one.fund for one in changes], choices["ssis"], firm.role) if ssis else ()
    unknown = {one.account for one in details if one.account} - {one.fund.account.code for one in changes}
    if unknown and firm.role is Role.INVESTOR:
        raise SetupError(
            f"{ssis} has accounts that --funds does not list: {', '.join(sorted(unknown))}."
            " Add those funds, or correct the accounts"
        )
    for note in describe_unsent_numbers(details):
        notify(f"{ssis}: {note}")
    propose = partial(SsiProposal, person=person, full_name=person, at=epoch_microseconds())
    size = DETAILS_MAX
    return (
        *(propose(details=(), funds=changes[at : at + size]) for at in range(0, len(changes), size)),
        *(propose(details=part) for part in split_details(details)),
    )


def _read_funds(
    path: Path, lei: str, notify: Callable[[str], None], choices: Sequence[tuple[str, str]]
) -> tuple[FundChange, ...]:
    rows = read_fund_list(path, notify, PRIVATE_FUND, choices, "funds.").tables
    funds = [validate_model(Fund, {**row, "investor": lei}, SetupError, f"{path}: ") for row in rows]
    holders: dict[str, Fund] = {}
    for fund in funds:
        for one in fund.codes:
            if (other := holders.setdefault(build_key(one.code), fund)) is not fund:
                both = f"{other.account.code} or {fund.account.code}"
                raise SetupError(f"{path}: {one.code} could mean {both}: give each fund its own codes")
    return tuple(FundChange(fund=fund) for fund in funds)


def _read_ssis(
    path: Path, funds: Sequence[Fund], choices: Sequence[tuple[str, str]], role: Role
) -> tuple[StandingDetail, ...]:
    codes = {one.code: fund.account.code for fund in funds for one in fund.codes}
    by_name = defaultdict[str, list[Fund]](list)
    for fund in funds:
        by_name[build_key(fund.name or "")].append(fund)

    def find_fund(text: str) -> str | None:
        return codes.get(text) or find_named_fund(by_name[build_key(text)], text)

    return SsiListReader(find_fund, _ALWAYS, choices, role is Role.BROKER).read_details(path, "ssis.")
