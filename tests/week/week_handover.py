"""Set providers up from the folder that each firm hands over, as docs/start/first-provider.md teaches."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import chdir
from pathlib import Path
from typing import NamedTuple

from scenes.messages.question_files import fill_in, read_questions
from scenes.nodes.running_node import free_ports
from week_setup import ROLES, STAMP_STATUS, Setup, log_command, type_command, write_sample, write_table
from week_traffic import Firm, Week

from node.cli.prose import wrap_prose

COUNTRIES = {
    "JP": "Japan",
    "HK": "Hong Kong",
    "GB": "United Kingdom",
    "US": "United States",
    "AU": "Australia",
}


class Handed(NamedTuple):
    """The firms' own lists and knowledge, beside the week's master data.

    tolerances: the rows of each firm's list. accounts: by broker, its own number for each fund.
    answers: by firm, what it says if it is asked, by the question's key; "*" stands for any end of a key.
    options: by firm, what the provider adds to `client add` on the advice of its output.
    """

    tolerances: Sequence[Mapping[str, str]]
    answers: Mapping[str, Mapping[str, str]]
    accounts: Mapping[str, Mapping[str, str]] = {}
    options: Mapping[str, Sequence[str]] = {}


class HandoverSetup(Setup):
    """Each firm has two runs of `client add`, with its answers between them, and one signature."""

    def __init__(self, week: Week, handed: Handed) -> None:
        super().__init__(week, handed.options)
        self.handed = handed

    async def add_clients(self) -> None:
        """Add, sign and activate every member firm with its custodians."""
        commands = {firm.code: self._hand_over(firm) for firm in self.members}
        for firm in self.members:
            self._receive_terms(firm)
            done = await log_command(*commands[firm.code])
            assert done.returncode in (0, 1), done.stdout + done.stderr
            self._answer_questions(firm)
        for firm in self.members:
            self._receive_terms(firm)
            await type_command(*commands[firm.code])
        for firm in self.members:
            request = self.get_home(firm) / "onboarding" / f"{firm.code}.request.json"
            await type_command(
                "client", "sign", f"{firm.code}-identity", request, "--approved-by", "Yui Mori", *self.signing
            )
        await self.activate_clients()

    def _build_activation(self, home: Path) -> tuple[str | Path, ...]:
        return ("client", "activate", home, *(f"{firm.code}.signed.json" for firm in self._list_served(home)))

    def _hand_over(self, firm: Firm) -> list[str | Path]:
        """Write a firm's folder, and return the command that reads it."""
        (folder := Path(f"from-{firm.code}")).mkdir()
        with chdir(folder):
            write_sample(self.week, firm, self.logs.get(firm.code, ()))
            self._write_lists(firm)
        command = ["client", "add", firm.code, self.get_home(firm), "--handover", folder]
        command += ["--institution", firm.lei, "--name", firm.name, "--role", ROLES[firm.role]]
        command += ["--prepared-by", "Ken Sato", *(["--bic", firm.bic] if firm.bic else [])]
        command += ["--port", str(free_ports(1))] if firm.comp_id else []
        for code, name in firm.counterparties.items():
            command += ["--counterparty", f"{name}={self.firms[code].lei}"]
        return [*command, *self.options.get(firm.code, ())]

    def _write_lists(self, firm: Firm) -> None:
        ssis = [
            {
                **({"Portfolio": one.fund} if firm.funds else {}),
                "Market": COUNTRIES[one.country],
                "PSET": one.place,
                "Agent BIC": one.agent,
                "Participant ID": one.participant,
                "Our account with agent": one.account,
                "Stamp status": STAMP_STATUS if one.country == "GB" else "",
            }
            for one in self._list_ssis(firm)
        ]
        write_table("settlement.csv", ssis)
        write_table("limits.csv", self.handed.tolerances)
        self.write_securities()
        if firm.funds:
            write_table("portfolios.csv", [{"Portfolio code": one} for one in firm.funds])
        if accounts := self.handed.accounts.get(firm.code):
            clients = {
                fund: name for code, name in firm.counterparties.items() for fund in self.firms[code].funds
            }
            rows = [
                {"Our account": number, "Client": clients[fund], "Client fund code": fund}
                for fund, number in accounts.items()
            ]
            write_table("ledger.csv", rows)

    def _answer_questions(self, firm: Firm) -> None:
        """Fill in the firm's spreadsheet. Each firm stops instructing its banks."""
        path = self.get_home(firm) / "onboarding" / f"{firm.code}.questions.csv"
        known = {"custodian.stops:*": "yes", **self.handed.answers.get(firm.code, {})}
        fill_in(
            {key: one for key in read_questions(path) for name, one in known.items() if _is_meant(name, key)},
            path,
        )


def _is_meant(name: str, key: str) -> bool:
    """Return whether an answer is for a question, whose key may have a column's whole path."""
    topic, _, subject = name.partition(":")
    return name == key or (key.startswith(f"{topic}:") and (subject == "*" or key.endswith(f"/{subject}")))


def check_effort(firms: int) -> None:
    """Print and check the commands of the set-up in the current folder, and the length of their output."""
    log = Path("commands.log").read_text(encoding="utf-8")
    log = re.sub(r"(?m)^\d{4}-\d\d-\d\d \S+ \[.*\n", "", log)  # the nodes log in this process too
    counts, longest = Counter[str](), Counter[str]()
    for command, output in re.findall(
        r"(?ms)^\$ yakujo (client \w+|network approve)[^\n]*\n(.*?)(?=^\$ |\Z)", log
    ):
        counts[command] += 1
        longest[command] = max(longest[command], len(wrap_prose(output, 80).splitlines()))
    print(f"Set-up: {dict(counts)}; most lines of output: {dict(longest)}")
    assert (counts["client add"], counts["client sign"]) == (2 * firms, firms)
    assert max(longest["client add"], longest["client activate"]) <= 40
