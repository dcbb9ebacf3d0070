"""Run long store queries in worker processes.

Python runs one thread at a time, so a query that computes for seconds in a thread would slow the whole node,
above all its answers to other clients.
"""

import pickle
import subprocess
import sys
import threading
from contextlib import suppress
from typing import Any, TypeAlias, cast

from adapters.links.http.call import RefusedError, Reply, refused
from node.api.answering import Answer, Question
from node.network.network_file import Network
from node.setup.settings import NodeSettings

Process: TypeAlias = subprocess.Popen[bytes]


class Processes:
    """Worker processes for long queries, started on demand and reused. The caller limits how many."""

    def __init__(self, settings: NodeSettings, network: Network, seconds_max: float) -> None:
        self._settings = settings
        self._network = network
        self._seconds_max = seconds_max
        self._changing = threading.Lock()
        self._idle: list[Process] = []
        self._busy: list[Process] = []
        self._has_ended = False

    def end(self) -> None:
        """Kill all workers, including busy ones."""
        with self._changing:
            self._has_ended = True
            for process in self._busy:
                process.kill()  # its thread sees to the rest
            for process in self._idle:
                _end(process)

    def answer(self, question: Question[Answer]) -> Answer:
        """Run a picklable query in a worker and block until its result. Raises RefusedError."""
        process = self._taken()
        try:
            found = _asked(process, question)
        except (OSError, EOFError, pickle.UnpicklingError):  # it was killed
            self._busy.remove(process)
            _end(process)
            text = "the query was broken off: try again"
            raise refused(503, text, headers={"Retry-After": "5"}) from None
        with self._changing:
            self._busy.remove(process)
            self._idle.append(process)
            if self._has_ended:
                _end(process)
        match found:
            case True, answer:
                return cast("Answer", answer)
            case False, Reply() as reply:
                raise RefusedError(reply)
        raise AssertionError("a query failed: the log says where")

    def _taken(self) -> Process:
        """Take an idle worker, or start one."""
        with self._changing:
            if self._has_ended:
                raise refused(503, "the node ends: try again later", headers={"Retry-After": "5"})
            while self._idle:
                process = self._idle.pop()
                if process.poll() is None:
                    break
                _end(process)
            else:
                process = self._started()
            self._busy.append(process)
            return process

    def _started(self) -> Process:
        # -P: nothing is imported from where the node was started
        arguments = (sys.executable, "-P", "-m", "node.api.answering")
        process = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        _say(process, (self._settings, self._network.model_dump_json(), self._seconds_max))
        return process


def _asked(process: Process, question: Question[Any]) -> object:
    _say(process, question)
    assert process.stdout is not None
    return pickle.load(process.stdout)  # noqa: S301 - from a process of ours


def _say(process: Process, said: object) -> None:
    assert process.stdin is not None
    process.stdin.write(pickle.dumps(said))
    process.stdin.flush()


def _end(process: Process) -> None:
    process.kill()
    with suppress(OSError), process:  # which closes its pipes and waits for it
        pass
