"""Find values of the shipped examples that a real node must not keep, for `yakujo check`."""

from collections.abc import Iterator

from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.consortium.setup.trial import PROVIDER_BIC

_EXAMPLE_LEIS = frozenset({"YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"})  # as in conf/plan.toml
_EXAMPLE_BICS = frozenset({"EXSCJPJT", "EXAMJPJT"})


def find_example_values(settings: NodeSettings, network: Network) -> Iterator[str]:
    """Yield a warning for each example value. A trial, one member with example institutions, has none."""
    examples = sorted(_EXAMPLE_LEIS & network.by_lei.keys())
    if examples and len(network.members) == 1:
        return
    own = next((member.bic for member in network.members if member.sp == settings.sp), None)
    if settings.provider_bic == PROVIDER_BIC != own:
        remedy = f"write {own or 'your own BIC'} into node.toml, or clients get messages from a wrong sender"
        yield f"provider_bic is the example's {PROVIDER_BIC}: {remedy}"
    if examples:
        yield f"the network has the example's firms {', '.join(examples)}: use it for trials only"
    for institution in network.institutions:
        if institution.bic in _EXAMPLE_BICS and institution.lei not in _EXAMPLE_LEIS:
            yield f"{institution.name} has the example's BIC {institution.bic}: have it corrected"
