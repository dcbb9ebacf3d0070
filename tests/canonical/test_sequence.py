"""docs/integrators/sequence.md says which kinds there are, who may say them, and what they answer."""

import re
from pathlib import Path

from scenes.trading.trades import BROKER, INVESTOR, KINDS, Replica, message, submission

from canonical.answer import AnswerStatus, Finality, answers
from canonical.message import CLASSES, Message, Role
from canonical.result import Status, TradeStatus

PAGE = (Path(__file__).parents[2] / "docs" / "integrators" / "sequence.md").read_text(encoding="utf-8")


def rows(heading: str) -> list[list[str]]:
    """The cells of the table under a heading, but for its head."""
    section = PAGE.split(f"## {heading}\n")[1].split("\n## ")[0]
    lines = [line for line in section.splitlines() if line.startswith("|")][2:]
    return [[cell.strip() for cell in line.strip("|").split("|")] for line in lines]


def codes(text: str) -> list[str]:
    return re.findall(r"`([^`]+)`", text)


def test_kinds_and_authors():
    """The table has each kind once, in the order of the code, with the author that the contract accepts."""
    told = [
        (code, row[2].replace("asset manager", "investor")) for row in rows("Steps") for code in codes(row[1])
    ]
    authors = [(kind.value, c.author.value if c.author else "either") for kind, c in CLASSES.items()]
    assert told == authors


def test_answering_kinds_name_the_message_that_they_answer():
    """A kind that answers another names it in the field `answers` or `cancels`."""
    answering = {code for row in rows("Steps") if row[4] != "–" for code in codes(row[1])}
    fields = {"answers", "cancels"}
    assert answering == {k.value for k, c in CLASSES.items() if fields & set(c.model_fields)}


def test_steps_are_numbered():
    """The classes name the step that the table gives them."""
    for number, kinds, *_ in rows("Steps"):
        for code in codes(kinds):
            text = next(c.__doc__ for kind, c in CLASSES.items() if kind.value == code) or ""
            assert text.startswith(f"Step {number}:")


def test_statuses():
    assert [code for row in rows("Statuses of a trade") for code in codes(row[0])] == [
        s.value for s in TradeStatus
    ]
    parts = [code for row in rows("Statuses of block and fund") for code in codes(row[0])]
    assert parts == [status.value for status in Status]
    assert [code for row in rows("Answers that a client receives") for code in codes(row[0])] == [
        s.value for s in AnswerStatus
    ]
    assert [code for row in rows("Final, provisional, withdrawn") for code in codes(row[0])] == [
        f.value for f in Finality
    ]


def test_the_example():
    """The contract answers the messages of the example as its table shows."""
    senders = {"broker": BROKER, "asset manager": INVESTOR}
    side_of = {"broker": Role.BROKER, "asset manager": Role.INVESTOR}
    replica, decided, pictured = Replica(), [], []
    for party, action, cell in rows("One trade"):
        text = cell.replace("`", "")
        if action == "sends":
            outcomes = replica.apply(submission(senders[party], *messages(text)))
            decided += [
                (side, each.status.value) for one in outcomes for side in Role for each in answers(one, side)
            ]
        elif text in set(AnswerStatus):
            pictured.append((side_of[party], text))
    assert pictured == decided
    assert len(pictured) > 4


def messages(text: str) -> list[Message]:
    """Build a row's messages: "investor_calculation A2, replaces A1", "confirmation B1, one tax wrong"."""
    names = {kind.value: name for name, kind in KINDS.items()}
    reference, *earlier = re.findall(r"\b[A-Z][0-9]\b", text)
    tax = " tax=1" if "tax wrong" in text else ""
    words = {"funds": ["F1 20000", f"F2 10000{tax}"], **({"replaces": earlier[0]} if earlier else {})}
    return [
        message({names[kind]: reference, **words})
        for kind in re.findall(r"\b[a-z]+_[a-z]+\b|confirmation", text)
    ]
