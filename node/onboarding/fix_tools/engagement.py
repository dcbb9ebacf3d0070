"""Build the rules of engagement that a client's FIX team needs to set up its engine.

They derive from the client's file, its mappings and the network's master data. Required tags are found by
parsing messages without them.
"""

from collections.abc import Iterable, Iterator, Mapping

from adapters.clock import current_time
from adapters.formats.fix.check import USER_DEFINED_FIRST
from adapters.formats.fix.dictionary import DictionaryLevel, FixDictionary
from adapters.formats.fix.settings import FixSettings
from adapters.mapping.rules.rules import MappingFile
from canonical.message import Kind
from node.consortium.network.network_file import Network
from node.core.base.output_model import OutputModel
from node.onboarding.fix_tools.clients import FixClient
from node.onboarding.fix_tools.conversation import simulate_conversation
from node.onboarding.fix_tools.examples import FixExampleBuilder
from node.onboarding.fix_tools.required_tags import find_required_tags
from node.onboarding.fix_tools.sample_trade import SampleTrade, list_sample_submissions
from node.onboarding.fix_tools.session_facts import SessionFact, list_session_facts
from node.onboarding.fix_tools.tag_usage import TagUsage, Vocabulary, find_tags_read, find_tags_written
from node.pipeline.clients.client import Client


class TagRule(OutputModel):
    """The specification of one tag in the rules of engagement.

    place: its path, "78/79". needed_in: the variants that require it, numbered from 1. standard: the FIX
    standard always requires it. codes: the recognized codes, with their meanings.
    """

    place: str
    name: str
    type: str
    needed_in: tuple[int, ...]
    standard: bool
    codes: dict[str, str]


class MessageRule(OutputModel):
    """The specification of one message type. variants: its uses by the client. purpose: if outbound."""

    type: str
    name: str
    purpose: str
    variants: tuple[str, ...]
    tags: tuple[TagRule, ...]


class TranscriptMessage(OutputModel):
    """One message of the sample conversation. by: "client" or "node". raw: with "|" as separator."""

    by: str
    raw: str


class TranscriptScene(OutputModel):
    """One titled step of the sample conversation, as printed in the rules of engagement."""

    title: str
    messages: tuple[TranscriptMessage, ...]


class PartyIdentifiers(OutputModel):
    """An institution with all codes that may identify it in PartyID (448)."""

    name: str
    role: str
    lei: str
    bic: str
    codes: tuple[str, ...]


class RulesOfEngagement(OutputModel):
    """A FIX client's rules of engagement. parties: its institution and its counterparties."""

    client: str
    institution: str
    provider: str
    version: str
    session: tuple[SessionFact, ...]
    parties: tuple[PartyIdentifiers, ...]
    sent: tuple[MessageRule, ...]
    received: tuple[MessageRule, ...]
    conversation: tuple[TranscriptScene, ...]


def build_engagement(
    speaking: FixClient, client: Client, network: Network, provider: str
) -> RulesOfEngagement:
    """Build the rules of engagement for one client. provider: the service provider's name."""
    deal = SampleTrade(network, client.institution, current_time().astimezone().date())
    header = speaking.header(1, "20261120-06:30:00.000", by_client=True)
    sampler = FixExampleBuilder(client, speaking.codec, deal, header)
    found = _Rules(client, speaking.codec.dictionary, sampler, deal)
    scenes = simulate_conversation(speaking, client, network, deal, sampler)
    return RulesOfEngagement(
        client=client.name,
        institution=client.institution.name,
        provider=provider,
        version=speaking.codec.begin_string,
        session=tuple(list_session_facts(speaking)),
        parties=tuple(_parties(network, client.institution.lei)),
        sent=tuple(found.sent()),
        received=tuple(found.received()),
        conversation=tuple(
            TranscriptScene(
                title=scene.title,
                messages=tuple(
                    TranscriptMessage(by="client" if one.by_client else "node", raw=speaking.shown(one.raw))
                    for one in scene.spoken
                ),
            )
            for scene in scenes
        ),
    )


def _parties(network: Network, own: str) -> Iterator[PartyIdentifiers]:
    pairs = [(r.broker, r.investor) for r in network.relationships if own in (r.broker, r.investor)]
    for lei in dict.fromkeys([own, *(lei for pair in pairs for lei in pair)]):
        one = network.by_lei[lei]
        codes = tuple(f"{code.code} ({code.issuer})" for code in one.codes)
        yield PartyIdentifiers(name=one.name, role=one.role.value, lei=lei, bic=one.bic or "", codes=codes)


class _Rules:
    """Builder of each message's rules of engagement."""

    def __init__(
        self, client: Client, dictionary: FixDictionary, sampler: FixExampleBuilder, deal: SampleTrade
    ) -> None:
        self._client = client
        self._dictionary = dictionary
        self._sampler = sampler
        self._deal = deal

    def sent(self) -> Iterator[MessageRule]:
        """Yield the specifications of the messages that the client may send."""
        for native, mapping in self._client.reads.items():
            made = (self._sampler.example(native, saying) for saying in list_sample_submissions(self._deal))
            examples = [example for example in made if example is not None]
            needed = [find_required_tags(self._sampler, example) for example in examples]
            vocabulary = find_tags_read(mapping)
            for place in frozenset().union(*needed):
                vocabulary.setdefault(place, TagUsage())
            yield MessageRule(
                type=native,
                name=self._dictionary.message_names.get(native, ""),
                purpose="",
                variants=tuple(example.says for example in examples),
                tags=tuple(self._tags(native, vocabulary, needed)),
            )

    def received(self) -> Iterator[MessageRule]:
        """Yield the specifications of the messages that the node may send, with their purposes."""
        for name, purposes in self._purposes().items():
            mapping = self._client.mapping(name)
            yield MessageRule(
                type=mapping.message,
                name=self._dictionary.message_names.get(mapping.message, ""),
                purpose="; ".join(purposes),
                variants=(),
                tags=tuple(self._tags(mapping.message, self._find_sent_tags(mapping), ())),
            )

    def _find_sent_tags(self, mapping: MappingFile) -> Vocabulary:
        """Return a mapping's tags and codes, without the extensions that the client does not get."""
        assert isinstance(self._client.format, FixSettings), "only FIX clients have rules of engagement"
        unwanted, found = self._client.format.find_unwanted(mapping.message), find_tags_written(mapping)
        for place, usage in list(found.items()):
            tags = place.split("/")
            if not unwanted.tags.isdisjoint(tags):
                del found[place]
            for later, plain in unwanted.codes.get(tags[-1], {}).items():
                if later in usage.codes:
                    usage.codes.setdefault(plain, usage.codes.pop(later))
        return found

    def _purposes(self) -> dict[str, list[str]]:
        """Describe the purposes of each outbound mapping, by mapping name."""
        answered: dict[str, list[str]] = {}
        for native, mapping in self._client.reads.items():
            for name in dict.fromkeys((*mapping.answer, *mapping.refusal)):
                answered.setdefault(name, []).append(native)
        found = {name: [f"answers {', '.join(natives)}"] for name, natives in answered.items()}
        for name in found:
            if "calculation" in self._client.mapping(name).where:
                found[name] = [f"{found[name][0]}: the amounts calculated under the agreed rules"]
        for kind, name in self._client.settings.copies.items():
            found.setdefault(name, []).append(f"tells you {_COPIED.get(kind, kind.value.replace('_', ' '))}")
        found.setdefault(self._client.format.last_refusal, []).append(
            "rejects a message for which there is no specific answer"
        )
        return found

    def _tags(
        self, native: str, vocabulary: Vocabulary, needed: Iterable[frozenset[str]]
    ) -> Iterator[TagRule]:
        """Yield a message's tags in standard order, without header tags."""
        found = list(needed)
        known = {place: (tag, level) for place, tag, level in self._places(self._dictionary.message(native))}
        strangers = [place for place in vocabulary if place not in known and _is_own(place)]
        for place in (*(place for place in known if place in vocabulary), *strangers):
            tag, level = known.get(place, (place.rpartition("/")[2], None))
            if tag in self._dictionary.header.members:
                continue
            member = level.members[tag] if level else None
            standard = member.codes if member else {}
            codes = {code: _meaning(code, use, standard) for code, use in vocabulary[place].codes.items()}
            yield TagRule(
                place=place,
                name=self._dictionary.names.get(tag, ""),
                type=member.type if member else "",
                needed_in=tuple(n for n, places in enumerate(found, 1) if place in places),
                standard=level is not None and tag in level.required,
                codes=codes,
            )

    def _places(
        self, level: DictionaryLevel, outside: str = ""
    ) -> Iterator[tuple[str, str, DictionaryLevel]]:
        """Yield each tag path of a message with its tag and level."""
        for tag, member in level.members.items():
            yield outside + tag, tag, level
            if member.group is not None:
                yield from self._places(member.group, f"{outside}{tag}/")


def _is_own(place: str) -> bool:
    """Return whether a tag is user-defined. Other unknown tags belong to other FIX versions."""
    return int(place.rpartition("/")[2]) >= USER_DEFINED_FIRST


def _meaning(code: str, meanings: Iterable[str], standard: Mapping[str, str]) -> str:
    """Describe a code in the mapping's words, or the standard's if those are only true and false."""
    own = [one.replace("_", " ") for one in meanings if one not in ("true", "false")]
    return ", ".join(own) or standard.get(code, "").lower().replace("_", " ")


_COPIED = {
    Kind.EXECUTION_NOTICE: "the broker's block trade",
    Kind.CONFIRMATION: "the broker's figures",
    Kind.ALLOCATION_INSTRUCTION: "the asset manager's allocation by fund",
    Kind.INVESTOR_CALCULATION: "the asset manager's figures",
    Kind.AFFIRMATION: "that the asset manager affirms",
}
