"""A client whose mapping `client add` drafts from a table: its later files, through a node's pipeline."""

from collections.abc import Iterator
from io import BytesIO
from pathlib import Path

import openpyxl
import pytest
from scenes.messages.table_links import MANAGER, TOYOTA, Link, add, table

from canonical.contracts.facade import relationship
from canonical.message import Role
from node.operations.rehearsal.stand_in import build_missing_messages
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.history.references import State, resolve
from node.pipeline.history.sides import find_sides_by_reference
from node.pipeline.inbound.unknown_codes.inspection import is_unknown_code

pytestmark = pytest.mark.heavy


def test_sheets_with_a_unit_a_rate_and_a_column_for_each_side(tmp_path: Path):
    def workbook(first: str, second: str, title: str = "Quantities in thousands\n") -> bytes:
        book, saved = openpyxl.Workbook(write_only=True), BytesIO()
        for fund, row in (("F1", first), ("F2", second)):
            sheet = book.create_sheet(fund)
            for line in table("Buy Qty,Sell Qty,Commission bps", row, title=title).decode().splitlines():
                sheet.append(line.split(","))
        book.save(saved)
        return saved.getvalue()

    rate = ("--column", "commission=Commission bps", "--answer", "amount_unit:Commission bps=basis_points")
    units = ("quantity_unit:Buy Qty=1000", "quantity_unit:Sell Qty=1000", "price_unit:Price=1")
    answers = (f"--answer={one}" for one in (*units, "tax:(JP, JPY)=none"))
    with add(tmp_path, workbook("1,,5", "2,,5"), *rate, *answers) as link:
        later = workbook("3,,5", ",4,10")
        assert link.read(later) == ["buy F1=3000", "sell F2=4000"]
        assert [one.submission.messages[1].funds[0].commission.amount for one in link.parse(later)] == [
            4200,
            11200,
        ]
        [without_title] = link.read(workbook("3,,5", "4,,5", title=""))
        assert "Unit of" in without_title
        [whole_file] = link.read(workbook("3,,5", "x,,5"))
        assert ",3,F2!Buy Qty,x," in whole_file


def test_ratios_in_a_column_for_each_fund(tmp_path: Path):
    header = "Ref,Side,Total,F1,F2"
    with add(tmp_path, table(header, "T1,Buy,1000,60,40"), "--answer", "ratios=ratios") as link:
        assert link.read(table(header, "T2,Sell,400,25,75")) == ["sell F1=100 F2=300"]


HEADER = "Ref,Action,Side,Fund,Qty,Comment"


@pytest.fixture(scope="module")
def desk(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Link]:
    with add(tmp_path_factory.mktemp("desk"), table(HEADER, "T1,NEW,Buy,F1,100,")) as link:
        yield link


@pytest.mark.parametrize(
    ("row", "cause"),
    [
        ("T2,NEW,Buy,F2,100,CANCELLED", "status:Comment: CANCELLED="),
        ("T2,NEW,Buy,F2,100,O;Ca", "status:Comment: O;Ca="),
        ("T2,NEW,Buy,F2,100,instead of T1", "mentions:Comment="),
        ("T2,NEW,Buy,F2,-100,", "minus="),
        ("T2,X,Buy,F2,100,", "action_code:X="),
        ("T2,NEW,2,F2,100,", "side_code:2="),
        ("T2,NEW,Buy,F9,100,", "4,Fund,F9,"),
    ],
)
def test_a_doubtful_row_rejects_its_whole_trade_and_no_other(desk: Link, row: str, cause: str):
    sound, rejected = desk.read(table(HEADER, "T1,NEW,Sell,F1,300,", "T2,NEW,Buy,F1,200,", row))
    assert sound == "sell F1=300"
    assert cause in rejected


@pytest.mark.parametrize(
    ("file", "cause"),
    [
        (table(HEADER, "T1,NEW,Buy,F1,100,").replace(b"2800,JPY", b'"210,500",EUR'), "decimal_mark="),
        (table(HEADER, "T1,NEW,Buy,F1,100,").replace(b"JPY", b"GBP"), "price_unit:GBP="),
        (table(HEADER, "T1,NEW,Sell,F1,-100,"), "minus="),
        (table(HEADER, "T1,NEW,,F1,100,"), "is missing"),
        (table(HEADER, "T1,NEW,Buy,F1,100,", title="Broker: Other Bank\n"), "Other Bank"),
        (table(f"{HEADER},PSET", "T1,NEW,Buy,F1,100,,MGTCBEBE"), "PSET"),
        (table(f"{HEADER},Orig Trade ID", "T2,NEW,Buy,F1,100,,T1"), "cites an earlier"),
        (table("Action,Side,Fund,Qty", "NEW,Buy,F1,100"), "“Ref” is missing"),
        (table(HEADER)[:20], "No table"),
    ],
)
def test_nothing_is_guessed_in_a_later_file(desk: Link, file: bytes, cause: str):
    [rejected] = desk.read(file)
    assert cause in rejected


def test_columns_may_move_and_sums_explain_a_new_one(desk: Link):
    assert desk.read(table("Qty,Fund,Amount,Side,Action,Ref", "5,F2,14000,You sold,NEW,T1")) == ["sell F2=5"]
    assert "is not known" in desk.read(table(f"{HEADER},Amount", "T1,NEW,Buy,F1,5,,15000"))[0]


def test_an_open_tax_question_spares_the_trades_of_other_markets(desk: Link):
    file = table(f"{HEADER},Commission", "T1,NEW,Buy,F1,100,,5", "T2,NEW,Buy,F1,200,,5")
    foreign, japanese = desk.read(file.replace(b"JP3633400001,2800,JPY", b"US5949181045,400,USD", 1))
    assert foreign == "buy F1=100"
    assert "consumption tax" in japanese


def test_a_trade_may_wait_for_unknown_codes(desk: Link):
    [item] = desk.parse(table(HEADER, "T1,NEW,Buy,F9,100,").replace(b"JP3633400001", b"NEWCO"))
    assert [(one.value, is_unknown_code(one)) for one in item.answer.problems] == [
        ("F9", True),
        ("NEWCO", True),
    ]


def test_a_trade_is_amended_twice_and_cancelled_under_its_own_number(desk: Link):
    start = len(desk.run.submissions)

    def send(raw: bytes) -> list[int]:
        """Return the quantities that are then in force."""
        desk.run.receive("desk", raw)
        sent = {one.messages[0].reference: one.messages[0] for one in desk.run.submissions[start:]}
        between = relationship("YAKUJOTRIALBROKER023", MANAGER)
        sides = (
            side
            for name in sent
            for side in find_sides_by_reference(desk.run.connection, between, Role.INVESTOR, name)
        )
        return [
            sent[name].block.quantity
            for name in {one.source.reference for side in sides for one in side.statements}
        ]

    for action, quantity in (("NEW", 100), ("AMEND", 200), ("AMEND", 300)):
        assert send(table(HEADER, f"T7,{action},Buy,F1,{quantity},")) == [quantity]
    assert send(table(HEADER, "T7,AMEND,Buy,F1,200,") + b"\n") == [300]  # a late resend
    assert send(table(HEADER) + b"T7,CANCEL,,,,,,,,,\n") == []


def test_a_change_states_all_funds_of_its_trade(desk: Link):
    assert desk.send(table(HEADER, "U1,NEW,Buy,F1,10,", "U1,NEW,Buy,F2,20,")) == ["F1=10 F2=20"]
    assert desk.send(table(HEADER, "U1,CANCEL,Buy,F2,20,")) == []
    assert desk.send(table(HEADER) + b"U1,CANCEL,,F2,,,,,,,\n") == []
    assert desk.send(table(HEADER, "U1,AMEND,Buy,F2,30,")) == []
    assert desk.send(table(HEADER, "U1,AMEND,Buy,F1,0,", "U1,AMEND,Buy,F2,21,")) == ["F2=21"]
    assert desk.send(table(HEADER, "U1,AMEND,Buy,F1,21,")) == ["F1=21"]
    assert desk.send(table(HEADER, "U1,CANCEL,Buy,F1,21,")) == ["cancel"]


def test_only_the_last_version_in_a_file_is_sent(desk: Link):
    rows = ("V1,NEW,Buy,F1,31,", "V1,AMEND,Buy,F1,32,", "V1,CANCEL,Buy,F1,32,")
    assert desk.send(table(HEADER, *rows).replace(b"V1", b"V2")) == []
    assert desk.send(table(HEADER, *rows[:2])) == ["F1=32"]
    assert desk.send(table(HEADER, *rows)) == ["cancel"]
    amended, cancelled = (one.messages[0] for one in desk.run.submissions[-2:])
    assert (amended.reference, amended.replaces, cancelled.cancels) == ("V1", None, "V1")


def test_an_unread_cell_is_compared_with_earlier_trades(desk: Link):
    header = f"{HEADER},Link"
    assert desk.send(table(header, "W1,NEW,Buy,F1,41,,Z55")) == ["F1=41"]
    assert desk.send(table(header, "W1,NEW,Buy,F1,41,,Z56")) == []
    assert desk.send(table(header, "W2,NEW,Buy,F1,42,,W1")) == []
    assert desk.send(table(f"{HEADER},Orig Ticket", "W2,AMEND,Buy,F1,42,,W1")) == ["F1=42"]
    assert desk.run.submissions[-1].messages[0].replaces == "W1"


def test_a_flat_commission_holds_only_its_own_trade(desk: Link):
    def read(*rows: str) -> list[str]:
        file = table(f"{HEADER},Commission", "T1,NEW,Buy,F1,10,,5", "T1,NEW,Buy,F2,20,,5", *rows)
        return desk.read(file.replace(b"JP3633400001,2800,JPY", b"US5949181045,400,USD"))

    flat, single = read("T2,NEW,Buy,F1,30,,5")
    assert ("amount_unit:Commission=" in flat, single) == (True, "buy F1=30")
    assert read("T2,NEW,Buy,F1,30,,3", "T2,NEW,Buy,F2,40,,4") == ["buy F1=10 F2=20", "buy F1=30 F2=40"]


def test_rows_without_numbers_are_never_doubled_or_misread(tmp_path: Path):
    header = "Side,Fund,Qty,Avg Price"
    with add(tmp_path, table(header, "Buy,F1,100,2800"), "--answer", "decimal_mark=point") as link:
        assert link.send(table(header, "Buy,F1,51,2800")) == ["F1=51"]
        assert link.send(table(header, "Buy,F1,51,2800")) == []
        assert link.send(table(header, "Buy,F1,51,2800", "Buy,F2,90,2800")) == []
        assert link.send(table(header, "Buy,F1,51,2800", "Sell,F1,7,2800")) == ["F1=7"]
        assert link.send(table(header, "Buy,F2,51,2800")) == ["F2=51"]
        assert len({one.messages[0].reference for one in link.run.submissions}) == 3
        assert link.send(table(header, "Sell,F2,8,2799")) == []
        euros = table(header, "Buy,F1,5,2800").replace(b"2800", b'"200,500"').replace(b"JPY", b"EUR")
        assert "thousands:EUR=" in link.read(euros)[0]


@pytest.mark.parametrize(("number", "known", "unknown"), [(1, b"F1", b"F9"), (2, b"JP3633400001", b"NEWCO")])
def test_a_cancellation_does_not_wait_for_a_code(desk: Link, number: int, known: bytes, unknown: bytes):
    """Otherwise its trade could be sent again, and go on after it."""
    new, cancel = (table(HEADER, f"Y{number},{action},Buy,F1,6{number},") for action in ("NEW", "CANCEL"))
    faulty = new.replace(known, unknown).replace(b"\nY", b"\nZ")
    assert desk.send(faulty.replace(b"Buy", b"2")) == []
    assert desk.send(faulty.replace(b"NEW,", b"CANCEL,")) == []
    cited = resolve(desk.run.connection, desk.client.sender, f"Z{number}")
    assert (cited.is_in(State.CANCELLED), cited.is_in(State.WAITING)) == (True, False)

    assert desk.send(new) == [f"F1=6{number}"]
    assert desk.send(cancel.replace(known, unknown)) == []
    assert desk.send(cancel) == ["cancel"]


@pytest.mark.parametrize(
    ("name", "change"),
    [
        ("RA", "1,CANCEL,Buy,F1,7,"),
        ("RB", "9,CANCEL,Buy,F1,71,"),
        ("RC", "3,NEW,Buy,F1,-71,"),
        ("RD", "1,AMEND,Buy,F2,5,"),
        ("RE", "1,NEW,Buy,F1,71,CANCELLED"),
    ],
)
def test_a_rebooking_is_rejected_with_its_change(desk: Link, name: str, change: str):
    assert desk.send(table(HEADER, f"{name}1,NEW,Buy,F1,71,")) == ["F1=71"]
    rebooking = f"{name}2,NEW,Buy,F1,72,"
    sent = desk.send(table(HEADER, rebooking, name + change, f"{name}4,NEW,Sell,F1,73,"))
    assert [one for one in sent if one != "cancel"] == ["F1=73"]
    assert desk.send(table(HEADER, rebooking, f"{name}1,CANCEL,Buy,F1,71,")) == ["cancel", "F1=72"]


def test_sound_corrections_of_numbered_trades(desk: Link):
    def send(*rows: str) -> list[str]:
        return desk.send(
            table("Ref,Action,Side,Fund,Qty,Orig Trade ID,Comment", *(f"{one}," for one in rows))
        )

    rows = ("K1,NEW,Buy,F1,81,", "K1,AMEND,Buy,F1,82,", "K1,AMEND,Buy,F1,83,", "K9,NEW,Buy,F1,89,")
    assert [send(*rows[:count])[-1] for count in (1, 2, 3, 4)] == ["F1=81", "F1=82", "F1=83", "F1=89"]
    assert send("K1,CANCEL,Buy,F1,83,", "K1,NEW,Buy,F1,83,") == []  # the newest row may be first
    assert send("K1,CANCEL,Buy,F1,83,", "K1,NEW,Buy,F1,84,") == ["F1=84"]
    assert desk.run.submissions[-1].messages[0].replaces
    assert send("K1,CANCEL,Buy,F1,84,", "K2,NEW,Buy,F1,85,K1") == ["cancel", "F1=85"]
    assert send("K3,AMEND,Buy,F1,86,K2") == ["F1=86"]
    send("K1,CANCEL,Buy,F1,84,", "K2,NEW,Buy,F1,85,K1", "K4,CANCEL,Buy,F1,86,K2")
    assert [one.messages[0].cancels for one in desk.run.submissions if one.messages[0].reference == "K4"] == [
        "K3"
    ]


def priced(price: str, *rows: str) -> bytes:
    return table("Allocation ID,Order ID,Action,Side,Fund,Qty", *rows).replace(b"2800", price.encode())


@pytest.fixture(scope="module")
def unnumbered(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Link]:
    with add(
        tmp_path_factory.mktemp("unnumbered"), priced("2800", "AL0,O0,NEW,Buy,F1,100"), contract=""
    ) as link:
        yield link


def test_identifiers_distinguish_trades_without_a_number(unnumbered: Link):
    for price, rows, sent in (
        ("10", "AL1,O1,NEW,Buy,F1,5", ["F1=5"]),
        ("11", "AL1,O2,NEW,Buy,F2,5", []),
        ("10", "AL2,O1,NEW,Buy,F1,5", ["F1=5"]),
        ("10", "AL3,O1,CANCEL,Buy,F1,5 AL4,O1,NEW,Buy,F1,6", []),
        ("10", "AL1,O1,CANCEL,Buy,F1,5 AL1,O1,NEW,Buy,F2,5", ["F2=5"]),
        ("12", ",O1,NEW,Buy,F1,9", []),
        ("20.2533", ",,NEW,Buy,F1,8", ["F1=8"]),
        ("20.25", ",,NEW,Buy,F1,8", []),
        ("20.27", ",,NEW,Buy,F1,8", ["F1=8"]),
        ("30", ",,NEW,Buy,F1,1 ,,CANCEL,Buy,F1,1 ,,NEW,Buy,F1,2", ["F1=2"]),
    ):
        assert unnumbered.send(priced(price, *rows.split())) == sent, rows


def test_the_page_follows_trades_without_a_number(unnumbered: Link):
    for price, rows, outcomes in (
        ("10", "AP1,,NEW,Sell,F1,5", "new"),
        ("11", "AP1,,NEW,Sell,F1,5", "replace"),
        ("11", "AP2,,CANCEL,Sell,F1,5", "error"),
        ("11", "AP1,,NEW,Sell,F1,5 AP1,,CANCEL,Sell,F1,5", "skip cancel"),
        ("11", "AP1,,NEW,Sell,F1,5 AP1,,CANCEL,Sell,F1,5 AP1,,NEW,Sell,F2,5", "skip sent new"),
        ("20", ",,NEW,Sell,F1,1 ,,NEW,Sell,F2,2", "new"),
        ("20", ",,CANCEL,Sell,F2,2", "error"),
    ):
        assert unnumbered.upload(priced(price, *rows.split())) == outcomes.split(), rows


def test_an_agreed_trade_is_amended_and_rebooked_in_a_growing_file(desk: Link):
    header, run = "Ref,Action,Side,Fund,Qty,Orig Trade ID,Comment", desk.run
    rows = (
        "G1,NEW,Sell,F2,91,,",
        "G2,AMEND,Sell,F2,92,G1,",
        "G3,CANCEL,Sell,F2,92,G1,",
        "G4,NEW,Sell,F2,93,,",
    )
    desk.send(table(header, rows[0]))
    for role, messages in build_missing_messages(run.submissions[-1].messages, None).items():
        run.receive(staff_name(getattr(messages[0], role.value).lei), encode_staff_messages(messages))
    assert resolve(run.connection, desk.client.sender, "G1").is_agreed()
    desk.send(table(header, *rows[:2]))
    run.assume_answers(MANAGER, (), {})
    assert desk.send(table(header, *rows))[-2:] == ["cancel", "F2=93"]
    cancellation = run.submissions[-2].messages[0]
    assert resolve(run.connection, desk.client.sender, "G3").list_accepted(cancellation)


def test_a_cancellation_at_the_old_price_spares_the_corrected_trade(desk: Link):
    def send(*rows: str) -> list[str]:
        lines = (
            f"Q1,{action},Sell,F1,17,,{TOYOTA.replace('2800', price)}\n"
            for action, price in map(str.split, rows)
        )
        return desk.send(table(HEADER) + "".join(lines).encode())

    assert send("NEW 2800") == ["F1=17"]
    assert send("NEW 2900", "CANCEL 2800") == ["F1=17"]
    assert desk.run.submissions[-1].messages[0].replaces == "Q1"
    assert send("CANCEL 2800") == []
    assert send("CANCEL 2900") == ["cancel"]


def test_a_rebooked_commission_does_not_only_cancel_its_trade(unnumbered: Link):
    def file(*rows: str) -> bytes:
        header = "Allocation ID,Order ID,Side,Fund,Qty,Action,Commission"
        raw = table(header, *(f",,Buy,F1,300,{one}" for one in rows))
        return raw.replace(b"JP3633400001,2800,JPY", b"US5949181045,400,USD")

    assert unnumbered.send(file("NEW,60")) == ["F1=300"]
    assert unnumbered.send(file("CANCEL,60", "NEW,70")) == []
    assert "have no key" in unnumbered.take_rejections()
    assert unnumbered.upload(file("NEW,80")) == ["replace"]


def test_an_upload_gives_an_allocation_id_to_one_trade(unnumbered: Link):
    assert unnumbered.upload(priced("44", "AX1,X1,NEW,Buy,F1,44", "AX1,X2,NEW,Buy,F1,45")) == ["new", "error"]


def test_a_status_that_changes_in_place_cancels_by_its_saved_answer(tmp_path: Path):
    def file(status: str) -> bytes:
        return table("Ref,Status,Side,Fund,Qty", f"T1,{status},Buy,F1,100")

    with add(tmp_path, file("Filled"), "--answer", "status:Status: Cancelled=cancel") as link:
        assert link.send(file("Filled")) == ["F1=100"]
        assert link.send(file("Void")) == []
        assert "status:Status: Void=" in link.take_rejections()
        assert link.send(file("Cancelled")) == ["cancel"]


def report(row: str = "Filled,FF,Buy", title: str = "Printed by abc") -> bytes:
    return table("Ref,Status,Lot Method,Side,Fund,Qty", f"T1,{row},F1,100", title=f"{title}\n")


def test_the_second_days_file_is_read_like_the_first(tmp_path: Path):
    options = ("--column=ignored=Lot Method", "--answer=title_text:Printed by abc=irrelevant")
    with add(tmp_path, report(), *options) as link:
        for file in (report(title="Printed by xyz"), report("Filled,FF,BC"), report().upper()):
            assert link.read(file) == ["buy F1=100"]
        assert link.read(report("Filled,FF,SS")) == ["sell F1=100"]
        for text in ("in thousands", "CANCELLED", "USD", "sales", "F2", "Fund: Growth", "prices per 100"):
            assert link.send(report(title=f"Printed by xyz - {text}")) == [], text
        for text in ("X", "HC", "Cancelled", "in thousands", "USD", "Sell", "F2"):
            assert link.send(report(f"Filled,{text},Buy")) == [], text
        assert "status:Status: ZZ=" in link.read(report("ZZ,FF,Buy"))[0]
        assert [link.send(report(f"{one},FF,Buy")) for one in ("Filled", "Cancelled")] == [
            ["F1=100"],
            ["cancel"],
        ]
