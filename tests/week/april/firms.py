"""The eight firms, their relationships and their standing settlement instructions."""

from week_traffic import Firm, Ssi

from .markets import ZONES

PROVIDER = "POSTTRADE"
# (manager, broker, market): commission, and blocks on each day apart from programs.
# Commission is in cents a share in New York, and in basis points elsewhere.
BUSINESS = {
    ("brackwater", "harlan", "US"): ("2.5", (3, 3, 3, 4, 2)),
    ("brackwater", "harlan", "GB"): ("6", (1, 0, 1, 1, 1)),
    ("brackwater", "kirishima", "JP"): ("8", (2, 2, 2, 0, 2)),
    ("brackwater", "ludgrove", "GB"): ("7", (2, 1, 1, 2, 1)),
    ("glenorrin", "ludgrove", "GB"): ("5", (3, 3, 3, 3, 3)),
    ("glenorrin", "kirishima", "JP"): ("7", (2, 2, 1, 0, 1)),
    ("glenorrin", "harlan", "US"): ("1.5", (1, 2, 1, 2, 1)),
    ("tsuzumi", "kirishima", "JP"): ("6", (6, 5, 5, 0, 3)),
    ("tsuzumi", "harlan", "US"): ("3", (2, 2, 0, 0, 0)),
    ("saltmeadow", "harlan", "US"): ("1.25", (4, 3, 4, 4, 3)),
    ("saltmeadow", "ludgrove", "GB"): ("8", (1, 1, 1, 2, 1)),
    ("saltmeadow", "kirishima", "JP"): ("10", (0, 1, 1, 0, 1)),
    ("wrenfield", "ludgrove", "GB"): ("15", (2, 2, 2, 3, 2)),
}
_PROFILES = (
    ("kirishima", "Kirishima Minato Securities Co., Ltd.", "FIX.4.2", "JP", "353800KM7R2Q5XW4D8", "KMNSJPJT"),
    ("harlan", "Harlan Voss & Co. LLC", "FIX.4.4", "US", "549300HV4N8C1TZ6P2", "HVOSUS33"),
    ("ludgrove", "Ludgrove Tennant Securities Ltd", "files", "GB", "213800LT9B3W6JX2R5", "LDGTGB2L"),
    ("brackwater", "Brackwater Global Investors LLC", "FIX.4.4", "US", "549300BG2K7M9VQ3F1", "BKWGUS3B"),
    ("glenorrin", "Glenorrin Investment Managers Ltd", "FIX.4.2", "GB", "213800GN5D8Y4HC7S3", "GLORGB2S"),
    ("tsuzumi", "Tsuzumi Asset Management Co., Ltd.", "files", "JP", "353800TZ6F1P8LB9N4", "TZAMJPJ1"),
    ("saltmeadow", "Saltmeadow Point Capital LP", "files", "US", "254900SP3X5G7RD1W6", None),
    ("wrenfield", "Wrenfield Ashby Partners LLP", "guest", "GB", "213800WA8T2Z3KM5C9", None),
)
_CONNECTIONS = {
    "kirishima": {"comp_id": "KMSEC_DC"},
    "harlan": {"comp_id": "HVOSPT"},
    "ludgrove": {"date_format": "%d/%m/%Y", "encoding": "cp1252"},
    "brackwater": {"comp_id": "BRACKWATER"},
    "glenorrin": {"comp_id": "GLENOMS1"},
    "tsuzumi": {"date_format": "%Y/%m/%d", "encoding": "cp932"},
    "saltmeadow": {"date_format": "%m/%d/%Y", "encoding": "utf-8"},
    "wrenfield": {},
}
_FUNDS = {
    "brackwater": ("BW-GLEQ", "BW-GLDV", "BW-CORE", "BW-PEN1", "BW-ENDW", "BW-CIT2"),
    "glenorrin": ("GLGROW", "GLINC", "GLALPHA", "TAYPF"),
    "tsuzumi": ("110021", "110034", "120105", "530012"),
    "saltmeadow": ("SPMASTER", "SPLONG", "SPSMA1"),
    "wrenfield": ("WAP001", "WAP002", "WAP005"),
}
_NAMES = {
    "kirishima": {"brackwater": "80412", "glenorrin": "80577", "tsuzumi": "10236", "saltmeadow": "80931"},
    "harlan": {"brackwater": "BRACKGI", "glenorrin": "GLENIM", "tsuzumi": "TSUZAM", "saltmeadow": "SALTPT"},
    "ludgrove": {"brackwater": "BRA004", "glenorrin": "GLE001", "saltmeadow": "SAL02", "wrenfield": "WRE001"},
    "brackwater": {"harlan": "HVOSUS33", "kirishima": "KMNSJPJT", "ludgrove": "LDGTGB2L"},
    "glenorrin": {"harlan": "HARLNY", "kirishima": "KIRITK", "ludgrove": "LUDGLN"},
    "tsuzumi": {"kirishima": "0418", "harlan": "9052"},
    "saltmeadow": {"harlan": "HVOS", "kirishima": "KMNS", "ludgrove": "LDGT"},
    "wrenfield": {"ludgrove": "Ludgrove Tennant"},
}
_DEPOSITORIES = {"JP": "JJSDJPJTXXX", "US": "DTCYUS33XXX", "GB": "CRSTGB22XXX"}
# In each market: the brokers' clearing agent, and then two custodians of funds.
_AGENTS = {
    "JP": (("KBCLJPJTXXX", "1284060"), ("AOTRJPJTXXX", "0039160"), ("NWCUJPJTXXX", "0047260")),
    "US": (("BTCLUS33XXX", "0687"), ("CMTRUS3BXXX", "2741"), ("NWCUUS33XXX", "0983")),
    "GB": (("FNCLGB2LXXX", "FN3AA"), ("CMTRGB2LXXX", "CM01D"), ("NWCUGB2LXXX", "NW7KT")),
}


def _firm(code, name, channel, country, lei_stem, bic):
    check = 98 - int("".join(str(int(character, 36)) for character in lei_stem + "00")) % 97
    role = "manager" if code in _FUNDS else "broker"
    details = {"funds": _FUNDS.get(code, ()), "counterparties": _NAMES[code], **_CONNECTIONS[code]}
    return Firm(code, name, role, channel, f"{lei_stem}{check:02}", bic, ZONES[country], **details)


def _ssis():
    ssis = {}
    for manager, broker, country in BUSINESS:
        holders = [(manager, fund, 1 + index // 2 % 2) for index, fund in enumerate(_FUNDS[manager])]
        for firm, fund, agent in [(broker, None, 0), *holders]:
            account = str(41020300 + 7919 * len(ssis))
            ssi = Ssi(firm, fund, country, _DEPOSITORIES[country], *_AGENTS[country][agent], account)
            ssis.setdefault((firm, fund, country), ssi)
    return ssis


FIRMS = {profile[0]: _firm(*profile) for profile in _PROFILES}
SSIS = _ssis()
