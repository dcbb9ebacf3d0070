"""The reasons that custodians give as codes, in words: English and Japanese.

The codes are those of ISO 15022 and ISO 20022, which share them.
"""

from collections.abc import Mapping
from types import MappingProxyType

from canonical.settlement.markers import Marker

REASONS: Mapping[str, tuple[str, str]] = MappingProxyType(
    {
        "ADEA": ("it came after the custodian's deadline", "カストディアンの締切後に届きました"),
        "LATE": ("it came after the market's deadline", "市場の締切後に届きました"),
        "SAFE": ("the custodian does not know the securities account", "証券口座が確認できません"),
        "DSEC": ("the counterparty's instruction has another security", "相手方の指図と銘柄が違います"),
        "DQUA": ("the counterparty's instruction has another quantity", "相手方の指図と数量が違います"),
        "DMON": ("the counterparty's instruction has another amount", "相手方の指図と金額が違います"),
        "DDAT": (
            "the counterparty has another settlement date",
            "相手方の指図と受渡日が違います",
        ),
        "DTRD": ("the counterparty's instruction has another trade date", "相手方の指図と約定日が違います"),
        "DDEA": ("the counterparty's instruction has another price", "相手方の指図と単価が違います"),
        "NCRR": ("the counterparty's instruction has another currency", "相手方の指図と通貨が違います"),
        "PLCE": ("the counterparty's instruction has another place of trade", "相手方の指図と市場が違います"),
        "DEPT": (
            "the counterparty's instruction has another place of settlement",
            "相手方の指図と決済機関が違います",
        ),
        "ICAG": ("the agent is wrong", "決済代理人が違います"),
        "ICUS": ("the custodian is wrong", "カストディアンが違います"),
        "IEXE": ("the buyer or seller is wrong", "売買の相手方が違います"),
        "REFE": ("the reference is wrong", "参照番号が違います"),
        "CMIS": ("the counterparty has not instructed yet", "相手方の指図がまだありません"),
        "NMAS": ("matching has not begun yet", "照合がまだ始まっていません"),
        "CPCA": ("the counterparty has cancelled its instruction", "相手方が指図を取り消しました"),
        "DELN": ("both sides deliver, or both receive", "双方が渡し、または双方が受けの指図です"),
        "FRAP": ("one side settles free of payment", "片方が無償決済の指図です"),
        "DTRA": ("the counterparty does not know the trade", "相手方がこの約定を確認できません"),
        "LACK": ("securities are missing on our side", "当方の証券が不足しています"),
        "MONY": ("cash is missing on our side", "当方の資金が不足しています"),
        "PREA": ("our instruction is on hold", "当方の指図が保留中です"),
        "CLAC": ("securities are missing on the counterparty's side", "相手方の証券が不足しています"),
        "CMON": ("cash is missing on the counterparty's side", "相手方の資金が不足しています"),
        "PRCY": ("the counterparty's instruction is on hold", "相手方の指図が保留中です"),
        "BOTH": ("both instructions are on hold", "双方の指図が保留中です"),
        "FUTU": ("it waits for the settlement date", "受渡日を待っています"),
        "CLAT": ("the counterparty instructed too late", "相手方の指図が遅れました"),
        "DCAN": ("it was cancelled before", "すでに取り消されています"),
        "DSET": ("it has settled already", "すでに決済されています"),
        "NRGN": ("the custodian does not find the instruction", "カストディアンに該当する指図がありません"),
        "DPRG": ("it is being settled", "決済処理中です"),
    }
)
LACKING: Mapping[str, tuple[str, str]] = MappingProxyType(
    {
        "settlement_place": (
            "the place of settlement is missing: either side can state it",
            "決済場所が未指定です。どちらかが指定してください",
        ),
        "broker_agent": (
            "the broker's agent is missing: the broker has to state it",
            "ブローカーの決済代理人が未指定です。ブローカーが指定してください",
        ),
        "investor_agent": (
            "the asset manager's agent is missing: the asset manager has to state it",
            "運用会社の決済代理人が未指定です。運用会社が指定してください",
        ),
        "undisputed_details": (
            "the counterparty states your settlement details differently: it corrects them, or you do yours",
            "貴社の決済先について相手方の通知が異なります。相手方が訂正するか、貴社の登録を訂正してください",
        ),
        "broker_account": (
            "the broker's own account is missing: the broker has to state it",
            "ブローカーの保管口座が未指定です。ブローカーが指定してください",
        ),
    }
)
"""Why an instruction was not sent, by the detail that it lacks."""
CONFIRMED_FIELDS: Mapping[str, tuple[str, str]] = MappingProxyType(
    {
        "security": ("security", "銘柄"),
        "direction": ("direction", "受渡区分"),
        "payment": ("kind of payment", "決済方法"),
        "quantity": ("quantity", "数量"),
        "quantity_type": ("type of quantity", "数量の種類"),
        "price": ("price", "単価"),
        "trade_date": ("trade date", "約定日"),
        "settlement_date": ("settlement date", "受渡日"),
        "amount": ("amount", "金額"),
        "cash_direction": ("direction of cash", "入出金区分"),
        "account": ("safekeeping account", "保管口座"),
        "cash_account": ("cash account", "資金口座"),
    }
)
"""The fields in which a confirmation is compared with its instruction."""


def discrepancy_in_words(field: str, confirmed: str, instructed: str) -> tuple[str, str]:
    """Describe a difference between a confirmation and its instruction, in English and Japanese."""
    english, japanese = CONFIRMED_FIELDS.get(field, (field, field))
    return (
        f"the custodian confirms another {english}: {confirmed}, instructed {instructed}",
        f"決済通知の{japanese}が指図と違います: 通知は{confirmed}、指図は{instructed}",
    )


def in_words(code: str, text: str) -> tuple[str, str]:
    """A reason in English and Japanese; the custodian's own text where the code is not known."""
    if code == Marker.NAK:
        return f"SWIFT has refused the message ({text})", f"SWIFTが電文を拒否しました({text})"
    if code == Marker.PRECONFIRMED:
        return text, f"事前確認であり、決済は完了していません({text.rpartition(' ')[2].strip('()')})"
    return REASONS.get(code, (text or code, text or code))
