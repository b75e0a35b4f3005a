"""Start the child processes that run a notebook, and turn their reports into a result for each test."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import re
import signal
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from labsupport.checks.answer import Answer, Child, ChildEnded
from labsupport.checks.run import Decided, Run, check_failed
from labsupport.node.verdict import Cause, FailedAssertion, Outcome
from labsupport.observe.child.failures import MALFORMED_REPORT_ERRORS, Failure, Interrupted, Stuck
from labsupport.observe.child.process import POLL_INTERVAL_S
from labsupport.questions.events import REACHED, TESTED
from labsupport.questions.question import Question
from labsupport.questions.script import Asked, Script

DRIVER = "labsupport.questions.driver:run_tests"  # Only a child imports this module, which loads IPython.
TIME_LIMIT_S = 10.0
TIME_LIMIT_WITH_SERVERS_S = 30.0
HARMLESS_DELAY_S = 1.0  # If a busy machine delays a test on servers for longer, that can explain its failure.
ATTEMPTS = 3  # See `attempts.retries`.
KEY = re.compile(r"[0-9a-f]{16} [0-9]{1,6}")
QUICK_S = 0.5  # Most children end within this time, so their processor time need not be measured.
EXITED = "your code exited before the tests had finished; remove the call that ends the process"
STACK_OVERFLOW = (-signal.SIGSEGV, -signal.SIGBUS)  # The second is the exit status on macOS.
CRASHED = (
    "the process running your code crashed, possibly because a thread's recursion overflowed its stack; "
    "use a loop, or call `threading.stack_size(8 << 20)` before the thread starts"
)


@dataclasses.dataclass
class Result:
    """How one test cell ended in one run.

    Attributes:
        child: The process, with only the output and the exception of this test and its answer.
        ending: The failure, if the test did not run to its end.
        score: Its final number, if it has one; see `Script.full_score`.
        may_retry: Whether a further attempt could do better.
        suspects: The earlier questions whose tests have failed on the same data.
    """

    child: Child
    ending: Decided | ChildEnded | None = None
    score: float | None = None
    may_retry: bool = True
    suspects: Sequence[str] = ()


@dataclasses.dataclass
class Tester:
    """Tests one answer. Of all its processes, only the one that decides becomes a child of `answer`.

    Attributes:
        endless: The keys of the notebook's statements that never end or that end the process; see `driver._lost`.
        first: Returns the result of the first attempt, if other questions share that run.
        on_test: Called once with the ID of each test cell that a run has left behind.
        min_limit_s: Each cell may take at least this long.
        has_retried: Whether tests have passed only in a later attempt.
        suspects: Those of the `Result` that has decided.
        latest: The latest process.
    """

    answer: Answer
    run: Run
    endless: set[str]
    first: Callable[[Tester], Result | None] = lambda tester: None
    on_test: Callable[[str], None] = lambda name: None
    min_limit_s: float = 0
    has_retried: bool = False
    suspects: Sequence[str] = ()
    latest: Child | None = None

    @property
    def question(self) -> Question:
        assert isinstance(self.run.exercise, Question)
        return self.run.exercise

    def test(self, script: Script, work: Mapping[str, Any], files: Mapping[str, str]) -> float | None:
        """Return the tests' best score, if they have one. If no attempt passes, raise the first one's failure."""
        test = self.question.asked(script)
        results: list[Result] = []
        try:
            for attempt in range(ATTEMPTS):
                found = {test.name: shared} if not attempt and (shared := self.first(self)) else {}
                self.run_to([(test, script)], {**work, "attempt": attempt}, files, found)
                if not (result := found.get(test.name)):
                    break
                if is_unknown(result.ending) or (not result.ending and not is_short(result.score, script)):
                    self.has_retried |= attempt > 0
                    results = [result]
                    break
                results.append(result)
                if not result.may_retry:
                    break
        except BaseException:
            if child := self.latest:
                self.answer.children.append(child.excerpt([test.own, test.name], None) if child.has_started else child)
            raise
        if not results:  # The solutions have replaced nothing, so the failure stands.
            raise Decided(Outcome.FAIL, EXITED)
        deciding = max(results, key=lambda one: (not one.ending, one.score or 0))
        self.answer.children.append(deciding.child)
        self.suspects = deciding.suspects
        if deciding.ending:
            raise deciding.ending
        return deciding.score

    def run_to(
        self,
        tests: Sequence[tuple[Asked, Script]],
        work: Mapping[str, Any],
        files: Mapping[str, str],
        results: dict[str, Result],
    ) -> None:
        """Run the notebook down to the last of `tests` that lacks a result, and add each one's result under its name.

        Each script must continue the previous one. A statement that hangs or crashes fails the tests that own it. The
        run then starts again without it, for the remaining tests.
        """
        ahead = {name for test, script in tests[-1:] for name in (test.name, *(cell.name for cell in script.cells))}
        while pending := [(test, script) for test, script in tests if test.name not in results]:
            asked = [test for test, _ in pending]
            stalled: set[str] = set()
            stuck = None
            with self._started(pending[-1][1], asked=asked, files=files, **work) as child:
                child._may_go_on = True
                try:
                    self._wait(child, pending[-1][1], ahead, stalled)
                except Stuck as error:
                    advice = "look for an endless loop" if child.is_endless else "look for a call that waits forever"
                    stuck = (f"{error}; {advice}", child.where())
                finally:
                    child.kill()  # Its output is complete only now.
                    results |= _reported(child, asked, stalled)
            if child.failure and child.failure.is_drivers:
                raise check_failed(child.failure.message)
            if not child.has_started:
                raise ChildEnded(child, "the tests to finish")
            position = _position(child)
            if not position and child.exit_status == 0 and (work.get("attempt") or "solutions" in work):
                return  # The driver has found nothing to change.
            remaining = [test for test in asked if test.name not in results]
            owners = [test for test in remaining if position.get("name") in (test.name, test.own)]
            if remaining and KEY.fullmatch(key := str(position.get("key"))) and key not in self.endless:
                self.endless.add(key)
            else:
                owners = owners or remaining[:1]  # Another run would end in the same way.
            for test in owners:
                part = child.excerpt([test.own, test.name], child.failure)
                ending = Decided(Outcome.FAIL, stuck[0], evidence=stuck[1]) if stuck else _ending(part, "" in stalled)
                results[test.name] = Result(part, ending)
                self.on_test(test.name)

    @contextlib.contextmanager
    def _started(self, script: Script, **arguments: Any) -> Iterator[Child]:
        """Start a process on empty servers. It is kept apart, so that no later one finds what it has seen."""
        with contextlib.ExitStack() as stack:
            urls = {
                system: stack.enter_context(_empty_servers(system, count, self.run))
                for system, count in collections.Counter(script.servers).items()
            }
            tried = self.answer.bare()
            tried.children = []
            tried.files = arguments.pop("own_files", tried.files)
            tried.launch = stack.enter_context(self.answer.apart())
            tried.has_clock = bool(urls)  # The process's stalls are then monitored.
            self.latest = tried.start(DRIVER, script=script, urls=urls, endless=sorted(self.endless), **arguments)
            yield stack.enter_context(self.latest)

    def _wait(self, child: Child, script: Script, ahead: set[str], stalled: set[str]) -> None:
        """Wait until a child has ended, giving each cell its time. If a cell is computing, only its CPU time counts.

        A test leaves `ahead` when it ends. After a stall it also enters `stalled`, where "" stands for the child.
        """
        measured = self.question.measured
        usual_s = max(self.min_limit_s, usual_limit_s([*script.servers, *measured.servers]))
        seen = 0

        def has_ended(timeout_s: float) -> bool:
            nonlocal seen
            if self.answer.interrupted.is_set():
                raise Interrupted
            is_over = child.wait(timeout_s)
            events = child.told[seen:]
            seen += len(events)
            tested = [str(event.get("name")) for event in events if event["event"] == TESTED]
            if script.servers and (tested or is_over) and child.longest_stall_s() > HARMLESS_DELAY_S:
                stalled.update([*tested, ""])
            for name in filter(ahead.__contains__, tested):
                ahead.remove(name)
                self.on_test(name)
            return is_over

        while not has_ended(QUICK_S):
            position = _position(child)
            worked_s = child.worked_s
            wait_s = limit_s = max(usual_s, measured.limits_s.get(str(position.get("name")), 0))

            def has_moved_on(cell: object = position.get("cell")) -> bool | None:
                return has_ended(POLL_INTERVAL_S) or _position(child).get("cell") != cell or None

            while True:
                try:
                    child.until(has_moved_on, wait_s, "the tests to finish")
                    break
                except Stuck:
                    if not child.is_endless or child.worked_s - worked_s >= limit_s:
                        raise Stuck(f"your code was still running after {limit_s:g} seconds") from None
                    child.is_endless = False
                    wait_s = limit_s / 2


def usual_limit_s(servers: Sequence[str]) -> float:
    """Return the time limit of a cell in a notebook with these servers, unless its solution is slow."""
    return TIME_LIMIT_WITH_SERVERS_S if servers else TIME_LIMIT_S


def is_short(score: float | None, script: Script) -> bool:
    """Return whether a test cell's final number earns less than all its points."""
    return score is not None and score < script.full_score


def is_unknown(ending: Decided | ChildEnded | None) -> bool:
    return isinstance(ending, Decided) and ending.outcome is Outcome.UNKNOWN


def _reported(child: Child, asked: Sequence[Asked], stalled: set[str]) -> dict[str, Result]:
    """Return the results that a child has reported. Only its first report on a test counts."""
    events = {str(event.get("name")): event for event in reversed(child.heard(TESTED))}
    found = {}
    for test in (test for test in asked if test.name in events):
        event = events[test.name]
        with contextlib.suppress(*MALFORMED_REPORT_ERRORS, OverflowError):
            part = child.excerpt([test.own, test.name], Failure.of(*event["failure"]) if "failure" in event else None)
            part.is_endless = False
            result = Result(part, None, None, bool(event["may_retry"]), list(map(str, event.get("suspects", ()))))
            if part.failure:
                result.ending = _ending(part, test.name in stalled)
            elif event["score"] is not None:
                result.score = max(0.0, float(event["score"]))
            found[test.name] = result
    return found


def _ending(child: Child, has_stalled: bool) -> Decided | ChildEnded:
    """Return the failure of a test that has raised an exception, or whose process has ended."""
    failure = child.failure
    if has_stalled:
        return Decided(Outcome.UNKNOWN, "the tests failed while the machine was busy, so run them again")
    if failure and failure.kind == FailedAssertion.__name__:
        return Decided(Outcome.FAIL, failure.message, evidence=failure.lines[:-1] if len(failure.frames) > 1 else ())
    if failure and failure.frames and not failure.frames[-1].file.startswith("<"):
        return Decided(Outcome.FAIL, f"the tests raised {failure.lines[-1]}", evidence=failure.lines)
    if not failure and child.exit_status in STACK_OVERFLOW:  # A notebook's threads have larger stacks than ours.
        return Decided(Outcome.FAIL, CRASHED, cause=Cause.KILLED)
    if failure.kind != "SystemExit" if failure else (child.exit_status or 0) < 0:
        return ChildEnded(child, "the tests to finish")
    return Decided(Outcome.FAIL, EXITED)


def _position(child: Child) -> Mapping[str, Any]:
    """Return the child's latest report of the statement that it has reached."""
    return next((event for event in reversed(child.told) if event["event"] == REACHED), {})


@contextlib.contextmanager
def _empty_servers(system: str, count: int, run: Run) -> Iterator[list[str]]:
    """Yield the URLs of `count` servers that have no data. One RabbitMQ is reused, with a new virtual host for each."""
    from labsupport import services

    kind = getattr(services, system)
    with contextlib.ExitStack() as stack:
        if hasattr(kind, "namespace"):
            broker: Any = stack.enter_context(run.lend(kind))
            yield [stack.enter_context(broker.namespace()) for _ in range(count)]
        else:
            servers = [stack.enter_context(run.lend(kind)) for _ in range(count)]
            yield [server.account() if hasattr(server, "account") else server.url for server in servers]
