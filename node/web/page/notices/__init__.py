"""Mail and webhooks that tell users, firms and guests what needs them.

Modules:
    notice_digest                what a notice says, and to whom; start here
    notice_sender                when one is sent
    notices_view                 where a user or a firm chooses them
    guest_mail, guest_receipts   sign-in links, notices and receipts for guests
"""
