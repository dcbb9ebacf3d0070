"""The release check: no settlement instruction leaves unless the parties' own messages prove it.

It shares no logic with the matching or with the builder of the agreed record, so that it finds their errors.

This question has one mechanism. Extend it, and add no second one.

Do amounts depart from the signed tariff?
    `tariff_departures` compares them. node.reporting.breaks.open_trades.signed_tariff applies that to a
    break, and node.workflow.trade_actions.rule_breaches to an action.
"""
