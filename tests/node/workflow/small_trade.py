"""The trade of the guard tables, whose rows are model-written: a purchase of 300 shares at 100 yen.

    fund  quantity  commission  tax     net
    F1         200          20    2  20,022
    F2         100          10    1  10,011

The broker's references begin with B, and the manager's with M. Each builder returns one submission, and takes
the words of scenes.trading.trades.
"""

from functools import cache
from itertools import chain

from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.trading.trades import KINDS, Replica, message, submission

from canonical.agreed.record import AgreedTrade
from canonical.contracts.facade import account_key
from canonical.identifiers import FundAccount, Party
from canonical.message import MESSAGE, Role
from canonical.result import Result
from canonical.settlement.annotations import list_parts
from node.workflow.trade_actions.offers import PartyTradeState
from node.workflow.trade_actions.restatement import Group

FUNDS = "F1 200, F2 100"  # 30,033 yen in all
DEARER = "F1 200 commission=120, F2 100"  # 30,143
DEAREST = "F1 200 commission=220, F2 100"  # 30,253
F1, F2 = (account_key(FundAccount(code=code)) for code in ("F1", "F2"))
SONY = "JP3435000009"
_SHORT_KINDS = {kind: name for name, kind in KINDS.items()}


def build(kinds: str, reference: str, funds: str = FUNDS, **words) -> Group:
    """Build a message of each kind. Their funds have the plain codes of the scene's network."""
    usual = {"broker": BROKER, "investor": INVESTOR, "quantity": "300", "price": "100"}
    usual |= {"links": {"client_order": "O1"}, "funds": funds.split(", ")}
    texts = (message({kind: reference} | usual | words).model_dump_json() for kind in kinds.split())
    return tuple(MESSAGE.validate_json(text.replace(',"scheme":"jasdec"', "")) for text in texts)


def report(funds: str = FUNDS, reference: str = "B1", **words) -> Group:
    """The broker's block with its amounts."""
    return build("notice confirmation", reference, funds, **words)


def notice(reference: str = "B1", **words) -> Group:
    return build("notice", reference, **words)


def single(fund: str, reference: str, **words) -> Group:
    """Either firm's amounts without a block."""
    kind = "confirmation" if reference.startswith("B") else "calculation"
    return build(kind, reference, fund, **{"block": False} | words)


def figures(funds: str = FUNDS, reference: str = "M1", **words) -> Group:
    """The manager's allocation with its amounts."""
    return build("instruction calculation", reference, funds, **words)


def allocation(funds: str = FUNDS, reference: str = "M1", **words) -> Group:
    return build("instruction", reference, funds, **words)


def affirm(answers: str = "B1", **words) -> Group:
    return build("affirmation", "M7", **{"answers": answers, "affirmed": True, "links": {}} | words)


def cancel(reference: str, **words) -> Group:
    return build("cancellation", f"{reference}X", cancels=reference, links={}, **words)


def respond(kind: str, answers: str, *, agreed: bool) -> Group:
    reference = "M8" if answers.startswith("B") else "B8"
    return build(f"{kind}_response", reference, answers=answers, agreed=agreed, links={})


def find_sender(group: Group) -> str:
    return BROKER if group[0].reference.startswith("B") else INVESTOR


BREAK = (report(DEARER), figures())
AGREED = (report(), figures())
AMENDMENT = report(DEARER, "B2", replaces="B1")
SINGLES = (single("F1 200", "B2"), single("F2 100", "B3"))


@cache
def agree(*groups: Group) -> AgreedTrade:
    """Return the record that the matching makes of some submissions."""
    replica = Replica()
    outcomes = [
        outcome for group in groups for outcome in replica.apply(submission(find_sender(group), *group))
    ]
    return [outcome.agreed for outcome in outcomes if isinstance(outcome, Result) and outcome.agreed][-1]


def at_manager(*groups: Group, **facts) -> PartyTradeState:
    """Return the manager's view of both firms' submissions."""
    return _build_state(INVESTOR, Role.INVESTOR, groups, facts)


def at_broker(*groups: Group, **facts) -> PartyTradeState:
    return _build_state(BROKER, Role.BROKER, groups, facts)


def _build_state(firm: str, role: Role, groups, facts) -> PartyTradeState:
    own = tuple(group for group in groups if find_sender(group) == firm)
    theirs = tuple(chain.from_iterable(group for group in groups if group not in own))
    if facts.get("agreed"):
        facts = {"is_agreed": True, "is_open": False} | facts
    return PartyTradeState(
        "T", 1, role, own, theirs, parties=(Party(lei=BROKER), Party(lei=INVESTOR)), **facts
    )


def outline(groups) -> str:
    """Describe each message by its kind, the reference that it cites, and its funds' nets or quantities."""
    lines = []
    for sent in chain.from_iterable(groups):
        cited = [getattr(sent, name, None) for name in ("replaces", "cancels", "answers", "about")]
        account = getattr(sent, "account", None)
        amounts = [part.net.amount if hasattr(part, "net") else part.quantity for part in list_parts(sent)]
        verdict = "no" if False in (getattr(sent, name, None) for name in ("agreed", "affirmed")) else None
        words = (_SHORT_KINDS[sent.kind], *cited, account and account.code, *amounts, verdict)
        lines.append(" ".join(str(word) for word in words if word is not None))
    return ", ".join(lines)


def outline_offers(offers) -> str:
    return "; ".join(f"{offer.act}: {outline(offer.groups)}" for offer in offers)
