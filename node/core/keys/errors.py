"""Errors about private key files. Each message gives a remedy and never shows a key or a passphrase.

KeyFileError
├── KeyFileExistsError    keys are never overwritten
├── KeyFileMissingError
├── KeyFileExposedError   mode or owner would let others read or replace it
├── KeyFileBrokenError    damaged, or not a key file of this version
├── WrappingError         wrapped in another way than was asked for
│   ├── PassphraseError   wrong or empty
│   └── WrappingsMixedError   a change of wrapping was interrupted
└── TokenError            the PKCS#11 token, with node.core.keys.pkcs11
    ├── TokenLibraryError   its library, or python-pkcs11, is missing
    ├── TokenMissingError   no token has this label
    ├── TokenPinError       wrong, locked or not set
    └── TokenKeyError       the key is missing, there twice, or cannot be made
"""

from adapters.errors import YakujoError


class KeyFileError(YakujoError):
    """A key file cannot be used; the text says what to do. It never shows a key or a passphrase."""


class KeyFileExistsError(KeyFileError):
    """A key file already exists. Keys are never overwritten: move it away by hand."""


class KeyFileMissingError(KeyFileError):
    """A key file is missing: create it, or correct the directory in the configuration."""


class KeyFileExposedError(KeyFileError):
    """A key file's mode or owner would let other users read or replace it."""


class KeyFileBrokenError(KeyFileError):
    """A key file is damaged, of another version, or renamed to another owner: restore it from a backup."""


class WrappingError(KeyFileError):
    """A key file is protected in another way (passphrase, token or none) than the settings specify."""


class PassphraseError(WrappingError):
    """The passphrase is wrong or empty."""


class WrappingsMixedError(WrappingError):
    """The key files in one directory are protected in different ways, after an interrupted change."""


class TokenError(KeyFileError):
    """The PKCS#11 token cannot be used; the text says what to do."""


class TokenLibraryError(TokenError):
    """The token's library or the package python-pkcs11 is missing, or does not start."""


class TokenMissingError(TokenError):
    """No PKCS#11 token has the configured label, or more than one has."""


class TokenPinError(TokenError):
    """The PIN is wrong, locked or unset. A token locks itself after a few wrong PINs."""


class TokenKeyError(TokenError):
    """The key is missing from the token, exists twice, or cannot be created."""
