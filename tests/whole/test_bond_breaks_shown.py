"""A break in each field that matching/5 adds is explained by the commands and the API of a real node."""

import json
from pathlib import Path

from scenes.nodes.api_scene import BROKER, MANAGER, api_node
from scenes.nodes.running_node import as_data, until, yakujo
from scenes.trading.trades import message

from canonical.encoding import canonical_bytes

SONY, TOYOTA = "JP3435000009", "JP3633400001"
TERMS = f"""isin,kind,coupon,frequency,convention,maturity
{SONY},社債,1.35,2,japan,2030/10/10
{TOYOTA},share,,,,
"""
BOND = {"isin": SONY, "quantity": "100000000", "price": "0.995", "bond": True}
FACE, SHARES = "F1 100000000 commission=0 tax=0", "F1 30000"
DOLLARS = f"{SHARES} settles=USD:569725.01 rate=USD/JPY:150"
BREAKS = {
    "accrued": (
        {**BOND, "days_accrued": 46, "funds": [f"{FACE} accrued=170136"]},
        {**BOND, "days_accrued": 45, "funds": [f"{FACE} accrued=166438"]},
    ),
    "factor": ({**BOND, "factor": "0.8", "funds": [FACE]}, {**BOND, "factor": "0.81", "funds": [FACE]}),
    "quantity_type": ({"bond": True, "funds": [SHARES]}, {"funds": [SHARES]}),
    "settlement_currency": ({"funds": [DOLLARS]}, {"funds": [SHARES]}),
    "settlement_amount": ({"funds": [DOLLARS]}, {"funds": [f"{SHARES} settles=USD:565952 rate=USD/JPY:151"]}),
}


def document(kind: str, name: str, words: dict[str, object]) -> dict[str, object]:
    said = message({kind: name, "broker": BROKER, "investor": MANAGER, "links": {"common": name}, **words})
    return json.loads(canonical_bytes(said).replace(b"jasdec", b"proprietary"))


def test_each_break_is_shown(tmp_path: Path):
    node = api_node(tmp_path / "node")
    (tmp_path / "terms.csv").write_text(TERMS, encoding="utf-8")
    with node.daemon():
        until(lambda: as_data("network", "decisions", node.folder)["installed"])
        assert as_data("propose", "master-data", tmp_path / "terms.csv", node.folder)["in_effect"]
        [sony] = node.manager.get(f"/v1/securities?search={SONY}").json["securities"]
        assert sony["coupon"]["percent"] == "1.35"
        for name, (brokers, managers) in BREAKS.items():
            node.broker.submit(document("confirmation", name, brokers))
            node.manager.submit(document("calculation", name, managers))
            answer = node.manager.wait_for_answer(lambda one: one.get("status") not in (None, "received"))
            assert f"{name}: broker" in answer["text"]
        assert "broker counts 46 days" in node.manager.get("/v1/trades/accrued").body.decode()
        assert node.manager.get("/v1/today").status == 200
        for command in (
            ("trade", "breaks"),
            ("trade", "stats"),
            *(("trade", one, name) for one in ("explain", "history") for name in BREAKS),
        ):
            ended = yakujo(*command, node.folder)
            assert (ended.returncode in (0, 1), ended.stderr) == (True, ""), command
        today = " ".join(yakujo("trade", "breaks", node.folder).stdout.split())
        assert "you count 45 days, Example Securities counts 46 days" in today
        assert "Settlement currency: you have JPY, Example Securities has USD" in today
        assert as_data("status", node.folder)["alarms"] == []
