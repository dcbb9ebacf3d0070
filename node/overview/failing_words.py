"""Why agreed trades would not settle, in English and in Japanese: what is wrong, and what the reader does."""

from datetime import date
from typing import NamedTuple

from canonical.market import DETAILS
from canonical.rules import SETTLEMENT_FIELDS
from canonical.settlement.quantity_type import DOUBTS, KindDoubt
from node.overview import japanese
from node.overview.today import Acts, Words

_ENGLISH = {
    "settlement_place": "place of settlement",
    "standing_instruction": "number of the standing instruction",
    "agent": "agent",
    "participant": "participant number",
    "account": "safekeeping account",
    "account_name": "account holder",
    "cash_agent": "bank for the money",
    "cash_account": "cash account",
    "venue": "market",
    "transaction_type": "type of transaction",
}
_JAPANESE = {
    "settlement_place": "決済場所",
    "standing_instruction": "標準決済指図(SSI)の番号",
    "agent": "決済代理人",
    "participant": "参加者コード",
    "account": "保管口座",
    "account_name": "口座名義",
    "cash_agent": "資金決済銀行",
    "cash_account": "資金口座",
    "venue": "市場",
    "transaction_type": "取引の種類",
}
assert all(name in _ENGLISH or name.partition("_")[2] in _ENGLISH for name in (*SETTLEMENT_FIELDS, *DETAILS))


class Said(NamedTuple):
    """title: what is wrong. step: what the reader does; None where it can only wait."""

    title: Words
    step: Words | None


def unlike(field: str, acts: Acts, name: str, yours: str, theirs: str) -> Said:
    """Of a detail that the sides state otherwise. Who has it wrong in its records acts; of none, both."""
    en, ja = detail_names(field)
    if acts is Acts.YOU:
        return Said(
            Words(
                en=f"{_whose(name)} {en}: you have {yours}, {name} says {theirs}.",
                ja=f"{name}の{ja}: 貴社の登録は{yours}、{name}の通知は{theirs}です。",
            ),
            Words(
                en=f"Correct your record of it, or tell {name} if theirs is wrong.",
                ja=f"貴社の登録を訂正してください。{name}側の誤りなら{name}に連絡してください。",
            ),
        )
    if acts is Acts.THEY:
        return Said(
            Words(
                en=f"Your {en}: {name} has {theirs}, you say {yours}. If yours is wrong, correct it.",
                ja=f"貴社の{ja}: {name}の登録は{theirs}、貴社は{yours}です。貴社の誤りなら訂正してください。",
            ),
            None,
        )
    return Said(
        Words(
            en=f"The {en}: you have {yours}, {name} has {theirs}.",
            ja=f"{ja}: 貴社は{yours}、{name}は{theirs}です。",
        ),
        Words(
            en=f"Agree on one with {name}: whoever is wrong corrects it.",
            ja=f"{name}と確認し、誤りのある側が訂正してください。",
        ),
    )


def disputed(field: str, name: str, yours: str, theirs: str) -> Said:
    """Describe an instruction that is held because the counterparty states an own detail differently."""
    en, ja = detail_names(field)
    return Said(
        Words(
            en=f"Your {en}: {name} has {theirs}, you say {yours}. Your custodian was not instructed.",
            ja=f"貴社の{ja}: {name}の登録は{theirs}、貴社は{yours}です。指図を保留しています。",
        ),
        Words(
            en=f"Have {name} correct it. If yours is wrong, correct your message or standing details.",
            ja=f"{name}に電文の訂正を依頼してください。貴社の誤りなら電文か決済先の登録を訂正してください。",
        ),
    )


def unstated(field: str, acts: Acts, name: str) -> Said:
    """Of a detail that the trade's market asks for, and neither side has stated."""
    en, ja = detail_names(field)
    if acts is Acts.BOTH:
        title = Words(
            en=f"The {en} is missing: this market asks for it.", ja=f"この市場で必要な{ja}が未通知です。"
        )
        step = Words(
            en=f"State it in your message, or have {name} state it.",
            ja=f"電文で通知するか、{name}に通知を依頼してください。",
        )
        return Said(title, step)
    whose = ("Your", "貴社") if acts is Acts.YOU else (_whose(name), name)
    title = Words(
        en=f"{whose[0]} {en} is missing: this market asks for it.",
        ja=f"この市場で必要な{whose[1]}の{ja}が未通知です。",
    )
    step = Words(
        en="State it in your message, and add it to your standing details for the next ones.",
        ja="電文で通知し、次回以降のため決済先に登録してください。",
    )
    return Said(title, step if acts is Acts.YOU else None)


def reported(acts: Acts, name: str, why: tuple[str, str]) -> Said:
    """Of an instruction with which something is wrong, as the reader's custodian says."""
    en, ja = (f": {text}" if text else "" for text in why)
    title = Words(
        en=f"Your custodian cannot settle it yet{en}.", ja=f"カストディアンから未決済の連絡があります{ja}。"
    )
    step = Words(
        en="Put it right with your custodian." if acts is Acts.YOU else f"Compare it with {name}.",
        ja="カストディアンと対応してください。" if acts is Acts.YOU else f"{name}と内容を確認してください。",
    )
    return Said(title, None if acts is Acts.THEY else step)


def missing(field: str, acts: Acts, name: str) -> Said:
    """Of a detail without which the reader's custodian is not instructed."""
    en, ja = detail_names(field)
    if acts is Acts.THEY:
        return Said(
            Words(
                en=f"{_whose(name)} {en} is missing, so your custodian was not instructed.",
                ja=f"{name}の{ja}が未通知のため、カストディアンへの指図を保留しています。",
            ),
            None,
        )
    if acts is Acts.YOU:
        return Said(
            Words(
                en=f"Your {en} is missing, so your custodian was not instructed.",
                ja=f"貴社の{ja}が未指定のため、カストディアンへの指図を保留しています。",
            ),
            Words(
                en="State it in your message or your standing details.",
                ja="電文か決済先の登録で指定してください。",
            ),
        )
    return Said(
        Words(
            en=f"The {en} is missing, so your custodian was not instructed.",
            ja=f"{ja}が未指定のため、カストディアンへの指図を保留しています。",
        ),
        Words(
            en=f"State it in your message or your standing details, or have {name} state it.",
            ja=f"電文か決済先の登録で指定するか、{name}に指定を依頼してください。",
        ),
    )


def kind_in_doubt(doubt: KindDoubt) -> Said:
    """Describe an instruction that is held because the kind of security is in doubt."""
    (reason, reason_ja), (step, step_ja) = DOUBTS[doubt]
    return Said(
        Words(
            en=f"Your custodian was not instructed: {reason}.",
            ja=f"カストディアンへの指図を保留しています。{reason_ja}。",
        ),
        Words(en=f"{step[0].upper()}{step[1:]}.", ja=f"{step_ja}。"),
    )


def refused(why: tuple[str, str]) -> Said:
    """Of an instruction that the reader's custodian does not carry out."""
    en, ja = (f": {text}" if text else "" for text in why)
    return Said(
        Words(
            en=f"Your custodian rejects the instruction{en}.", ja=f"カストディアンが指図を却下しました{ja}。"
        ),
        Words(
            en="Have your custodian repair it, or correct the trade: then it is cancelled and replaced.",
            ja="カストディアンに修正を依頼するか、約定を訂正してください。訂正すると指図を取り消して再送します。",
        ),
    )


def kept(*, is_agreed: bool) -> Said:
    """Of an instruction that its custodian does not take back. is_agreed: else the trade is cancelled."""
    title = Words(
        en="Your custodian does not take an earlier instruction back.",
        ja="カストディアンが以前の指図を取り消していません。",
    )
    if not is_agreed:
        title = Words(
            en="The trade is cancelled, and your custodian does not take its instruction back.",
            ja="取消済の約定ですが、カストディアンが指図を取り消していません。",
        )
    return Said(title, Words(en="Speak with your custodian.", ja="カストディアンに連絡してください。"))


def settled_before(name: str, *, is_agreed: bool) -> Said:
    """Of an instruction of which all or a part has settled, and which is not what is agreed now."""
    title = Words(
        en="Your custodian has settled all or a part of it by an earlier instruction.",
        ja="カストディアンが以前の指図の全部または一部を決済済です。",
    )
    if not is_agreed:
        title = Words(
            en="The trade is cancelled, and your custodian has settled all or a part of it.",
            ja="取消済の約定ですが、カストディアンが全部または一部を決済済です。",
        )
    step = Words(
        en=f"Put the rest right with your custodian and {name}: no new instruction leaves by itself.",
        ja=f"残りはカストディアンと{name}に連絡して処理してください。新しい指図は自動では送信されません。",
    )
    return Said(title, step)


def settles_twice() -> Said:
    """Describe an instruction whose predecessor is live, or has settled, after all."""
    return Said(
        Words(
            en="A replaced instruction is live or has settled, and your custodian has another one, too.",
            ja="差替前の指図が有効または決済済で、カストディアンは同じ約定の新しい指図も受けています。",
        ),
        Words(
            en="Speak with your custodian at once: it could settle twice.",
            ja="二重決済の恐れがあります。直ちにカストディアンに連絡してください。",
        ),
    )


def unknown(about: str, custodian: str) -> Said:
    """Of an answer of the reader's custodian that belongs to nothing."""
    return Said(
        Words(
            en=f"{custodian} answers about {about}, which is no instruction of yours.",
            ja=f"{custodian}から、貴社の指図にない番号{about}についての回答がありました。",
        ),
        Words(
            en="Ask what is meant: the answer is kept.",
            ja="内容を照会してください。回答は保存されています。",
        ),
    )


def settles(first: date, count: int, day: date) -> Words:
    """By when it has to be corrected. day: of the look."""
    which = "It" if count == 1 else "The first of them"
    if first < day:
        ja = f"受渡日は{first}でした。" if count == 1 else f"最も早い受渡日は{first}でした。"
        return Words(en=f"{which} should have settled on {first}.", ja=japanese.with_days(ja))
    ja = f"受渡日は{first}です。" if count == 1 else f"最も早い受渡日は{first}です。"
    return Words(en=f"{which} settles on {first}.", ja=japanese.with_days(ja))


def detail_names(field: str) -> tuple[str, str]:
    """Return the English and the Japanese name of a settlement detail."""
    name = field if field in _ENGLISH else field.partition("_")[2]
    return _ENGLISH[name], _JAPANESE[name]


def _whose(name: str) -> str:
    return f"{name}'" if name.endswith("s") else f"{name}'s"
