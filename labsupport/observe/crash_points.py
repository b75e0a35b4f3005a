"""Kill a program at each of its messages in turn, start it again, and compare the results.

A first run without a crash lists the messages and gives the expected result. Each further run holds one of them at the
wiretap, together with everything that the program sends afterwards. To the servers, the program has then crashed at
that instant, however long the signal takes.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import copy
import dataclasses
import inspect
import itertools
import re
import time
from collections.abc import Callable, Hashable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Protocol

from labsupport.errors import LearnerError
from labsupport.node.case_record import CaseRecord
from labsupport.node.text import masked
from labsupport.observe.child import Child
from labsupport.observe.idleness import POLL_INTERVAL_S, IdleTimer, is_work, shape
from labsupport.observe.record.experiment import record_of
from labsupport.observe.wiretap import JOINS, Stop, WireEvent, one_line
from labsupport.observe.wiretap.lenient import LenientTap, Messages, running_servers

# The first run ends after this much idle time. Later runs know the program's pauses, and wait a little longer.
FIRST_IDLE_S = 2.5
IDLE_MARGIN_S = 0.4
MAX_SLEEP_S = 30.0  # A longer sleep is taken to keep a finished program alive.
MAX_SLEEPS_IN_A_ROW_S = 10.0  # So is a loop that has slept for this long.
RUN_TIMEOUT_S = 120.0
CLOSE_TIMEOUT_S = 3.0
MAX_REPETITIONS = 3  # Of equal messages, such as polls, only this many are crash points.
POLLS_PER_LISTING = 6  # Listing a program's processes is slow.
MAX_RUN_MESSAGES = 20_000
DEFAULT_ACK_WAIT_S = 30.0
ACK_WAIT_NS = re.compile(rb'"ack_wait": ?(\d+)')


class Life(Protocol):
    """A program from one start to its end."""

    @property
    def pids(self) -> list[int]:
        """The IDs of its processes. The list is empty once it has ended."""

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


@dataclasses.dataclass(frozen=True)
class CrashRun:
    """One run of `crash_at_every_message`.

    Attributes:
        moment: When the program was killed, such as "before INCRBY total 5 reaches Redis".
        message: The message that never arrived, with its values.
        label: Its short name, such as "basic.ack".
        is_request: Whether the program sent it. Otherwise a server did.
        result: What the function `result` returned or raised afterwards.
        error: How the program failed after its restart, or "".
    """

    moment: str
    message: str
    label: str
    is_request: bool
    result: Any
    error: str
    _record: CaseRecord | None = dataclasses.field(repr=False)

    def __repr__(self) -> str:
        return f"killed {self.moment}: {self._outcome()}"

    def _outcome(self) -> str:
        failure = f" (after the restart: {self.error.splitlines()[-1]})" if self.error else ""
        return f"{self.result!r}{failure}"


@dataclasses.dataclass
class Crashes:
    """The results of `crash_at_every_message`.

    Attributes:
        expected: The result without a crash.
        runs: One `CrashRun` for each crash point.
        left_out: A sentence for each group of crash points that has no result.
        notes: A sentence for each reason to doubt the results.
    """

    expected: Any
    runs: list[CrashRun]
    left_out: list[str]
    notes: list[str]

    @property
    def faults(self) -> list[CrashRun]:
        """The runs whose result differs from `expected`."""
        return [run for run in self.runs if run.result != self.expected]

    def __repr__(self) -> str:
        return "\n".join([f"without a crash: {self.expected!r}", *map(repr, self.runs), *self.left_out, *self.notes])


class _NoResult(Exception):
    """A run cannot be judged. The message completes the sentence "..., because"."""


class _CrashTap(LenientTap):
    """A tap that, once `crash` has been reached, also holds all later requests."""

    crash: Stop | None = None

    def _record(self, event: WireEvent, stream: Any) -> list[Stop]:
        if self.crash and self.crash.reached and event.sent:
            self.stop_at(lambda later: later is event)
        return super()._record(event, stream)

    def is_over(self, who: str) -> bool:
        return self._mark()() and super().is_over(who)  # A connection may still be waiting to be accepted.

    def drop_and_disconnect(self, who: str) -> None:
        """Drop the held messages, and wait until the servers have read all earlier ones and closed the connections."""
        deadline = time.monotonic() + CLOSE_TIMEOUT_S
        while not self.is_over(who) and time.monotonic() < deadline:
            for stop in list(self._stops):
                self.call(stop.cut)
            time.sleep(POLL_INTERVAL_S)
        for link in list(self.links):
            self.call(link.reset)
        self.crash = None


@dataclasses.dataclass
class Sweep:
    """One series of runs. `crash_at_every_message` describes the fields from `setup` on.

    Attributes:
        name: The program's name.
        start: Starts the program so that it follows some routes, from the servers' ports to the tap's.
    """

    name: str
    start: Callable[[Mapping[int, int]], Life]
    setup: Callable[[], object]
    result: Callable[[], object]
    done: Callable[[], object] | None
    idle_s: float | None
    max_crashes: int
    restart: bool
    _plain: IdleTimer | None = None  # This has followed the run without a crash.
    _has_exited: bool = False  # This tells whether that run ended by itself.
    _notes: list[str] = dataclasses.field(default_factory=list)

    def run(self, report: Callable[[int, int], None] = lambda number, total: None) -> Crashes:
        """Make all runs. `report` is called before each crash."""
        self._validate()
        expected, messages = self._plain_run()
        if any(message.label == "NOSCRIPT" for message in messages):  # Redis keeps a script, so later runs differ.
            expected, messages = self._plain_run()
        points, left_out = _crash_points(messages, self.max_crashes)
        runs = []
        for number, (message, position) in enumerate(points, 1):
            report(number, len(points))
            try:
                runs.append(self._crash_run(message, position))
            except _NoResult as reason:
                left_out.append(f"The result of a crash {_moment(message)} is unknown, because {reason}.")
        crashes = Crashes(expected, runs, left_out, self._notes)
        self._note_doubts(crashes)
        return crashes

    def _note_doubts(self, crashes: Crashes) -> None:
        assert self._plain
        last = self._plain.news
        is_end_guessed = not (self._has_exited or self.done or self.idle_s)
        if last and is_end_guessed and (len(self._plain.polls) > 1 or not (crashes.faults or last.kind == "ack")):
            self._notes.append(
                f"The run without a crash was ended because nothing new followed {_describe(last)}. "
                "If there was more to do, pass a longer wait, such as idle_s=10."
            )
        if len(crashes.faults) == len(crashes.runs) > 0 and (again := self._plain_run()[0]) != crashes.expected:
            self._notes.append(
                f"A second run without a crash gave {one_line(repr(again))}, so the crashes may not be the cause. "
                "Let setup reset everything, and let result return a plain value, such as a number."
            )

    def _validate(self) -> None:
        for name in ("setup", "result", "done")[: 2 if self.done is None else 3]:
            if not callable(value := getattr(self, name)):
                raise LearnerError(
                    f"{name}={one_line(repr(value))} is not a function.",
                    cause="the function was called instead of passed",
                    do=f"leave out the parentheses, or write {name}=lambda: ...",
                )
        if not isinstance(self.max_crashes, int) or self.max_crashes < 1:
            raise LearnerError(f"max_crashes={self.max_crashes!r} allows no crash.", do="pass a positive integer")
        if self.idle_s is not None and not (isinstance(self.idle_s, int | float) and self.idle_s > 0):
            raise LearnerError(f"idle_s={self.idle_s!r} is not a duration.", do="pass a positive number of seconds")

    def _begin(self, stack: contextlib.ExitStack) -> _CrashTap:
        _call(self.setup)
        tap = stack.enter_context(_CrashTap())
        tap.shown = Messages(MAX_RUN_MESSAGES)
        return tap

    def _plain_run(self) -> tuple[Any, list[WireEvent]]:
        with contextlib.ExitStack() as stack:
            tap = self._begin(stack)
            try:
                life = self._live(tap, stack)
            except _NoResult as reason:
                raise LearnerError(
                    f"The run of {self.name} without a crash has no result.",
                    cause=str(reason),
                    do="let setup create only one or two jobs; if the program never goes idle, pass done=, a function "
                    "that returns whether the work is finished",
                ) from None
            if life.error:
                raise LearnerError(f"{self.name} fails even without a crash:\n{life.error}", do="correct that first")
            messages = list(filter(_is_crash_point, tap.shown))
        if not messages:
            raise LearnerError(
                f"{self.name} exchanged no message at which it could be killed.",
                cause="only connections to the course's running brokers and stores are seen",
                do="start the server, and give the program its url",
            )
        return _snapshot(_call(self.result)), messages

    def _crash_run(self, message: WireEvent, position: int) -> CrashRun:
        with contextlib.ExitStack() as stack:
            tap = self._begin(stack)
            crash = tap.crash = tap.stop_at(
                lambda event: _is_crash_point(event) and _sort(event) == _sort(message), position
            )
            first = self._live(tap, stack)
            if not crash.reached:
                raise _NoResult("that message did not occur again; setup may not reset everything")
            first.kill()
            tap.drop_and_disconnect(self.name)
            lives = [first, self._live(tap, stack)] if self.restart else [first]
            error = lives[-1].error if self.restart else ""
            moment = _moment(crash.event)
            record = record_of(f"Killed {moment}", tap, [child for life in lives for child in life.children])
        try:
            result = _snapshot(_call(self.result))
        except Exception as raised:  # For example, int(None) fails after a job has been lost.
            result = raised
        return CrashRun(moment, masked(crash.event.text), crash.event.label, message.sent, result, error, record)

    def _live(self, tap: _CrashTap, stack: contextlib.ExitStack) -> Life:
        """Start the program, and wait until it has reached the crash point or finished its work."""
        timer = IdleTimer(tap.shown)
        life = self.start(tap.routes(self.name, running_servers().values()))
        stack.callback(life.stop)
        timeout_s = RUN_TIMEOUT_S + (self.idle_s or 0)
        deadline = time.monotonic() + timeout_s
        pids: list[int] = []
        polls = itertools.count()
        while not (tap.crash and tap.crash.reached):
            if next(polls) % POLLS_PER_LISTING == 0:
                pids = life.pids
            tap.call(lambda: None)  # On a busy machine, the program may be asleep because it is waiting for the tap.
            timer.wait(pids)
            if tap.undecoded or tap.shown.is_cut:
                raise _NoResult("the program sent too much data, or data that could not be decoded")
            if pids and self._is_finished(life, timer, tap):
                break
            if not pids and (tap.is_over(self.name) or timer.idle_s > CLOSE_TIMEOUT_S):
                break
            if time.monotonic() > deadline:
                raise _NoResult(f"the work was not finished after {timeout_s:g} s")
        if self._plain is None:
            self._plain = timer
            self._has_exited = not pids
        elif pids and not (tap.crash or self.done):
            usual = set(map(_sort, self._plain.polls))
            retries = [poll for poll in timer.polls if _sort(poll) not in usual]
            if len(retries) > 1 and tap.dropped:
                self._notes.append(
                    f"After the crash {_moment(tap.dropped[0])}, the run was ended while {self.name} kept repeating "
                    f"{retries[-1].label}. If it was waiting for something to expire, pass a longer idle_s."
                )
        return life

    def _is_finished(self, life: Life, timer: IdleTimer, tap: _CrashTap) -> bool:
        if self.done:
            if not (timer.news and _call(self.done)):
                return False
            # The last messages may still follow, but a program that reports its progress never goes idle.
            deadline = time.monotonic() + FIRST_IDLE_S
            while timer.idle_s < IDLE_MARGIN_S and time.monotonic() < deadline:
                timer.wait([])
            return True
        needed_s = self.idle_s or self._needed_idle_s(life, timer, tap)
        return timer.idle_s >= needed_s and timer.idle_s >= needed_s + _redelivery_delay_s(tap)

    def _needed_idle_s(self, life: Life, timer: IdleTimer, tap: _CrashTap) -> float:
        plain = self._plain
        sleeps = [each.seconds for child in life.children for each in child.sleeps if each.seconds <= MAX_SLEEP_S]
        pause_s = 1.5 * plain.longest_gap_s if plain else min(sum(sleeps), MAX_SLEEPS_IN_A_ROW_S)
        needed_s = max([pause_s, *sleeps]) + IDLE_MARGIN_S
        ends_as_usual = plain and plain.news and timer.news and _sort(plain.news) == _sort(timer.news)
        return needed_s if ends_as_usual and not (tap.crash or timer.polls) else max(needed_s, FIRST_IDLE_S)


def _redelivery_delay_s(tap: LenientTap) -> float:
    """Return how long a broker may still withhold work, because it has not yet noticed the crash."""
    messages = list(tap.shown)
    joins = [event for event in messages if event.label.startswith(JOINS)]
    if joins and joins[-1].sent:  # Kafka responds once the crashed member's session has expired.
        return RUN_TIMEOUT_S
    dropped = tap.dropped
    unacknowledged = set()
    for event in messages:
        if event.kind == "deliver" and event.reply.startswith("$JS.ACK."):
            unacknowledged.add(event.bodies)
        elif event.kind in ("ack", "refuse") and event not in dropped:
            unacknowledged.discard(event.bodies)
    if not unacknowledged:
        return 0.0
    settings = (int(found) / 1e9 for event in messages for body in event.bodies for found in ACK_WAIT_NS.findall(body))
    return max(settings, default=0) or DEFAULT_ACK_WAIT_S


def _is_crash_point(event: WireEvent) -> bool:
    return not event.is_routine and event.kind != "leave" and event.label != "close"


def _sort(event: WireEvent) -> Hashable:
    """Return what identifies a message in another run, together with its position. Its values may be random."""
    return event.peer, event.sent, event.kind, event.name or event.label


def _crash_points(messages: Sequence[WireEvent], limit: int) -> tuple[list[tuple[WireEvent, int]], list[str]]:
    """Return the messages at which to crash, each with its position among those of its sort, and what is left out."""
    positions = collections.Counter[Hashable]()
    repetitions = collections.Counter[Hashable]()
    points = []
    for message in messages:
        positions[_sort(message)] += 1
        repetitions[shape(message)] += 1
        if repetitions[shape(message)] <= MAX_REPETITIONS:
            points.append((message, positions[_sort(message)]))
    first_of = {shape(message): message for message in reversed(messages)}
    # A poller keeps repeating itself after its work.
    while not is_work(last := points[-1][0]) and first_of[shape(last)] is not last and repetitions[shape(last)] > 2:
        points.pop()
    left_out = []
    if repeated := len(messages) - len(points):
        left_out.append(f"Left out: {repeated} of {len(messages)} messages, which only repeat earlier ones.")
    if len(points) > limit:
        left_out.append(
            f"Left out: the last {len(points) - limit} of {len(points)} crash points. "
            f"To reach them, set up less work or pass max_crashes={len(points)}."
        )
    return points[:limit], left_out


def _moment(event: WireEvent) -> str:
    return f"before {_describe(event)} reaches {event.peer if event.sent else event.who}"


def _describe(event: WireEvent) -> str:
    text = one_line(masked(event.text), 90)
    if event.kind == "reply":
        text = f"the reply to {event.name} ({text})" if event.name in event.words[:1] else f"the reply {text}"
    return text


def _snapshot(result: Any) -> Any:
    """Copy a collection, which the next `setup` may clear."""
    with contextlib.suppress(TypeError):
        if isinstance(result, list | dict | set):
            return copy.deepcopy(result)
    return result


def _call(function: Callable[[], Any]) -> Any:
    """Call a plain or an async function. The caller's thread may be in an event loop, as a notebook's is."""
    value = function()
    if not inspect.iscoroutine(value):
        return value
    thread = ThreadPoolExecutor(1)
    future = thread.submit(asyncio.run, asyncio.wait_for(value, RUN_TIMEOUT_S))
    thread.shutdown(wait=False)
    try:
        return future.result()
    except (asyncio.TimeoutError, RuntimeError) as error:
        raise LearnerError(
            f"{value.__name__}() raised {error!r}.",
            cause="it runs in an event loop of its own, where a connection from a cell does not work",
            do="open the connection inside the function",
        ) from error
