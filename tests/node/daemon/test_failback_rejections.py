"""A rejection that one host could not send still reaches its client after a takeover and a failback."""

import asyncio
from pathlib import Path

import pytest
from messages import report
from scene import until
from standby_hosts import enabled, take_over, two_hosts, waiting


@pytest.mark.parametrize("is_replicated", [False, True])
async def test_a_repeated_message_is_rejected_once(tmp_path: Path, *, is_replicated: bool):
    unknown_security = report("B-1", isin="JP3496400007")
    async with two_hosts(tmp_path) as hosts:
        a, b = hosts.a, hosts.b
        await enabled(hosts)
        a.link.away = b.link.away = {"broker"}
        if not is_replicated:
            a.ledger.cut()
        sending = asyncio.create_task(a.arrives("broker", unknown_security, "first.fix"))
        await until(lambda: waiting(b if is_replicated else a))
        sending.cancel()
        await take_over(hosts, a, b)
        a.ledger.restore()
        await a.start()
        await until(lambda: a.is_standby and a.head() == b.head())
        await asyncio.sleep(0.3)
        await take_over(hosts, b, a)
        a.link.away.clear()
        await a.arrives("broker", unknown_security, "first.fix")
        await hosts.scene.settled()
    assert [(one.kind, one.answers) for one in a.link.sent] == [("refusal", "first.fix")]
