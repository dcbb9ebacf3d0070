"""A second factor belongs to one person, and not to whoever has the name next."""

import json
from pathlib import Path

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.page.page_users import let_in, person

from node.workflow.users.second_factor import TotpStore

SECRET, CODE = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ", "287082"  # RFC 6238, appendix B, at 59 seconds


@pytest.fixture
def codes(tmp_path: Path) -> TotpStore:
    let_in(tmp_path)
    found = TotpStore(tmp_path, lambda: 59)
    assert found.enrol(person("tanaka"), SECRET, CODE)
    return found


def test_the_factor_is_deleted_with_the_users_file_but_not_for_a_mistake_in_it(
    tmp_path: Path, codes: TotpStore
):
    sign_ins = let_in(tmp_path, person("sato", BROKER))
    sign_ins.remove_except({"sato", "tanaka"})
    assert codes.has("tanaka")
    sign_ins.remove_except({"sato"})
    assert not codes.has("tanaka")


@pytest.mark.parametrize("is_of_earlier_release", [False, True])
def test_the_factor_survives_a_new_role_but_not_another_firm(
    tmp_path: Path, codes: TotpStore, *, is_of_earlier_release: bool
):
    if is_of_earlier_release:
        (tmp_path / "sign-ins/codes/tanaka.json").write_text(json.dumps({"secret": SECRET, "used": 1}))
    let_in(tmp_path, person("tanaka", INVESTOR, "approve"))
    assert codes.has("tanaka")
    let_in(tmp_path, person("tanaka", BROKER))
    assert not codes.has("tanaka")
