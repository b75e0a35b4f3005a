"""Control a child process from the check: start it, read its reports, and kill, pause or resume it."""

from __future__ import annotations

import collections
import contextlib
import copy
import functools
import json
import math
import os
import pathlib
import re
import select
import selectors
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from labsupport.node.case_record import EventKind
from labsupport.observe.child import reports
from labsupport.observe.child.failures import (
    MALFORMED_REPORT_ERRORS,
    MAX_OUTPUT_BYTES,
    ChildEnded,
    Failure,
    Interrupted,
    Stacks,
    Stuck,
)
from labsupport.observe.child.inflow import Inflow, Mark
from labsupport.observe.child.tape import Tape
from labsupport.processes import orphans, platforms
from labsupport.processes.lines import READ_BYTES
from labsupport.processes.owned import OwnedProcess
from labsupport.processes.stalls import StallMonitor

MAX_REPORT_BYTES = 20_000_000  # A child that reports more than this is killed. A normal check needs far less.
# When a child process's reports are counted toward `MAX_REPORT_BYTES`, each event costs this many extra bytes, because
# even a short event takes that much memory to store.
EVENT_OVERHEAD_BYTES = 250
# One event from a child process may have at most this many bytes. Parsing its JSON can take ten times as much memory.
MAX_EVENT_BYTES = 4_000_000
# This is the interval at which the reader thread polls for the child process's exit. The thread cannot rely on the
# pipes closing, because a descendant of the child may keep them open.
EXIT_POLL_INTERVAL_S = 0.5
# While waiting for a child process, poll at this interval to see if the learner has interrupted the check.
POLL_INTERVAL_S = 0.05
BUSY_LOOP_CPU_S = 2.0  # A child that uses this much CPU time without making progress is in an endless loop.
ENDLESS_OUTPUT_BYTES = 300_000_000  # So is one that prints this much, although it mostly waits for the reader thread.
TIMEOUT_FACTOR = 4  # A child that is waiting for a CPU gets its timeout extended by this factor.
# After a wait for a child process times out, wait this much longer in case its report is still in the pipe.
GRACE_PERIOD_S = 1.0
SLOW_START_S = 5.0  # A child that has not begun to load the answer after this long may have caused a timeout.
STALL_SAMPLE_INTERVAL_S = 0.1
SYNC_TIMEOUT_S = 60.0  # `sync` waits only for the check's own threads, which normally take under a millisecond.
SYNC_POLL_INTERVAL_S = 0.001
SECTION = re.compile(reports.SECTION % rb"([^\0]{0,200})")
MAX_SECTIONS = 2_000  # The output of further sections is discarded.

T = TypeVar("T")


def launch_process(directory: pathlib.Path, report: int, fds: Sequence[int] = ()) -> OwnedProcess:
    """Start a new Python process, in its own session, that runs `labsupport.observe.child`.

    Args:
        directory: The working directory.
        report: The file descriptor to which the process writes its reports.
        fds: Additional file descriptors, which keep their numbers in the process.
    """
    command = [sys.executable, "-m", "labsupport.observe.child", str(report)]
    return launch_command(command, child_environment(directory), directory, (report, *fds))


def launch_command(
    command: list[str], env: dict[str, str], directory: pathlib.Path, fds: Sequence[int]
) -> OwnedProcess:
    """Start a command with the standard streams that `Child` expects."""
    return OwnedProcess(
        command,
        cwd=directory,
        env=env,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        pass_fds=fds,
    )


class IsolatedLaunch(functools.partial[Any]):
    """A replacement for `launch_process` whose process creates its working directory in a file system of its own.

    `Child` then creates none on this machine's disk, where removing one can take longer than a short check.
    """


def child_environment(home: pathlib.Path) -> dict[str, str]:
    """Return the environment for a child process: a copy of `os.environ`, with `home` as the temporary directory."""
    return {
        **os.environ,
        "TMPDIR": str(home),
        "PYTHONPATH": orphans.python_path(),
        "GRPC_VERBOSITY": "NONE",
        "PYTHONUNBUFFERED": "1",
        "PYTHONFAULTHANDLER": "1",
        "PYTHON_COLORS": "0",  # Jupyter kernels enable colors, which Python 3.13 would use in tracebacks.
        "PYTHONHASHSEED": "0",  # Code that iterates over a set must get the same verdict every time.
    }


def _drain(fd: int, store: Callable[[bytes], None]) -> None:
    """Read what remains in a pipe without blocking, because a descendant of the child may keep the pipe open."""
    os.set_blocking(fd, False)
    with contextlib.suppress(BlockingIOError):
        while data := os.read(fd, READ_BYTES):
            store(data)


class Child(contextlib.AbstractContextManager["Child"]):
    """One process that runs a learner's code. `Answer.start` creates it; use it as a context manager.

    Args:
        launch: Starts the process, as `launch_process` does.
        stdin: The encoded start request, followed by the answer.
        fds: Additional file descriptors that the process inherits.
        interrupted: When this event is set, every wait for the process raises `Interrupted`.
        record: The reading end of the pipe to which the process writes its record, if it has one.
        clock: The writing end of the pipe that controls the answer's clock, if it has one.

    Attributes:
        name: The name that verdicts use for the process.
        tape: What the process has recorded for display, if anything.
        told: The events that the driver has reported, except those that `expect` has returned.
        failure: The exception that the process reported, if any.
        noticed: The latest exceptions that the process reported with `Tell.noticed`.
        sleeps: The sleeps of the learner's code that were skipped, or are at least a second long.
        has_started: Whether the process got as far as loading the answer.
        is_endless: Whether a wait timed out while the process kept using the CPU.
        may_crash: A check sets this if it provokes or tolerates the process's crash, which then explains no error.
    """

    def __init__(
        self,
        launch: Callable[..., Any],
        stdin: bytes,
        fds: Sequence[int],
        interrupted: threading.Event,
        record: int | None = None,
        clock: int | None = None,
    ) -> None:
        self.began = time.monotonic()
        self.name = "your code"
        self.tape = None if record is None else Tape()
        self._note(EventKind.START)
        self.failure: Failure | None = None
        self.noticed: collections.deque[Failure] = collections.deque(maxlen=10)
        self.exit_status: int | None = None
        self.has_started = False
        self.is_endless = False
        self.may_crash = False
        # A caller that waits again after `Stuck` sets this, so that no signal disturbs the learner's code.
        self._may_go_on = False
        self._max_output_bytes = MAX_OUTPUT_BYTES
        self.told: list[dict[str, Any]] = []
        self.sleeps: list[reports.Sleep] = []
        self._clock = clock
        self._lifetime_s = 0.0
        self._killed = False
        self._paused = False
        self._interrupted = interrupted
        # The reader thread notifies this condition after each event and when the process exits.
        self._updated = threading.Condition()
        self._result: list[Any] = []
        self._output = bytearray()
        self._sections: dict[bytes, bytearray] = {}
        self._printed_bytes = 0
        self._ended = threading.Event()
        self._has_directory = not isinstance(launch, IsolatedLaunch)
        if self._has_directory:
            self._directory = orphans.private_directory("answer-")
        else:
            self._directory = pathlib.Path(os.path.realpath(tempfile.gettempdir()), f"answer-{os.urandom(8).hex()}")
        report, child_report = os.pipe()
        try:
            self._process = launch(self._directory, child_report, fds)
        except BaseException:
            os.close(report)
            self._discard_directory()
            raise
        finally:
            os.close(child_report)
        self.pid = self._process.pid
        self._stalls = StallMonitor(self.pid)
        self._sampled_at = self.began
        self._reports = Inflow(report, MAX_EVENT_BYTES)
        self._sources: list[Mark] = [self._reports.mark]
        self._reader = threading.Thread(target=self._read, args=(report, record), name="answer-reader", daemon=True)
        self._reader.start()
        # If the process has already exited, the next method that waits for it will report the exit.
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.write(stdin)
            self._process.stdin.close()

    # ---------------------------------------------------------------- reading its reports

    def expect(self, name: str, timeout_s: float = 30.0, what: str = "") -> dict[str, Any]:
        """Wait until the child process reports an event called `name`, and return that event.

        The event is removed from `self.told`. See `until` for the errors.
        """
        return self.until(lambda: self._take_event(name), timeout_s=timeout_s, what=what or f"the event {name!r}")

    def _take_event(self, name: str) -> dict[str, Any] | None:
        with self._updated:
            event = next((event for event in self.told if event["event"] == name), None)
            if event:
                self.told.remove(event)
            elif not self._ended.is_set():
                self._updated.wait(POLL_INTERVAL_S)
            return event

    def result(self, timeout_s: float = 30.0, what: str = "your code to finish") -> Any:
        """Wait until the child process exits, and return the result of the function that it ran (the driver).

        See `until` for the errors.
        """
        self.until(lambda: self._ended.wait(POLL_INTERVAL_S) or None, timeout_s=timeout_s, what=what)
        if not self._result:
            raise ChildEnded(self, what)
        return self._result[0]

    def until(self, poll: Callable[[], T | None], timeout_s: float, what: str) -> T:
        """Call `poll` repeatedly, and return its first result that is not None.

        Args:
            poll: A function that blocks for at most `POLL_INTERVAL_S`.
            timeout_s: The time limit, which is extended while the process is waiting for a CPU.
            what: The awaited event, for error messages.

        Raises:
            ChildEnded: The process exited first.
            Stuck: The time limit passed, and the process was blocked or in an endless loop.
            TimeoutError: The extended limit passed as well, so the machine is probably too busy.
        """
        try:
            return self._poll_until(poll, timeout_s, what)
        except Stuck as stuck:
            self.is_endless = stuck.is_endless
            if not self._may_go_on:
                stuck.frames = self._stack()  # The process may be gone by the time that the verdict is written.
            raise

    def _poll_until(self, poll: Callable[[], T | None], timeout_s: float, what: str) -> T:
        began = time.monotonic()
        # Measure CPU time only in the second half of the timeout. A process that has just started uses the CPU for
        # imports, which could be mistaken for an endless loop.
        cpu_at_halftime_s: float | None = None
        printed_before = self._printed_bytes
        while True:
            if self._interrupted.is_set():
                raise Interrupted
            has_ended = self._ended.is_set()
            if (result := poll()) is not None:
                return result
            if has_ended:
                raise ChildEnded(self, what)
            waited_s = time.monotonic() - began
            if cpu_at_halftime_s is None:
                if waited_s > timeout_s / 2:
                    cpu_at_halftime_s = self.worked_s
            elif waited_s > timeout_s:
                cpu_s = self.worked_s - cpu_at_halftime_s
                # A process that prints a lot is blocked whenever the reader thread waits for a CPU.
                is_blocked = not self._has_unread_output and self.is_asleep and not self._has_unread_output
                printed = self._printed_bytes - printed_before
                endlessness = max(cpu_s / BUSY_LOOP_CPU_S, printed / ENDLESS_OUTPUT_BYTES)
                is_stuck = endlessness > 1 or is_blocked
                # If the process is getting some CPU time, wait longer, so that an endless loop can use enough CPU time
                # to be recognized.
                factor = TIMEOUT_FACTOR**2 if endlessness > 1 / TIMEOUT_FACTOR else TIMEOUT_FACTOR
                if is_stuck or waited_s > factor * timeout_s:
                    time.sleep(GRACE_PERIOD_S)
                    if (result := poll()) is not None:
                        return result
                    message = f"waited {waited_s:.0f} s for {what}"
                    raise Stuck(message, is_endless=endlessness > 1) if is_stuck else TimeoutError(message)

    def heard(self, *names: str) -> list[dict[str, Any]]:
        """Return the events with these names that the child process has reported so far."""
        return [event for event in self.told if event["event"] in names]

    @property
    def returned(self) -> list[dict[str, Any]]:
        """Return the "returned" events from the child process. Each marks a return from the learner's function."""
        return self.heard("returned")

    @property
    def printed(self) -> str:
        """Return the standard output and standard error so far. The middle of a long output is omitted."""
        text = bytes(self._output)
        if len(text) > self._max_output_bytes:
            half = self._max_output_bytes // 2
            text = text[:half] + b"\n[...]\n" + text[-half:]
        return text.decode(errors="replace")

    def excerpt(self, sections: Sequence[str], failure: Failure | None) -> Child:
        """Return this process, which must have ended, as if it had printed only these sections and raised `failure`."""
        part = copy.copy(self)
        part._output = bytearray().join(self._sections.get(name.encode(), b"") for name in sections)
        part.failure = failure
        return part

    # ---------------------------------------------------------------- order, time and stalls

    def sync(self) -> None:
        """Wait until the check has seen everything that the process has sent so far.

        Reports, the results of calls and the wiretap's messages travel apart, and can overtake each other. Call this
        after waiting for one of them, and before concluding from another that something has not happened. Data that is
        queued behind a held message, or is still in the sender's buffers, stays unseen.
        """
        conditions = [mark() for mark in self._sources]
        deadline = time.monotonic() + SYNC_TIMEOUT_S
        while conditions := [has_caught_up for has_caught_up in conditions if not has_caught_up()]:
            if self._interrupted.wait(SYNC_POLL_INTERVAL_S):
                raise Interrupted
            if time.monotonic() > deadline:
                raise TimeoutError(f"waited {SYNC_TIMEOUT_S:g} s to read what {self.name} had sent")

    def advance(self, seconds: float) -> None:
        """Move the clock of the learner's code forward. Libraries and servers keep the real time."""
        self._command_clock("advance", seconds)

    def skip_sleeps(self, seconds: float = math.inf) -> None:
        """Let the next `seconds` of sleep in the learner's code only advance its clock. Pass 0 to end this.

        Sleeps still take real time while another thread runs the learner's code.
        """
        self._command_clock("skip_sleeps", seconds)

    def skipped_s(self, since: float = -math.inf) -> float:
        """Return how much sleep has been skipped after the monotonic time `since`."""
        return sum(sleep.skipped_s for sleep in self.sleeps if sleep.at > since)

    @property
    def usable_s(self) -> float:
        """Read a stopwatch that stands still while the process or the check is waiting for a CPU."""
        self._stalls.update(has_ended=self._ended.is_set())
        return self._stalls.usable_s

    def longest_stall_s(self, since: float = -math.inf) -> float:
        """Return the longest period after the monotonic time `since` in which the process or the check could not run.

        A `pause` does not count.
        """
        if not self._ended.is_set():
            self._sample_stalls()
        return self._stalls.longest_s(since)

    def _sample_stalls(self) -> None:
        self._sampled_at = time.monotonic()
        self._stalls.update()
        self._stalls.note_state(not self._paused and self.is_stopped)

    def _command_clock(self, method: str, seconds: float) -> None:
        if self._clock is None:
            raise TypeError(f"{self.name} has no clock; start it with `Stage.launch` in a check with servers")
        with self._updated, contextlib.suppress(BrokenPipeError):
            if not self._ended.is_set():  # The pipe is closed from then on.
                os.write(self._clock, json.dumps([method, seconds]).encode() + b"\n")

    # ---------------------------------------------------------------- controlling the process

    @property
    def running(self) -> bool:
        return self._process.poll() is None

    @property
    def has_ended(self) -> bool:
        """Return whether the learner's function has returned or raised an exception, or the process has exited."""
        return not self.running or self.failure is not None or bool(self.returned)

    @property
    def is_stopped(self) -> bool:
        """Return whether a signal such as SIGSTOP has suspended the process."""
        return platforms.is_stopped(self.pid)

    def where(self) -> tuple[str, ...]:
        """Return a stack trace that shows which lines of the learner's code the child's main thread is executing.

        The result is empty if the thread is in an idle event loop.
        """
        return Failure("", "", self._stacks().main).lines[:-1]

    def _stack(self) -> tuple[reports.Frame, ...]:
        """Return the learner's frames in the main thread or, if it has none, in another."""
        return next(iter(self._stacks().of_threads), ())

    def _stacks(self) -> Stacks:
        """Ask the process where the learner's code stands. The stacks are empty if it does not respond."""
        if not self.has_started:  # The process may have no handler for the signal yet.
            return Stacks()
        with self._updated:
            for late in self.heard("stands"):
                self.told.remove(late)
        try:
            os.kill(self.pid, signal.SIGUSR1)
            return Stacks.of(self._poll_until(lambda: self._take_event("stands"), 2, "its stack"))
        except (OSError, ChildEnded, *MALFORMED_REPORT_ERRORS):  # OSError includes TimeoutError.
            return Stacks()

    @property
    def broke_down(self) -> bool:
        """Return whether the child process failed on its own, with an exception or a nonzero exit status.

        A process that the check has killed, or that `may_crash`, does not count.
        """
        if self._killed or self.may_crash:
            return False
        return self._ended.wait(1) and (self.failure is not None or self.exit_status != 0)

    @property
    def start_failure(self) -> str:
        """Return why the process, which must have ended, did not get as far as loading the answer.

        Return "" if it did, or if the check killed it before it had the time.
        """
        if self.has_started:
            return ""
        if self.failure:
            return self.failure.lines[-1]
        status = self.exit_status
        if status is None or (self._killed and status == -signal.SIGKILL):
            return "it did not start in time" if self._lifetime_s > SLOW_START_S else ""
        ending = f"it exited on signal {-status}" if status < 0 else f"it exited with status {status}"
        return ": ".join([ending, *self.printed.strip().splitlines()[-1:]])

    def wait(self, timeout_s: float) -> bool:
        """Wait until the process has exited and all its reports have been read. Return False on timeout."""
        deadline = time.monotonic() + timeout_s
        while not self._ended.wait(min(POLL_INTERVAL_S, max(0.0, deadline - time.monotonic()))):
            if self._interrupted.is_set():
                raise Interrupted
            if time.monotonic() >= deadline:
                return False
        return True

    def kill(self, why: str = "") -> None:
        """Send SIGKILL to the whole process group, and wait until the process has exited. A verdict shows `why`."""
        if self.running:
            self._note(EventKind.KILL, why)
        self._killed |= self.running
        self._lifetime_s = self._lifetime_s or time.monotonic() - self.began
        self._process.send_signal(signal.SIGKILL)
        self._process.wait()
        self._ended.wait(10)

    def terminate(self, why: str = "") -> None:
        """Send SIGTERM, as a supervisor does to request a graceful shutdown. A verdict shows `why`."""
        self._note(EventKind.TERMINATE, why)
        self._process.send_signal(signal.SIGTERM)

    def pause(self, why: str = "") -> None:
        """Suspend the process with SIGSTOP. Its connections stay open. A verdict shows `why`."""
        self._note(EventKind.PAUSE, why)
        self._paused = True
        self._process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Continue a paused process with SIGCONT."""
        self._note(EventKind.RESUME)
        self._paused = False
        self._process.send_signal(signal.SIGCONT)

    def close(self) -> None:
        """Kill the process if it is still running, and remove its working directory."""
        self.kill()
        self._discard_directory()

    def _discard_directory(self) -> None:
        if self._has_directory:
            orphans.discard(self._directory)

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def worked_s(self) -> float:
        """Return the CPU time that the process and its descendants have used."""
        return platforms.cpu_time_s(self.pid)

    @property
    def is_asleep(self) -> bool:
        """Return whether all threads of the child process are blocked.

        A thread that is runnable or waiting for a disk does not count as blocked.

        A stopped process also counts unless the check has paused it, because then it must have stopped itself.
        """
        blocked = platforms.SLEEPING if self._paused else platforms.SLEEPING | platforms.STOPPED
        states = platforms.thread_states(self.pid)
        return bool(states) and states <= blocked

    @property
    def _has_unread_output(self) -> bool:
        pipes = select.poll()
        with contextlib.suppress(ValueError):  # The reader thread closes the pipe once the process has exited.
            pipes.register(self._process.stdout, select.POLLIN)
        return any(events & select.POLLIN for _, events in pipes.poll(0))

    def _note(self, kind: EventKind, remark: str = "") -> None:
        if self.tape:
            self.tape.add_action(kind, remark)

    def _read(self, report: int, record: int | None) -> None:
        """Read the child's reports and output until it exits, so that the child never blocks on a full pipe."""
        is_monitored = self._clock is not None
        reported_bytes = 0
        stores: dict[int, Callable[[bytes], None]] = {self._process.stdout.fileno(): self._store_output}
        if self.tape and record is not None:
            stores[record] = self.tape.add_entries
        # Unlike the default selector, this one needs no file descriptor, so it works when none is left.
        with getattr(selectors, "PollSelector", selectors.SelectSelector)() as selector:
            for fd in (report, *stores):
                selector.register(fd, selectors.EVENT_READ)
            while report in selector.get_map():
                ready = selector.select(STALL_SAMPLE_INTERVAL_S if is_monitored else EXIT_POLL_INTERVAL_S)
                if is_monitored and time.monotonic() - self._sampled_at >= STALL_SAMPLE_INTERVAL_S:
                    self._sample_stalls()
                # Call `select` once more before giving up, in case the process wrote data just before it exited.
                if not ready and self._process.poll() is not None and not selector.select(0):
                    break  # The child has exited, but one of its descendants keeps the pipe open.
                for key, _ in ready:
                    if key.fd in stores:
                        if data := os.read(key.fd, READ_BYTES):
                            stores[key.fd](data)
                        else:
                            selector.unregister(key.fd)
                        continue
                    with self._reports.handling() as lines:
                        if lines is None:
                            selector.unregister(report)
                            continue
                        reported_bytes += sum(len(line) + EVENT_OVERHEAD_BYTES for line in lines)
                        if reported_bytes > MAX_REPORT_BYTES:
                            self._process.send_signal(signal.SIGKILL)
                            continue
                        for line in lines:
                            self._handle_report(line)
        self._reports.end()
        os.close(report)
        self.exit_status = self._process.wait()
        for fd, store in stores.items():
            _drain(fd, store)
        self._process.stdout.close()
        if record is not None:
            os.close(record)
        if not self._killed:
            self._note(EventKind.EXIT, str(self.exit_status))
        with self._updated:
            if self._clock is not None:
                os.close(self._clock)
            self._ended.set()
            self._updated.notify_all()

    def _store_output(self, data: bytes) -> None:
        if self.tape:
            self.tape.add_output(data)
        self._output += data
        self._printed_bytes += len(data)
        if b"\x1e\0" in self._output[-len(data) - 1 :]:
            self._split_output()
        if len(self._output) > 4 * self._max_output_bytes:
            del self._output[self._max_output_bytes : -self._max_output_bytes]

    def _split_output(self) -> None:
        """Move the output that follows each section's mark into that section, which has a size limit of its own."""
        self._output[:], *following = SECTION.split(bytes(self._output))
        for name, text in zip(following[::2], following[1::2], strict=True):
            self._output = bytearray(text)
            if len(self._sections) < MAX_SECTIONS:
                self._sections[name] = self._output

    def _handle_report(self, line: bytes) -> None:
        # Ignore a line that is not a valid report. Such a line can come only from the learner's code writing to the
        # pipe.
        with contextlib.suppress(*MALFORMED_REPORT_ERRORS):
            report = reports.decode(line)
            if isinstance(report, reports.Event) and report.name == reports.LOADING:
                self.has_started = True
            elif isinstance(report, reports.Event) and report.name == reports.NOTICED:
                self.noticed.append(Failure.of(**report.fields))
            elif isinstance(report, reports.Event) and report.name == reports.SLEEP:
                self.sleeps.append(reports.Sleep(**report.fields))
            elif isinstance(report, reports.Event):
                with self._updated:
                    self.told.append(report.as_dict())
                    self._updated.notify_all()
            elif isinstance(report, reports.Result):
                self._result[1:] = [report.value]  # A later result never replaces the first one.
            elif self.failure is None or report.kind == "NotImplementedError":
                self.failure = Failure.of(*report)


def result_by_cpu_time(child: Child, limit_s: float, what: str) -> Any:
    """Wait up to `limit_s` for a child process's result. If the child is busy computing, only its CPU time counts.

    Importing a large library takes a few seconds of processor time, which can be minutes on a busy machine.
    """
    child._may_go_on = True
    wait_s = limit_s
    while True:
        try:
            return child.result(wait_s, what)
        except Stuck:
            if not child.is_endless or child.worked_s >= limit_s:
                raise
            child.is_endless = False
            wait_s = limit_s / 2
