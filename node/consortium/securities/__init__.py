"""Securities: those that the members have voted, and this provider's own cross-reference.

record            an imported security with its dated codes
markets           the countries of exchanges
venues            tells Japanese venues from foreign ones
cross_reference   the indexed file of imported securities
directory         lookups in both sources
descriptions      compares names and product types
resolver          decides which security a trade's codes name
venue_cycles      the settlement cycle that a bond's venue prescribes

Each of these questions has one mechanism. Extend it, and add no second one.

Which security is meant?
    The `resolver` chooses among the candidates of all stated codes.
Which market does a trade belong to?
    `trade_market` chooses its country at intake, for dates, deadlines and SSIs.
"""
