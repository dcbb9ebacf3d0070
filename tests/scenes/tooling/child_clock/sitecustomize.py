"""Run Yakujo on a test's clock, in each Python process that has this folder in its PYTHONPATH.

fixed_date.py sets the variable OFFSET, which every descendant inherits. It is read at each use, because the
fork server imports the code once for all tests. The product knows neither this file nor the variable.

An offset of 0 means the machine's date. The hour must then make no difference, so a new network's shipped
markets have no reminders, and the default scrub is due from midnight.
"""

import os
import sys
from importlib.machinery import PathFinder

OFFSET = "TEST_CLOCK_OFFSET_MICROSECONDS"


class PatchingFinder:
    """An import hook that applies PATCHES, so that a process imports no more than it does in production."""

    @staticmethod
    def find_spec(name, path, target=None):
        """Find a listed module as usual, and have it patched once it has run."""
        if name not in PATCHES or (spec := PathFinder.find_spec(name, path, target)) is None:
            return None
        execute = spec.loader.exec_module

        def execute_and_patch(module) -> None:
            execute(module)
            PATCHES[name](module)

        spec.loader.exec_module = execute_and_patch
        return spec


def _read_offset() -> int:
    return int(os.environ.get(OFFSET, "0"))


def _is_real_date() -> bool:
    return os.environ.get(OFFSET) == "0"


def _shift_clock(module) -> None:
    """Replace the default clock, which threads have too. SYSTEM_CLOCK stays the machine's."""
    system = module.SYSTEM_CLOCK
    shifted = module.Clock(lambda: system.microseconds() + _read_offset(), system.monotonic, system.uptime)
    module._clock = module.ContextVar("clock", default=shifted)


def _keep_machine_time(module) -> None:
    """Undo the shift for a module that deals with nats-server, which reads the machine's clock."""
    from datetime import timedelta  # noqa: PLC0415 - not at the start of every interpreter

    if shifted := getattr(module, "current_time", None):  # early releases lack it
        module.current_time = lambda: shifted() - timedelta(microseconds=_read_offset())


def _drop_reminders(module) -> None:
    as_planned = module._own_deadlines
    module._own_deadlines = lambda *given: ({"remind_at": []} if _is_real_date() else {}) | as_planned(*given)


def _fix_scrub_time(module) -> None:
    is_due, default = module.is_due, module.NodeSettings.model_fields["scrub_at"].default
    module.is_due = lambda now, at, done: is_due(
        now, at.min if _is_real_date() and at == default else at, done
    )


PATCHES = {
    "adapters.clock": _shift_clock,
    "node.consortium.nats.route_certificates": _keep_machine_time,
    "node.consortium.nats.route_errors": _keep_machine_time,
    "node.consortium.setup.shipped_markets": _drop_reminders,
    "node.reporting.audit.nightly": _fix_scrub_time,
}

if __name__ == "sitecustomize":
    sys.meta_path.insert(0, PatchingFinder)
