"""A document's own time orders its changes, in whatever order the files arrive."""

import pytest
from scenes.messages.own_documents import as_json, as_xml, fund, trade
from scenes.messages.table_links import add, list_sides

pytestmark = pytest.mark.heavy
CASES = {  # each file: its minute and its quantity. The first books the trade.
    "in order": ("01=600 02=500 03=400", 400),
    "a late correction": ("01=600 03=400 02=500", 400),
    "a return to earlier figures": ("01=600 02=500 03=400 04=500", 500),
    "an old file again": ("01=600 02=500 03=400 02=500", 400),
    "the same minute": ("01=600 02=500 02=400", 400),
    "a correction ahead of its trade": ("02=500 01=600", 500),
}


@pytest.mark.parametrize("write", [as_json, as_xml])
def test_the_latest_file_counts(tmp_path, write):
    def write_file(step: str) -> bytes:
        minute, quantity = step.split("=")
        own = trade("T-101", fund("F1", int(quantity)), Action="NEW" if minute == "01" else "AMEND")
        return write(own, Created=f"2026-11-20T16:{minute}:00+09:00")

    found = {}
    with add(tmp_path, write_file("01=600"), "--answer", "column_of:counterparty=none") as first:
        for name, (steps, _) in CASES.items():
            with first.restart() as link:
                for step in steps.split():
                    link.send(write_file(step))
                found[name] = steps, *(int(messages[0].block.quantity) for _, messages in list_sides(link))
    assert found == CASES
