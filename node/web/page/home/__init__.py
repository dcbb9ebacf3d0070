"""The first screen of each kind of user.

Modules:
    today_view                    Today: a firm's work queue, trades to affirm and proposals
    desk_view                     one queue and one search for all firms of a desk user
    third_party_view              the trades copied to a trust bank or another third party
    operator_view, touches_view   the provider's screens
"""
