"""The actions that a firm's staff may take, and their approvals. This code decides about money and access.

Each part imports only the parts above it.

trade_actions     turns a user's action on a trade into the messages that the firm's system would send
uploads           reads the trade lists that users upload: detects columns and parses rows
users             who signs in to the page, and what each user may read and do
action_handlers   carries out in the node the actions that users request on the page
audit_trail       who did and approved what, with the values before and after
"""
