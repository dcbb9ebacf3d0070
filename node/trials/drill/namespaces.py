"""Simulated hosts for drills: Linux network namespaces, joined by a switch that drops or delays packets.

The namespaces have no names, so the kernel removes each with its last process, even after kill -9 of the
drill. Their only interfaces are loopback and a TUN device; the machine's own network is never changed.
"""

import asyncio
import ctypes
import fcntl
import os
import shutil
import socket
import struct
import subprocess
import sys
import threading
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from random import Random
from typing import Final, NamedTuple, Self

from node.trials.drill.report import DrillUnsupportedError

_CLONE_NEWNET: Final = 0x4000_0000  # linux/sched.h
_TUNSETIFF, _IFF_TUN, _IFF_NO_PI = 0x4004_54CA, 0x0001, 0x1000  # linux/if_tun.h
_DEVICE: Final = "line0"
_PACKET_BYTES_MAX: Final = 9_000
_DESTINATION: Final = slice(16, 20)  # in an IPv4 header


class LineFault(NamedTuple):
    """A fault in one direction of a line. loss: the share of packets dropped. delay: in seconds."""

    loss: float = 0.0
    delay: float = 0.0


class SimulatedNetwork:
    """Hosts by name and the switch between them; use with `with`. Raises DrillUnsupportedError.

    faults: by sending and receiving host; may be changed at any time. seed: for packet loss.
    """

    def __init__(self, names: Iterable[str], seed: int) -> None:
        self.hosts: dict[str, SimulatedHost] = {}
        self.faults: dict[tuple[str, str], LineFault] = {}
        self._names = tuple(names)
        self._by_address: dict[bytes, str] = {}
        self._random = Random(seed)  # noqa: S311 - reproducible faults
        self._stack = ExitStack()

    def __enter__(self) -> Self:
        _check_machine()
        with ExitStack() as stack:
            # The switch has its own thread, so that the drill's checks do not delay packets.
            self._loop = stack.enter_context(closing(asyncio.new_event_loop()))
            for number, name in enumerate(self._names, start=1):
                host = self.hosts[name] = stack.enter_context(SimulatedHost(f"192.0.2.{number}"))
                self._by_address[socket.inet_aton(host.address)] = name
                self._loop.add_reader(host.line, self._forward, name)
            switch = threading.Thread(target=self._loop.run_forever, name="switch")
            switch.start()
            stack.callback(switch.join)
            stack.callback(self._loop.call_soon_threadsafe, self._loop.stop)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def _forward(self, sender: str) -> None:
        packet = os.read(self.hosts[sender].line, _PACKET_BYTES_MAX)
        if (receiver := self._by_address.get(packet[_DESTINATION])) is None:
            return
        fault = self.faults.get((sender, receiver), LineFault())
        if self._random.random() < fault.loss:
            return
        if fault.delay:
            self._loop.call_later(fault.delay, os.write, self.hosts[receiver].line, packet)
        else:
            os.write(self.hosts[receiver].line, packet)


class SimulatedHost:
    """One network namespace, held by a thread that lives in it; use with `with`.

    line: the descriptor of its TUN device. prefix: put before a command, runs it on this host.
    """

    def __init__(self, address: str) -> None:
        self.address = address
        self.line = -1
        self.prefix: tuple[str, ...] = ()
        self._thread = ThreadPoolExecutor(1, f"host {address}")

    def __enter__(self) -> Self:
        try:
            self._thread.submit(self._create).result()
        except (OSError, subprocess.CalledProcessError) as error:
            self.__exit__()
            raise DrillUnsupportedError(f"no network namespace can be set up here: {error}") from error
        return self

    def __exit__(self, *_: object) -> None:
        if self.line >= 0:
            os.close(self.line)
        self._thread.shutdown()

    def _create(self) -> None:
        """Move the calling thread into a new namespace, and set up its interfaces."""
        if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWNET):  # os.unshare needs Python 3.12
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
        self.prefix = ("nsenter", f"--net=/proc/{os.getpid()}/task/{threading.get_native_id()}/ns/net")
        self.line = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self.line, _TUNSETIFF, struct.pack("16sH22x", _DEVICE.encode(), _IFF_TUN | _IFF_NO_PI))
        commands = (
            "link set lo up\n"
            f"address add {self.address}/24 dev {_DEVICE}\n"
            f"link set {_DEVICE} mtu {_PACKET_BYTES_MAX} up\n"
        )
        subprocess.run([*self.prefix, "ip", "-batch", "-"], input=commands, text=True, check=True)

    async def relay(self, port: int) -> asyncio.Server:
        """Pass connections to a loopback port of this machine on to the same port of the host."""

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            loop = asyncio.get_running_loop()
            with closing(writer), suppress(OSError):  # the client reconnects
                inner = await loop.run_in_executor(
                    self._thread, socket.create_connection, ("127.0.0.1", port)
                )
                from_host, to_host = await asyncio.open_connection(sock=inner)
                await asyncio.gather(pipe(reader, to_host), pipe(from_host, writer))

        return await asyncio.start_server(serve, "127.0.0.1", port)


async def pipe(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Copy one direction of a connection until it ends, and close the writer."""
    with closing(writer), suppress(OSError):
        while data := await reader.read(_PACKET_BYTES_MAX):
            writer.write(data)
            await writer.drain()


def _check_machine() -> None:
    if sys.platform != "linux" or os.geteuid() != 0:
        raise DrillUnsupportedError("this drill creates network namespaces, which needs Linux and root")
    for program, package in (("ip", "iproute2"), ("nsenter", "util-linux")):
        if shutil.which(program) is None:
            raise DrillUnsupportedError(f"this drill needs the program {program}: apt install {package}")
