"""Marks answers as provisional or withdrawn, in every text and in their id."""

from canonical.answer import ID_CHARACTERS_MAX, Answer, Finality, FundAnswer
from canonical.answer_text import shortened_text
from canonical.problems import Problem

_PROBLEM_CHARACTERS_MAX = 512  # of Problem.text
_SUFFIX = {Finality.PROVISIONAL: "-p", Finality.WITHDRAWN: "-w"}
_WORDS = {
    Finality.PROVISIONAL: "provisional: the counterparty's node has not confirmed this yet; ",
    Finality.WITHDRAWN: "withdrawn: no longer valid; it was: ",
}
_WORDS_JA = {
    Finality.PROVISIONAL: "仮結果(相手方ノード未確認): ",
    Finality.WITHDRAWN: "撤回済(無効、内容は次のとおり): ",
}


def with_finality(answer: Answer, finality: Finality) -> Answer:
    """Return a copy of a final answer marked provisional or withdrawn, under its own id.

    A final answer is returned unchanged: it later serves as the confirmation. The others state their finality
    and status in every text, because a format may have to use its status code for the finality.
    """
    assert answer.finality is Finality.FINAL, f"{answer.id} has been made {answer.finality} before"
    if finality is Finality.FINAL:
        return answer
    name, words = answer.id + _SUFFIX[finality], _WORDS[finality]
    assert len(name) <= ID_CHARACTERS_MAX, f"{name} is too long"
    update = {
        "id": name,
        "finality": finality,
        "text": _marked(words, answer.status.value, answer.text),
        "text_ja": _marked_ja(_WORDS_JA[finality], answer.text_ja),
        "summary": _marked(words, answer.status.value, answer.summary) if answer.summary else "",
        "summary_ja": _marked_ja(_WORDS_JA[finality], answer.summary_ja),
        "funds": tuple(_marked_fund(fund, words, _WORDS_JA[finality]) for fund in answer.funds),
        "problems": tuple(_marked_problem(problem, words) for problem in answer.problems),
    }
    return answer.model_copy(update=update)


def _marked_fund(fund: FundAnswer, words: str, words_ja: str) -> FundAnswer:
    text = _marked(words, f"fund {fund.account.code} {fund.status}", fund.text)
    return fund.model_copy(update={"text": text, "text_ja": _marked_ja(words_ja, fund.text_ja)})


def _marked_ja(words: str, text: str) -> str:
    return shortened_text(words + text) if text else ""


def _marked_problem(problem: Problem, words: str) -> Problem:
    text = shortened_text(words + problem.text, _PROBLEM_CHARACTERS_MAX)
    return problem.model_copy(update={"text": text})


def _marked(words: str, status: str, text: str) -> str:
    return shortened_text(words + "; ".join(filter(None, (status, text))))
