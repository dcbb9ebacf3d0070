"""What each firm tells its provider about its messages."""

EVERYONE = """
Side is always the fund's. Funds go by the manager's codes. Shares only, as agent, against payment in the
trade currency, on standing instructions. Net is gross plus charges on a purchase, less charges on a sale.
Charges are worked out for each fund; nil charges are left out. The broker's amounts settle if a fund's net
is within JPY 100, HKD 20, GBP 5 or USD 5; that also bounds differences in gross and in each charge. Prices
may differ by 0.0001. Security, side, quantities and dates must be equal. Both firms know the manager's order
number. Changes are agreed by telephone, and then each firm sends its own.
"""
FIX = """
Parties: role 1 is the broker, 13 the manager, by BIC. Commission is an amount (13=3). MiscFeeType: 1 SEC fee,
2 consumption tax, 4 HKEX trading fee, 5 stamp duty or SDRT, 6 PTM or SFC levy, 7 AFRC levy. UK prices are in
pounds. Sequence numbers belong to the session layer, and may be restamped.
"""
MT = """
Block 2 has the counterparty's BIC. ISINs; UK prices in pounds. The fund is the 97A SAFE of party INVE. MAST
is our block number, kept through corrections; COMM is the manager's order number. We correct by CANC (PREV
names the message) and then NEWM, for the whole block. Amounts: DEAL gross, EXEC commission, STAM stamp duty,
LEVY the PTM levy or the SFC and AFRC levies together, STEX HKEX trading fee, REGF SEC fee, COAX consumption
tax, SETT net. Times are our local time.
"""
ISO = """
One setr.027 for each fund, a Document without a header, numbered in NbCnt. BlckId is our block number, kept
through corrections; ClntOrdrId is the manager's order. The fund is OthrBizPties/Invstr/SfkpgAcct. We correct
by a setr.029 for each TxId and then new setr.027s. ISINs; UK prices in pounds. OthrAmts: ExctgBrkrAmt
commission, StmpDty stamp duty, PmtLevyTax the PTM levy or the SFC and AFRC levies together, StockXchgTax HKEX
trading fee, RgltryAmt SEC fee, CsmptnTax consumption tax. CdtDbtInd is from the fund's point of view.
"""
NOTES = {
    "ash": FIX
    + """
We report each fill (35=8, 150=F), and correct (150=G) or bust (150=H) it by ExecRefID. ISIN in 48, local
ticker in 55, average price to six places. We learn the funds only from the client's 35=J: we acknowledge it
(87=3), then reject it (87=1) or accept it (87=0) and send one 35=AK for each fund, with our own charges,
quoting 70 and 467. A J must cover the whole order. A replacement or cancellation makes us cancel our
confirmations (666=2, with 772), and a replacement brings new ones.
""",
    "kis": MT
    + """
An MT513 advises the block and its fills, and an MT515 follows for each fund: clients give the desk their
split with the order, so we do not wait for MT514s, which we acknowledge by MT509. A reallocation leaves the
MT513 standing. Average price to four places. Fractions of a yen are dropped.
""",
    "vel": ISO
    + """
Clients give the desk their split with the order, so we confirm unprompted. Commission is in TradDtls/Comssn
instead of OthrAmts. Average price to six places. We acknowledge a client's setr.027 or 029 by setr.044.
""",
    "cor": """
XML contract notes, on the half hour when there are any: a TradeLevel for each block, and a TradeDetail for
each fund, as split with the order. function is NEWM, REPC (replaces the whole block) or CANC; MasterReference
stays and version rises. BuySellIndicator is B or S. InstructingParty is our client number. SecurityCode has
agency SEDO (SEDOL) or, for US shares, CUSI (CUSIP). DealPrice of UK shares is in pence (GBX), to four places,
and others have up to six; all amounts are in CurrencyCode, never pence. AccountID is the client's fund code,
LedgerAccount our own. Charge types: COMM commission, SDRT and HKSD stamp duty, PTML PTM levy, SFCL SFC levy,
AFRC AFRC levy, HKTF trading fee, SECF SEC fee. Dates are day first. We send no acknowledgements.
""",
    "pen": FIX
    + """
A calculated 35=J for each order; a replacement (71=1) or cancellation (71=2) has a new AllocID and names the
last in 72. CUSIP (22=1) for US shares, otherwise SEDOL (22=2). We keep prices to four places and compute
from that. Each 35=AK gets a 35=AU received, then affirmed or rejected against our books; a cancellation gets
only received.
""",
    "gle": MT
    + """
One MT514 for each fund, counted in 99B, with the block's quantity in TQBT. We use the broker's average price
and round half to even, yen too. We affirm an MT515 that fits our books by MT517, and refuse another by MT509
AFFM//NAFI. Cancellations are acknowledged by MT509; a new MT513 gets no answer.
""",
    "nag": """
JSON from our order system, on the half hour when there is anything: blocks, each with allocations. action is
new, amend (replaces the whole block) or cancel; block_id stays and revision rises. side.direction is buy or
sell. identifier_type is ticker for Japan (the TSE code, which may have a letter) and isin for Hong Kong;
country is alpha-3. contra.code is our code of the broker; account_id is the fund. Money is in strings, and
timestamp in epoch milliseconds. fees has commission and a list, other, with the types consumption_tax,
stamp_duty, sfc_levy, afrc_levy and trading_fee. Prices have four places; we round gross and commission down.
We send no affirmations: a confirmation that matches our file within tolerance is agreed.
""",
    "lim": ISO
    + """
Our setr.027s are our allocations, as the instructing party's side for matching. We use the broker's average
price and round half up, yen too. We answer a fund's confirmation by setr.030, AFFI if it fits our books and
NAFI if not, and acknowledge a setr.029 by setr.044.
""",
}
