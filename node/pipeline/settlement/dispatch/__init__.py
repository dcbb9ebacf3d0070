"""Plan each fund's instruction, and send or hold it.

In the order of an instruction:
    instructor                          instructs each fund of a final trade; start here
    ssi_disclosure                      asks the counterparty for details, and answers it
    dispatch, dispatch_reader           decide to send or hold, record it on the ledger, and queue the
                                        message from there
    queued_instructions                 checks an instruction again when its link takes it
    queued_copies                       the same check for a third party's copies of agreed trades

Exceptions:
    dismissals, obsolete_instructions   instructions that must not be sent, or not again
    silent_custodians                   unanswered cancellations
    pairing                             the references that custodians have from a lost ledger
"""
