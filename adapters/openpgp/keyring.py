"""Decrypt and verify one client's files, and sign and encrypt the answers to it.

Clients for which we use the same secret keys share one home folder and agent. Each client's public keys are
in a keyring file of their own, so that no client's key can vouch for another's file.
"""

import asyncio
import hashlib
from collections.abc import Iterator
from contextlib import AsyncExitStack
from dataclasses import dataclass
from datetime import UTC, datetime
from os.path import normpath
from pathlib import Path
from tempfile import SpooledTemporaryFile
from typing import IO, Final, Self

from adapters.clock import epoch_seconds
from adapters.messages import CodedText
from adapters.openpgp.gpg import GpgHome, GpgResult, OpenPgpUnusableError
from adapters.openpgp.keys import KeyFiles, KeyUse, OpenPgpKey, OwnKeyFile, parse_listing
from adapters.openpgp.literal_data import restore_text
from adapters.openpgp.settings import OpenPgpSettings
from adapters.openpgp.verdict import DAMAGED, OpenPgpRejection, judge_message, reject_as_too_large

EXPIRY_DAYS: Final = 30
_OWN_KEYRING: Final = ("--no-default-keyring", "--keyring", "own.kbx")
_WRONG_PASSPHRASE: Final = (11, 177)  # gpg's error codes: bad, and none given
_BINARY_DATA: Final = "62"  # the format in PLAINTEXT: "b" in hexadecimal
_CLEARTEXT: Final = b"-----BEGIN PGP SIGNED"
_SPOOLED_BYTES: Final = 1 << 20
_SECRET_IMPORTED: Final = 16  # a flag of IMPORT_OK


class OwnKeyring:
    """Our secret keys, in a home folder of gpg. Create it with `load`, and close its `home`."""

    def __init__(self, home: GpgHome, keys: tuple[OpenPgpKey, ...]) -> None:
        self.home = home
        self.keys = keys
        self._clients: dict[str, tuple[OpenPgpKey, ...]] = {}

    @classmethod
    async def load(cls, given: OwnKeyFile, path: Path | None) -> Self:
        """Import the secret keys, and prove that the passphrase opens them. Raises OpenPgpUnusableError."""
        home = await GpgHome.start(given.passphrase)
        async with AsyncExitStack() as undo:
            undo.push_async_callback(home.close)
            await home.capture(*_OWN_KEYRING, "--import", given=given.keys)
            _, listing = await home.capture(*_OWN_KEYRING, "--with-colons", "--list-secret-keys")
            loaded = cls(home, parse_listing(listing))
            if path is not None and not loaded.keys:
                raise OpenPgpUnusableError(CodedText("openpgp_no_secret_key", file=_shown(path)))
            await loaded.probe(path)
            undo.pop_all()
        return loaded

    async def probe(self, path: Path | None) -> None:
        """Make the agent unlock every secret key. Raises OpenPgpUnusableError."""
        result, _ = await self.home.capture(*_OWN_KEYRING, "--export-secret-keys")
        if any(int(line[1]) & 0xFFFF in _WRONG_PASSPHRASE for line in result.find("ERROR")):
            raise OpenPgpUnusableError(CodedText("openpgp_wrong_passphrase", file=_shown(path)))
        is_whole = len(result.find("EXPORTED")) == len(self.keys) and not result.find("ERROR")
        if self.keys and (result.exit_code != 0 or not is_whole):
            raise OpenPgpUnusableError(CodedText("openpgp_gpg_failed", reason=result.complaint))

    async def add_client(self, files: KeyFiles, settings: OpenPgpSettings) -> "ClientKeyring":
        """Import a client's public keys. Calls must not overlap. Raises OpenPgpUnusableError."""
        name = f"{hashlib.sha256(files.client).hexdigest()}.kbx"
        if name not in self._clients or not await self.list_public_keys(name):
            self._clients[name] = await self._import(name, files.client, settings.client_key_file)
        if settings.client_key_file is not None and not self._clients[name]:
            del self._clients[name]
            file = _shown(settings.client_key_file)
            raise OpenPgpUnusableError(CodedText("openpgp_no_public_key", file=file))
        return ClientKeyring(self, name, self._clients[name], settings, files)

    async def _import(self, name: str, given: bytes, path: Path | None) -> tuple[OpenPgpKey, ...]:
        alone, file = ("--no-default-keyring", "--keyring", name), _shown(path)
        result, _ = await self.home.capture(*alone, "--import", given=given)
        if any(int(line[0]) & _SECRET_IMPORTED for line in result.find("IMPORT_OK")):
            raise OpenPgpUnusableError(CodedText("openpgp_client_key_is_secret", file=file))
        keys = await self.list_public_keys(name)
        if {key.fingerprint for key in keys} & {key.fingerprint for key in self.keys}:
            raise OpenPgpUnusableError(CodedText("openpgp_client_key_is_ours", file=file))
        return keys

    async def list_public_keys(self, name: str) -> tuple[OpenPgpKey, ...]:
        """List the keys in a client's keyring file. Raises OpenPgpUnusableError."""
        arguments = ("--no-default-keyring", "--keyring", name, "--with-colons", "--list-keys")
        return parse_listing((await self.home.capture(*arguments))[1])


@dataclass(frozen=True, slots=True)
class KeyWarning:
    """A key file whose keys expire soon, or cannot be used as the settings need them (`is_unusable`)."""

    file: str
    text: str
    is_unusable: bool


@dataclass(frozen=True, slots=True)
class ClientKeyring:
    """One client's public keys together with our own keys. name: of its keyring file in the home folder."""

    own: OwnKeyring
    name: str
    keys: tuple[OpenPgpKey, ...]
    settings: OpenPgpSettings
    files: KeyFiles

    async def decrypt(
        self, source: IO[bytes], plain: IO[bytes], bytes_max: int, folder: str | None = None
    ) -> OpenPgpRejection | None:
        """Decrypt and verify a message into `plain`, whose content may be used only if None is returned.

        folder: for large temporary files. Raises OpenPgpUnusableError if the fault may be ours.
        """
        start, head = source.tell(), source.read(len(_CLEARTEXT))
        source.seek(start)
        result = await self.own.home.stream(self._decrypting, source, plain, bytes_max)
        if result.is_over_limit:
            return reject_as_too_large(bytes_max)
        rejection = judge_message(result, self.settings, self.own.keys, self.keys)
        if rejection is not None:
            await self._rule_out_own_fault([line[0] for line in result.find("NO_SECKEY")])
        elif result.find("PLAINTEXT")[0][0] != _BINARY_DATA and head != _CLEARTEXT:
            source.seek(start)
            unwrapping = self._unwrapping(result, head)
            return await self._restore_text(unwrapping, source, plain, bytes_max, folder)
        return rejection

    @property
    def _decrypting(self) -> tuple[str, ...]:
        lenient = () if self.settings.require_integrity else ("--ignore-mdc-error",)
        return (*self._keyrings, *lenient, "--output", "-", "--decrypt")

    def _unwrapping(self, result: GpgResult, head: bytes) -> tuple[str, ...]:
        """Return the arguments with which gpg lays a message's packets bare; none if they are."""
        if result.find("BEGIN_DECRYPTION"):
            return ("--unwrap", *self._decrypting)
        return ("--output", "-", "--dearmor") if head.startswith(b"-") else ()

    async def _restore_text(
        self,
        unwrapping: tuple[str, ...],
        source: IO[bytes],
        plain: IO[bytes],
        bytes_max: int,
        folder: str | None,
    ) -> OpenPgpRejection | None:
        """Put back the carriage returns that gpg has removed from verified text."""
        try:
            with SpooledTemporaryFile(_SPOOLED_BYTES, dir=folder) as packets:
                if unwrapping:
                    result = await self.own.home.stream(
                        unwrapping, source, packets, 2 * bytes_max + _SPOOLED_BYTES
                    )
                    if result.is_over_limit:
                        return reject_as_too_large(bytes_max)
                    packets.seek(0)
                size = await asyncio.to_thread(
                    restore_text, packets if unwrapping else source, plain, bytes_max
                )
        except OSError as error:
            raise OpenPgpUnusableError(CodedText("openpgp_gpg_failed", reason=str(error))) from error
        except ValueError:
            await self._rule_out_own_fault([])
            return OpenPgpRejection(DAMAGED.rule, CodedText("openpgp_text_mode"))
        return reject_as_too_large(bytes_max) if size > bytes_max else None

    async def _rule_out_own_fault(self, missing_secrets: list[str]) -> None:
        """Check our side: to gpg, a lost agent or keyring looks like a file for or by somebody else."""
        path = self.settings.secret_key_file
        await self.own.probe(path)
        if len(await self.own.list_public_keys(self.name)) != len(self.keys):
            raise OpenPgpUnusableError(CodedText("openpgp_gpg_failed", reason="its keyring has been deleted"))
        for subkey in (subkey for key in self.own.keys for subkey in key.subkeys):
            if subkey.id in missing_secrets and subkey.lacks_secret:  # newer gpg also says so of damage
                text = CodedText("openpgp_secret_missing", file=_shown(path), key=subkey.id)
                raise OpenPgpUnusableError(text)

    async def protect(self, plain: bytes) -> bytes:
        """Sign an answer with our first valid key, and encrypt it for all valid keys of the client.

        The settings say which of the two applies. Raises OpenPgpUnusableError.
        """
        settings, arguments = self.settings, [*self._keyrings]
        assert settings.protects_answers, "gpg needs a command"
        if settings.sign_answers:
            signer = _select_valid(self.own.keys, "s", settings.secret_key_file)[0]
            arguments += ["--local-user", signer.fingerprint, "--sign"]
        if settings.encrypt_answers:
            for key in _select_valid(self.keys, "e", settings.client_key_file):
                arguments += ["--recipient", key.fingerprint]
            arguments.append("--encrypt")
        if settings.armor:
            arguments.append("--armor")
        result, message = await self.own.home.capture(*arguments, "--output", "-", given=plain)
        done = bool(result.find("SIG_CREATED")), bool(result.find("END_ENCRYPTION"))
        if result.exit_code != 0 or done != (settings.sign_answers, settings.encrypt_answers):
            raise OpenPgpUnusableError(CodedText("openpgp_gpg_failed", reason=result.complaint))
        return message

    def find_warnings(self, now: float) -> Iterator[KeyWarning]:
        """Yield a warning for each key file that will lack a needed key within 30 days. now: Unix time."""
        settings = self.settings
        own: dict[KeyUse, bool] = {"e": settings.require_encryption, "s": settings.sign_answers}
        client: dict[KeyUse, bool] = {"s": settings.require_signature, "e": settings.encrypt_answers}
        for keys, path, needs, code in (
            (self.own.keys, settings.secret_key_file, own, "openpgp_own_key_expiring"),
            (self.keys, settings.client_key_file, client, "openpgp_client_key_expiring"),
        ):
            ends: list[tuple[float, KeyUse]] = [
                (_valid_until(keys, use), use) for use, is_needed in needs.items() if is_needed
            ]
            if ends and min(ends)[0] < now + EXPIRY_DAYS * 86_400:
                (until, use), file = min(ends), _shown(path)
                text = CodedText(code, file=file, day=_day(until)) if until > now else _lack(keys, use, path)
                yield KeyWarning(file, text, is_unusable=until <= now)

    @property
    def _keyrings(self) -> tuple[str, ...]:
        return (*_OWN_KEYRING, "--keyring", self.name)


def _select_valid(keys: tuple[OpenPgpKey, ...], use: KeyUse, path: Path | None) -> list[OpenPgpKey]:
    """Return the keys that can be used so now. Raises OpenPgpUnusableError if there is none."""
    valid = [key for key in keys if key.valid_until(use) > epoch_seconds()]
    if not valid:
        raise OpenPgpUnusableError(_lack(keys, use, path))
    return valid


def _lack(keys: tuple[OpenPgpKey, ...], use: KeyUse, path: Path | None) -> CodedText:
    """Say why a file has no key for a use."""
    purpose = CodedText("openpgp_for_signing" if use == "s" else "openpgp_for_encryption")
    file = _shown(path)
    if until := _valid_until(keys, use):
        return CodedText("openpgp_key_expired", file=file, purpose=purpose, day=_day(until))
    return CodedText("openpgp_key_lacking", file=file, purpose=purpose)


def _valid_until(keys: tuple[OpenPgpKey, ...], use: KeyUse) -> float:
    return max((key.valid_until(use) for key in keys), default=0)


def _day(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).date().isoformat()


def _shown(path: Path | None) -> str:
    return normpath(path or "")
