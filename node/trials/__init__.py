"""Tools that exercise Yakujo; none of them is needed to run a node.

demo          a trading day of three service providers on one machine
practise      a simulated counterparty for a client in a trial network
bench         benchmarks
drill         injected faults, and the invariants that must hold afterwards
ports         free ports for all of these
progress      progress lines and the expected time of a long run
replay_clock  the clock with which the demo plays earlier days
"""
