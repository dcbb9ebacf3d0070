"""A node admits 500 guests at a constant cost each, and release 0.5.0 derives the same network from them."""

import json
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest
from scenes.ledger.governance_acts import DAY
from scenes.nodes.guest_scene import new_guest
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded, keys_of, lei

from node.consortium.network import faults
from node.consortium.network.act import decode_act
from node.consortium.network_state.guests import store_guest
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import GuestSettings
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import decode_entry
from node.core.store.file import open_store
from node.pipeline.guests.admission import GuestAdmission

FIRMS = (BROKER, INVESTOR, RIVAL)
REPLAY = """
import datetime, json, os, sys
from node.consortium.network.act import decode_act
from node.consortium.network.network_file import Network
from node.consortium.network_state import state
assert state.__file__.startswith(os.getcwd())
network, *acts = json.load(sys.stdin)
found = state.NetworkState(Network.model_validate_json(network))
for position, act in enumerate(acts):
    found.apply("sp1", decode_act(act.encode()), position, datetime.date.today())
print(found.digest().hex())
"""


def admit(folder: Path, count: int) -> tuple[NetworkState, list[str]]:
    """Have a lone provider admit guests, and return its state and its acts."""
    state = NetworkState(founded({"sp1": FIRMS}, plan={"replicas": 1}))
    admission, acts = GuestAdmission("sp1", state, KeyRing(keys_of("sp1", FIRMS))), []
    admission.settings = GuestSettings(sponsors=(BROKER,))
    with closing(open_store(folder / f"{count}.sqlite")) as connection:
        connection.execute("BEGIN")
        for number in range(count):
            store_guest(connection, new_guest(lei=lei(f"TEST{number}X"), bic=None).guest, 0)
        state.guests.refresh(connection)
        admission.queue_acts(connection)
        while rows := connection.execute("DELETE FROM outbox RETURNING body").fetchall():
            for raw in (decode_entry(body).act for (body,) in rows):
                state.apply("sp1", decode_act(raw), len(acts), DAY)
                acts.append(raw.decode())
            admission.queue_acts(connection)
    assert len(state.served_by("sp1")) == len(FIRMS) + count
    return state, acts


def test_the_500th_admission_checks_no_more_keys_than_the_5th(tmp_path, monkeypatch):
    checked = []
    monkeypatch.setattr(faults, "_key", lambda *given, real=faults._key: checked.append(1) or real(*given))
    admit(tmp_path, 5)
    of_five = len(checked)
    assert len(admit(tmp_path, 500)[1]) == 1000
    assert 0 < len(checked) - of_five <= 100 * of_five


def test_release_0_5_0_has_the_same_digest(tmp_path):
    command = ["git", "archive", "c50d628", "node", "canonical", "adapters"]
    archive = subprocess.run(command, cwd=Path(__file__).parents[2], capture_output=True, check=False)
    if archive.returncode:
        pytest.skip("needs the repository's history")
    subprocess.run(["tar", "-x"], cwd=tmp_path, input=archive.stdout, check=True)
    state, acts = admit(tmp_path, 5)
    given = json.dumps([state.genesis.model_dump_json(exclude_defaults=True), *acts])
    digest = subprocess.check_output([sys.executable, "-c", REPLAY], cwd=tmp_path, input=given, text=True)
    assert digest.strip() == state.digest().hex()
