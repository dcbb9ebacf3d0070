"""The details that complete an instruction: SSIs, indicators and the kind of security.

Modules:
    ssi_enrichment, provisional_ssis   fill blanks from SSIs, and choose again once the market is known
    kind_evidence, own_indicators      the kind of security, and the indicators that a firm adds
    ssi_gaps                           the details that a firm's SSIs lack
    guest_details                      compares the details with a guest's approved SSI
    ssi_changes, contradictions        the instructions that a change of SSIs concerns; those that a later
                                       SSI or message contradicts
"""
