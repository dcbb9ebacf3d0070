"""Explain JSON syntax errors to a person who typed or truncated the text."""

from json import JSONDecodeError

from canonical.problems import shortened

_SHOWN_CHARACTERS = 20
_PYTHON = {"None": "null", "True": "true", "False": "false", "nan": "null", "undefined": "null"}
_QUOTES = "'‘’“”"
_NO_NAME = "Expecting property name"
_REMEDIES = {
    "Expecting an object": "an object must begin here: send only the JSON, from its first bracket",
    "Expecting ':'": "a colon is missing before this",
    "Unterminated": "the text lacks its closing quotation mark",
    "Invalid control": "a string contains a line break: write it on one line",
    "Invalid \\": r"write each \ in a text as \\",
}
"""By how the parser's word begins."""


def explain_syntax_error(error: JSONDecodeError) -> str:
    """Explain a JSON syntax error in plain words, with advice on how to fix it."""
    rest = error.doc[error.pos :].lstrip()
    before = error.doc[: error.pos].rstrip()
    shown = f"'{shortened(rest.partition(chr(10))[0][:_SHOWN_CHARACTERS])}'"
    if not rest:
        return "the file ends before its last bracket is closed: it may be cut off, so send all of it"
    if rest[0] in "]}" and before.endswith(","):
        return f"there is a comma before the {rest[0]}: leave it out"
    if rest[0].isdecimal() and error.msg.startswith(_NO_NAME):
        return f"there is a comma before {shown}: write a number without commas between its digits"
    if rest[0] in _QUOTES or error.msg.startswith(_NO_NAME):
        return f'{shown}: write names and texts between plain double quotation marks (")'
    if error.msg.startswith("Expecting ','"):
        return f"a comma, a closing bracket or a quotation mark is missing before {shown}"
    if word := next((word for word in _PYTHON if rest.startswith(word)), ""):
        return f"{word} is not a JSON value: write {_PYTHON[word]}"
    remedy = next((text for fault, text in _REMEDIES.items() if error.msg.startswith(fault)), "")
    return f"{shown}: {remedy or 'not a JSON value: correct it'}"
