"""Outbound messages: answers and copies, encoded in each client's format, queued once, sent in order.

deliveries         decides which client gets which answer or copy
pending_delivery   encodes and queues one delivery
repeated_acks      recognises an acknowledgement that tells a FIX session nothing new
retryable          replies and copies, with the data that a retry needs
explanations       drops a result's diagnosis if wording it fails
rejection_fields   restates a rejection in the fields of the client's own message
earlier_messages   completes answers from earlier messages: differences, routing, a cancelled trade's funds
requested_cancellations  finds the requests to cancel that no answer reports
agreed_confirmations  plans a trust bank's confirmations of each agreed revision
confirmation_copies   loads and encodes them
third_party        drop copies for third parties
answer_files       combines all answers to one file into one file
client_rejects     records a client's reject as a failed delivery
sender             sends the queue over the link
"""
