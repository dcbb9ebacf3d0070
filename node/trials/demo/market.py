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
    """A broker, asset manager or third party in the demo. sp: its provider. client: its name there."""

    name: str
    lei: str
    bic: str
    sp: str
    client: str
    letter: str = ""

    @cached_property
    def funds(self) -> tuple[DemoFund, ...]:
        """The funds that the firm manages."""
        return tuple(
            DemoFund(f"{self.letter}JP{number:03}", f"日本株式{self.letter}{number:02}号")
            for number in range(1, FUNDS_PER_MANAGER + 1)
        )


BROKER: Final = DemoFirm("約定デモ証券", _lei("9999DEMOBROKER0000"), "DEMOJPJT", "sp1", "broker")
MANAGER_A: Final = DemoFirm("デモ投信エー", _lei("9999DEMOMANAGERA00"), "DEMAJPJT", "sp2", "manager-a", "A")
MANAGER_B: Final = DemoFirm("デモ投信ビー", _lei("9999DEMOMANAGERB00"), "DEMBJPJT", "sp3", "manager-b", "B")
MANAGER_C: Final = DemoFirm("デモ投信シー", _lei("9999DEMOMANAGERC00"), "DEMCJPJT", "sp3", "manager-c", "C")
MANAGER_D: Final = DemoFirm("デモ投信ディー", _lei("9999DEMOMANAGERD00"), "DEMDJPJT", "sp2", "manager-d", "D")
MANAGER_E: Final = DemoFirm("デモ投信イー", _lei("9999DEMOMANAGERE00"), "DEMEJPJT", "sp2", "manager-e", "E")
MANAGER_F: Final = DemoFirm("デモ投信エフ", _lei("9999DEMOMANAGERF00"), "DEMFJPJT", "sp3", "manager-f", "F")
MANAGER_G: Final = DemoFirm("デモ投信ジー", _lei("9999DEMOMANAGERG00"), "DEMGJPJT", "sp2", "manager-g", "G")
MANAGER_H: Final = DemoFirm("デモ投信エイチ", _lei("9999DEMOMANAGERH00"), "DEMHJPJT", "sp2", "manager-h", "H")
"""The asset manager that uses AMQP. It takes part in the failover drill, where RabbitMQ is installed."""
MANAGERS: Final = (MANAGER_A, MANAGER_B, MANAGER_C)
EXTRA_MANAGERS: Final = (MANAGER_D, MANAGER_E, MANAGER_F)
"""Asset managers that take part in the demo, but by default not in tests and drills."""
ALL_EXTRA_MANAGERS: Final = (*EXTRA_MANAGERS, MANAGER_G)
"""The extra asset managers plus G, which uses the API, so that every kind of client is covered."""
FIRMS: Final = (BROKER, *MANAGERS)
TRUST_BANK: Final = DemoFirm("デモ信託銀行", MANAGER_B.lei, "", "sp3", "trust-bank")
THIRD_PARTIES: Final = (TRUST_BANK,)
"""Third parties that send nothing, and get drop copies of the agreed trades of the firm with their LEI."""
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
