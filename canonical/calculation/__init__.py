"""The shared calculation: a trade's figures by its two sides' agreed rules, identical on every node.

    calculation      calculate: all amounts of a deal, with the working
    deal             the inputs
    allocation       allocate: a partly filled block
    settlement       settlement_date
    arithmetic       the individual steps, exact

The diagnosis of a difference repeats the individual steps with other rules.
"""
