"""Client settings of the ISO 20022 format."""

import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, Self
from zoneinfo import ZoneInfo

from lxml import etree
from pydantic import AfterValidator, Field, model_validator
from typing_extensions import override

from adapters.alliance.format import AllianceFormat
from adapters.alliance.frames import draft_frame
from adapters.alliance.outgoing_frames import mark_duplicate
from adapters.alliance.settings import AllianceSettings
from adapters.file_errors import describe_read_error
from adapters.format import AllegementReading, Format, FormatSettings, NativeMessage, NativeStatement
from adapters.formats.iso20022 import conditions
from adapters.formats.iso20022.format import PAYLOAD, WRAPPER, Iso20022Format
from adapters.formats.iso20022.sample_wrapper import draft_versions, draft_wrapper
from adapters.formats.iso20022.tree import EDITIONS, NAME_LENGTH, NAMESPACE, TRADE_EDITIONS, TREES
from adapters.xml_file import recover_xml
from canonical.problems import Rule

if TYPE_CHECKING:
    from adapters.statement import StatementLine

_WRITTEN = ("setr.044.", "sese.020.", "sese.023.", "sese.030.", "head.001.001.03", "head.001.001.04")
SENT = tuple(one for one in TREES if one.startswith(_WRITTEN) or any(one in each for each in TRADE_EDITIONS))
_HEADER = re.compile(rb"<AppHdr .*?</AppHdr>", re.DOTALL)


def _element_name(wrapper: str) -> str:
    try:
        return etree.QName(wrapper).text if wrapper else ""
    except ValueError:
        raise ValueError(
            f'{wrapper!r} is not an element name: write one such as "Messages", or "" for none'
        ) from None


def _version_sent(version: str) -> str:
    if version not in SENT:
        raise ValueError(f"{version} cannot be sent: name one of {', '.join(SENT)}")
    return version


class Iso20022Settings(FormatSettings):
    """The settings of a client that uses ISO 20022 messages with the business application header.

    xsd_folder: schemas from iso20022.org to validate messages against, besides the built-in rules. wrapper:
    the root element of outgoing files: a name, "Xchg" for a business file (head.002), or "" for none. header:
    whether to send AppHdr before each Document. one_in_file: whether to send each message as its own file, as
    is done without a wrapper. versions: message versions to send in place of the mappings'. signed_by: PEM
    certificates. Each message must be signed with one of them, in its header, and only signed content is
    read. alliance: the messages pass through SWIFT Alliance. payload: the element around each message of a
    business file.
    """

    objects: ClassVar[bool] = True
    transport_fields: ClassVar[Mapping[str, Any]] = {
        "AppHdr": dict.fromkeys(("BizMsgIdr", "CreDt", "CpyDplct", "PssblDplct", "Sgntr", "Rltd"))
    }
    names_bics: ClassVar[bool] = True
    name_length: ClassVar[int | None] = NAME_LENGTH

    kind: Literal["iso20022"] = "iso20022"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    xsd_folder: Path | None = None
    signed_by: Path | None = None
    wrapper: Annotated[str, AfterValidator(_element_name)] = WRAPPER
    payload: Annotated[str, Field(min_length=1), AfterValidator(_element_name)] = PAYLOAD
    header: bool = True
    one_in_file: bool = False
    versions: tuple[Annotated[str, AfterValidator(_version_sent)], ...] = ()
    alliance: AllianceSettings | None = None

    @model_validator(mode="after")
    def _fits_alliance(self) -> Self:
        if self.alliance is not None and not self.alliance.is_xml:
            raise ValueError(f'frame "{self.alliance.frame}" carries only MT: set "xml_v2" or "data_pdu"')
        if self.alliance is not None and not self.header:
            raise ValueError("header: Alliance needs AppHdr, so leave header = false out")
        return self

    @property
    @override
    def interface(self) -> AllianceSettings | None:
        return self.alliance

    @override
    def mend_syntax(self, raw: bytes) -> bytes | None:
        return recover_xml(raw)

    @override
    def read_statement(self, message: NativeMessage, zone: ZoneInfo) -> NativeStatement | None:
        """Keep a statement unread, unless it has a fault, such as a wrong signature."""
        is_sound = all(one.rule is Rule.UNSUPPORTED for one in message.problems)
        return NativeStatement() if message.message.startswith("semt.") and is_sound else None

    @override
    def read_allegement(self, message: NativeMessage, zone: ZoneInfo) -> AllegementReading | None:
        from adapters.formats.iso20022.allegements import read_iso_allegement  # noqa: PLC0415 - as below

        return read_iso_allegement(message, zone)

    @override
    def read_answer_line(self, message: NativeMessage) -> "StatementLine":
        from adapters.formats.iso20022.answer_line import read_answer_line  # noqa: PLC0415 - slow to import

        return read_answer_line(message)

    @override
    def with_versions(self, versions: Sequence[str]) -> Self:
        if not versions:
            return self
        return self.model_copy(update={"versions": (*self.versions, *map(_version_sent, versions))})

    @override
    def with_version_of(self, sent: bytes, mapped: Sequence[str]) -> Self:
        used = [one for one in EDITIONS if f'"{NAMESPACE}{one}"'.encode() in sent]
        current = [one for one in (*mapped, *self.versions) if one in EDITIONS][-1:]
        return self if used in ([], current) else self.with_versions([*used, *EDITIONS[used[0]]])

    @staticmethod
    @override
    def has_copy_field(name: str, code: str) -> bool:
        return conditions.has_copy_field(name, code)

    @staticmethod
    @override
    def write_conditions(fields: dict[str, Any], stated: Iterable[tuple[str, str]]) -> None:
        conditions.write_conditions(fields, stated)

    @staticmethod
    @override
    def draft_settings(samples: Sequence[bytes]) -> tuple[dict[str, Any], list[str]]:
        found, remarks = draft_frame(samples[0]) or draft_wrapper(samples, SENT)
        older, unwritten = draft_versions(samples, SENT)
        versions = {"versions": [*found.get("versions", ()), *older]} if older else {}
        return found | versions, [*remarks, *unwritten]

    @override
    def mark_duplicates(self, raw: bytes) -> bytes:
        """Set PssblDplct in each AppHdr. A Document alone has no place for the mark."""
        return _HEADER.sub(_mark_header, raw)  # without a wrapper, the file is not one XML document

    @property
    @override
    def sends_alone(self) -> bool:
        """Whether each outgoing message gets its own file."""
        is_bare = self.alliance is not None and self.alliance.frame == "data_pdu"
        return self.one_in_file or not self.wrapper or is_bare

    @override
    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Return the one codec for all of this client's message types."""
        try:
            certificates = self.signed_by.read_bytes() if self.signed_by is not None else None
            return _codec(
                self.xsd_folder, certificates, self.wrapper, self.header, self.versions, payload=self.payload
            )
        except OSError as error:
            raise ValueError(f"signed_by: {describe_read_error(self.signed_by or Path(), error)}") from error

    @override
    def codec_for_own_messages(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Return a codec that asks for no signature: only the client signs."""
        return _codec(self.xsd_folder, None, self.wrapper, self.header, self.versions, payload=self.payload)


@cache
def _codec(
    xsd_folder: Path | None,
    certificates: bytes | None,
    wrapper: str,
    header: bool,  # noqa: FBT001 - lru_cache
    versions: tuple[str, ...],
    *,
    payload: str,
) -> Format:
    """Build a codec. It is cached because schemas are slow to read."""
    inner = Iso20022Format(
        wrapper=wrapper,
        payload=payload,
        header=header,
        versions=versions,
        xsd_dir=xsd_folder,
        signed_by=certificates,
    )
    return AllianceFormat(inner)


def _mark_header(found: re.Match[bytes]) -> bytes:
    header = etree.fromstring(found[0])
    mark_duplicate(header)
    return etree.tostring(header, encoding="UTF-8")
