"""The web page for users, served by its own process beside the node.

Each `*_view` module is one screen. templates/ has the HTML, static/ the styles and script, and
adapters/messages the text in each language.

Subfolders, in import order:
    shell      what every screen uses: access control, forms, rendering, exports and the store
    trade      one trade's screen, with its figures, actions and confirmations
    send       Send: uploads, and corrections of rejected messages
    queue      the table of the work queue, and actions on many items
    notices    mail and webhooks to users, firms and guests
    rules      tariffs, and the review and signing of rule changes
    reports    the search of trades, cash, the comparison with a blotter, reports and audit
    settings   funds, SSIs, users and guests
    home       the first screen of each kind of user: Today, a desk, a third party, an operator

The modules here join them:
    child, server   the node's supervisor of the process, and the process
    site            builds the routes from the declared views; start here
    sign_in_view    signs users in and out
"""
