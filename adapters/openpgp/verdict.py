"""Decide from gpg's status lines whether an incoming file is acceptable.

gpg's exit code is not enough: it is 0 for an unsigned file, and for a signature by any key that gpg knows,
even an expired one. gpg also writes plaintext before it finds that a file is truncated.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from adapters.messages import CodedText
from adapters.openpgp.gpg import GpgResult
from adapters.openpgp.keys import OpenPgpKey, join_fingerprints
from adapters.openpgp.settings import OpenPgpSettings
from canonical.problems import Rule

_HIDDEN_RECIPIENT: Final = "0" * 16
_NO_PUBLIC_KEY: Final = "9"  # the error code in ERRSIG
_KEYS_NAMED_MAX: Final = 3
_SIGNATURE_FAULTS: Final = {
    "REVKEYSIG": "openpgp_signer_revoked",
    "EXPKEYSIG": "openpgp_signer_expired",
    "EXPSIG": "openpgp_signature_expired",
}


@dataclass(frozen=True, slots=True)
class OpenPgpRejection:
    """The reason why a client's file is not acceptable, with the remedy."""

    rule: Rule
    text: str


DAMAGED: Final = OpenPgpRejection(Rule.UNDECODABLE, CodedText("openpgp_damaged"))
OPEN_ARMOR: Final = OpenPgpRejection(Rule.UNDECODABLE, CodedText("openpgp_open_armor"))
NOT_AGREED: Final = OpenPgpRejection(Rule.UNSUPPORTED, CodedText("openpgp_not_agreed"))
_BAD_SIGNATURE: Final = OpenPgpRejection(Rule.UNDECODABLE, CodedText("openpgp_bad_signature"))
_UNSIGNED: Final = OpenPgpRejection(Rule.NOT_ALLOWED, CodedText("openpgp_unsigned"))
_UNENCRYPTED: Final = OpenPgpRejection(Rule.NOT_ALLOWED, CodedText("openpgp_unencrypted"))


def judge_plain_file(settings: OpenPgpSettings) -> OpenPgpRejection | None:
    """Return why a file without any OpenPGP is rejected; None if it is acceptable."""
    if settings.require_signature and settings.require_encryption:
        return OpenPgpRejection(Rule.NOT_ALLOWED, CodedText("openpgp_plain"))
    return _UNSIGNED if settings.require_signature else _UNENCRYPTED if settings.require_encryption else None


def reject_as_too_large(bytes_max: int) -> OpenPgpRejection:
    """Build the rejection of a file whose plaintext exceeds a limit."""
    return OpenPgpRejection(Rule.TOO_LARGE, CodedText("openpgp_too_large", bytes_max=bytes_max))


def judge_message(
    result: GpgResult, settings: OpenPgpSettings, own: Sequence[OpenPgpKey], client: Sequence[OpenPgpKey]
) -> OpenPgpRejection | None:
    """Return why the message that `gpg --decrypt` read is rejected; None if it is acceptable."""
    if result.find("BADSIG"):  # gpg stops there
        return DAMAGED if result.find("ERROR", "NODATA") or not result.find("PLAINTEXT") else _BAD_SIGNATURE
    is_encrypted = bool(result.find("ENC_TO", "BEGIN_DECRYPTION", "NEED_PASSPHRASE_SYM"))
    if is_encrypted and (rejection := _judge_encryption(result, settings, own)):
        return rejection
    if len(result.find("PLAINTEXT")) != 1 or result.find("NODATA", "UNEXPECTED", "BADARMOR"):
        return DAMAGED
    if rejection := _judge_signatures(result, client):
        return rejection
    if result.exit_code != 0:
        return DAMAGED
    if settings.require_signature and not result.find("GOODSIG"):
        return _UNSIGNED
    return _UNENCRYPTED if settings.require_encryption and not is_encrypted else None


def _judge_encryption(
    result: GpgResult, settings: OpenPgpSettings, own: Sequence[OpenPgpKey]
) -> OpenPgpRejection | None:
    if not result.find("DECRYPTION_KEY"):
        recipients = [line[0] for line in result.find("ENC_TO")]
        if {subkey.id for key in own for subkey in key.subkeys} & set(recipients):
            return DAMAGED
        if not own:
            return NOT_AGREED
        if not recipients and not result.find("NEED_PASSPHRASE_SYM"):
            return DAMAGED
        named = ", ".join([one for one in recipients if one != _HIDDEN_RECIPIENT][:_KEYS_NAMED_MAX])
        code = "openpgp_other_recipient" if named else "openpgp_no_recipient"
        return OpenPgpRejection(Rule.UNDECODABLE, CodedText(code, keys=named, ours=join_fingerprints(own)))
    # The arguments of DECRYPTION_INFO: the method of integrity protection, the cipher, and the AEAD mode.
    methods = [(line[0], *line[2:3]) for line in result.find("DECRYPTION_INFO")]
    # GnuPG 2.2 states neither for AEAD, and then reports how its check has ended.
    is_checked = result.find("GOODMDC", "BADMDC") or any("aead" in line[0] for line in result.find("ERROR"))
    if settings.require_integrity and not is_checked and any(set(method) == {"0"} for method in methods):
        if not result.find("PLAINTEXT"):
            return DAMAGED
        return OpenPgpRejection(Rule.UNSUPPORTED, CodedText("openpgp_no_integrity"))
    steps = ("BEGIN_DECRYPTION", "PLAINTEXT", "DECRYPTION_OKAY", "DECRYPTION_FAILED")
    return None if tuple(line[0] for line in result.status if line[0] in steps) == steps[:3] else DAMAGED


def _judge_signatures(result: GpgResult, client: Sequence[OpenPgpKey]) -> OpenPgpRejection | None:
    """Check that every signature is good, and made by one of the client's keys."""
    unfit = {one.id for key in client for one in key.subkeys if one.uses and "s" not in one.uses}
    if misused := [line[0] for line in result.find("ERRSIG") if line[0] in unfit]:
        return OpenPgpRejection(Rule.NOT_ALLOWED, CodedText("openpgp_not_for_signing", key=misused[0]))
    pinned = {key.fingerprint for key in client}
    # The tenth argument of VALIDSIG is the primary key, also where a subkey has signed.
    strangers = [line[9] for line in result.find("VALIDSIG") if line[9] not in pinned]
    strangers += [line[0] for line in result.find("ERRSIG") if line[5] == _NO_PUBLIC_KEY]
    if strangers:
        return OpenPgpRejection(Rule.UNKNOWN_SENDER, CodedText("openpgp_other_signer", key=strangers[0]))
    for keyword, code in _SIGNATURE_FAULTS.items():
        if found := result.find(keyword):
            return OpenPgpRejection(Rule.NOT_ALLOWED, CodedText(code, key=found[0][0]))
    if found := result.find("ERRSIG"):
        return OpenPgpRejection(Rule.UNSUPPORTED, CodedText("openpgp_unverifiable", key=found[0][0]))
    return None if len(result.find("GOODSIG")) == len(result.find("VALIDSIG")) else DAMAGED
