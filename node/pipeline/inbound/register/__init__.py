"""The register of references: it gives each name in a client's message its one meaning on the ledger.

Many systems start their numbers at 1 each day. The register runs before every other stage of intake, so those
can take a name to be unique (node.pipeline.history.dated_names). It keeps no table: its holders are read from
the ledger, the outbox and the stopped messages, so they are the same in a burst and after a restore.
ExecIDs and order numbers are in the book of executions.

    claims          what a message says about names, and the terms by which it differs from its namesakes
    choices         the decisions, all pure: which holder a citation means, and whether a reference recurs
    holders         reads the messages and blocks that hold a name
    message_namer   asks each question about one message
    ledger_names    writes the answers into a submission, a rejection or a native message
    register        the processor's entry: takes each kind of item through these
    upload_namer    the entry of an upload's preview, which names its trades before they are sent
"""
