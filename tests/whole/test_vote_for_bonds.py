"""A network that release 7470dd4 has left with open trades votes for matching/8, and these go on."""

import json
from pathlib import Path

from scenes.nodes.running_node import Daemon, as_data, until, yakujo
from scenes.releases.released_nodes import RELEASED, unpacked, with_free_ports

RELEASE, MESSAGES = RELEASED / "7470dd4", RELEASED / "messages"
BONDS = """isin,name,kind,coupon,frequency,convention,maturity
JP1103001AA0,JGB 2030,国債,1.35,2,japan,2030/10/10
"""


def statuses(trades: list[dict[str, str]]) -> dict[str, str]:
    return {trade["broker_references"][0]: trade["status"] for trade in trades}


def manager_file(folder: Path, name: str, *changes: tuple[str, str]) -> Path:
    """Write the asset manager's file of the agreed sample trade, with texts replaced."""
    text = (MESSAGES / "before" / "manager-cp932" / "02-agreed.csv").read_text(encoding="cp932")
    for old, new in changes:
        text = text.replace(old, new)
    (folder / name).write_text(text, encoding="cp932")
    return folder / name


def test_open_trades_go_on_after_the_vote(tmp_path: Path):
    folder = unpacked(RELEASE / "node.tar.xz", tmp_path) / "node"
    with_free_ports([folder])
    before = json.loads((RELEASE / "trades.json").read_text())
    opened = {"B20261120-2": "NMAT", "B20261120-3": "MISM", "B20261120-6": "NMAT"}
    assert opened.items() <= statuses(before).items()
    bonds = tmp_path / "bonds.csv"
    bonds.write_text(BONDS, encoding="utf-8")
    with Daemon(folder) as daemon:
        until(lambda: "matching/8" in str(as_data("network", "decisions", folder)["installed"]))
        assert "vote on it first" in yakujo("propose", "master-data", bonds, folder).stderr
        assert as_data("propose", "contract", "matching/8", folder)["in_effect"]
        assert as_data("propose", "master-data", bonds, folder)["in_effect"]
        late = (("A20261120-1", "A20261120-2"), ("ORDER-1", "ORDER-2"), ("7203", "6758"))
        corrected = (
            ("処理区分,", "処理区分,元参照番号,"),
            ("-1,新規,ORDER-1", "-3R,訂正,A20261120-3,ORDER-3"),
        )
        daemon.drop("manager-cp932", manager_file(tmp_path, "late.csv", *late))
        daemon.drop("manager-cp932", manager_file(tmp_path, "corrected.csv", *corrected))
        daemon.drop("manager-iso20022", MESSAGES / "after" / "manager-iso20022" / "12-fund-2.xml")
        expected = statuses(before) | dict.fromkeys(opened, "MAGR")
        until(lambda: statuses(as_data("trade", "list", folder)) == expected)
        assert {one["trade"] for one in as_data("trade", "list", folder)} == {one["trade"] for one in before}
        used = [name.partition(":")[0] for name in as_data("trade", "stats", folder)["contracts"]]
        assert used == ["matching/4", "matching/8"]
    shown = yakujo("data", "securities", folder, "--search", "jgb").stdout
    assert shown == "JP1103001AA0  JGB 2030\n  government bond; 1.35% half-yearly until 2030-10-10; japan\n"
    audited = yakujo("ledger", "audit", folder)
    assert audited.returncode == 0, audited.stdout + audited.stderr
