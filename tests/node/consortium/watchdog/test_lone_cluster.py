"""A stand-alone server becomes a cluster of one."""

import json
from pathlib import Path

import nats.errors
import pytest
from nats.aio.client import Client

from node.consortium.nats.config import NatsServerSettings
from node.consortium.watchdog.lone_cluster import form_lone_cluster
from node.consortium.watchdog.server_files import NatsStoreFiles

pytestmark = pytest.mark.heavy


async def test_the_reply_to_the_removal_may_be_lost(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    request = Client.request

    async def lose_reply(client: Client, subject: str, body: bytes, **options):
        response = await request(client, subject, body, **options)
        if subject.endswith("SERVER.REMOVE") and "error" not in json.loads(response.data):
            raise nats.errors.TimeoutError
        return response

    monkeypatch.setattr(Client, "request", lose_reply)
    store = NatsStoreFiles(tmp_path, "LEDGER")
    await form_lone_cluster(NatsServerSettings("sp1", tmp_path, 0, 0, 0, "lone", ""), store)
    assert store.is_clustered
