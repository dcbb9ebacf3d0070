"""The network state at each ledger position: members, delegations, rules and master data.

state         the network file with all governance acts applied
replay        loading that state from a node's store
ledger_time   the time as derived from the ledger alone

The other modules hold parts of the state.
"""
