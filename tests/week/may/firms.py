"""The eight firms, who deals with whom, and their settlement instructions."""

from week_traffic import Firm, Ssi

from may.markets import MARKETS, lei
from may.notes import EVERYONE, NOTES

PROVIDER = "POSTTRADE"
# Commission by broker, manager and market: cents a share in the US, basis points elsewhere.
RATES = {
    ("ash", "pen"): {"US": "1.75", "GB": "6", "JP": "7"},
    ("ash", "gle"): {"GB": "5", "US": "2"},
    ("ash", "nag"): {"HK": "12", "JP": "6"},
    ("ash", "lim"): {"US": "2.25", "HK": "10"},
    ("kis", "pen"): {"JP": "8", "HK": "11"},
    ("kis", "gle"): {"JP": "7.5", "HK": "10"},
    ("kis", "nag"): {"JP": "5"},
    ("kis", "lim"): {"JP": "9"},
    ("vel", "pen"): {"GB": "5.5"},
    ("vel", "gle"): {"US": "1.5", "GB": "4.5"},
    ("vel", "nag"): {"HK": "13"},
    ("vel", "lim"): {"GB": "7", "US": "2.5"},
    ("cor", "pen"): {"GB": "8", "US": "3"},
    ("cor", "gle"): {"GB": "7", "HK": "12"},
    ("cor", "nag"): {"HK": "14"},
    ("cor", "lim"): {"GB": "8", "US": "2.5"},
}
# The last fund of each manager does not trade before Wednesday.
FUNDS = {
    "pen": ("PQ-GLEQ", "PQ-VALUE", "PQ-TEACH", "PQ-ENDOW", "PQ-SMID"),
    "gle": ("GLWORLD", "GLINCOME", "GLPENS01", "GLCHARITY", "GLPENS02"),
    "nag": ("410021", "410035", "520108", "520114", "630007"),
    "lim": ("LMAKT01", "LMAKT02", "LMPK110", "LMPK240", "LMESG07"),
}
OWN_CODES = {
    "cor": {"pen": "C10482", "gle": "C10117", "nag": "C20931", "lim": "C10764"},
    "nag": {"ash": "ASHW-LN", "kis": "KISA-TK", "vel": "VELD-AM", "cor": "CORB-LN"},
}
PROFILES = {
    "ash": ("ASWXGB2LXXX", "Ashwenden Securities Ltd", "FIX.4.4", "Europe/London", "sp1"),
    "kis": ("KSRNJPJTXXX", "Kisaragino Securities Co Ltd", "MT", "Asia/Tokyo", "sp2"),
    "vel": ("VLDQNL2AXXX", "Veldermeer Effecten NV", "ISO20022", "Europe/Amsterdam", "sp1"),
    "cor": ("CRBQGB2LXXX", "Corbet Thrale & Co Ltd", "files", "Europe/London", "sp2"),
    "pen": ("PNQTUS3BXXX", "Penniquot Capital Management LLC", "FIX.4.4", "America/New_York", "sp2"),
    "gle": ("GLVRGB2SXXX", "Glenvarroch Investors Ltd", "MT", "Europe/London", "sp1"),
    "nag": ("NGSHJPJTXXX", "Nagisahara Asset Management KK", "files", "Asia/Tokyo", "sp1"),
    "lim": ("LMHNCHZZXXX", "Limmathorn Asset Management AG", "ISO20022", "Europe/Zurich", "sp2"),
}
CUSTODIANS = {
    "JP": (("TKWTJPJTXXX", "00731"), ("NRHLJPJTXXX", "00846"), ("MRQCJPJTXXX", "12683")),
    "HK": (("TKWTHKHHXXX", "C00173"), ("NRHLHKHHXXX", "C00186"), ("MRQCHKHHXXX", "B02791")),
    "GB": (("TKWTGB2LXXX", "TK01A"), ("NRHLGB2LXXX", "NH7AB"), ("MRQCGB2LXXX", "MQ418")),
    "US": (("TKWTUS33XXX", "2764"), ("NRHLUS33XXX", "0968"), ("MRQCUS33XXX", "0473")),
}


def firm(number, code):
    """Fill in a firm's onboarding form."""
    bic, name, channel, zone, provider = PROFILES[code]
    others = {other: PROFILES[other][0] for pair in RATES if code in pair for other in pair if other != code}
    return Firm(
        code=code,
        name=name,
        role="manager" if code in FUNDS else "broker",
        channel=channel,
        lei=lei(f"984500{bic[:4]}{27051003 + number * 7919}"),
        bic=bic,
        zone=zone,
        comp_id=name.split()[0].upper() if channel == "FIX.4.4" else None,
        funds=FUNDS.get(code, ()),
        counterparties=OWN_CODES.get(code, others),
        date_format={"cor": "%d/%m/%Y", "nag": "%Y%m%d"}.get(code),
        encoding="utf-8" if channel == "files" else None,
        provider=provider,
        notes=" ".join((NOTES[code] + EVERYONE).split()),
    )


def standing_instructions():
    """Give each broker and fund an account in each of its markets."""
    found = {}
    for code in PROFILES:
        countries = sorted({country for pair, rates in RATES.items() if code in pair for country in rates})
        for index, fund in enumerate(FUNDS.get(code, (None,))):
            for country in countries:
                agent, participant = CUSTODIANS[country][index % 2 if fund else 2]
                account = f"{agent[:2]}{7204100 + 373 * len(found)}"
                place = MARKETS[country].depository
                found[fund or code, country] = Ssi(code, fund, country, place, agent, participant, account)
    return found


FIRMS = {code: firm(number, code) for number, code in enumerate(PROFILES)}
SSIS = standing_instructions()
