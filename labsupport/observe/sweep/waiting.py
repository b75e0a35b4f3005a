"""Follow one start of a program until its result has settled.

From outside, a lost job looks like one that waits for a lease, and a right result can precede a duplicate. So a run
lasts until it has made no progress for the recovery time. It ends sooner only on evidence:

- The program has exited.
- The result is right, and all of the job's requests have arrived, so that no acknowledgement is missing.
  Unless a broker tracks the job, none may have arrived twice, because a second claim can leave a lease behind.
- A function with one thread, whose sleeps are visible, only waits for a server that has nothing to deliver.

Time in which the program or a server waits for a CPU does not count. If a broker withholds the job for longer than a
run may take, the run ends without a result as soon as the program has fallen silent.
"""

from __future__ import annotations

import collections
import dataclasses
import math
import time
from collections.abc import Callable, Hashable, Sequence
from typing import Any, Protocol

import psutil

from labsupport.observe.child import Child
from labsupport.observe.idleness import POLL_INTERVAL_S, IdleTimer
from labsupport.observe.sweep import brokers
from labsupport.observe.sweep.crash_tap import CLOSE_TIMEOUT_S, CrashTap
from labsupport.observe.sweep.plan import Plan, Trace
from labsupport.observe.sweep.reader import UNREAD, Reader, call, is_same
from labsupport.observe.sweep.steps import Step
from labsupport.observe.sweep.untapped import Untapped
from labsupport.processes import platforms

RUN_TIMEOUT_S = 120.0  # A run may take this much longer than several recovery times.
SILENCE_S = 2.5  # This confirms that a program only waits.
MARGIN_S = 0.25  # This is added to the pauses that the program is known to make.
LONG_TICK_S = 0.2  # A long wait looks less often, to save processor time.
LINGER_TICKS = 3  # The first may count as idle only because a message has arrived.
MAX_TICK_S = 0.3  # If a tick takes longer, this process was stalled.


class Life(Protocol):
    """A program from one start to its end."""

    @property
    def pids(self) -> list[int]:
        """The IDs of its processes. The list is empty once it has ended."""

    @property
    def group(self) -> int:
        """The ID of its process group, which is that of its first process."""

    @property
    def error(self) -> str:
        """Its traceback or the end of its log if it has failed, and otherwise ""."""

    @property
    def children(self) -> list[Child]:
        """The processes that record their lines."""

    def kill(self) -> None:
        """Crash it."""

    def stop(self) -> None:
        """End it, and give it a moment to close its clients."""


class NoResult(Exception):
    """A run cannot be judged. The message completes the sentence "..., because"."""


class Withheld(NoResult):
    """A broker withholds the job for longer than the sweep waits, and would do so in further runs too."""

    advice = "shorten that setting to a few seconds for the test"


@dataclasses.dataclass
class Rules:
    """What all runs of a sweep share. `settled` is the result without a crash, while the program was still running."""

    name: str
    reader: Reader
    untapped: Untapped
    done: Callable[[], object] | None
    idle_s: float | None
    recovery_s: float
    is_alone: bool
    settled: Any = UNREAD


class _Throttle:
    """Keeps a slow action to a fraction of the time."""

    def __init__(self, action: Callable[[], None], interval_s: float, share: float) -> None:
        self._action = action
        self._interval_s = interval_s
        self._share = share
        self._due = 0.0

    def run_if_due(self) -> bool:
        began = time.monotonic()
        if began < self._due:
            return False
        self._action()
        took_s = time.monotonic() - began
        self._due = began + took_s + max(self._interval_s, took_s, min(took_s / self._share, 1.0))
        return True


class Follower:
    """Starts the program. Call one of the `until` methods, which also return when the program has exited.

    Attributes:
        steps: The steps since this start.
        waited_s: The time without progress after which the run was ended, or 0 if it ended on evidence.
        is_done: What `done` last returned, or True if there is no such function.
    """

    def __init__(self, rules: Rules, tap: CrashTap, start: Callable[[], Life], plan: Plan | None) -> None:
        self._rules = rules
        self._tap = tap
        self._plan = plan
        self._first_step = len(tap.steps)
        self._first_message = len(tap.shown)
        self._timer = IdleTimer(tap.shown)
        self._seen = collections.Counter[Hashable]()
        self._listing = _Throttle(self._list_processes, interval_s=0.1, share=0.05)
        self._sampling = _Throttle(self._sample_connections, interval_s=0.2, share=0.02)
        self._reading = _Throttle(self._read, interval_s=0.1, share=0.1)
        self._foreseeing = _Throttle(self._foresee_delays, interval_s=1.0, share=0.02)
        self._quiet_s = 0.0  # This is the time since the last change or message, other than a poll or a heartbeat.
        self._stalled_s = 0.0  # This is the time since the last progress, which a retry is not.
        self._limit_s = max(rules.recovery_s, rules.idle_s or 0, 1.5 * plan.pause_s if plan else 0)
        self._timeout_s = RUN_TIMEOUT_S + 6 * self._limit_s
        self._deadline = time.monotonic() + self._timeout_s
        self._delay_s = 0.0  # A broker's delay that the run accepts postpones its deadline.
        self.steps: list[Step] = []
        self.waited_s = 0.0
        self.is_done = rules.done is None
        self.life = start()
        self._pids: list[int] = []
        self._ticked_at = time.monotonic()
        self._was_idle = False

    def until_settled(self, earlier: Plan | None) -> Trace:
        """Follow a run without a crash. It is cut short if it will not count, or has repeated an `earlier` one."""
        rules = self._rules
        reader = rules.reader
        was_polling = reader.can_poll
        done_at = math.inf
        while self._tick():
            self._reading.run_if_due()
            if not self.is_done:
                continue
            is_repeated = earlier and self._is_right and self._stalled_s >= MARGIN_S + earlier.silence_s(self.steps)
            if is_repeated and reader.changes and not self._is_owed():
                break
            if rules.done:
                done_at = min(done_at, time.monotonic())
                if self._quiet_s >= MARGIN_S and brokers.has_acknowledged(self.steps):
                    break
            if self._is_out_of_time() or time.monotonic() > done_at + self._limit_s:
                return Trace(self.steps, reader.changes, time.monotonic() - (self.waited_s or self._limit_s) / 2)
            if self._stalled_s >= SILENCE_S and (reader.changes or not reader.can_poll) and not rules.idle_s:
                will_be_repeated = was_polling != reader.can_poll
                if (will_be_repeated or (self._quiet_s >= SILENCE_S and self._only_waits())) and not self._is_owed():
                    break
        self._read()
        periodic = earlier.periodic if earlier and earlier.trace.has_seen_calm else None
        return Trace(self.steps, reader.changes, periodic=periodic)

    def until_started(self) -> None:
        """Follow a start without work."""
        assert self._plan
        while self._tick() and not self._is_out_of_time():
            if self.steps and self._stalled_s >= 1.5 * self._plan.pause_s + MARGIN_S and not self._is_owed():
                return

    def until_crash(self) -> None:
        """Follow a run until the tap holds its crash point, or until that can no longer be expected."""
        while not self._tap.crash and self._tick() and not self._is_out_of_time():
            assert self._plan
            if self._stalled_s < SILENCE_S + 1.5 * self._plan.pause_s:
                continue
            is_over = self._reading.run_if_due() and self.is_done if self._rules.done else self._only_waits()
            if not is_over and self._stalled_s >= self._plan.silence_s(self.steps) and not self._rules.done:
                is_over = self._reading.run_if_due() and self._is_right
            if is_over and not self._is_owed():
                return

    def linger(self) -> None:
        """Give the program and the servers a moment before a crash, which lasts longer on a busy machine."""
        deadline = time.monotonic() + CLOSE_TIMEOUT_S
        idle_ticks = 0
        while idle_ticks < LINGER_TICKS and time.monotonic() < deadline:
            self._tap.call(lambda: None)
            idle_ticks += self._timer.wait(self._pids)

    def until_recovered(self, is_patient: bool) -> None:
        """Follow a restart. If `is_patient`, a result that looks right or cannot be polled does not end it."""
        while self._tick():
            if self._is_out_of_time():
                self._read()
                return
            if self.steps and not self._rules.idle_s and self._has_recovered(is_patient):
                return
        self._read()

    def require_redelivery(self) -> None:
        """Raise `NoResult` if a restart has ended without the crashed process's job, which may still come."""
        delays = brokers.redelivery_delays(list(self._tap.shown), before=self._first_message)
        self._accept(delays)
        for delay in delays:
            if not self.waited_s:
                raise NoResult(f"{self._rules.name} exited before JetStream had redelivered the job")
            if delay.is_assumed:
                raise Withheld(
                    f"the job was not redelivered within {self.waited_s:g} s, and {delay.setting} may be longer"
                )

    @property
    def is_final(self) -> bool:
        """Whether a longer wait would have been pointless."""
        return bool(self.waited_s or not self._pids or self._rules.done or self._only_waits())

    @property
    def _is_right(self) -> bool:
        reader = self._rules.reader
        return reader.can_poll and is_same(reader.value, self._rules.settled)

    def _has_recovered(self, is_patient: bool) -> bool:
        plan = self._plan
        rules = self._rules
        assert plan
        if self._quiet_s < MARGIN_S:
            return False
        needed_s = MARGIN_S + 1.5 * (plan.job_pause_s if plan.has_started(self.steps) else plan.pause_s)
        if self._quiet_s < needed_s or not self._reading.run_if_due() or self._quiet_s < needed_s:
            return False
        if not self.is_done:
            return False
        # A program that stops at a message that the plain run lacks, such as a refused lock, may be about to retry.
        last = self.steps[-1].pattern
        is_complete = plan.is_complete(self._tap.steps) and (last in plan.counts or last in plan.background)
        is_right = not is_patient and (not rules.reader.can_poll or self._is_right)
        lives = [self._tap.steps[: self._first_step], self.steps]
        if is_complete and (is_right or rules.done) and not plan.may_leave_claim(lives):
            return not self._is_owed()
        return (is_complete or self._quiet_s >= SILENCE_S) and self._only_waits() and not self._is_owed()

    def _only_waits(self) -> bool:
        children = self.life.children
        if not (children and self._rules.is_alone and brokers.only_waits_for_jobs(self.steps)):
            return False
        if platforms.thread_count(*self._pids) > 1:
            return False  # Another thread may be a timer.
        known = self._plan.counts if self._plan else ()
        if any(step.event.name == "Basic.Publish" and step.pattern not in known for step in self.steps):
            return False  # It may have put the job into a queue that delays it.
        sleeps = [sleep for child in children for sleep in child.sleeps if sleep.seconds <= self._limit_s]
        return all(sleep.at + sleep.seconds + MARGIN_S < time.monotonic() for sleep in sleeps)

    def _is_owed(self) -> bool:
        messages = list(self._tap.shown)
        return brokers.is_joining(messages[self._first_message :]) or brokers.redelivery_delay_s(messages) > 0

    def _foresee_delays(self) -> None:
        messages = list(self._tap.shown)
        # Until the recovery time has passed, the program may still be working on a job that it has received itself.
        before = None if self._stalled_s >= self._limit_s else self._first_message
        self._accept(brokers.redelivery_delays(messages, before))
        self._accept(brokers.rebalance_delays(messages[self._first_message :]))

    def _accept(self, delays: Sequence[brokers.Delay]) -> None:
        """Allow time for the brokers' delays, or raise `Withheld` if one is too long."""
        for delay in delays:
            if delay.seconds >= self._timeout_s:
                raise Withheld(
                    f"{delay.setting} is {delay.seconds:.0f} s, and a run is limited to {self._timeout_s:.0f} s"
                )
            self._delay_s = max(self._delay_s, delay.seconds)

    def _is_out_of_time(self) -> bool:
        limits = [(self._stalled_s, self._limit_s), (self._timer.idle_s, self._rules.idle_s or math.inf)]
        for passed_s, limit_s in limits:
            if passed_s >= limit_s and not brokers.is_joining(self._tap.shown[self._first_message :]):
                delay_s = brokers.redelivery_delay_s(list(self._tap.shown))
                if not delay_s or passed_s >= delay_s + SILENCE_S:
                    self.waited_s = max(limit_s, delay_s)
                    return True
        return False

    def _tick(self) -> bool:
        """Wait briefly and update the clocks. Return False once the program has exited and its messages are in."""
        tap = self._tap
        if not self._listing.run_if_due() and self._pids and not any(map(psutil.pid_exists, self._pids)):
            self._list_processes()
        if self.steps or not self._plan:
            self._sampling.run_if_due()
        if self._stalled_s > SILENCE_S + MARGIN_S and self._pids and not (tap.wanted or self._rules.idle_s):
            time.sleep(LONG_TICK_S)
        tap.call(lambda: None)  # On a busy machine, the program may be asleep because it is waiting for the tap.
        is_idle = self._timer.wait(self._pids)
        passed_s = min(time.monotonic() - self._ticked_at, MAX_TICK_S if self._was_idle else POLL_INTERVAL_S)
        self._ticked_at = time.monotonic()
        if is_idle:
            self._quiet_s += passed_s
            self._stalled_s += passed_s
        self._was_idle = is_idle
        has_ended = not self._pids and (tap.is_over(self._rules.name) or self._timer.idle_s > CLOSE_TIMEOUT_S)
        self._take_steps()
        if tap.undecoded or tap.shown.is_cut:
            raise NoResult("the program sent too much data, or data that could not be decoded")
        # A restart gets the time to find its job in another way, such as through a new consumer.
        usual_pause_s = 1.5 * self._plan.pause_s if self._plan else 0.0
        has_connected = len(tap.shown) > self._first_message
        if has_connected and self._stalled_s >= 2 * SILENCE_S + usual_pause_s:
            self._foreseeing.run_if_due()
        if time.monotonic() > self._deadline + self._delay_s:
            raise NoResult("the work did not come to an end, or the machine was too busy")
        return not has_ended

    def _take_steps(self) -> None:
        plan = self._plan
        for step in self._tap.steps[self._first_step + len(self.steps) :]:
            self.steps.append(step)
            self._seen.update([step.pattern, step.sort])
            is_background = plan is not None and step.pattern in plan.background
            usual = 0 if plan is None else 1 if is_background else plan.counts[step.pattern]
            is_progress = self._seen[step.sort] == 1 or self._seen[step.pattern] <= usual
            if is_progress or (plan is None and (self._seen[step.pattern] == 1 or step.takes_item)):
                self._stalled_s = 0.0
            if is_progress or not is_background:
                self._quiet_s = 0.0

    def _read(self) -> None:
        rules = self._rules
        changes = len(rules.reader.changes)
        rules.untapped.end()
        if rules.done and self._tap.steps:
            self.is_done = bool(call(rules.done))
        rules.reader.poll()
        if len(rules.reader.changes) > changes:
            self._quiet_s = self._stalled_s = 0.0
        self._take_steps()

    def _list_processes(self) -> None:
        self._pids = self.life.pids

    def _sample_connections(self) -> None:
        self._rules.untapped.sample(self._pids, self._tap.entrances)
