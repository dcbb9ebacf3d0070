"""Custodians' statements: decides which of their lines are new answers to an instruction.

In the order of a line:
    statement_processor   processes each line; a single answer is a statement of one line
    statement_statuses    turns a pending line into an answer, if it is new and not outdated
    statement_postings    counts each posting once
    statement_doubles     finds the lines by which a trade may settle twice
    statement_records     this node's own records of the statements

This question has one mechanism. Extend it, and add no second one.

What does a custodian's statement change?
    adapters.formats.swift_mt.statement_pages turns each line into a single answer. `statement_processor`
    queues it if it is new, by the rules for statuses (canonical.settlement.statement) and postings
    (`statement_postings`).
"""
