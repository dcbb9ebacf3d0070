"""The eight firms, and their names for each other and for the funds."""

from week_traffic import Firm

from august import notes

PROVIDER_COMP_ID = "CONFIRMHUB"
PROVIDER_BICS = {"sp1": "SPAAJPJT", "sp2": "SPBBJPJT"}

FUNDS = {
    "FWR": (
        *("FW-GLEQ", "FW-GINC", "FW-PENS1", "FW-PENS2", "FW-SUST"),
        *("FW-CHAR", "FW-BALG", "FW-LIFE", "FW-ENDW", "FW-VALU"),
    ),
    "QLM": ("QM4010", "QM4025", "QM4110", "QM5200", "QM5315", "QM6040"),
    "DWV": ("DWWERELD", "DWDIVID", "DWPENSA", "DWPENSB", "DWDUURZ", "DWMIXF"),
    "SRG": ("110231", "110248", "110305", "120017", "120064", "130412", "130429", "210073", "210158"),
    "NRV": ("NVGLOBAL", "NVUTDELN", "NVPENSION", "NVHALLBAR", "NVSTIFT"),
}

ACCOUNT_NUMBERS = {
    "ALD": {
        f"{client}{position * 3 + 11:03d}": fund
        for manager, client in (("FWR", "70418"), ("QLM", "70652"), ("DWV", "71207"), ("NRV", "71533"))
        for position, fund in enumerate(FUNDS[manager])
    }
}


def _lei(stem):
    digits = "".join(str(int(character, 36)) for character in stem)
    return f"{stem}{98 - int(digits + '00') % 97:02d}"


def _list_accounts(broker):
    return "Accounts:\n" + "".join(f"{number} = {fund}\n" for number, fund in ACCOUNT_NUMBERS[broker].items())


BROKERS = (
    Firm(
        code="KRH",
        name="Kurohama Securities Co., Ltd.",
        role="broker",
        channel="FIX.4.4",
        lei=_lei("353800KH7Q2M5ZD4R1"),
        bic="KRHMJPJTXXX",
        zone="Asia/Tokyo",
        comp_id="KUROHAMA",
        counterparties={
            "FWR": "FENWRAYIM",
            "QLM": "QUILLMARSH",
            "DWV": "DUINWERVE",
            "SRG": "SHIRASAGI",
            "NRV": "NORRVINGA",
        },
        notes=notes.KUROHAMA + notes.TOLERANCES,
    ),
    Firm(
        code="ALD",
        name="Aldermoor Whitlock Securities Limited",
        role="broker",
        channel="MT",
        lei=_lei("213800AW3X8N6VT2J9"),
        bic="ALWKGB2LXXX",
        zone="Europe/London",
        counterparties={
            "FWR": "FNWYGB2LXXX",
            "QLM": "QLMSUS3BXXX",
            "DWV": "DUWVNL2AXXX",
            "NRV": "NRVGSESSXXX",
        },
        provider="sp2",
        notes=notes.ALDERMOOR + notes.TOLERANCES + _list_accounts("ALD"),
    ),
    Firm(
        code="TSW",
        name="Tsingwan Electronic Markets Limited",
        role="broker",
        channel="files",
        lei=_lei("254900TW5E1K9PB7C3"),
        bic="TSGWHKHHXXX",
        zone="Asia/Hong_Kong",
        counterparties={"FWR": "fenwray-ldn", "DWV": "duinwerve-ams", "SRG": "shirasagidai-tyo"},
        date_format="%Y-%m-%d",
        encoding="utf-8",
        provider="sp2",
        notes=notes.TSINGWAN + notes.TOLERANCES,
    ),
)

MANAGERS = (
    Firm(
        code="FWR",
        name="Fenwray Investment Management LLP",
        role="manager",
        channel="FIX.4.4",
        lei=_lei("213800FW6R4Y1HG8S5"),
        bic="FNWYGB2LXXX",
        zone="Europe/London",
        comp_id="FENWRAYIM",
        funds=FUNDS["FWR"],
        counterparties={"KRH": "KRHMJPJTXXX", "ALD": "ALWKGB2LXXX", "TSW": "TSGWHKHHXXX"},
        provider="sp2",
        notes=notes.FENWRAY + notes.TOLERANCES,
    ),
    Firm(
        code="QLM",
        name="Quillmarsh Capital Advisers LLC",
        role="manager",
        channel="FIX.4.2",
        lei=_lei("549300QM2L7C3WX5B8"),
        bic="QLMSUS3BXXX",
        zone="America/New_York",
        comp_id="QUILLMARSH",
        funds=FUNDS["QLM"],
        counterparties={"KRH": "KURO", "ALD": "ALWK"},
        notes=notes.QUILLMARSH + notes.TOLERANCES,
    ),
    Firm(
        code="DWV",
        name="Duinwerve Vermogensbeheer B.V.",
        role="manager",
        channel="ISO20022",
        lei=_lei("724500DW9V3A6NE1F4"),
        bic="DUWVNL2AXXX",
        zone="Europe/Amsterdam",
        funds=FUNDS["DWV"],
        counterparties={"KRH": "KRHMJPJTXXX", "ALD": "ALWKGB2LXXX", "TSW": "TSGWHKHHXXX"},
        provider="sp2",
        notes=notes.DUINWERVE + notes.TOLERANCES,
    ),
    Firm(
        code="SRG",
        name="Shirasagidai Asset Management Co., Ltd.",
        role="manager",
        channel="files",
        lei=_lei("353800SG4D8U2TK6M7"),
        bic=None,
        zone="Asia/Tokyo",
        funds=FUNDS["SRG"],
        counterparties={"KRH": "B012", "TSW": "B207"},
        date_format="%Y/%m/%d",
        encoding="cp932",
        notes=notes.SHIRASAGIDAI + notes.TOLERANCES,
    ),
    Firm(
        code="NRV",
        name="Norrvinga Fonder AB",
        role="manager",
        channel="MT",
        lei=_lei("636700NV1G5S7RA3P2"),
        bic="NRVGSESSXXX",
        zone="Europe/Stockholm",
        funds=FUNDS["NRV"],
        counterparties={"KRH": "KRHMJPJTXXX", "ALD": "ALWKGB2LXXX"},
        notes=notes.NORRVINGA + notes.TOLERANCES,
    ),
)

FIRMS = {firm.code: firm for firm in BROKERS + MANAGERS}
