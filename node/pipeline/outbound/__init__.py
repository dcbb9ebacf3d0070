"""Outbound messages: answers and copies, encoded in each client's format, queued once, sent in order.

deliveries         decides which client gets which answer or copy
pending_delivery   encodes and queues one delivery
repeated_acks      recognises an acknowledgement that tells a FIX session nothing new
retryable          replies and copies, with the data that a retry needs
explanations       drops a result's diagnosis if wording it fails
rejection_fields   restates a rejection in the fields of the client's own message
earlier_messages   completes answers from earlier messages: differences, routing, a cancelled trade's funds
copy_plan          replaces or cancels the copies that an entry outdates
client_holdings    looks up the copies that a client holds
restated_blocks    builds one copy of a block from the funds that still stand
requested_cancellations  finds the requests to cancel that no answer reports
agreed_confirmations  plans a trust bank's confirmations of each agreed revision
confirmation_copies   loads and encodes them
third_party        drop copies for third parties
copy_scopes        rewrites a third party's queue when its client file changes
kept_copies        records the copies of agreed trades that must wait
answer_files       combines all answers to one file into one file
client_rejects     records a client's reject as a failed delivery
sender             sends the queue over the link
custodian_queue    lets a custodian's link take only the instructions that would be released now

A delivery's id is derived from its content. No transport here delivers exactly once, and a rebuilt node would
count differently. So an id combines result, answer, native message and client, and links make a repetition
harmless. A rejection's id has the arrival number, since the same bytes may arrive twice.

A firm is answered at the provider that it sends through. Delivering everywhere would let an unused session's
queue grow for years. Recording deliveries on the ledger would cost an entry each, to save duplicates that
clients must recognise anyway. So a second provider starts with that day's answers once the firm sends through
it. A firm that has never sent gets copies through all. The second provider lacks the raw messages, so echoed
fields outside the canonical layout stay empty.
"""
