"""The book of executions: what each broker has reported of its orders, by order and trade date.

The book is an index, and not a sum of fills. A broker need not send its fills, so its stated totals are the
truth where fills are missing, and a check where they are not.

    records       a report, an order's day and a fill, as the book has them
    reader        reads a report once, from its native and its mapped message
    totals        the arithmetic: a day's totals after a report, and whether a change fits them
    placement     `place`, which alone decides the order and day that a report is about
    notices       finds the execution notice that an order's day has on the ledger, or on its way there
    ledger_names  gives each report a reference of its own on the ledger
    book          stores the records, and loads the candidates for `place`
    controls      puts an order's totals on the ledger where no notice can stop a wrong booking
    keeper        enters a report, and decides which totals the ledger needs

node.pipeline.inbound.steps.execution_reports turns a verdict into a submission or a rejection.
"""
