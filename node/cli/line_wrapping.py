"""Wrap English and Japanese text for a terminal: no line begins with 。 and no reference is split."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from rich.cells import cell_len
from rich.console import Console, ConsoleOptions, RenderResult
from rich.measure import Measurement
from rich.text import Text

_WIDE = "\u3000-\u9fff\uac00-\ud7af\uff01-\uff9f"
_OPENING = "(（「『["
_CLOSING = "。、）」』)\\]！？：；,.:;・ーぁぃぅぇぉっゃゅょァィゥェォッャュョヶ々%％"
_TOGETHER = re.compile(
    rf"[{re.escape(_OPENING)}]*(?:[^\s{_WIDE}{re.escape(_OPENING)}]+|[^\s])[{_CLOSING}]*[円件株]?[{_CLOSING}]*\s*|\s+"
)
"""An unbreakable unit: a word, reference, figure or Japanese character, with its punctuation."""
_WORD = re.compile(r"\S+\s*|\s+")
_CHARACTERS_MAX = 12  # per English word and its space, on average, including names and references


@dataclass(frozen=True, slots=True)
class WrappedText:
    """A Rich renderable that wraps at natural breaks; Rich itself splits text without spaces anywhere."""

    text: str
    style: str = ""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        yield Text(
            "\n".join(_lines(self.text, options.max_width)), style=self.style, overflow="fold", end="\n"
        )

    def __rich_measure__(self, console: Console, options: ConsoleOptions) -> Measurement:
        together = (cell_len(part.rstrip()) for part in _parts(self.text))
        return Measurement(max(together, default=0), cell_len(self.text)).with_maximum(options.max_width)


def _lines(text: str, width: int) -> Iterator[str]:
    line = ""
    for part in _parts(text):
        if line and cell_len(line) + cell_len(part.rstrip()) > width:
            yield line.rstrip()
            line = ""
        line += part
    yield line.rstrip()


def _parts(text: str) -> list[str]:
    """Split a text where lines may break. English breaks only at spaces, even with a Japanese name."""
    is_english = text.count(" ") * _CHARACTERS_MAX > len(text)
    return (_WORD if is_english else _TOGETHER).findall(text)
