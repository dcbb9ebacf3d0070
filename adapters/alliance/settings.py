"""The table [format.alliance] of a client whose messages pass through SWIFT Alliance."""

from functools import cached_property
from pathlib import Path
from typing import Annotated, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from adapters.alliance.lau import HALF_CHARACTERS, LauKey
from adapters.secret_files import SecretFileError, read_secret

_Name = Annotated[str, Field(pattern=r"^[ -~]{1,100}$")]


class LauKeyFiles(BaseModel):
    """The files, or systemd credentials, with the two halves of an LAU key."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    left_file: Path
    right_file: Path

    def read(self) -> LauKey:
        """Read the key. Raises SecretFileError."""
        return LauKey(_read_half(self.left_file), _read_half(self.right_file))


class AllianceSettings(BaseModel):
    """How messages are handed to SWIFT Alliance, and how its files are authenticated.

    frame: of outgoing files. "rje": FIN messages with $ between them. "dos_pcc": the same in sectors of 512
    bytes. "xml_v2": DataPDUs, each behind a prefix with its length and signature. "data_pdu": a DataPDU
    without prefix, signed in its element LAU. Incoming files may have any of these.

    key: signs what is sent; what arrives must be signed with it, or with second_key. mdg: how the signature
    of a FIN message is written. delivery_notification: ask SWIFT to report each delivery.
    ack_within_minutes: a message without any report raises an alarm after this time; 0 for never.

    service, sender_dn, receiver_dn: for ISO 20022. By default the names are derived from the header's BICs.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    frame: Literal["rje", "dos_pcc", "xml_v2", "data_pdu"]
    key: LauKeyFiles | None = None
    second_key: LauKeyFiles | None = None
    mdg: Literal["hex", "base64"] = "hex"
    delivery_notification: bool = False
    ack_within_minutes: int = Field(default=15, ge=0, le=720)
    service: _Name = "swift.finplus"
    sender_dn: _Name | None = None
    receiver_dn: _Name | None = None

    @model_validator(mode="after")
    def _has_first_key(self) -> Self:
        if self.second_key is not None and self.key is None:
            raise ValueError("second_key needs key, which is used for signing: set key")
        return self

    @property
    def is_xml(self) -> bool:
        """Whether messages are sent as DataPDUs."""
        return self.frame in ("xml_v2", "data_pdu")

    def load_keys(self) -> tuple[LauKey, ...]:
        """Return the accepted keys, the signing one first. Raises SecretFileError.

        The files are read once, so a changed key takes effect with the reloaded settings.
        """
        return self._keys

    @cached_property
    def _keys(self) -> tuple[LauKey, ...]:
        return tuple(files.read() for files in (self.key, self.second_key) if files is not None)


def _read_half(source: Path) -> bytes:
    half = (read_secret(source) or b"").removeprefix(b"\xef\xbb\xbf").strip()
    if len(half) != HALF_CHARACTERS or not half.isascii():
        raise SecretFileError(
            f"{source} holds {len(half)} bytes, and half an LAU key is {HALF_CHARACTERS} ASCII characters: "
            "write one half into each file, as it was typed into Alliance"
        )
    return half
