"""Exceptions of a fund's instruction, in English and Japanese: what is wrong, and who acts."""

from collections.abc import Iterator
from typing import NamedTuple

from canonical.message import Role
from canonical.settlement.lifecycle import State
from canonical.settlement.reason_words import (
    CONFIRMED_FIELDS,
    cancellation_nak_in_words,
    is_padded_account,
    values_in_words,
)
from canonical.settlement.reconciliation import Discrepancy
from canonical.settlement.would_fail import knows_best
from node.overview.failing_words import Said, detail_names
from node.overview.today import Acts, Words
from node.settlement.holds import HoldReason
from node.settlement.shown import Settling


class SettlementException(NamedTuple):
    """One exception. field: the settlement detail that is at fault."""

    field: str | None
    acts: Acts
    said: Said


def list_exceptions(fund: Settling, reader: Role, counterparty: str) -> Iterator[SettlementException]:
    """Yield a fund's differing confirmations, contradicting answers, the network's refusals and its hold."""
    yield from map(_differing, fund.discrepancies)
    if fund.state is State.REVERSED:
        yield SettlementException(None, Acts.YOU, _REVERSED)
    if fund.state is State.REFUSED_BY_NETWORK:
        yield SettlementException(None, Acts.YOU, _refused_by_network(*fund.why[0]))
    if fund.cancellation_nak is not None:
        yield SettlementException(None, Acts.YOU, _cancellation_undelivered(fund.cancellation_nak))
    if fund.is_reinstated:
        yield SettlementException(None, Acts.YOU, _REINSTATED)
    if fund.hold is None:
        return
    if fund.hold.reason is HoldReason.NO_CUSTODIAN:
        yield SettlementException(None, Acts.YOU, _NO_CUSTODIAN)
    elif fund.hold.reason is HoldReason.UNWRITABLE and fund.hold.details:
        yield from (_unwritable(field, reader, counterparty) for field in fund.hold.details)
    elif fund.hold.reason is HoldReason.UNWRITABLE:
        yield SettlementException(None, Acts.YOU, _UNWRITTEN)


_ASK_PROVIDER = Words(
    en="Ask your service provider, also before you instruct in another way.",
    ja="サービスプロバイダーに連絡してください。別の方法で指図する場合も事前に連絡してください。",
)
_NO_CUSTODIAN = Said(
    Words(
        en="Your custodian was not instructed: your service provider has no custodian for the fund.",
        ja="サービスプロバイダーにこのファンドのカストディアンの設定がなく、指図を保留しています。",
    ),
    _ASK_PROVIDER,
)
_UNWRITTEN = Said(
    Words(
        en="Your custodian was not instructed: your service provider could not write the instruction.",
        ja="サービスプロバイダーで指図を作成できず、カストディアンへの指図を保留しています。",
    ),
    _ASK_PROVIDER,
)
_REVERSED = Said(
    Words(
        en="Your custodian has reversed its confirmation: the trade has not settled.",
        ja="カストディアンが決済通知を取り消しました。この約定は未決済です。",
    ),
    Words(en="Ask your custodian when it will settle.", ja="決済予定をカストディアンに確認してください。"),
)
_REINSTATED = Said(
    Words(
        en="Your custodian has reported the instruction as cancelled, and then as live.",
        ja="カストディアンから指図の取消通知があり、その後に有効であるとの通知がありました。",
    ),
    Words(
        en="Ask your custodian which is right. It counts as live until the custodian says otherwise.",
        ja="どちらが正しいかカストディアンに確認してください。別の通知があるまで有効として扱います。",
    ),
)
_REVERSE_IT = Words(
    en="Have your custodian reverse the confirmation and correct it. Until then it does not count.",
    ja="カストディアンに決済通知の取消と訂正を依頼してください。それまで決済済とは扱いません。",
)
_RESPELL_IT = Words(
    en=f"{_REVERSE_IT.en} If it is the same account, write it as your custodian does in your messages and"
    " standing details from now on.",
    ja=f"{_REVERSE_IT.ja}同じ口座であれば、今後は電文と決済先の登録をカストディアンの表記に合わせてください。",
)


def _differing(one: Discrepancy) -> SettlementException:
    english, japanese = CONFIRMED_FIELDS.get(one.field, (one.field, one.field))
    values, values_ja = values_in_words(*one)
    title = Words(
        en=f"Your custodian confirms another {english}: {values}.",
        ja=f"決済通知の{japanese}が指図と違います: {values_ja}です。",
    )
    step = _RESPELL_IT if is_padded_account(*one) else _REVERSE_IT
    return SettlementException(None, Acts.YOU, Said(title, step))


def _cancellation_undelivered(nak: str) -> Said:
    english, japanese = cancellation_nak_in_words(nak)
    return Said(
        Words(
            en=f"Your custodian still has the earlier instruction: {english}.",
            ja=f"カストディアンに以前の指図が残っています: {japanese}。",
        ),
        Words(
            en="Have your service provider send the cancellation again, or cancel by telephone and tell it.",
            ja="サービスプロバイダーに取消の再送を依頼するか、電話で取り消してその旨を連絡してください。",
        ),
    )


def _refused_by_network(english: str, japanese: str) -> Said:
    return Said(
        Words(
            en=f"Your custodian does not have the instruction: {english}.",
            ja=f"指図がカストディアンに届いていません: {japanese}。",
        ),
        Words(
            en="Have your service provider send it again, or correct the trade: then a new one leaves.",
            ja="サービスプロバイダーに再送を依頼するか、約定を訂正してください。訂正すると新しい指図が送信されます。",
        ),
    )


def _unwritable(field: str, reader: Role, name: str) -> SettlementException:
    """Describe a settlement detail that the custodian's format cannot hold. Its owner corrects it."""
    english, japanese = detail_names(field)
    owner = knows_best(field)
    acts = Acts.BOTH if owner is None else Acts.YOU if owner is reader else Acts.THEY
    whose, whose_ja = {
        Acts.YOU: (f"Your {english}", f"貴社の{japanese}"),
        Acts.THEY: (f"The {english} of {name}", f"{name}の{japanese}"),
        Acts.BOTH: (f"The {english}", japanese),
    }[acts]
    title = Words(
        en=f"{whose} does not fit your custodian's format, so your custodian was not instructed.",
        ja=f"{whose_ja}がカストディアンの電文形式に合わないため、指図を保留しています。",
    )
    step = Words(
        en="Correct it in the trade: then the instruction leaves.",
        ja="約定を訂正してください。訂正すると指図が送信されます。",
    )
    return SettlementException(field, acts, Said(title, None if acts is Acts.THEY else step))
