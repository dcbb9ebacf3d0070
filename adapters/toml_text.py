"""Parses hand-edited TOML, also with a byte order mark or in UTF-16."""

import re
import tomllib
import unicodedata
from collections.abc import Callable
from typing import Any, NoReturn

from adapters.charsets import decode_text

DEPTH_MAX = 64

_TOO_DEEP = f"tables and lists are nested more than {DEPTH_MAX} levels deep: check the brackets and dots"
_PLACE = re.compile(r" \(at line (\d+), column (\d+)\)$")
_CODE = re.compile(r"""(?<![\w.:"'-])0[0-9]+(?![\w.:"'-])""")
_VALUE = "write a text between quotation marks, and a number as digits, without separators or units"
_REMEDIES = {
    "Invalid value": _VALUE,
    "Expected newline": _VALUE,
    "Expected '='": "write a name, = and a value",
    "Unclosed inline table": "quotation marks, a comma or the closing brace } are missing before this",
}
"""Advice for each parser error, by the start of its message."""
_IN_BRACES = {"Invalid initial character": "write everything in braces on one line, without a trailing comma"}
_QUOTES = dict.fromkeys("“”„‟＂", '"') | dict.fromkeys("‘’‚‛＇", "'")


def parse_toml(raw: bytes, parse_float: Callable[[str], Any] = float) -> dict[str, Any]:
    """Parse a TOML file's bytes. Raises ValueError with the position and a suggested correction."""
    # so that an error at the end has a line number
    text = decode_text(raw).replace("\r\n", "\n").removesuffix("\n") + "\n"
    try:
        table = tomllib.loads(text, parse_float=parse_float)
    except tomllib.TOMLDecodeError as error:
        _refuse(text, error)
    except RecursionError as error:
        raise ValueError(_TOO_DEEP) from error
    level: list[Any] = [table]
    for _ in range(DEPTH_MAX):  # dotted names nest without recursion in the parser, but not in its callers
        held = (each.values() if isinstance(each, dict) else each for each in level)
        level = [inner for values in held for inner in values if isinstance(inner, dict | list)]
    if level:
        raise ValueError(_TOO_DEEP)
    return table


def _refuse(text: str, error: tomllib.TOMLDecodeError) -> NoReturn:
    if place := _PLACE.search(str(error)):
        row, column = map(int, place.groups())
        line = text.split("\n")[row - 1]
        if remedy := _remedy(line, line[column - 1 :], str(error)):
            raise ValueError(f"line {row}, column {column}: {remedy}") from error
    raise error


def _remedy(line: str, rest: str, error_text: str) -> str:
    """Suggest a fix for a common syntax error. rest: the line from the error position on."""
    typed = rest[:1]
    plain = _QUOTES.get(typed) or unicodedata.normalize("NFKC", typed)
    if plain != typed:
        return f"type {plain.strip() or 'an ordinary space'} instead of {typed.strip() or 'a wide one'}"
    if typed in {";", "/"} and error_text.startswith("Invalid statement"):
        return "a comment begins with #"
    if "\\" in line and ('"' in line or error_text.startswith("Unescaped")):
        return r"write a text that has \ between single quotation marks, as 'C:\keys'"
    if not typed and (line.count('"') % 2 or line.count("'") % 2):
        return "a text lacks its closing quotation mark"
    if error_text.startswith("Cannot"):  # "overwrite a value", "declare a table twice" and their like
        return f"{line.split('=', 1)[0].strip(' []')} occurs twice: keep one of them"
    if rest.lower().startswith(("true", "false")):
        return f"write {rest.split(maxsplit=1)[0].lower()}, in lower case"
    if not typed and line.rstrip().endswith("="):
        return "a value is missing after ="
    if code := _CODE.search(line):
        return f'write "{code[0]}" between quotation marks: it is a code, and a number does not begin with 0'
    remedies = _REMEDIES | (_IN_BRACES if "{" in line else {})
    return next((remedy for fault, remedy in remedies.items() if error_text.startswith(fault)), "")
