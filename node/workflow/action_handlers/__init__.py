"""Handlers that carry out, in the node, the actions that users request on the page or by the API.

From a request to the intake:
    protocol, dispatcher           the page's requests and responses, and their routing; start here
    trade_requests, uploads        actions on trades, and uploads that still equal their preview
    preparation, previews          turn an action into messages, or show them without sending
    earlier_messages               decides whether an action may pass the firm's unread messages
    take_overs                     withdraws the queued instructions that a user will send by hand
    audit_records                  the record of each action, which the firm's providers share
    action_messages                the messages that an action or upload sent, and the users behind a message

The two-person rule, whose conditions are in node.workflow.trade_actions.approval:
    approval_gate                  sends an action, or holds it for a second person
    both_sides                     keeps a desk user from acting for both sides of a trade
    approvals, lapses              send what is approved, unless the trade has changed since
    own_proposals                  a user's proposals of every kind, with their ends; withdraws one

Standing data and rules:
    ssi_changes, fund_changes      proposals about SSIs and funds
    guest_changes, table_answers   proposals about guests, and about a link's files
    rule_changes, rule_signatures  rules signed with the firm's key, or by staff under a mandate
    late_answers                   a firm's statement that it has not instructed old trades by hand
    people_requests                administrators' changes of users

Casework:
    assignments, dismissals        hand a queue item to a colleague, or take it off the queue
    notes                          notes and reminders that both sides read
"""
