"""What a client is sent: answers and copies, each written in its format, queued once, and delivered in order.

deliveries        which client is due which answer or copy
due               one of them, written and queued
retryable         replies and copies, with what a retry needs
explanations      a result without its diagnosis, where the wording fails
own_fields        a rejection named by the fields of the client's own message
earlier_messages  what it says by earlier ones: what differs, the desk it goes to, the funds of an ended trade
third_party       what is told to who may read a part
answer_files      all answers to one file in one file
sending           from the queue to the link
"""
