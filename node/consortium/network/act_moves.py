"""The governance act that records each step of a firm's move between two nodes of one provider."""

from typing import Literal

from canonical.base import Canonical, Term
from canonical.identifiers import Lei
from node.consortium.network.network_file import SpName


class MoveStep(Term):
    """A step of a move, in order. The new node's links for the firm stay closed until the last."""

    PREPARE = "prepare"  # the old node serves the firm, and the new one may load its clients
    PAUSE = "pause"  # the old node closes the firm's links
    SWITCH = "switch"  # the new node decides the firm's instructions, so there is no way back
    FINISH = "finish"  # the old node's delegation ends
    CANCEL = "cancel"  # instead of SWITCH: the firm stays


class MoveFirm(Canonical):
    """A step of a move from node `source` to node `target`. The firm's consent is its delegation to both."""

    act: Literal["move"] = "move"
    institution: Lei
    source: SpName
    target: SpName
    step: MoveStep
