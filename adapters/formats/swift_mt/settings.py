"""Client settings of the SWIFT MT format."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, Any, ClassVar, Literal

from typing_extensions import override

from adapters.alliance.format import AllianceFormat
from adapters.alliance.frames import draft_frame
from adapters.alliance.settings import AllianceSettings
from adapters.format import (
    AllegementReading,
    ClientReject,
    Format,
    FormatSettings,
    NativeMessage,
    NativeStatement,
    RoutableMessage,
    SentReferences,
)
from adapters.formats.swift_mt import conditions, rejects

if TYPE_CHECKING:
    from zoneinfo import ZoneInfo

    from adapters.statement import StatementLine
    from canonical.settlement.statement import ReportTime

_MESSAGE_END = re.compile(rb"\r\n-\}(?!\{5:)")


class SwiftMtSettings(FormatSettings):
    """The settings of a client that uses SWIFT MT (ISO 15022) messages with their headers.

    own_codes: use codes of issuer YAKUJO where the standard has none, as for a match within tolerance;
    otherwise the nearest standard code is used. whole_references: also send a reference of more than 16
    characters in full, beside its alias, as the deal reference :20U::TRRF; older interfaces do not know that
    field. trade_identifiers: also send each allocation's unique trade identifier (UTI) in that field, in a
    further LINK. alliance: the messages pass through SWIFT Alliance.
    """

    objects: ClassVar[bool] = True
    transport_fields: ClassVar[Mapping[str, Any]] = {
        "header": {"reference": None},
        "GENL": {"98PREP": None, "23": {"subfunction": None}},
    }
    code_pattern: ClassVar[str] = r"[A-Za-z0-9/?:().,'+ -]+"
    marks_replacements: ClassVar[bool] = False
    names_bics: ClassVar[bool] = True
    names_blocks_alike: ClassVar[bool] = True
    reads_postings: ClassVar[bool] = True
    says_less: ClassVar[bool] = True

    kind: Literal["swift_mt"] = "swift_mt"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    own_codes: bool = False
    whole_references: bool = False
    trade_identifiers: bool = False
    alliance: AllianceSettings | None = None

    @property
    @override
    def interface(self) -> AllianceSettings | None:
        return self.alliance

    @property
    @override
    def sends_alone(self) -> bool:
        """Whether each outgoing message gets its own file."""
        return self.alliance is not None and self.alliance.frame == "data_pdu"

    @property
    @override
    def choices(self) -> dict[str, str]:
        names = ("own_codes", "whole_references", "trade_identifiers")
        return {name: "Y" if getattr(self, name) else "" for name in names}

    @staticmethod
    @override
    def has_copy_field(name: str, code: str) -> bool:
        return conditions.has_copy_field(name, code)

    @staticmethod
    @override
    def write_conditions(fields: dict[str, Any], stated: Iterable[tuple[str, str]]) -> None:
        conditions.write_conditions(fields, stated)

    @property
    @override
    def can_be_routed(self) -> bool:
        """Whether files can be cut into messages. Alliance's frames and signatures cannot."""
        return self.alliance is None

    @override
    def split_for_routing(self, raw: bytes) -> Iterable[RoutableMessage]:
        from adapters.formats.swift_mt.routing import split_for_routing  # noqa: PLC0415 - slow to import

        return split_for_routing(raw)

    @override
    def join_routable(self, messages: Sequence[bytes]) -> bytes:
        return b"\r\n$".join(messages)

    @override
    def read_statement(self, message: NativeMessage, zone: "ZoneInfo") -> NativeStatement | None:
        from adapters.formats.swift_mt.statement_pages import read_statement  # noqa: PLC0415 - slow to import

        return read_statement(message, zone)

    @override
    def read_allegement(self, message: NativeMessage, zone: "ZoneInfo") -> AllegementReading | None:
        from adapters.formats.swift_mt.allegements import read_mt578  # noqa: PLC0415 - as above

        return read_mt578(message, zone) if message.message == "MT578" else None

    @override
    def read_answer_line(self, message: NativeMessage) -> "StatementLine":
        from adapters.formats.swift_mt.statement_pages import read_answer_line  # noqa: PLC0415 - as above

        return read_answer_line(message)

    @override
    def read_preparation(self, message: NativeMessage, zone: "ZoneInfo") -> "ReportTime | None":
        from adapters.formats.swift_mt.statement_pages import read_time  # noqa: PLC0415 - slow to import

        general = message.fields.get("GENL")
        return read_time(general.get("98PREP"), zone) if isinstance(general, dict) else None

    @staticmethod
    @override
    def draft_settings(samples: Sequence[bytes]) -> tuple[dict[str, Any], list[str]]:
        return draft_frame(samples[0]) or ({}, [])

    @staticmethod
    @override
    def accept_pending(message: NativeMessage, *, is_pending: bool, has_news: bool) -> NativeMessage | None:
        fields: dict[str, Any] = message.fields
        status = fields["GENL"].get("STAT") if message.message == "MT509" else None
        if not isinstance(status, dict):
            return message
        # The answer to an affirmation that has failed has AFFM//NAFI too, but without a reason.
        lacks_affirmation = any("24NAFI" in one for one in status.get("REAS", ()))
        # IPRC//PACK may have no text, so MTCH//NMAT stays if that would be lost.
        awaits_funds = is_pending and not has_news and status.get("25MTCH") == {"code": "NMAT"}
        if not (lacks_affirmation or awaits_funds):
            return message
        return replace(
            message, fields=fields | {"GENL": fields["GENL"] | {"STAT": {"25IPRC": {"code": "PACK"}}}}
        )

    @override
    def read_reject(self, message: NativeMessage) -> ClientReject | None:
        return rejects.read_reject(message)

    @override
    def read_references(self, message: NativeMessage) -> SentReferences:
        return rejects.read_references(message)

    @override
    def take_place_of(self, message: NativeMessage, missed: NativeMessage) -> NativeMessage:
        return rejects.take_place_of(message, missed)

    @override
    def mark_duplicates(self, raw: bytes) -> bytes:
        """Add the trailer for a possible duplicate emission behind each text block."""
        return _MESSAGE_END.sub(rb"\g<0>{5:{PDE:}}", raw)

    @override
    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Return the one codec for all MT message types."""
        return _codec()


@cache
def _codec() -> Format:
    """Return the shared codec, which is stateless."""
    from adapters.formats.swift_mt.format import SwiftMtFormat  # noqa: PLC0415 - slow to import

    return AllianceFormat(SwiftMtFormat())
