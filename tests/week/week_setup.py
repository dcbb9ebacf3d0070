"""Set a provider up in the current folder, with the commands of docs/start/first-provider.md."""

import csv
import re
import secrets
import shutil
import tomllib
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from scenes.messages.question_files import fill_in, read_questions
from scenes.nodes.running_node import CommandResult, free_ports
from scenes.page.page_users import person
from scenes.stores.store_reader import open_reader
from scenes.tooling.waits import until
from week_provider import Provider, list_homes, run_command
from week_traffic import Firm, Message, Security, Ssi, Week

from node.consortium.network.guest import Guest
from node.consortium.setup.node_folder import write_toml_data
from node.core.base.private_file import write_private
from node.core.rules.document import load_rules
from node.core.rules.rule_cures import apply_cure, read_cure
from node.onboarding.fix_tools.recorded_log import reframe
from node.operations.governance.documents import format_rules
from node.web.api.guests import load_guests
from node.workflow.action_handlers.protocol import ActionStatus

HOME = Path("sp1")
PROVIDER_BIC = "SPAAJPJT"
ROLES = {"broker": "broker", "manager": "investor"}
STAMP_STATUS = "CRST/GBSX"  # CREST needs one in every buyer's SSI
STATEMENT_SETTINGS = "statements_only = true\nconfirms_cancellations = false\n"


class Setup:
    """A provider's set-up. options: further ones of `client add`, by client.

    by_statement: the firms whose custodians report only by statement.
    """

    def __init__(
        self, week: Week, options: Mapping[str, Sequence[str]], by_statement: Collection[str] = ()
    ) -> None:
        self.week, self.options, self.by_statement = week, options, by_statement
        self.firms = {firm.code: firm for firm in week.firms}
        self.members = [firm for firm in week.firms if firm.channel != "guest"]
        self.guests = [firm for firm in week.firms if firm.channel == "guest"]
        self.homes = list_homes(week.firms)
        self.signing: Sequence[str] = ()  # further options of `client sign`
        self.deliberate: Collection[str] = ()  # the firms whose affirmations are decisions
        self.late_ssis: Collection[tuple[str, str]] = ()  # the firms and countries whose SSIs are not given
        self.aliases: Mapping[str, str] = {}  # by fund: another code in its manager's list
        # By firm: its whole first day, as its sample. Such a firm is rehearsed again when all drafts exist.
        self.logs: Mapping[str, Sequence[Message]] = {}

    async def found_network(self) -> None:
        """Write the node's folder. Guests' sponsors are listed before the start, which saves a restart."""
        if len(self.homes) > 1:
            await self._found_together()
            return
        await type_command(
            *("init", HOME, "--alone", "--sp", "sp1", "--bic", PROVIDER_BIC, "--name", "example"),
            *(
                "--host",
                "127.0.0.1",
                "--port",
                str(free_ports(1)),
                "--time-zone",
                "Asia/Tokyo",
                "--mirror",
                "mirror",
            ),
        )
        self.list_sponsors()

    async def _found_together(self) -> None:
        """Found a network of two, as in docs/operators/network.md."""
        cards, secret = [home / f"{home}.member.toml" for home in self.homes], secrets.token_hex(32)
        write_toml_data(Path("plan.toml"), {"name": "example", "replicas": 1, "time_zone": "Asia/Tokyo"})
        for home, bic in zip(self.homes, ("SPAAJPJT", "SPBBJPJT"), strict=True):
            await type_command("init", home, "--member", "--sp", home.name, "--bic", bic)
            write_private(home / "keys" / "cluster.secret", secret.encode())
            add_settings(home / "node.toml", "page", {"port": free_ports(1)})  # guests have only the page
        for home in self.homes:
            await type_command("network", "assemble", "plan.toml", *cards, "--output", home / "network.toml")
        await type_command("network", "sign", "sp1")
        await type_command("network", "sign", "sp2", "sp1/sp1.signature.toml")
        await type_command("network", "sign", "sp1", "sp2/sp2.signature.toml")
        self.list_sponsors()

    def get_home(self, firm: Firm) -> Path:
        """Return the folder of the provider that serves a firm."""
        return Path(firm.provider)

    def list_sponsors(self) -> None:
        """Allow the guests' counterparties to add them."""
        sponsors = sorted({self.firms[code].lei for guest in self.guests for code in guest.counterparties})
        edit(HOME / "node.toml", r"\[guests]\n(sponsors = .*\n)?", f"[guests]\nsponsors = {sponsors}\n")

    async def add_clients(self) -> None:
        """Add, sign and activate every member firm and its custodian."""
        for firm in self.members:
            home, options = self.get_home(firm), (*self._describe(firm), *self.options.get(firm.code, ()))
            self._receive_terms(firm)
            await self._draft_client("client", "add", firm.code, home, *options)
            if firm.code in self.deliberate:
                edit(home / "onboarding" / f"{firm.code}.toml", '"automatic"', '"deliberate"')
            name, agents = name_custodian(firm.code), sorted({ssi.agent for ssi in self._list_ssis(firm)})
            banks = (*(f"--custodian={agent}" for agent in agents), *self.options.get(name, ()))
            await type_command("client", "add", name, home, *banks, "--institution", firm.lei)
            if firm.code in self.by_statement:
                edit(home / "onboarding" / f"{name}.toml", r"\A", STATEMENT_SETTINGS)
        for firm in (one for one in self.members if one.code in self.logs):
            self._receive_terms(firm)
            await type_command("client", "add", firm.code, self.get_home(firm), "--institution", firm.lei)
        for firm in self.members:
            request = self.get_home(firm) / "onboarding" / f"{firm.code}.request.json"
            await type_command(
                "client", "sign", f"{firm.code}-identity", request, "--approved-by", "Yui Mori", *self.signing
            )
        await self.activate_clients()

    async def _draft_client(self, *command: str | Path) -> None:
        """Draft a client. If it is asked whether its order number is the key, it says so."""
        done = await log_command(*command)
        path = Path(command[3], "onboarding", f"{command[2]}.questions.csv")
        rows = read_questions(path).values() if done.returncode else ()
        if asked := [one["Key"] for one in rows if one["Note"] == "required" and "order =" in one["Choices"]]:
            fill_in(dict.fromkeys(asked, "reference"), path)
            done = await log_command(*command)
        assert not done.returncode, done.stdout + done.stderr

    def _receive_terms(self, firm: Firm) -> None:
        """Give a firm's provider the terms that another provider has proposed to the firm."""
        folder = self.get_home(firm) / "onboarding"
        for other in set(self.homes) - {self.get_home(firm)}:
            for path in other.glob(f"onboarding/*-to-{firm.lei}.json"):
                folder.mkdir(mode=0o700, exist_ok=True)
                shutil.copy(path, folder)

    async def activate_clients(self) -> None:
        """Put the signed requests on the ledger, and start the clients. Another member votes for them."""
        if len(self.homes) > 1:
            for home, other in zip(self.homes, reversed(self.homes), strict=True):
                waiting = await log_command(*self._build_activation(home))
                for proposal in re.findall(r"network\s+approve\s+(\w+)", waiting.stdout + waiting.stderr):
                    await type_command("network", "approve", proposal, other)
            for home in self.homes:  # each may still wait for the other's firms and signatures
                await log_command(*self._build_activation(home))
        for home in self.homes:
            await type_command(*self._build_activation(home))

    def _build_activation(self, home: Path) -> tuple[str | Path, ...]:
        codes = [firm.code for firm in self._list_served(home)]
        signed = (f"{code}.signed.json" for code in codes)
        return ("client", "activate", home, *signed, *map(name_custodian, codes))

    def _list_served(self, home: Path) -> list[Firm]:
        return [firm for firm in self.members if self.get_home(firm) == home]

    async def sign_rules(
        self, broker: Firm, rules: str, provider: Provider | None = None, step: str = ""
    ) -> None:
        """Have a broker sign some rules with each member that it trades with. rules: as TOML.

        provider: the broker's, if the rules are to keep the terms that the firms have signed.
        step: an automatic step to add to them.
        """
        for manager in (one for one in self.members if one.code in broker.counterparties):
            name = f"{broker.code}-{manager.code}"
            ours, theirs = self.get_home(broker), self.get_home(manager)
            parties = f'broker = "{broker.lei}"\ninvestor = "{manager.lei}"'
            text = f"{parties}\nversion = 2\nfrom_trade_date = {self.week.days[0]}\n{rules}"
            Path(f"{name}.toml").write_text(text, encoding="utf-8")  # noqa: ASYNC240 - a few bytes
            if provider is not None:
                keep_terms(provider, Path(f"{name}.toml"), step)
            proposal = ("propose", "rules", f"{broker.code}-identity", f"{name}.toml", "--network", ours)
            await type_command(*proposal, "--output", f"{name}.json")
            document = f"--document={name}.document.json"
            printed = await type_command("firm", "submit", f"{name}.json", ours, document)
            approval = ("network", "approve", re.search(r"approve (\w+)", printed)[1], theirs)
            await type_command(*approval, f"--identity={manager.code}-identity", f"--output={name}-too.json")
            await type_command("firm", "submit", f"{name}-too.json", theirs)

    async def add_guest(self, provider: Provider, guest: Firm, sponsor: Firm) -> Guest:
        """Have one of the sponsor's people propose a guest, and another approve it, as on the page."""
        request = {
            "name": guest.name,
            "lei": guest.lei,
            "bic": guest.bic,
            "codes": [{"issuer": "FIX", "code": sponsor.counterparties[guest.code]}],
            "addresses": [f"ops@{guest.code}.example"],
            "funds": [{"account": {"code": fund}} for fund in guest.funds],
            "ssis": [describe_guest_ssi(ssi) for ssi in self._list_ssis(guest)],
        }

        def load():
            with open_reader(provider) as view:
                return load_guests(view, sponsor.lei)

        maker, checker = person("maker", sponsor.lei, "act"), person("checker", sponsor.lei, "approve")
        proposed = await provider.desk.handle_as(maker, "propose guests", {"guests": [request]})
        assert proposed.status is ActionStatus.PROPOSED
        answer = {"change": load().pending[0].id, "approves": True}
        assert (await provider.desk.handle_as(checker, "answer guests", answer)).status is ActionStatus.DONE
        await until(lambda: all(one.admitted for one in load().guests))
        return next(one.guest for one in load().guests if one.guest.lei == guest.lei)

    def _describe(self, firm: Firm) -> list[str]:
        """Write a firm's sample and lists, and return the options that name them."""
        options = ["--institution", firm.lei, "--name", firm.name, "--role", ROLES[firm.role]]
        options += ["--bic", firm.bic] if firm.bic else []
        sample = write_sample(self.week, firm, self.logs.get(firm.code, ()))
        options += ["--sample", sample, "--prepared-by", "Ken Sato"]
        options += [
            "--ssis",
            write_table(f"{firm.code}-ssis.csv", [*map(describe_ssi, self._list_ssis(firm))]),
        ]
        if firm.funds:
            rows = [{"account": one, "alias": self.aliases.get(one)} for one in firm.funds]
            options += ["--funds", write_table(f"{firm.code}-funds.csv", rows)]
        if firm is self._list_served(self.get_home(firm))[0]:
            options += ["--securities", self.write_securities()]
        if firm.comp_id:
            options += ["--port", str(free_ports(1))]
        for code, name in firm.counterparties.items():
            if (other := self.firms[code]) in self.members:
                options += ["--counterparty", other.lei if name == other.bic else f"{name}={other.lei}"]
        return options

    def write_securities(self) -> str:
        """Write the list of securities, and return the file's name."""
        return write_securities(self.week)

    def _list_ssis(self, firm: Firm) -> list[Ssi]:
        return [
            ssi
            for ssi in self.week.ssis
            if ssi.firm == firm.code and (ssi.firm, ssi.country) not in self.late_ssis
        ]


async def type_command(*arguments: str | Path) -> str:
    """Run a command, which must succeed, and return its output."""
    done = await log_command(*arguments)
    assert not done.returncode, f"{' '.join(map(str, arguments))}\n{done.stdout}{done.stderr}"
    return done.stdout


async def log_command(*arguments: str | Path) -> CommandResult:
    """Run a command, and add it to the file commands.log with its output."""
    done = await run_command(*arguments)
    text = f"$ yakujo {' '.join(map(str, arguments))}\n{done.stdout}{done.stderr}"
    with Path("commands.log").open("a", encoding="utf-8") as log:  # noqa: ASYNC230 - a few bytes
        log.write(text)
    return done


def keep_terms(provider: Provider, path: Path, step: str) -> None:
    """Make a document the next version, with the signed tolerances and steps, as the tariff editor does."""
    document = load_rules(path)
    with provider.open_view() as view:
        state, sides = view.network_state, (document.broker, document.investor)
        terms = read_cure(state.rules_for(*sides, document.from_trade_date))
        steps = (step,) if step else read_cure(document.rules).agreeing
        terms = terms._replace(agreeing=steps or terms.agreeing)
        changes = {"rules": apply_cure(document.rules, terms), "version": state.agreed.next_version(*sides)}
    path.write_bytes(format_rules(document.model_copy(update=changes)))


def add_settings(path: Path, table: str, values: dict) -> None:
    settings = tomllib.loads(path.read_text(encoding="utf-8"))
    settings.setdefault(table, {}).update(values)
    write_toml_data(path, settings)


def name_custodian(firm: str) -> str:
    return f"{firm}-custodian"


def record_first_day(week: Week) -> dict[str, list[Message]]:
    """List all that each firm sends on the first day, with its replies to firms of the same standard.

    The engines remember this, so the week cannot be played afterwards.
    """
    firms, trades = {one.code: one for one in week.firms}, {one.reference: one for one in week.trades}
    logs = {code: list[Message]() for code in firms}

    def send(message: Message) -> None:
        sender = firms[message.sender]
        if sender.comp_id:
            number = b"\x0134=%d" % (len(logs[sender.code]) + 2)  # the logon is the first
            message = replace(message, content=reframe(re.sub(rb"\x0134=\d+", number, message.content)))
        logs[sender.code].append(message)
        if sender.channel == "files":
            return
        trade = trades[message.trades[0]]
        other = firms[trade.manager if sender.role == "broker" else trade.broker]
        if other.channel == sender.channel:
            for reply in week.reply(other.code, message.content, message.at):
                send(replace(message, sender=other.code, content=reply))

    for message in (one for one in week.messages if one.day == week.days[0]):
        send(message)
    return logs


def write_sample(week: Week, firm: Firm, log: Sequence[Message] = ()) -> str:
    """Write the first day's FIX log, a folder with its single messages, or the largest of its files.

    log: the messages or files to write instead, all of them.
    """
    samples = log or week.samples(firm.code)
    if log and firm.channel == "files":
        (folder := Path(f"{firm.code}-sample")).mkdir()
        for one in log:
            (folder / one.file_name).write_bytes(one.content)
        return folder.name
    if firm.channel in ("ISO20022", "MT"):
        (folder := Path(f"{firm.code}-sample")).mkdir()
        for number, content in enumerate([one.content for one in samples] or list_replies(week, firm)):
            (folder / f"{number:03}.{'fin' if firm.channel == 'MT' else 'xml'}").write_bytes(content)
        return folder.name
    if not firm.comp_id:
        largest = max(samples, key=lambda message: len(message.content))
        Path(largest.file_name).write_bytes(largest.content)
        return largest.file_name
    header = f"8={firm.channel}|9=0|35=A|49={firm.comp_id}|56={week.provider_comp_id}|34=1"
    logon = f"{header}|52={week.days[0]:%Y%m%d}-00:00:00|98=0|108=30|10=000|".replace("|", "\x01")
    lines = [reframe(logon.encode()), *(message.content for message in samples)]
    Path(name := f"{firm.code}.fix").write_bytes(b"\n".join(lines))
    return name


def list_replies(week: Week, firm: Firm) -> list[bytes]:
    """List an asset manager's replies to its brokers' messages of the first day."""
    own = {trade.reference for trade in week.trades if trade.manager == firm.code}
    received = (one for code in firm.counterparties for one in week.samples(code) if own & set(one.trades))
    return [reply for one in received for reply in week.reply(firm.code, one.content, one.at)]


def write_securities(week: Week) -> str:
    columns = ("isin", "name", "ticker", "sedol", "cusip", "currency")
    rows = [
        {name: getattr(one, name) for name in columns} | {"market": one.mic} | describe_kind(one)
        for one in week.securities
    ]
    return write_table("securities.csv", rows)


def describe_kind(security: Security) -> dict[str, object]:
    is_government = security.isin.startswith(("JP1", "US912"))
    return {
        "kind": "share"
        if security.coupon is None
        else "government_bond"
        if is_government
        else "corporate_bond",
        "coupon": security.coupon,
        "frequency": security.coupons_a_year,
        "convention": security.day_count,
        "maturity": security.maturity,
    }


def describe_ssi(ssi: Ssi) -> dict[str, str | None]:
    keys = {"account": ssi.fund, "market": ssi.country, "place": ssi.place}
    own = {"agent": ssi.agent, "participant": ssi.participant, "safekeeping": ssi.account}
    return keys | own | {"stamp_duty": STAMP_STATUS if ssi.country == "GB" else None}


def describe_guest_ssi(ssi: Ssi) -> dict[str, object]:
    row = describe_ssi(ssi)
    own = {
        "agent": row.pop("agent"),
        "participant": row.pop("participant"),
        "account": row.pop("safekeeping"),
    }
    return row | {"own": own, "since": "2000-01-01"}


def write_table(name: str, rows: Sequence[Mapping[str, str | None]]) -> str:
    with Path(name).open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, rows[0])
        writer.writeheader()
        writer.writerows(rows)
    return name


def edit(path: Path, pattern: str, replacement: str) -> None:
    text, count = re.subn(pattern, replacement, path.read_text(encoding="utf-8"))
    assert count, f"{path} has no {pattern}"
    path.write_text(text, encoding="utf-8")
