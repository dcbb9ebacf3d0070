"""The settings of a FIX session in a client's file."""

import re
from collections.abc import Iterable, Mapping
from datetime import UTC, date, datetime, time
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal, Self
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from pydantic import AfterValidator, Field, model_validator
from typing_extensions import override

from adapters.formats.fix.dictionary import get_installed_path, load
from adapters.link import ReplicatedFiles
from adapters.links.fix.access_settings import FixAccessSettings
from adapters.links.fix.field_scanner import DataFields, read_first_sending
from adapters.links.fix.reset_record import RESET_RECORD, record_move
from adapters.links.fix.schedule import WEEKDAYS, FixSchedule, Weekday
from adapters.links.fix.sequence_gaps import GAP_RECORD, KEPT_SECONDS, list_losses
from adapters.links.fix.store import STORED, PowerCutRecovery, locate_store, restore_backup_epoch
from adapters.links.fix.store_size import measure_overgrown_store
from adapters.messages import CodedText
from adapters.settings_text import HOST, is_loopback


def _comp_id(text: str) -> str:
    """Validate a CompID. It becomes part of file names, and of quickfix's settings file."""
    if not re.fullmatch(r"[A-Za-z0-9_.:@-]{1,64}", text):
        raise ValueError("Input should be 1 to 64 letters, digits and signs of -_.:@")
    return text


def _clock_time(text: str) -> str:
    if not re.fullmatch(r"([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9]", text):
        raise ValueError('Input should be a time of the day, as in "21:00:00"')
    return text


def _time_zone(text: str) -> str:
    try:
        ZoneInfo(text)
    except (ZoneInfoNotFoundError, ValueError, OSError) as error:
        raise ValueError(f"{text} is not a time zone: give its name, such as Asia/Tokyo") from error
    return text


_ENGINE_SETTINGS = (
    "client",
    "name",
    "role",
    "begin_string",
    "sender_comp_id",
    "target_comp_id",
    "host",
    "port",
    "heartbeat_seconds",
    "reconnect_seconds",
    "latency_seconds_max",
    "reset_on",
    "had_midnight_reset",
)

CompId = Annotated[str, AfterValidator(_comp_id)]
ClockTime = Annotated[str, AfterValidator(_clock_time)]
TimeZone = Annotated[str, AfterValidator(_time_zone)]


class FixLinkSettings(FixAccessSettings):
    """The [link] settings of a client that connects over a FIX session.

    role: "acceptor" waits for the client's engine at host and port, "initiator" connects to it.
    begin_string: the version, tag 8. FIXT.1.1 carries FIX 5.0SP2, and understands what is said in 5.0 or 4.4.
    sender_comp_id, target_comp_id: tags 49 and 56 of what we send.
    heartbeat_seconds: asked for by an initiator; an acceptor takes the client's.
    reconnect_seconds: an initiator's pause between two attempts.
    latency_seconds_max: how far tag 52 may be from our clock before the session is ended.
    data_dictionary: the client's dialect as a QuickFIX XML file; None for the one that quickfix installs.
        With FIXT.1.1 it is that of the business messages.
    charset: of the Encoded text that the client is sent, and of its own texts, which may be in UTF-8 as well.
    trade_identifiers: answers in FIX 5.0 SP2 list the funds that match, too, with the unique trade identifier
        (UTI) of each.
    start_time, end_time: clock times "HH:MM:SS", between which the session is open; sequence numbers restart
        at the start. None: always open.
    time_zone: whose clock, such as "Asia/Tokyo"; None for UTC.
    days, holidays: the weekdays on which it opens, and the dates on which it does not.
    end_day: makes the session weekly: it opens on the one day of `days`, and ends on this one.
    reset_on: further events at which sequence numbers restart. "client_reset": whenever the client's logon
        shows that it has restarted its own. Empty, and stated: its engine never resets without 141=Y.
    """

    has_stable_origins = True
    state_files = ("**/*",)  # sequence numbers and sent messages
    can_wait: ClassVar[bool] = False  # a blocked engine sends no heartbeats
    has_session_store: ClassVar[bool] = True
    processes: ClassVar[Mapping[str, str]] = {"adapters.links.fix.engine": "FIX engine"}

    kind: Literal["fix"] = "fix"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    role: Literal["acceptor", "initiator"] = "acceptor"
    begin_string: Literal["FIX.4.2", "FIX.4.4", "FIXT.1.1"] = "FIX.4.4"
    sender_comp_id: CompId
    target_comp_id: CompId
    host: Annotated[str, HOST] = "127.0.0.1"
    port: Annotated[int, Field(ge=1, le=65535)]
    heartbeat_seconds: Annotated[int, Field(ge=1, le=3600)] = 30
    reconnect_seconds: Annotated[int, Field(ge=1, le=3600)] = 5
    latency_seconds_max: Annotated[int, Field(ge=1, le=86400)] = 120
    data_dictionary: Path | None = None
    charset: Literal["UTF-8", "Shift_JIS", "EUC-JP", "ISO-2022-JP"] = "UTF-8"
    trade_identifiers: bool = False
    start_time: ClockTime | None = None
    end_time: ClockTime | None = None
    time_zone: TimeZone | None = None
    days: Annotated[tuple[Weekday, ...], Field(min_length=1)] = WEEKDAYS
    end_day: Weekday | None = None
    holidays: tuple[date, ...] = ()
    reset_on: tuple[Literal["logon", "logout", "disconnect", "client_reset"], ...] = ()

    @model_validator(mode="after")
    def _times_together(self) -> Self:
        if (self.start_time is None) != (self.end_time is None):
            raise ValueError("start_time and end_time must be given together or not at all")
        if self.start_time is None and (self.time_zone or self.holidays or self.days != WEEKDAYS):
            raise ValueError("time_zone, days and holidays need start_time and end_time")
        return self

    @model_validator(mode="after")
    def _authenticates_without_certificate(self) -> Self:
        if self.tls is None or self.tls.client_certificate:
            return self
        if self.role != "acceptor":
            raise ValueError(
                "an initiator knows the client only by its certificate: remove client_certificate"
            )
        if self.password_file is None:
            raise ValueError(
                "client_certificate = false needs password_file: otherwise anybody could connect"
            )
        return self

    @model_validator(mode="after")
    def _one_week(self) -> Self:
        if self.end_day is None:
            return self
        if self.start_time is None or self.end_time is None or len(self.days) != 1:
            raise ValueError(
                'end_day needs start_time, end_time and the opening day, as in days = ["sunday"]'
            )
        if self.holidays:
            raise ValueError("a weekly session stays open on holidays: remove holidays, or end_day")
        if self.end_day in self.days and self.end_time > self.start_time:
            raise ValueError(
                "a weekly session that ends on its opening day needs an end_time that is not after start_time"
            )
        return self

    @property
    def name(self) -> str:
        """The session id that quickfix uses, also for its files: version and both CompIDs."""
        return f"{self.begin_string}-{self.sender_comp_id}-{self.target_comp_id}"

    @override
    def replicated_files(self, client: str, state: Path) -> ReplicatedFiles:
        """Return the session's store. A number counts as used only if its message is copied too."""
        parts = (
            "session",
            RESET_RECORD,
            GAP_RECORD,
            STORED,
            "taken",
            "again",
            "seqnums",
            "sent",
            "header",
            "body",
        )
        folder = locate_store(Path(), self.sender_comp_id)
        patterns = tuple(str(folder / f"{self.name}.{part}") for part in parts)
        return ReplicatedFiles(state, patterns, logs=(".sent", ".header", ".body"))

    @override
    def prepare_takeover(self, state: Path) -> None:
        """Skip the outgoing numbers that the former host may have used last."""
        PowerCutRecovery(locate_store(state, self.sender_comp_id), self.name).record_lost_host()

    @override
    def prepare_move(self, state: Path) -> None:
        """Let the session's client restart the numbers at its first logon."""
        record_move(locate_store(state, self.sender_comp_id), self.name)

    @override
    def list_state_findings(self, client: str, state: Path) -> tuple[CodedText, ...]:
        """Suggest a reset once the session's store has grown large, unless its hours bring one."""
        size = measure_overgrown_store(locate_store(state, self.sender_comp_id), self.name)
        if not size or self.start_time is not None:
            return ()
        return (CodedText("finding_fix_store", client=client, megabytes=round(size / 1_000_000)),)

    @override
    def list_losses(self, state: Path) -> list[datetime]:
        """List when messages in the session's gaps were given up, within the last 30 days."""
        losses = list_losses(locate_store(state, self.sender_comp_id), self.name, KEPT_SECONDS)
        return [datetime.fromtimestamp(one.at, UTC) for one in losses]

    @override
    def prepare_recovery(self, state: Path) -> None:
        """Continue the session's epoch, beyond all outgoing numbers that the lost host may have used."""
        folder = locate_store(state, self.sender_comp_id)
        restore_backup_epoch(folder, self.name)
        PowerCutRecovery(folder, self.name).record_recovery()

    @property
    @override
    def repeats_unacknowledged(self) -> bool:
        """False if the numbers restart with each connection, as nothing can be requested then."""
        return set(self.reset_on) <= {"client_reset"}

    @override
    def find_first_sending(self, raw: bytes) -> datetime | None:
        """Return OrigSendingTime (122) of a message with PossDupFlag (43)."""
        return read_first_sending(raw)

    @property
    def hours(self) -> FixSchedule | None:
        """The session's schedule; None if it is always open."""
        if self.start_time is None or self.end_time is None:
            return None
        start, end = time.fromisoformat(self.start_time), time.fromisoformat(self.end_time)
        return FixSchedule(
            start, end, ZoneInfo(self.time_zone or "UTC"), self.days, self.holidays, self.end_day
        )

    @property
    def had_midnight_reset(self) -> bool:
        """Whether releases up to 0.9.0 reset the numbers at midnight UTC, not at the opening."""
        is_daily_in_utc = self.time_zone is None and self.days == WEEKDAYS and not self.holidays
        return is_daily_in_utc and self.start_time == self.end_time not in (None, "00:00:00")

    @property
    @override
    def advice(self) -> str:
        """A warning if the client's file leaves open when its numbers reset; else empty."""
        if self.had_midnight_reset:
            return (
                f"its sequence numbers restart at {self.start_time} UTC. Up to release 0.9.0, they"
                " restarted at midnight UTC instead. To keep midnight, set start_time and end_time to"
                f' "00:00:00"; to confirm {self.start_time}, add time_zone = "UTC"'
            )
        if self.start_time is None and "reset_on" not in self.model_fields_set:
            return (
                "its file does not say when its engine resets its sequence numbers, so a reset without 141=Y"
                ' locks it out. Under [link], give its hours, or reset_on = ["client_reset"] to follow its'
                " engine, or reset_on = [] if it resets only with 141=Y"
            )
        return ""

    @property
    @override
    def format_overrides(self) -> Mapping[str, Any]:
        """The FIX version, dictionary and character set that the session dictates to the format."""
        return {
            "begin_string": self.begin_string,
            "data_dictionary": self.data_dictionary,
            "charset": self.charset,
            "trade_identifiers": self.trade_identifiers,
            "in_session": True,
        }

    @property
    @override
    def startup_files(self) -> tuple[Path, ...]:
        """The data dictionary, if any. Certificates and the password are read at each logon."""
        return (self.data_dictionary,) if self.data_dictionary else ()

    @property
    @override
    def description(self) -> str:
        """A short description of the session: version, CompIDs, address and sequence resets."""
        way = "listening at" if self.role == "acceptor" else "connecting to"
        events = " and ".join(self.reset_on).replace("_", " ")
        restarts = f", sequence numbers restart on {events}" if events else ""
        return f"FIX session {self.name}, {way} {self.host}:{self.port}{restarts}"

    @property
    @override
    def listen_address(self) -> tuple[str, int] | None:
        """The host and port on which an acceptor listens; None for an initiator."""
        return (self.host, self.port) if self.role == "acceptor" else None

    @property
    @override
    def exposure_warning(self) -> str:
        """A warning if the session is unencrypted, and may leave this machine; else empty."""
        if self.tls or self.protected_by_network or is_loopback(self.host):
            return ""
        return CodedText("link_unencrypted", address=f"{self.host}:{self.port}", settings="[link.tls]")

    @property
    def dictionaries(self) -> tuple[Path, ...]:
        """The paths of the data dictionaries; with FIXT.1.1 the transport dictionary comes first."""
        if self.begin_string != "FIXT.1.1":
            return (self.data_dictionary or get_installed_path(self.begin_string),)
        return get_installed_path(self.begin_string), self.data_dictionary or get_installed_path("FIX.5.0SP2")


class FixSession(FixLinkSettings):
    """The settings of a FIX session, together with its client's name in the configuration."""

    client: Annotated[str, Field(min_length=1, max_length=128)]

    @property
    def data_fields(self) -> DataFields:
        """The length-prefixed data fields in the client's dictionary: data tag by length tag."""
        found = load(self.dictionaries[-1]).data_of
        return {length.encode(): data.encode() for length, data in found.items()}

    @property
    def engine_config(self) -> dict[str, Any]:
        """The session's settings for the engine process, as a JSON-compatible dict."""
        hours = self.hours
        return {
            **{name: getattr(self, name) for name in _ENGINE_SETTINGS},
            "dictionaries": [str(path) for path in self.dictionaries],
            "hours": hours
            and {
                "start": self.start_time,
                "end": self.end_time,
                "zone": hours.zone.key,
                "days": self.days,
                "end_day": self.end_day,
                "holidays": [day.isoformat() for day in self.holidays],
            },
        }


def check_sessions(sessions: Iterable[FixSession]) -> None:
    """Raise ValueError if a FIX dictionary is missing, or a client or session id occurs twice."""
    seen: set[tuple[str, str]] = set()
    for session in sessions:
        if session.data_dictionary is not None and not session.data_dictionary.is_file():
            raise ValueError(
                f"client {session.client}: no such data dictionary: {session.data_dictionary}."
                " Correct the path in its file"
            )
        # A-B with C, and A with B-C, are two sessions of one name.
        for word, sender in (
            (f"client {session.client}", ""),
            (f"session {session.name}", session.sender_comp_id),
        ):
            if (word, sender) in seen:
                raise ValueError(f"{word} occurs twice among the FIX sessions: change one of them")
            seen.add((word, sender))
