"""Conversations that change a trade on matching/6, for the matching alone and for a node.

The trade is 1,000 shares at 1,000 yen, with a commission of 0.1 % and a tenth of that as tax.
"""

from typing import Any, NamedTuple

FUNDS, FREE_A, FREE_B = ["A 600", "B 400"], ["A 600 commission=0", "B 400"], ["A 600", "B 400 commission=0"]
USUAL = (600_660, 400_440)


class Step(NamedTuple):
    """One raw message. status: the trade's afterwards. nets: the amounts to settle; None if not checked."""

    party: str
    messages: list[dict[str, Any]]
    status: str | None = None
    nets: tuple[int, ...] | None = None

    def gives(self, status: str, *nets: int) -> "Step":
        """Return the step with what is expected after it."""
        return self._replace(status=status, nets=nets)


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
