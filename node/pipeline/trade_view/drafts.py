"""The firms' pending changes to agreed trades, for the page, the API and reports."""

from canonical.contracts.facade import Draft, Feature, has_feature
from node.pipeline.history.drafts import list_drafts, read_change_state

__all__ = ["Draft", "keeps_drafts", "list_drafts", "read_change_state"]


def keeps_drafts(contract: str) -> bool:
    """Return whether a matching version takes a firm's pending requests as one draft."""
    return has_feature(contract, Feature.DRAFTS)
