"""What each firm's operations people answer when their provider asks."""

TOLERANCES = """
Tolerance on a fund's net amount: JPY 5, HKD 1.10, and 0.05 in GBP, USD and AUD. Within it the broker's figure
settles. There is none on quantity, price or dates. Buy and sell always mean the fund's side.
"""

KUROHAMA = """
FIX 4.4. The session resets at 00:00 Tokyo time. ExecID starts again every day, so read it with OrderID, which
never recurs. Every fill is an Execution Report (150=F); OrdStatus 2 marks the last, whose CumQty and AvgPx
(four decimals) are the block. Shares go by ISIN, with the local code in 55. The client is the party with role
3. Only FIX clients' orders have ClOrdID and DeliverToCompID: the others order by telephone or chat.
A fill is corrected by 150=G and busted by 150=H; ExecRefID is its latest ExecID, perhaps of the day before,
and 75 stays the trade date. A corrected quantity leaves the order done for the day (39=3).
We confirm only on an Allocation Instruction, so please send us one for every client, with or without FIX. We
find the order by its identifiers, or else by client, share, side, date, quantity and price. We answer 87=3,
then 87=0 and one Confirmation a fund, or 87=1 if the quantity, price or an account is not what we have. A
rejected instruction must be sent again. Accounts are the client's own fund codes. We work out the charges
ourselves: 12 is an amount; 139 is 9 consumption tax, 5 stamp duty, 6 SFC levy, 1 AFRC levy, 4 trading fee.
Fractions of a yen are dropped. A replaced instruction has all its funds confirmed again (666=1 with 772; 0
for a new fund, 2 for a dropped one); a cancelled one has all its confirmations cancelled. A new commission
shows only in the confirmations that answer the client's amended instruction.
"""

ALDERMOOR = """
SWIFT FIN. An MT 513 advises the block when the order is complete, and one MT 515 a fund follows some minutes
later. Clients tell our desk the split with the order, so we neither wait for an MT 514 nor answer anything.
20C::MAST is our order number, the same through all corrections; RELA in an MT 515 is the current MT 513.
The client is BUYR or SELL by its BIC, and we are the other, as agent. The fund is 97A::SAFE under INVE, as
OUR account number (listed below), not the client's code or custody account. Prices have up to six decimals,
in pounds, never pence. 94B is the venue, or XOFF for a London average price over several. 19A: DEAL gross,
EXEC commission, STAM stamp duty reserve tax, LEVY the PTM levy, REGF the SEC fee; halves round up. We name
only our own side of the settlement chain. We never amend: we send CANC with PREV and a copy of the details,
then NEWM with a new SEME, and only for the funds that change. The MT 513 is cancelled and sent again only if
the block's quantity, price or dates change. A bust is cancellations with nothing after them.
"""

TSINGWAN = """
A JSON feed in UTF-8. Each file is one push: an envelope with an `events` array. `sequence` starts at 1 each
day. The types trade.booked, trade.amended and trade.cancelled are contracts, one a fund. Ignore `heartbeat`
(hourly), `session.opened` and `session.closed` (whose `tradeEvents` counts the day's contract events).
`tradeId` names a fund's contract for life and `version` rises with each event; an amendment restates the
whole contract, and a cancellation repeats its last state. Funds that do not change are not sent again.
`orderId` is the block and `orderQuantity` its total. `client` is our short name for the manager and `account`
the manager's own fund code. `side` is B or S. Quantities are numbers, while prices (four decimals) and
amounts are strings; halves round up. `netAmount` is always positive. `fees` lists STAMP_DUTY, SFC_LEVY,
AFRC_LEVY and TRADING_FEE in Hong Kong, and is empty in Australia. `tradeDate` and `settlementDate` are the
market's dates; `sentAt` and `executedAt` are UTC. We read nothing that is sent back.
"""

FENWRAY = """
FIX 4.4. The session resets at 00:00 London time. One calculated Allocation Instruction (626=1) a block, from
07:00 for Asian trades. The broker is the party with role 1, by BIC. For a FIX broker we list ClOrdID and its
OrderID; for the others 857=0 and there is no order group. Shares go by ISIN, London prices are in pounds, and
30 is London's place of trade. 79 is our fund code; 467 names a fund's share in one version of the
instruction. 12 is an amount and 154 the net. 139 is 5 stamp duty, 6 PTM or SFC levy, 1 SEC fee or AFRC levy,
4 trading fee. We round halves up, in yen too. We correct by replacing the whole instruction (71=1, a new
AllocID, 72 the last one) and bust by 71=2. Each Confirmation gets 940=1, and then 940=3 if it equals our
books or 940=2 if it differs. A cancellation, or a trade that we cannot find, gets only 940=1.
"""

QUILLMARSH = """
FIX 4.2. The session resets at 00:00 Boston time, and nothing is sent on a day without trades. One Allocation
(71=0) a block with charges and net money, from 07:30 for overseas trades. AllocID is a running number. The
broker is our mnemonic in DeliverToCompID and ExecBroker. An order not routed by FIX has ClOrdID MANUAL, which
identifies nothing. US shares go by CUSIP (22=1), others by SEDOL (22=2); we hold no ISINs. London prices are
in pounds, and 30 holds a MIC although this is 4.2. 79 is our account number for the fund. 12 is an amount and
154 the net; 139 is 5 stamp duty, 6 PTM levy, 1 SEC fee. We round halves up, in yen too. We cannot replace: we
cancel (71=2, with 72) and send a new Allocation a moment later, which does not refer to the old one. A bust
is the cancellation alone. We accept or reject a broker's calculated Allocation with an Allocation ACK, and
answer nothing else.
"""

DUINWERVE = """
ISO 20022 documents without an application header, from 08:00 Amsterdam time. We state our side in one
setr.027 a fund, numbered in NbCnt. BlckId is our order and stays through corrections; TxId is new in each
message. We and the broker are Buyr and Sellr, by BIC; the fund code is TradBnfcryPty's proprietary
identifier, beside its custody account. LclBrkrComssn is the commission, StmpDty stamp duty, PmtLevyTax the
PTM or SFC levy, RgltryAmt the AFRC levy and ChrgsFees the trading fee. We round halves to even, in yen too.
To correct, we cancel every message of the block by setr.029 (InstgPtyTxId is the cancelled TxId) and send the
whole block again. A broker's setr.027 gets a setr.030: AFFI if it equals our books, NAFI if it differs. One
that we cannot find goes to a person and gets no answer.
"""

SHIRASAGIDAI = """
CSV in code page 932 with CRLF and one heading row. Dates are YYYY/MM/DD; numbers have thousands commas and
are then quoted. Files are cut at 09:00, 12:30, 16:15 and 18:00 Tokyo time and hold only what is new. The
18:00 file is always sent: on a day without trades it is the headings and a total of 0.
レコード区分 is the kind of row: 約定 a fund's trade; 為替 our currency deal with the trustee for the day's
foreign trades, which is not for matching; 合計 the last row, with the count of rows above it in 数量.
処理区分: 新規 new, 取消 cancellation. 伝票番号 is the slip (one a row), 注文番号 the order (the block),
元伝票番号 the slip that a row cancels or takes over from. We correct by cancelling every slip of the order,
repeating its figures unsigned, and booking new slips in the same file under the same order number.
約定日 trade date, 受渡日 settlement date, ファンドコード fund, 証券会社コード broker (our code), 銘柄コード
local code, ISINコード ISIN, 銘柄名 name, 売買区分 side (買 buy, 売 sell), 数量 quantity, 単価 price, 通貨
currency, 約定金額 gross, 手数料 commission, 消費税 consumption tax, 現地諸費用 all foreign duties and levies
together, 受渡金額 net. We drop fractions from gross and commission in every currency. We read nothing back.
"""

NORRVINGA = """
SWIFT FIN, from 08:00 Stockholm time. One MT 514 a fund. 20C::MAST is our order, the same through corrections;
36B::ALLO is the fund's quantity and TQBT the block's. We and the broker are BUYR and SELL by BIC. INVE is our
fund code (95Q) with its custody account. 19A: SETT net, DEAL gross, EXEC commission, STAM stamp duty, LEVY
the PTM levy, REGF the SEC fee. We round halves up, in yen too. Standing instructions apply, so we give only
PSET. We correct by CANC (with PREV) and NEWM for the funds that change and no others. As the standard
prescribes, 99B::ALLO and TOAL count the cancellations and the replacements as series of their own, so TOAL
after a correction need not be the number of funds in the block. An MT 515 that equals our books gets an
MT 517; any other goes to a person and gets no answer.
"""
