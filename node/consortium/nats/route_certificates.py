"""TLS certificates by which members' nats-servers authenticate each other, without a central authority.

Members know each other's signing keys from the network file and governance acts. Each member's key certifies
its own server, and each server trusts the keys of all members.

route.pem     the server's private key, its certificate, and the chain to keys that others may know
members.pem   the trusted members' certificates

If both files are in a server's folder, all its routes are encrypted (node.consortium.nats.config).

A certificate authority would need an operator. A certificate on the member's card would make each renewal an
act, which an absent member could not connect to read. A former member keeps the cluster's secret, so a node
relies on that alone only until it has caught up. Connections are checked only when they are made: a removed
member's server stays connected until the nodes restart.
"""

import datetime
import hashlib
from collections.abc import Collection, Sequence
from functools import cached_property
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from cryptography.hazmat.primitives.kdf.scrypt import Scrypt
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    load_pem_private_key,
)
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from adapters.clock import current_time
from node.consortium.nats.config import NatsServerSettings
from node.core.base.private_file import write_private

LIFE_DAYS = 90
CLOCKS_DIFFER = datetime.timedelta(days=1)
_BETWEEN_MAX = 1  # intermediate certificates between a trusted key and the server's


class RouteCertificates:
    """A nats-server's TLS files for cluster routes. own: its member's signing keys, newest last.

    Each key certifies the next, because others may know either one during a key rotation.
    """

    def __init__(self, server: NatsServerSettings, own: Sequence[Ed25519PrivateKey]) -> None:
        self._server = server
        self._own = own

    def write(self, members: Collection[Ed25519PublicKey], *, joining: bool) -> None:
        """Issue a new key and certificate for the server, and trust the servers of `members`.

        joining: also trust anyone with the cluster secret, as a new node may not know the current members.
        """
        now = current_time()
        trusted = [*members, *([self._joining_key.public_key()] if joining else [])]
        anchors = [_ca_certificate(key, self._own[-1], now) for key in trusted]
        self._server.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        write_private(self._server.members_file, b"".join(map(_pem, anchors)))
        write_private(self._server.route_file, self._own_certificate(now))

    def remove(self) -> None:
        """Delete the TLS files, which leaves the routes unencrypted."""
        self._server.route_file.unlink(missing_ok=True)
        self._server.members_file.unlink(missing_ok=True)

    def renewal_is_due(self) -> bool:
        """Return whether the certificate is past half of its lifetime, or is unreadable.

        Also true if it starts in the future, because it was issued while the clock was ahead.
        """
        ends, life = read_certificate_expiry(self._server.route_file), datetime.timedelta(days=LIFE_DAYS)
        if ends is None:
            return True
        left = ends - current_time()
        return not life / 2 <= left <= life + CLOCKS_DIFFER

    def _own_certificate(self, now: datetime.datetime) -> bytes:
        key, newest = Ed25519PrivateKey.generate(), self._own[-1]
        names = x509.SubjectAlternativeName(list(map(_name_of, list_cluster_hosts(self._server))))
        uses = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH])
        certificate = (
            _begun(key.public_key(), newest, now)
            .add_extension(names, critical=False)
            .add_extension(uses, critical=False)
            .sign(newest, None)
        )
        vouching = (*self._own[:-1], self._joining_key)
        ways = [_ca_certificate(newest.public_key(), older, now) for older in vouching]
        private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
        return b"".join((private, *map(_pem, (certificate, *ways))))

    @cached_property
    def _joining_key(self) -> Ed25519PrivateKey:
        """Derive the joining key from the cluster secret, with scrypt to resist guessing."""
        salt = f"yakujo routes 1\n{self._server.cluster}".encode()
        seed = Scrypt(salt=salt, length=32, n=2**14, r=8, p=1).derive(self._server.cluster_secret.encode())
        return Ed25519PrivateKey.from_private_bytes(seed)


def read_certificate_expiry(route_file: Path) -> datetime.datetime | None:
    """Return when the certificate in `route_file` expires; None if unreadable or not matching its key."""
    try:
        raw = route_file.read_bytes()
        certificate = x509.load_pem_x509_certificates(raw)[0]
        key = load_pem_private_key(raw, None)
    except (OSError, ValueError):
        return None
    return certificate.not_valid_after_utc if key.public_key() == certificate.public_key() else None


def route_file_fault(server: NatsServerSettings) -> str | None:
    """Return a problem with the server's TLS key file and its remedy; None if it is fine or absent."""
    path = server.route_file
    if not path.exists():
        return None
    if path.stat().st_mode & 0o077:
        return (
            f"{path} is accessible to other users: run `chmod 600 {path}`,"
            " and have the members vote for a new signing key"
        )
    again = "restart the node to create a new one"
    ends = read_certificate_expiry(path)
    if ends is None:
        return f"{path} does not contain a certificate and its key: {again}"
    if ends < current_time():
        return f"the certificate in {path} expired on {ends.date()}: {again}"
    return None


def list_cluster_hosts(server: NatsServerSettings) -> list[str]:
    """Return all cluster hosts for the server's certificate, since it cannot tell which is its own."""
    return sorted({server.cluster_host, *(route.rpartition(":")[0].strip("[]") for route in server.routes)})


def _name_of(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def _ca_certificate(key: Ed25519PublicKey, by: Ed25519PrivateKey, now: datetime.datetime) -> x509.Certificate:
    """Return a certificate that lets the owner of `key` certify servers."""
    may_certify = x509.BasicConstraints(ca=True, path_length=_BETWEEN_MAX)
    return _begun(key, by, now).add_extension(may_certify, critical=True).sign(by, None)


def _begun(key: Ed25519PublicKey, by: Ed25519PrivateKey, now: datetime.datetime) -> x509.CertificateBuilder:
    return (
        x509.CertificateBuilder()
        .subject_name(_name(key))
        .issuer_name(_name(by.public_key()))
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - CLOCKS_DIFFER)
        .not_valid_after(now + datetime.timedelta(days=LIFE_DAYS))
    )


def _name(key: Ed25519PublicKey) -> x509.Name:
    """Derive a certificate name from a key, so that every member computes the same one."""
    digest = hashlib.sha256(key.public_bytes_raw()).hexdigest()[:32]
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, f"yakujo {digest}")])


def _pem(certificate: x509.Certificate) -> bytes:
    return certificate.public_bytes(Encoding.PEM)
