"""The message catalogue: every text that Yakujo has in both English and Japanese, by code.

    render("ja", "node_several", count=3)       one language
    render_both("node_several", count=3)        (English, Japanese)
    CodedText("alarm_scrub", count=3, ...)      an English string that can be translated later

The texts are in `TOPIC.en.toml` and `TOPIC.ja.toml` beside this file. Codes are unique across all topics.
A text is a `str.format` template. Except on the page's own views, it may also use these format specs:

    {count:trade|trades}    the first form if the value is 1, else the second
    {name:'s}               the English possessive
    {text:capital}          with a capital first letter
    {day:slashes}           ISO dates written as 2026/11/20
    {text:omit}             nothing: this language does not need the parameter

The catalogue is in `adapters` because links and mappings use it too. It is read on import, so that a running
node keeps its texts when another release is installed over it.
"""

import re
import tomllib
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from string import Formatter
from typing import Any, Final, Self

from typing_extensions import override

LANGUAGES: Final = ("en", "ja")
TEXTS: Final[Mapping[str, Mapping[str, str]]] = {
    language: {
        code: text
        for file in sorted(Path(__file__).parent.glob(f"*.{language}.toml"))
        for code, text in tomllib.loads(file.read_text(encoding="utf-8")).items()
    }
    for language in LANGUAGES
}
_ISO_DATE: Final = re.compile(r"(?<![\w-])(\d{4})-(\d\d)-(\d\d)(?![\w-])", re.ASCII)


def render(language: str, code: str, /, **parameters: object) -> str:
    """Fill in the text of a code. A parameter that is a dict is a nested text: its code and parameters."""
    values = {
        name: render(language, value["code"], **value["parameters"]) if isinstance(value, dict) else value
        for name, value in parameters.items()
    }
    return _FORMATTER.vformat(TEXTS[language][code], (), values)


def render_both(code: str, /, **parameters: object) -> tuple[str, str]:
    """Return a text in English and Japanese. A parameter that is a tuple has a value for each language."""
    english, japanese = (
        render(language, code, **{k: v[index] if isinstance(v, tuple) else v for k, v in parameters.items()})
        for index, language in enumerate(LANGUAGES)
    )
    return english, japanese


def translate(language: str, code: str | None, parameters: Mapping[str, Any]) -> str:
    """Render a stored code. Return "" if there is none, or if another release stored it in another form."""
    try:
        return render(language, code, **parameters) if code else ""
    except (KeyError, ValueError):
        return ""


class CodedText(str):
    """An English text that remembers its code and parameters, so that it can be shown in Japanese too.

    It is a string, so logs, answers and exceptions take it as it is. String operations and pydantic's
    validation return a plain string: store `code` and `parameters` beside it where they must survive.
    parameters: ready for JSON. A CodedText among them is nested, and is translated with the whole.
    """

    __slots__ = ("code", "parameters")
    code: str
    parameters: dict[str, Any]

    def __new__(cls, code: str, /, **parameters: object) -> Self:
        """Render the English text of a code."""
        plain = {name: _for_json(value) for name, value in parameters.items()}
        text = super().__new__(cls, render("en", code, **plain))
        text.code, text.parameters = code, plain
        return text

    @override
    def __reduce__(self) -> tuple[Callable[[], Self], tuple[()]]:
        return partial(type(self), self.code, **self.parameters), ()


def code_of(text: str) -> dict[str, Any]:
    """Return the fields `code` and `parameters` of a CodedText; no fields for a plain string."""
    return {"code": text.code, "parameters": text.parameters} if isinstance(text, CodedText) else {}


def with_slashes(text: str) -> str:
    """Write the ISO dates in a text as Japanese back offices do: 2026/11/20."""
    return _ISO_DATE.sub(r"\1/\2/\3", text)


def _for_json(value: object) -> object:
    if isinstance(value, CodedText):
        return code_of(value)
    return value if isinstance(value, dict) or type(value) is int else str(value)


_SPECS: Final[Mapping[str, Callable[[str], str]]] = {
    "'s": lambda name: f"{name}'" if name.endswith("s") else f"{name}'s",
    "capital": lambda text: text[:1].upper() + text[1:],
    "slashes": with_slashes,
    "omit": lambda _: "",
}


class _TextFormatter(Formatter):
    """Adds the catalogue's format specs to those of `str.format`."""

    @override
    def format_field(self, value: Any, format_spec: str) -> str:
        if format_spec in _SPECS:
            return _SPECS[format_spec](str(value))
        singular, bar, plural = format_spec.partition("|")
        return (singular if value == 1 else plural) if bar else format(value, format_spec)


_FORMATTER: Final = _TextFormatter()
