"""Read a broker's own account numbers for its clients' funds, which become its private aliases."""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

from stdnum.lei import is_valid as is_lei

from adapters.formats.delimited.column_names import FUND_NAMES
from adapters.formats.delimited.recogniser import (
    CONCLUSIVE,
    IGNORED,
    ColumnChoiceError,
    ColumnField,
    measure_share,
)
from adapters.layout import SampleColumn
from canonical.identifiers import FundAccount
from canonical.settlement.participants import is_among
from node.consortium.network.network_file import Institution
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import (
    check_accounts,
    describe_column_option,
    read_list_rows,
    recognise_list,
)
from node.core.base.toml_files import validate_model
from node.onboarding.new_client.question_file import FirmQuestion, QuestionFile
from node.operations.enrolment.list_questions import Choices, ListQuestions, propose_by_words
from node.pipeline.funds.records import ALIASES_MAX, Fund, FundChange, build_key
from node.pipeline.tables.columns.ssi_headings import combine_words

_CLIENT: Final = "client clients customer counterparty assetmanager manager investmentmanager investor 顧客"
_FUND: Final = "fund fundcode fundid fundlei fundaccount fundref portfolio portfoliocode portfolioid"
_OWN: Final = "account accountno accountnumber accountcode accountid ac acno"
_OTHER: Final = "other"
_UNKNOWN: Final = "a counterparty whose name the provider does not have yet"
_SHOWN_MAX: Final = 5
ACCOUNT_FIELDS: Final = {
    "alias": ColumnField(
        f"{combine_words('our own broker brokers internal ledger house', _OWN)} alias ourcode ourref"
        f" {_OWN} subaccount konto kontonummer depot depotnummer 口座番号 当社口座番号",
        meaning=str,
    ),
    "fund": ColumnField(
        f"{combine_words(f'{_CLIENT} their', _FUND)} {_FUND} fonds ファンドコード ファンド", meaning=str
    ),
    "client": ColumnField(
        f"{combine_words(_CLIENT, 'lei bic code id no')} {_CLIENT} {combine_words(_CLIENT, 'name 名')} kunde",
        meaning=lambda _: "",
    ),
    IGNORED: ColumnField(f"{FUND_NAMES} name"),
}
ACCOUNT_MEANINGS: Final = {
    "alias": "the broker's own account number, as in its messages",
    "fund": "the asset manager's code for the fund",
    "client": "the asset manager",
    IGNORED: "not needed",
}


@dataclass(frozen=True, slots=True)
class BrokerClients:
    """A broker's counterparties, by LEI. firms, funds: of those that are known. codes: its own for them."""

    leis: Sequence[str]
    firms: Mapping[str, Institution]
    funds: Mapping[str, Sequence[Fund]]
    codes: Mapping[str, str]

    def find_client(self, text: str) -> str:
        """Return the counterparty that a code, BIC, LEI or whole name means; empty if there is none."""
        code = self.codes.get(text, text)
        for lei in self.leis:
            firm = self.firms.get(lei)
            names = (firm.bic, *firm.names, *(one.code for one in firm.codes)) if firm else ()
            if code == lei or is_among(code, names) or build_key(code) in map(build_key, filter(None, names)):
                return lei
        return ""


class AccountLists:
    """The aliases in one broker's lists. Raises SetupError."""

    def __init__(
        self,
        clients: BrokerClients,
        questions: QuestionFile,
        columns: ListQuestions,
        notify: Callable[[str], None],
    ) -> None:
        self._clients, self._questions, self._columns, self._notify = clients, questions, columns, notify
        self._known = defaultdict[str, list[Fund]](list)  # by each code and name
        for fund in (one for funds in clients.funds.values() for one in funds):
            for key in {build_key(text) for text in (fund.name, *(one.code for one in fund.codes)) if text}:
                self._known[key].append(fund)
        self._aliases = defaultdict[tuple[str, FundAccount], dict[FundAccount, None]](dict)
        self._holders = dict[tuple[str, str], FundAccount]()

    def read(self, paths: Sequence[Path]) -> list[FundChange]:
        """Return a change for each fund that the lists give an account number."""
        chosen = {
            path: self._columns.decide(path, partial(self._list_columns, path), _propose) for path in paths
        }
        for path, choices in chosen.items() if not self._columns.is_open else ():
            self._read_file(path, [*choices, *self._columns.list_unused()])
        changes = list[FundChange]()
        for (investor, account), aliases in self._aliases.items():
            if len(aliases) > ALIASES_MAX:
                raise SetupError(f"{account.code} has more than {ALIASES_MAX} account numbers: keep fewer")
            before = Fund(investor=investor, account=account)
            changes.append(FundChange(fund=before.model_copy(update={"aliases": (*aliases,)}), before=before))
        return changes

    def _build_fields(self) -> dict[str, ColumnField]:
        """Values come before headings: a column of the counterparties' funds is that of the fund."""

        def score_codes(column: SampleColumn) -> float:
            def is_code(text: str) -> bool:
                funds = self._known.get(build_key(text), ())
                return any(one.account.code == text or is_lei(text) for one in funds)

            return CONCLUSIVE if 2 * measure_share(column, is_code) > 1 else 0

        return ACCOUNT_FIELDS | {"fund": ColumnField(ACCOUNT_FIELDS["fund"].names, evidence=score_codes)}

    def _list_columns(self, path: Path, choices: Choices) -> list[tuple[SampleColumn, str]]:
        try:
            table = recognise_list(self._columns.read_file(path), self._build_fields(), choices)
        except ColumnChoiceError:  # reading the rows reports it
            return []
        is_complete = {"alias", "fund"} <= {field for _, field in table.columns}
        return [(one, field or IGNORED * is_complete) for one, field in table.columns if any(one.values)]

    def _read_file(self, path: Path, choices: Choices) -> None:
        def name_skipped(columns: list[str]) -> None:
            self._notify(f"{path}: columns not used: {', '.join(columns)}")

        fields, remedy, left_out = self._build_fields(), describe_column_option("accounts."), list[str]()
        for row in read_list_rows(
            path,
            fields,
            ("alias",),
            SetupError,
            skipped=name_skipped,
            notify=self._notify,
            charset=self._columns.charset,
            choices=choices,
            remedy=remedy,
        ):
            if faults := check_accounts(path, row, ["alias"]):
                raise SetupError(faults[0])
            cells, place = row.cells, f"{path}: line {row.line}: "
            if (fund := self._find_fund(cells["client"], cells["fund"], place)) is None:
                left_out.append(cells["alias"])
                continue
            alias = validate_model(FundAccount, {"code": cells["alias"]}, SetupError, place)
            named = (
                one for one in self._known.get(build_key(alias.code), ()) if one.investor == fund.investor
            )
            holders = {self._holders.setdefault((fund.investor, build_key(alias.code)), fund.account)}
            # A number that could mean two funds of one client would book a trade to either.
            if others := holders.union(one.account for one in named) - {fund.account}:
                both = f"{fund.account.code} or {others.pop().code}"
                raise SetupError(f"{place}{alias.code} could mean {both}: give each fund its own number")
            if alias != fund.account:
                self._aliases[fund.investor, fund.account][alias] = None
        if left_out:
            shown = ", ".join(left_out[:_SHOWN_MAX]) + (", …" if left_out[_SHOWN_MAX:] else "")
            self._notify(
                f"{path}: {len(left_out)} accounts name no fund of a counterparty, and are left out: {shown}"
            )

    def _find_fund(self, client: str, code: str, place: str) -> Fund | None:
        """Return a row's fund; None if it is nobody's. A fund at another provider is taken as written."""
        if not code:
            return None
        known, clients = self._known.get(build_key(code), ()), self._clients
        if not (investor := self._find_investor(client, code, {one.investor for one in known})):
            return None
        if clients.funds.get(investor):
            own = [one for one in known if one.investor == investor]
            return own[0] if len(own) == 1 else None
        return validate_model(Fund, {"investor": investor, "account": {"code": code}}, SetupError, place)

    def _find_investor(self, client: str, code: str, owners: set[str]) -> str:
        """Return the asset manager of a row. owners: the counterparties that are known to have its fund."""
        clients = self._clients
        # A list may have clients outside the network, whose funds have the same codes as a counterparty's.
        if client:
            question = f"accounts.client:{client}", f"Which firm is the client “{client}”?"
            return clients.find_client(client) or self._ask_for_investor(*question)
        candidates = owners.union(lei for lei in clients.leis if not clients.funds.get(lei))
        if len(candidates) <= 1:
            return next(iter(candidates), "")
        return self._ask_for_investor(f"accounts.fund:{code}", f"Whose fund is “{code}”?")

    def _ask_for_investor(self, key: str, text: str) -> str:
        """Nothing is proposed: unrelated firms share fund codes, and their names may be alike."""
        firms = self._clients.firms
        choices = {lei: firms[lei].name if lei in firms else _UNKNOWN for lei in self._clients.leis}
        evidence = "Write its name or LEI. Until then, these account numbers are left out."
        choices[_OTHER] = "none of these"
        answer = self._questions.ask(FirmQuestion(key, text, evidence, "", choices, is_required=False))
        return "" if answer == _OTHER else answer


def _propose(column: SampleColumn) -> list[str]:
    words = {
        "fund": r"fund|fonds|portfolio|(client|customer|their).*(acc|ref|a/c)",
        "alias": r"acc|a/c|our|konto",
    }
    return propose_by_words(column, words | {"client": r"client|customer|manager"})
