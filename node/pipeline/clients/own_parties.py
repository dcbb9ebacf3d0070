"""Check that a client sends messages only for its own firm, and for one relationship at a time."""

from collections.abc import Iterator, Sequence

from canonical.identifiers import Party
from canonical.message import Message
from canonical.problems import Problem, Rule
from node.consortium.network.network_file import Institution


def check_own_parties(messages: Sequence[Message], own: Institution) -> Iterator[Problem]:
    """Yield problems for messages sent for another institution, or spanning several relationships."""
    for message in messages:
        party: Party = getattr(message, own.role.value)
        if party.lei != own.lei:
            field, text = (
                own.role.value,
                "this is not your own firm: you can send messages only for yourself",
            )
            yield Problem(field=field, value=party.lei or "", rule=Rule.NOT_ALLOWED, text=text, path=field)
        if (message.broker.lei, message.investor.lei) != (messages[0].broker.lei, messages[0].investor.lei):
            text = "messages that are sent together must be about one relationship: send this one separately"
            yield Problem(field="message", rule=Rule.NOT_ALLOWED, text=text)
