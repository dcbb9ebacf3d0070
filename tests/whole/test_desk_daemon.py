"""A running provider gets a desk by its commands: the user, the firm's signature, and the API's token."""

import pytest
from scenes.nodes.api_scene import BROKER, MANAGER, ApiClient, api_node, submit_mismatched_trade
from scenes.nodes.running_node import as_data, until, yakujo

pytestmark = pytest.mark.process


def test_a_signed_grant_opens_one_firm_to_a_desk_users_token_until_the_firm_ends_it(tmp_path):
    node = api_node(tmp_path / "node")
    folder, token = node.folder, tmp_path / "token"
    assert yakujo("user", "add", "kato", folder, "--full-name", "Mei Kato", "--desk").returncode == 0
    with (folder / "people" / "kato.toml").open("a") as file:
        file.write(yakujo("keys", "api", token).stdout)
    kato, statement = ApiClient(node.port, token.read_text()), tmp_path / "desk.json"
    [identity] = folder.glob(f"**/{MANAGER}/identity.key")
    with node.daemon():
        submit_mismatched_trade(node)
        until(lambda: kato.get("/v1/desk/queue").status == 200)
        assert kato.get("/v1/desk/queue").json["firms"] == []
        options = ("--network", folder, "--user", "kato=Mei Kato", "--role", "act", "--output", statement)
        signed = yakujo("propose", "desk", identity.parent, "sp1", *options)
        assert signed.returncode == 0, signed.stderr
        submitted = yakujo("firm", "submit", statement, folder)
        assert f"Mei Kato (kato) of sp1 may act for {MANAGER}: in force" in " ".join(submitted.stdout.split())

        until(lambda: kato.get("/v1/desk/queue").json["count"] == 1)
        [listed] = (one for one in as_data("user", "list", folder) if one["name"] == "kato")
        assert listed["desk"] == {MANAGER: ["act"]}
        paths = (f"/firms/{MANAGER}/v1/trades", f"/firms/{BROKER}/v1/trades")
        assert [kato.get(one).status for one in paths] == [200, 403]
        assert [kato.get(one).status for one in ("/v1/trades", "/v1/answers", "/v1/events")] == [403] * 3
        assert kato.get(f"/firms/{MANAGER}/v1/cash.csv").status == 200
        assert kato.ask("POST", "/v1/submissions", b"{}").status == 403
        assert [node.broker.get(one).status for one in (*paths, "/v1/desk/queue")] == [404] * 3

        ended = node.manager.ask("POST", "/v1/people", b'{"action": "revoke", "name": "kato"}')
        assert (ended.status, ended.json["desk"], kato.get(paths[0]).status) == (202, [], 403)
        again = yakujo("firm", "submit", statement, folder)
        assert (again.returncode != 0, "used already" in " ".join(again.stderr.split())) == (True, True)
