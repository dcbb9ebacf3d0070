"""The demo's reference data: fictional firms and funds, real securities and one business day."""

from dataclasses import dataclass
from datetime import date
from functools import cached_property
from typing import Any, Final

from stdnum.iso7064 import mod_97_10

from canonical.identifiers import AccountScheme

TRADE_DATE: Final = date(2026, 11, 20)
SETTLEMENT_DATE: Final = date(2026, 11, 25)  # the Monday between is a holiday in Japan
MARKET: Final = "XTKS"
FUNDS_PER_MANAGER: Final = 24
_EXTENSIONS: Final = {
    "delimited": "csv",
    "iso20022": "xml",
    "swift_mt": "fin",
    "fixed_width": "txt",
    "canonical": "json",
    "json": "json",
    "xml": "xml",
}


def _lei(base: str) -> str:
    """Append the LEI check digits (ISO 17442)."""
    return base + str(mod_97_10.calc_check_digits(base))


@dataclass(frozen=True, slots=True)
class DemoSecurity:
    """A listed stock in the demo. code: its Japanese securities code. price: a typical price in yen."""

    isin: str
    code: str
    name: str
    price: int


@dataclass(frozen=True, slots=True)
class DemoFund:
    """A fund in the demo, with its code on the ledger and its name in the manager's own system."""

    code: str
    name: str


@dataclass(frozen=True)
class DemoFirm:
    """A broker, asset manager or third party in the demo. sp: its provider. client: its name there.

    format: as in its client settings. is_backup: `sp` is its second provider.
    """

    name: str
    lei: str
    bic: str
    sp: str
    client: str
    format: str
    letter: str = ""
    is_backup: bool = False

    @property
    def extension(self) -> str:
        """The extension of the firm's files."""
        return _EXTENSIONS[self.format]

    @cached_property
    def funds(self) -> tuple[DemoFund, ...]:
        """The funds that the firm manages."""
        return tuple(
            DemoFund(f"{self.letter}JP{number:03}", f"日本株式{self.letter}{number:02}号")
            for number in range(1, FUNDS_PER_MANAGER + 1)
        )


def _manager(letter: str, kana: str, sp: str, native: str) -> DemoFirm:
    lei, client = _lei(f"9999DEMOMANAGER{letter}00"), f"manager-{letter.lower()}"
    return DemoFirm(f"デモ投信{kana}", lei, f"DEM{letter}JPJT", sp, client, native, letter)


BROKER: Final = DemoFirm("約定デモ証券", _lei("9999DEMOBROKER0000"), "DEMOJPJT", "sp1", "broker", "fix")
MANAGER_A: Final = _manager("A", "エー", "sp2", "delimited")
MANAGER_B: Final = _manager("B", "ビー", "sp3", "iso20022")
MANAGER_C: Final = _manager("C", "シー", "sp3", "fix")
MANAGER_D: Final = _manager("D", "ディー", "sp2", "swift_mt")
MANAGER_E: Final = _manager("E", "イー", "sp2", "fixed_width")
MANAGER_F: Final = _manager("F", "エフ", "sp3", "canonical")
MANAGER_G: Final = _manager("G", "ジー", "sp2", "canonical")
MANAGER_H: Final = _manager("H", "エイチ", "sp2", "canonical")
"""The asset manager that uses AMQP. It takes part in the failover drill, where RabbitMQ is installed."""
MANAGERS: Final = (MANAGER_A, MANAGER_B, MANAGER_C)
EXTRA_MANAGERS: Final = (MANAGER_D, MANAGER_E, MANAGER_F)
"""Asset managers that take part in the demo, but by default not in tests and drills."""
ALL_EXTRA_MANAGERS: Final = (*EXTRA_MANAGERS, MANAGER_G)
"""The extra asset managers plus G, which uses the API, so that every kind of client is covered."""
FIX_CLIENTS: Final = (BROKER.client, MANAGER_C.client)
FIRMS: Final = (BROKER, *MANAGERS)
TRUST_BANK: Final = DemoFirm("デモ信託銀行", MANAGER_B.lei, "", "sp3", "trust-bank", "iso20022")
THIRD_PARTIES: Final = (TRUST_BANK,)
"""Third parties that send nothing, and get drop copies of the agreed trades of the firm with their LEI."""
BY_CLIENT: Final = {firm.client: firm for firm in (*FIRMS, *ALL_EXTRA_MANAGERS, MANAGER_H, TRUST_BANK)}
BROKER_CODE: Final = "99901"  # the broker's code in asset manager A's CSV files

SECURITIES: Final = (
    DemoSecurity("JP3633400001", "7203", "トヨタ自動車", 2845),
    DemoSecurity("JP3435000009", "6758", "ソニーグループ", 3120),
    DemoSecurity("JP3902900004", "8306", "三菱UFJフィナンシャル・グループ", 1874),
    DemoSecurity("JP3756600007", "7974", "任天堂", 8460),
    DemoSecurity("JP3735400008", "9432", "日本電信電話", 151),
    DemoSecurity("JP3236200006", "6861", "キーエンス", 63210),
    DemoSecurity("JP3788600009", "6501", "日立製作所", 3975),
    DemoSecurity("JP399999A008", "999A", "架空ゲノム", 733),  # fictitious: an alphanumeric code
)

PROVIDERS: Final[tuple[str, ...]] = ("sp1", "sp2", "sp3")
PROVIDER_BICS: Final = {"sp1": "YKJAJPJT", "sp2": "YKJBJPJT", "sp3": "YKJCJPJT"}


RULES: Final = {
    "agreeing": {"own_figures_first": False},
    "commission": {"tariffs": [{"bands": [{"rate": "0.0010"}]}]},
}
"""The matching rules between the broker and each manager; everything else must match exactly."""


def build_network_plan(guests: tuple[DemoFirm, ...] = ()) -> dict[str, Any]:
    """Build the demo network's founding plan, without keys. guests: additional asset managers."""
    managers = (*MANAGERS, *guests)
    return {
        "name": "demo",
        "replicas": len(PROVIDERS),
        "institutions": [_institution(firm) for firm in (BROKER, *managers)],
        "relationships": [
            {"broker": BROKER.lei, "investor": manager.lei, "rules": RULES} for manager in managers
        ],
        "securities": [{"isin": s.isin, "japan_code": s.code, "name": s.name} for s in SECURITIES],
        "funds": [_fund(manager, fund) for manager in managers for fund in manager.funds],
    }


def _institution(firm: DemoFirm) -> dict[str, Any]:
    role = "broker" if firm is BROKER else "investor"
    codes = [{"code": BROKER_CODE, "issuer": "TSE"}] if firm is BROKER else []
    return {"lei": firm.lei, "name": firm.name, "role": role, "bic": firm.bic, "codes": codes}


def _fund(manager: DemoFirm, fund: DemoFund) -> dict[str, Any]:
    scheme = AccountScheme.PROPRIETARY.value
    alias = {"code": fund.name, "scheme": scheme}
    return {
        "investor": manager.lei,
        "account": {"code": fund.code, "scheme": scheme},
        "aliases": [alias],
    }
