"""Normalize text for searching, so that case and character width do not matter."""

import unicodedata


def fold_text(text: str) -> str:
    """Normalize a text's case and character width, as the index stores and compares it."""
    return text.lower() if text.isascii() else unicodedata.normalize("NFKC", text).casefold()
