"""The firms, their answers at onboarding, their agreements and their settlement instructions."""

from zlib import crc32

from week_traffic import Firm, Ssi

from october.markets import MARKETS, lei

PROVIDER_COMP_ID = "PTCONFIRM"
# Code: name, role, channel, BIC, zone, provider.
PROFILES = {
    "har": ("Harlan Voss Securities LLC", "broker", "FIX.4.4", "HVOSUS33XXX", "America/New_York", "sp1"),
    "tsu": ("Tsukishiro Securities Co Ltd", "broker", "ISO20022", "TSKSJPJTXXX", "Asia/Tokyo", "sp1"),
    "kel": ("Kellett Bay Securities Ltd", "broker", "MT", "KLBYHKHHXXX", "Asia/Hong_Kong", "sp2"),
    "dun": ("Dunmere Peel Ltd", "broker", "files", "DNMPGB2LXXX", "Europe/London", "sp2"),
    "qua": ("Quabbin Ridge Advisors LP", "manager", "FIX.4.4", "QBRAUS3BXXX", "America/New_York", "sp2"),
    "aok": ("Aokaze Asset Management Co Ltd", "manager", "ISO20022", "AOKZJPJTXXX", "Asia/Tokyo", "sp2"),
    "str": ("Strathlorne Investors Ltd", "manager", "MT", "SLRNGB2SXXX", "Europe/London", "sp1"),
    "fen": ("Fennimore Lane Capital LLP", "manager", "files", "FNLCGB2LXXX", "Europe/London", "sp1"),
}
# The last fund of each manager does not trade on the first day.
FUNDS = {
    "qua": ("QR-GLEQ", "QR-OPP2", "TCHRS-114", "QR-CIT7", "ENDW-231"),
    "aok": ("104120", "104385", "220917", "221044", "305512"),
    "str": ("SLGLOB01", "SLINC02", "SLPEN07", "SLLIFE11", "SLSEG19"),
    "fen": ("FLMASTER", "FLUCITS", "SMA-ALDER", "SMA-BIRCH", "SMA-ROWAN"),
}
DUNMERE_ACCOUNTS = {
    fund: f"0{base + 3 * n}"
    for manager, base in (("qua", 41201), ("str", 27710), ("fen", 53004))
    for n, fund in enumerate(FUNDS[manager])
}
# Broker, manager, market: commission in basis points, or in the US in cents a share.
RATES = {
    ("har", "qua", "US"): "2.5",
    ("har", "fen", "US"): "1.75",
    ("har", "str", "US"): "2",
    ("har", "aok", "US"): "3",
    ("har", "fen", "GB"): "6",
    ("tsu", "aok", "JP"): "7",
    ("tsu", "qua", "JP"): "10",
    ("tsu", "str", "JP"): "6",
    ("tsu", "fen", "JP"): "8",
    ("kel", "str", "HK"): "10",
    ("kel", "aok", "HK"): "15",
    ("kel", "fen", "HK"): "12.5",
    ("kel", "qua", "HK"): "12",
    ("kel", "str", "JP"): "8",
    ("dun", "str", "GB"): "5",
    ("dun", "qua", "GB"): "8",
    ("dun", "fen", "GB"): "7",
    ("dun", "fen", "US"): "2",
}
PRICE_DECIMALS = {"har": 4, "tsu": 4, "kel": 4, "dun": 6}
TOLERANCES = {"JPY": "5", "HKD": "2.00", "GBP": "0.10", "USD": "0.10"}
ALIASES = {
    "har": {"qua": "QUABBIN", "fen": "FENLANE", "str": "STRATHL", "aok": "AOKAZE"},
    "dun": {"qua": "QUA004", "str": "STR011", "fen": "FEN002"},
    "fen": {"har": "HVOS", "tsu": "TSUKI", "kel": "KBAY", "dun": "DPEEL"},
}
CUSTOMS = (
    "Agency business against payment, in the market's currency, on standing instructions. Funds are named "
    "with the order, so a broker need not wait for the allocation. Quantities, dates and the average price "
    "must agree. A fund's amounts may differ by "
    + ", ".join(f"{currency} {amount}" for currency, amount in TOLERANCES.items())
    + "; the broker's then settle. Corrections are agreed by telephone, and both firms send them."
)
NOTES = {
    "har": """One Confirmation (AK) a fund. 37 is our block, 11 the client's order, 79 the client's fund
        code, 54 the client's side. The client is party role 13, under our mnemonic. CUSIP in the US,
        otherwise SEDOL; prices in pounds, not pence. 12 is an amount. 139: 1 SEC fee, 5 stamp, 6 PTM
        levy. We correct by cancel (666=2, 772) and new, only for the funds that change. Our engine
        acknowledges a J as received; that is not agreement.""",
    "qua": """One calculated AllocationInstruction (J) a block; replace (71=1) and cancel (71=2) quote the
        last AllocID in 72. 11 is our order and 37 the broker's. SEDOL everywhere, with the local ticker
        in 55 and a share class in it. The broker is role 1, by BIC. 12 is an amount. 139: 1 SEC fee or
        AFRC levy, 4 trading fee, 5 stamp, 6 PTM or SFC levy. We round every charge to the nearest cent or
        yen. The engine answers an AK with received, then affirmed or rejected against our books.""",
    "tsu": """One setr.027 a fund, a bare Document. BlckId is our block, ClntOrdrId the client's order. Sd
        is the client's side; the client is Buyr or Sellr, and its fund code is the account of
        TradBnfcryPty. CsmptnTax is the tax on commission, for residents only. Fractions of a yen are
        dropped. We correct by setr.029 and a new setr.027, only for the funds that change. setr.044
        acknowledges an allocation.""",
    "aok": """We allocate with one setr.027 a fund, numbered in NbCnt and joined by BlckId. The fund is
        the account of TradBnfcryPty. Sd is our side. CsmptnTax is consumption tax, StmpDty stamp,
        RgltryAmt the SEC fee, and ChrgsFees the Hong Kong levies and trading fee together. To correct, we
        cancel every fund by setr.029 and send the block again. US trades go out the next Tokyo morning.
        setr.030 affirms or refuses a confirmation after a check against our books.""",
    "kel": """MT513 advises the block, then one MT515 a fund. MAST is our block, RELA the client's order.
        BUSE is the client's side. The client's fund code is SAFE under INVE. EXEC commission, STAM stamp,
        LEVY the SFC and AFRC levies together, CHAR the trading fee. We correct by CANC (PREV) and NEWM
        for the funds that change, and for the MT513 if the block changes. MT509 acknowledges an MT514.""",
    "str": """One MT514 a fund, joined by MAST, our order number, and counted in 99B. TQBT is the block.
        The fund is SAFE under INVE. EXEC commission, STAM stamp, REGF SEC fee, LEVY the PTM levy, OTHR
        the Hong Kong levies and trading fee together. Yen are rounded to the nearest. We correct by CANC
        and NEWM for the funds that change, each a separately counted series. An MT515 that agrees with
        our books gets an MT517; any other an MT509 with NAFI.""",
    "fen": """A JSON export on each quarter hour in which there is something new. MasterReference is the
        order and never changes; Revision rises. Action is New, Amend (the whole block again) or Cancel.
        Side is Buy or Sell, ours. Instruments have a Bloomberg ticker and an ISIN. Prices are in the
        major currency unit. Portfolio is the fund, TradeValue gross, NetAmount net. Charges are positive
        amounts: Brokerage, StampDuty, PTMLevy, SECFee, SFCLevy, AFRCLevy, TradingFee; nil ones are left
        out. Everything is rounded to the nearest cent or yen. RateType is BPS or CPS (cents a share).""",
    "dun": """One XML file for each version of a block. Bargain/@ref stays; @function is NEW, AMD
        (replaces the whole block) or CXL. BuySell is B or S, the client's side. Securities by SEDOL. UK
        prices are in pence (ccy GBX), all amounts in the settlement currency. Fills are for information.
        Charge types: COMM commission, SDRT stamp, PTM levy, SEC fee; nil ones are left out. StampStatus
        is L liable, X exempt stock, N not applicable. Account is our own number for the client's fund:
        """
    + ", ".join(f"{number} is {fund}" for fund, number in DUNMERE_ACCOUNTS.items())
    + ".",
}
CUSTODIANS = {
    "JP": (("MNGTJPJTXXX", "0047160"), ("SRKBJPJTXXX", "0063260"), ("HKRCJPJTXXX", "1284700")),
    "HK": (("MNGTHKHHXXX", "C00183"), ("SRKBHKHHXXX", "C00147"), ("HKRCHKHHXXX", "B02714")),
    "GB": (("MNGTGB2LXXX", "MG01A"), ("SRKBGB2LXXX", "SKX22"), ("HKRCGB2LXXX", "7HKAQ")),
    "US": (("MNGTUS33XXX", "2873"), ("SRKBUS33XXX", "0946"), ("HKRCUS33XXX", "0618")),
}


def make_firm(code):
    name, role, channel, bic, zone, provider = PROFILES[code]
    others = [
        manager if broker == code else broker for broker, manager, _ in RATES if code in (broker, manager)
    ]
    return Firm(
        code,
        name,
        role,
        channel,
        lei(f"984500{bic[:4]}{crc32(name.encode()):08X}"),
        bic,
        zone,
        comp_id={"har": "HVOSPT", "qua": "QUABBINOMS"}.get(code),
        funds=FUNDS.get(code, ()),
        counterparties=ALIASES.get(code) or {other: PROFILES[other][3] for other in others},
        date_format={"fen": "%Y-%m-%d", "dun": "%d/%m/%Y"}.get(code),
        encoding="utf-8" if channel == "files" else None,
        provider=provider,
        notes=" ".join([*NOTES[code].split(), CUSTOMS]),
    )


def ssi(code, fund, country):
    agent, participant = CUSTODIANS[country][FUNDS[code].index(fund) % 2 if fund else 2]
    account = f"{crc32(f'{code}/{fund}/{country}'.encode()):010}"
    return Ssi(code, fund, country, MARKETS[country].place, agent, participant, account)


def all_ssis():
    traded = sorted({(code, country) for *pair, country in RATES for code in pair})
    return tuple(ssi(code, fund, country) for code, country in traded for fund in FUNDS.get(code, (None,)))


FIRMS = {code: make_firm(code) for code in PROFILES}
