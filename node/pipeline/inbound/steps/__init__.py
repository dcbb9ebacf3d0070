"""Rewrites that interpret a client's message in the light of earlier messages.

Start here:
    rewrites                lists and runs all rewrites: each one's purpose, conditions and place in the order
    rewrite_types           what a rewrite declares, is given and returns
    traits                  the conditions: facts about the sender, format and mapping

Trades that were sent before:
    link_changes            applies the rows of a client's table to the trades that it sent before
    seen_versions           remembers the highest version that a table has stated for each trade or row
    reuploads               submits a trade that comes again under its reference as its next version
    repeated_amendments     recognises an outdated amendment from the ledger
    repeated_confirmation   rejects a confirmation that repeats an agreed fund with another settlement date

Parties and blocks:
    counterparty            finds the counterparty of a message that names none
    own_fund                resolves an asset manager's own name for a fund
    block_names             links blocks that both parties name alike; detects funds added to an allocation
    unnamed_advice          finds a confirmation's notice, and the reverse, if no link ties them
    block_totals            sums funds that are confirmed one by one without a total
    implied_block           derives the block of a broker that sends no execution notice

Affirmations and consents:
    part_answers            reads the answer to one fund's copy of a change request as the answer to it
    withdrawal_answers      reads the answer to the cancellation with which the copy of a replacement begins
    restated_answers        reads a reply to a restated block as one to the messages whose funds it shows
    affirmable              resolves the lines that a trust bank affirms
    consent                 combines fund-by-fund consent to a change
    acceptances             marks whether an affirmation or consent is a decision
    unchecked_amounts       rejects a system's acceptance that contradicts a stated amount or the tariff
    resent_responses        tells a resent response from a new one; gives one without a reference its own

Corrections and later reports:
    citations               rejects a message that does not fit the one that it cites; drops a filler link
    correction_blockers     explains why a message cannot be corrected now, and what to do first
    correction              corrections of rejected messages, or of one fund of a message
    early_cancellations     cancels a message that has not been submitted yet
    cancelled_corrections   reads the cancellation of a correction as the sender's format means it
    earlier_names           keeps a replaced message's references that the counterparty still uses
    voided_allocations      lets a new allocation succeed the mismatched one that its answer has voided
    order_blocks            reads both firms' blocks of an order, including those in the outbox
    execution_reports       turns the book's verdict on a report into a submission or a rejection

Settlement details:
    stated_places           tells the counterparty's place of settlement from the sender's
    ssi_defaults,           fill in details from the sender's SSIs; mark those that contradict them
    unapproved_details
"""
