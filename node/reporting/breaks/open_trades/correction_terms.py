"""Find the term for a correction in an institution's own messages, so that advice can use it."""

from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path

from adapters.mapping.file import MappingError, load_mapping
from canonical.message import Kind
from node.pipeline.clients.settings_files import find_fallback_folder, mappings_folder
from node.reporting.inspection.store_reader import StoreReader

MAPPINGS_MAX = 100  # cached
_FIGURES = {Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION}


def find_correction_term(view: StoreReader, institution: str) -> str:
    """Return an institution's term for a correction ("訂正", "J (71=1)"); empty if none or several."""
    words = set(_words(view, institution))
    return words.pop() if len(words) == 1 else ""


def _words(view: StoreReader, institution: str) -> Iterator[str]:
    for client in view.settings.clients:
        if client.institution == institution and not client.drop_copy and not client.whole_format.unmapped:
            for name in client.reads.values():
                path = mappings_folder(client) / f"{name}.toml"
                if not path.exists() and (fallback := find_fallback_folder(client)):
                    path = fallback / path.name
                yield from _word_in(path, path.stat().st_mtime_ns if path.exists() else 0)


@lru_cache(MAPPINGS_MAX)
def _word_in(path: Path, changed: int) -> tuple[str, ...]:  # noqa: ARG001 - part of the cache key
    """Return the term by which a mapping marks a replacement of figures, if it has one."""
    try:
        mapping = load_mapping(path)
    except MappingError:
        return ()  # `yakujo status` reports it: the client is not served
    if _FIGURES.isdisjoint(says.kind for says in mapping.says):
        return ()
    rule = next((one for one in mapping.field if one.to[0] == "replaces" and one.when), None)
    if rule is None:
        return ()
    place, values = next(iter(rule.when.items()))
    is_word = len(values[0]) > 1 and not values[0].isdigit()
    return (values[0] if is_word else f"{mapping.message} ({place}={values[0]})",)
