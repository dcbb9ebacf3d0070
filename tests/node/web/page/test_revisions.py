"""Two firms at two providers correct a tariff or a calendar, and their custodians get the right bytes.

Each trade buys 20,000 and 10,000 shares at 2,845.5 yen. The amounts at 10 and 8 basis points, with 10 % tax
and rounded down, are written out here.
"""
