"""Benchmarks of a whole node, of each way in and out, and of its ledger, matching and diagnosis.

`runner` is the entry point. Nothing is imported here, so that a measured process loads only what it measures.

The frame:
    runner, options, rounds, report          list, configure, time and print the benchmarks
    scene, servers                           a trial network with its messages; local nats-servers
    plain_nats, plain_quickfix               baselines: the same work by the libraries alone

Single components:
    pure                                     the steps without I/O
    ledger, blocks                           the ledger, and one block's path through it
    matching, market, open_state             the matching, its random trades and its stored state

The diagnosis:
    diagnosis, diagnosis_verdict             measure and score it
    diagnosis_deals, diagnosis_bonds,        random trades
    diagnosis_charges
    diagnosis_arithmetic, diagnosis_figures  each side's figures, calculated apart from the product's code
    diagnosis_pairs, diagnosis_markets       pairs of sides with a planted difference

One node:
    end_to_end, pipeline, steps              the benchmark, its node, and each step's CPU time
    comparison, one_node                     several nodes that alternate on the same messages
    history, history_probe, aged_node,       what a day costs on a node with a long history
    open_page, store_filler

Real daemons:
    whole_path, whole_network                from the firms' FIX sessions to the custodians' files
    close, close_network                     the burst at the close
    fund_by_fund, fund_by_fund_network       a block whose funds are confirmed and affirmed singly
    width, width_ways, width_network,        every way in and out, on a small and a large input
    width_inputs
    soak, soak_samples                       memory, open files and latency under an hour's load
"""
