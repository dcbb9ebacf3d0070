"""The names and kinds of securities from master data, for the page and the commands."""

from canonical.trade import BondTerms
from node.consortium.network.network_file import Security
from node.consortium.network_state.state import NetworkState


class SecurityNames:
    """Looks up securities by ISIN or Japanese code."""

    def __init__(self, state: NetworkState) -> None:
        self._securities = state.securities

    def _find(self, code: str) -> Security | None:
        return self._securities.get(code) or self._securities.get(self._securities.find_by_japan_code(code))

    def name(self, code: str, language: str) -> str:
        """Return a security's name for readers of a language; empty if master data has none."""
        one = self._find(code)
        return one.name_in(language) if one is not None else ""

    def label(self, isin: str | None, japan_code: str | None, language: str = "ja") -> str:
        """Return a security's code, the Japanese one if it has one, and its name."""
        one = self._find(isin or japan_code or "")
        if one is None:
            return japan_code or isin or ""
        return f"{one.japan_code or japan_code or one.isin} {one.name_in(language)}".rstrip()


def bond_terms_of(state: NetworkState, isin: str | None, stated: BondTerms | None) -> BondTerms | None:
    """Return a trade's bond terms: those stated, or empty ones if master data says that it is a bond."""
    known = state.securities.find_terms(isin or "")
    is_bond = known is not None and known.kind is not None and known.kind.is_bond
    return stated or (BondTerms() if is_bond else None)
