"""The commands that people type most often start without the code that only a running node needs."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.process

_LIST = """import sys, node.cli.status, node.cli.trades; print(*sys.modules)
import node.cli.why; print(*sys.modules)"""


def test_status_list_and_explain_load_no_pipeline_and_no_link():
    done = subprocess.run([sys.executable, "-c", _LIST], capture_output=True, text=True, check=True)
    light, explaining = (set(line.split()) for line in done.stdout.splitlines())
    assert "node.pipeline.clients.client" not in light
    assert not explaining & {"aiohttp", "OpenSSL", "adapters.links.fix.link", "node.pipeline.replica.replica"}
