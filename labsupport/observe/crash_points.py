"""Kill a program at each of its messages in turn, start it again, and compare the results.

A first run without a crash lists the messages and gives the expected result. Each further run crashes at one of them.
What was not observed or tried never counts as safe: it makes the sweep inconclusive. The parts are in `sweep/`.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import math
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Literal

from labsupport.errors import LearnerError
from labsupport.node.case_record import CaseRecord
from labsupport.node.text import masked
from labsupport.observe.record.experiment import record_of
from labsupport.observe.sweep import sessions
from labsupport.observe.sweep.brake import Brake
from labsupport.observe.sweep.brokers import is_acknowledgement, redelivery_delay_s
from labsupport.observe.sweep.crash_tap import CrashTap
from labsupport.observe.sweep.effects import Effects
from labsupport.observe.sweep.excerpt import KILLED, RESTARTED, excerpt_of
from labsupport.observe.sweep.plan import Plan, Point, Trace
from labsupport.observe.sweep.reader import UNREAD, Reader, call, is_same
from labsupport.observe.sweep.steps import Step, moment_of
from labsupport.observe.sweep.untapped import Untapped
from labsupport.observe.sweep.waiting import Follower, Life, NoResult, Rules, Withheld
from labsupport.observe.wiretap import one_line
from labsupport.observe.wiretap.lenient import running_servers
from labsupport.observe.wiretap.tap import MAX_FAULT_POINTS

RECOVERY_S = 30.0
LOCAL_EFFECTS = "No crash was tried within a local effect, such as a write to a file, or between two of them."
EXPIRY = re.compile(r"\b(EX|PX|P?SETEX|P?EXPIRE|lease/grant)\b")
NO_RPC = "gRPC, Thrift and HTTP calls are not crash points"
RPC_ADVICE = "to lose an RPC's request or reply, use Proxy.blackhole()"

Start = Callable[[], Follower]


@dataclasses.dataclass(frozen=True)
class CrashRun:
    """One run of `crash_at_every_message`.

    Attributes:
        moment: When the program was killed, such as "before INCRBY total 5 reaches Redis".
        message: That message, with its values. It never arrived if `moment` begins with "before".
        label: Its short name, such as "basic.ack".
        is_request: Whether the program sent it. Otherwise a server did.
        result: What the function `result` returned or raised afterwards.
        error: How the program failed after its restart, or "".
        is_fault: Whether the result differs, the restart failed, or `done` never became true.
        waited_s: The time without progress after which the run timed out, or 0 if it ended earlier.
    """

    moment: str
    message: str
    label: str
    is_request: bool
    result: Any
    error: str
    _record: CaseRecord | None = dataclasses.field(repr=False)
    is_fault: bool = False
    waited_s: float = 0.0
    _may_be_waiting: bool = dataclasses.field(default=False, repr=False)
    _is_acknowledged: bool = dataclasses.field(default=False, repr=False)
    _excerpt: CaseRecord | None = dataclasses.field(default=None, repr=False)

    def __repr__(self) -> str:
        return f"killed {self.moment}: {self._outcome()}"

    def _outcome(self) -> str:
        if self.error:
            return f"{self.result!r} (after the restart: {masked(self.error.splitlines()[-1])})"
        if self.waited_s and self._may_be_waiting:
            state = "acknowledged, and not recovered" if self._is_acknowledged else "not recovered"
            return f"{self.result!r} ({state} after waiting {round(self.waited_s, 1):g} s)"
        return repr(self.result)


class _Inconclusive(CrashRun):
    """Stands for the runs that are missing. Its `message` has the reasons."""

    def __repr__(self) -> str:
        return f"inconclusive: {self.message}"


@dataclasses.dataclass
class Crashes:
    """The results of `crash_at_every_message`.

    Attributes:
        expected: The result without a crash.
        runs: One `CrashRun` for each crash point that was tried, in the order of the messages.
        left_out: A sentence for each group of the job's crash points that has no result.
        notes: A sentence for each reason to doubt the results.
        limits: Sentences about crashes that the verdict does not cover.
    """

    expected: Any
    runs: list[CrashRun]
    left_out: list[str]
    notes: list[str]
    limits: list[str] = dataclasses.field(default_factory=list)

    @property
    def verdict(self) -> Literal["failed", "inconclusive", "passed"]:
        """The verdict: "failed" after a fault, else "inconclusive" with any `left_out` or `notes`, else "passed"."""
        if any(run.is_fault for run in self.runs):
            return "failed"
        return "inconclusive" if self.left_out or self.notes else "passed"

    @property
    def faults(self) -> list[CrashRun]:
        """The runs with a fault. The list is empty only if the sweep has passed.

        An inconclusive sweep has one entry, whose `result` is "unknown" and whose `message` gives the reasons.
        """
        if self.verdict == "inconclusive":
            reasons = " ".join([*self.left_out, *self.notes])
            return [_Inconclusive("at a moment that was not tested", reasons, "", False, "unknown", "", None)]
        return [run for run in self.runs if run.is_fault]

    @property
    def _first_fault(self) -> CaseRecord | None:
        """The events that explain the first fault, if there is one."""
        return next((run._excerpt for run in self.runs if run.is_fault), None)

    def __repr__(self) -> str:
        lines = [f"without a crash: {self.expected!r}"]
        lines += [f"{'FAULT' if run.is_fault else 'ok':5} {run!r}" for run in self.runs]
        if self.verdict == "inconclusive":
            lines.append("The sweep is inconclusive.")
        return "\n".join([*lines, *self.left_out, *self.notes, *self.limits])


@dataclasses.dataclass
class Sweep:
    """One series of runs. `crash_at_every_message` describes the fields from `setup` to `recovery_s`.

    Attributes:
        name: The program's name.
        start: Starts the program so that it follows some routes, from the servers' ports to the tap's.
        is_alone: Whether none of the user's other programs is running.
        crashes: The results so far, which remain after an interrupt.
    """

    name: str
    start: Callable[[Mapping[int, int]], Life]
    setup: Callable[[], object]
    result: Callable[[], object]
    done: Callable[[], object] | None
    idle_s: float | None
    max_crashes: int | None
    restart: bool
    recovery_s: float = RECOVERY_S
    is_alone: bool = True
    crashes: Crashes | None = None

    def __post_init__(self) -> None:
        self._validate()
        self._reader = Reader(self.result, self.recovery_s)
        self._budget = self.max_crashes or MAX_FAULT_POINTS
        self._shares_session = False  # If `result` does, it is never called while the program runs.
        self._reader.can_poll = not (self.idle_s or sessions.session_ports())
        self._untapped = Untapped(self.is_alone)
        self._rules = Rules(
            self.name, self._reader, self._untapped, self.done, self.idle_s, self.recovery_s, self.is_alone
        )
        self._initial: Any = UNREAD  # This is the result before the program has started.
        self._is_repeatable = False  # This tells whether a second run without a crash has given the same result.
        self._was_done = True  # This tells whether `done` became true without a crash.

    def run(self, report: Callable[[int, int], None] = lambda number, total: None) -> Crashes:
        """Make all runs. `report` is called before each crash."""
        # Where an early call of `result` could break a session, the first run shows whether it uses one.
        is_cautious = not (self._reader.can_poll or self.idle_s)
        try:
            expected, trace = self._plain_run()
        except Withheld as reason:
            raise self._no_plain_result(reason, do=f"let it acknowledge its job, or {reason.advice}") from None
        try:
            return self._sweep(expected, trace, is_cautious, report)
        except Withheld as reason:  # This ended a further run without a crash.
            self.crashes = self.crashes or Crashes(expected, [], [], [])
            self.crashes.left_out.append(_stopped_by(reason))
            return self.crashes

    def _sweep(self, expected: Any, trace: Trace, is_cautious: bool, report: Callable[[int, int], None]) -> Crashes:
        reader = self._reader
        first = Plan(trace)
        if is_cautious and not self._shares_session:
            reader.can_poll = True
            self._rules.settled = expected
            again, watched = self._plain_run(first)
            self._is_repeatable = is_same(again, expected)
            if self._is_repeatable or self._is_initial(expected):
                expected, trace = again, watched
            else:
                reader.can_poll = False
        plan = self._plan(trace, expected)
        try:
            crashes = self._try(plan, expected, report, may_plan_again=True)
        except _Missing:
            assert self.crashes
            faults = [run for run in self.crashes.runs if run.is_fault]
            plan = self._plan_again(plan, expected)
            crashes = self._try(plan, expected, report, may_plan_again=False)
            if crashes.verdict != "failed":  # A fault counts even if it did not occur again.
                crashes.runs += faults
        if crashes.verdict == "passed" and not first.is_complete(plan.trace.steps):
            crashes.limits.append("No crash was tried at the messages that only the first run had.")
        return crashes

    def _plan(self, trace: Trace, expected: Any) -> Plan:
        plan = Plan(trace)
        if trace.has_seen_calm or len(plan.job) > self._budget:
            return Plan(trace, self._idle_run(plan, expected))
        return plan

    def _plan_again(self, plan: Plan, expected: Any) -> Plan:
        """Return the plan of a new run, unless that lacked the job. A server keeps some things, such as scripts."""
        settled = self._rules.settled
        again, trace = self._plain_run(plan)
        if is_same(again, expected) and (self._reader.can_poll or plan.ends_like(Plan(trace))):
            return self._plan(trace, expected)
        self._rules.settled = settled
        return plan

    def _try(self, plan: Plan, expected: Any, report: Callable[[int, int], None], may_plan_again: bool) -> Crashes:
        crashes = self.crashes = Crashes(expected, [], [], [])
        effects = Effects(plan, self._initial, self._rules.settled)
        fits = len(plan.job) <= self._budget
        job = [*map(Point, plan.job[: self._budget]), *(plan.after_last if fits else ())]
        spare = [*plan.others, *(plan.declarations if self.max_crashes else ())]
        others = [Point(step) for step in spare[: max(self._budget - len(plan.job), 0)]]
        total = len(job) + len(others)

        def points() -> Iterator[Point]:
            nonlocal total
            yield from job
            for point in effects.further_points():
                if fits and crashes.verdict == "passed" and (self.restart or point != plan.end):
                    total += 1
                    yield point
            yield from others

        runs: dict[Point, CrashRun] = {}
        try:
            for number, point in enumerate(points(), 1):
                report(number, total)
                try:
                    run = runs[point] = self._crash_run(plan, point, crashes, effects)
                except _NotNeeded:
                    continue
                except Withheld as reason:
                    crashes.left_out.append(_stopped_by(reason))
                    break
                except NoResult as reason:
                    if may_plan_again and isinstance(reason, _Missing):
                        raise
                    moment = moment_of(point.step, plan.trace.steps, point.when)
                    crashes.left_out.append(f"The result of a crash {moment} is unknown, because {reason}.")
                    continue
                crashes.runs = [runs[each] for each in sorted(runs, key=Point.order)]
                if run.is_fault and run.waited_s >= self.recovery_s and not self.max_crashes and number < total:
                    crashes.limits.append(
                        f"The sweep stopped early to save time, and did not try {total - number} of its {total} crash "
                        f"points. To try them, pass max_crashes={self._budget}."
                    )
                    break
            crashes.notes += self._doubts(crashes, plan, effects)
        except BaseException:
            crashes.left_out.append(f"The sweep was stopped after {len(runs)} of {total} crashes.")
            raise
        if not fits:
            crashes.left_out.append(
                f"Left out: {len(plan.job) - self._budget} of the job's {len(plan.job)} crash points. "
                f"To reach them, set up less work or pass max_crashes={len(plan.job)}."
            )
        untried = {*plan.others, *plan.declarations} - {point.step for point in runs}
        crashes.limits += self._limits(crashes, plan, effects, len(untried))
        return crashes

    def _limits(self, crashes: Crashes, plan: Plan, effects: Effects, untried: int) -> Iterator[str]:
        option = "idle_s" if self.idle_s else "recovery_s"
        waiting = [run for run in crashes.runs if run._may_be_waiting and not run._is_acknowledged]
        if any(run.waited_s for run in waiting):
            yield f"A job with a longer lease or timeout may still run later. To wait for it, raise {option}."
        elif any(run.waited_s and run._may_be_waiting for run in crashes.runs):
            yield (
                f"The broker does not redeliver an acknowledged job. A longer {option} helps only if "
                f"{self.name} stores the job elsewhere, and resumes it later."
            )
        elif waiting and any(EXPIRY.search(step.arrival) for step in plan.job):
            yield "The sweep restarts a program only once, so it may have exited before a lease expired."
        if crashes.verdict == "passed":
            if untried:
                yield f"The sweep skipped {untried} of the crash points in start-up, polls and heartbeats."
            if not self.is_alone:
                yield "Other programs were running, so a brief unobserved connection would have gone unnoticed."
            if self._shares_session and self._initial is UNREAD:
                yield "result uses a lasting connection, so the sweep did not check that it differs before the job."
            if effects.may_be_local:
                yield LOCAL_EFFECTS

    def _doubts(self, crashes: Crashes, plan: Plan, effects: Effects) -> Iterator[str]:
        differing = sum(not is_same(run.result, crashes.expected) for run in crashes.runs)
        if not self._was_done:
            yield f"Even without a crash, {self.name} exited before done returned true."
        if self._shares_session:
            if crashes.verdict == "passed":
                self._read_before_job(plan)
        elif self.idle_s and not differing:
            self._set_up()
            self._initial = self._reader.discard()
        if not differing and self._is_initial(crashes.expected):
            yield (
                f"The result was already {one_line(repr(crashes.expected))} before {self.name} started, so it does not "
                "show whether the work was done. Let setup reset it, and let result include what the job writes to a "
                "server or a file."
            )
        for point in effects.unreached() if crashes.verdict == "passed" else ():
            yield (
                f"The result changed without a request at about the time that {point.step.arrival}, and no crash "
                "could separate the two. Let the job sleep for half a second before and after its local effect."
            )
            if not self._reader.can_poll:
                yield "Also omit idle_s, and let result neither consume what it reads nor need a lasting connection."
        for target in self._untapped.targets():
            yield (
                f"A connection to {target} was not observed, so no crash was tried at its messages. "
                'If the job does not depend on it, check only that the verdict is not "failed".'
            )
        is_suspect = differing == len(crashes.runs) > 0 and not self._is_repeatable
        if is_suspect and not is_same(again := self._plain_run(plan)[0], crashes.expected):
            yield (
                f"A second run without a crash gave {one_line(repr(again))}, so the crashes may not be the cause. "
                "Let setup reset everything, and let result return a plain value, such as a number."
            )

    def _read_before_job(self, plan: Plan) -> None:
        """Read the initial result once the program's queues exist, unless it still creates some during its job."""
        steps = plan.trace.steps
        first = next((step for step in steps if step.event.kind != "other"), steps[0])
        creations = [index for index, step in enumerate(steps) if sessions.may_create(step.event)]
        if creations and creations[-1] >= steps.index(first):
            return
        self._set_up()
        with self._tapped(plan) as (tap, start), contextlib.suppress(NoResult):
            if creations:
                self._crash(plan, Point(first), tap, start, Effects(plan, UNREAD, UNREAD))
            with self._untapped.paused():
                self._initial = self._reader.discard()
            start().until_recovered(is_patient=False)  # The caller may rely on finding the work done.
        self._reader.discard()

    def _validate(self) -> None:
        for name in ("setup", "result", "done")[: 2 if self.done is None else 3]:
            if not callable(value := getattr(self, name)):
                raise LearnerError(
                    f"{name}={one_line(repr(value))} is not a function.",
                    cause="the function was called instead of passed",
                    do=f"leave out the parentheses, or write {name}=lambda: ...",
                )
        if self.max_crashes is not None and (not isinstance(self.max_crashes, int) or self.max_crashes < 1):
            raise LearnerError(f"max_crashes={self.max_crashes!r} allows no crash.", do="pass a positive integer")
        for name in ("recovery_s", "idle_s")[: 1 if self.idle_s is None else 2]:
            if not (isinstance(value := getattr(self, name), int | float) and 0 < value < math.inf):
                raise LearnerError(f"{name}={value!r} is not a duration.", do="pass a positive number of seconds")

    def _is_initial(self, value: Any) -> bool:
        return self._initial is not UNREAD and is_same(value, self._initial)

    def _set_up(self) -> None:
        try:
            call(self.setup)
        except Exception as error:
            if type(error).__module__.partition(".")[0] not in ("grpc", "thrift"):
                raise
            raise LearnerError(
                "An RPC in setup failed.",
                cause=f"{self.name} starts only after setup, and an RPC server cannot be tested this way: {NO_RPC}",
                do=RPC_ADVICE,
            ) from error
        self._reader.begin_run()

    @contextlib.contextmanager
    def _tapped(self, plan: Plan | None) -> Iterator[tuple[CrashTap, Start]]:
        """Provide a tap, and a function that starts the program behind it. Stop the program after the block."""
        with CrashTap() as tap, contextlib.ExitStack() as stack:
            if plan:  # A run without a crash calls `result` all the time.
                self._untapped.begin(tap)
                stack.callback(self._untapped.end)

            def start() -> Life:
                life = self.start(tap.routes(self.name, running_servers().values()))
                stack.callback(life.stop)
                return life

            yield tap, lambda: Follower(self._rules, tap, start, plan)

    def _plain_run(self, earlier: Plan | None = None) -> tuple[Any, Trace]:
        reader = self._reader
        was_polling = reader.can_poll
        self._set_up()
        reader.poll()
        if was_polling:
            self._initial = reader.value
        with self._tapped(None) as (_, start):
            follower = start()
            try:
                trace = follower.until_settled(earlier)
            except Withheld:
                raise
            except NoResult as reason:
                advice = "let setup create only one or two jobs, and let result return a value that stops changing"
                raise self._no_plain_result(reason, do=advice) from None
            error = follower.life.error
        self._rules.settled = reader.value
        self._was_done = follower.is_done
        if trace.steps and self._is_initial(reader.value):
            reader.can_poll = False  # Reading the result may have removed the job.
        if was_polling != reader.can_poll:
            reader.discard()
            return self._plain_run(earlier)
        if error:
            raise LearnerError(f"{self.name} fails even without a crash:\n{error}", do="correct that first")
        if not trace.steps:
            raise LearnerError(
                f"{self.name} exchanged no message at which it could be killed.",
                cause=f"only connections to the course's running brokers and stores are seen; {NO_RPC}",
                do=f"give the program the url of such a server; {RPC_ADVICE}",
            )
        usage = None if earlier else sessions.usage()
        if isinstance(expected := reader.read(), Exception):
            raise expected
        if not earlier:
            self._shares_session = sessions.usage() != usage
        return expected, trace

    def _no_plain_result(self, reason: NoResult, do: str) -> LearnerError:
        return LearnerError(f"The run of {self.name} without a crash has no result.", cause=str(reason), do=do)

    def _idle_run(self, plan: Plan, expected: Any) -> Sequence[Step]:
        """Start the program again after its work, and return its steps, or none if it found more to do."""
        with self._tapped(plan) as (_, start), contextlib.suppress(NoResult):
            follower = start()
            follower.until_started()
        value = self._reader.discard()
        has_no_effect = value is UNREAD or is_same(value, expected) or self._is_initial(value)
        return follower.steps if has_no_effect else ()

    def _crash(self, plan: Plan, point: Point, tap: CrashTap, start: Start, effects: Effects) -> tuple[Follower, Step]:
        """Start the program, and kill it at a crash point. Return it with that point's step in this run."""
        step = point.step
        if point.when == "end":
            follower = start()
            follower.until_recovered(is_patient=False)
            crash: Step | None = step
        else:
            tap.wanted = functools.partial(plan.matches, step)
            tap.lets_through = point.when == "after"
            brake = Brake(tap) if tap.lets_through else None
            follower = start()
            if not brake:
                follower.until_crash()
                if is_acknowledgement(step.event):
                    follower.linger()  # This reveals a local effect so close that the brake could come too late for it.
            elif not brake.until_crash(follower):
                effects.late.add(point)
            crash = tap.crash
        if not crash:
            # A broadcast, such as a worker's greeting, arrives in some runs only.
            is_broadcast = not (step.event.sent or step.request) and plan.lacks_only(step, tap.steps)
            if (point.when == "before" and step not in plan.job) or is_broadcast:
                raise _NotNeeded
            raise _Missing("that message did not occur again; the program varies, or setup does not reset everything")
        follower.life.kill()
        if not follower.life.children:
            tap.show(KILLED)
        tap.drop_and_disconnect(self.name)
        return follower, crash

    def _crash_run(
        self, plan: Plan, point: Point, crashes: Crashes, effects: Effects, is_patient: bool = False
    ) -> CrashRun:
        reader = self._reader
        was_polling = reader.can_poll
        self._set_up()
        try:
            with self._tapped(plan) as (tap, start):
                last, crash = self._crash(plan, point, tap, start, effects)
                if crashes.verdict == "passed" and (point.when == "after" or point.step in plan.job):
                    with self._untapped.paused():
                        effects.results[point] = reader.peek()
                children = last.life.children
                error = ""
                if self.restart:
                    if not children:
                        tap.show(RESTARTED)
                    last = start()
                    last.until_recovered(is_patient)
                    children = [*children, *last.life.children]
                    error = last.life.error
                    if plan.has_acks and not error:
                        last.require_redelivery()
                is_final = not self.restart or last.is_final
                moment = moment_of(crash, tap.steps, point.when)
                record = record_of(f"Killed {moment}", tap, children)
        except NoResult:
            reader.discard()
            raise
        if was_polling != reader.can_poll:
            reader.discard()
            return self._crash_run(plan, point, crashes, effects)
        result = reader.read()
        differs = not is_same(result, crashes.expected)
        if differs and not (is_final or is_patient):
            return self._crash_run(plan, point, crashes, effects, is_patient=True)
        # A program that takes one job and exits need not cope with a start after that job has left the queue.
        has_failed = bool(error) and point.when == "before"
        is_fault = differs or has_failed or (self.restart and self._was_done and not last.is_done)
        if self.restart and not (is_fault or last.waited_s) and plan.has_acks and redelivery_delay_s(tap.shown):
            raise NoResult(f"{self.name} exited before JetStream had redelivered the job")
        event = crash.event
        run = CrashRun(
            moment, masked(event.text), event.label, event.sent, result, error, record, is_fault, last.waited_s
        )
        if not is_fault:
            return run
        # A job that has run to its end, perhaps twice, is not waiting for a lease.
        is_over = plan.is_complete(tap.steps) and last.is_done and not self._is_initial(result)
        return dataclasses.replace(
            run,
            _may_be_waiting=self.restart and not is_over,
            _is_acknowledged=plan.is_acknowledged(tap.steps),
            _excerpt=excerpt_of(record, plan, tap.steps) if record else None,
        )


def _stopped_by(reason: Withheld) -> str:
    return f"The sweep stopped, because {reason}. {reason.advice.capitalize()}."


class _Missing(NoResult):
    """One of the job's crash points did not occur again."""


class _NotNeeded(NoResult):
    """A crash point did not occur again, and the job does not depend on it."""
