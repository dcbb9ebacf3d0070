"""Which allocation an affirmation overrules, and which price is no break. `guard_tables` has the notation."""

from decimal import Decimal

from draft_conversation import Conversation, affirm, list_open
from guard_tables import cases, play
from scenes.tooling.named_rows import table
from scenes.trading.amended_trades import Step, cancel, report, single, state
from scenes.trading.trades import INVESTOR, message, submission

from canonical.journal.acceptance import Acceptance, mark_acceptance

PAIRED, APART = "report & allocation", "report"


@cases(
    "allocation order=O1; report F1:500 F2:300 order=O1; affirm report",
    expect=APART,
    only_the_total=("allocation order=none; report F1:300 F3:700 price=101 order=none", APART),
    other_funds=("report F3:600 F4:400", APART),
    one_fund_is_affirmed=("affirm account=F1", APART),
    the_allocation_comes_in_between=("allocation absent; affirm account=F1; allocation2 order=O1", APART),
    it_is_cited=("report cites=allocation", PAIRED),
    a_common_reference=("report common=C; allocation common=C", PAIRED),
    one_fund_has_its_quantity=("report F1:600 F2:300", PAIRED),
    a_part_has_it=("allocation F1:500@99 F1:100@105 F2:400", PAIRED),
    its_parts_add_up_to_it=("allocation F1:250@99 F1:250@101 F2:400", PAIRED),
    within_the_tolerance=("rules near_quantity; report F1:595 F2:300", PAIRED),
    beyond_the_tolerance=("rules near_quantity; report F1:594 F2:300", APART),
    no_affirmation=("affirm absent", PAIRED),
    a_rejection=("affirm no", PAIRED),
    version_8=("rules version=8", PAIRED),
)
def test_an_affirmation_overrules_only_an_allocation_that_is_cited_or_has_a_line(text, expected):
    assert play(text).layout("report") == expected


@table(
    "mark, expected", {one.value: (one, PAIRED if one is Acceptance.STAFF else APART) for one in Acceptance}
)
def test_only_a_user_has_seen_the_allocation_that_is_overruled(mark, expected):
    book = play("allocation order=O1; report F1:500 F2:300 order=O1")
    affirmation = message({"affirmation": "U", "answers": "report", "affirmed": True})
    book.replica.apply(submission(INVESTOR, mark_acceptance(affirmation, mark)))
    book.reopen(9)
    assert book.layout("report") == expected


def allocate(reference: str, funds: list[str], **more: object) -> Step:
    return state("manager", "instruction", reference, funds, **more)


FIRST, SECOND = ["A 600", "B 400"], ["A 300", "C 700"]


@table("second", {"other funds": SECOND, "another price alone": FIRST})
@table("links", {"one order": {"client_order": "O1"}, "one total": {}})
@table(
    "arrival", {one: one for one in ["JTtKSs", "JTtSsK", "JTtSKs", "TJtKSs", "JTSKts", "TtJKSs", "TtJSKs"]}
)
@table("lines", {"as a whole": [""], "line by line": ["/1", "/2"]})
def test_crossed_blocks_keep_their_own_allocations(second, links, arrival, lines):
    """J and S are one block, K and T the other. A small letter is an affirmation."""
    own, other = {"links": links}, {"links": links, "price": "1100"}
    steps = {"J": allocate("J", FIRST, **own), "S": report("S", FIRST, **own)}
    steps |= {"K": allocate("K", second, **other), "T": report("T", second, **other)}
    talk = Conversation()
    for one in arrival:
        talk.play(*[steps[one]] if one in steps else (affirm(one.upper() + line) for line in lines))
    assert (len(talk.nets), talk.revisions, list_open(talk)) == (2, 2, [])
    talk.play(cancel("broker", "T"), cancel("manager", "K"))
    assert (talk.nets, talk.is_pending) == ([[600_660, 400_440]], False)


OVERRULED = "allocation order=O1; report price=101 order=O1; affirm report; allocation2 price=101 order=O1"


@cases(
    OVERRULED,
    expect="report & allocation2",
    the_first_is_cited=("report cites=allocation", PAIRED),
    the_first_has_the_price=("allocation price=101", PAIRED),
    the_second_has_another=("allocation2 price=102", PAIRED),
    the_second_has_other_funds=("allocation2 F1:500 F2:500", PAIRED),
    the_second_has_another_date=("allocation2 later", PAIRED),
    the_second_has_another_order=("allocation2 order=O2", PAIRED),
    the_second_has_its_own_report=("allocation2 absent; report2 price=101; allocation3 price=101", PAIRED),
    the_trade_is_changing=("allocation2 absent; cancel report; allocation3 price=101 order=O1", PAIRED),
    version_8=("rules version=8", PAIRED),
)
def test_an_allocation_with_the_affirmed_price_takes_the_place_of_an_overruled_one(text, expected):
    assert play(text).layout("report") == expected


@table(
    "later, is_joined",
    {
        "a correction": (allocate("K", FIRST, replaces="J"), True),
        "one with another date": (allocate("K", FIRST, replaces="J", settlement_date="2026-11-26"), False),
        "one that still differs": (allocate("K", ["A 600", "C 400"], replaces="J"), False),
    },
)
def test_an_older_allocation_joins_the_affirmed_trade_once_it_is_equal(later, is_joined):
    talk = Conversation(allocate("J", SECOND), report("S"), affirm("S"))
    agreed = dict(talk.live)
    assert (talk.play(later).live, talk.revisions, not list_open(talk)) == (agreed, 1, is_joined)
    assert talk.play(cancel("broker", "S"), cancel("manager", "K")).live == ({} if is_joined else agreed)


@table(
    "allocated, confirmed, affirmed, is_agreed",
    {
        "rounded up": ("1000.371667", "1000.3717", "KL", True),
        "rounded down": ("1000.371667", "1000.3716", "KL", True),
        "the allocation is the rounded one": ("1000.3717", "1000.371667", "KL", True),
        "one unit too far": ("1000.371667", "1000.3718", "KL", False),
        "too few decimals": ("1000.371667", "1000.37", "KL", False),
        "another price": ("1000.371667", "1001.3717", "KL", False),
        "one fund is not affirmed": ("1000.371667", "1000.3717", "K", False),
    },
)
def test_an_affirmed_price_may_be_the_allocated_one_rounded(allocated, confirmed, affirmed, is_agreed):
    talk = Conversation(allocate("J", FIRST, price=allocated, gross=str(int(1000 * Decimal(allocated)))))
    talk.play(single("K", FIRST[0], price=confirmed), single("L", FIRST[1], price=confirmed))
    *_, result = talk.play(*map(affirm, affirmed)).last
    breaks = [one.field for one in result.block.differences]
    assert (result.status, breaks) == (("MAGR", []) if is_agreed else ("MISM", ["price"]))
    assert not is_agreed or {one.figures.price.value for one in result.agreed.parts} == {Decimal(confirmed)}
