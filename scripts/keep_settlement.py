"""Archive a release's second upgrade fixture: a node with instructions, an SSI, a layout and an archived day.

    .venv/bin/python scripts/keep_settlement.py COMMIT
Run it after scripts/keep_release.py, for releases from 0.4.0 on. The commit's own code runs the node.
scenes.releases.released_settlement describes its trades. The archive also holds what the release printed
and exported, for tests/node/core/store/test_released_settlement.py to compare.
"""

import asyncio
import re
import shutil
import sqlite3
import sys
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

sys.path.append(str(Path(__file__).parent.parent / "tests"))

from aiohttp import ClientSession, DummyCookieJar
from keep_release import KEPT, Release, check_out, pack, parse_commit, wait_until
from scenes.page.page_forms import confirmed, pressed
from scenes.releases import released_settlement as scenario
from scenes.settlement.settlement_views import confirmation

from node.trials.ports import claim_node_ports

ARCHIVE = "settlement.tar.xz"
MANAGER_CLIENT = f"""name = "manager-fix"
institution = "{scenario.MANAGER}"
format = "fix"
mappings = "fix44"
reads = {{ J = "J" }}
"""
# `yakujo`, whose nightly archiving finds every day old enough.
AT_NIGHT = """
from datetime import datetime
from zoneinfo import ZoneInfo
from node.cli import app
from node.operations.backup.nightly_archiving import archive_nightly
night = datetime(datetime.now().year + 2, 1, 10, 3, 31, tzinfo=ZoneInfo("Asia/Tokyo"))
archive_nightly.__kwdefaults__.update(clock=lambda: night)
app()
"""


def main() -> None:
    """Create the fixture for the commit on the command line."""
    commit = parse_commit(__doc__, ARCHIVE)
    with TemporaryDirectory() as temporary:
        release = Release(check_out(commit, Path(temporary) / commit), Path(temporary) / "node")
        _create_node(release)
        asyncio.run(_run_scenario(release))
        for name, command in (("trades", "list"), ("stats", "stats"), ("trace", "history J-SETTLED")):
            output = release.yakujo("trade", *command.split(), "--json")
            (release.folder / "expected" / f"{name}.json").write_text(output, encoding="utf-8")
        pack(release.folder, KEPT / commit / ARCHIVE)


def _create_node(release: Release) -> None:
    release.yakujo("init", "--port", str(claim_node_ports()))
    clients = release.folder / "clients"
    shutil.copy(release.code / "conf" / "clients" / "custodian.toml", clients)
    link = (clients / "broker-files.toml").read_text().partition("\n[link]")[2]
    link = link.replace("broker-files", "manager-fix")
    (clients / "manager-fix.toml").write_text(f"{MANAGER_CLIENT}\n[link]{link}")
    user = ("--full-name", "Approver", "--institution", scenario.MANAGER, "--role", "approve")
    release.yakujo("user", "add", *user, "approver")
    (release.folder / "expected").mkdir()


async def _run_scenario(release: Release) -> None:
    async with ClientSession(cookie_jar=DummyCookieJar(), headers={"Connection": "close"}) as session:
        with release.running():
            user = await scenario.open_invitation(session, release.yakujo("user", "invite", "trial"))
            approver = await scenario.open_invitation(session, release.yakujo("user", "invite", "approver"))
            await scenario.add_ssi(user, approver, "F1")
            upload = await scenario.upload_trade(user, 100)
            await pressed(user, await confirmed(user, upload, party="YAKUJOTRIALBROKER023"))
            _agree(release, "SETTLED")
            [reference] = re.findall(r"SEME//(\w+)", "".join(scenario.read_instructions(release.folder)))
            release.drop("custodian", "settled.fin", confirmation(reference, 1000, 2_800_000, "SAFE-F1"))
            _agree(release, "LIVE")
        with release.running((sys.executable, "-c", AT_NIGHT)):
            wait_until(lambda: _is_archived(release), "the settled trade is archived")
        with release.running():
            _agree(release, "HELD")
            _agree(release, "PARTS")
            user = await scenario.open_invitation(session, release.yakujo("user", "invite", "trial"))
            export = await user.get("/funds.csv")
            (release.folder / "expected" / "funds.csv").write_bytes(export.text.encode())


def _is_archived(release: Release) -> bool:
    with closing(sqlite3.connect(f"file:{release.folder}/data/yakujo.db?mode=ro", uri=True)) as connection:
        return bool(connection.execute("SELECT 1 FROM bundle_file WHERE moved = last").fetchall())


def _agree(release: Release, name: str) -> None:
    release.drop("manager-fix", f"J-{name}.fix", scenario.build_allocation(name))
    if name == "PARTS":
        release.drop("broker-files", f"AK-{name}.fix", scenario.build_confirmation(name))
    release.send("broker-files", f"AS-{name}.fix", scenario.build_report(name))


if __name__ == "__main__":
    main()
