"""Rules of engagement as a page in Markdown, written for the client's FIX team."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from operator import attrgetter

from node.onboarding.fix_tools.engagement import MessageRule, RulesOfEngagement, TagRule

_CODES_SHOWN_MAX = 20


def render_engagement(rules: RulesOfEngagement, dictionaries: Sequence[str]) -> str:
    """Render rules of engagement as Markdown. dictionaries: the data dictionary files to mention."""
    parts = [*_head(rules, dictionaries), *_session(rules), *_parties(rules), *_overview(rules)]
    parts.append("## What you send\n")
    parts.append(_LEGEND)
    for message in rules.sent:
        parts += _sent(message)
    parts.append("## What you receive\n")
    for message in rules.received:
        parts += _received(message)
    parts += _conversation(rules)
    return "\n".join(parts)


_LEGEND = """\
Each message has variants. The column "needed" says in which of them we need the tag. "FIX" marks a tag that
the standard requires but we do not. We ignore tags that are not in these tables. An arrow marks tags of
a group.
"""


def _head(rules: RulesOfEngagement, dictionaries: Sequence[str]) -> Iterator[str]:
    yield f"# FIX rules of engagement: {rules.institution} and {rules.provider}\n"
    yield f"These are the settings of client `{rules.client}`, and what its mappings read and write.\n"
    if dictionaries:
        names = " and ".join(f"`{name}`" for name in dictionaries)
        yield f"For a QuickFIX engine, {names} has the same as a data dictionary.\n"


def _session(rules: RulesOfEngagement) -> Iterator[str]:
    yield "## The session\n"
    yield _table(("", ""), ((fact.what, fact.text) for fact in rules.session))


def _parties(rules: RulesOfEngagement) -> Iterator[str]:
    yield "## Parties\n"
    rows = ((one.name, one.role, one.lei, one.bic, ", ".join(one.codes)) for one in rules.parties)
    yield _table(("", "role", "LEI", "BIC", "codes"), rows)


def _overview(rules: RulesOfEngagement) -> Iterator[str]:
    yield "## Messages\n"
    rows = [("you send", f"{m.type} {m.name}", "; ".join(m.variants)) for m in rules.sent]
    rows += [("you receive", f"{m.type} {m.name}", m.purpose) for m in rules.received]
    yield _table(("", "message", "purpose"), rows)


def _sent(message: MessageRule) -> Iterator[str]:
    yield f"### {message.type} {message.name}\n"
    yield "\n".join(f"{number}. {says}" for number, says in enumerate(message.variants, 1)) + "\n"
    count = len(message.variants)
    rows = ((*_named(tag), _needed(tag, count), _codes(tag)) for tag in message.tags)
    yield _table(("tag", "name", "type", "needed", "codes"), rows)


def _received(message: MessageRule) -> Iterator[str]:
    yield f"### {message.type} {message.name}: {message.purpose}\n"
    rows = ((*_named(tag), "yes" if tag.standard else "", _codes(tag)) for tag in message.tags)
    yield _table(("tag", "name", "type", "always", "codes"), rows)


def _conversation(rules: RulesOfEngagement) -> Iterator[str]:
    yield "## A sample conversation\n"
    yield "`|` stands for the separator, hexadecimal 01. The figures are made up.\n"
    for number, scene in enumerate(rules.conversation, 1):
        yield f"### {number}. {scene.title}\n"
        for by, messages in groupby(scene.messages, attrgetter("by")):
            raw = "\n\n".join(message.raw for message in messages)
            yield f"You {'send' if by == 'client' else 'receive'}\n\n```text\n{raw}\n```\n"


def _named(tag: TagRule) -> tuple[str, str, str]:
    *groups, number = tag.place.split("/")
    return "→ " * len(groups) + number, tag.name, tag.type.lower()


def _needed(tag: TagRule, variants: int) -> str:
    if tag.needed_in:
        return "all" if len(tag.needed_in) == variants else ", ".join(map(str, tag.needed_in))
    return "FIX" if tag.standard else ""


def _codes(tag: TagRule) -> str:
    shown = [f"`{code}` {meaning}".strip() for code, meaning in tag.codes.items()]
    return ", ".join(shown[:_CODES_SHOWN_MAX]) + (" …" if len(shown) > _CODES_SHOWN_MAX else "")


def _table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    cells = ([cell.replace("|", "\\|") for cell in line] for line in (heads, ["---"] * len(heads), *rows))
    return "".join(f"| {' | '.join(line)} |\n" for line in cells)
