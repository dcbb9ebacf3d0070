"""Draft a new client's file and mappings from a sample, and try the sample with them.

The draft:
    drafts                      a client's settings and mappings, from a FIX log, a file or for a custodian
    client_files                the drafted files, which wait in onboarding/ until activation
    sample_files, sample_check  the files that `--sample` names, and their trial with the draft
    sample_dialect              the client's [dialect], from the codes in its sample
    question_file               all questions for the firm, and its answers
    change_marks                the questions on how a table marks a correction and a cancellation
    question_rows               the spreadsheet that holds them

FIX, MT and ISO 20022 clients, and custodians:
    standard_questions          the questions that no sample answers
    wanted_copies               the copies that the client gets
    firm_custodians             the custodians that are drafted with a firm, and its confirmation of each
    further_firms               a further firm for an existing custodian

Clients with their own tables or documents:
    sample_source               the format of the samples
    document_shape              where a document has its trades and funds
    table_survey                the sample under the operator's answers, and the open questions
    table_questions             its questions and answers, to and from the firm's file
    proved_columns              the answers that the sample's values prove
    likely_answers              the proposal and the evidence for each question
    contract_questions          the questions about the counterparty, the key and missing terms
    contract_text               the reading of the client's files, in plain words
    market_remarks              the terms that its files will lack in other markets
    table_mapping               the mapping that reads its files
    answer_mappings             the mappings of its answers and copies
    blotter_client              a client that sends blotters

Active clients:
    redraft, redraft_keys       a new draft, and the check that it names each trade as before
    old_mappings                migrates or reports the mappings that earlier releases drafted
    stored_charsets             writes down a character set that an earlier release has detected

Without a node:
    new_mapping, stated_draft   `yakujo map new`, and its [table] mapping
"""
