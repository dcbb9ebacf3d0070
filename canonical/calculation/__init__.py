"""The shared calculation: a trade's figures by its two sides' agreed rules, identical on every node.

    calculation      calculate: all amounts of a deal, with the working
    deal             the inputs
    selection        the tax rate and fees that apply to a trade
    accrued          accrued interest from coupon terms, with day_count
    allocation       allocate: a partly filled block
    settlement       settlement_date
    arithmetic       the individual steps, exact

The diagnosis of a difference repeats the individual steps with other rules.

This question has one mechanism. Extend it, and add no second one.

Which tariff applies?
    `arithmetic.select_tariff` chooses it for each part, with the order format
    (canonical.contracts.matching.engine.order_formats) of either party. canonical.release.recalculation
    applies other rules to an agreed trade.
"""
