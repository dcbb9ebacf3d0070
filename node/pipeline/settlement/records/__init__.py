"""What the store and the ledger keep about settlement. The other subfolders read and write it here.

What a firm instructs:
    final_results                    the result that a trade's instructions follow
    instructing_range,               when a firm instructs, through which custodian, and which funds by
    custodian_coverage,              other means
    manual_funds

Instructions:
    records, attempts                load instructions with their state; a failed attempt leaves none
    holds, on_hold                   held back by this node, with the reasons; on hold at a custodian
    withdrawals                      takes an instruction back out of its queue
    quarantine                       a node that may have lost the ledger's end

Work that is due:
    due_work                         does the work of one cause in bounded portions, firm by firm
    due_messages                     the messages that have no dispatch record yet

On the ledger:
    dispatch_record, in_transit      a sent or held message; dispatched but undelivered messages
    notes                            the records that a firm's providers share
    decisions, answered_conflicts    users' decisions about instructions, and their answers to conflicts
"""
