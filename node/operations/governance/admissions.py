"""Keep rules out of an admission, and turn them into documents for both firms to sign.

The members admit a firm, but only the two firms decide their rules. The check is made before a vote, and not
when the ledger is applied, so that earlier acts replay unchanged and all releases derive the same state.
"""

import datetime
from zoneinfo import ZoneInfo

from adapters.clock import current_time
from node.consortium.network.act import AdmitInstitution
from node.consortium.network_state.rules_consent import interim_rules, needs_signatures
from node.consortium.network_state.state import NetworkState
from node.core.rules.document import RulesDocument


def without_unsigned_rules(act: AdmitInstitution) -> AdmitInstitution:
    """Return an admission whose relationships begin with rules that need no signature."""
    interim = (one.model_copy(update={"rules": interim_rules(one.rules)}) for one in act.relationships)
    return act.model_copy(update={"relationships": tuple(interim)})


def draft_admission_rules(act: AdmitInstitution, state: NetworkState) -> list[RulesDocument]:
    """Return the admission's rules that need signatures, as documents for trades from tomorrow on."""
    today = current_time(ZoneInfo(state.now.time_zone)).date()
    return [
        RulesDocument(
            broker=one.broker,
            investor=one.investor,
            version=state.agreed.next_version(one.broker, one.investor),
            from_trade_date=today + datetime.timedelta(days=1),
            rules=one.rules,
        )
        for one in act.relationships
        if needs_signatures(one.rules) and one.broker != one.investor
    ]


def find_admission_problem(act: AdmitInstitution) -> str | None:
    """Return an error text if an admission would bind firms to rules that they have not signed."""
    for one in act.relationships:
        if needs_signatures(one.rules):
            return (
                f"this admission would bind {one.broker} and {one.investor} to rules that they have not "
                "signed. Propose its file with `yakujo propose master-data` at this node, which leaves the "
                "rules for both firms to sign"
            )
    return None
