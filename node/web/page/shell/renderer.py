"""Render the page's HTML: templates, translated text, and formatting of numbers and dates."""

import re
from collections.abc import Iterable, Mapping
from datetime import date, datetime
from decimal import Decimal
from functools import cache
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.parse import quote

from jinja2 import DictLoader, Environment, StrictUndefined
from markupsafe import Markup, escape

from adapters.links.http.call import HttpResponse
from adapters.messages import LANGUAGES, TEXTS
from canonical.currencies import MINOR_UNITS
from canonical.fund_amounts import FUND_AMOUNTS
from node.reporting.breaks.base.models import Words

HTML = "text/html; charset=utf-8"
_TEMPLATES = Path(__file__).parents[1] / "templates"
_DAY = re.compile(r"(?<![\w/-])(\d{4})([-/])(\d\d)\2(\d\d)(?![\w/-]|\.\w)", re.ASCII)
_QUOTED_OR_DAY = re.compile(rf"\"[^\"]*\"|「[^」]*」|{_DAY.pattern}", re.ASCII)
_FRAME = {"reader": None, "tabs": (), "path": "/", "here": "", "can_search": False}
HEADERS = {
    "Content-Security-Policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    ),
    "Referrer-Policy": "same-origin",
    "Cross-Origin-Opener-Policy": "same-origin",
}


class Translator:
    """Looks up the page's texts in one language, and formats values for that language."""

    def __init__(self, language: str) -> None:
        self.language = language
        self.texts = {**TEXTS[language], **_label_amounts(language)}

    def __call__(self, name: str, /, **values: object) -> str:
        """Return the named text with its placeholders filled by formatted values."""
        return self.texts[name].format(**{key: self.figure(value) for key, value in values.items()})

    def html(self, name: str, /, **values: object) -> Markup:
        """Return the named text as markup, for values that are links. All other values are escaped."""
        return escape(self.texts[name]).format(**{key: self.figure(value) for key, value in values.items()})

    def figure(self, value: object) -> object:
        """Format a number with thousands separators, or a date; return anything else unchanged."""
        match value:
            case bool() | None:
                return value
            case int() | Decimal():
                return f"{value:,}".replace("-", "−")
            case datetime():
                return value
            case date():
                return self.day(value)
        return value

    def money(self, amount: Decimal | str, currency: str | None) -> str:
        """Format an amount with its currency."""
        name = f"money_{currency}" if f"money_{currency}" in self.texts else "money"
        return self.texts[name].format(amount=self.amount(amount, currency), currency=currency or "")

    def amount(self, amount: Decimal | str, currency: str | None) -> str:
        """Format an amount with at least the decimals of its currency. It is never rounded."""
        number = Decimal(amount)
        decimals = max(MINOR_UNITS.get(currency or "", 0), len(f"{number:f}".partition(".")[2].rstrip("0")))
        return f"{number:,.{decimals}f}".replace("-", "−")

    def place(self, zone: str) -> str:
        """Return the city name of a time zone."""
        town = zone.rpartition("/")[2]
        return self.texts.get(f"zone_{town}", town.replace("_", " "))

    def day(self, day: date) -> str:
        """Format a date in the language's one format: 20 Nov 2026, or 2026/11/20."""
        month = self.texts["months"].split()[day.month - 1]
        return self.texts["day"].format(day=day.day, month=month, year=day.year)

    def cell(self, value: date | str) -> str:
        """Format a date, or one in ISO text; return any other text unchanged."""
        text = str(value)
        return self.with_days(text) if _DAY.fullmatch(text) else text

    def moment(self, at: datetime) -> str:
        """Format a date and time, which the caller has put in the market's time zone."""
        return f"{self.day(at.date())} {format_time(at)}"

    def with_days(self, sentence: str) -> str:
        """Reformat the dates in a sentence that was written for answers or the terminal. Quotations stay."""
        return _QUOTED_OR_DAY.sub(self._found_day, sentence)

    def _found_day(self, found: re.Match[str]) -> str:
        try:
            return self.day(date(int(found[1]), int(found[3]), int(found[4]))) if found[1] else found[0]
        except ValueError:  # such as 2026-02-30
            return found[0]


def _label_amounts(language: str) -> dict[str, str]:
    """Return the labels of a fund's amounts, under the codes by which uploads name their columns."""
    return {
        f"means_fund_{name}": one.japanese if language == "ja" else one.english.capitalize()
        for name, one in FUND_AMOUNTS.items()
    }


@cache
def get_translator(language: str) -> Translator:
    """Return the cached translator for a language."""
    return Translator(language)


@cache
def _environment() -> Environment:
    files = _TEMPLATES.glob("*.html")
    found = Environment(
        loader=DictLoader({file.name: file.read_text(encoding="utf-8") for file in files}),
        auto_reload=False,
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    found.filters["grouped"] = group_digits
    found.filters["in_language"] = in_language
    found.filters["link_trades"] = link_trades
    found.globals["clock"] = format_time
    found.globals["link"] = build_link
    return found


def load_templates() -> None:
    """Read all templates now, before an upgrade can replace the files.

    Each is compiled at its first use, because compiling all takes a second.
    """
    _environment()


def group_digits(text: str) -> str:
    """Add thousands separators to a numeric string; return any other text unchanged."""
    try:
        return f"{Decimal(text):,}"
    except ArithmeticError:
        return text


def format_time(at: datetime) -> str:
    """Format a time as HH:MM."""
    return at.strftime("%H:%M")


def in_language(words: Words, language: str) -> str:
    """Pick the English or the Japanese version of a text, with dates in the page's format."""
    return get_translator(language).with_days(words.ja if language == "ja" else words.en)


def build_link(label: int | str, address: str) -> Markup:
    """Return a link whose label is a count or a text."""
    return Markup('<a href="{}">{}</a>').format(address, f"{label:,}" if isinstance(label, int) else label)


def link_trades(text: str, cited: Iterable[tuple[str, str]]) -> Markup:
    """Escape a text, and link the references in it. cited: each reference with the id of its trade."""
    trades = {reference: trade for reference, trade in cited if reference}
    if not trades:
        return escape(text)
    names = "|".join(map(re.escape, sorted(trades, key=len, reverse=True)))
    parts = re.split(rf"(?<![\w-])({names})(?![\w-])", text, flags=re.ASCII)
    return Markup().join(
        build_link(part, f"/trades/{quote(trades[part], safe='')}") if at % 2 else part
        for at, part in enumerate(parts)
    )


def render_page(
    template: str,
    language: str,
    *,
    status: int = HTTPStatus.OK,
    headers: Mapping[str, str] | None = None,
    **values: Any,
) -> HttpResponse:
    """Render a template in a language as an HTTP response."""
    (other,) = (one for one in LANGUAGES if one != language)
    frame = {"say": get_translator(language), "language": language, "other": other, **_FRAME}
    text = _environment().get_template(template).render({**frame, **values})
    return HttpResponse(status, text.encode("utf-8", "replace"), HTML, headers or {})
