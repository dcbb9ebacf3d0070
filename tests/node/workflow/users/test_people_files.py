"""People's files say who may sign in, and one function what each then reads."""

from pathlib import Path

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR, client, lei, network

from node.consortium.setup.settings import NodeSettings, load_settings
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import AccessRights, Permission, get_access_rights
from node.workflow.users.files import load_user_settings
from node.workflow.users.passwords import ScryptCost, hash_password, verify_password
from node.workflow.users.roster import build_roster

NODE = """
sp = "sp1"
[ledger]
kind = "embedded"
client_port = 14222
cluster_port = 14223
monitor_port = 14224
cluster_secret_file = "keys/cluster.secret"
"""
READING = {Permission.OWN, Permission.TRADES, Permission.INSTITUTION, Permission.CASH}
BANK = client("investor", drop_copy="agreed", funds=["F1"], reads={}).model_copy(update={"name": "bank"})
CLIENTS = {each.name: Client(each, network(), None) for each in (client("investor"), BANK)}


def settings_with(folder: Path, **people: str) -> NodeSettings:
    """The settings of a node where these people's files lie."""
    (folder / "node.toml").write_text(NODE)
    (folder / "people").mkdir()
    for name, text in people.items():
        (folder / "people" / f"{name}.toml").write_text(f'full_name = "{name}"\n{text}')
    clients = tuple(each.settings for each in CLIENTS.values())
    return load_settings(folder / "node.toml").model_copy(update={"clients": clients})


def rights(folder: Path, text: str) -> AccessRights:
    entries, faults = build_roster(settings_with(folder, tanaka=text), network())
    assert faults == []
    return entries["tanaka"].person.rights


@pytest.mark.parametrize(
    ("roles", "allowed"),
    [
        ("", READING),
        ('roles = ["act"]', {*READING, Permission.ACT}),
        ('roles = ["approve"]', {*READING, Permission.APPROVE}),
        ('roles = ["look", "operate"]', {*READING, Permission.NODE}),
        ('roles = ["operate"]', {Permission.NODE}),
    ],
)
def test_roles_say_what_staff_of_an_institution_may_do(tmp_path: Path, roles: str, allowed: set[Permission]):
    found = rights(tmp_path, f'institution = "{INVESTOR}"\n{roles}')
    assert (found.institution, found.allowed, found.copy_scope) == (INVESTOR, allowed, None)


def test_an_operator_belongs_to_no_institution(tmp_path: Path):
    found = rights(tmp_path, 'roles = ["operate"]')
    assert (found.institution, found.allowed) == ("", {Permission.NODE})


def test_a_trust_banks_staff_has_the_trust_banks_rights(tmp_path: Path):
    """No role lets the user act for the asset manager, because the bank's client sends nothing either."""
    assert rights(tmp_path, 'client = "bank"\nroles = ["look", "act"]') == get_access_rights(CLIENTS["bank"])


def test_staff_reads_as_a_client_of_the_institution(tmp_path: Path):
    assert rights(tmp_path, 'client = "investor"') == get_access_rights(CLIENTS["investor"])


def test_mistakes_name_the_file_and_what_to_do(tmp_path: Path):
    wrong = {
        "both": f'institution = "{BROKER}"\nclient = "investor"',
        "neither": 'roles = ["look", "operate"]',
        "misspelt": f'institution = "{BROKER}"\nrole = ["look"]',
        "open": f'institution = "{BROKER}"\npassword = "correct horse"',
        "Large": f'institution = "{BROKER}"',
    }
    people, faults = load_user_settings(settings_with(tmp_path, **wrong, right=f'institution = "{BROKER}"'))
    assert set(people) == {"right"}  # nobody is kept out by another's mistake
    told = {Path(line.partition(": ")[0]).stem: line for line in faults}
    assert "not both" in told["both"]
    assert 'only "operate" needs neither' in told["neither"]
    assert "do you mean roles?" in told["misspelt"]
    assert "yakujo user password" in told["open"]
    assert "correct horse" not in told["open"]
    assert any("lowercase letters" in line and "Large" in line for line in faults)


def test_people_of_nobody_are_named(tmp_path: Path):
    settings = settings_with(tmp_path, tanaka='client = "gone"', sato=f'institution = "{lei("OTHER")}"')
    entries, (sato, tanaka) = build_roster(settings, network())
    assert entries == {}
    assert "person sato: institution" in sato
    assert "person tanaka: client: there is no gone" in tanaka


def test_a_hash_verifies_only_its_password():
    kept = hash_password("correct horse", ScryptCost(ln=4, r=1, p=1))
    assert kept != hash_password("correct horse", ScryptCost(ln=4, r=1, p=1))
    assert verify_password("correct horse", kept)
    assert not verify_password("correct horsf", kept)
    assert not verify_password("correct horse", "")
