"""A command that is given another file than it needs says which one that is."""

from pathlib import Path

import pytest
from scenes.nodes.running_node import as_data, free_ports, yakujo


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A trial node that has never run."""
    assert yakujo("init", tmp_path / "node", "--port", str(free_ports(3))).returncode == 0
    return tmp_path / "node"


@pytest.mark.parametrize(
    ("command", "told"),
    [
        (
            ("firm", "submit"),
            "is not a firm's statement: name the file that `yakujo firm delegate` or a similar",
        ),
        (
            ("network", "admit"),
            "is not a member's card: name the file member.toml that `yakujo init --member` wrote",
        ),
        (
            ("ledger", "rebuild", "--sign"),
            "is not the statement of a generation, as `yakujo ledger rebuild --propose` writes",
        ),
    ],
)
def test_another_file_than_the_command_needs(folder: Path, command: tuple[str, ...], told: str):
    """The error names the required file, and not the fields that a parser misses in this one."""
    done = yakujo(*command, folder / "node.toml", folder)
    assert (done.returncode, done.stderr.count("\n")) == (2, 1)
    assert told in done.stderr


def test_another_file_in_the_place_of_the_network_file(folder: Path):
    settings = folder / "node.toml"
    settings.write_text(settings.read_text().replace('"network.toml"', '"member.toml"'))
    [told] = [found["text"] for found in as_data("check", folder) if found["verdict"] == "error"]
    assert "member.toml is not a network file: name the one that `yakujo network assemble` wrote" in told


def test_a_missing_network_file_hides_nothing_else_that_is_missing(folder: Path):
    """A new member gets both files from the others, and asks for them once."""
    (folder / "network.toml").unlink()
    (folder / "keys" / "cluster.secret").unlink()
    found = {each["subject"]: each for each in as_data("check", folder) if each["verdict"] == "error"}
    assert "network.toml cannot be read" in found["network"]["text"]
    assert "copy it from another member" in found["ledger"]["text"]
