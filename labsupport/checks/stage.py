"""Write a check that runs a learner's code in child processes, with or without real servers.

A check is a subclass of `Stage` with one `@situation` method per test case. The cases run in the order of the
exercise's stages, or else of their definition, and the first one that fails decides the verdict. The learner's code
never runs in the check's process. Instead, `launch` starts a child process, in which a module-level *driver* function
calls that code.

This is a complete check of an ordinary function, `dedupe(ids)`, which must remove repeated message IDs:

    from labsupport.checks.run import situation
    from labsupport.checks.stage import Stage


    def call_dedupe(given, tell, ids):
        # This driver runs in the child. Its arguments and its result must be JSON values.
        return given.dedupe(ids)


    class DedupeCheck(Stage):
        passed = "duplicates were removed, and the order was preserved"

        @situation("a message is redelivered after a newer one", requirement=1)
        def late_duplicate(self):
            older, newer = self.run.random.sample(range(1000), 2)
            ids = [older, newer, older]
            result = self.launch("dedupe", call_dedupe, ids=ids).result()
            self.must(
                result == [older, newer],
                misconception={"remembers_only_the_last": result == ids},
                sentence=f"dedupe({ids}) returned the wrong list",
                expected=[older, newer],
                got=result,
            )

Its `Exercise` has ``takes=("dedupe",)``, names the class in `checked_by`, and lists requirement 1 and the
misconception "remembers_only_the_last". If the learner's code raises an exception or never returns, `result` ends the
check with a verdict that explains this. Take all random values from `self.run.random`, so that the seed reproduces the
run.

To test code against a server, start the server in `begin` and let the child connect through the wiretap, `self.wire`.
The tap records each protocol message and can hold one back. A typical case holds a message, kills the child, and then
inspects the server:

    class GreetingCheck(Stage):
        passed = "the greeting survived the crash of its consumer"

        def begin(self):
            self.queues = self.keep_open(Queues.of(self.run))  # RabbitMQ runs until the check ends.
            self.queues.declare("greetings")

        @situation("the consumer is killed while a delivery is in flight")
        def killed_during_delivery(self):
            self.story("hello")  # A verdict will prefer the messages that contain this string.
            held = self.wire.stop_at(lambda event: event.kind == "deliver")
            self.queues.publish("greetings", b"hello")
            self.worker = self.launch("worker", run_worker, url=self.wire.relay(self.queues.url, "worker"))
            self.until(lambda: held.reached, what="the broker to deliver the greeting")
            self.kill(self.worker, held, "the delivery never arrives")
            self.settles(lambda: self.queues.take_back("greetings"), what="the broker to requeue the message")
            left = self.queues.waiting("greetings")
            self.must(left == 1, misconception="auto_ack", sentence="the greeting is lost", expected=1, got=left)

`consumer` has ready-made cases for message consumers. `rabbitmq`, `nats` and `kafka` have clients with which a check
inspects those brokers. Follow these rules in every case:

- Judge by what the servers and the wiretap show. The child can forge anything that it reports.
- Show a result as it was returned. If the driver or JSON would change it, send it with `returned.capture`.
- Name a misconception only if the evidence allows no other explanation, and otherwise pass "". If two mistakes look
  alike, put a case first that only one of them fails, or give `must` each ID with the condition that proves it.
- A tick must mean that the case happened. If a design can avoid the case's situation, report it with `reached`.
- Take counts and orders from `inputs`, and crash points from `each_message`.
- Demand only what the statement says. It must give the number behind "many" or "much later".
- To test "much later", call `Child.advance` instead of waiting.
- Call `Child.sync` before you conclude that something has not happened.
- If a stall can expire a session or a lease, use `excusing_stalls`.
- Wait for a condition with `until` or `happens`, never for a fixed time.
- Decide a race by holding a message, not by sleeping.
- Release a held message promptly. Clients time out after 5 s (Redis, JetStream) or 10 s (NATS).
- If several cases wait for seconds, let them overlap with `starts_lane`.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import itertools
import socket
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, ClassVar, NoReturn, TypeVar

from labsupport.checks.answer import Answer
from labsupport.checks.inputs import Inputs
from labsupport.checks.lanes import play_lanes
from labsupport.checks.run import Cited, Misconception, Named, Run, all_cases, check_failed, proved
from labsupport.node.verdict import FailedAssertion
from labsupport.observe.child import Child, ChildEnded
from labsupport.observe.child.failures import Interrupted
from labsupport.observe.child.peer import Peer, run_with_peer
from labsupport.observe.record.scene import Proof, Wait
from labsupport.observe.wiretap import Kind, Stop, WireEvent, Wiretap
from labsupport.observe.wiretap.tap import MAX_FAULT_POINTS
from labsupport.processes.stalls import MAX_UPDATE_GAP_S

T = TypeVar("T")
Self = TypeVar("Self", bound="Stage")
Step = Callable[[Any], None]  # This is the type of a `Stage` method that takes only `self`.

# `Stage.happens` times out after this many seconds without network traffic. The value must stay below 5 s, because a
# JetStream client then repeats its pull request, which would look like progress.
SILENCE_S = 4.0
# `Stage.happens` times out after this many seconds in total. This is generous because processes can start slowly.
PATIENCE_S = 20.0
SERVERS_S = 60.0  # This is the timeout for requests from the check to a server, which normally take milliseconds.
LOOK_S = 0.005  # This is the shortest interval between two polls of a condition.
REACTION_CPU_S = 0.05  # A process that never blocks has read its connection after this much CPU time.
PINGS_PER_STALL = 6  # `Stage.excusing_stalls` sends this many requests to the server in the time of one stall.
# When a wait times out, it is extended once by this many seconds, in case a server has only just responded.
GRACE_PERIOD_S = 0.5
# If a server takes at least this long to respond, a timeout is blamed on the server and not on the learner's code.
SLOW_SERVER_S = 1.0
HARMLESS_DELAY_S = 1.0  # If a busy machine delays a child for longer, that can explain its timeout error.
DRAIN_TIMEOUT_S = 10.0  # After a child process exits, the check waits this long to read its remaining reports.


def starts_lane(setup: Step = lambda stage: None) -> Callable[[Step], Step]:
    """Mark a test case as the start of a group of cases that may run concurrently with the earlier cases.

    Such a group is called a *lane*.

    Each lane runs on a new `Stage` object with its own servers. Grading runs the lanes one after another, because other
    submissions already keep the processors busy.

    Args:
        setup: The method that prepares the new `Stage` object after `begin`. It must recreate the state that the
            earlier cases would have left, as far as this group of cases depends on it.
    """

    def mark(case: Step) -> Step:
        case.lane_setup = setup  # type: ignore[attr-defined]
        return case

    return mark


class Stage:
    """The base class of checks that run a learner's code in child processes. A subclass defines the test cases.

    Attributes:
        passed: The summary of a passing verdict.
        needs_servers: Set this to False if the check only waits for the results of its children. It then has no
            wiretap, and it also runs in the browser edition.
        further: Other `Stage` subclasses, whose test cases run after those of this class.
        silence_s: How long a wait continues without traffic. Increase it for clients that pause on purpose.
        run: The `Run`, which provides random numbers and servers.
        inputs: Generates the counts, names and orders of a test case, and tells them in a failing verdict.
        worker: The process that a wait observes by default. A subclass assigns it.
        wire: The wiretap through which the learner's code reaches its servers.
        about: A failing verdict prefers the messages that mention any of these strings. See `story`.
    """

    passed: ClassVar[str] = ""
    needs_servers: ClassVar[bool] = True
    further: ClassVar[tuple[type[Stage], ...]] = ()
    silence_s = SILENCE_S
    worker: Child

    def __init__(self, answer: Answer, run: Run) -> None:
        self.answer = answer
        self.run = run
        self.inputs = Inputs(run)
        self.about: tuple[str, ...] = ()
        self._goals: dict[str, bool] = {}
        self._open = contextlib.ExitStack()  # Resources entered here are released when the check ends.
        self._since = 0  # The story starts at this index in `self.wire.events`.
        self._names: dict[Child, str] = {}
        self._normal_counts = collections.Counter[Kind]()

    @classmethod
    def check(cls, answer: Answer, run: Run) -> str:
        """Run all test cases on the learner's code, and return the summary for a passing verdict."""
        lanes = cls._lanes(run)
        answer.has_clock = cls.needs_servers
        if len(lanes) > 1:
            plans = [(titles, functools.partial(cls._play, titles, setup)) for titles, setup in lanes]
            play_lanes(answer, run, plans)
        else:
            cls._play([title for titles, _ in lanes for title in titles], None, answer, run)
        return cls.passed

    @classmethod
    def _lanes(cls, run: Run) -> list[tuple[list[str], Step | None]]:
        """Split the test cases into groups that can run concurrently. Return each group's titles and setup method."""
        lanes: list[tuple[list[str], Step | None]] = []
        cases = {title: getattr(kind, name) for kind in (cls, *cls.further) for title, name in run.cases(kind).items()}
        for title in run.exercise._staircase.ordered(cases):
            setup = getattr(cases[title], "lane_setup", None)
            if setup or not lanes:
                lanes.append(([], setup))
            lanes[-1][0].append(title)
        return lanes

    @classmethod
    def _play(cls, titles: Sequence[str], setup: Step | None, answer: Answer, run: Run) -> None:
        """Run the test cases with these titles in order, on new instances of the `Stage` classes that define them."""
        with contextlib.ExitStack() as stack:
            kinds = [kind for kind in (cls, *cls.further) if all_cases(kind).keys() & titles]
            stages = [stack.enter_context(kind(answer, run)) for kind in kinds]
            run.scene.children = answer.children
            run.scene.wires = [stage.wire for stage in stages if stage.needs_servers]
            stack.callback(run.scene.end)
            for stage in stages:
                stage.begin()
            cases = {title: (stage, name) for stage in stages for title, name in all_cases(type(stage)).items()}
            for title in run.each(titles):
                stage, name = cases[title]
                if setup and title == titles[0]:
                    stage.before_each()
                    setup(stage)
                stage.before_each()
                stage._goals.clear()
                stage._play_case(name)
                stage._end_if_undecoded()
                run.record_goals(title, all(stage._goals.values()))

    def _play_case(self, name: str) -> None:
        try:
            getattr(self, name)()
        except FailedAssertion as failed:
            if not self.answer.children:
                raise
            self.must(False, misconception="", sentence=str(failed))

    def __enter__(self: Self) -> Self:
        if self.needs_servers:
            self.wire = self._open.enter_context(Wiretap())
        return self

    def __exit__(self, *error: Any) -> None:
        # Look before the servers stop, because that can make a driver fail.
        failures = [child.failure for child in self._names if child.failure and child.failure.is_drivers]
        # Pass the exception to the servers' context managers, so that a server that may be broken is not reused.
        self._open.__exit__(*error)
        if failures:
            raise check_failed(failures[0].message)
        if isinstance(error[1], Exception):
            self._end_if_undecoded()
            self._end_if_stall_caused_timeout()

    def _end_if_stall_caused_timeout(self) -> None:
        """End the check as *unknown* if a child has timed out after a stall, also one of the check and its wiretap."""
        for child in self._names:
            if self.needs_servers and not (self.answer.not_started or self.answer.interrupted.is_set()):
                self._excuse_timeout(child, child.longest_stall_s())

    def _excuse_timeout(self, child: Child, lost_s: float) -> None:
        if child.failure and "Timeout" in child.failure.kind and lost_s > HARMLESS_DELAY_S:
            last = child.failure.lines[-1]
            self.run.unknown(f"your code timed out ({last}) while the machine was busy, so run the check again")

    def _end_if_undecoded(self) -> None:
        """End the check as *unknown* if the wiretap has missed a message, which could decide the verdict either way."""
        if self.needs_servers and self.wire._undecoded:
            self.run.unknown(f"{self.wire._undecoded}; your code was not judged, so try the client's default settings")

    def begin(self) -> None:
        """Start servers and prepare state before the first test case. The default does nothing."""

    def before_each(self) -> None:
        """Prepare for the next test case. This is called before each one, and the default does nothing."""

    def keep_open(self, resource: contextlib.AbstractContextManager[T]) -> T:
        """Enter a context manager, such as ``self.run.lend(Redis)``, and return its value. It ends with the check."""
        return self._open.enter_context(resource)

    def launch(self, who: str, driver: Callable[..., Any], **args: Any) -> Child:
        """Start a child process that calls ``driver(given, tell, **args)``, and return it.

        Args:
            who: The name that verdicts use for the process. Pass the same name to `wire.relay`.
            driver: A module-level function that calls the learner's code. It may be ``async``.
            args: Keyword arguments for the driver, which must be JSON values.
        """
        self.run.scene.expired_wait = None
        child = self.answer.start(driver, **args)
        self._names[child] = child.name = who
        if self.needs_servers:
            child._sources.append(self.wire._mark)
        return child

    def launch_peer(
        self, who: str, driver: Callable[..., Any], *, path: Sequence[str] = (), **args: Any
    ) -> tuple[Child, Peer]:
        """Start a child process as `launch` does, and open a connection for function calls in both directions.

        The child calls ``driver(given, tell, check, **args)``, where `check` is its end of the connection. Return the
        child and the check's end, which is also a `Peer`.
        """
        ours, theirs = socket.socketpair()
        target = f"{driver.__module__}:{driver.__qualname__}"
        with theirs:
            fd = theirs.fileno()
            child = self.launch(who, run_with_peer, path=path, fds=[fd], target=target, fd=fd, args=args)
        peer = Peer(ours)
        child._sources.append(peer.mark)
        self._open.callback(peer.close)
        return child, peer

    # ---------------------------------------------------------------- evidence and verdicts

    def story(self, *about: str) -> None:
        """Begin a new *story*: `events` and `said` forget the earlier events.

        If a failing verdict has no room for all messages of its test case, it prefers those that mention any of the
        strings in `about`.
        """
        self.run.scene.expired_wait = None
        self._since = len(self.wire.events)
        self.about = self.run.scene.about = about

    @property
    def events(self) -> list[WireEvent]:
        """Return the events that the wiretap proxy has recorded since the method `story` was last called."""
        return self.wire.events[self._since :]

    def said(self, actor: Child, *kinds: Kind) -> list[WireEvent]:
        """Return the messages of these kinds that the process `actor` has sent since `story` was last called.

        `actor` is the `Child` that `launch` returned, not its name. Earlier processes of the same name count too.
        """
        who = self._names[actor]
        return [event for event in self.events if event.sent and event.who == who and event.kind in kinds]

    def last_sent(self, *kinds: Kind, about: str = "", by: str = "") -> WireEvent | None:
        """Return the latest message that the learner's code has sent since `story` was last called, for `must`.

        It must have one of these kinds, mention `about` and come from the client `by`, as far as these are given.
        """
        for event in reversed(self.events):
            is_wanted = event.sent and (not kinds or event.kind in kinds) and by in ("", event.who)
            if is_wanted and event.concerns([about]):
                return event
        return None

    def must(
        self,
        holds: object,
        misconception: Named,
        sentence: str,
        expected: object = "",
        got: object = "",
        *more: str,
        evidence: Sequence[str] = (),
        at: Proof = None,
        requirement: Cited | None = "",
    ) -> None:
        """Fail the learner's answer unless `holds` is truthy.

        As evidence, the verdict shows the record of the test case, followed by the lines from `facts`.

        Args:
            holds: The result of testing the requirement.
            misconception: The ID of the mistake that a failure proves, or "" if it proves none. A mapping from IDs to
                conditions selects the first ID whose condition is truthy.
            sentence: What went wrong, for the first line of the verdict.
            expected, got: The two sides of the comparison.
            more, evidence: Additional lines of evidence, by position or by keyword.
            at: The event at which to start reading, and at which the run viewer opens. The card does not call it the
                failure, so it may be a correct event. It can be a message (see `last_sent`). A process stands for its
                kill, or else for its last line. A string or a tuple of strings selects the last message, action or
                return whose line of evidence contains them, such as " from update()".
            requirement: The requirement that this assertion tests, if it is not that of the test case.

        Raises:
            LookupError: The exercise does not list the selected misconception or the requirement.
        """
        if holds:
            return
        self.run.scene.end()
        self.run.scene.proof = at
        self.run.scene.about = self.about
        findings = [*self.facts(), *more, *evidence]
        self.run.reject(
            misconception=proved(misconception),
            summary=sentence,
            expected=expected,
            got=got,
            evidence=findings or ([] if self.needs_servers else [sentence]),
            requirement=requirement,
        )

    def reached(self, goal: str, holds: object) -> bool:
        """Record whether the situation `goal`, such as "two jobs are in flight", has arisen, and return that.

        A missed goal is never a failure, and the test case can try another way. If the case ends with a goal that it
        has never reached, it is shown as *not applicable* instead of passed.
        """
        self._goals[goal] = self._goals.get(goal, False) or bool(holds)
        return bool(holds)

    def reach(self, goal: str, condition: Callable[[], object], by: Child | None = None) -> bool:
        """Wait for `condition` as `happens` does, and pass the result to `reached`."""
        return self.reached(goal, self.happens(condition, by=by))

    def facts(self) -> list[str]:
        """Return extra lines of text to show in a failing verdict, such as the current contents of a database."""
        return []

    def diagnose_timeout(self, actor: Child) -> Named:
        """Return the misconception that explains why `until` timed out waiting for `actor`. The default names none.

        Override this method if a mistake can make the learner's code hang in any test case, depending on timing.
        """
        return ""

    # ---------------------------------------------------------------- waiting

    def happens(
        self,
        condition: Callable[[], T],
        silence_s: float = 0.0,
        by: Child | None = None,
        *,
        progress: Callable[[], object] = lambda: None,
    ) -> T | None:
        """Return the first truthy result of `condition`, or None on timeout.

        The wait times out if the wiretap sees no traffic except heartbeats for `silence_s`, or after `PATIENCE_S` in
        total. Time in which the process waits for a CPU or a slow server does not count, so a busy machine does not
        fail a correct answer.

        Args:
            condition: The function to poll.
            silence_s: Overrides `self.silence_s` for this wait.
            by: The process that is expected to act. The default is `self.worker`.
            progress: Returns how much of a finite job is done. Both timeouts start again whenever that changes.

        Raises:
            ChildEnded: The process exited or raised an exception first.
        """
        actor = by or self.worker
        timer = self._progress_timer(actor, silence_s)
        done = progress()
        began_at = time.monotonic()
        worked_s = 0.0
        has_rested = True  # Whether all of the actor's threads were blocked at some time in the grace period.
        self.run.scene.expired_wait = None
        for _ in self.run.polls(LOOK_S):
            # Check whether the process has exited before evaluating `condition`. In the opposite order, a process that
            # meets the condition and exits between the two tests would be reported as failing.
            exited = not actor.running
            failed = actor.failure is not None
            if exited:
                actor.wait(DRAIN_TIMEOUT_S)
            if exited or failed:
                actor.sync()
            if result := condition():
                return result
            if exited or failed:
                self._raise_child_ended(actor, timer)
            self._end_if_undecoded()
            self._reject_if_flooding(actor)

            if (done_now := progress()) != done:
                done = done_now
                timer = self._progress_timer(actor, silence_s)
            timer.update()
            has_rested = has_rested or actor.is_asleep
            if not timer.expired:
                continue
            if self._was_suspended(actor) or self._round_trip_s() >= SLOW_SERVER_S:
                timer = self._progress_timer(actor, silence_s)
            elif timer.grant_grace_period():
                worked_s = actor.worked_s
                has_rested = False
            else:
                break
        actor.sync()
        if result := condition():
            return result
        # On a busy machine, a thread other than the main one may get only a small part of the grace period.
        was_computing = actor.worked_s - worked_s > (GRACE_PERIOD_S / 2 if has_rested else REACTION_CPU_S)
        ended_at = time.monotonic()
        # A fast loop has turned the recording of lines off, so only the process itself knows where it is.
        frames = actor._stack() if was_computing else ()
        self.run.scene.expired_wait = Wait(actor, began_at, ended_at, was_computing, frames)
        return None

    def until(self, condition: Callable[[], T], what: str, by: Child | None = None, *, requirement: Cited = "") -> T:
        """Return the first truthy result of `condition`, or fail the learner's answer on timeout.

        The timeouts are those of `happens`. In the verdict, `what` completes the phrase "waiting for ...". A timeout
        cites `requirement`, as in `must`. If `what` has the words "to return", the verdict also shows the line on which
        that function stood.
        """
        actor = by or self.worker
        try:
            value = self.happens(condition, by=actor)
        except ChildEnded:
            raise ChildEnded(actor, what) from None
        if not value:
            self._find_overdue_call(actor, what)
            self.must(
                False,
                misconception=self.diagnose_timeout(actor),
                sentence=f"the check timed out waiting for {what}",
                expected=what,
                evidence=actor.where(),
                at=actor,
                requirement=requirement,
            )
        assert value
        return value

    def _find_overdue_call(self, actor: Child, what: str) -> None:
        """Add to the expired wait the function that should have returned: the one that it awaits, or else a callback.

        Any other function may be meant to block, as a worker does in `start_consuming`.
        """
        wait = self.run.scene.expired_wait
        if wait is None:  # A subclass has its own way to wait.
            return
        if " to return" in what:
            self.run.scene.expired_wait = wait._replace(awaited=what, overdue=actor._stacks().of_call(what))
        # A callback that receives one message after another does return, although it may be running at this moment.
        elif not any(
            event.kind == "deliver" and event.at > wait.ended_at - self.silence_s / 2 for event in self.events
        ):
            self.run.scene.expired_wait = wait._replace(overdue=actor._stacks().of_callback)

    def within(self, at_most_s: float, condition: Callable[[], T]) -> T | None:
        """Return the first truthy result of `condition`, or None after `at_most_s` seconds of real time.

        Never fail an answer only because of this timeout, since the machine may be busy.
        """
        with contextlib.suppress(TimeoutError):
            return self.run.wait_until(condition, what="it", timeout_s=at_most_s, every_s=LOOK_S)
        return None

    def sleep(self, seconds: float) -> None:
        """Wait for a fixed time. Unlike `time.sleep`, this ends early when the check is interrupted."""
        if self.answer.interrupted.wait(seconds):
            raise Interrupted

    def hears_nothing(
        self, actor: Child, silence_s: float, *, misconception: Misconception = "", requirement: Cited = ""
    ) -> None:
        """Require the process `actor` to keep running while it receives no messages for `silence_s` seconds.

        If the process exits, the answer fails with `misconception`.
        """
        self.story()
        self.wire.note(f"check: sends no messages for {silence_s:g} s")
        timer = self._progress_timer(actor, silence_s)
        for _ in self.run.polls(LOOK_S):
            timer.update()
            if actor.has_ended or timer.elapsed_s > silence_s:
                break
        if actor.has_ended:
            if actor.wait(1) and actor.failure and "Timeout" not in actor.failure.kind:
                raise ChildEnded(actor, "the next message")
            ending = actor.failure.lines if actor.failure else ("the function returned",)
            self.must(
                False,
                misconception=misconception,
                sentence=(
                    "your code exited when no message arrived for a few seconds; it must keep running while it is idle"
                ),
                expected="the code keeps waiting for the next message",
                got=ending[-1],
                at=actor,
                requirement=requirement,
            )

    def settles(self, condition: Callable[[], object], what: str) -> None:
        """Wait for a condition that depends on the servers, not on the learner's code.

        A timeout ends the check with the verdict *unknown*.
        """
        try:
            self.run.wait_until(condition, what=what, timeout_s=SERVERS_S, every_s=LOOK_S)
        except TimeoutError as late:
            self.run.unknown(f"{late}; the machine may be too busy, so run the check again")

    def wait_for_reaction(self, actor: Child) -> None:
        """Wait until `actor` has processed what its connections have received, however long it waits for a CPU."""
        enough_s = actor.worked_s + REACTION_CPU_S
        self.settles(
            lambda: not actor.running or actor.is_asleep or actor.worked_s >= enough_s,
            what="your code to get processor time",
        )

    @contextlib.contextmanager
    def excusing_stalls(self, limit_s: float, ping: Callable[[], object] = lambda: None) -> Iterator[None]:
        """Turn a failure in a `with` block into *unknown* if a child, the check or the server has stalled in it.

        A server cannot tell a stalled client from a crashed one. Once it has expired a session that the check meant to
        keep, a right answer no longer does what the test cases expect. An answer's own sleep is not a stall.

        Args:
            limit_s: The longest harmless stall, such as half of a session's timeout.
            ping: Sends a request to the server, and waits for the response.
        """
        responded_at = [time.monotonic()]
        is_over = threading.Event()

        def watch_server() -> None:
            while not is_over.wait(limit_s / PINGS_PER_STALL):
                with contextlib.suppress(Exception):  # A failed request only lengthens the gap.
                    ping()
                    responded_at.append(time.monotonic())

        watcher = threading.Thread(target=watch_server, name="check-stalls", daemon=True)
        watcher.start()
        try:
            yield
        except Exception:
            gaps_s = [after - before for before, after in itertools.pairwise([*responded_at, time.monotonic()])]
            stall_s = max([*gaps_s, *(child.longest_stall_s(since=responded_at[0]) for child in self._names)])
            if stall_s > limit_s and not (self.answer.not_started or self.answer.interrupted.is_set()):
                self.run.unknown(
                    f"a process stalled for {stall_s:.1f} s; the machine may be too busy, so run the check again"
                )
            raise
        finally:
            is_over.set()
            watcher.join(DRAIN_TIMEOUT_S)  # A client that is reconnecting can block in `ping`.

    def round_trip(self) -> None:
        """Send a request to the servers and wait for the response, so that `happens` can detect slow servers.

        The default calls `facts`, which queries the servers in most checks.
        """
        self.facts()

    def _was_suspended(self, actor: Child) -> bool:
        """If `actor` is suspended, wait and return whether it continues. If it does not, it has stopped itself."""
        return actor.is_stopped and bool(self.within(PATIENCE_S, lambda: not actor.is_stopped))

    def _round_trip_s(self) -> float:
        began = time.monotonic()
        self.round_trip()
        return time.monotonic() - began

    def _progress_timer(self, actor: Child, silence_s: float) -> _ProgressTimer:
        return _ProgressTimer(self.wire, actor, self._names[actor], silence_s or self.silence_s)

    def _reject_if_flooding(self, actor: Child) -> None:
        if self.wire.is_full:
            megabytes = self.wire.heard // 1_000_000
            self.run.reject(
                misconception="",
                summary=(
                    f"your code transferred {megabytes} MB over its connections without finishing; look for an "
                    "endless loop"
                ),
                evidence=actor.where(),
            )

    def _raise_child_ended(self, actor: Child, timer: _ProgressTimer) -> NoReturn:
        """Raise `ChildEnded` for a process that has exited or raised an exception.

        If the learner's code timed out because the machine was busy, end the check with the verdict *unknown* instead.
        """
        actor.wait(0 if actor.running else DRAIN_TIMEOUT_S)
        self._excuse_timeout(actor, timer.starved_s)
        raise ChildEnded(actor, "it to continue")

    # ---------------------------------------------------------------- holding messages

    def steps(self, actor: Child, stop: Stop) -> Iterator[Stop]:
        """Hold back a series of messages, one at a time, and yield the breakpoint (`Stop`) that holds each message.

        The argument `stop` is the breakpoint for the first message. Its predicate also selects the later messages.

        The message is released when the caller requests the next item.

        Raises:
            ChildEnded: The process ended before it sent another matching message.
        """
        try:
            while self.happens(functools.partial(getattr, stop, "reached"), by=actor):
                yield stop
                following = self.wire.stop_at(stop.wanted)
                stop.release()
                stop = following
            stop.release()
        except ChildEnded:
            # Cancel the breakpoint. Otherwise, it would hold back a message from a later process that has the same
            # name.
            stop.release()
            raise

    def must_return(self, child: Child, function: str, *, requirement: Cited = "") -> dict[str, Any]:
        """Wait until the learner's function has returned in the process `child`, and return the event that reports it.

        `function` is the name that the verdict uses for the function on timeout, which cites `requirement`.
        """
        return self.until(lambda: child.returned, what=f"{function} to return", by=child, requirement=requirement)[-1]

    def went_well(self) -> None:
        """Record how many messages of each kind the learner's function has exchanged in a run without faults.

        The counts cover the messages that the last call to `story` has selected. `each_held` uses them.
        """
        self._normal_counts = collections.Counter(event.kind for event in self.events if event.concerns(self.about))

    def each_held(self, kind: Kind, call: Callable[[], Child], behind: str = "") -> Iterator[tuple[Child, Stop]]:
        """Call the learner's function repeatedly, and hold back a different one of its network messages each time.

        The first call has its first message held back, the second call its second message, and so on.

        Call `went_well` first. Each iteration yields the process and the breakpoint that holds back its message. A case
        in which no message is ever held is not applicable.

        Args:
            kind: The kind of message to hold.
            call: Calls `story`, then launches and returns a process that reports the event "returned" at the end.
            behind: If given, only the messages after the first one that contains this string are counted.
        """
        self.reached("a message is held back", False)
        for position in range(1, self._normal_counts[kind] + 1):
            stop = self.wire.stop_at(functools.partial(self._is_match, kind, behind), position)
            child = call()
            self.inputs.tell("fault point", f"{kind} {position} of those that this case holds back in turn")
            self.until(functools.partial(self.is_held, stop, child), what="the call to return", by=child)
            if not self.reached("a message is held back", stop.reached):
                stop.release()
                break
            yield child, stop
        self.inputs.forget("fault point")

    def each_message(
        self,
        start: Callable[[], Child],
        is_done: Callable[[Child], object],
        wanted: Callable[[WireEvent], object],
        *,
        what: str = "the work to finish",
    ) -> Iterator[tuple[Child, Stop]]:
        """Repeat one unit of work, and hold back its first message, then its second, and so on, whatever its design.

        Each iteration yields the process and the breakpoint. The caller injects the fault, such as `kill` or
        `Stop.cut`, lets the work finish, and tests the result. The series ends with a repetition that finishes without
        a fault. A case in which no message is ever held is not applicable.

        Args:
            start: Begins a new unit of work, and returns the process that does it.
            is_done: Returns whether that process has finished the unit of work.
            wanted: Selects the messages, such as the requests of one process or the replies to it. Messages of the
                kind "other", such as heartbeats, are never held.
            what: Describes `is_done` in the verdict of a timeout, as in `until`.
        """
        for position in range(1, MAX_FAULT_POINTS + 1):
            stop = self.wire.stop_at(lambda event: event.kind != "other" and wanted(event), position)
            child = start()
            self.inputs.tell("fault point", f"message {position} of those that this case holds back in turn")
            self.until(functools.partial(_is_held_or, is_done, stop, child), what=what, by=child)
            if not self.reached("a message is held back", stop.reached):
                stop.release()
                break
            yield child, stop
        self.inputs.forget("fault point")

    def _is_match(self, kind: Kind, behind: str, event: WireEvent) -> bool:
        matches = event.kind == kind and event.concerns(self.about)
        is_behind = not behind or any(earlier.concerns([behind]) for earlier in self.events[:-1])
        return matches and is_behind

    def is_held(self, stop: Stop, child: Child) -> bool:
        """Return whether the breakpoint `stop` has caught a message, or the learner's function has already returned."""
        return stop.reached or bool(child.returned)

    def kill(self, actor: Child, held: Stop | None, why: str) -> None:
        """Kill the process `actor` with SIGKILL. If the breakpoint `held` is delaying a message, drop that message.

        All earlier messages reach the server. The evidence shows `why` next to the kill.
        """
        if not actor.tape:  # A program of the check has no record of its own.
            self.wire.show(f"check: kills {actor.name} with SIGKILL; {why}")
        self.run.scene.expired_wait = None
        actor.kill(why)
        if held:
            held.cut()
        self.settles(lambda: self.wire.is_over(self._names[actor]), what="the killed process's connections to close")


def _is_held_or(is_done: Callable[[Child], object], stop: Stop, child: Child) -> object:
    return stop.reached or is_done(child)


class _ProgressTimer:
    """A timer for `Stage.happens`. It measures the total waiting time and the time since the last network traffic.

    Both exclude the time in which the learner's process was waiting for a CPU.

    Attributes:
        elapsed_s: The time in which the process could have run since the wait began.
        starved_s: The time in which the process was waiting for a CPU.
    """

    def __init__(self, wire: Wiretap, actor: Child, who: str, silence_s: float) -> None:
        self.elapsed_s = 0.0
        self.starved_s = 0.0
        self._wire = wire
        self._who = who
        self._silence_s = silence_s
        self._actor = actor
        self._usable_s = actor.usable_s
        self._starved_before_s = actor._stalls.starved_s
        self._events_seen = len(wire.events)
        # Ignore events from before this process started, because an earlier process may have had the same name.
        self._has_connected = any(event.who == who and event.at > actor.began for event in wire.events)
        self._idle_s = 0.0
        self._grace_s = GRACE_PERIOD_S

    @property
    def expired(self) -> bool:
        """Return whether the idle timeout or the total timeout had passed at the last `update`."""
        idle_limit_s = self._silence_s if self._has_connected else PATIENCE_S
        return self._idle_s > idle_limit_s or self.elapsed_s > PATIENCE_S

    def update(self) -> None:
        """Advance the timer by the time since the last call. Reset the idle time if there was new network traffic."""
        before_s = self._usable_s
        self._usable_s = self._actor.usable_s
        usable_s = min(self._usable_s - before_s, MAX_UPDATE_GAP_S)  # A longer poll has waited for a slow server.
        self.starved_s = self._actor._stalls.starved_s - self._starved_before_s
        self.elapsed_s += usable_s

        new_events = self._wire.events[self._events_seen :]
        self._events_seen += len(new_events)
        just_connected = not self._has_connected and any(event.who == self._who for event in new_events)
        self._has_connected |= just_connected
        # New traffic resets the idle time, except for events of the kind "other", which include heartbeats.
        if just_connected or any(event.kind != "other" for event in new_events):
            self._idle_s = 0.0
        else:
            self._idle_s += usable_s

    def grant_grace_period(self) -> bool:
        """Extend both timeouts (idle and total) by `GRACE_PERIOD_S`, but only once. Return False on later calls."""
        grace_s = self._grace_s
        self._grace_s = 0.0
        self._idle_s -= grace_s
        self.elapsed_s -= grace_s
        return grace_s > 0
