"""Adds advice to the answer about an unmatched trade that probably results from an input error."""

from canonical.answer import Answer, AnswerStatus
from canonical.answer_text import AWAITING_COUNTERPARTY, SEPARATOR, shortened_text
from canonical.difference_japanese import difference_in_japanese
from canonical.difference_words import difference_text
from canonical.identifiers import Reference
from canonical.result import Partner


def with_partner(answer: Answer, partner: Partner) -> Answer:
    """Add the probable counterpart trade, and the one thing in which it differs, to an answer.

    In an allegement, the advice names the recipient's own messages instead of the counterparty's.
    """
    is_own, names = answer.status is AnswerStatus.ALLEGED, ", ".join(partner.references)
    whose, whose_ja = ("your", "貴社") if is_own else ("the counterparty's", "相手方")
    apart = difference_text(partner.apart)
    apart_ja = "、".join(difference_in_japanese(each, None) for each in partner.apart)
    words = f"{whose} {names} matches except for {apart}: if they are one trade, correct the wrong value"
    words_ja = f"{whose_ja}の{names}は次の点を除き一致({apart_ja})。同一の約定であれば訂正してください"
    return with_advice(answer, words, words_ja).model_copy(update={"partner": partner})


def with_corrected(answer: Answer, references: tuple[Reference, ...]) -> Answer:
    """Add the advice to cancel earlier open messages that this new message probably corrects."""
    names = ", ".join(references)
    words = f"your {names} about the same trade is still open: if this corrects it, cancel {names}"
    words_ja = f"同じ取引の{names}が未照合です。その訂正であれば{names}を取り消してください"
    return with_advice(answer, words, words_ja)


def with_advice(answer: Answer, words: str, words_ja: str) -> Answer:
    """Add advice, in English and Japanese, to an answer's text and summary."""
    update = {
        "text": _add_advice(answer.text, words),
        "text_ja": _add_advice(answer.text_ja or answer.text, words_ja),
    }
    if answer.summary or not answer.text:  # without a summary, formats tell the whole text
        update["summary"] = _add_advice(answer.summary, words)
        update["summary_ja"] = _add_advice(answer.summary_ja or answer.summary, words_ja)
    return answer.model_copy(update=update)


def _add_advice(text: str, words: str) -> str:
    """Put the advice in place of AWAITING_COUNTERPARTY, or else append it to the text."""
    if AWAITING_COUNTERPARTY in text:
        return shortened_text(text.replace(AWAITING_COUNTERPARTY, words, 1))
    return shortened_text(SEPARATOR.join(filter(None, (text, words))))
