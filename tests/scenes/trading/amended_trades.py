"""Conversations that change a trade on matching/6, for the matching alone and for a node.

The trade is 1,000 shares at 1,000 yen, with a commission of 0.1 % and a tenth of that as tax.
"""

from typing import Any, NamedTuple

from canonical.contracts.facade import Feature, has_feature

FUNDS, FREE_A, FREE_B = ["A 600", "B 400"], ["A 600 commission=0", "B 400"], ["A 600", "B 400 commission=0"]
USUAL = (600_660, 400_440)


class Step(NamedTuple):
    """One raw message. status: the trade's afterwards. nets: the amounts to settle; None if not checked."""

    party: str
    messages: list[dict[str, Any]]
    status: str | None = None
    nets: tuple[int, ...] | None = None
    drafted: tuple[str, tuple[int, ...]] | None = None
    equal_status: str | None = None

    def gives(self, status: str, *nets: int) -> "Step":
        """Return the step with what is expected after it."""
        return self._replace(status=status, nets=nets)

    def with_drafts(self, status: str, *nets: int) -> "Step":
        """Return the step with what is expected instead from matching/8 on."""
        return self._replace(drafted=(status, nets or self.nets or ()))

    def with_equal_books(self, status: str) -> "Step":
        """Return the step with the status that is expected instead from matching/9 on."""
        return self._replace(equal_status=status)

    def under(self, contract: str) -> "Step":
        """Return the step with what a matching version is expected to give."""
        if self.equal_status and has_feature(contract, Feature.EQUAL_BOOKS):
            return self._replace(status=self.equal_status)
        has_drafts = self.drafted and contract not in ("matching/6", "matching/7")
        return self.gives(self.drafted[0], *self.drafted[1]) if has_drafts else self


def state(party: str, kinds: str, reference: str, funds: list[str] = FUNDS, **more: Any) -> Step:
    trade = {"links": {"client_order": "O1"}, "quantity": "1000", "price": "1000", "funds": funds}
    return Step(party, [{kind: reference} | trade | more for kind in kinds.split()])


def report(reference: str, funds: list[str] = FUNDS, **more: Any) -> Step:
    return state("broker", "notice confirmation", reference, funds, **more)


def single(reference: str, fund: str, **more: Any) -> Step:
    return state("broker", "confirmation", reference, [fund], block=False, **more)


def figures(reference: str, funds: list[str] = FUNDS, **more: Any) -> Step:
    return state("manager", "instruction calculation", reference, funds, **more)


def answer(party: str, request: str, *, agreed: bool = True) -> Step:
    return Step(party, [{"change_response": f"Y{request}", "answers": request, "agreed": agreed}])


def cancel(party: str, reference: str) -> Step:
    return Step(party, [{"cancellation": f"X{reference}", "cancels": reference}])


def bank(reference: str, answers: str, *, affirmed: bool = True) -> Step:
    return Step("manager", [{"trust_bank": reference, "answers": answers, "affirmed": affirmed}])


NEAR = {"compare": {"fund": {one: {"code": "MNMX", "below": 5, "above": 5} for one in ("commission", "net")}}}
WITH_BANK = {"agreeing": {"trust_bank_affirms": True}}
AUTOMATIC = {
    "commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]},
    "agreeing": {"auto_affirm": True, "confirm_by_calculation": True},
}
CONSENTED = [figures("J"), report("S"), report("S2", FREE_A, replaces="S"), answer("manager", "S2")]
REVISED = [
    *CONSENTED[:2],
    bank("T", "S").gives("MAGR", *USUAL),
    CONSENTED[2],
    CONSENTED[3].gives("PEND", 400_440),
]
CALCULATED = [state("manager", "instruction", "L"), state("broker", "notice", "N").gives("MAGR", *USUAL)]

CONVERSATIONS: dict[str, tuple[dict[str, Any], list[Step]]] = {
    "a restated fund keeps its tolerated amount": (
        NEAR,
        [
            figures("J"),
            report("S", ["A 600 commission=605", "B 400"]).gives("MAGR", *USUAL),
            report("S2", ["A 600 commission=605", "B 400 commission=0"], replaces="S"),
            answer("manager", "S2").gives("MAGR", 600_660, 400_000),
            report("S3", ["A 600 commission=603", "B 400 commission=0"], replaces="S2"),
            answer("manager", "S3").gives("MAGR", 600_663, 400_000),
        ],
    ),
    "each party changes the trade after its consent": (
        {},
        [
            *CONSENTED,
            figures("J2", FREE_B, replaces="J").gives("CREQ", 600_000, 400_440),
            answer("broker", "J2").gives("MAGR", 600_660, 400_000),
            cancel("broker", "S2").gives("CREQ", 600_660, 400_000),
            answer("manager", "XS2").gives("CANA"),
        ],
    ),
    "a cancelled consent asks to cancel": (
        {},
        [*CONSENTED, cancel("manager", "YS2"), answer("broker", "XYS2").gives("CANA")],
    ),
    "a revised trade stays binding": (
        WITH_BANK,
        [
            *REVISED,
            cancel("broker", "S2").gives("CREQ", 400_440),
            bank("T2", "S2").gives("rejection", 400_440),
            answer("manager", "XS2", agreed=False).gives("PEND", 400_440),
            bank("T3", "S2").gives("MAGR", 600_000, 400_440),
        ],
    ),
    "a veto reopens a revised trade": (WITH_BANK, [*REVISED, bank("T2", "S2", affirmed=False).gives("MISM")]),
    "an affirmation ends with its confirmation": (
        {},
        [
            figures("J", FREE_A),
            state("broker", "notice", "N"),
            single("K1", "A 600"),
            Step("manager", [{"affirmation": "U", "answers": "K1", "affirmed": True}]).gives("PEND"),
            single("K3", FREE_A[0], replaces="K1"),
            single("K2", "B 400").gives("MAGR", 600_000, 400_440),
        ],
    ),
    "an equal side ends a dispute": (
        {},
        [
            report("S"),
            Step("manager", [{"block_response": "D", "answers": "S", "agreed": False}]).gives("MISM"),
            figures("J").gives("MAGR", *USUAL),
        ],
    ),
    "single confirmations follow the calculation": (
        AUTOMATIC,
        [
            *CALCULATED,
            single("K1", "A 600").gives("MAGR", *USUAL),
            single("K2", FREE_B[1]).gives("rejection", *USUAL),
            single("K3", FREE_A[0], replaces="K1"),
            answer("manager", "K3").gives("MAGR", 600_000, 400_440),
        ],
    ),
    "a new price is calculated again": (
        AUTOMATIC,
        [
            *CALCULATED,
            state("broker", "notice", "N2", replaces="N", price="1100"),
            answer("manager", "N2").gives("MAGR", 660_726, 440_484),
            state("manager", "instruction", "L2", replaces="L", price="1200", settlement_date="2026-11-27"),
            answer("broker", "L2").gives("MAGR", 720_792, 480_528),
        ],
    ),
}
"""The rules and steps of each conversation."""


def notice(reference: str, **more: Any) -> Step:
    return state("broker", "notice", reference, **more)


def mt515(reference: str, fund: str, **more: Any) -> Step:
    """Confirm one fund of a named block, as a node reads an MT515."""
    more = {"links": {"client_order": "O1", "broker_block": "M"}, "quantity": fund.split()[1]} | more
    return Step("broker", notice(reference, **more).messages + single(reference, fund, **more).messages)


LATE = {"settlement_date": "2026-11-27"}
STEPPED, SPLIT = ["A 600", "B 400 step_out=yes"], ["A 600 price=996", "A 400 price=1006"]
ONE_FUND = [notice("N"), single("K", "A 1000"), figures("J", ["A 1000"])]
SINGLES = [notice("N"), single("K", "A 600"), single("L", "B 400"), figures("J")]
REALLOCATED = [
    mt515("C", "A 1000"),
    figures("J", ["A 1000"]),
    figures("J2", replaces="J"),
    answer("broker", "J2"),
]
ACCEPTED = [*SINGLES, figures("J2", FREE_A, replaces="J"), answer("broker", "J2")]
REPRICED = [*ONE_FUND[1:], figures("J2", ["A 1000"], replaces="J", price="1100"), answer("broker", "J2")]
AMENDED = (600_000, 400_440)
BOND = {"bond": True, "price": "1"}

CORRECTIONS: dict[str, list[Step]] = {
    "an outdated confirmation is cancelled and sent anew": [
        *ACCEPTED,
        cancel("broker", "K").gives("CREQ", *AMENDED),
        single("K2", FREE_A[0]).gives("MAGR", *AMENDED),
        single("K3", FREE_A[0]).gives("rejection", *AMENDED).with_drafts("receipt"),
        single("K4", "A 600", replaces="K2").gives("CREQ", *AMENDED),
        answer("manager", "K4").gives("MAGR", *USUAL),
        cancel("broker", "L").gives("CREQ", *USUAL),
    ],
    "the new confirmation comes before the cancellation": [
        *ACCEPTED,
        single("K1", "A 600").gives("rejection", *AMENDED),
        single("K2", FREE_A[0]).gives("MAGR", *AMENDED),
        cancel("broker", "K").gives("MAGR", *AMENDED),
        cancel("broker", "K2").gives("CREQ", *AMENDED),
    ],
    "the only confirmation is cancelled after a consent": [
        *REPRICED,
        cancel("broker", "K").gives("CREQ", 1_101_210),
        answer("manager", "XK").gives("CANA"),
    ],
    "a confirmation that applies again is cancelled": [
        *REPRICED,
        figures("J3", ["A 1000"], replaces="J2"),
        answer("broker", "J3"),
        cancel("broker", "K").gives("CREQ", 1_001_100),
        answer("manager", "XK").gives("CANA"),
    ],
    "a new confirmation turns a cancellation into an amendment": [
        *REPRICED,
        cancel("broker", "K"),
        single("K2", "A 1000 commission=0", price="1100").gives("CREQ", 1_101_210),
        answer("manager", "XK").gives("CREQ", 1_101_210),
        answer("manager", "K2").gives("MAGR", 1_100_000),
        cancel("broker", "K2"),
        answer("manager", "XK2").gives("CANA"),
    ],
    "another fund's confirmation leaves a cancellation pending": [
        *ACCEPTED,
        cancel("broker", "K"),
        single("L2", "B 400", replaces="L"),
        answer("manager", "XK").gives("MAGR", 400_440),
    ],
    **{
        f"consent lowers the quantity of {name}": [
            figures("J", ["A 1000"]),
            confirmation,
            figures("J2", ["A 600"], replaces="J", quantity="600"),
            answer("broker", "J2").gives("MAGR", 600_660),
        ]
        for name, confirmation in (
            ("a confirmation", single("K", "A 1000")),
            ("a report", report("S", ["A 1000"])),
            ("an MT515", mt515("C", "A 1000")),
        )
    },
    "an outdated MT515 is cancelled and sent anew": [
        mt515("C", "A 600"),
        mt515("D", "B 400"),
        *ACCEPTED[3:],
        cancel("broker", "C").gives("CREQ", *AMENDED),
        mt515("C2", FREE_A[0]).gives("MAGR", *AMENDED),
        answer("manager", "XC").gives("receipt", *AMENDED),
        cancel("broker", "C2"),
        answer("manager", "XC2").gives("MAGR", 400_440),
    ],
    "a new MT515 comes before the cancellation": [
        mt515("C", "A 1000"),
        *REPRICED[1:],
        mt515("C2", "A 1000", price="1100").gives("MAGR", 1_101_210),
        cancel("broker", "C").gives("MAGR", 1_101_210),
        cancel("broker", "C2"),
        answer("manager", "XC2").gives("CANA"),
    ],
    "an MT515 is cancelled, sent anew and cancelled again": [
        mt515("C", "A 1000"),
        *REPRICED[1:],
        cancel("broker", "C"),
        mt515("C2", "A 1000", price="1100").gives("MAGR", 1_101_210),
        cancel("broker", "C2"),
        answer("manager", "XC2").gives("CANA"),
    ],
    "the MT515 of a removed fund is cancelled": [
        *REALLOCATED[:2],
        figures("J2", ["B 1000"], replaces="J"),
        answer("broker", "J2"),
        cancel("broker", "C").gives("MAGR", 1_001_100),
    ],
    "a consent outdates a repetition": [
        *CONSENTED[:2],
        *SINGLES[1:3],
        *ACCEPTED[4:],
        cancel("broker", "K").gives("CREQ", *AMENDED),
        single("K2", FREE_A[0]).gives("MAGR", *AMENDED),
        single("L2", FREE_B[1], replaces="L"),
        answer("manager", "L2").gives("MAGR", 600_000, 400_000),
    ],
    "a cancelled fund is no consent to its amendment": [
        *ACCEPTED[:-1],
        cancel("broker", "K").gives("rejection", *USUAL).with_drafts("CREQ"),
        answer("broker", "J2").gives("MAGR", *AMENDED),
    ],
    "two confirmations are cancelled, then both sent anew": [
        *SINGLES,
        figures("J2", ["A 700", "B 300"], replaces="J"),
        answer("broker", "J2"),
        cancel("broker", "K"),
        cancel("broker", "L").gives("CREQ", 700_770, 300_330),
        single("K2", "A 700").gives("MAGR", 700_770, 300_330).with_drafts("CREQ"),
        single("L2", "B 300").gives("MAGR", 700_770, 300_330),
    ],
    "a fund that both have cancelled is stated anew by both": [
        mt515("C", "A 600"),
        mt515("D", "B 400"),
        *ACCEPTED[3:],
        cancel("broker", "C"),
        answer("manager", "XC").gives("MAGR", 400_440),
        mt515("C2", FREE_A[0]),
        figures("I", FREE_A[:1], quantity="600").gives("MAGR", 600_000, 400_440),
    ],
    "a cancelled fund is confirmed anew": [
        *SINGLES,
        cancel("broker", "L"),
        answer("manager", "XL").gives("MAGR", 600_660),
        single("L2", FREE_B[1]).gives("CREQ", 600_660),
        answer("manager", "L2").gives("MAGR", 600_660, 400_000),
    ],
    "a cancelled fund is allocated anew": [
        *CONSENTED[:2],
        Step("manager", [{"cancellation": "X", "cancels": "J", "account": "B"}]),
        answer("broker", "X").gives("MAGR", 600_660),
        figures("I", ["B 400"], quantity="400").gives("CREQ", 600_660),
        answer("broker", "I").gives("MAGR", *USUAL),
    ],
    "only the request that has consent is carried out": [
        *SINGLES,
        single("K2", FREE_A[0], replaces="K"),
        cancel("broker", "L"),
        answer("manager", "XL", agreed=False).gives("CREQ", *USUAL),
        answer("manager", "K2").gives("MAGR", *AMENDED),
    ],
    "a cancellation refuses the counterparty's amendment": [
        *CONSENTED[:3],
        cancel("manager", "J").gives("CREQ", *USUAL),
        answer("broker", "XJ").gives("CANA").with_drafts("NMAT"),  # the amendment becomes an open trade
    ],
    "an order's second block is confirmed singly": [
        *ONE_FUND,
        single("L", "A 1000", price="1100"),
        figures("I", ["A 1000"], price="1100").gives("MAGR", 1_101_210),
    ],
    "equal confirmations need no second consent": [
        *ACCEPTED,
        single("K2", FREE_A[0], replaces="K").gives("MAGR", *AMENDED),
        single("L2", "B 400", replaces="L").gives("MAGR", *AMENDED),
        single("L3", "B 400", replaces="L2", **LATE).gives("CREQ", *AMENDED),
    ],
    "an equal allocation needs no second consent": [
        *CONSENTED,
        figures("J2", FREE_A, replaces="J").gives("MAGR", *AMENDED),
        figures("J3", replaces="J2").gives("CREQ", *AMENDED),
        answer("broker", "J3").gives("MAGR", *USUAL),
    ],
    "a notice is corrected after a consent": [
        *ACCEPTED,
        notice("N1", replaces="N").gives("MAGR", *AMENDED),
        notice("N2", replaces="N1", price="1100").gives("CREQ", *AMENDED),
        answer("manager", "N2").gives("MISM"),
        single("K2", "A 600", replaces="K", price="1100"),
        single("L2", "B 400", replaces="L", price="1100"),
        figures("J3", replaces="J2", price="1100").gives("MAGR", 660_726, 440_484),
    ],
    "a cancelled fund is no consent about another": [
        *ACCEPTED[:-1],
        cancel("broker", "L").gives("rejection", *USUAL).with_drafts("CREQ"),
        answer("broker", "J2").gives("MAGR", *AMENDED),
    ],
    "a partial bust, then both corrections": [
        notice("N", links={"client_order": "O1", "execution": "E"}),
        report("S", ["A 1000"]),
        figures("J", ["A 1000"]),
        notice("N2", replaces="N", quantity="600"),
        answer("manager", "N2").gives("MISM"),
        report("S2", ["A 600"], replaces="S", quantity="600"),
        figures("J2", ["A 600"], replaces="J", quantity="600").gives("MAGR", 600_660),
    ],
    "an equal allocation crosses a notice's price": [
        *ONE_FUND,
        notice("N2", replaces="N", price="1100"),
        figures("J2", ["A 1000"], replaces="J", price="1200")
        .gives("rejection", 1_001_100)
        .with_drafts("CREQ"),
        figures("J3", ["A 1000"], replaces="J", price="1100").gives("MISM").with_drafts("CREQ", 1_001_100),
        single("K2", "A 1000", replaces="K", price="1100").gives("MAGR", 1_101_210),
    ],
    "an equal allocation crosses a partial bust": [
        *ONE_FUND,
        notice("N2", replaces="N", quantity="600"),
        figures("J2", ["A 600"], replaces="J", quantity="600").gives("DISQ").with_drafts("CREQ", 1_001_100),
        single("K2", "A 600", replaces="K").gives("MAGR", 600_660),
    ],
    "an equal allocation crosses a notice's date": [
        *SINGLES,
        notice("N2", replaces="N", **LATE),
        figures("J2", FREE_A, replaces="J", **LATE).gives("rejection", *USUAL).with_drafts("CREQ"),
        figures("J3", replaces="J", **LATE).gives("MAGR", *USUAL),
    ],
    "an equal allocation crosses a confirmation's price": [
        *ONE_FUND,
        single("K2", "A 1000", replaces="K", price="1100"),
        figures("J2", ["A 1000"], replaces="J", price="1100").gives("MAGR", 1_101_210),
    ],
    "a confirmation's price beside a step-out": [
        state("manager", "instruction", "J", STEPPED),
        *SINGLES[:2],
        Step("manager", [{"affirmation": "U", "answers": "K", "affirmed": True}]),
        single("K2", "A 600", replaces="K", price="1100"),
        answer("manager", "K2").gives("MAGR", 660_726),
    ],
    "a report without the stepped-out fund": [
        figures("J", [*FUNDS, "C 300 step_out=yes"], quantity="1300"),
        report("S").gives("MAGR", *USUAL),
        report("S2", replaces="S", price="1100"),
        answer("manager", "S2").gives("MAGR", 660_726, 440_484),
        report("S3", ["A 600"], replaces="S2", quantity="600"),
        answer("manager", "S3").gives("MAGR", 600_660),
    ],
    "the broker steps a fund out and in": [
        *CONSENTED[:2],
        report("S2", STEPPED, replaces="S"),
        answer("manager", "S2").gives("MAGR", 600_660),
        report("S3", replaces="S2"),
        answer("manager", "S3").gives("MAGR", *USUAL),
    ],
    "single confirmations change after a consent": [
        *SINGLES,
        figures("J2", FREE_B, replaces="J"),
        answer("broker", "J2"),
        single("K2", "A 600", replaces="K", price="1100").gives("CREQ", 600_660, 400_000),
        answer("manager", "K2").gives("MAGR", 660_726, 400_000),
        single("K3", "A 600", replaces="K").gives("rejection", 660_726, 400_000).with_drafts("CREQ"),
        answer("manager", "K3", agreed=False).gives("rejection", 660_726, 400_000).with_drafts("MAGR"),
        single("L2", "B 400", replaces="L"),
        answer("manager", "L2").gives("MAGR", 660_726, 400_440),
        cancel("broker", "N"),
        answer("manager", "XN").gives("CANA"),
    ],
    "a reallocated fund is confirmed": [
        *REALLOCATED,
        mt515("D", "B 400"),
        answer("manager", "D").gives("MAGR", *USUAL).with_equal_books("receipt"),
        mt515("C2", FREE_A[0], replaces="C"),
        answer("manager", "C2").gives("MAGR", 600_000, 400_440),
        cancel("broker", "D"),
        answer("manager", "XD").gives("MAGR", 600_000),
        cancel("broker", "C2"),
        answer("manager", "XC2").gives("CANA"),
    ],
    "a superseded confirmation cancels its own fund": [
        *REALLOCATED,
        cancel("broker", "C"),
        answer("manager", "XC").gives("MAGR", 400_440),
    ],
    "single allocations change after a consent": [
        figures("I", ["A 600"], quantity="600"),
        figures("J", ["B 400"], quantity="400"),
        *CONSENTED[1:],
        figures("J2", FREE_B[1:], replaces="J", quantity="400"),
        answer("broker", "J2").gives("MAGR", 600_000, 400_000),
        cancel("manager", "I"),
        answer("broker", "XI").gives("MAGR", 400_000),
        report("S3", FREE_B[1:], replaces="S2", quantity="400").gives("MAGR", 400_000),
    ],
    "both parties amend single funds in turn": [
        *SINGLES[1:3],
        figures("I", ["A 600"], quantity="600"),
        figures("J", ["B 400"], quantity="400"),
        single("K2", "A 600", replaces="K", price="1100"),
        answer("manager", "K2").gives("MAGR", 660_726, 400_440),
        figures("I2", FREE_A[:1], replaces="I", quantity="600"),
        answer("broker", "I2").gives("MAGR", 600_000, 400_440),
    ],
    "a fund's date moves with all its parts": [
        single("K", SPLIT[0]),
        single("L", SPLIT[1]),
        figures("J", SPLIT),
        single("K2", SPLIT[0], replaces="K", **LATE),
        single("L2", SPLIT[1], replaces="L", **LATE),
        answer("manager", "K2"),
        answer("manager", "L2").gives("MAGR", 1_001_098),
    ],
    "a notice moves a bill": [
        notice("N", **BOND),
        single("K", "A 1000", **BOND),
        figures("J", ["A 1000"], **BOND),
        notice("N2", replaces="N", **BOND, **LATE),
        answer("manager", "N2").gives("MAGR", 1001),
    ],
    "a bond's new date needs new interest": [
        notice("N", **BOND),
        single("K", "A 1000 accrued=5", **BOND),
        figures("J", ["A 1000 accrued=5"], **BOND),
        notice("N2", replaces="N", **BOND, **LATE),
        answer("manager", "N2").gives("MISM"),
        single("K2", "A 1000 accrued=7", replaces="K", **BOND, **LATE),
        Step("manager", [{"affirmation": "U", "answers": "K2", "affirmed": True}]).gives("MAGR", 1008),
    ],
    "an order's second block follows a consent": [
        *CONSENTED,
        figures("I"),
        report("T").gives("MAGR", *USUAL),
    ],
}
"""Further conversations under the default rules."""
