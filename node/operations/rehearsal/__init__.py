"""Rehearse a firm's samples before it goes live, and write its readiness report.

readiness     the result: rates, causes, cases and specimens
assumptions   the counterparties, funds and custodians that this provider cannot know yet
stand_in      makes up the messages that a trade lacks
stage         one run of the pipeline in a temporary store, with its touches and holds
samples       sends the drafts' samples, and sorts their rejections
sample_run    judges each trade of the samples
case_trades   builds made-up trades in the firm's markets
cases         plays the go-live cases, and the styles of a counterparty
proposed_terms Today's cures within the firms' limits; rounded_prices has the tolerances for prices
stand_in_accounts the funds whose code would be instructed as their account
rehearse      the whole rehearsal
report_files  the printable report, and its summary for the activation

This question has one mechanism. Extend it, and add no second one.

Is a new firm ready, and on which terms?
    The rehearsal runs its samples. node.operations.enrolment.terms puts the proposed cures into both signing
    requests.
"""
