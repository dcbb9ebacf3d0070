"""Three days of modelled post-trade traffic, 18 to 20 October 2027. Model-written; all firms are invented.

Public specifications consulted:
- the ISO 20022 schemas of setr.027, 029, 030 and 044, and QuickFIX/J's FIX 4.4 dictionary;
- the ISO 15022 handbook on MT514 (scope, usage rules, field 99B), and Prowide's lists of qualifiers;
- Third Party Platform's block allocation API (the outline of the JSON, which is extended here);
- HKEX's transaction fees, and the Takeover Panel's PTM levy.

From memory: FIX's recommended practices for equity post-trade; the sequences of MT509, 513, 515 and 517; the
vocabulary of Omgeo CTM's XML; UK stamp tax, Japanese consumption tax and the SEC fee; holidays; depositories'
codes; the UK's move to T+1 on 11 October 2027. Rates, and T+2 in Hong Kong, are assumed to last until then.
"""

from functools import partial

from week_traffic import Week

from october import files, fix, iso, mt
from october.blocks import DAYS, make_blocks, truth
from october.charges import tariffs
from october.firms import FIRMS, PROVIDER_COMP_ID, all_ssis
from october.markets import MARKETS, SECURITIES

CHANNELS = {"FIX.4.4": fix, "MT": mt, "ISO20022": iso, "files": files}


def reply(blocks, code, raw, time):
    """Answer as the firm's engine does. It keeps no state, and drops what it cannot read."""
    firm = FIRMS.get(code)
    if firm is None or firm.channel == "files":
        return []
    try:
        return CHANNELS[firm.channel].reply(blocks, firm, raw, time)
    except (ValueError, LookupError, ArithmeticError, SyntaxError):
        return []


def build():
    """Return the three days."""
    blocks = make_blocks()
    bookings = sorted((each for block in blocks for each in block.bookings), key=lambda each: each.at)
    messages = []
    for firm in FIRMS.values():
        messages += CHANNELS[firm.channel].write(firm, [each for each in bookings if each.firm is firm])
    return Week(
        days=DAYS,
        provider_comp_id=PROVIDER_COMP_ID,
        market_zones={country: market.zone for country, market in MARKETS.items()},
        firms=tuple(FIRMS.values()),
        securities=SECURITIES,
        ssis=all_ssis(),
        messages=tuple(sorted(messages, key=lambda message: message.at)),
        trades=tuple(truth(block) for block in blocks),
        reply=partial(reply, blocks),
        tariffs=tariffs(),
    )
