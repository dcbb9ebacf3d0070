"""Read a new institution's lists of funds, SSIs and account numbers as proposals, which it signs."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import Final, NamedTuple

from adapters.clock import epoch_microseconds
from adapters.formats.delimited.recogniser import IGNORED
from adapters.layout import SampleColumn
from canonical.identifiers import FundAccount
from canonical.message import Role
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.network_file import Institution
from node.consortium.setup.cards import SetupError
from node.onboarding.new_client.question_file import QuestionFile
from node.operations.enrolment.broker_accounts import ACCOUNT_MEANINGS, AccountLists, BrokerClients
from node.operations.enrolment.first_funds import FUND_MEANINGS, FundLists
from node.operations.enrolment.fund_accounts import AccountJoin
from node.operations.enrolment.list_questions import Choices, ListQuestions, propose_by_words
from node.pipeline.funds.records import Fund, FundChange, build_key
from node.pipeline.ssis.ssi import DETAILS_MAX, SsiProposal, split_details
from node.pipeline.ssis.ssi_input import COLUMNS
from node.pipeline.ssis.ssi_lists import SsiListReader, describe_unsent_numbers, drop_repeats
from node.pipeline.ssis.ssi_merge import find_named_fund

_ALWAYS: Final = date(2000, 1, 1)  # a new firm's SSIs replace none, so they cover its samples too
_SSI_MEANINGS: Final = dict.fromkeys(COLUMNS, "") | {
    "account": "the fund",
    "place": "the depository",
    "agent": "the BIC of the local agent",
    "participant": "the agent's number at the depository",
    "safekeeping": "the firm's or fund's account at its bank",
    "custodian": "the BIC of a global custodian",
    "custodian_account": "the custodian's account at the agent",
    "agent_account": "the agent's account at the depository",
    IGNORED: "not needed: each row is valid whatever this column says",
}
_SSI_WORDS: Final = {
    "participant": r"\bpid\b|particip|member|\b(chess|crest|ccass|dtc|cds)\b",
    "cash_account": r"cash.*(acc|a/c)|iban",
    "account_name": r"(acc|a/c).*name",
    "safekeeping": r"acc|a/c|depot|konto|compte|口座",
    "account": r"fund|fonds|portfolio|mandate",
    "place": r"pset|csd|depos|settle",
    "custodian": r"global",
    "agent": r"agent|bic|swift",
    "market": r"market|markt|country|land",
}


@dataclass(frozen=True, slots=True)
class FirmLists:
    """A firm's list files. choices: the assigned columns of "funds", "ssis" and "accounts"."""

    funds: Sequence[Path] = ()
    ssis: Sequence[Path] = ()
    accounts: Sequence[Path] = ()
    choices: Mapping[str, Choices] = field(default_factory=dict[str, Choices])
    takes_funds_from_ssis: bool = False

    def __bool__(self) -> bool:
        """Whether there is any file."""
        return bool(self.funds or self.ssis or self.accounts)


class FirstData(NamedTuple):
    """The proposals for the signing request. ssis: as far as they are read, even if they are not proposed."""

    proposals: tuple[SsiProposal, ...] = ()
    ssis: Sequence[StandingDetail] = ()


def propose_first_data(
    firm: Institution,
    lists: FirmLists,
    person: str,
    notify: Callable[[str], None],
    questions: QuestionFile,
    list_clients: Callable[[], BrokerClients],
) -> FirstData:
    """Read the lists, and ask what they leave open. person: who prepared them. Raises SetupError."""
    if not lists:
        return FirstData()
    _check_lists(firm, lists, person)
    fund_columns, ssi_columns, account_columns = (
        ListQuestions(questions, kind, lists.choices.get(kind, ()), meanings)
        for kind, meanings in (
            ("funds", FUND_MEANINGS),
            ("ssis", _SSI_MEANINGS),
            ("accounts", ACCOUNT_MEANINGS),
        )
    )
    (listed := FundLists(firm.lei, fund_columns, notify)).read(lists.funds)
    funds = [*listed.funds.values()]
    details = _read_ssis(lists.ssis, funds, ssi_columns, firm.role, is_provisional=fund_columns.is_open)
    is_open = fund_columns.is_open or ssi_columns.is_open
    if firm.role is Role.INVESTOR and not is_open:
        funds += _list_further_funds(firm, lists, details, funds)
    join = AccountJoin(details, listed.custody, questions, _ALWAYS, notify)
    details = details if is_open else join.join([one.account.code for one in funds])
    aliases = list[FundChange]()
    if lists.accounts:
        aliases = AccountLists(list_clients(), questions, account_columns, notify).read(lists.accounts)
    # No SSI is put before the signer while it is open whose account one of its columns holds.
    source = ", ".join(map(str, lists.ssis or lists.funds))
    signed = () if is_open or join.is_open else drop_repeats(details, source)
    for note in describe_unsent_numbers(signed):
        notify(f"{source}: {note}")
    propose = partial(SsiProposal, person=person, full_name=person, at=epoch_microseconds())
    proposals = (
        *(propose(details=(), funds=part) for part in _split([FundChange(fund=one) for one in funds])),
        *(propose(details=part) for part in split_details(signed)),
        *(propose(details=(), funds=part) for part in _split(aliases)),
    )
    return FirstData(proposals, details)


def _check_lists(firm: Institution, lists: FirmLists, person: str) -> None:
    if firm.identity_key:
        raise SetupError(
            f"{firm.name} is in the network already: its staff change funds and SSIs on the page"
        )
    if not person.strip():
        raise SetupError("give --prepared-by: the full name of the firm's person who prepared the lists")
    if lists.funds and firm.role is Role.BROKER:
        raise SetupError("a broker has no funds: leave out --funds")


def _read_ssis(
    paths: Sequence[Path], funds: Sequence[Fund], columns: ListQuestions, role: Role, *, is_provisional: bool
) -> list[StandingDetail]:
    """Read all lists. While a question is open, a list may be unreadable, and is then left out."""
    codes = {one.code: fund.account.code for fund in funds for one in fund.codes}
    by_name = defaultdict[str, list[Fund]](list)
    for fund in funds:
        by_name[build_key(fund.name or "")].append(fund)

    def find_fund(text: str) -> str | None:
        return codes.get(text) or find_named_fund(by_name[build_key(text)], text)

    reader = SsiListReader(find_fund, _ALWAYS, (), role is Role.BROKER, columns.charset)

    def list_columns(path: Path, choices: Choices) -> list[tuple[SampleColumn, str]]:
        return replace(reader, choices=choices).list_columns(columns.read_file(path))

    propose = partial(propose_by_words, patterns=_SSI_WORDS)
    chosen = {path: columns.decide(path, partial(list_columns, path), propose) for path in paths}
    details = list[StandingDetail]()
    for path, choices in chosen.items():
        try:
            own = replace(reader, choices=[*choices, *columns.list_unused()])
            details += own.read_details(path, "ssis.", is_partial=True)
        except SetupError:
            if not (columns.is_open or is_provisional):
                raise
    return details


def _list_further_funds(
    firm: Institution, lists: FirmLists, details: Sequence[StandingDetail], funds: Sequence[Fund]
) -> list[Fund]:
    """Return the funds that only the SSIs name. Beside a list of funds, each is probably misspelt."""
    unknown = sorted({one.account for one in details if one.account} - {one.account.code for one in funds})
    if unknown and (lists.funds or not lists.takes_funds_from_ssis):
        raise SetupError(
            f"{', '.join(map(str, lists.ssis))} has accounts that --funds does not list:"
            f" {', '.join(unknown)}. Add those funds, or correct the accounts"
        )
    return [Fund(investor=firm.lei, account=FundAccount(code=code)) for code in unknown]


def _split(changes: Sequence[FundChange]) -> Iterator[tuple[FundChange, ...]]:
    """Yield portions that fit a proposal, each with the funds of one asset manager."""
    ordered = sorted(changes, key=lambda one: one.fund.investor)
    for _, group in groupby(ordered, key=lambda one: one.fund.investor):
        own = tuple(group)
        yield from (own[at : at + DETAILS_MAX] for at in range(0, len(own), DETAILS_MAX))
