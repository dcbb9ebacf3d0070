"""Work for an institution that an error has set aside at its service provider, as its staff read it."""

from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from typing import Final, NamedTuple

from canonical.amounts import plain
from node.inspection.said_at import said_at
from node.inspection.view import View
from node.overview.today import Acts, OpenCause, OpenRow, Words
from node.store.set_aside import WorkItem, WorkKind, list_dismissed, list_failed_for
from node.store.store import each
from node.trade_index.listing import trade_in_store


class _Delay(NamedTuple):
    """One kind of delay, in words."""

    key: str
    title: Words
    text: Words


_INSTRUCTION: Final = _Delay(
    "instruction",
    Words(en="A message to your custodian is undelivered", ja="カストディアンへの指図・取消が未送信です"),
    Words(
        en="Your service provider could not write it, and sends it once the error is fixed. "
        "Tell the provider before you instruct in another way, or it may settle twice.",
        ja="サービスプロバイダーで作成できませんでした。エラーの解消後に送信されます。"
        "二重決済を避けるため、別の方法で指図する場合は事前にサービスプロバイダーへ連絡してください。",
    ),
)
_ANSWER: Final = _Delay(
    "answer",
    Words(en="An answer or a copy is undelivered", ja="照合結果またはコピーが未送信です"),
    Words(
        en="Your service provider could not write it, and sends it once the error is fixed. "
        "Until then your system may show an earlier status.",
        ja="サービスプロバイダーで作成できませんでした。エラーの解消後に送信されます。"
        "それまで貴社システムの状態は更新されません。",
    ),
)
_MATCHING: Final = _Delay(
    "matching",
    Words(en="Matching with a counterparty is on hold", ja="相手方との照合が保留されています"),
    Words(
        en="Your service provider has met an internal error. Both sides' messages are kept, and are matched "
        "in order once it is fixed. Do not send them again.",
        ja="サービスプロバイダーで内部エラーが発生しました。双方の電文は保管されており、"
        "エラーの解消後に順番どおり照合されます。再送は不要です。",
    ),
)
_BY_HAND: Final = _Delay(
    "by-hand",
    Words(en="A trade that is instructed by hand has changed", ja="手作業で指図する約定が変更されました"),
    Words(
        en="Your service provider sends nothing for it. Tell your custodian of the change or cancellation.",
        ja="サービスプロバイダーからは送信されません。変更・取消をカストディアンに連絡してください。",
    ),
)
_DELAYS: Final = {
    WorkKind.INSTRUCTION: _INSTRUCTION,
    WorkKind.MATCHING: _MATCHING,
    **dict.fromkeys((WorkKind.ANSWER, WorkKind.REPLY, WorkKind.COPY, WorkKind.THIRD_PARTY), _ANSWER),
}
_PROVIDER: Final = Words(en="your service provider", ja="サービスプロバイダー")
_YOU: Final = Words(en="you", ja="貴社")
_ASK: Final = Words(en="Check what your custodian holds.", ja="カストディアンの指図状況を確認してください。")
_SHOWN_AFTER_SETTLEMENT: Final = timedelta(days=10)
_CHANGED: Final = """
    SELECT 1 FROM outcome WHERE trade = ? AND position > ? AND status IN ('MAGR', 'CANC', 'CANA')
    AND json_extract(outcome, '$.change') IS NULL AND NOT IFNULL(json_array_length(outcome, '$.requests'), 0)
"""


def list_delays(view: View, institution: str, day: date, rows_max: int) -> tuple[OpenCause, ...]:
    """List what is set aside for an institution as of `day`: one cause for each kind and counterparty."""
    groups: dict[tuple[str, str], list[WorkItem]] = {}
    for item, *_ in list_failed_for(view.connection, institution):
        if item.kind in _DELAYS:  # a message that is set aside stands among the rejected ones
            groups.setdefault((_DELAYS[item.kind].key, item.institution), []).append(item)
    found = [_cause(view, institution, _DELAYS[items[0].kind], items, rows_max) for items in groups.values()]
    if changed := list(_changed_by_hand(view, institution, day - _SHOWN_AFTER_SETTLEMENT)):
        cause = _cause(view, institution, _BY_HAND, changed, rows_max)
        found.append(cause.model_copy(update={"acts": Acts.YOU, "whose": _YOU, "step": _ASK}))
    return tuple(found)


def describe_delay(view: View, institution: str, trade: str, counterparty: str) -> Words | None:
    """Say what of one trade is undelivered or on hold; None if nothing is."""
    items = (one.item for one in list_failed_for(view.connection, institution))
    own = (item for item in items if trade == item.trade or counterparty in item.institution)
    delays = list(
        {_DELAYS[item.kind].key: _DELAYS[item.kind] for item in own if item.kind in _DELAYS}.values()
    )
    if any(item.trade == trade for item in _changed_by_hand(view, institution, date.min)):
        delays.append(_BY_HAND)
    if not delays:
        return None
    return Words(
        en=" ".join(f"{one.title.en}. {one.text.en}" for one in delays),
        ja="".join(f"{one.title.ja}。{one.text.ja}" for one in delays),
    )


def _changed_by_hand(view: View, institution: str, first_day: date) -> Iterator[WorkItem]:
    """Yield the dismissed instructions whose trades have changed since, and settle from `first_day` on."""
    for item in list_dismissed(view.connection, WorkKind.INSTRUCTION):
        if item.institution == institution and each(view.connection, _CHANGED, item.trade, item.position):
            trade = trade_in_store(view.connection, item.trade)
            if trade is not None and trade.settlement_date >= first_day:
                yield item


def _cause(
    view: View, institution: str, delay: _Delay, items: Sequence[WorkItem], rows_max: int
) -> OpenCause:
    other = next((lei for lei in items[0].institution.split() if lei != institution), institution)
    trades = list(dict.fromkeys(item.trade for item in items if item.trade))
    name = "" if other == institution else view.name_of(other)
    title = Words(en=f"{delay.title.en}: {name}", ja=f"{delay.title.ja}：{name}") if name else delay.title
    return OpenCause(
        key=f"delayed-{delay.key}-{other}",
        acts=Acts.THEY,
        whose=_PROVIDER,
        one_sided=False,
        counterparty=view.name_of(other),
        counterparty_lei=other,
        count=len(trades) or len(items),
        title=title,
        text=delay.text,
        step=None,
        amount=None,
        currency=None,
        rows=tuple(_rows(view, institution, trades[:rows_max])),
        more=max(0, len(trades) - rows_max),
    )


def _rows(view: View, institution: str, trades: Sequence[str]) -> Iterator[OpenRow]:
    for name in trades:
        if (trade := trade_in_store(view.connection, name)) is not None:
            own = trade.broker_references if trade.broker == institution else trade.investor_references
            yield OpenRow(
                trade=trade.id,
                security=trade.japan_code or trade.isin or "",
                side=trade.side,
                account=None,
                quantity=plain(trade.quantity) if trade.quantity is not None else None,
                field=None,
                yours=None,
                theirs=None,
                reference=next(iter(own), None),
                since=said_at(view.connection, trade.opened),
            )
