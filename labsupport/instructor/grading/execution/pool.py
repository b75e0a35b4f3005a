"""Execute grading requests on this machine, in a pool of processes that are replaced when they crash."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import os
import select
import subprocess
from collections.abc import Iterator, Mapping
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from typing import IO

import psutil

from labsupport.errors import LabError
from labsupport.instructor.grading.execution.orders import Key, Order, Reply, Settings
from labsupport.lessons.catalogue import lesson_of, name_of
from labsupport.processes import capacity, garbage, orphans
from labsupport.processes.owned import OwnedProcess
from labsupport.services.commands import prefetch
from labsupport.submissions import records

MAX_PROCESSES_PER_CORE = 4  # Checks of real systems mostly wait, so several grading processes can share a core.
MAX_PROCESSES_PER_IDLE_CORE = 6  # A pool may grow further than a remote worker, because it watches the load.
PROCESS_MEMORY_MB = 700  # One grading process needs this much memory, including its sandbox, a broker and an answer.
POLL_INTERVAL_S = 0.3  # After this long without a reply, the pool checks whether the processors are idle.
# The pool stops growing when the CPU load reaches this percentage, because another process would only slow down the
# running ones.
BUSY_PERCENT = 70.0
# A grading request gets this much time in addition to the time limits of its checks, because starting a process or a
# service can be slow on a busy machine.
GRACE_S = 300.0


class Pool(contextlib.AbstractContextManager["Pool"]):
    """A pool of grading processes on this machine. Processes start on demand, and threads send them their requests.

    Args:
        jobs: The number of processes. With 0, there is one per core, and more while the cores are idle.
    """

    def __init__(self, settings: Settings, jobs: int) -> None:
        self._settings = settings
        self._max_processes = jobs or at_once(MAX_PROCESSES_PER_IDLE_CORE)
        self._at_once = jobs or min(capacity.workers(memory_mb=PROCESS_MEMORY_MB), self._max_processes)
        self._threads = ThreadPoolExecutor(self._max_processes)
        self._idle: list[GradingProcess] = []
        self._processes: list[GradingProcess] = []
        self._installed_lessons: set[str] = set()
        self._is_closed = False

    def run(self, orders: Mapping[Key, Order]) -> Iterator[tuple[Key, Reply | None]]:
        """Execute the grading requests, and yield each request's key and reply as the reply arrives.

        The reply is None if the request crashed its grading process.

        Raises:
            LabError: The processes cannot start, or a program that a lesson needs cannot be installed.
        """
        lessons = {name_of(lesson_of(exercise)) for order in orders.values() for exercise in order.exercises}
        for lesson in sorted(lessons - self._installed_lessons):
            # Install the lesson's programs now, because grading processes have no network to download them.
            prefetch.bring(lesson)
            self._installed_lessons.add(lesson)
        waiting = collections.deque(orders)
        running: dict[Future[Reply | None], Key] = {}
        while waiting or running:
            while waiting and len(running) < self._at_once:
                key = waiting.popleft()
                running[self._threads.submit(self._execute, orders[key])] = key
            psutil.cpu_percent()  # This starts a measurement: the next `cpu_percent` call returns the load since now.
            finished, _ = wait(running, POLL_INTERVAL_S, FIRST_COMPLETED)
            for future in finished:
                yield running.pop(future), future.result()
            if waiting and not finished and psutil.cpu_percent() < BUSY_PERCENT:
                self._at_once = min(self._at_once + 1, self._max_processes)

    def _execute(self, order: Order) -> Reply | None:
        process = self._idle_process(order)
        # A failed answer is checked with two seeds.
        reply = process.request(order, 2 * order.timeout_s * max(1, len(order.exercises)) + GRACE_S)
        if reply is None:
            process.close()
        else:
            self._idle.append(process)
        return reply

    def _idle_process(self, order: Order) -> GradingProcess:
        """Return an idle process, or start one for `order`.

        Raises:
            LabError: The new process exited before it was ready.
        """
        with contextlib.suppress(IndexError):
            return self._idle.pop()
        process = GradingProcess()
        self._processes.append(process)
        if self._is_closed:
            process.kill()
        settings = dataclasses.replace(self._settings, first_exercises=tuple(order.exercises))
        if process.request(settings, GRACE_S) is None:
            process.close()
            raise LabError(
                "A grading process exited before it graded anything.",
                do="read its output above, and run python3 -m labsupport doctor for more details",
            )
        return process

    def __exit__(self, *_: object) -> None:
        self._is_closed = True
        self._threads.shutdown(wait=False, cancel_futures=True)
        for process in self._processes:
            process.kill()
        self._threads.shutdown()
        for process in self._processes:
            process.close()


class GradingProcess(OwnedProcess):
    """One process that runs `execution.worker`."""

    stdin: IO[bytes]
    stdout: IO[bytes]

    def __init__(self) -> None:
        super().__init__(
            garbage.paused_command("labsupport.instructor.grading.execution.worker"),
            # The process must save the bytecode of the checks, or every other process and zygote compiles them again.
            env={**os.environ, "PYTHONPATH": orphans.python_path(), "PYTHONDONTWRITEBYTECODE": ""},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )

    def request(self, message: Settings | Order, timeout_s: float) -> Reply | None:
        """Send a message and return the reply, or None if the process has exited or does not reply in time."""
        with contextlib.suppress(BrokenPipeError):  # If the process has exited, the read below detects that.
            self.stdin.write(records.dumps(message).encode() + b"\n")
            self.stdin.flush()
        line = self.stdout.readline() if select.select([self.stdout], [], [], timeout_s)[0] else b""
        return records.loads(Reply, line) if line.endswith(b"\n") else None

    def close(self) -> None:
        """Kill the grading process, which also ends the servers and the sandbox that it started."""
        self.end()
        with contextlib.suppress(BrokenPipeError):
            self.stdin.close()
        self.stdout.close()


def at_once(per_core: int = MAX_PROCESSES_PER_CORE) -> int:
    """Return how many grading processes this machine can run at once."""
    return capacity.workers(memory_mb=PROCESS_MEMORY_MB, per_core=per_core)
