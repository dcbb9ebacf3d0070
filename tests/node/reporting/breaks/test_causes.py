"""A trade of each kind: why it is open, who must act, and what both sides read."""

from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from typing import Any

import pytest

from canonical.diagnosis.cause import Aspect, Cause, Choice, Convention, Diagnosis, View
from canonical.diagnosis.cause import Kind as CauseKind
from canonical.identifiers import FundAccount
from canonical.message import Kind, Role
from canonical.problems import Problem, Rule
from canonical.result import (
    Awaited,
    ChangeState,
    Difference,
    FundState,
    Partner,
    Source,
    Status,
    TradeStatus,
)
from canonical.trade import Side
from node.reporting.breaks.base.models import Acts, OpenCause, Words
from node.reporting.breaks.base.open_trade import (
    BreakViewer,
    MissingInput,
    OpenTrade,
    RejectionSummary,
    UnreleasedReason,
)
from node.reporting.breaks.open_trades.break_texts import field_name, for_screen, format_headline
from node.reporting.breaks.open_trades.causes import list_breaks
from node.reporting.breaks.open_trades.reasons import REFUSING

BROKER, MANAGER = "5493001KJTIIGC8Y1R12", "529900T8BM49AURSDO55"
NAMES = {BROKER: "Example Securities", MANAGER: "Example Asset Management"}
AT = datetime(2026, 11, 20, 6, 10, tzinfo=UTC)
READERS = {role: BreakViewer(role, NAMES) for role in Role}

TRADE = OpenTrade(
    id="0123456789abcdef",
    broker=BROKER,
    investor=MANAGER,
    side=Side.BUY,
    security="7203 Toyota Motor",
    trade_date=date(2026, 11, 20),
    settlement_date=date(2026, 11, 25),
    since=AT,
    status=TradeStatus.MISMATCHED,
    quantity="30000",
    price="2845.5",
    currency="JPY",
    references={Role.BROKER: ("B-1",), Role.INVESTOR: ("A-14",)},
)


def way(aspect: Aspect, value: str, *, agreed: bool = False) -> tuple[Convention, ...]:
    return (Convention(choices=(Choice(agreed=agreed, aspect=aspect, value=value),)),)


AS_AGREED = (Convention(),)
DOWN, AGREED_DOWN = way(Aspect.ROUNDING, "down"), way(Aspect.ROUNDING, "down", agreed=True)
HALF_UP = way(Aspect.ROUNDING, "half_up")


def differing(
    broker: str, investor: str, ways: tuple[Any, Any], field: str = "consumption_tax"
) -> dict[str, Any]:
    """A fund with one figure that differs, its net amount with it, and the diagnosis."""
    net = Difference(field="net", broker="28486300", investor="28486301")
    fund = FundState(
        account=FundAccount(code="F2"),
        status=Status.MISMATCHED,
        differences=(Difference(field=field, broker=broker, investor=investor), net),
        sources=(
            Source(author=Role.BROKER, kind=Kind.CONFIRMATION, reference="B-1", raw=""),
            Source(author=Role.INVESTOR, kind=Kind.INVESTOR_CALCULATION, reference="A-14", raw=""),
        ),
    )
    kind = CauseKind.EXPLAINED if all(ways) else CauseKind.UNEXPLAINED
    found = Cause(
        kind=kind,
        field=field,
        accounts=("F2",),
        currency="JPY",
        parts_at=Aspect.ROUNDING if all(ways) else None,
        broker=View(figure=broker, conventions=ways[0]),
        investor=View(figure=investor, conventions=ways[1]),
    )
    return {"funds": (fund,), "diagnosis": Diagnosis(causes=(found,), funds=2, funds_looked_at=2)}


def refusing(field: str, broker: str, investor: str, by: Awaited | None = None) -> dict[str, Any]:
    told = Difference(field=field, broker=broker, investor=investor, refused_by=by)
    return {
        "funds": (FundState(account=FundAccount(code="F2"), status=Status.MISMATCHED, differences=(told,)),)
    }


ALONE = {"status": TradeStatus.UNMATCHED}
PENDING = {"status": TradeStatus.PENDING}
CHANGING = {"status": TradeStatus.CHANGE_REQUESTED}
OVER = {
    "status": TradeStatus.DISQUALIFIED,
    "over": frozenset({Role.BROKER}),
    "block": (Difference(field="funds_quantity", broker="31000", investor="30000"),),
}
PARTNER = Partner(
    trade="fedcba9876543210",
    references=("B-7",),
    apart=(Difference(field="quantity", broker="3000", investor="30000"),),
)
PROBLEM = Problem(field="売買区分", rule=Rule.MALFORMED, text="not one of 買, 売")
REFUSAL = RejectionSummary("allocations.csv", AT, (PROBLEM,))

KINDS: list[tuple[str, dict[str, Any], str, str, str]] = [
    # what is known; who acts for the broker and for the manager; what the manager reads in both languages
    (
        "neither way is agreed",
        differing("2845", "2846", (DOWN, HALF_UP)),
        "both both",
        "Consumption tax: Example Securities truncates, you round half up.",
        "消費税: Example Securitiesは切り捨て、貴社は四捨五入",
    ),
    (
        "the manager departs from what is agreed",
        differing("2845", "2846", (AGREED_DOWN, HALF_UP)),
        "they you",
        "Consumption tax: you round half up, Example Securities truncates as the rules say.",
        "消費税: 貴社は四捨五入、Example Securitiesは切り捨て(合意どおり)",
    ),
    (
        "nothing explains the broker's figure",
        differing("2849", "2845", ((), AS_AGREED)),
        "you they",
        "Consumption tax: Example Securities' figure does not follow the agreed rules.",
        "消費税: Example Securitiesの金額が合意済みの規則による計算と不一致",
    ),
    (
        "nothing explains either",
        differing("2849", "2845", ((), ())),
        "both both",
        "Consumption tax: you have 2,845, Example Securities has 2,849.",
        "消費税: 貴社2,845円、Example Securities2,849円",
    ),
    (
        "the manager refuses the broker's figures",
        refusing("affirmation", "", "not our trade"),
        "you they",
        "You do not accept Example Securities' figures: “not our trade”.",
        "Example Securitiesの金額を貴社が承認していません(理由: not our trade)",
    ),
    (
        "the trust bank refuses what both agree on",
        refusing("affirmation", "", "wrong account", Awaited.TRUST_BANK),
        "both both",
        "The trust bank does not affirm what you and Example Securities state: “wrong account”.",
        "Example Securities: 信託銀行が金額を承認していません(理由: wrong account)",
    ),
    (
        "the manager has said nothing",
        {**ALONE, "senders": frozenset({Role.BROKER})},
        "they you",
        "Example Securities reports 1 trade for which you have sent nothing that matches.",
        "Example Securitiesから1件の通知あり、対応する貴社分がありません",
    ),
    (
        "the broker has said nothing",
        {**ALONE, "senders": frozenset({Role.INVESTOR})},
        "you they",
        "Example Securities has sent nothing that matches 1 trade of yours.",
        "Example Securitiesからの通知待ち(1件)",
    ),
    (
        "it would fit one of theirs but for one thing",
        {**ALONE, "senders": frozenset({Role.INVESTOR}), "partner": PARTNER},
        "both both",
        "Your trade and Example Securities' differ only in the quantity.",
        "Example Securitiesの約定と数量だけが不一致です",
    ),
    (
        "the manager has sent it twice",
        {**ALONE, "senders": frozenset({Role.INVESTOR}), "corrects": ("A-13",)},
        "you you",
        "You have probably sent 1 trade with Example Securities twice, each time as new.",
        "Example Securities: 同じ約定を新規で2回送信した可能性があります(1件)",
    ),
    (
        "it fits several of theirs",
        {**ALONE, "senders": frozenset({Role.INVESTOR}), "candidates": 2},
        "both both",
        "1 trade of yours could belong to several of Example Securities'.",
        "Example Securitiesの約定に照合先の候補が複数あります(1件)",
    ),
    (
        "the broker's funds are more than its block",
        OVER,
        "you they",
        "Example Securities' funds add up to more than the whole trade.",
        "Example Securitiesのファンド数量の合計が約定数量を超えています",
    ),
    (
        "funds of the manager are still to come",
        {**PENDING, "lacks": frozenset({MissingInput.SPLIT, MissingInput.FIGURES})},
        "they you",
        "You have not fully allocated 1 trade with Example Securities to funds.",
        "Example Securities: 貴社のファンド配分が不足しています(1件)",
    ),
    (
        "figures of the broker are still to come",
        {**PENDING, "lacks": frozenset({MissingInput.FIGURES})},
        "you they",
        "Example Securities has not confirmed all funds of 1 trade.",
        "Example Securitiesの売買報告待ち(1件)",
    ),
    (
        "the manager has not affirmed",
        {**PENDING, "lacks": frozenset({MissingInput.WORD})},
        "they you",
        "You have neither sent figures for 1 trade with Example Securities nor affirmed.",
        "Example Securities: 貴社の運用指図または承認が未送信です(1件)",
    ),
    (
        "the trust bank has not affirmed",
        {**PENDING, "awaits": Awaited.TRUST_BANK},
        "they they",
        "You and Example Securities agree on 1 trade. The trust bank has not affirmed yet.",
        "Example Securitiesと一致済、信託銀行の承認待ち(1件)",
    ),
    (
        "the broker asks to cancel what is agreed",
        {**CHANGING, "change": ChangeState(by=Role.BROKER, cancels=True)},
        "they you",
        "Example Securities asks you to cancel 1 trade.",
        "Example Securitiesから取消の同意依頼(1件)",
    ),
    (
        "the manager asks for a change of what is agreed",
        {**CHANGING, "change": ChangeState(by=Role.INVESTOR, cancels=False)},
        "you they",
        "You have asked Example Securities to amend 1 trade.",
        "Example Securitiesに訂正の同意を依頼中(1件)",
    ),
    (
        "the other side's node is away",
        {"held": UnreleasedReason.WAITS},
        "they they",
        "The result is on its way: Example Securities' service provider has yet to confirm it.",
        "Example Securities側サービスプロバイダーの結果確認待ち",
    ),
    (
        "the nodes disagree",
        {"held": UnreleasedReason.DISPUTED},
        "they they",
        "The nodes that serve you and Example Securities have different results."
        " Their operators are investigating.",
        "Example Securities側と貴社側のノードで照合結果が不一致、調査中",
    ),
]


def seen(known: dict[str, Any], role: Role) -> OpenCause:
    (cause,) = list_breaks([replace(TRADE, **known)], READERS[role])
    return cause


@pytest.mark.parametrize(("known", "acts", "en", "ja"), [k[1:] for k in KINDS], ids=[k[0] for k in KINDS])
def test_each_kind(known: dict[str, Any], acts: str, en: str, ja: str):
    sides = seen(known, Role.BROKER), seen(known, Role.INVESTOR)
    assert " ".join(side.acts for side in sides) == acts
    assert (sides[1].title.en, sides[1].title.ja) == (en, ja)
    for side in sides:
        assert (side.step is None) is (side.acts is Acts.THEY), "who must act is told how"


def test_screens_say_asset_manager_where_exports_say_investor():
    name = field_name("investor_agent")
    assert (name.en, for_screen(name).en) == ("investor agent", "asset manager's agent")


def test_each_refusal_field_has_a_japanese_name():
    assert [field_name(field).ja for field in REFUSING] == ["承認", "回答"]


def test_a_rejection_is_known_only_to_its_sender():
    """The counterparty's node has no record of the rejection, so it only shows that it waits."""
    alone = {**ALONE, "senders": frozenset({Role.BROKER})}
    sender, other = seen({**alone, "refusal": REFUSAL}, Role.INVESTOR), seen(alone, Role.BROKER)
    assert (sender.acts, sender.title.en) == (Acts.YOU, "Your message allocations.csv was rejected.")
    assert sender.text.en == "Field 売買区分: not one of 買, 売."
    assert (other.acts, other.title.en) == (
        Acts.THEY,
        "Example Asset Management has sent nothing that matches 1 trade of yours.",
    )


def test_one_habit_is_one_cause_with_its_money():
    known = differing("2845", "2846", (DOWN, HALF_UP))
    trades = [replace(TRADE, id=f"{n:016x}", since=AT + timedelta(minutes=n), **known) for n in range(9)]
    (cause,) = list_breaks(trades, READERS[Role.INVESTOR], rows_max=2)
    assert (cause.count, cause.amount, cause.currency) == (9, "9", "JPY")
    assert cause.text.en == "1 yen in each of 9 funds, 9 yen in all."
    assert cause.text.ja == "9ファンドで各1円、合計9円の差異"
    assert [(row.account, row.yours, row.theirs, row.reference) for row in cause.rows] == [
        ("F2", "2846", "2845", "A-14")
    ] * 2
    assert cause.more == 7
    assert cause.key == list_breaks(trades[:1], READERS[Role.INVESTOR])[0].key, (
        "it stays while trades come and go"
    )


def test_trades_without_figures_to_compare_are_shown_with_their_value():
    alone = {**ALONE, "senders": frozenset({Role.BROKER})}
    trades = [replace(TRADE, id=f"{n:016x}", **alone) for n in range(3)]
    (cause,) = list_breaks(trades, READERS[Role.INVESTOR])
    assert cause.text.en == (
        "Buy 30,000 of 7203 Toyota Motor at 2,845.5, and 2 more, worth 256,095,000 yen in all."
    )
    assert cause.text.ja == "7203 Toyota Motor 買 30,000 単価2,845.5 ほか2件、約定代金計256,095,000円"
    (mixed,) = list_breaks([*trades, replace(TRADE, currency="USD", **alone)], READERS[Role.INVESTOR])
    assert "worth" not in mixed.text.en


def test_the_step_has_the_figures_that_close_it():
    known = differing("2845", "2846", (AGREED_DOWN, HALF_UP))
    cause = seen(known, Role.INVESTOR)
    assert cause.step is not None
    assert (
        cause.step.en
        == "Send a correction of A-14 with consumption tax 2,845 and net amount 28,486,300 for fund F2."
    )
    assert cause.step.ja == "A-14(F2)の消費税を2,845円、受渡金額を28,486,300円に訂正してください。"
    reader = replace(READERS[Role.INVESTOR], corrects="訂正")
    (own,) = list_breaks([replace(TRADE, **known)], reader)
    assert own.step is not None
    assert own.step.en.startswith("Send 訂正 for A-14 with consumption tax 2,845")


@pytest.mark.parametrize(
    ("figures", "en", "ja"),
    [
        (
            (1241, 37, 12, 24),
            "37 of 1,241 trades are open. 12 need you, 24 minutes are left.",
            "1,241件のうち37件が照合未了です。12件は貴社の対応待ち、締切まで24分です。",
        ),
        (
            (30, 2, 0, None),
            "2 of 30 trades are open. None needs you.",
            "30件のうち2件が照合未了です。貴社の対応が必要なものはありません。",
        ),
        ((30, 0, 0, 24), "All 30 trades are agreed.", "30件すべて照合済です。"),
        ((0, 0, 0, None), "There are no trades yet.", "約定はまだありません。"),
    ],
)
def test_the_day_is_a_sentence(figures: tuple[int, int, int, int | None], en: str, ja: str):
    *counts, minutes = figures
    left = timedelta(minutes=minutes) if minutes is not None else None
    assert format_headline(*counts, left) == Words(en=en, ja=ja)


def test_each_trade_stands_once_and_what_needs_the_reader_first():
    mixed = [replace(TRADE, id=f"{n:016x}", **known) for n, (_, known, *_) in enumerate(KINDS * 2)]
    found = list_breaks(mixed, READERS[Role.INVESTOR])
    assert sum(cause.count for cause in found) == len(mixed)
    waits = [cause.acts is Acts.THEY for cause in found]
    assert waits == sorted(waits)
    assert found == list_breaks(reversed(mixed), READERS[Role.INVESTOR]), "their order does not matter"


def test_a_difference_that_keeps_two_trades_apart_is_counted_once():
    """Each side has a trade of its own, and the same difference stands at both."""
    halves = [
        replace(TRADE, **ALONE, id=f"{n}{role.value:_>15}", senders=frozenset({role}), partner=PARTNER)
        for n in range(2)
        for role in Role
    ]
    for reader in READERS.values():
        (one,) = list_breaks(halves[:2], reader)
        assert "27,000 apart" in one.text.en
        assert "差異27,000" in one.text.ja
        (two,) = list_breaks(halves, reader)
        assert (one.count, two.count, len(two.rows)) == (1, 2, 2)
        assert two.text.en == "27,000 in each of 2 pairs, 54,000 in all."
        assert two.text.ja == "2組で各27,000、合計54,000の差異"


def test_twice_the_quantity_blames_neither_side():
    cause = Cause(
        kind=CauseKind.EXPLAINED,
        field="quantity",
        block=True,
        currency="JPY",
        parts_at=Aspect.TIMES,
        broker=View(figure="400", conventions=way(Aspect.TIMES, "2")),
        investor=View(figure="200", conventions=way(Aspect.TIMES, "1", agreed=True)),
    )
    block = (Difference(field="quantity", broker="400", investor="200"),)
    trade = replace(TRADE, block=block, diagnosis=Diagnosis(causes=(cause,), funds=0, funds_looked_at=0))
    [found] = list_breaks([trade], READERS[Role.INVESTOR])
    assert found.acts is Acts.BOTH
    assert "you have 200, Example Securities has 400 (one is twice the other)" in found.title.en
