"""The trades in tests/released/596df27/contradictions.tar.xz, for `start_upgraded` in released_mandates.py.

Release 0.8.0 instructed all four for both firms, three of them against a firm's own message. Each is a
purchase of its own security at 1,000 yen without charges, and is known by its quantity. Its references are
"E" (execution report), "J" or "AK" with that quantity; a confirmation's ends with "-" and its fund.
"""

CANCELLED = 2000  # J, AKs, the manager's cancellation of its J, and then AUs
OTHER_SPLIT = 1000  # J with 600 and 400, AKs with 500 each that cite it, AUs
BUSTED = 3000  # execution report, AKs without an order number, AUs, and then the broker's bust
SOUND = 4000  # J, AKs, AUs

INSTRUCTED = {
    OTHER_SPLIT: {"F1": 500, "F2": 500},
    CANCELLED: {"F1": 1200, "F2": 800},
    BUSTED: {"F1": 1800, "F2": 1200},
    SOUND: {"F1": 2400, "F2": 1600},
}
ISINS = {
    OTHER_SPLIT: "JP3633400001",
    CANCELLED: "JP3435000009",
    BUSTED: "JP3756600007",
    SOUND: "JP3902900004",
}
PRICE = 1000
