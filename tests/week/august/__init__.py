"""A week of post-trade traffic among three brokers and five asset managers, 2 to 6 August 2027.

The traffic is model-written: no message was captured from a real system. The firms, funds, custodians,
accounts and prices are invented, while the shares and the depositories are real.

Public specifications followed:

- FIX 4.2 (Allocation, Allocation ACK) and FIX 4.4 (Execution Report, Allocation Instruction and its Ack,
  Confirmation and its Ack).
- ISO 15022 MT 513, 514, 515 and 517, as FIN input messages.
- ISO 20022 setr.027.001.05, setr.029.001.02 and setr.030.001.03.
- ISO 17442 (LEI), ISO 9362 (BIC), ISO 6166 (ISIN), ISO 10383 (MIC), SEDOL and CUSIP.

Market facts followed, with the last known rates taken to hold in August 2027:

- The United States settles on T+1. Japan, Hong Kong, Australia and (until 11 October 2027) the United Kingdom
  settle on T+2. None of them closes from 2 to 10 August: Mountain Day is the 11th, and the bank holidays of
  Scotland and New South Wales on the 2nd stop neither the exchanges nor their settlement.
- Japan: units of 100 shares, whole yen, and consumption tax of 10% on a resident's commission.
- United Kingdom: stamp duty reserve tax of 0.5% on purchases, and a PTM levy of GBP 1.50 above GBP 10,000.
- United States: the Section 31 fee on sales, at USD 20.60 a million, rounded up to the cent.
- Hong Kong: board lots by issuer. Both sides pay stamp duty of 0.1% rounded up to the dollar, the SFC levy of
  0.0027%, the AFRC levy of 0.00015% and the trading fee of 0.00565%.
- Australia: no duty on listed shares, and no GST on a non-resident's brokerage.

`ACCOUNT_NUMBERS` gives, for a broker with its own numbers for clients' funds, the fund of each number.
"""

from week_traffic import Week

from august.blocks import describe_trades
from august.charges import TARIFFS
from august.custody import SSIS
from august.dealing import deal_week
from august.diary import DAYS, OUTAGES
from august.feed import EventFeed
from august.firms import ACCOUNT_NUMBERS, FIRMS, PROVIDER_COMP_ID
from august.fix_broker import FixBroker
from august.fix_managers import Fix42Manager, Fix44Manager
from august.iso import IsoManager
from august.markets import LISTINGS, MARKETS
from august.mt import MtBroker, MtManager
from august.table import TradeTable

__all__ = ["ACCOUNT_NUMBERS", "build"]

SYSTEMS = {
    "KRH": FixBroker,
    "ALD": MtBroker,
    "TSW": EventFeed,
    "FWR": Fix44Manager,
    "QLM": Fix42Manager,
    "DWV": IsoManager,
    "SRG": TradeTable,
    "NRV": MtManager,
}


def build():
    """Return the week, with systems that have not yet received anything."""
    blocks = deal_week()
    systems = {code: system(FIRMS[code], blocks) for code, system in SYSTEMS.items()}
    messages = [message for system in systems.values() for message in system.write_week()]
    return Week(
        days=DAYS,
        provider_comp_id=PROVIDER_COMP_ID,
        market_zones={country: market.zone for country, market in MARKETS.items()},
        firms=tuple(FIRMS.values()),
        securities=tuple(listing.security for listing in LISTINGS),
        ssis=tuple(SSIS.values()),
        messages=tuple(sorted(messages, key=lambda message: message.at)),
        trades=describe_trades(blocks),
        reply=lambda firm, received, at: systems[firm].reply(received, at),
        tariffs=TARIFFS,
        outages=OUTAGES,
    )
