"""Loading the passphrase or token that protects a node's private keys."""

from adapters.secret_files import read_secret, read_secret_text
from node.consortium.setup.settings import NodeSettings
from node.core.keys.pkcs11 import TokenLocation, TokenWrapping
from node.core.keys.wrapping import Protection


def load_key_protection(settings: NodeSettings) -> Protection:
    """Return the configured protection of the keys: token, passphrase or None. Raises SecretFileError."""
    token = settings.token
    if token is None:
        return read_secret(settings.passphrase_file)
    return TokenWrapping(
        TokenLocation(
            module=token.module, token=token.token, key=token.key, pin=read_secret_text(token.pin_file)
        )
    )
