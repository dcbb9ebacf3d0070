"""Client settings of the FIX format: the version and the client's dialect."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, ClassVar, Literal

from typing_extensions import override

from adapters.fix_checksum import checksum
from adapters.format import (
    ClientReject,
    Fields,
    Format,
    FormatSettings,
    NativeMessage,
    SendingDetails,
    SentReferences,
)
from adapters.formats.fix import rejects, stock_engines
from adapters.formats.fix.dictionary import FixDictionary, get_installed_path, load
from adapters.formats.fix.format import FixFormat
from adapters.formats.fix.text import CHARSETS, DEFAULT_CHARSET, resolve_charset
from canonical.derived_references import TIME_CHARACTERS

_APPLICATION = {"FIXT.1.1": ("FIX.5.0SP2", "9")}  # the version that a transport carries, and its ApplVerID
_FRAMED = re.compile(rb"(8=[^\x01]+\x01)9=\d+\x01(35=[^\x01]+\x01)(.*)10=\d{3}\x01", re.DOTALL)
_ORDER_ID_TAGS = {
    **dict.fromkeys(("D", "F", "G", "H", "9", "AB", "AC", "q", "r", "CA", "BZ"), "11"),  # ClOrdID
    **dict.fromkeys(("E", "K", "L", "M", "N", "m"), "66"),  # ListID
    **dict.fromkeys(("s", "t", "u"), "548"),  # CrossID
    **dict.fromkeys(("DJ", "DK"), "2423"),  # MassOrderRequestID
    "AF": "584",  # MassStatusReqID
}
"""By MsgType, the tag that names an order-handling message in BusinessRejectRefID (379)."""
_ENCODING = re.compile(rb"\x01347=([\w-]+)")
_FIX42_PARTIES = ("115", "76", "109")  # OnBehalfOfCompID, ExecBroker, ClientID
_ROUTING = frozenset(
    "8 49 50 56 57 89 90 91 93 115 116 128 129 142 143 144 145 627 1128 1129 1156".split()  # noqa: SIM905 - shorter
)
"""The header and trailer fields that differ between a firm's sessions."""
_ECHOED = ("34", "115", "116")


class FixSettings(FormatSettings):
    """The settings of a client that uses FIX messages.

    With a FIX session, the version and dictionary are set under [link] instead. begin_string: the version, as
    in tag 8; FIXT.1.1 carries FIX 5.0 SP2. data_dictionary: the client's dialect as a QuickFIX XML file; None
    for the standard. charset: of incoming text (UTF-8 is also read) and outgoing Encoded text.
    trade_identifiers: answers also list the matched funds, each with its unique trade identifier (UTI).
    in_session: the logon gave the application version; otherwise each message does (1128). extension_tags:
    the tags that may go beyond the plain version, by themselves or by their codes; None for all.
    """

    carried_alone: ClassVar[bool] = True
    code_pattern: ClassVar[str] = "[ -~]+"
    states_code_sources: ClassVar[bool] = True
    last_refusal: ClassVar[str] = "reject"
    objects: ClassVar[bool] = True
    reports_executions: ClassVar[bool] = True
    transport_fields: ClassVar[Mapping[str, Any]] = dict.fromkeys(
        ("9", "10", "34", "43", "52", "97", "122", "369")
    )
    voiding_status: ClassVar[tuple[str, str] | None] = ("87", "1")  # AllocStatus: block-level reject

    kind: Literal["fix"] = "fix"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    begin_string: Literal["FIX.4.2", "FIX.4.4", "FIXT.1.1"] = "FIX.4.4"
    data_dictionary: Path | None = None
    charset: Literal["UTF-8", "Shift_JIS", "EUC-JP", "ISO-2022-JP"] = "UTF-8"
    trade_identifiers: bool = False
    extension_tags: tuple[int, ...] | None = None
    in_session: bool = False

    @property
    @override
    def choices(self) -> dict[str, str]:
        return {"trade_identifiers": "Y" if self.trade_identifiers else ""}

    @property
    @override
    def lacks_price_type(self) -> bool:
        """Whether the version's trade messages have no tag 423."""
        return self.begin_string == "FIX.4.2"

    @property
    @override
    def takes_price_type(self) -> bool:
        return str(stock_engines.PRICE_TYPE) not in self.find_unwanted("J").tags

    @property
    @override
    def takes_differences(self) -> bool:
        return str(stock_engines.DIFFERENCES) not in self.find_unwanted("AK").tags

    def find_unwanted(self, message: str) -> stock_engines.Extensions:
        """Return the extensions of a message type that the client has not asked for."""
        wanted = self.extension_tags
        if wanted is not None and self.trade_identifiers:
            wanted += stock_engines.TRADE_IDENTIFIERS
        return stock_engines.find_unwanted(self.begin_string, message, wanted)

    def list_required_groups(self, message: str) -> list[str]:
        """List the groups that are written even without entries. The client's own dictionary may lack one."""
        tags = stock_engines.REQUIRED_GROUPS.get((self.begin_string, message), ())
        own = load(self.data_dictionary).message(message).members if tags and self.data_dictionary else tags
        return [tag for tag in tags if tag in own]

    @override
    def fit_written(self, message: NativeMessage) -> NativeMessage:
        fields = message.fields
        if self.extension_tags is not None:
            fields = stock_engines.remove_extensions(fields, self.find_unwanted(message.message))
        empty: Fields = {tag: [] for tag in self.list_required_groups(message.message)}
        return NativeMessage(message.message, empty | fields)

    @override
    def read_reject(self, message: NativeMessage) -> ClientReject | None:
        if not rejects.is_reject(message):  # finding the dictionary reads the disk
            return None
        version, _ = _APPLICATION.get(self.begin_string, (self.begin_string, ""))
        return rejects.read_reject(message, load(get_installed_path(version)))

    @override
    def read_references(self, message: NativeMessage) -> SentReferences:
        return rejects.read_references(message)

    @override
    def take_place_of(self, message: NativeMessage, missed: NativeMessage) -> NativeMessage:
        return rejects.take_place_of(message, missed)

    @override
    def get_transport_fields(self, message: NativeMessage) -> Mapping[str, Any]:
        """Add TransactTime (60), unless it stands in for the trade date (75)."""
        return {**self.transport_fields, "60": None} if "75" in message.fields else self.transport_fields

    @override
    def read_sending(self, message: NativeMessage) -> SendingDetails:
        """Read TransactTime (60), PossDupFlag (43) and PossResend (97)."""
        return SendingDetails(
            fields=dict.fromkeys((*self.transport_fields, *_ROUTING, "60")),
            time=_read_digits(message.fields.get("60")),
            is_marked="Y" in (message.fields.get("97"), message.fields.get("43")),
        )

    @override
    def read_order(self, message: NativeMessage) -> tuple[str, dict[str, str]] | None:
        if (tag := _ORDER_ID_TAGS.get(message.message)) is None:
            return None
        texts = {tag: text for tag, text in message.fields.items() if isinstance(text, str) and text}
        name = texts.get(tag) or texts.get("11") or texts.get("37", "")
        return name, {tag: texts[tag] for tag in _ECHOED if tag in texts}

    @override
    def read_order_size(self, message: NativeMessage) -> str:
        orders = message.fields.get("73")  # NoOrders, with OrderQty
        size = orders[0].get("38") if isinstance(orders, list) and len(orders) == 1 else None
        return size if isinstance(size, str) else ""

    @staticmethod
    @override
    def draft_settings(samples: Sequence[bytes]) -> tuple[dict[str, Any], list[str]]:
        named = {resolve_charset(one.decode()) for raw in samples for one in _ENCODING.findall(raw)}
        return ({"charset": named.pop()} if len(named) == 1 and named <= CHARSETS.keys() else {}), []

    @staticmethod
    @override
    def accept_pending(message: NativeMessage, *, is_pending: bool, has_news: bool) -> NativeMessage | None:
        """Leave out DontKnowTrade, which always rejects. FIX has no other answer to an execution report."""
        return None if is_pending and message.message == "Q" else message

    @staticmethod
    @override
    def place_party_codes(fields: dict[str, Any], codes: Mapping[str, str], role: int) -> dict[str, Any]:
        """Give an asset manager's code its role. FIX 4.2 has one field for either BIC or code."""
        if "453" not in fields:
            return fields | {tag: codes[fields[tag]] for tag in _FIX42_PARTIES if fields.get(tag) in codes}
        own = {"452": str(role)}
        parties = [
            one | own if (one.get("452"), one.get("447")) == ("9", "D") else one for one in fields["453"]
        ]
        return fields | {"453": parties}

    @override
    def mark_duplicates(self, raw: bytes) -> bytes:
        """Set PossResend (97=Y) in the one message of `raw`. In a session, the engine does that."""
        if self.in_session or (found := _FRAMED.fullmatch(raw)) is None:
            return raw
        body = found[2] + b"97=Y\x01" + found[3]
        head = found[1] + b"9=%d\x01" % len(body) + body
        return head + b"10=%03d\x01" % checksum(head)

    @override
    def written_charset(self, layout: Mapping[str, Any]) -> str:
        """Return the character set of Encoded text."""
        return self.charset

    @override
    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Build the FIX codec. The message type must exist in the version, or be user-defined (U...).

        layout: holds `begin_string` if the mapping is for only one version.
        """
        meant = layout.get("begin_string", self.begin_string)
        if meant != self.begin_string:
            raise ValueError(f"its mapping is for {meant}: give begin_string, or name other mappings")
        version, number = _APPLICATION.get(self.begin_string, (self.begin_string, ""))
        dictionary = load(self.data_dictionary or get_installed_path(version))
        is_standard = self.data_dictionary is None and not message.startswith("U")
        if is_standard and message not in dictionary.messages():
            raise ValueError(f"{version} has no such message: use mappings for that version")
        encodes = DEFAULT_CHARSET if self.in_session else self.charset  # the session re-encodes it
        if number and not self.in_session:
            return ApplVerIdFormat(number, dictionary, self.begin_string, self.charset)
        return FixFormat(dictionary, self.begin_string, expects=self.charset, encodes=encodes, in_order=True)


class ApplVerIdFormat(FixFormat):
    """A FIXT codec that writes ApplVerID (1128) into each message, for use without a logon."""

    def __init__(self, number: str, dictionary: FixDictionary, begin_string: str, charset: str) -> None:
        super().__init__(dictionary, begin_string, expects=charset, encodes=charset, in_order=True)
        self._number = number

    @override
    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        version_field = {"1128": self._number}
        return super().encode(
            [replace(message, fields={**version_field, **message.fields}) for message in messages]
        )


def _read_digits(timestamp: object) -> str:
    """Return a timestamp's digits, which sort like the time. Zeros at the end of a fraction are dropped."""
    seconds, _, fraction = timestamp.partition(".") if isinstance(timestamp, str) else ("", "", "")
    return re.sub("[^0-9]", "", seconds + fraction.rstrip("0"))[:TIME_CHARACTERS]
