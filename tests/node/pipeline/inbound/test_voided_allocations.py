"""A new FIX allocation succeeds the one that AllocStatus (87) = 1 has voided, and no other.

A script has one message between semicolons: its reference, its funds with their quantities, and what differs
from the usual. J is the manager's, S the broker's with funds, B the broker's block alone, and E its execution
report. C confirms a fund, P rejects an allocation, and X cancels one. A burst begins after the slash, if any.
"""

import re
from dataclasses import replace
from datetime import date

import pytest
from desk_messages import CANCEL, REPLACE, restamp_fix
from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.desk_scene import BLOCK, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.tooling.waits import until
from scenes.trading.two_days import list_instructed, list_rejected
from simulated_desks import DESK_CLIENTS, FIX_42_CLIENTS, ROLES

FUNDS = dict(zip("AB", BLOCK.funds, strict=True))
KINDS = {"J": "J", "X": "J", "S": "AS", "B": "AS-block", "E": "8", "C": "AK"}
LINKS = {"CSV": "csv", "setr": "iso", "J42": "fix42"}
TERMS = {
    "thursday": {"trade_date": date(2026, 11, 19), "settlement_date": date(2026, 11, 24)},
    "sell": {"buys": False},
    "sony": {"isin": "JP3435000009"},
}
DIFFER = "S1 A700; J1 A900"
TWO_BREAKS = f"{DIFFER}; S2 A300 price=1010; J2 A400 price=1010"
UNCLEAR = "may take the place of your"


def reframe(raw, old, new):
    """Change a FIX message's fields."""
    body = re.search(r"\|(35=.*\|)10=", raw.decode().replace("\x01", "|"))[1]
    return fix_bytes(body.replace(old, new, 1))


def write_step(step):
    """Return the client and the bytes of a script's message."""
    reference, *words = step.split()
    if reference == "P":
        head = "35=P|49=FIRM|56=YAKUJO|34=1|52=20261120-00:00:00|75=20261120|60=20261120-00:00:00"
        return "broker-desk-fix", fix_bytes(f"{head}|70={words[0]}|{words[1]}|")
    given = dict(one.split("=") for one in words if "=" in one)
    funds = {FUNDS[one[0]]: int(one[1:]) for one in words if one[0] in FUNDS}
    block = replace(BLOCK, funds=funds, buys=True, price=int(given.get("price", 1000)))
    for one in TERMS.keys() & words:
        block = replace(block, **TERMS[one])
    firm, kind = INVESTOR if reference[0] in "JX" else BROKER, given.get("as", KINDS[reference[0]])
    draft = {"block": block, "order": given.get("order", "O1"), "allocation": given.get("for", "")}
    draft |= {"fund": next(iter(funds))} if kind == "AK" else {}
    for word, action in (("replaces", REPLACE), ("cancels", CANCEL), ("cites", 0)):
        draft |= {"action": action, "earlier": given[word]} if word in given else {}
    raw = write(firm, kind, reference, **draft)
    if "common" in given:
        raw = reframe(raw, "|857=", f"|793={given['common']}|857=")
    if "again" in words:
        raw = restamp_fix(raw, "20261120-01:00:00", is_resend=True)
    return f"{ROLES[firm]}-desk-{LINKS.get(kind, 'fix')}", raw


async def play(desks, steps, *, is_burst=False):
    """Send messages. In a burst, none reaches the ledger before the node has read them all."""
    steps = [write_step(one) for one in steps.split(";")] if isinstance(steps, str) else steps
    if is_burst:
        await desks.scene.settled()
        async with desks.scene.ledger.ordering:
            for step in steps:
                await desks.node.arrives(*step)
                await until(lambda: not desks.node.rows("SELECT 1 FROM raw WHERE state = 'stored'"))
    for step in [] if is_burst else steps:
        await desks.node.arrives(*step)
        await desks.scene.settled()
    await desks.scene.settled()


def list_successions(desks):
    """List the new messages that the ledger has as replacements, as "J2>J1"."""
    query = """SELECT DISTINCT (message ->> 'reference') || '>' || (message ->> 'replaces') FROM (
        SELECT expand(submission) -> '$.messages[0]' AS message, position FROM said ORDER BY position)
        WHERE message ->> 'remarks' LIKE 'Sent as new%'"""
    return " ".join(one for (one,) in desks.node.rows(query))


def read_received(desks, client):
    return [one.raw.decode().replace("\x01", "|") for one in desks.node.link.to(client)]


@pytest.fixture(autouse=True)
def with_fix_42(monkeypatch):
    for one in FIX_42_CLIENTS:
        monkeypatch.setitem(DESK_CLIENTS, one.name, one)


CASES = {  # the script, the successions, the instructed quantities, and a text of the only rejection
    # A successor
    "the manager's": (f"{DIFFER}; J2 A700", "J2>J1", [700], ""),
    "the broker's": (f"{DIFFER}; S2 A900", "S2>S1", [900], ""),
    "of a block alone": ("B1 A700; J1 A900; B2 A900; C1 A900 for=J1", "B2>B1", [900], ""),
    "with funds, of a block alone": ("B1 A700; J1 A900; S2 A900", "S2>B1", [900], ""),
    "in FIX 4.2": ("S1 A700; J1 A900 as=J42; J2 A700 as=J42", "J2>J1", [700], ""),
    "the broker's in FIX 4.2": ("S1 A700 as=J42; J1 A900; S2 A900 as=J42", "S2>S1", [900], ""),
    "with the price": ("S1 A700; J1 A700 price=1010; J2 A700", "J2>J1", [700], ""),
    "with the side": ("S1 A700; J1 A700 sell; J2 A700", "J2>J1", [700], ""),
    "with the security": ("S1 A700; J1 A700 sony; J2 A700", "J2>J1", [700], ""),
    "without one of the funds": ("S1 A700; J1 A700 B200; J2 A700", "J2>J1", [700], ""),
    "with quantity and price": ("S1 A700; J1 A900 price=1010; J2 A700", "J2>J1", [700], ""),
    "with funds and price": ("S1 A700; J1 A500 B200 price=1010; J2 A700", "J2>J1", [700], ""),
    "with quantity and price, of a block alone": ("B1 A700 price=1010; J1 A900; S2 A900", "S2>B1", [900], ""),
    "of a successor": (f"{DIFFER}; J2 A800; J3 A700", "J2>J1 J3>J2", [700], ""),
    "that cites the voided one": (f"{DIFFER}; J2 A700 cites=J1", "J2>J1", [700], ""),
    "that the broker has cited": ("J1 A900; S1 A700 for=J1; J2 A700", "J2>J1", [700], ""),
    "that names only the allocation": (
        "J1 A900; S1 A700 for=J1 order=; S2 A900 for=J1 order=", "S2>S1", [900], ""
    ),
    "after the broker's own reject": ("J1 A900 / P J1 87=1|88=1; J2 A700; S1 A700", "J2>J1", [700], ""),
    "of more than was executed": ("E1 A700; J1 A900; J2 A700; C1 A700 for=J2", "J2>J1", [700], ""),
    "beside an agreed block": (f"S0 B300; J0 B300; {DIFFER}; J2 A700", "J2>J1", [300, 700], ""),
    "that is still wrong": (f"{DIFFER}; J2 A800", "J2>J1", [], ""),
    # Both firms act
    "both send the other's figures": (f"{DIFFER}; J2 A700; S2 A900", "J2>J1", [700], ""),
    "both do, the broker first": (f"{DIFFER}; S2 A900; J2 A700", "S2>S1", [900], ""),
    "both send a third figure": (f"{DIFFER}; J2 A800; S2 A800", "J2>J1 S2>S1", [800], ""),
    "the old one matches a correction": (f"{DIFFER}; S2 A900 replaces=S1", "", [900], ""),
    # Resends and later changes
    "the successor is resent": (f"{DIFFER}; J2 A700; J2 A700 again", "J2>J1", [700], ""),
    "the voided one is resent after it": (f"{DIFFER}; J2 A700; J1 A900 again", "J2>J1", [700], ""),
    "the voided one is resent alone": (f"{DIFFER}; J1 A900 again", "", [], ""),
    "its reference is used again": (f"{DIFFER}; J1 A700", "", [], "J1"),
    "it is cancelled afterwards": (f"{DIFFER}; J2 A700; X1 A900 cancels=J1", "J2>J1", [700], ""),
    "it is cancelled first": (f"{DIFFER}; X1 A900 cancels=J1; J2 A700", "", [700], ""),
    "the successor is cancelled": (f"{DIFFER}; J2 A800; X1 A800 cancels=J2; S2 A800", "J2>J1", [], ""),
    "a replaced one is cancelled": (
        f"{DIFFER}; J2 A800 replaces=J1; X1 A900 cancels=J1", "", [], "J2 has replaced it"
    ),
    # Nothing is void
    "an unanswered one": ("J1 A900; J2 A700; S1 A900; S2 A700", "", [700, 900], ""),
    "an agreed one": ("S1 A900; J1 A900; J2 A700; S2 A700", "", [700, 900], ""),
    "blocks in another order": ("S1 A700; S2 A900; J1 A900; J2 A700", "", [700, 900], ""),
    "only its funds differ": ("S1 A400 B300; J1 A300 B400; J2 A300 B500", "", [], ""),
    "only an account is rejected": (
        f"J1 A900 / P J1 87=2|78=1|79={FUNDS['A']}|776=0; J2 A700", "", [], ""
    ),
    "the old one is a file": ("S1 A700; J1 A900 as=CSV; J2 A800", "", [], ""),
    "the new one is a file": (f"{DIFFER}; J2 A800 as=CSV", "", [], ""),
    "the old one is an execution report": ("E1 A700; J1 A900; S1 A900", "", [], ""),
    "the new one is an execution report": (f"{DIFFER}; E1 A900", "", [], ""),
    # A further trade
    "crossed blocks with a common fund": (
        "J1 A900; S2 A700 B300 price=1010; J2 A700 B300 price=1010; S1 A900", "", [300, 700, 900], ""
    ),
    "funds, quantity and price repaired": (
        "J1 A900; S2 A700 B300 price=1010; J2 A700 B300 price=1010", "", [300, 700], ""
    ),
    "another order": (f"{DIFFER}; J2 A800 order=O2; S2 A800 order=O2", "", [800], ""),
    "no order": (f"{DIFFER}; J2 A800 order=", "", [], ""),
    "another block number": ("S1 A700 common=K1; J1 A900 common=K1; J2 A800 common=K2", "", [], ""),
    "the rest of an execution": (
        "E1 A1000; J1 A600; J2 A400; C1 A600 for=J1; C2 A400 for=J2", "", [400, 600], ""
    ),
    "the rest of the broker's block": ("B1 A1000; J1 A600; J2 A400", "", [], ""),
    "the broker's second block": ("J1 A1000; B1 A600; B2 A400", "", [], ""),
    "a block that the broker has sent": (f"{DIFFER}; S2 A400 as=setr; J2 A400", "", [400], ""),
    "other funds": (f"{DIFFER}; J2 B400; S2 B400", "", [400], ""),
    "other funds, crossed": ("J1 A900; S2 B700; J2 B700; S1 A900", "", [700, 900], ""),
    "two executed blocks, crossed": (
        "J1 A900 as=CSV; S1 A700; J2 A700 as=CSV; E1 A1600; S2 A900", "", [700, 900], ""
    ),
    "other funds of a block alone": ("B1 A700; J1 A900; J2 B400", "", [], ""),
    "another quantity and price": (f"{DIFFER}; J2 A400 price=1010; S2 A400 price=1010", "", [400], ""),
    "another quantity than both have": ("S1 A700; J1 A700 price=1010; J2 A400; S2 A400", "", [400], ""),
    "another security": (f"{DIFFER}; J2 A700 sony", "", [], ""),
    "the next day's order": ("S1 A700 thursday; J1 A900 thursday; J2 A700; S2 A700", "", [700], ""),
    "the next day's, crossed": ("J1 A900 thursday; S2 A700; J2 A700; S1 A900 thursday", "", [700, 900], ""),
    # It may mean several things
    "two mismatched blocks": (f"{TWO_BREAKS}; J3 A300", "", [], f"{UNCLEAR} J1, J2"),
    "it cites one of the two": (f"{TWO_BREAKS}; J3 A700 cites=J1", "J3>J1", [700], ""),
    "it cites another trade": (
        f"J0 A300 order=O2; {DIFFER}; J2 A700 cites=J0", "", [], "marked as new, but cites your J0"
    ),
    "the same block of another day": ("S1 A700; J1 A700 thursday; J2 A700", "", [], f"{UNCLEAR} J1"),
    "the same block for other funds": ("B1 A700; J1 A900; J2 B700", "", [], f"{UNCLEAR} J1"),
    "both send anew, one in ISO 20022": (
        "J1 A900; S1 A700 as=setr; S2 A900 as=setr; J2 A700", "", None, f"{UNCLEAR} J1"
    ),
    "both send anew, one in a file": (
        "J1 A900 as=CSV; S1 A700; J2 A700 as=CSV; S2 A900", "", None, f"{UNCLEAR} S1"
    ),
}  # fmt: skip


@pytest.mark.parametrize("is_burst", [False, True], ids=["one by one", "burst"])
@pytest.mark.parametrize("name", CASES)
async def test_a_new_allocation_succeeds_only_a_voided_one(tmp_path, name, is_burst):
    script, successions, instructed, rejection = CASES[name]
    async with open_desks(tmp_path) as desks:
        for part in script.split("/"):
            await play(desks, part, is_burst=is_burst)
        assert list_successions(desks) == successions
        assert [rejection in one for one in list_rejected(desks)] == [True] * bool(rejection)
        assert list_instructed(desks, "CANC") == []
        if instructed is None:  # a hold stops what has not left yet
            assert len(list_instructed(desks)) < 2
        else:
            assert list_instructed(desks) == instructed


@pytest.mark.parametrize("later", ["", "; X1 A900 cancels=J1", "; J2 A700 again", "; J1 A900 again"])
async def test_the_successor_is_matched_and_copied_as_a_replacement(tmp_path, later):
    async with open_desks(tmp_path) as desks:
        await play(desks, f"{DIFFER}; J2 A700{later}")
        answers = read_received(desks, "manager-desk-fix")
        statuses = [re.search(r"\|70=(\w+)\|.*\|87=(\d)", one).groups() for one in answers if "|35=P|" in one]
        assert statuses[:4] == [("J1", "3"), ("J1", "1"), ("J2", "3"), ("J2", "0")]
        assert ("X1", "0") in statuses or "X1" not in later
        assert ("J1", "0") not in statuses
        _, copy = (one for one in read_received(desks, "broker-desk-fix") if "|35=J|" in one)
        assert re.search(r"\|70=J2\|71=1\|.*\|72=J1\|", copy)
        assert (desks.queue(BROKER), desks.queue(INVESTOR)) == ((), ())
        assert "Sent as new" not in str(read_received(desks, "manager-custodian"))


async def test_the_loser_of_two_new_allocations_stays_in_the_work_queue(tmp_path):
    async with open_desks(tmp_path) as desks:
        await play(desks, f"{DIFFER}; J2 A700; S2 A900")
        assert re.search(r"\|755=S2\|.*\|87=3\|", read_received(desks, "broker-desk-fix")[-1])
        [item] = desks.queue(INVESTOR)
        assert "for which you have sent nothing that matches" in item.title.en


@pytest.mark.parametrize(("first", "successions"), [("S1 A700", "S2>S1"), ("E1 A700", "")])
async def test_the_ledger_alone_tells_an_allocation_from_a_report(tmp_path, first, successions):
    """Another provider of the firm does not know which client has sent the earlier message."""
    async with open_desks(tmp_path) as desks:
        await play(desks, f"{first}; J1 A900")
        desks.node.change("DELETE FROM submission")
        await play(desks, "S2 A1000")
        assert list_successions(desks) == successions


async def test_a_doubt_holds_the_earlier_trade(tmp_path):
    async with open_desks(tmp_path) as desks:
        await play(desks, "S1 A700; J1 A700 thursday; J2 A700; S2 A700 thursday replaces=S1")
        assert (desks.statuses(), list_instructed(desks)) == (["MAGR"], [])


async def test_a_replacement_ends_the_doubt(tmp_path):
    async with open_desks(tmp_path) as desks:
        await play(desks, "S1 A700; J1 A700 thursday; J2 A700; J3 A700 replaces=J1")
        assert (list_instructed(desks), desks.queue(INVESTOR)) == ([700], ())


@pytest.mark.parametrize("is_burst", [False, True], ids=["one by one", "burst"])
async def test_a_successor_may_come_in_fragments(tmp_path, is_burst):
    client, whole = write_step("J2 A400 B300 as=J-split")
    first, second = (f"79={FUNDS[one[0]]}|661=99|80={one[1:]}|" for one in ("A400", "B300"))
    fragments = [
        (client, reframe(whole, f"78=2|{first}{second}", f"892=2|893={last}|78=1|{fund}"))
        for last, fund in (("N", first), ("Y", second))
    ]
    async with open_desks(tmp_path) as desks:
        steps = [*map(write_step, ("S1 A400 B300", "J1 A600 B300")), *fragments, *fragments]
        await play(desks, steps, is_burst=is_burst)
        assert (list_successions(desks), list_rejected(desks)) == ("J2>J1", [])


async def test_a_successor_in_fix_50(tmp_path, monkeypatch):
    settings = DESK_CLIENTS["manager-desk-fix"]
    newer = settings.format.model_copy(update={"begin_string": "FIXT.1.1"})
    changes = {"format": newer, "mappings": "fix50sp2"}
    monkeypatch.setitem(DESK_CLIENTS, settings.name, settings.model_copy(update=changes))
    steps = [write_step("S1 A700")]
    for client, raw in map(write_step, ("J1 A900", "J2 A700")):
        body = re.search(r"\|(35=.*\|)10=", raw.decode().replace("\x01", "|"))[1]
        steps.append((client, fix_bytes(body.replace("|49=", "|1128=9|49="), "FIXT.1.1")))
    async with open_desks(tmp_path) as desks:
        await play(desks, steps)
        assert (list_successions(desks), list_instructed(desks)) == ("J2>J1", [700])
