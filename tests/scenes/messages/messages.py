"""Sample client messages: one trade as the test broker reports it and as the investor does."""


def report(reference: str, **changes: str) -> bytes:
    """A broker's allocation report (FIX AS): 30,000 shares at 2845.5 for F1 and F2.

    changes: `order`, `investor` (a BIC), `day` (the trade date's, in November),
    `commission` (of F1), `isin`, `venue`, `remark`, `investor_agent` (a BIC).
    """
    commission = int(changes.get("commission", "56910"))
    funds = [
        ("F1", "20000", commission, 5691, 56_910_000 + commission + 5691),
        ("F2", "10000", 28455, 2845, 28_486_300),
    ]
    fields = [
        ("35", "AS"), ("49", "BROKER"), ("56", "YAKUJO"), ("34", "1"), ("52", "20261120-06:31:00.000"),
        ("755", reference), ("71", "0"), ("794", "3"), ("87", "3"), ("857", "0"),
        ("73", "1"), ("11", changes.get("order", reference)),
        ("54", "1"), ("55", "[N/A]"), ("48", changes.get("isin", "JP3633400001")), ("22", "4"),
        ("53", "30000"), ("30", changes.get("venue", "XTKS")), ("6", "2845.5"), ("15", "JPY"),
        ("453", "1"), ("448", changes.get("investor", "ASMGJPJT")), ("447", "B"), ("452", "9"),
        ("75", f"202611{changes.get('day', '20')}"), ("60", "20261120-06:31:00.000"), ("64", "20261125"),
    ]  # fmt: skip
    if "remark" in changes:
        length = len(changes["remark"].encode())
        fields += [("354", str(length)), ("355", changes["remark"])]
    fields.append(("78", "2"))
    for account, quantity, fee, tax, net in funds:
        fields += [
            ("79", account), ("661", "99"), ("80", quantity), ("467", f"{reference}/{account}"),
            ("12", str(fee)), ("13", "3"), ("153", "2845.5"), ("154", str(net)),
            ("136", "1"), ("137", str(tax)), ("138", "JPY"), ("139", "9"),
        ]  # fmt: skip
        if "investor_agent" in changes:
            fields += [("85", "1"), ("165", "2"), ("787", "S")]
            fields += [("781", "1"), ("782", changes["investor_agent"]), ("783", "B"), ("784", "30")]
    return fix(*fields)


def fix(*fields: tuple[str, str]) -> bytes:
    """A FIX 4.4 message with right length and checksum."""
    body = "".join(f"{tag}={value}\x01" for tag, value in fields).encode()
    head = b"8=FIX.4.4\x019=%d\x01" % len(body)
    return head + body + b"10=%03d\x01" % (sum(head + body) % 256)


HEADER = (
    "取引参照番号,処理区分,注文番号,証券会社コード,銘柄コード,売買区分,約定日,受渡日,市場,合計数量,平均単価,"
    "ファンドコード,明細番号,数量,約定代金,手数料,消費税,受渡金額,備考\r\n"
)
CLIENT_ORDER_HEADER = HEADER.replace("注文番号", "ClOrdID")
"""For uploads to shared nodes, where only the client's order tells the tests' equal trades apart."""


def block(reference: str, **changes: str) -> str:
    """The rows of an investor's block: the same trade as `report`.

    changes: `order`, `commission` (of F1), `broker` and `security` (local codes), `fund` (for F1), `remark`,
    `day`.
    """
    head = (
        f"{reference},新規,{changes.get('order', reference)},{changes.get('broker', '19999')},"
        f"{changes.get('security', '7203')},"
        f"買,2026/11/{changes.get('day', '20')},"
        '2026/11/25,XTKS,"30,000",2845.5,'
    )
    commission = int(changes.get("commission", "56910"))
    first = f"1,20000,56910000,{commission},5691,{56_910_000 + commission + 5691}"
    rows = [f"{changes.get('fund', 'F1')},{first}", "F2,2,10000,28455000,28455,2845,28486300"]
    return "".join(f"{head}{row},{changes.get('remark', '')}\r\n" for row in rows)


def file(*blocks: str) -> bytes:
    """A file of an investor's blocks."""
    return (HEADER + "".join(blocks)).encode("cp932")


def fragment(fund: str, quantity: int, *, is_last: bool) -> bytes:
    """One of two fragments of the broker's report B-1."""
    head, *funds = report("B-1").decode().rpartition("10=")[0].partition("\x0135=")[2].split("\x0179=")
    [own] = [one for one in funds if one.startswith(fund) and f"80={quantity}" in one]
    head = head.replace("\x0178=2", f"\x01892=2\x01893={'Y' if is_last else 'N'}\x0178=1")
    fields = f"35={head}\x0179={own}".strip("\x01").split("\x01")
    return fix(*(tuple(field.split("=", 1)) for field in fields))
