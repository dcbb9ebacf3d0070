"""Join the custodians and safekeeping accounts in a firm's fund list to its SSIs.

Many firms keep one SSI for each market, and each fund's account in their list of funds. The join gives each
fund its own copy of those SSIs, with its account. Where the two lists leave a doubt, the firm is asked.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from typing import Final, NamedTuple

from canonical.chain_comparison import flatten_side
from canonical.settlement.participants import build_side, find_custodian
from canonical.settlement.standing_details import StandingDetail
from node.onboarding.new_client.question_file import FirmQuestion, QuestionFile
from node.pipeline.funds.custodians import BIC_OF_BANK
from node.pipeline.settlement.details.ssi_gaps import find_ssi_country

_EXAMPLES_MAX: Final = 5
_YES, _FUNDS = "yes", "funds"


class FundCustody(NamedTuple):
    """A fund's custodian and its account there, as its list has them. Either may be empty."""

    custodian: str
    account: str


class AccountJoin:
    """Joins one firm's lists. is_open: a question has no answer yet, so the result is provisional.

    custody: by fund and market, which is empty for all others.
    since: the date of an SSI that only the fund list gives. notify: gets remarks.
    """

    def __init__(
        self,
        ssis: Sequence[StandingDetail],
        custody: Mapping[str, Mapping[str, FundCustody]],
        questions: QuestionFile,
        since: date,
        notify: Callable[[str], None],
    ) -> None:
        self._custody, self._questions, self._since, self._notify = custody, questions, since, notify
        self._ssis, self._answers, self.is_open = ssis, dict[str, str](), False

    def join(self, funds: Sequence[str]) -> list[StandingDetail]:
        """Return the SSIs with the funds' accounts. funds: the codes of all the firm's funds."""
        ssis, general = self._ssis, [one for one in self._ssis if not one.account]
        if not self._custody:
            return list(ssis)
        joined = [one for one in ssis if one.account and one.account not in self._custody]
        # An SSI for all funds that has no account would give a later fund none, so only needed ones stay.
        is_needed = any(one not in self._custody for one in funds)
        joined += (one for one in general if is_needed or _get_account(one))
        bare = list[str]()
        for fund, rows in self._custody.items():
            own = [one for one in ssis if one.account == fund]
            shared = [one for one in general if not any(_covers(each, one) for each in own)]
            # The fund list says nothing about the fund's SSIs in other markets.
            joined += () if "" in rows else (one for one in own if _get_country(one) not in rows)
            for market, custody in rows.items():
                ours, others = (_select_market(each, market, rows) for each in (own, shared))
                others = [one for one in others if not any(_covers(each, one) for each in ours)]
                found = [
                    *self._complete(fund, custody, ours),
                    *self._complete(fund, custody, _select_bank(others, custody)),
                ]
                if not ssis and all(custody):
                    side = build_side({"agent": custody.custodian, "account": custody.account})
                    found = [StandingDetail(account=fund, market=market or None, since=self._since, own=side)]
                joined += found
                bare += [] if found else [f"{fund} in {market}" if market else fund]
        if bare and not self.is_open:
            self._notify(f"no SSI takes the custody details that the fund list has for {_list_some(bare)}")
        return joined

    def _complete(
        self, fund: str, custody: FundCustody, ssis: Sequence[StandingDetail]
    ) -> Iterator[StandingDetail]:
        """Yield the fund's version of each SSI that applies to it."""
        custodian, account = custody
        for ssi in ssis:
            stated, side = _get_account(ssi), flatten_side(ssi.own) if ssi.own else {}
            is_same_bank = _is_same_bank(find_custodian(ssi.own), custodian)
            if ssi.is_end:
                yield replace(ssi, account=fund)
                continue
            # A fund may have an account in each market, or one list may be outdated.
            differs = stated and ((account and account != stated) or (ssi.account and not is_same_bank))
            if differs and self._ask_which_list() != _FUNDS:
                yield replace(ssi, account=fund)
                continue
            # An SSI with only a place leaves the bank to the fund list.
            if not (side.get("agent") or side.get("participant") or side.get("custodian")):
                side["agent"] = custodian
            # The fund list chooses the custodian, and the SSI's bank may be its agent in that market.
            elif not is_same_bank:
                if side.get("custodian") or not self._is_local_agent(custodian):
                    yield from [ssi] if ssi.account else []
                    continue
                side["custodian"] = custodian
            # An account without its bank fits any SSI only if they all name the same one.
            elif not custodian and not stated and not self._is_kept_everywhere(ssis):
                yield from [ssi] if ssi.account else []
                continue
            # Without an account, the rehearsal names the fund as an obstacle.
            named = {name: one for name, one in (side | {"account": account or stated}).items() if one}
            yield replace(ssi, account=fund, own=build_side(named))

    def _ask_which_list(self) -> str:
        differing = (
            f"{fund}: {' at '.join(filter(None, one[::-1]))} and {stated} at {find_custodian(ssi.own)}"
            for ssi in self._ssis
            for fund, rows in self._custody.items()
            for market, one in rows.items()
            if ssi.account in (None, fund) and (stated := _get_account(ssi))
            if _select_market([ssi], market, rows)
            if one.account not in ("", stated) or not _is_same_bank(find_custodian(ssi.own), one.custodian)
        )
        return self._ask(
            "funds.accounts",
            "The fund list and the SSIs give a fund different accounts or custodians. Which are instructed?",
            differing,
            {"ssis": "those in the SSIs", _FUNDS: "those in the fund list"},
        )

    def _is_local_agent(self, custodian: str) -> bool:
        banks = {fund: {one.custodian for one in rows.values()} for fund, rows in self._custody.items()}
        funds = {None, *(fund for fund in banks if custodian in banks[fund])}
        selected = _select_bank(
            [one for one in self._ssis if one.account in funds], FundCustody(custodian, "")
        )
        agents = (
            f"{one.own.agent or one.own.participant} ({one.market or 'all markets'})"
            for one in selected
            if one.own and not _is_same_bank(find_custodian(one.own), custodian)
        )
        text = (
            f"The fund list names the custodian {custodian}, and the SSIs name other banks."
            f" Are these its local agents, so that {custodian} gets the instructions?"
        )
        choices = {_YES: "", "no": "its funds do not use those SSIs"}
        return self._ask(f"funds.agents:{custodian}", text, agents, choices) == _YES

    def _is_kept_everywhere(self, ssis: Sequence[StandingDetail]) -> bool:
        banks = sorted({(find_custodian(one.own) or "")[:BIC_OF_BANK] for one in ssis} - {""})
        text = "The fund list has one account for a fund, and no custodian. Is that its account at each bank?"
        choices = {_YES: "", "no": "add a column Custodian BIC"}
        return len(banks) <= 1 or self._ask("funds.same_account", text, iter(banks), choices) == _YES

    def _ask(self, key: str, text: str, examples: Iterator[str], choices: Mapping[str, str]) -> str:
        """Nothing is proposed: only the firm knows which of its lists is right."""
        if key not in (answers := self._answers):
            question = FirmQuestion(key, text, _list_some([*dict.fromkeys(examples)]), "", choices)
            answers[key] = self._questions.ask(question)
        self.is_open |= not answers[key]
        return answers[key]


def _select_market(
    ssis: Sequence[StandingDetail], market: str, listed: Collection[str]
) -> list[StandingDetail]:
    """Select the SSIs for one row of a fund. market: the row's. listed: those of all its rows."""
    if not market:
        return [one for one in ssis if not one.market or _get_country(one) not in listed]
    own = [one for one in ssis if _get_country(one) == market]
    # An SSI for all markets serves this one too, unless another covers all its trades.
    if any(not (one.currency or one.security) for one in own):
        return own
    return [*own, *(replace(one, market=market) for one in ssis if not one.market)]


def _get_country(ssi: StandingDetail) -> str | None:
    return find_ssi_country(ssi) if ssi.market else None


def _select_bank(ssis: Sequence[StandingDetail], custody: FundCustody) -> list[StandingDetail]:
    """Of several SSIs for the same trades, keep the one at the fund's custodian."""
    at_bank = [one for one in ssis if _is_same_bank(find_custodian(one.own), custody.custodian)]
    taken = {one.keys for one in at_bank}
    return [one for one in ssis if one in at_bank or one.keys not in taken]


def _covers(own: StandingDetail, general: StandingDetail) -> bool:
    """Return whether a fund's own SSI applies to all trades of one for all funds."""
    return all(ours in (None, theirs) for ours, theirs in zip(own.keys[1:], general.keys[1:], strict=True))


def _is_same_bank(bank: str | None, custodian: str) -> bool:
    return not custodian or (bank or "")[:BIC_OF_BANK] == custodian[:BIC_OF_BANK]


def _get_account(ssi: StandingDetail) -> str:
    return (ssi.own and flatten_side(ssi.own).get("account")) or ""


def _list_some(texts: Sequence[str]) -> str:
    more = len(texts) - _EXAMPLES_MAX
    return ", ".join(texts[:_EXAMPLES_MAX]) + (f" and {more} more" if more > 0 else "")
