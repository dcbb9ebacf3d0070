"""Founders' cards can be distinguished, and `check` warns of values left from the examples."""

import tomllib
from pathlib import Path

import pytest
from scenes.nodes.running_node import yakujo

from node.consortium.setup.cards import load_card
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import NodeSettings
from node.consortium.setup.trial import FIRST_PORT, create_single_node, trial_ledger_settings

BROKER, MANAGER = "YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"


@pytest.mark.parametrize("name", ["sp7.member.toml", "member.toml"])
def test_a_card_that_is_signed_under_either_name_is_signed_under_both(tmp_path: Path, name: str):
    made = yakujo("init", tmp_path / "sp7", "--member", "--sp", "sp7", "--institution", BROKER)
    assert "sp7.member.toml" in made.stdout
    yakujo("firm", "identity", tmp_path / "broker", "--institution", BROKER)
    yakujo("firm", "delegate", tmp_path / "broker", tmp_path / "sp7" / name, "--founding", "example")
    for either in ("sp7.member.toml", "member.toml"):
        assert load_card(tmp_path / "sp7" / either).delegations[BROKER].signature


def test_check_warns_of_the_examples_bic_unless_init_was_given_one(tmp_path: Path):
    one, two = folders = [tmp_path / "sp1", tmp_path / "sp2"]
    yakujo("init", one, "--member", "--sp", "sp1", "--institution", BROKER)
    yakujo("init", two, "--member", "--sp", "sp2", "--institution", MANAGER, "--bic", "SPBBJPJT")
    cards = [folder / f"{folder.name}.member.toml" for folder in folders]
    for lei, card in zip((BROKER, MANAGER), cards, strict=True):
        yakujo("firm", "identity", tmp_path / lei, "--institution", lei)
        yakujo("firm", "delegate", tmp_path / lei, card, "--founding", "example")
    for folder in folders:
        yakujo("network", "assemble", one / "plan.toml", *cards, "--output", folder / "network.toml")
        yakujo("network", "sign", folder)
    yakujo("network", "sign", one, two / "sp2.signature.toml")
    yakujo("network", "sign", two, one / "sp1.signature.toml")
    first, second = (yakujo("check", "--json", folder).stdout for folder in folders)
    assert "provider_bic is the example's SPAAJPJT" in first
    assert "provider_bic" not in second
    assert "the example's firms" in second
    assert tomllib.loads((two / "node.toml").read_text())["provider_bic"] == "SPBBJPJT"


def test_check_names_a_listed_security_that_may_be_a_bill(tmp_path: Path):
    plan = tomllib.loads((shared_folder("conf") / "plan.toml").read_text(encoding="utf-8"))
    plan["securities"].append({"isin": "US0378331005"})
    create_single_node(tmp_path, plan, NodeSettings(sp="sp1", ledger=trial_ledger_settings(FIRST_PORT)))
    assert "no kind for US0378331005, so" in yakujo("check", "--json", tmp_path).stdout
