"""Check that the BICs which a client's mappings write are known."""

from collections.abc import Iterator, Mapping

from adapters.mapping.rules.rules import FieldRule, MappingFile, RuleLevel
from node.consortium.setup.settings import ClientSettings, SettingsError
from node.pipeline.writers.instruction_address import takes_receiver


def check_bics(
    settings: ClientSettings, mappings: Mapping[str, MappingFile], provider: str | None, firm: str | None
) -> None:
    """Raise SettingsError if a client's messages would lack the BIC of the provider or of the firm."""
    native, needed = settings.whole_format, list[str]()
    if not native.names_bics:
        return
    if not provider:
        needed.append("provider_bic in node.toml")
    if not firm and (names := [name for name, one in mappings.items() if _writes_firm_bic(one)]):
        needed.append(f"the firm's BIC in the network, for {', '.join(sorted(names))}")
    if needed:
        text = f"headers need {', and '.join(needed)}"
        raise SettingsError(f"client {settings.name}, format {native.kind}: {text}")


def _writes_firm_bic(mapping: MappingFile) -> bool:
    """Return whether a mapping writes the firm's BIC, other than in place of a missing custodian.

    The release check holds an instruction without a custodian, so a new one never falls back on the firm.
    """
    return any(
        "@client/bic" in rule.to and not (rule.to[0] == "own/agent" and takes_receiver(mapping))
        for rule in _list_written(mapping)
    )


def _list_written(level: RuleLevel) -> Iterator[FieldRule]:
    yield from level.fields_written
    for group in level.group:
        yield from _list_written(group)
