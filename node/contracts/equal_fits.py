"""What to do where a trade fits several of the other side's equally well, so that none is chosen.

As a rule one side has corrected itself by a new message before the other has spoken, and both of its messages
are about the same order. Then no common reference is missing: one of them is to be cancelled.
"""

from collections.abc import Iterable

from canonical.answer import Answer
from canonical.answer_text import SEPARATOR, shortened_text
from canonical.contracts.facade import Half, half_key, links_of
from canonical.contracts.state import Working
from canonical.identifiers import LinkKind
from canonical.result import Result

_ORDERS = (LinkKind.CLIENT_ORDER.value, LinkKind.BROKER_ORDER.value)
_ELSE = "else give a common reference"
_ELSE_JA = "別々の約定であれば共通の参照番号を付けてください"


def with_equal_fits(working: Working, result: Result, answer: Answer) -> Answer:
    """The answer with whose messages fit equally well in the place of their trades' ids, where that helps."""
    told = f"fits equally well: {', '.join(result.candidates)}{SEPARATOR}give a common reference"
    half = working.get(half_key(result.trade), Half)
    if half is None or told not in answer.text:
        return answer
    theirs = _halves(working, result.candidates)
    ours = _halves(working, dict.fromkeys(name for each in theirs for name in each.candidates))
    if len(ours) > 1 and _is_of_one_order(ours):
        words = f"your {_names(ours)} fit it equally well: if one corrects another, cancel the wrong one"
        words_ja = f"貴社の{_names(ours)}がいずれも該当します。訂正であれば誤った方を取り消してください。"
    elif len(theirs) > 1 and _is_of_one_order(theirs):
        words = f"the other side's {_names(theirs)} fit equally well: it has to cancel the one that is wrong"
        words_ja = f"相手方の{_names(theirs)}がいずれも該当します。誤りの取消しを相手方に依頼してください。"
    else:
        return answer
    said = {
        name: shortened_text(getattr(answer, name).replace(told, f"{words}{SEPARATOR}{_ELSE}"))
        for name in ("text", "summary")
    }
    said_ja = {
        f"{name}_ja": shortened_text(
            (getattr(answer, f"{name}_ja") or getattr(answer, name)).replace(told, words_ja + _ELSE_JA)
        )
        for name in ("text", "summary")
    }
    return answer.model_copy(update=said | said_ja)


def _halves(working: Working, names: Iterable[str]) -> list[Half]:
    found = (working.get(half_key(name), Half) for name in names)
    return [half for half in found if half is not None]


def _is_of_one_order(halves: list[Half]) -> bool:
    orders = [{link for link in links_of(half) if link.partition("/")[0] in _ORDERS} for half in halves]
    return bool(set.intersection(*orders))


def _names(halves: list[Half]) -> str:
    references = (statement.source.reference for half in halves for statement in half.statements)
    return ", ".join(dict.fromkeys(references))
