"""The items of the work queue. node.web.api.queue_sources lists their sources.

For all kinds:
    queue_item_builder                  gives an item its deadline, market and amount

Before a trade is agreed:
    queue_items, unlinked_rejections    breaks and rejected messages; those that belong to no open trade
    waiting_items, incomplete_items     messages that wait for a code, or for their other parts
    lost_message_items                  messages that never arrived, and the trades that they may concern
    relationship_items                  proposed or ended relationships

Afterwards:
    settlement_queue                    collects all settlement items
    settlement_items, unsettled_items   instructions that are held, failing or overdue
    position_items, conflict_items      questions that hold a trade; contradictions of a firm's own message
    ssi_items, statement_items          instructions that new SSIs contradict; lines that may settle twice
    allegement_items                    custodians' settlement allegements
    revision_items                      trades that corrected rules would change
"""
