"""Validated types for mail and web addresses in settings."""

from typing import Annotated

from adapters.settings_text import pattern_validator

MailAddress = Annotated[
    str,
    pattern_validator(
        r"[!-;=?A-~]{1,64}@[!-;=?A-~]{1,189}", "write only an email address, such as operations@sp1.example"
    ),
]
WebAddress = Annotated[
    str,
    pattern_validator(
        r"https?://[^/?#@\s]+(/\S{0,2000})?",
        "write a full URL without user and password, such as https://chat.example/hooks/operations",
    ),
]
