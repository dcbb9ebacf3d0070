"""The audit trail of a firm's users, for the page and the API. It is read from what the ledger holds.

models           an audit entry, and the search for entries
changes          the values before and after an action
records          selects the stored actions, notes and SSI changes that match a search
outcomes         tells a rejection from a proposal's other ends
entries          builds a page of entries, each with its outcome
"""
