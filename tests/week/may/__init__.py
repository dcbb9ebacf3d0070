"""A model-written week of post-trade traffic: 10 to 14 May 2027, in Japan, Hong Kong, the UK and the US.

All firms, custodians, funds and issuers are invented. Hong Kong is closed on Thursday 13 May.

Public specifications consulted:
- QuickFIX/J's FIX 4.4 dictionary, and the schemas of setr.027.001.05, 029.001.02, 030.001.03 and 044.001.04.
- Excerpts of the ISO 15022 handbook for MT 513, 514, 515 and 517, and Prowide's list of qualifiers.
- Clear Street's trade file specification, for the JSON field names (the list of allocations is our own).
- HKEX's page of transaction fees.

From memory:
- The FIX Trading Community's recommended practices for equity allocation and confirmation.
- MT 509, and the order of fields in the later sequences of MT 513, 514 and 515.
- The element names of DTCC CTM's TradeLevel and TradeDetail, which the XML export loosely follows.
- Holidays, settlement cycles, depositories, UK and Japanese taxes, and the SEC fee (2026's rate is assumed).
"""

from may.week import build

__all__ = ["build"]
