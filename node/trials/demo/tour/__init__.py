"""The tour of `yakujo demo --stay`: a web page that leads through the firms' own pages in four steps.

The demo's process serves it on a port of its own. The nodes are ordinary ones and know nothing of it.

    trades     the tour's own trades, and the firms' mandates
    steps      the steps, and their progress according to the nodes' stores
    entry      one ledger entry, as each provider can read it with its own keys
    site       the server; tour.html, tour.css and tour.js are its page
"""
