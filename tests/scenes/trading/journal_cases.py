"""Conversations that are sound, and others that end in a conflict, by its cause. They are model-written.

The trade is 600 shares for fund A and 400 for B, at 1,000 yen, under order O1.
"""

from scenes.trading.amended_trades import FREE_A, FUNDS, Step, answer, cancel, figures, report, single, state

EVEN, HALF, LATER, SONY = ["A 500", "B 500"], ["A 300", "B 200"], "2026-11-26", "JP3435000009"
NONE, O2 = {"links": {}}, {"links": {"client_order": "O2"}}
YEN_MORE = ["A 600 commission=601", "B 400"]


def allocate(reference="J", funds=FUNDS, **more):
    return state("manager", "instruction", reference, funds, **more)


def affirm(reference="S", how="automatic"):
    return Step(
        "manager", [{"affirmation": f"U{reference}", "answers": reference, "affirmed": True, "how": how}]
    )


def affirmed(reference="S", funds=FUNDS, how="automatic", **more):
    return [report(reference, funds, **more), affirm(reference, how)]


def singly(name="K", funds=FUNDS, how="automatic", **more):
    """Confirm each fund by itself, and then affirm each."""
    confirmations = [single(name + one[0], one, **more) for one in funds]
    return [*confirmations, *(affirm(name + one[0], how) for one in funds)]


def fill(reference="E", order="O1", **more):
    return state("broker", "notice", reference, links={"client_order": order, "execution": reference}, **more)


def consent(party, request, how):
    return Step(party, [answer(party, request).messages[0] | {"how": how}])


def accept_block(request, how):
    return Step(
        "manager", [{"block_response": f"T{request}", "answers": request, "agreed": True, "how": how}]
    )


def account(number, funds=YEN_MORE):
    return [f"{funds[0]} investor_account={number}", funds[1]]


AGREED, CROSSED = [figures("J"), report("S")], [allocate(), report("S")]
DROPPED = [*affirmed(), figures("J", YEN_MORE)]  # the matching only answers this allocation
PRICES = ["A 600 price=990", "A 400 price=1015"]
REPRICED = [report("S2", price="1100", replaces="S"), answer("manager", "S2")]
ASKED = [allocate(), *affirmed(), allocate("J2", EVEN, replaces="J")]
BUST = [cancel("broker", "S"), answer("manager", "XS")]
TENFOLD = report("S2", ["A 6000", "B 400"], quantity="6400", replaces="S")
SOUND = {
    "only a quantity in common": [
        *singly(**NONE),
        allocate(funds=["C 600", "D 70"], quantity="670", price="990", **NONE),
    ],
    "a corrected notice gains its funds": [
        state("broker", "notice", "N", price="990"),
        state("broker", "notice", "N2", replaces="N"),
        report("S", replaces="N2"),
        figures("J"),
    ],
    "a user gives up other charges": [
        figures("J", FREE_A),
        report("S"),
        cancel("manager", "J"),
        affirm(how="staff"),
    ],
    "a rebooked price is affirmed": [
        allocate(),
        *affirmed(),
        *BUST,
        *affirmed("S2", how="deliberate", price="1100"),
    ],
    "a user affirms a rebooked side": [
        allocate(),
        *affirmed(),
        *BUST,
        *affirmed("S2", how="staff", side="sell"),
    ],
    "a held trade is rebooked as allocated": [allocate(), *affirmed(funds=EVEN), *BUST, *affirmed("S2")],
    "another request is taken back": [
        *ASKED,
        cancel("manager", "J2"),
        *affirmed("S2", how="deliberate", price="1100", replaces="S"),
    ],
    "a user affirms what was taken back": [
        *ASKED,
        cancel("manager", "J2"),
        *affirmed("S2", EVEN, how="staff", replaces="S"),
    ],
    "the first figures are affirmed again": [
        *ASKED,
        *affirmed("S2", EVEN, replaces="S"),
        *affirmed("S3", how="deliberate", replaces="S2"),
    ],
    "a higher quantity has explicit consent": [*AGREED, TENFOLD, answer("manager", "S2")],
    "its block is accepted deliberately": [*AGREED, TENFOLD, accept_block("S2", "deliberate")],
    "a system consents to a price that it restates": [
        *AGREED,
        REPRICED[0],
        consent("manager", "S2", "automatic"),
        figures("J2", price="1100", replaces="J"),
    ],
    "a system affirms charges that it has not stated": [
        allocate(),
        *affirmed(),
        *affirmed("S2", FREE_A, replaces="S"),
    ],
    "a system affirms charges after a decided price": [
        allocate(),
        *affirmed(),
        *affirmed("S2", how="staff", price="1100", replaces="S"),
        *affirmed("S3", FREE_A, price="1100", replaces="S2"),
    ],
    "a system affirms a yen more": [figures("J", YEN_MORE), *affirmed()],
    "the next order is cancelled": [
        *singly(**NONE),
        allocate(funds=["A 70"], quantity="70", price="990", **NONE),
        cancel("manager", "J"),
    ],
    "a smaller order is bust": [fill(quantity="300"), cancel("broker", "E"), *affirmed(**NONE)],
    "only affirmed": affirmed(),
    "allocated and affirmed": [allocate(), *affirmed()],
    "other charges are affirmed": [figures("J", FREE_A), *affirmed(how="deliberate")],
    "a rounded price is affirmed": [allocate(price="1000.004"), *affirmed()],
    "charges were corrected before the confirmation": [
        figures("J", YEN_MORE),
        figures("J2", FREE_A, replaces="J"),
        *affirmed(how="deliberate"),
    ],
    "a replacement changes no figure": [
        figures("J", FREE_A),
        report("S"),
        figures("J2", FREE_A, replaces="J"),
        affirm(how="deliberate"),
    ],
    "a user accepts a corrected price": [
        *CROSSED,
        allocate("J2", price="990", replaces="J"),
        affirm(how="staff"),
    ],
    "a late amount differs by two yen": [*affirmed(), figures("J", ["A 600 commission=602", "B 400"])],
    "funds at their own prices": [allocate(), *affirmed(funds=["A 600 price=990", "B 400 price=1015"])],
    "one fund at two prices": [allocate(funds=PRICES), *affirmed(funds=PRICES)],
    "a trade for each price": [
        *singly("K", PRICES[:1]),
        *singly("L", PRICES[1:]),
        allocate(funds=["A 1000"]),
    ],
    "another order is open": [allocate(funds=HALF, quantity="500", **O2), *affirmed()],
    "another order is confirmed later": [allocate(**O2), *singly(), *affirmed(**O2)],
    "other funds are confirmed later": [
        allocate(funds=["C 70"], quantity="70", **NONE),
        *singly(**NONE),
        *affirmed(funds=["C 70"], quantity="70", **NONE),
    ],
    "the broker's rebooking is affirmed first": [
        *AGREED,
        cancel("broker", "S"),
        cancel("manager", "J"),
        *affirmed("S2", FREE_A),
    ],
    "consent beside a second block": [
        figures("K", HALF, quantity="500"),
        *AGREED,
        report("T", HALF, quantity="500"),
        *REPRICED,
    ],
    "consent beside an open slice": [*AGREED, figures("K", HALF, quantity="500"), *REPRICED],
    "consent to a new fund beside an open slice": [
        *AGREED,
        figures("K", ["C 70"], quantity="70"),
        report("S2", ["A 600", "C 400"], replaces="S"),
        answer("manager", "S2"),
    ],
    "an amended price is affirmed": [
        allocate(),
        *affirmed(),
        *affirmed("S2", how="deliberate", price="1100", replaces="S"),
    ],
    "an amended trade date is affirmed": [
        allocate(),
        *affirmed(),
        *affirmed("S2", how="deliberate", trade_date="2026-11-19", replaces="S"),
    ],
    "a user affirms an amended side": [
        allocate(),
        *affirmed(),
        *affirmed("S2", how="staff", side="sell", replaces="S"),
    ],
    "a user affirms an amended security": [
        allocate(),
        *affirmed(),
        *affirmed("S2", how="staff", isin=SONY, replaces="S"),
    ],
    "consent to another side": [
        allocate(),
        *affirmed(),
        report("S2", side="sell", replaces="S"),
        answer("manager", "S2"),
    ],
    "both amend the side": [
        allocate(),
        *affirmed(),
        allocate("J2", side="sell", replaces="J"),
        *affirmed("S2", side="sell", replaces="S"),
    ],
    "both amend the security": [
        allocate(),
        *affirmed(),
        allocate("J2", isin=SONY, replaces="J"),
        *affirmed("S2", isin=SONY, replaces="S"),
    ],
    "nothing in common": [allocate(funds=["C 70"], quantity="70", price="990", **NONE), *singly(**NONE)],
    "another order was cancelled": [allocate(**O2), cancel("manager", "J"), *affirmed()],
    "a sale is open": [allocate(funds=HALF, quantity="500", side="sell", **NONE), *affirmed(**NONE)],
    "other figures were cancelled and allocated again": [
        allocate(funds=HALF, quantity="500", **NONE),
        cancel("manager", "J"),
        allocate("J2", **NONE),
        *affirmed(**NONE),
    ],
    "cancelled and rebooked": [*CROSSED, cancel("manager", "J"), allocate("J2"), affirm()],
    "an equal slice was cancelled": [
        *AGREED,
        *singly(**NONE),
        cancel("manager", "J"),
        answer("broker", "XJ"),
    ],
    "consent to another price": [*AGREED, *REPRICED],
    "a dropped line ends by consent": [*DROPPED, *REPRICED],
    "a dropped amount ends by consent": [
        *DROPPED,
        report("S2", FREE_A, replaces="S"),
        answer("manager", "S2"),
    ],
    "amended and amended back": [
        *AGREED,
        figures("J2", EVEN, replaces="J"),
        answer("broker", "J2"),
        report("S2", replaces="S"),
        answer("manager", "S2"),
    ],
    "the broker consents after repeating its report": [
        *AGREED,
        single("K", "A 600"),
        figures("J2", EVEN, replaces="J"),
        answer("broker", "J2"),
    ],
    "a pending request": [*AGREED, cancel("manager", "J")],
    "a request is taken back": [*AGREED, figures("J2", EVEN, replaces="J"), cancel("manager", "J2")],
    "a consent gives up a request": [*AGREED, figures("J2", EVEN, replaces="J"), *REPRICED],
    "a refused request is then met": [
        *AGREED,
        figures("J2", price="1100", replaces="J"),
        answer("broker", "J2", agreed=False),
        *REPRICED,
    ],
    "a refused request is corrected": [
        *AGREED,
        figures("J2", EVEN, replaces="J"),
        answer("broker", "J2", agreed=False),
        figures("J3", FREE_A, replaces="J2"),
        answer("broker", "J3"),
    ],
    "amended to another security": [
        *AGREED,
        figures("J2", isin=SONY, replaces="J"),
        report("S2", isin=SONY, replaces="S"),
    ],
    "the same account again": [
        *affirmed(),
        figures("J", account(7001)),
        figures("J2", account(7001), replaces="J"),
    ],
    "a report is corrected to the trade": [fill(price="900"), fill("E2", replaces="E"), *singly(**NONE)],
    "a bust and a new fill": [fill(), cancel("broker", "E"), fill("E2"), *AGREED],
    "another order is bust": [fill(order="O2"), cancel("broker", "E"), *AGREED],
    "a bust at another price": [fill(price="900"), cancel("broker", "E"), *singly(**NONE)],
    "a sale is bust": [fill(side="sell"), cancel("broker", "E"), *singly(**NONE)],
    "an equal report remains": [fill(), fill("E2", "O2"), *singly(**NONE), cancel("broker", "E")],
    "the order goes on": [fill(), *singly(**NONE), fill("E2", quantity="2000", price="1010", replaces="E")],
    "a notice gains its funds": [state("broker", "notice", "N"), report("S", replaces="N"), figures("J")],
}

HELD = {
    "raised": {
        "an amendment is affirmed": [*AGREED, TENFOLD, affirm("S2")],
        "a system consents to it": [*AGREED, TENFOLD, consent("manager", "S2", "automatic")],
        "a system accepts its block": [*AGREED, TENFOLD, accept_block("S2", "automatic")],
        "a rebooking is affirmed": [*AGREED, *BUST, *affirmed("S2", ["A 6000", "B 400"], quantity="6400")],
        "a fund is added": [*AGREED, *affirmed("S2", [*FUNDS, "C 70"], quantity="1070", replaces="S")],
        "a correction is undone": [
            *ASKED,
            *affirmed("S2", EVEN, replaces="S"),
            *affirmed("S3", replaces="S2"),
        ],
    },
    "cancelled": {
        "crossed": [*CROSSED, cancel("manager", "J"), affirm(how="deliberate")],
        "other figures were cancelled before": [
            allocate(funds=HALF, quantity="500", **NONE),
            cancel("manager", "J"),
            *affirmed(**NONE),
        ],
        "a withdrawn trade is repeated": [
            allocate(),
            *affirmed(funds=EVEN),
            cancel("manager", "J"),
            answer("broker", "XJ"),
            *affirmed("S2", EVEN),
        ],
        "a late line with the price": [
            *singly(**NONE),
            allocate(funds=["A 70"], quantity="70", **NONE),
            cancel("manager", "J"),
        ],
        "a late line with the quantity": [
            *singly(**NONE),
            allocate(funds=["A 600"], quantity="600", price="990", **NONE),
            cancel("manager", "J"),
        ],
        "other charges": [
            figures("J", FREE_A),
            report("S"),
            cancel("manager", "J"),
            affirm(how="deliberate"),
        ],
        "crossed by a user": [*CROSSED, cancel("manager", "J"), affirm(how="staff")],
        "before the confirmation": [allocate(**NONE), cancel("manager", "J"), *affirmed(**NONE)],
        "other figures of the order": [allocate(funds=EVEN), cancel("manager", "J"), *affirmed()],
        "other figures, after the confirmation": [
            allocate(funds=EVEN, **NONE),
            report("S", **NONE),
            cancel("manager", "J"),
            affirm(),
        ],
        "other funds": [allocate(funds=["C 1000"]), cancel("manager", "J"), *affirmed()],
        "an equal line of another order is open": [
            *CROSSED,
            allocate("J2", **O2),
            cancel("manager", "J"),
            affirm(),
        ],
        "a dropped allocation": [*DROPPED, cancel("manager", "J")],
        "a dropped allocation, by its first reference": [
            *DROPPED,
            figures("J2", YEN_MORE, replaces="J"),
            cancel("manager", "J"),
        ],
        "a dropped allocation, after an amendment": [*DROPPED, *REPRICED, cancel("manager", "J")],
        "a system's consent overrules it": [
            *AGREED,
            cancel("manager", "J"),
            REPRICED[0],
            consent("manager", "S2", "automatic"),
        ],
        "confirmed anew": [*AGREED, cancel("manager", "J"), answer("broker", "XJ"), *affirmed("S2", FREE_A)],
        "a bust trade is confirmed again": [
            *AGREED,
            cancel("broker", "S"),
            cancel("manager", "J"),
            *affirmed("S2"),
        ],
    },
    "replaced": {
        "a request is overruled": [
            *AGREED,
            figures("J2", EVEN, replaces="J"),
            report("S2", FREE_A, replaces="S"),
            affirm("S2", "deliberate"),
        ],
        "a dropped fund is confirmed as new": [
            allocate(),
            *singly(),
            figures("J2", FUNDS[:1], quantity="600", replaces="J"),
            answer("broker", "J2"),
            *singly("L", FUNDS[1:]),
        ],
        "into another deal": [
            allocate(**NONE),
            allocate("J2", isin=SONY, replaces="J", **O2),
            *affirmed(**NONE),
        ],
        "before the confirmation": [
            allocate(),
            allocate("J2", EVEN, replaces="J"),
            *affirmed(how="deliberate"),
        ],
    },
    "other_figures": {
        "a system consents to a new price": [*AGREED, REPRICED[0], consent("manager", "S2", "automatic")],
        "a system affirms a rebooked price": [allocate(), *affirmed(), *BUST, *affirmed("S2", price="1100")],
        **{
            f"a system affirms an amendment of {name}": [
                allocate(),
                *affirmed(),
                *affirmed("S2", replaces="S", **other),
            ]
            for name, other in {
                "the price": {"price": "1100"},
                "the settlement date": {"settlement_date": LATER},
                "the trade date": {"trade_date": "2026-11-19"},
                "the quantity": {"funds": HALF, "quantity": "500"},
            }.items()
        },
        "a user accepts only later charges": [
            allocate(),
            *affirmed(),
            *affirmed("S2", price="1100", replaces="S"),
            *affirmed("S3", FREE_A, how="staff", price="1100", replaces="S2"),
        ],
        "corrected by a new trade": [
            allocate(funds=HALF, quantity="500", **NONE),
            *singly(**NONE),
            *affirmed(funds=HALF, quantity="500", **NONE),
        ],
        "its fund is corrected by a new trade": [
            allocate(funds=["C 600", "D 100"], quantity="700", **NONE),
            *singly(**NONE),
            *affirmed(funds=["C 600", "D 100"], quantity="700", **NONE),
        ],
        "an amended side": [
            allocate(),
            *affirmed(),
            *affirmed("S2", how="deliberate", side="sell", replaces="S"),
        ],
        "an amended security": [
            allocate(),
            *affirmed(),
            *affirmed("S2", how="deliberate", isin=SONY, replaces="S"),
        ],
        "only a fund in common": [
            allocate(funds=["A 70"], quantity="70", price="990", **NONE),
            *singly(**NONE),
        ],
        "only the price in common": [allocate(funds=["C 70"], quantity="70", **NONE), *singly(**NONE)],
        "a rebooked side": [allocate(), *affirmed(), *BUST, *affirmed("S2", how="deliberate", side="sell")],
        "a held trade is rebooked": [
            allocate(),
            *affirmed(funds=EVEN),
            *BUST,
            *affirmed("S2", EVEN, price="990"),
        ],
        "a held trade is repeated": [allocate(), *affirmed(funds=EVEN), *BUST, *affirmed("S2", EVEN, **NONE)],
        "a request is corrected back": [
            *ASKED,
            allocate("J3", replaces="J2"),
            *affirmed("S2", EVEN, replaces="S"),
        ],
        "a request is taken back": [*ASKED, cancel("manager", "J2"), *affirmed("S2", EVEN, replaces="S")],
        "restated after an amendment": [
            *AGREED,
            REPRICED[0],
            figures("J2", replaces="J"),
            affirm("S2", "deliberate"),
        ],
        "a cent": [allocate(price="1000.01"), *affirmed()],
        "a bond's price": [allocate(price="0.9951", bond=True), *affirmed(price="0.995", bond=True)],
        "side": [allocate(), *affirmed(how="deliberate", side="sell")],
        "side, without references": [allocate(**NONE), *singly(how="deliberate", side="sell", **NONE)],
        "security": [allocate(), *affirmed(how="deliberate", isin=SONY)],
        "a crossed correction": [
            allocate(price="980"),
            report("S"),
            allocate("J2", price="990", replaces="J"),
            affirm(how="deliberate"),
        ],
        "a late allocation": [*affirmed(how="deliberate"), allocate(funds=EVEN)],
        "a late allocation to other funds": [*singly(), allocate(funds=["C 1000"])],
        "late funds change places": [*singly(), allocate(funds=["A 1000"])],
        "a user has not seen it": [
            allocate(funds=HALF, quantity="500", **NONE),
            *singly(how="staff", **NONE),
        ],
        "the second of two equal slices": [*AGREED, allocate("J2"), *affirmed("S2", EVEN)],
        "its cancellation is refused": [
            allocate(),
            *affirmed(price="1100"),
            cancel("manager", "J"),
            answer("broker", "XJ", agreed=False),
        ],
    },
    "other_amount": {
        "a system affirms other charges": [figures("J", FREE_A), *affirmed()],
        "a system affirms amended charges": [*AGREED, *affirmed("S2", FREE_A, replaces="S")],
        "three yen": [*affirmed(), figures("J", ["A 600 commission=603", "B 400"])],
        "a crossed correction": [
            figures("J", YEN_MORE),
            report("S"),
            figures("J2", FREE_A, replaces="J"),
            affirm(),
        ],
    },
    "other_account": {
        "changed": [*affirmed(), figures("J", account(7001)), figures("J2", account(7002), replaces="J")],
    },
    "report_changed": {
        "bust before the booking": [fill(), cancel("broker", "E"), *AGREED],
        "another order cannot cover it": [fill(), fill("E2", "O2"), cancel("broker", "E"), *AGREED],
        "nor can a block's notice": [fill(), cancel("broker", "E"), state("broker", "notice", "N"), *AGREED],
        "bust, without order numbers": [fill(), *singly(**NONE), cancel("broker", "E")],
        "quantity": [fill(), *singly(**NONE), fill("E2", quantity="900", replaces="E")],
        "price": [fill(), *singly(**NONE), fill("E2", price="1001", replaces="E")],
        "date": [fill(), *singly(**NONE), fill("E2", settlement_date=LATER, replaces="E")],
        "price of an order booked in part": [
            fill(),
            *singly(funds=HALF, **NONE),
            fill("E2", price="1001", replaces="E"),
        ],
        "one of two orders in an average": [
            fill(quantity="600", price="990"),
            fill("E2", "O2", quantity="400", price="1015"),
            *singly(**NONE),
            cancel("broker", "E"),
        ],
    },
}
