"""Find the funds whose instructions would have the fund's code in place of a safekeeping account."""

from collections.abc import Collection, Iterator

from canonical.message import ExecutionNotice
from canonical.settlement.annotations import list_parts
from node.operations.rehearsal.assumptions import MADE_UP_FUND, Assumptions
from node.operations.rehearsal.readiness import join_examples
from node.operations.rehearsal.sample_run import SampleRun
from node.operations.rehearsal.stand_in import TradeMessage
from node.pipeline.settlement.details.ssi_gaps import select_current


def list_funds_without_account(assumed: Assumptions, run: SampleRun, in_cases: Collection[str]) -> list[str]:
    """List the firm's funds that lack an account. in_cases: those that the go-live cases have found."""
    plan, found = assumed.plan, [*run.without_account[assumed.plan.firm.lei]]
    instructs = any(one.instructions and one.institution == plan.firm.lei for one in assumed.clients)
    ssis = select_current(plan.list_ssis(plan.firm.lei), plan.today)
    stated = {account for one in run.stated for account in _iter_accounts(one, assumed) if account}
    # Neither an SSI nor a made-up trade shows the accounts of a firm whose messages have their own.
    if instructs and stated <= {one.own.account for one in ssis if one.own}:
        found += (
            *in_cases,
            *(one.account for one in ssis if one.account and one.own and not one.own.account),
        )
    return [*dict.fromkeys(found)]


def describe_missing_accounts(name: str, funds: Collection[str]) -> str:
    """State the obstacle for a firm's funds, with its remedy."""
    codes = join_examples(one for one in funds if one != MADE_UP_FUND.code) or "each fund"
    return (
        f"the instructions of {name} for {codes} have the fund's code in place of the safekeeping account"
        " (:97A::SAFE): give the custodian's account in the SSI, even if it equals that code"
    )


def _iter_accounts(message: TradeMessage, assumed: Assumptions) -> Iterator[str | None]:
    for part in (message,) if isinstance(message, ExecutionNotice) else list_parts(message):
        if part.settlement and (side := getattr(part.settlement, assumed.plan.firm.role.value)):
            yield side.account
