"""The journal's reading of messages and results, with a model-written row for each clause."""

from decimal import Decimal

from journal_notation import (
    SONY,
    line,
)
from scenes.tooling.named_rows import table
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.identifiers import Link, LinkKind
from canonical.journal.acceptance import Acceptance, mark_acceptance, read_acceptance
from canonical.journal.entry import (
    AgreedLine,
    Line,
    Revision,
    add_lines,
    read_entry,
    read_event,
    read_revision,
)
from canonical.message import Role
from canonical.result import Result, TradeStatus
from canonical.settlement.annotations import Annotation, AnnotationKind, annotate, read_annotations


@table(
    "marks, expected",
    {
        "a system's": ([(Acceptance.DELIBERATE, 6)], True),
        "at the position": ([(Acceptance.DELIBERATE, 5)], False),
        "a user's": ([(Acceptance.STAFF, 6)], False),
        "one fund's is enough": ([(Acceptance.STAFF, 6), (Acceptance.AUTOMATIC, 7)], True),
    },
)
def test_whether_a_system_has_affirmed_a_revision_after_position_5(marks, expected):
    funds = tuple(AgreedLine(line(600, "100"), "S", *mark) for mark in marks)
    assert Revision(8, None, Decimal(100), funds, ()).is_affirmed_by_system(5) is expected


@table(
    "lines, expected",
    {
        "one is not rounded": ([line(3, "1.0000000000001")], line(3, "1.0000000000001")),
        "the average is weighted": ([line(200, "98"), line(400, "101")], line(600, "100")),
        "it has twelve decimals": ([line(1, "2"), line(2, "1")], line(3, "1.333333333333")),
        "the coarser step": ([line(1, "2", "0.001"), line(1, "2")], line(2, "2")),
        "all have amounts": ([line(1, "2", net="2.01"), line(1, "2", net="2.02")], line(2, "2", net="4.03")),
        "one has none": ([line(1, "2", net="2.01"), line(1, "2")], line(2, "2")),
    },
)
def test_the_total_of_lines(lines, expected):
    assert add_lines(lines) == expected


def build(kind: str, reference: str, *funds: str, **words):
    """Build a message about 600 shares at 100 dollars. Its charges are 0.1 % and a tenth of that."""
    usual = {"quantity": "600", "price": "100", "currency": "USD", "funds": funds or ["A 600"]}
    return message({kind: reference} | usual | words)


def read(*messages, sender: str = INVESTOR):
    return read_entry(1, submission(sender, *messages))


ALLOCATION, NOTICE = build("instruction", "J"), build("notice", "N")
CANCELLATION = build("cancellation", "X", cancels="J")


@table(
    "sender, messages, expected",
    {
        "an allocation": (INVESTOR, [ALLOCATION], ["J: A 600 at 100 on average"]),
        "at its own price": (INVESTOR, [build("instruction", "J", "A 600 price=99")], ["J: A 600 at 99"]),
        "with its amounts": (
            INVESTOR,
            [ALLOCATION, build("calculation", "K")],
            ["K J: A 600 at 100 for 60066"],
        ),
        "with another fund's": (
            INVESTOR,
            [ALLOCATION, build("calculation", "K", "B 600")],
            ["K: B 600 at 100 for 60066", "J: A 600 at 100 on average"],
        ),
        "a fund at two prices": (
            INVESTOR,
            [build("instruction", "J", "A 200 price=98", "A 400 price=101")],
            ["J: A 600 at 100"],
        ),
        "a step-out": (
            BROKER,
            [build("confirmation", "S", "A 500", "B 100 step_out=1")],
            ["S: A 500 at 100 for 50055"],
        ),
        "the investor's account": (
            INVESTOR,
            [build("instruction", "J", "A 600 investor_account=1 broker_account=2")],
            ["J: A 600 at 100 on average in 1"],
        ),
        "the broker's": (
            BROKER,
            [build("confirmation", "S", "A 600 investor_account=1 broker_account=2")],
            ["S: A 600 at 100 for 60066 in 2"],
        ),
        "a notice": (BROKER, [NOTICE], ["N: 600 at 100"]),
        "beside funds": (BROKER, [NOTICE, build("confirmation", "S")], ["S: A 600 at 100 for 60066"]),
        "beside a cancellation": (BROKER, [NOTICE, CANCELLATION], []),
        "an affirmation": (INVESTOR, [build("affirmation", "U", answers="S", affirmed=True)], []),
    },
)
def test_an_entry_states_each_fund_once(sender, messages, expected):
    def describe(own: Line) -> str:
        words = [
            own.fund,
            f"{own.quantity} at {own.price.normalize():f}",
            own.is_block_price and "on average",
        ]
        words += [own.net and f"for {own.net.normalize():f}", own.account and f"in {own.account}"]
        return " ".join(filter(None, words))

    statements = read(*messages, sender=sender).statements
    found = [f"{' '.join(each.references)}: {', '.join(map(describe, each.lines))}" for each in statements]
    assert found == expected


@table(
    "base, links, orders, cites, is_execution",
    {
        "an order": (NOTICE, "client_order=O1 broker_order=O2", ("O1",), (), False),
        "of unknown owner": (
            NOTICE,
            "client_order=O1 client_order=O2 unowned_from_broker=O1",
            ("O2",),
            (),
            False,
        ),
        "an execution": (NOTICE, "client_order=O1 execution=E", ("O1",), (), True),
        "a cited allocation": (build("confirmation", "S"), "investor_block=J common=C", (), ("J",), False),
    },
)
def test_the_links_of_a_statement(base, links, orders, cites, is_execution):
    pairs = (word.split("=") for word in links.split())
    linked = base.model_copy(
        update={"links": tuple(Link(kind=LinkKind(kind), value=value) for kind, value in pairs)}
    )
    [found] = read(linked, sender=BROKER).statements
    assert (found.orders, found.cites, found.is_execution) == (orders, cites, is_execution)


@table(
    "names, security",
    {
        "an ISIN": ({"isin": SONY}, SONY),
        "a local code": ({"code": "6758"}, "6758"),
        "both": ({"isin": SONY, "code": "6758"}, SONY),
    },
)
def test_the_name_of_a_security(names, security):
    assert read(build("instruction", "J", **names)).statements[0].subject.security == security


@table(
    "sent, expected",
    {
        "a new message": (ALLOCATION, []),
        "a replacement": (build("instruction", "J2", replaces="J"), [("J", False, None, False)]),
        "a cancellation": (CANCELLATION, [("J", True, None, True)]),
        "of one fund": (build("cancellation", "X", cancels="J", account="A"), [("J", True, "A", False)]),
        "of earlier versions": (
            CANCELLATION.model_copy(update={"cancels_earlier": True}),
            [("J", True, None, False)],
        ),
    },
)
def test_the_endings_of_an_entry(sent, expected):
    """expected: the reference, whether it is cancelled, the fund, and whether a request may be taken back."""
    assert list(read(sent).endings) == expected


CONSENT = build("change_response", "Y", answers="S2", agreed=True)


@table(
    "messages, gives_way",
    {
        "a consent": ([CONSENT], True),
        "beside another message": ([ALLOCATION, CONSENT], True),
        "an automatic one": ([mark_acceptance(CONSENT, Acceptance.AUTOMATIC)], False),
        "a refusal": ([build("change_response", "Y", answers="S2", agreed=False)], False),
        "another response": ([build("allocation_response", "Y", answers="S2", agreed=True)], False),
    },
)
def test_only_an_explicit_consent_gives_up_a_request(messages, gives_way):
    assert read(*messages).gives_way is gives_way


@table(
    "written, marked, expected",
    {
        "no mark": ({}, None, "undeclared"),
        "another annotation": ({"hold": "staff"}, None, "undeclared"),
        "a later release's mark": ({"affirmations": "unheard_of"}, None, "automatic"),
        "the node's mark": ({"hold": "staff"}, "deliberate", "deliberate"),
        "it replaces the client's": ({"affirmations": "staff"}, "automatic", "automatic"),
        "no choice drops the client's": (
            {"affirmations": "staff", "hold": "yes"},
            "undeclared",
            "undeclared",
        ),
    },
)
def test_the_mark_of_an_acceptance(written, marked, expected):
    sent = annotate(CONSENT, [Annotation(AnnotationKind.OWN_CONDITION, *pair) for pair in written.items()])
    sent = mark_acceptance(sent, Acceptance(marked)) if marked else sent
    fields = [annotation.field for annotation in read_annotations(sent)]
    assert read_acceptance(sent) is Acceptance(expected)
    assert ("hold" in fields, "affirmations" in fields) == ("hold" in written, expected != "undeclared")


REPORT = submission(BROKER, NOTICE, build("confirmation", "S"))
AFFIRMATION = submission(INVESTOR, build("affirmation", "U", answers="S", affirmed=True))
CANCEL_REQUEST = submission(BROKER, build("cancellation", "X", cancels="S"))


def match(*submissions) -> Result:
    """Return the matching's last result."""
    replica = Replica()
    return [replica.apply(sent) for sent in submissions][-1][-1]


@table(
    "later, changes, kind, refused",
    {
        "an agreement": ([], {}, "agreed", None),
        "a request": ([CANCEL_REQUEST], {}, "requested", None),
        "a refusal": (
            [CANCEL_REQUEST, submission(INVESTOR, build("change_response", "Y", answers="X", agreed=False))],
            {},
            "agreed",
            Role.BROKER,
        ),
        "an answer to another message": ([], {"id": "0" * 32}, "reply", None),
        "a cancellation under any id": ([], {"id": "0" * 32, "status": TradeStatus.CANCELLED}, "ended", None),
        "an agreed cancellation": ([], {"id": "0" * 32, "status": TradeStatus.CANCEL_AGREED}, "ended", None),
        "open again": ([], {"status": TradeStatus.MISMATCHED}, "ended", None),
    },
)
def test_the_meaning_of_a_result(later, changes, kind, refused):
    event = read_event(match(REPORT, AFFIRMATION, *later).model_copy(update=changes), None)
    assert (event.kind, event.refused) == (kind, refused)


def test_an_event_names_each_message_of_its_result_once():
    event = read_event(match(REPORT, AFFIRMATION), None)
    assert sorted(event.sources) == sorted([REPORT.source[:16], AFFIRMATION.source[:16]])


@table(
    "marked, acceptance, position",
    {
        "the affirmation": ([AFFIRMATION], Acceptance.STAFF, 7),
        "no mark is known": ([], None, 0),
        "a message of another kind": ([REPORT], None, 0),
    },
)
def test_a_revision_has_each_funds_origin_and_affirmation(marked, acceptance, position):
    marks = {sent.source: (7, Acceptance.STAFF) for sent in marked}
    revision = read_revision(match(REPORT, AFFIRMATION).agreed, marks)
    assert revision.funds == ((line(600, "100", net="60066"), REPORT.source[:16], acceptance, position),)
    assert set(revision.sources) == {REPORT.source[:16], AFFIRMATION.source[:16]}


def test_the_last_affirmation_of_a_fund_at_two_prices_counts():
    report = submission(BROKER, NOTICE, build("confirmation", "S", "A 200 price=98", "A 400 price=101"))
    record = match(report, AFFIRMATION).agreed
    [fund], second = record.funds, "f" * 64
    sources = tuple(
        source.model_copy(update={"raw": second}) if source.raw == AFFIRMATION.source else source
        for source in fund.parts[1].sources
    )
    parts = (fund.parts[0], fund.parts[1].model_copy(update={"sources": sources}))
    record = record.model_copy(update={"funds": (fund.model_copy(update={"parts": parts}),)})
    marks = {AFFIRMATION.source: (7, Acceptance.STAFF), second: (8, Acceptance.AUTOMATIC)}
    [agreed] = read_revision(record, marks).funds
    assert agreed == (line(600, "100", net="60066"), report.source[:16], Acceptance.AUTOMATIC, 8)


def test_calculated_figures_have_no_origin():
    record = match(REPORT, AFFIRMATION).agreed
    [fund] = record.funds
    calculated = fund.model_copy(update={"parts": (fund.parts[0].model_copy(update={"origin": None}),)})
    assert read_revision(record.model_copy(update={"funds": (calculated,)}), {}).funds[0].origin == ""
