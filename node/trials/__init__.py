"""What tries the product and is no part of it.

demo        a day of three service providers on one machine
practise    the other side of a client's trades, in a trial network
bench       measurements
drill       faults, and what must hold then
ports       free ports for all of these
"""
