"""Restrict a trust bank to affirming, or not, the trades that its institution and the broker agree on.

A trust bank is a third-party client with [reads]. It responds in its format as an asset manager would; its
settings tell the two apart, so nobody else can act for it.

Trust banks number their messages independently, so on the ledger each reference gets a suffix for its owner,
which the trust bank never sees.
"""

import hashlib
import re
import sqlite3
from collections.abc import Iterator, Sequence

from canonical.answer import Answer
from canonical.message import (
    Affirmation,
    Confirmation,
    Kind,
    Message,
    TrustBankAffirmation,
    whole_reference,
)
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import get_access_rights
from node.pipeline.history.by_reference import find_submissions

_MARK = re.compile(r"~[0-9a-f]{6}$")
_REFERENCE_CHARACTERS_MAX = 64
_ITS_OWN = "only a trust bank's connection can send this: affirm with kind affirmation"
_AFFIRMS = "a trust bank can only affirm or reject the broker's figures"
_OF_OTHERS = "no message with this reference covers only your funds: use the reference in your copy"


def apply_sender_role(
    client: Client, messages: Sequence[Message]
) -> tuple[tuple[Message, ...], tuple[Problem, ...]]:
    """Convert a trust bank's affirmations to their own kind, and reject messages outside a role."""
    if not client.settings.drop_copy:
        foreign = any(isinstance(message, TrustBankAffirmation) for message in messages)
        return tuple(messages), ((_problem(Rule.NOT_ALLOWED, _ITS_OWN),) if foreign else ())
    if not all(isinstance(message, Affirmation) for message in messages):
        return (), (_problem(Rule.NOT_ALLOWED, _AFFIRMS),)
    return tuple(_with_mark(client, message) for message in messages), ()


def check_funds_held(
    connection: sqlite3.Connection, client: Client, submission: Submission
) -> Problem | None:
    """Return a problem if a trust bank affirms funds that it does not hold, otherwise None.

    The problem does not reveal whether a message about others' funds exists.
    """
    copy_scope = get_access_rights(client).copy_scope
    if copy_scope is None or not copy_scope.funds:
        return None
    for message in submission.messages:
        if isinstance(message, TrustBankAffirmation) and message.parts is None:  # the node sets parts itself
            meant = set(_accounts_meant(connection, message))
            if not meant or meant - copy_scope.funds:
                return Problem(field="answers", value=message.answers, rule=Rule.NOT_ALLOWED, text=_OF_OTHERS)
    return None


def _accounts_meant(connection: sqlite3.Connection, message: Affirmation) -> Iterator[str]:
    """Yield the account codes that an affirmation covers; none if its confirmation is unknown."""
    for name, part in ((message.answers, None), whole_reference(message.answers)):
        for messages in find_submissions(connection, name, message.broker.lei or "", message):
            for original in messages:
                if isinstance(original, Confirmation) and original.reference == name:
                    funds = original.funds if part is None else original.funds[part - 1 : part]
                    named = (fund.account for fund in funds)
                    yield from (one.code for one in named if message.account in (None, one))
                    return


def with_own_references(answer: Answer) -> Answer:
    """Return an answer with the ledger's suffix removed from trust banks' references."""
    if all(source.kind is not Kind.TRUST_BANK_AFFIRMATION for source in answer.to):
        return answer
    to = tuple(s.model_copy(update={"reference": strip_owner_suffix(s.reference)}) for s in answer.to)
    return answer.model_copy(update={"to": to})


def strip_owner_suffix(reference: str) -> str:
    """Return a trust bank's own reference, given the suffixed one on the ledger."""
    return _MARK.sub("", reference)


def _problem(rule: Rule, text: str) -> Problem:
    return Problem(field="message", rule=rule, text=text)


def _with_mark(client: Client, message: Message) -> Message:
    fields = {
        name: getattr(message, name) for name in type(message).model_fields if name not in ("kind", "parts")
    }
    mark = f"~{hashlib.sha256(client.name.encode()).hexdigest()[:6]}"
    for name in ("reference", "replaces"):
        reference = fields[name]
        if reference is not None and len(reference) + len(mark) <= _REFERENCE_CHARACTERS_MAX:
            fields[name] = reference + mark  # a longer one is practically unique
    return TrustBankAffirmation(**fields)
