"""The settings of one node: `node.toml` and, beside it, one file per client in `clients/`.

Paths in these files are relative to the file's own folder, so a configuration can be moved as a whole.
"""

import datetime
import os
import re
from pathlib import Path
from typing import Annotated, Any, Literal, TypeVar, get_args

from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    Field,
    PrivateAttr,
    ValidationError,
    model_validator,
)

from adapters.catalog import FORMATS, LINKS
from adapters.charsets import Charset
from adapters.errors import YakujoError
from adapters.file_errors import describe_read_error
from adapters.format import FormatSettings
from adapters.link import LinkSettings, Sharing
from adapters.links.http.limits import HttpLimits
from adapters.one_of import OneOf
from adapters.settings_text import HOST, pattern_validator
from adapters.toml_text import parse_toml
from canonical.identifiers import Bic, Lei, Party
from canonical.message import Kind
from node.consortium.setup.blotter_settings import BlotterSettings
from node.consortium.setup.cut_offs import CutOffs
from node.consortium.setup.dialect_settings import DialectSettings
from node.consortium.setup.monitoring_settings import AlarmSettings, MetricsSettings, TelemetrySettings
from node.consortium.setup.page_settings import CLOSED, PageSettings, Port
from node.consortium.setup.profiles import SettlementProfile
from node.consortium.setup.reading_settings import NoticeType, ReadingSettings
from node.consortium.setup.relative_paths import anchor_mappings, anchor_paths
from node.consortium.setup.security_list import SecurityList
from node.consortium.setup.standby_settings import StandbySettings
from node.consortium.setup.toml_folder import find_listing_error, toml_files
from node.consortium.setup.user_files import UserFiles, read_user_files
from node.core.base.cpu_quota import cpu_quota, default_process_count
from node.core.base.toml_files import WHOLE, explain_errors


def name_party(firm: str) -> dict[str, str]:
    """Return an LEI or a BIC as the fields of a party."""
    return {"lei" if len(firm) > len("BANKJPJTXXX") else "bic": firm}


def _check_counterparties(firms: dict[str, str]) -> dict[str, str]:
    for code, firm in firms.items():
        try:
            Party.model_validate(name_party(firm))
        except ValidationError:
            raise ValueError(f'{code}: "{firm}" is not valid: write the firm\'s LEI or BIC') from None
    return firms


def _written_time(given: object) -> object:
    """Require HH:MM in a time string. A number means seconds after midnight; `yakujo check` warns."""
    if isinstance(given, str) and not re.fullmatch(r"([01]\d|2[0-3]):[0-5]\d.*", given):
        raise ValueError('write a time of day as HH:MM, such as "02:30"')
    return given


TimeOfDay = Annotated[datetime.time, BeforeValidator(_written_time)]


def count_processors() -> int:
    """Count the processors that this process may use, by its affinity and its CPU quota."""
    count = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min(count, cpu_quota() or count)


class SettingsError(YakujoError):
    """A settings file is wrong; the message names the file, the field and what to change."""


class SettingsModel(BaseModel):
    """Base of all settings models. Unknown keys are errors, so that misspellings are caught."""

    model_config = CLOSED


class EmbeddedLedger(SettingsModel):
    """Settings for a nats-server that the daemon runs itself. routes: "host:port" of peers' cluster ports.

    host: where the other members reach the cluster port. route_tls: whether the members' nats-servers encrypt
    their connections; by default as in the network file. invited: the server stores nothing until this SP is
    one of at least three members.
    """

    kind: Literal["embedded"]
    host: Annotated[str, HOST] = "127.0.0.1"
    client_port: Port
    cluster_port: Port
    monitor_port: Port
    routes: tuple[str, ...] = ()
    route_tls: bool | None = None
    invited: bool | None = None
    cluster_secret_file: Path


class ExternalLedger(SettingsModel):
    """Settings for an externally managed nats-server, such as one under systemd. password_file: mode 0600.

    fence_command: the argument list that stops that server if its copy of the ledger is damaged.
    """

    kind: Literal["external"]
    servers: Annotated[tuple[str, ...], Field(min_length=1)]
    user: str
    password_file: Path
    monitoring: str | None = None
    fence_command: tuple[str, ...] = ()


_ClientName = Annotated[
    str,
    pattern_validator(
        r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}",
        "write up to 64 letters, digits, dots, _ and -, such as manager-csv",
    ),
]
_Accounts = tuple[Annotated[str, Field(min_length=1, max_length=64)], ...]


class FurtherFirm(SettingsModel):
    """The settings in which a further firm's client differs from the first one of a custodian's file."""

    name: _ClientName
    institution: Lei
    funds: _Accounts = ()
    safekeeping_accounts: _Accounts = ()


class ClientSettings(SettingsModel):
    """The settings of one client system of this SP.

    institution: the LEI that it acts for. mappings: the folder of its mappings, shipped or its own. reads:
    the mapping for each native message type that it may send. copies: the mapping for each kind of
    counterparty message that it gets a copy of. The canonical format needs neither. staff: like copies, for
    what its institution's users send on the page. format, link: from adapters/catalog.py, with their
    settings. xsd_folder: as in `format`, for formats that have it. charset: of its CSV, JSON or XML files
    that are not Unicode; by default the one in which it is answered, or else that of its firm's country.

    drop_copy: it is a third party, such as a custodian, that gets these copies: at once if true, or once both
    sides agree if "agreed". It sends nothing, except a trust bank's affirmations under [reads]. funds: the
    accounts that a third party is informed of; all if empty. result: the mapping that reports to a third
    party that a trade is agreed, or no longer is. instructions: the mappings that write a settlement
    instruction per fund of an agreed trade; only with drop_copy = "agreed". securities: which of them such a
    custodian settles by face amount, and which in units. price_units: the units of prices in copies.
    extension_tags: the FIX tags that may go beyond the plain version; None for all.
    bic: such a custodian's, the receiver of its instructions. profiles: its own settlement profiles.
    confirms_cancellations: if false, a delivered cancellation counts as confirmed. statements_only: such a
    custodian sends no single confirmations, so its MT536 settles instructions.
    ask_about_further_trades: hold every further trade in a position.
    cut_offs: by ISIN prefix, the times by which it needs instructions; a held instruction is due then.
    missing_after_seconds: until a trade's missing messages are reported. unknown_code_wait_seconds: until an
    unknown fund, security or guest is rejected. backup: the fallback when the institution's other SP is down.
    From its first message here, it also gets answers and copies for what it sent elsewhere that business day.
    counterparties: the LEI or BIC for each code by which this client names a counterparty.
    affirmations: whether affirming or consenting to other figures than the firm's own holds the trade
    ("automatic") or accepts them ("deliberate").
    instructs_itself: the BICs of the banks that a party instructs itself, unless they are connected.
    dialect: its own codes and statuses in answers and copies. reading: what its standard messages mean.
    blotter: its files are the firm's books, which are compared with its trades and never booked.
    further_firms: a custodian settles for these too, through the same link. safekeeping_accounts: the firm's
    at that custodian, which route a message that is not only about this node's instructions.
    """

    name: _ClientName
    institution: Lei
    format: Annotated[FormatSettings, OneOf(FORMATS)]
    mappings: str
    reads: dict[str, str] = {}
    copies: dict[Kind, str] = {}
    staff: dict[Kind, str] = {}
    counterparties: Annotated[dict[str, str], AfterValidator(_check_counterparties)] = {}
    dialect: DialectSettings | None = None
    reading: Annotated[ReadingSettings, Field(exclude_if=lambda one: one == ReadingSettings())] = (
        ReadingSettings()
    )
    charset: Annotated[Charset | None, Field(exclude_if=lambda one: one is None)] = None
    xsd_folder: Path | None = None
    missing_after_seconds: Annotated[float, Field(gt=0, le=86_400)] = 300.0
    unknown_code_wait_seconds: Annotated[float, Field(ge=0, le=604_800)] = 86_400.0
    affirmations: Annotated[
        Literal["automatic", "deliberate"], Field(exclude_if=lambda one: one == "automatic")
    ] = "automatic"
    instructs_itself: Annotated[tuple[Bic, ...], Field(exclude_if=lambda one: not one)] = ()
    backup: bool = False
    drop_copy: bool | Literal["agreed"] = False
    funds: _Accounts = ()
    safekeeping_accounts: Annotated[_Accounts, Field(exclude_if=lambda one: not one)] = ()
    further_firms: Annotated[tuple[FurtherFirm, ...] | None, Field(exclude_if=lambda one: one is None)] = None
    result: str = ""
    instructions: tuple[str, ...] = ()
    bic: Bic | None = None
    securities: SecurityList = SecurityList()
    profiles: tuple[SettlementProfile, ...] = ()
    confirms_cancellations: Annotated[bool, Field(exclude_if=bool)] = True
    statements_only: bool = False
    ask_about_further_trades: bool = False
    cut_offs: CutOffs = {}
    blotter: BlotterSettings | None = None
    price_units: tuple[Literal["GBX", "GBp", "ZAC", "ZAc", "ILA", "percent"], ...] = ()
    extension_tags: tuple[int, ...] | None = None
    link: Annotated[LinkSettings, OneOf({kind: row.settings for kind, row in LINKS.items()})]

    @model_validator(mode="before")
    @classmethod
    def _without_mappings(cls, given: Any) -> Any:
        form = given.get("format") if isinstance(given, dict) else None
        kind = form.get("kind") if isinstance(form, dict) else form
        if not isinstance(kind, str) or kind not in FORMATS or not FORMATS[kind].unmapped:
            return given
        reads = {} if given.get("drop_copy") else {FORMATS[kind].unmapped: kind}
        return {"mappings": kind, "reads": reads, **given}

    @model_validator(mode="after")
    def _fits_its_link(self) -> "ClientSettings":
        kind, link = self.format.kind, self.link
        if link.joins_answers and self.format.sends_alone:
            raise ValueError(
                f"answers_together: format {kind} needs a separate file for each answer: remove this setting"
            )
        if link.carries and kind not in link.carries:
            raise ValueError(
                f'link kind "{link.kind}" carries only format "{link.carries[0]}": set that format'
            )
        if self.extension_tags is not None and "extension_tags" not in type(self.format).model_fields:
            raise ValueError(f'extension_tags: format "{kind}" has no tags: remove this setting')
        if twice := self.format.model_fields_set & link.format_overrides.keys():
            raise ValueError(f"{' and '.join(sorted(twice))}: give that under [link], not with the format")
        named = {self.mappings, *self.reads.values(), *self.copies.values(), *self.staff.values()}
        named.add(self.result or self.mappings)
        if self.format.unmapped and named != {kind}:
            raise ValueError(f'format "{kind}" needs no mappings: leave mappings and reads out')
        if self.format.unmapped and self.counterparties:
            raise ValueError(f'counterparties: format "{kind}" names firms by LEI or BIC: remove this table')
        if self.format.unmapped and self.dialect:
            raise ValueError(f'dialect: format "{kind}" has only the codes of the network: remove this table')
        return self

    @model_validator(mode="after")
    def _speaks_or_listens(self) -> "ClientSettings":
        if self.drop_copy and not (self.copies or self.result or self.instructions):
            raise ValueError("a drop copy needs [copies], result or instructions: add at least one")
        if self.staff and self.drop_copy:
            raise ValueError("staff: this setting does not apply to a drop copy: remove staff or drop_copy")
        if self.result and not self.drop_copy:
            raise ValueError("result: this setting applies only to a drop copy: remove it, or set drop_copy")
        if self.funds and self.drop_copy != "agreed":
            raise ValueError('funds: this filter needs drop_copy = "agreed": set that, or remove funds')
        if self.instructions and self.drop_copy != "agreed":
            raise ValueError('instructions: they follow from agreed trades, so set drop_copy = "agreed"')
        if (self.bic or self.securities.face_amount or self.securities.units) and not self.instructions:
            subject = "bic: this setting" if self.bic else "securities: the list"
            raise ValueError(f"{subject} belongs in the file of a custodian, which has instructions")
        if (self.profiles or self.cut_offs) and not self.instructions:
            name = "profiles" if self.profiles else "cut_offs"
            raise ValueError(f"{name}: they belong in the file of a custodian, which has instructions")
        if self.instructions and self.format.unmapped:
            text = 'give the custodian a format with mappings, such as "iso20022", "swift_mt" or "json"'
            raise ValueError(f'instructions: format "{self.format.kind}" cannot carry them: {text}')
        if not self.drop_copy and not self.reads:
            raise ValueError("reads: name the messages that the client may send, in a table [reads]")
        return self

    @model_validator(mode="after")
    def _can_send_statements(self) -> "ClientSettings":
        if self.statements_only and not (self.instructions and self.format.reads_postings):
            raise ValueError("statements_only: this needs a custodian that gets its instructions in SWIFT MT")
        return self

    @model_validator(mode="after")
    def _records_no_changes(self) -> "ClientSettings":
        for one in set(self.reading.informs).difference(get_args(NoticeType)):
            if self.format.resolve_message_type(one, self.reads) in self.reads:
                raise ValueError(f"reading.informs: {one} may correct or cancel a trade: remove it")
        return self

    @model_validator(mode="after")
    def _can_declare_charset(self) -> "ClientSettings":
        if self.charset and not self.format.takes_charset:
            text = "takes it from its messages, its mapping's layout or its session: remove this setting"
            raise ValueError(f'charset: format "{self.format.kind}" {text}')
        return self

    @model_validator(mode="after")
    def _can_share_link(self) -> "ClientSettings":
        if self.further_firms is None:
            return self
        firms, remedy = self._list_firms(), "give each firm a client of its own"
        if not self.instructions:
            raise ValueError("further_firms: they belong in the file of a custodian, which has instructions")
        if not self.format.can_be_routed:
            raise ValueError(f"further_firms: only SWIFT MT without Alliance can be split by firm: {remedy}")
        if self.link.share(()) is None:
            raise ValueError(f"further_firms: only folders without OpenPGP keep unrouted messages: {remedy}")
        if len({lei for _, lei in firms}) < len(firms):
            raise ValueError("further_firms: a firm is named twice, and would be instructed twice: keep one")
        if len({name for name, _ in firms}) < len(firms):
            raise ValueError("further_firms: two firms' clients have the same name: rename one")
        return self

    def _list_firms(self) -> Sharing:
        further = ((one.name, one.institution) for one in self.further_firms or ())
        return ((self.name, self.institution), *further)

    def list_per_firm(self) -> tuple["ClientSettings", ...]:
        """List the clients that a file stands for: one for each of its firms, with a link that they share."""
        if self.further_firms is None:
            return (self,)
        link = self.link.share(self._list_firms())
        first = self.model_copy(update={"link": link, "further_firms": None})
        return (first, *(first.model_copy(update=dict(one)) for one in self.further_firms))

    @property
    def whole_format(self) -> FormatSettings:
        """The format's settings, merged with those at the top level and those that the link sets."""
        top = {"xsd_folder": self.xsd_folder, "extension_tags": self.extension_tags}
        elsewhere = {**top, **self.link.format_overrides}
        own = type(self.format).model_fields
        found = {name: value for name, value in elsewhere.items() if name in own and value is not None}
        return self.format.model_copy(update=found)


class TokenSettings(SettingsModel):
    """A PKCS#11 token whose key `key` wraps the private keys. module: its library. token: its label."""

    module: Path
    token: str
    key: str
    pin_file: Path


class ApiSettings(SettingsModel):
    """The settings of the HTTP API. Any address other than loopback needs a PEM certificate and its key.

    answer_seconds: the time limit of one store query. questions: the most concurrent queries per client, and
    the most long-running ones in total.
    """

    host: Annotated[str, HOST] = "127.0.0.1"
    port: Port
    certificate_file: Path | None = None
    key_file: Path | None = None
    answer_seconds: Annotated[float, Field(gt=0, le=300)] = 20.0
    questions: Annotated[int, Field(ge=1, le=8)] = 2
    limits: HttpLimits = HttpLimits()


def _usual(alarms: AlarmSettings) -> bool:
    """Return whether the alarm settings are the defaults, which a new node.toml omits."""
    return alarms == AlarmSettings()


class DiskSettings(SettingsModel):
    """The limits at which client input is paused: full_percent used, or less than low_bytes free."""

    full_percent: Annotated[int, Field(ge=50, le=99)] = 85
    low_bytes: Annotated[int, Field(ge=16 * 1024 * 1024)] = 512 * 1024 * 1024


class ArchivedDaysSettings(SettingsModel):
    """The nightly move of messages and blocks older than `after_days` to `folder`. at: network time."""

    folder: Path
    after_days: Annotated[int, Field(ge=1, le=36_500)] = 90
    at: TimeOfDay = datetime.time(3, 30)


class GuestSettings(SettingsModel):
    """The operator's consent to guests: counterparties that have not joined.

    sponsors: the firms that may add guests at this node. vote: the node votes for other members' guests.
    """

    sponsors: tuple[Lei, ...] = ()
    vote: bool = False


class NodeSettings(SettingsModel):
    """The settings of one node, from node.toml. provider_bic: the SP's BIC for message headers.

    scrub_at: when the whole archive is verified each night, in network time. processes: how many work for the
    node, besides nats-server, the FIX engine and the page; by default as many as the host can use. In place
    of a secret's file, `credential:NAME` names a systemd credential. unapproved_details: by firm, whether a
    message that contradicts its SSI is held for a second person; the default, except after an upgrade.
    ignore_shipped: names of markets and calendars in which the network differs from the release on purpose.
    no_mirror: the operator accepts that the ledger's only replica has no mirror_folder.
    """

    sp: Annotated[
        str,
        pattern_validator(
            r"[a-z0-9][a-z0-9-]{0,31}", "write up to 32 lowercase letters, digits and -, such as sp1"
        ),
    ]
    network_file: Path = Path("network.toml")
    keys_folder: Path = Path("keys")
    data_folder: Path = Path("data")
    mirror_folder: Path | None = None
    no_mirror: Annotated[bool, Field(exclude_if=lambda one: not one)] = False
    passphrase_file: Path | None = None
    token: TokenSettings | None = None
    provider_bic: Bic | None = None
    scrub_at: TimeOfDay = datetime.time(2, 30)
    processes: Annotated[int, Field(ge=1, le=64)] | None = None
    unapproved_details: Annotated[
        dict[Lei, Literal["hold", "instruct"]], Field(exclude_if=lambda one: not one)
    ] = {}
    ignore_shipped: Annotated[tuple[str, ...], Field(exclude_if=lambda one: not one)] = ()
    guests: Annotated[GuestSettings, Field(exclude_if=lambda one: one == GuestSettings())] = GuestSettings()
    disk: DiskSettings = DiskSettings()
    api: ApiSettings | None = None
    page: PageSettings | None = None
    metrics: MetricsSettings | None = None
    old_days: ArchivedDaysSettings | None = None
    telemetry: TelemetrySettings | None = None
    standby: StandbySettings | None = None
    alarms: Annotated[AlarmSettings, Field(exclude_if=_usual)] = AlarmSettings()
    ledger: Annotated[EmbeddedLedger | ExternalLedger, Field(discriminator="kind")]
    clients: tuple[ClientSettings, ...] = ()

    _file: Path | None = PrivateAttr(None)
    _people: UserFiles = PrivateAttr(default_factory=dict)

    @model_validator(mode="after")
    def _check_mail_server(self) -> "NodeSettings":
        if self.page and self.page.guest_mail_from and self.alarms.mail is None:
            raise ValueError(
                "guest_mail_from: mail to guests needs the server of [alarms.mail]: add that section"
            )
        return self

    @property
    def process_count(self) -> int:
        """The number of node processes: as configured, or the default for this host."""
        return self.processes or default_process_count(count_processors())

    @property
    def file(self) -> Path | None:
        """The path of node.toml; None if the settings were not read from files."""
        return self._file

    @property
    def client_files(self) -> tuple[Path, ...]:
        """The current client files; empty if the settings were not loaded from a file."""
        return _client_files(self._file) if self._file else ()

    @property
    def user_files(self) -> UserFiles:
        """The users' files, with their contents at the time when the settings were read."""
        return self._people

    def with_users(self, files: UserFiles) -> "NodeSettings":
        """Return a copy of the settings with these users' files."""
        found = self.model_copy()
        found._people = files
        return found


Model = TypeVar("Model", bound=BaseModel)


def load_settings(path: Path) -> NodeSettings:
    """Load node.toml from `path`, and `clients/*.toml` beside it. Raises SettingsError."""
    wrong, settings = list[str](), None
    try:
        settings = load_without_clients(path)
    except SettingsError as error:
        wrong.append(str(error))
    clients = _clients(path.absolute(), wrong)
    if settings is None or wrong:
        raise SettingsError("\n".join(wrong))
    return settings.model_copy(update={"clients": clients})


def load_valid_settings(path: Path) -> tuple[NodeSettings, tuple[str, ...]]:
    """Load the settings, skipping invalid client files; return them and those files' errors.

    Raises SettingsError if `path` itself is invalid.
    """
    settings, wrong = load_without_clients(path), list[str]()
    clients = _clients(path.absolute(), wrong)
    faults = tuple(fault for text in wrong for fault in text.splitlines())
    return settings.model_copy(update={"clients": clients}), faults


def load_without_clients(path: Path) -> NodeSettings:
    """Load only node.toml from `path`, ignoring the clients' files. Raises SettingsError."""
    path = path.absolute()
    if os.path.isdir(path.parent) and not os.path.lexists(path):  # noqa: PTH112 - it never raises
        remedy = "Give the node's folder after the command"
        raise SettingsError(f"{path} cannot be read: there is no node in this folder. {remedy}")
    if os.path.isfile(path.parent):  # noqa: PTH113 - as above
        raise SettingsError(f"{path.parent} is a file. Give the node's folder after the command")
    settings = _load(path, NodeSettings, _tree(path))
    if settings.clients:
        raise SettingsError(f"{path}: clients: each client has its own file in {path.parent / 'clients'}")
    settings._file = path
    return settings.with_users(read_user_files(path))


def reload_clients(settings: NodeSettings) -> NodeSettings:
    """Return the settings with the clients' files read again, or unchanged if any of them is invalid."""
    if settings._file is None:
        return settings
    wrong = list[str]()
    clients = _clients(settings._file, wrong)
    return settings if wrong else settings.model_copy(update={"clients": clients})


def _client_files(path: Path) -> tuple[Path, ...]:
    return toml_files(path.parent / "clients")


def _clients(path: Path, wrong: list[str]) -> tuple[ClientSettings, ...]:
    """Load all client files beside node.toml, appending their errors to `wrong`."""
    clients, files = dict[str, ClientSettings](), dict[str, str]()
    if fault := find_listing_error(path.parent / "clients"):  # unreadable clients must not count as removed
        wrong.append(fault)
    for file in _client_files(path):
        try:
            loaded = load_client_settings(file)
        except SettingsError as error:
            wrong.append(str(error))
            continue
        for client in loaded.list_per_firm():
            if client.name in clients:
                both = f"two clients have the same name, {client.name}, the other in {files[client.name]}"
                wrong.append(f"{file}: {both}: rename one of them, or move the file away if it is a copy")
            clients.setdefault(client.name, client)
            files.setdefault(client.name, file.name)
    shared = (one for one in clients.values() if one.link.list_sharing())
    wrong += (
        f"{path.parent / 'clients' / files[one.name]}: {files[other.name]} instructs the same bank for"
        f" {one.institution}: remove one of them, or give each its own funds"
        for one in shared
        for other in clients.values()
        if one is not other and _instruct_twice(one, other)
    )
    return tuple(clients.values())


def _instruct_twice(one: ClientSettings, other: ClientSettings) -> bool:
    """Return whether one bank may get a fund's instruction through both clients. No `bic` means any bank."""
    if one.institution != other.institution or not other.instructions:
        return False
    banks = {each.bic.removesuffix("XXX") for each in (one, other) if each.bic}
    return len(banks) <= 1 and not (one.funds and other.funds and set(one.funds).isdisjoint(other.funds))


def load_client_settings(path: Path) -> ClientSettings:
    """Load one client's settings file. Raises SettingsError."""
    client = load_settings_file(path, ClientSettings)
    return client.model_copy(update={"mappings": anchor_mappings(client.mappings, path.parent)})


def load_settings_file(path: Path, model: type[Model], content: bytes = b"") -> Model:
    """Validate a TOML file, or its earlier bytes `content`, as `model`. Raises SettingsError."""
    return _load(path, model, _tree(path, content))


def _tree(path: Path, content: bytes = b"") -> dict[str, Any]:
    try:
        return parse_toml(content or path.read_bytes())
    except OSError as error:
        raise SettingsError(describe_read_error(path, error)) from error
    except ValueError as error:
        raise SettingsError(f"{path} is not TOML: {error}") from error


def _load(path: Path, model: type[Model], tree: dict[str, Any]) -> Model:
    try:
        return anchor_paths(model.model_validate(tree), path.parent)
    except ValidationError as error:
        faults = [f"{path}: {place}: {text}" for place, text in explain_errors(error, model)]
        raise SettingsError("\n".join(faults).replace(f"{path}: {WHOLE}: ", f"{path}: ")) from error
