"""Loading the passphrase or token that protects a node's private keys."""

from adapters.secret_files import passphrase_in, secret_text_in
from node.keys.pkcs11 import TokenPlace, TokenWrapping
from node.keys.wrapping import Protection
from node.setup.settings import NodeSettings


def protection(settings: NodeSettings) -> Protection:
    """Return the configured protection of the keys: token, passphrase or None. Raises SecretFileError."""
    token = settings.token
    if token is None:
        return passphrase_in(settings.passphrase_file)
    return TokenWrapping(
        TokenPlace(module=token.module, token=token.token, key=token.key, pin=secret_text_in(token.pin_file))
    )
