"""The HTTP API and the web page, with their users and actions.

Each part imports only the parts above it.

trade_actions     turns a user's action on a trade into the messages that the firm's system would send
uploads           reads the trade lists that users upload: detects columns and parses rows
users             who signs in to the page, and what each user may read and do
action_handlers   carries out in the node the actions that users request on the page
audit_trail       who did and approved what, with the values before and after
api               submissions and queries over HTTP; returns only released results
page              the web page, served by its own process
"""
