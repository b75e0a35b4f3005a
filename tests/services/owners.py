"""Run a Python process that owns services, and find the processes and files that remain after it is killed.

The search does not use `labsupport`, so that it is independent of the code under test. The owner's temporary directory
is `root`, so every process that it starts mentions `root` in its environment, command line or working directory.
"""

from __future__ import annotations

import contextlib
import json
import os
import select
import signal
import subprocess
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import psutil

from tests.support.waiting import until

REPOSITORY = Path(__file__).resolve().parents[2]
CLUSTERS = "services = [Nats(nodes=3), Redis(nodes=3), RabbitMQ(nodes=3), Etcd(nodes=3)]"
JAVA = "services = [ZooKeeper(nodes=3), Kafka(nodes=3), Cassandra(), DynamoDB()]"
# CeleryWorkers also starts a broker and a result backend.
WORKERS = "services = [Gearman(), CeleryWorkers(nodes=2), Etcd(nodes=3, partitions=True)]"
SINGLES = "services = [Nats(), Redis(), RabbitMQ(), Etcd()]"
EVERYTHING = """services = [Nats(nodes=3), Redis(nodes=3), RabbitMQ(nodes=3), Etcd(nodes=3), Gearman(),
    ZooKeeper(nodes=3), Kafka(nodes=3), Cassandra(), DynamoDB(), Spark(), CeleryWorkers()]"""
PREAMBLE = """
import json, os, sys, threading, time
from labsupport.services import Cassandra, DynamoDB, Etcd, Kafka, Nats, RabbitMQ, Redis, ZooKeeper, start_all
from labsupport.processes import orphans
from labsupport.services import CeleryWorkers, Gearman, Spark
def tell(value):
    print(json.dumps(value), flush=True)
"""


class Owner:
    """A process that runs Python code in its own process group. `hear` returns the values that it passes to `tell`."""

    def __init__(self, root: Path, code: str) -> None:
        self.root, self._unread = root, b""
        environment = {**os.environ, "TMPDIR": str(root), "PYTHONPATH": str(REPOSITORY)}
        self.process = subprocess.Popen(
            [sys.executable, "-c", f"{PREAMBLE}\n{code}"],
            cwd="/",
            env=environment,
            stdout=subprocess.PIPE,
            bufsize=0,
            start_new_session=True,
        )

    def __enter__(self) -> Owner:
        return self

    def __exit__(self, *_: object) -> None:
        """Kill all remaining processes, including any that the test has found to be leaked."""
        self.kill()
        self.process.stdout.close()
        for pid in processes_of(self.root):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def hear(self, limit_s: float = 120.0) -> Any:
        """Return the next value that the process passes to `tell`, waiting up to `limit_s` for it."""
        end = time.monotonic() + limit_s
        while b"\n" not in self._unread:
            heard = select.select([self.process.stdout], [], [], max(0.0, end - time.monotonic()))[0]
            assert heard, f"the owner printed nothing for {limit_s} s"
            data = os.read(self.process.stdout.fileno(), 65536)
            assert data, f"the owner ended with status {self.process.wait()}"
            self._unread += data
        line, _, self._unread = self._unread.partition(b"\n")
        return json.loads(line)

    def kill(self, *, group: bool = False) -> None:
        with contextlib.suppress(ProcessLookupError):
            (os.killpg if group else os.kill)(self.process.pid, signal.SIGKILL)
        self.process.wait()


def processes_of(root: Path) -> list[int]:
    """Return the IDs of the processes whose environment, command line or working directory mentions `root`."""
    if not os.path.isdir("/proc/self"):
        everybody = subprocess.run(["ps", "eww", "-axo", "pid=,command="], capture_output=True, text=True, check=True)
        lines = [line.strip() for line in everybody.stdout.splitlines() if str(root) in line]
        return [int(line.split()[0]) for line in lines if int(line.split()[0]) != os.getpid()]
    found = []
    for entry in os.listdir("/proc"):
        if entry.isdigit() and int(entry) != os.getpid():
            with contextlib.suppress(OSError):
                base = Path("/proc", entry)
                seen = (base / "environ").read_bytes() + (base / "cmdline").read_bytes()
                if os.fsencode(root) in seen + os.fsencode(os.readlink(base / "cwd")):
                    found.append(int(entry))
    return found


def leftovers(root: Path) -> list[str]:
    """Describe the remaining processes and directories. The reaper counts as a process, because it must exit too."""
    names = []
    for pid in processes_of(root):
        if words := command_line(pid):
            names.append(f"{pid} {Path(words[0]).name} {' '.join(words[1:])[:60]}")
    return names + [path.name for path in root.glob("lab-*")]


def command_line(pid: int) -> list[str]:
    """Return the words of a process's command line, or an empty list if the process has exited."""
    if os.path.isdir("/proc/self"):
        with contextlib.suppress(OSError):
            return Path(f"/proc/{pid}/cmdline").read_bytes().decode(errors="replace").replace("\0", " ").split()
        return []
    argv = ["ps", "-ww", "-o", "args=", "-p", str(pid)]
    return subprocess.run(argv, capture_output=True, text=True, check=False).stdout.split()


def listeners_of(root: Path) -> list[str]:
    """Return the addresses, such as "127.0.0.1:4222", on which the processes that mention `root` listen."""
    pids = [str(pid) for pid in processes_of(root)]
    shown = subprocess.run(["ss", "-ltnpH"], capture_output=True, text=True, check=True).stdout.splitlines()
    return [line.split()[3] for line in shown if any(f"pid={pid}," in line for pid in pids)]


def joined(pids: Iterable[int]) -> set[tuple[int, int]]:
    """Return the pairs of the given processes that have a direct TCP connection to each other."""
    ends = {(each.laddr, each.raddr): pid for pid in pids for each in psutil.Process(pid).net_connections("tcp4")}
    return {(pid, other) for (near, far), pid in ends.items() if far and (other := ends.get((far, near), pid)) != pid}


def wait_until_nothing_is_left(root: Path) -> None:
    """Wait until none of the owner's processes and directories remains. On timeout, fail and list them."""
    until(lambda: leftovers(root), "all processes and directories to be removed", holds=lambda left: not left)
