"""A simulated counterparty that answers a trial network's client, with a different outcome each trade.

outcomes      the outcomes that it can play
messages      its messages, built from the client's
steps         its next step for a trade
situation     a trade's state, read from the node's store
counterparty  the folder clients through which it sends, one for each side
trial_check   the check that a network is a trial
practice      the session that combines these until Ctrl-C
"""
