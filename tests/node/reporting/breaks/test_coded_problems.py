"""A rejection with a code is shown in Japanese, and its bytes are those of any other."""

from pathlib import Path

import pytest
from scenes.messages.messages import block, file
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.scene import in_folder, running

from adapters.bounded_problem import build_problem
from adapters.mapping.base.field_classes import field_classes
from adapters.messages import CodedText
from canonical.problems import Problem, Rule
from node.pipeline.clients.rejection_log import load_problems
from node.reporting.breaks.rejections.japanese_problems import translate_problem


def test_a_code_is_no_part_of_a_problems_bytes():
    text = CodedText("material_margin")
    coded, plain = (build_problem(field="544", rule=Rule.UNSUPPORTED, text=one) for one in (text, str(text)))
    assert coded.model_dump_json() == plain.model_dump_json()
    assert translate_problem(coded).startswith("信用取引には対応していません")
    assert translate_problem(plain) == "この内容には対応していません。"


@pytest.mark.parametrize("name", ["fix", "iso20022", "swift_mt"])
def test_every_material_field_has_its_own_japanese(name: str):
    general = translate_problem(Problem(field="any", rule=Rule.UNSUPPORTED, text="English"))
    texts = [CodedText(fields.cause) for fields in field_classes(name).material]
    assert texts
    assert general not in {
        translate_problem(build_problem(field="any", rule=Rule.UNSUPPORTED, text=one)) for one in texts
    }


async def test_a_stored_rejection_keeps_its_code(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        await scene.sp2.arrives("investor", file(block("A1").replace(",2845.5,", ",284550,")))
        await scene.settled()
        [(problems, codes)] = scene.sp2.rows("SELECT problems, codes FROM refused")
    assert "数量×単価が金額の100倍" in translate_problem(load_problems(problems, codes)[0])
    assert translate_problem(load_problems(problems, "[]")[0]).endswith("合いません。"), (
        "as an earlier release stored it"
    )
