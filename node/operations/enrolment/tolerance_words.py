"""The headings and words of a firm's table of tolerances, in English, Japanese, German and French."""

import re
from enum import Enum, auto
from typing import Final

from adapters.formats.delimited.column_names import normalize_name, without_accents
from canonical.currencies import MINOR_UNITS
from canonical.message import Role
from canonical.rules.tolerance import Holder
from node.core.rules.rule_cures import ROUNDED_FIELDS

FIELD_ADVICE: Final = (
    'price, gross, commission, consumption tax, fees, accrued interest, net or "all amounts"'
)


class Column(Enum):
    """The content of a column."""

    FIELD = auto()
    CURRENCY = auto()
    LIMIT = auto()
    LIMIT_IN_CURRENCY = auto()  # the heading is the currency
    LIMIT_OF_FIELD = auto()  # the heading is the field
    HOLDER = auto()
    NOTE = auto()
    OTHER = auto()


_TOLERANCE: Final = (
    r"toleran(?:ces?|z(?:en)?)|許容(?:誤差|差額|差|範囲|額|値)?|(?:max(?:imum)?|allowed)diff(?:erence)?"
)
_PER_FUND: Final = r"(?:per|each|ofeach)(?:fund|allocation|account)"
_FILLER: Final = re.compile(rf"{_TOLERANCE}|{_PER_FUND}")
_HEADINGS: Final = {
    Column.FIELD: r"(?:match(?:ing|ed)?|compared|data)?"
    r"(?:field|item|element|attribute|component|figure|charge)(?:name|type)?|amounttype|what|(?:照合|対象)?項目|feld|champ",
    Column.CURRENCY: r"(?:trade|settlement|iso)?(?:currency|ccy|curr?)(?:code)?"
    r"|通貨(?:コード)?|wa?e?hrung|devise",
    Column.LIMIT: r"(?:abs(?:olute)?|max(?:imum)?|usual|allowed|accepted)?(?:amount|limit|value"
    r"|difference|diff|deviation|variance|threshold|max|maximum|upto"
    r"|金額|上限|betrag|montant|ecart)?(?:abs|absolute)?",
    Column.HOLDER: r"(?:whose|which|who).*|.*(?:settles|prevails|prevailing(?:side|party|figure)?|wins|holds)"
    r"|settle[sd]?(?:at|on|with|using)(?:whose)?(?:figures?|amounts?)?|(?:figure|amount)used|use|採用.*|優先.*"
    r"|massgebend|massgeblich",
    Column.NOTE: r"notes?|comments?|remarks?|description|備考|bemerkung(?:en)?|commentaires?",
}
_FEE_KINDS: Final = (
    r"(?:swiss|uk|hk)?stamp(?:duty|tax)?|(?:sec|exchange|trading|regulatory|clearing)fees?|(?:ptm|sfc|afrc)?lev(?:y|ies)"
    r"|(?:financial)?transactiontax|ftt|印紙税|stempel(?:steuer|abgabe)?|droitdetimbre"
)
_FIELDS: Final = {
    (
        "price",
    ): r"(?:average|avg|deal|trade|unit|execution)?(?:price|px)s?|(?:約定|平均)?単価|kurs|preis|prix|cours",
    ("gross",): r"gross(?:trade)?(?:amount|amt|value|consideration)?|principal(?:amount)?|約定(?:金額|代金)"
    r"|brutto(?:betrag)?|kurswert|(?:montant)?brut",
    ("commission",): r"(?:broker)?comm(?:ission)?s?(?:amount)?|brokerage|(?:委託)?手数料|courtage|kommission",
    ("consumption_tax",): r"consumptiontax|vat|gst|消費税|mwst|tva",
    (
        "fees",
    ): rf"(?:other|misc|market|total)?fees?|othercharges?|諸費用|その他費用|gebu?e?hren|frais|{_FEE_KINDS}",
    ("accrued",): r"accrued(?:interest)?|経過利[子息]|stu?e?ckzinsen|marchzins(?:en)?|couponcouru",
    ("net",): r"net(?:settlement|cash)?(?:amount|amt|money|consideration|proceeds)?|settlementamount"
    r"|(?:受渡|決済|精算)(?:金額|代金)|netto(?:betrag)?|montantnet",
    ("consumption_tax", "fees"): r"tax(?:es)?|fees(?:and)?tax(?:es)?|tax(?:es)?(?:and)?fees|steuern?|税金",
    ("commission", "consumption_tax", "fees"): r"(?:all|each|any|every)?charges?|commissions?(?:and)?fees",
    ROUNDED_FIELDS: r"(?:all|each|any|every)(?:other)?amounts?|amounts|全金額|すべての金額|allebetra?e?ge",
    # These are always compared exactly.
    (): r"quantit(?:y|ies)|qty|(?:trade|settlement)?dates?|side|security|isin|数量|約定日|受渡日|menge",
}
_BROKER: Final = r"(?:executing)?broker|sellside|dealer|証券会社|ブローカー|courtier"
_INVESTOR: Final = r"(?:asset|investment|fund)?manager|investor|buyside|運用会社"
_OWN: Final = r"ours?|own|ourown|us|we|当社|弊社|自社|unsere?"
_OTHER: Final = r"theirs?|them|counterparty|相手方?|先方|gegenpartei"


def names_tolerance(text: str) -> bool:
    """Return whether a name or title speaks of tolerances."""
    return bool(re.search(_TOLERANCE, _fold(text)))


def classify_heading(heading: str) -> Column:
    """Decide what a column holds."""
    if heading.upper() in MINOR_UNITS:
        return Column.LIMIT_IN_CURRENCY
    if not _fold(heading) or "%" in heading:
        return Column.OTHER
    words = _FILLER.sub("", _fold(heading))
    found = (column for column, names in _HEADINGS.items() if re.fullmatch(names, words))
    return next(found, Column.OTHER if find_fields(heading) is None else Column.LIMIT_OF_FIELD)


def find_fields(name: str) -> tuple[str, ...] | None:
    """Return the fields that a name stands for: none if it has no tolerance, and None if it is unknown."""
    words = _FILLER.sub("", _fold(name))
    return next((fields for fields, names in _FIELDS.items() if re.fullmatch(names, words)), None)


def is_fee_kind(name: str) -> bool:
    """Return whether a name stands for one kind of fee or duty."""
    return bool(re.fullmatch(_FEE_KINDS, _FILLER.sub("", _fold(name))))


def find_holder(text: str, role: Role) -> Holder | None:
    """Return the firm that a cell names. role: of the firm that has written it."""
    own, other = (Holder.BROKER, Holder.INVESTOR)[:: 1 if role is Role.BROKER else -1]
    holders = {_BROKER: Holder.BROKER, _INVESTOR: Holder.INVESTOR, _OWN: own, _OTHER: other}
    if role is Role.BROKER:  # an asset manager's clients are its funds' owners
        holders["client|customer"] = other
    ending = "s?(?:figures?|amounts?)?(?:settles?|prevails?)?"
    return next(
        (one for names, one in holders.items() if re.fullmatch(f"(?:the)?(?:{names}){ending}", _fold(text))),
        None,
    )


def is_exact(text: str) -> bool:
    """Return whether a limit's cell says that the figures must be equal."""
    return bool(
        re.fullmatch(r"exact(?:match)?|exct|equal|must(?:match|agree|beequal)|zero|完全一致", _fold(text))
    )


def is_any_currency(text: str) -> bool:
    """Return whether a currency's cell stands for all currencies."""
    return text == "*" or bool(
        re.fullmatch(r"(?:all|any)(?:other)?(?:currenc(?:y|ies))?|全通貨", _fold(text))
    )


def is_plain_scope(text: str) -> bool:
    """Return whether a cell of an unknown column only says what holds for every limit."""
    return bool(re.fullmatch(rf"{_PER_FUND}|fund|allocation|abs(?:olute)?|amount|all|any", _fold(text)))


def _fold(text: str) -> str:
    return normalize_name(without_accents(text))
