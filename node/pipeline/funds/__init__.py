"""Funds that firms manage themselves, readable only for the firm and its counterparties.

records       a fund, a change of one, and the identity key's grant
table         stores the approved records
directory     finds funds by code or name, among these records and the network's public funds
custodians    selects the client that gets a fund's instructions
shared_lists  passes an investor's records to its counterparties' providers
checks        validates a change before it is proposed, and again before it is approved
"""
