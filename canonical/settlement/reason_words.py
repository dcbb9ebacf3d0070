"""The reasons that custodians give as codes, in words: English and Japanese.

The codes are those of ISO 15022 and ISO 20022, which share them.
"""

from collections.abc import Mapping
from decimal import Decimal
from types import MappingProxyType

from canonical.settlement.markers import RELEASE_REJECTED, Marker

REASONS: Mapping[str, tuple[str, str]] = MappingProxyType(
    {
        "ADEA": ("the instruction came after the custodian's deadline", "カストディアンの締切後に届きました"),
        "LATE": ("the instruction came after the market's deadline", "市場の締切後に届きました"),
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
        "PLCE": (
            "the place of trade is missing, invalid or differs",
            "取引場所が未記入、無効または不一致です",
        ),
        "DEPT": (
            "the counterparty's instruction has another place of settlement",
            "相手方の指図と決済機関が違います",
        ),
        "ICAG": ("the agent is wrong", "決済代理人が違います"),
        "ICUS": ("the custodian is wrong", "カストディアンが違います"),
        "IEXE": ("the buyer or seller is wrong", "売買の相手方が違います"),
        "REFE": ("the reference is wrong, or was received before", "参照番号が違うか、受信済みです"),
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
        "DCAN": ("the instruction was already cancelled", "すでに取り消されています"),
        "DSET": ("it has settled already", "すでに決済されています"),
        "NRGN": ("the custodian cannot find the instruction", "カストディアンに該当する指図がありません"),
        "DPRG": ("it is being settled", "決済処理中です"),
        "CANI": ("it is cancelled at our request", "当方の依頼により取り消されました"),
        "CANS": ("the settlement system has cancelled it", "決済システムが取り消しました"),
        "CSUB": ("the custodian's agent has cancelled it", "カストディアンの代理人が取り消しました"),
        "CTHP": ("a third party has cancelled it", "第三者が取り消しました"),
        "CORP": ("it is cancelled for a corporate action", "コーポレートアクションにより取り消されました"),
        "CANZ": ("it is cancelled in order to settle in parts", "分割決済のため取り消されました"),
        "CANT": ("it is replaced for a corporate action", "コーポレートアクションにより差し替えられました"),
        "CXLR": ("its rejection has become final", "指図の拒否が確定しました"),
        "SCEX": ("the security is no longer eligible", "銘柄が取扱対象外になりました"),
        "BYIY": ("a buy-in has begun", "バイインが開始されました"),
        "CONF": ("the cancellation waits for the counterparty", "取消は相手方の確認待ちです"),
        "NSTP": ("the custodian processes it by hand", "カストディアンが手作業で処理しています"),
        "PODU": ("it may be a duplicate", "指図が重複している可能性があります"),
        "YCOL": ("collateral is missing on our side", "当方の担保が不足しています"),
        "BLOC": ("our account is blocked", "当方の口座が凍結されています"),
        "SBLO": ("our securities are blocked", "当方の証券が凍結されています"),
        "LALO": ("our securities are out on loan", "当方の証券が貸出中です"),
        "NOFX": ("our foreign exchange instruction is missing", "当方の為替の指図がありません"),
        "DOCY": ("documents are missing on our side", "当方の書類が不足しています"),
        "DOCC": ("documents are missing on the counterparty's side", "相手方の書類が不足しています"),
        "LINK": ("it waits for a linked instruction", "関連する指図を待っています"),
        "LAAW": ("it waits for securities from another trade", "別の取引による証券の受取を待っています"),
        "PART": ("it settles in parts", "分割して決済されます"),
        "CYCL": ("it waits for the next settlement cycle", "次の決済サイクルを待っています"),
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
            "the counterparty states your settlement details differently: one of you must correct them",
            "貴社の決済先について相手方の通知が異なります。相手方が訂正するか、貴社の登録を訂正してください",
        ),
        "broker_settlement_amount": (
            "the amount in the settlement currency is missing: the broker has to state it",
            "決済通貨建ての受渡金額が未指定です。ブローカーが指定してください",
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
        "cancelled_quantity": ("quantity in its cancellation", "取消数量"),
        "quantity_type": ("type of quantity", "数量の種類"),
        "price": ("price", "単価"),
        "trade_date": ("trade date", "約定日"),
        "settlement_date": ("settlement date", "受渡日"),
        "amount": ("amount", "金額"),
        "cash_direction": ("direction of cash", "入出金区分"),
        "account": ("safekeeping account", "保管口座"),
        "cash_account": ("cash account", "資金口座"),
        "place": ("place of settlement", "決済場所"),
        "agent": ("agent of the counterparty", "相手方の決済代理人"),
    }
)
"""The fields in which a confirmation is compared with its instruction."""
_CONFIRMED_VALUES: Mapping[tuple[str, str], tuple[str, str]] = MappingProxyType(
    {
        ("direction", "receive"): ("receive", "受け"),
        ("direction", "deliver"): ("deliver", "渡し"),
        ("payment", "free"): ("free of payment", "無償決済"),
        ("payment", "against payment"): ("against payment", "DVP決済"),
        ("quantity_type", "units"): ("units", "株数・口数"),
        ("quantity_type", "face_amount"): ("face amount", "額面"),
        ("cash_direction", "debit"): ("debit", "出金"),
        ("cash_direction", "credit"): ("credit", "入金"),
    }
)


def discrepancy_in_words(field: str, confirmed: str, instructed: str) -> tuple[str, str]:
    """Describe a difference between a confirmation and its instruction, in English and Japanese."""
    english, japanese = CONFIRMED_FIELDS.get(field, (field, field))
    values, values_ja = values_in_words(field, confirmed, instructed)
    return (
        f"the custodian confirms another {english}: {values}",
        f"決済通知の{japanese}が指図と違います: {values_ja}",
    )


def tolerated_in_words(settled: Decimal, by: Decimal, currency: str) -> tuple[str, str]:
    """Describe a settled amount that differs from the instructed one within tolerance, in both languages."""
    paid, gap = f"{settled:,f} {currency}", f"{abs(by):,f} {currency}"
    more, more_ja = ("more", "多い") if by > 0 else ("less", "少ない")
    return (
        f"settled for {paid}, {gap} {more} than instructed, which is within tolerance",
        f"{paid}で決済済み(指図より{gap}{more_ja}金額、許容範囲内)",
    )


def values_in_words(field: str, confirmed: str, instructed: str) -> tuple[str, str]:
    """State the confirmed and the instructed value of a field, in English and Japanese."""
    (one, one_ja), (other, other_ja) = (value_in_words(field, value) for value in (confirmed, instructed))
    english, japanese = f"{one}, instructed {other}", f"通知は{one_ja}、指図は{other_ja}"
    if is_padded_account(field, confirmed, instructed):
        return f"{english} (they differ only in leading zeros)", f"{japanese}(違いは先頭のゼロのみ)"
    return english, japanese


def value_in_words(field: str, value: str) -> tuple[str, str]:
    """Return the value of a compared field in English and Japanese."""
    return _CONFIRMED_VALUES.get((field, value), (value, value))


def is_padded_account(field: str, confirmed: str, instructed: str) -> bool:
    """Return whether two accounts differ only in leading zeros. They may still be two accounts."""
    return field in ("account", "cash_account") and confirmed.lstrip("0") == instructed.lstrip("0")


def cancellation_nak_in_words(nak: str) -> tuple[str, str]:
    """Describe the network's refusal of a cancellation, in English and Japanese."""
    return f"SWIFT has rejected the cancellation ({nak})", f"SWIFTが取消依頼を拒否しました({nak})"


def in_words(code: str, text: str) -> tuple[str, str]:
    """Describe a reason code in English and Japanese; an unknown one by the custodian's own text."""
    if code == Marker.NAK:
        return f"SWIFT has rejected the message ({text})", f"SWIFTが電文を拒否しました({text})"
    if code == Marker.ABORTED:
        return (
            f"SWIFT has given up delivering the message ({text})",
            f"SWIFTが電文の配信を中止しました({text})",
        )
    if (code, text) == (RELEASE_REJECTED.code, RELEASE_REJECTED.text):
        return f"{text}, so our instruction is still on hold", "保留解除が拒否され、当方の指図は保留中です"
    if code == Marker.PRECONFIRMED:
        return text, f"事前確認であり、決済は完了していません({text.rpartition(' ')[2].strip('()')})"
    unknown = (text, text) if text or not code else (f"reason code {code}", f"理由コード: {code}")
    return REASONS.get(code, unknown)
