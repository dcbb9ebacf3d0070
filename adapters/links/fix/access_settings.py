"""Access control settings of a FIX session, enforced by the daemon's proxy, not by the engine."""

import re
from pathlib import Path
from typing import Annotated, Self

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, model_validator
from typing_extensions import override

from adapters.address_rules import Network, is_allowed
from adapters.certificate_files import is_key_pair, load_certificates
from adapters.errors import YakujoError
from adapters.link import LinkSettings
from adapters.links.fix.certificates import expires_soon, expiry_date, load_private_key
from adapters.secret_files import read_secret


def _fingerprint(text: str) -> str:
    digits = text.replace(":", "").lower()
    if not re.fullmatch(r"[0-9a-f]{64}", digits):
        raise ValueError("Input should be a SHA-256: 64 hexadecimal digits, with or without colons")
    return digits


Fingerprint = Annotated[str, AfterValidator(_fingerprint)]


class FixTlsSettings(BaseModel):
    """TLS (1.2 or later) for a FIX session. Sessions on one port share our certificate.

    certificate_file, key_file: ours, as PEM; the certificate with those between it and its authority, if any.
    client_sha256: the client's certificate by its SHA-256; several while one replaces another.
    authority_file, client_name: or who signs the client's certificates, as PEM, and the name in them.
    client_certificate: False lets a client that connects to us prove itself by its password alone.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    certificate_file: Path
    key_file: Path
    client_sha256: Annotated[tuple[Fingerprint, ...], Field(max_length=8)] = ()
    authority_file: Path | None = None
    client_name: str | None = None
    client_certificate: bool = True

    @model_validator(mode="after")
    def _knows_the_client(self) -> Self:
        if (self.authority_file is None) != (self.client_name is None):
            raise ValueError("authority_file and client_name must be given together or not at all")
        is_named = bool(self.client_sha256) or self.authority_file is not None
        if is_named and not self.client_certificate:
            raise ValueError("client_certificate = false checks no certificate: remove it, or what names one")
        if self.client_certificate and not is_named:
            raise ValueError(
                "give client_sha256, or authority_file with client_name: otherwise anybody could connect"
            )
        return self


class FixAccessSettings(LinkSettings):
    """Access control for a FIX session: allowed addresses, TLS, username and password.

    allowed_addresses: the networks that the client connects from, such as "192.0.2.0/28"; empty for any.
    protected_by_network: strangers can neither reach nor read the connection, as in a VPN. Only the operator
    can know that.
    tls: None on loopback, or with protected_by_network.
    username, password_file: what stands in tags 553 and 554 of the logon of whoever connects.
    """

    watched_certificates = ("certificate_file", "authority_file")

    allowed_addresses: tuple[Network, ...] = ()
    protected_by_network: bool = False
    tls: FixTlsSettings | None = None
    username: Annotated[str, Field(pattern=r"^[ -~]{1,64}$")] | None = None
    password_file: Path | None = None

    @model_validator(mode="after")
    def _username_with_password(self) -> Self:
        if self.username is not None and self.password_file is None:
            raise ValueError("username protects nothing by itself: give password_file as well")
        return self

    def allows(self, address: str) -> bool:
        """Return whether the client may connect from this IP address."""
        return is_allowed(address, self.allowed_addresses)

    def access_faults(self) -> dict[str, str]:
        """Return certificate and password problems, current or imminent, keyed by subject."""
        looks = {"certificate": self._certificate_fault, "password": self._password_fault}
        return {about: fault for about, look in looks.items() if (fault := look())}

    @property
    @override
    def caution(self) -> str:
        """All certificate and password problems as one warning; empty if none."""
        return "; ".join(self.access_faults().values())

    def _certificate_fault(self) -> str:
        if self.tls is None:
            return ""
        try:
            own, key = load_certificates(self.tls.certificate_file)[0], load_private_key(self.tls.key_file)
            authorities = load_certificates(self.tls.authority_file) if self.tls.authority_file else ()
        except YakujoError as error:
            return str(error)
        if not is_key_pair(own, key):
            return f"{self.tls.key_file} does not match {self.tls.certificate_file}: put the right key there"
        ending = next((each for each in (own, *authorities) if expires_soon(each)), None)
        if ending is None:
            return ""
        path = self.tls.certificate_file if ending is own else self.tls.authority_file
        return f"the certificate in {path} is valid until {expiry_date(ending)}: put the next one there"

    def _password_fault(self) -> str:
        try:
            read_secret(self.password_file)
        except YakujoError as error:
            return str(error)
        return ""
