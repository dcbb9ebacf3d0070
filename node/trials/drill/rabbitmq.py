"""Run a RabbitMQ broker on loopback, for the failover drill and the tests of the AMQP link."""

import os
import shutil
import subprocess
from importlib.util import find_spec
from pathlib import Path
from typing import Final

_CACHE: Final = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "yakujo" / "rabbitmq"
# The whole process group dies when standard input is closed, however its parent ends.
_SCRIPT: Final = 'epmd & "$0" </dev/null & read -r _; kill -9 0'
_FILES: Final = {
    "CONFIG_FILE": "rabbitmq.conf",
    "ENABLED_PLUGINS_FILE": "plugins",
    "CONF_ENV_FILE": "none",
    "ADVANCED_CONFIG_FILE": "none.config",
    "MNESIA_BASE": "data",
    "LOG_BASE": "log",
}


def find_amqp_obstacle() -> str:
    """Return why the AMQP link cannot be tried on this machine; empty if it can."""
    if find_spec("proton") is None:
        return "python-qpid-proton, the extra `amqp`, is not installed"
    if _find_server() is None:
        return "RabbitMQ 4 is not installed: run scripts/rabbitmq, or set YAKUJO_RABBITMQ"
    return ""


def _find_server() -> str | None:
    folder = os.environ.get("YAKUJO_RABBITMQ") or _CACHE / "lib" / "rabbitmq" / "sbin"
    return shutil.which("rabbitmq-server", path=folder)


def start_rabbitmq(folder: Path, epmd_port: int, cluster_port: int) -> "subprocess.Popen[bytes]":
    """Start a broker with the files `rabbitmq.conf` and `plugins` in a folder, where it writes `output`.

    Closing the process's standard input kills the broker.
    """
    server = _find_server()
    assert server is not None, "the caller has checked for an obstacle"
    environment = {
        **{f"RABBITMQ_{name}": str(folder / file) for name, file in _FILES.items()},
        "PATH": f"{_CACHE / 'bin'}{os.pathsep}{os.environ.get('PATH', os.defpath)}",
        "HOME": str(folder),
        "LANG": "C.UTF-8",
        "ERL_EPMD_ADDRESS": "127.0.0.1",
        "ERL_EPMD_PORT": str(epmd_port),
        "RABBITMQ_DIST_PORT": str(cluster_port),
        "RABBITMQ_NODENAME": "yakujo@localhost",
        "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+S 2:2 +sbwt none +sbwtdcpu none +sbwtdio none",
    }
    with (folder / "output").open("wb") as log:
        return subprocess.Popen(
            ["/bin/sh", "-c", _SCRIPT, server],
            stdin=subprocess.PIPE,
            stdout=log,
            stderr=log,
            env=environment,
            cwd=folder,
            start_new_session=True,
        )
