"""Run an exercise's check on one answer, and turn the outcome into a `Verdict`."""

from __future__ import annotations

import contextlib
import dataclasses
import errno
import random
import textwrap
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import Any, NoReturn, TypeVar

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.search import Search
from labsupport.copying.packing import CannotCopy
from labsupport.errors import DISK_ERRORS, LabError
from labsupport.node.trace import Trace
from labsupport.node.verdict import NO_EXCEPTION, Cause, Cited, FailedAssertion, Outcome, Verdict
from labsupport.node.verdict import Misconception as Misconception
from labsupport.node.verdict import Named as Named
from labsupport.node.verdict import proved as proved
from labsupport.observe.child.failures import ChildEnded, Failure, Gone, Interrupted, Stuck
from labsupport.observe.child.process import POLL_INTERVAL_S
from labsupport.observe.child.recording.entries import Detail
from labsupport.observe.record.output import output_of
from labsupport.observe.record.scene import Scene
from labsupport.processes import cancellation

T = TypeVar("T")
Lend = Callable[[type], AbstractContextManager[Any]]

PLAYING = "playing"  # This is the status that `Run.situations` gives to the test case that is currently running.
PASSED = "passed"
NOT_APPLICABLE = "not applicable"
ENDED = {Outcome.PASS: PASSED, Outcome.FAIL: "failed", Outcome.UNKNOWN: "unknown", Outcome.NOT_STARTED: "not reached"}
MAX_TRACE_EVENTS = 400  # A verdict keeps only this many events from the end of a trace.
MAX_ERROR_CHARACTERS = 300  # A verdict's summary quotes only this much of an exception from the check.
CHECK_FAILED = "the check itself failed; this is a bug in the check, not in your code"
RAISED = "your code raised"
NO_PROGRESS = "your code made no progress"
# A learner's check has a fixed seed, so that only a change in the code changes the result.
DEFAULT_SEED = 1
KILLED_STATUS = -9  # This is the exit status after SIGKILL.
NOT_RUN = "the check could not start a process for your code"
# These errors of the operating system mean that the machine lacks a resource.
RESOURCE_ERRORS = {errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.EAGAIN, *DISK_ERRORS}


def situation(
    title: str, *, formerly: str = "", requirement: Cited = ""
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Mark a method as one test case of a check.

    Args:
        title: The name of the case that learners see.
        formerly: The title under which a simulated case was first released. `replay` still accepts it, and the case's
            random choices are still derived from it, so a saved `replay` call reproduces the same run.
        requirement: The requirement that the case tests. A failure cites it, unless its assertion names another.
    """

    def mark(method: Callable[..., None]) -> Callable[..., None]:
        method.situation = title  # type: ignore[attr-defined]
        method.first_title = formerly or title  # type: ignore[attr-defined]
        method.requirement = requirement  # type: ignore[attr-defined]
        return method

    return mark


def production_case(title: str) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Mark a method as a *production case*: a demand beyond the exercise's requirements, which carries no points.

    A learner's check runs the production cases after a pass, on a new instance of the check. Grading never runs them.
    """

    def mark(method: Callable[..., None]) -> Callable[..., None]:
        method.is_production = True  # type: ignore[attr-defined]
        return situation(title)(method)

    return mark


def situations(stage: type) -> dict[str, str]:
    """Map the title of each graded case in the class `stage` to the name of its method, in the order of definition."""
    return {method.situation: name for name, method in _case_methods(stage) if not hasattr(method, "is_production")}


def all_cases(stage: type) -> dict[str, str]:
    """Return the same as `situations`, but including the production cases."""
    return {method.situation: name for name, method in _case_methods(stage)}


def production_cases(exercise: Exercise) -> tuple[str, ...]:
    """Return the titles of an exercise's production cases."""
    return tuple(
        title for kind in check_classes(exercise) for title in all_cases(kind) if title not in situations(kind)
    )


def case_requirements(exercise: Exercise) -> dict[str, Cited]:
    """Map the title of each graded test case to the requirement that it tests, in the order in which the cases run."""
    cited = {
        title: getattr(getattr(kind, name), "requirement", "")
        for kind in check_classes(exercise)
        for title, name in situations(kind).items()
    }
    return {title: cited[title] for title in exercise._staircase.ordered(cited)}


def check_classes(exercise: Exercise) -> list[type]:
    """Return the classes that define an exercise's test cases. A check that is a plain function has none."""
    checker = getattr(load_check(exercise), "__self__", None)
    return [checker, *getattr(checker, "further", ())] if isinstance(checker, type) else []


def first_titles(stage: type) -> dict[str, str]:
    """Map the current title of each test case to its original title, which differs if the case has been renamed."""
    return {method.situation: method.first_title for _, method in _case_methods(stage)}


def _case_methods(stage: type) -> list[tuple[str, Any]]:
    """Return the name and the function of each method that is marked as a test case, starting with the base classes."""
    members = [member for kind in reversed(stage.__mro__) for member in vars(kind).items()]
    return [(name, method) for name, method in members if hasattr(method, "situation")]


class Decided(Exception):
    """An exception that ends a check early. It carries the outcome, the summary and the other fields of the verdict."""

    def __init__(self, outcome: Outcome, summary: str, **fields: Any) -> None:
        super().__init__(summary)
        self.outcome = outcome
        self.summary = summary
        self.fields = fields


class Run:
    """The context for one execution of an exercise's check.

    It provides random numbers and servers, tracks the progress of the test cases, and ends the check on failure.

    Args:
        exercise: The exercise that is being checked.
        seed: The seed of `random`, from which the check generates its inputs.
        interrupted: An event that is set when the learner interrupts the check.
        lend: Takes a service class such as `RabbitMQ`, and returns a context manager for a running server. The server
            may be reused for later checks, so each check should work in a namespace of its own.
        interactive: Whether a learner is waiting for the check of their own code. The check then saves time: it runs
            test cases concurrently (see the `lanes` module), and trusts the child process's reports (see the
            `screening` module). It runs the same test. A grader must not set it.
        only: The titles of the test cases to run. By default, these are all graded cases.
        once: Whether each simulated case runs exactly once, with `seed` as the seed of that run. On real servers, the
            last case is then recorded even if it passes.
        search: Makes a simulated check continue with new seeds until the search ends.

    Attributes:
        random: The generator from which a check must take all its random values.
    """

    def __init__(
        self,
        exercise: Exercise,
        seed: int,
        interrupted: threading.Event,
        lend: Lend,
        interactive: bool = False,
        only: Sequence[str] | None = None,
        once: bool = False,
        search: Search | None = None,
    ) -> None:
        self.exercise = exercise
        self.seed = seed
        self.lend = lend
        self.interactive = interactive
        self.only = only
        self.once = once
        self.search = search
        self.random = random.Random(f"{exercise.id}:{seed}")
        # This maps each test case's title to its progress: "not reached", "playing" (running now) or "passed".
        self.situations: dict[str, str] = {}
        # A check without case methods sets this to the requirement that a timeout or an exit would break now.
        self.requirement: Cited = ""
        self.remark = ""  # A pass ends with these sentences, about a design that meets the statement but is unwise.
        self.scene = Scene()
        self.detail = Detail.LINES  # This much is recorded if the check uses real servers.
        self._passed_runs: set[tuple[str, int]] = set()  # Each is a test case's title and a seed.
        self._has_reached_goals: dict[str, bool] = {}
        self._interrupted = interrupted

    def record_goals(self, title: str, are_reached: bool) -> None:
        """Record whether one run of a test case has reached the situation that the case aims at."""
        self._has_reached_goals[title] = self._has_reached_goals.get(title, False) or are_reached

    def results(self, outcome: Outcome) -> tuple[tuple[str, str], ...]:
        """Return the title and the result of each test case, once the check has ended with `outcome`."""
        results = {title: ENDED[outcome] if state == PLAYING else state for title, state in self.situations.items()}
        missed = [title for title, is_reached in self._has_reached_goals.items() if not is_reached]
        results |= {title: NOT_APPLICABLE for title in missed if results.get(title) == PASSED}
        return tuple(results.items())

    def cases(self, stage: type) -> dict[str, str]:
        """Map the title of each case of the class `stage` that this run includes to the name of its method."""
        if self.only is None:
            return situations(stage)
        return {title: name for title, name in all_cases(stage).items() if title in self.only}

    def _list_cases(self, titles: Iterable[str]) -> None:
        self.situations = dict.fromkeys(titles, "not reached")
        if not self.situations:
            raise LookupError(f"the check of {self.exercise.id} has no test cases, so no answer could fail it")

    def each(self, titles: Iterable[str]) -> Iterator[str]:
        """Yield the title of each test case in turn, and record which cases have passed, for display to the learner."""
        self._list_cases(titles)
        for title in self.situations:
            self.situations[title] = PLAYING
            self.scene.begin(title)
            yield title
            self._record_pass(title, self.seed)

    def _record_pass(self, title: str, seed: int) -> None:
        self.situations[title] = PASSED
        self._passed_runs.add((title, seed))

    def reject(
        self,
        misconception: str,
        summary: str,
        *,
        expected: object = "",
        got: object = "",
        evidence: Sequence[str] = (),
        trace: Trace | None = None,
        again: str = "",
        requirement: Cited | None = "",
        nodes: Sequence[str] = (),
        events: Sequence[int] = (),
        log_index: int | None = None,
        deadline_s: float | None = None,
    ) -> NoReturn:
        """End the check with the outcome *fail*.

        Args:
            misconception: An ID that the exercise lists, or "" if none applies.
            summary: What happened, in the learner's terms.
            expected, got: The two sides of the comparison.
            evidence: The events that prove the failure, one per line.
            trace: The simulated run to draw in the verdict.
            again: A line of Python that reproduces that run.
            requirement: The requirement that the assertion tests. By default, it is that of the test case.
            nodes, events, log_index, deadline_s: See `Verdict`.

        Raises:
            LookupError: The exercise does not list the misconception or the requirement, which is a bug in the check.
        """
        if misconception and misconception not in self.exercise.misconceptions:
            listed = ", ".join(self.exercise.misconceptions) or "none"
            raise LookupError(
                f"exercise {self.exercise.id} lists no misconception {misconception!r}; it lists {listed}"
            )
        self.exercise.cite(requirement or "")
        self.scene.end()
        raise Decided(
            Outcome.FAIL,
            summary,
            misconception=misconception,
            expected=str(expected),
            got=str(got),
            evidence=tuple(evidence),
            trace=None if trace is None else trace.as_json(MAX_TRACE_EVENTS),
            again=again,
            requirement=requirement,
            nodes=tuple(nodes),
            events=tuple(events),
            log_index=log_index,
            deadline_s=deadline_s,
        )

    def unknown(self, summary: str) -> NoReturn:
        """End the check with the outcome *unknown*. Use this when the machine or a server is at fault."""
        raise Decided(Outcome.UNKNOWN, summary)

    def wait_until(self, condition: Callable[[], T], what: str, timeout_s: float = 30.0, every_s: float = 0.02) -> T:
        """Poll `condition` and return its first truthy result. Raise TimeoutError, naming `what`, after `timeout_s`."""
        began = time.monotonic()
        while not (value := condition()):
            waited_s = time.monotonic() - began
            self._raise_if_interrupted()
            if waited_s >= timeout_s:
                raise TimeoutError(f"waited {timeout_s:g} s for {what}")
            time.sleep(_poll_interval_s(every_s, waited_s))
        return value

    def polls(self, every_s: float) -> Iterator[None]:
        """Yield once per iteration of a polling loop, and sleep in between.

        The first yield is immediate. The loop raises `Interrupted` when the learner stops the check.
        """
        began = time.monotonic()
        while True:
            yield
            self._raise_if_interrupted()
            time.sleep(_poll_interval_s(every_s, time.monotonic() - began))

    def _raise_if_interrupted(self) -> None:
        if self._interrupted.is_set():
            raise Interrupted


def _poll_interval_s(shortest_s: float, waited_s: float) -> float:
    """Return the pause before the next poll. It grows during a long wait, because polling can keep a server busy."""
    return max(shortest_s, min(waited_s / 20, 0.05))


def run_check(
    exercise: Exercise,
    answer: Answer,
    *,
    seed: int,
    lend: Lend = lambda kind: kind().start(external=False),  # By default, each check starts its own servers.
    watch: Callable[[Mapping[str, str]], None] = lambda situations: None,
    interactive: bool = False,
    only: Sequence[str] | None = None,
    once: bool = False,
    search: Search | None = None,
    has_lines: bool = True,
) -> Verdict:
    """Check a learner's answer and return the verdict.

    An error during the check is also returned as a verdict. No process is left running.

    Args:
        exercise, seed, lend, interactive, only, once, search: See `Run`.
        answer: The learner's code.
        watch: Is called periodically with a mapping from each test case's title to its progress, such as "passed".
        has_lines: Whether the record of a run on real servers includes the learner's lines and their variables.

    Raises:
        KeyboardInterrupt: The learner interrupted the check. Everything that it started has been stopped.
    """
    run = Run(exercise, seed, answer.interrupted, lend, interactive, only, once, search)
    run.detail = Detail.LINES if has_lines else Detail.OUTPUT
    if answer.in_process:
        with contextlib.closing(answer):
            return _verdict(exercise, answer, run, _decide(exercise, answer, run))
    decided: list[Decided] = []
    # The check runs in its own thread, so that this thread can show its progress and receive KeyboardInterrupt.
    worker = threading.Thread(target=lambda: decided.append(_decide(exercise, answer, run)), name="check", daemon=True)
    try:
        worker.start()
    except RuntimeError as error:  # The limit on threads has been reached.
        return _verdict(exercise, answer, run, _lacks_resource(error))
    try:
        while worker.is_alive():
            worker.join(POLL_INTERVAL_S)
            watch(run.situations)
    except KeyboardInterrupt:
        answer.interrupted.set()
        worker.join(10)
        raise
    finally:
        answer.close()
    return _verdict(exercise, answer, run, decided[0])


def _decide(exercise: Exercise, answer: Answer, run: Run) -> Decided:
    """Run the check, and translate its result or its exception into an outcome."""
    try:
        with cancellation.when(answer.interrupted.is_set):  # The check may have to install a server first.
            summary = _call_check(exercise, answer, run)
        summary = summary or "all test cases passed"
        return Decided(Outcome.PASS, f"{summary}. {run.remark}" if run.remark else summary)
    except Decided as decision:
        return decision
    except (Interrupted, cancellation.Canceled):
        return Decided(Outcome.UNKNOWN, "you stopped the check")
    except ChildEnded as ended:
        run.scene.proof = ended.child
        return _ended(ended)
    except Stuck as stuck:
        return _stuck(stuck)
    except TimeoutError as late:
        what = str(late) or "the check timed out"
        return Decided(Outcome.UNKNOWN, f"{what}; the machine may be too busy, so run the check again")
    except LabError as error:
        return Decided(Outcome.UNKNOWN, str(error))
    except Exception as bug:
        if isinstance(bug, OSError) and bug.errno in RESOURCE_ERRORS:
            return _lacks_resource(bug)
        # An assertion that fails before any of the learner's code has started is about the check's own setup.
        if isinstance(bug, FailedAssertion) and answer.children:
            return Decided(Outcome.FAIL, str(bug))
        # First look for a crashed child process. If the learner's server has crashed, the exception probably comes from
        # the client library that was calling it, and is not a bug in the check. A process of an earlier test case, or
        # of another lane, explains nothing.
        for child in answer.children if run.scene.children is None else run.scene.children:
            if child not in run.scene.ended_earlier and not child.running and child.broke_down:
                run.scene.proof = child
                return _ended(ChildEnded(child, "a response from it"))
        lines = traceback.format_exception(type(bug), bug, bug.__traceback__)
        return check_failed(f"{type(bug).__name__}: {bug}", evidence="".join(lines).splitlines()[-12:])


def check_failed(error: str, evidence: Sequence[str] = ()) -> Decided:
    """Return the unknown result for an exception of the check or of its driver."""
    summary = f"{CHECK_FAILED}: {textwrap.shorten(error, MAX_ERROR_CHARACTERS)}"
    return Decided(Outcome.UNKNOWN, summary, evidence=tuple(evidence), cause=Cause.CHECK_RAISED)


def _stuck(stuck: Stuck) -> Decided:
    """Return the result for code that was blocked or in an endless loop, with the line that it was executing."""
    sentences = [f"the check {stuck}, but {NO_PROGRESS}"]
    if stuck.frames:
        frame = stuck.frames[-1]
        state = "still running" if stuck.is_endless else "waiting"
        sentences.append(f"It was {state} in {frame.function}, at line {frame.line}: `{frame.source}`")
    if stuck.is_endless:
        sentences.append("Look for an endless loop")
    return Decided(Outcome.FAIL, ". ".join(sentences), evidence=Failure("", "", stuck.frames).lines[:-1])


def _lacks_resource(error: Exception) -> Decided:
    return Decided(Outcome.UNKNOWN, f"this machine could not run the check ({error}); `doctor()` tests its limits")


def _call_check(exercise: Exercise, answer: Answer, run: Run) -> str | None:
    if answer.in_process and exercise.needs_servers:
        run.unknown("not checked: this exercise needs real servers, so run its check on your computer")
    if exercise.needs_servers:
        _require_tested_clients(exercise)
    if exercise._is_recorded:
        answer.detail = run.detail
    check = load_check(exercise)
    try:
        answer.prepare(answer, run)
        return check(answer, run)
    except Gone as gone:
        raise gone.reason from None


def _require_tested_clients(exercise: Exercise) -> None:
    """Raise `SetupError` if the user's own environment has an old client, with which a right answer could fail."""
    from labsupport.environment import packages

    if not packages.is_in_venv():
        from labsupport import services
        from labsupport.services import thrift

        lesson = exercise.id.partition(".")[0]
        pins = [thrift.PIN, *(kind.pin for kind in services.kinds())]
        packages.require_tested_versions(*(pin.extra for pin in pins if pin.extra and lesson in pin.lessons))


def load_check(exercise: Exercise) -> Callable[..., Any]:
    """Import and return an exercise's check function. If the import needs a missing client library, install it."""
    try:
        return exercise.check
    except ModuleNotFoundError as error:
        from labsupport.environment import packages  # Most checks never need the installer.

        extra = packages.EXTRA_OF_MODULE.get((error.name or "").partition(".")[0])
        if extra is None:
            raise
        packages.add(extra)
        return exercise.check


def _ended(ended: ChildEnded) -> Decided:
    """Return the result that explains how a child process ended while the check was still waiting for it."""
    child = ended.child
    failure = ended.child.failure
    if failure and failure.is_drivers:
        return check_failed(failure.message)
    if failure and failure.kind == CannotCopy.__name__:
        return Decided(Outcome.UNKNOWN, failure.message)
    if failure and failure.kind == FailedAssertion.__name__:
        return Decided(Outcome.FAIL, failure.message)
    if failure:
        lines = failure.lines
        is_brief = len(lines[-1]) <= MAX_ERROR_CHARACTERS and "\n" not in lines[-1]
        summary = f"{RAISED} {lines[-1] if is_brief else failure.kind}"
        return Decided(
            Outcome.FAIL, summary, expected=NO_EXCEPTION, got=lines[-1], evidence=lines, requirement=ended._requirement
        )
    status = child.exit_status or 0
    if status == 0:
        return Decided(Outcome.FAIL, f"your code returned while the check was still waiting for {ended.waiting_for}")
    how = f"on signal {-status}" if status < 0 else f"with status {status}"
    return Decided(
        Outcome.FAIL,
        f"the process running your code exited {how} while the check was waiting for {ended.waiting_for}",
        cause=Cause.KILLED if status == KILLED_STATUS else None,
    )


def _failed_start(answer: Answer, decided: Decided) -> Decided | None:
    """Return an unknown result if a child process failed before it loaded the answer, and otherwise None.

    The check has then observed something other than the learner's code, so neither a pass nor a failure stands. An
    answer that keeps one of its later processes from starting therefore cannot pass by doing so.
    """
    if decided.outcome is Outcome.UNKNOWN and answer.interrupted.is_set():
        return None
    for child in answer.children:
        if cause := child.start_failure:
            evidence = child.failure.lines if child.failure else ()
            summary = f"{NOT_RUN}: {cause[:MAX_ERROR_CHARACTERS]}"
            return Decided(Outcome.UNKNOWN, summary, evidence=evidence)
    if decided.outcome is Outcome.FAIL and answer.children and not any(child.has_started for child in answer.children):
        return Decided(Outcome.UNKNOWN, f"{NOT_RUN}: it did not start in time")
    return None


def _missing_part(error: Failure) -> str:
    """Return the summary for an answer that raised NotImplementedError."""
    place = ""
    if error.frames:
        frame = error.frames[-1]
        if frame.file.endswith("_pb2_grpc.py"):  # The generated base class raises the error for each missing method.
            return f"your class does not define the method `{frame.function}` yet"
        place = f" (line {frame.line}, in {frame.function})"
    return f"this part is not implemented yet{place}: {error.message or 'NotImplementedError'}"


def _recorded(answer: Answer, run: Run, fields: Mapping[str, Any], has_passed: bool) -> dict[str, Any]:
    """Return the fields with which a verdict shows the last test case on real servers."""
    from labsupport.observe.record import assembly, text  # A simulated check never needs the wiretap's decoders.

    children = answer.children if run.scene.children is None else run.scene.children
    findings = (*fields.get("evidence", ()), *run.scene.describe_inputs())
    has_lines = answer.detail is Detail.LINES
    try:
        is_diagnosed = bool(fields.get("misconception"))
        record = assembly.assemble(run.scene, children, findings, fields.get("got", ""), has_lines, is_diagnosed)
        if record and has_lines:
            output = output_of(answer.children, has_passed, failed=None if has_passed else run.scene)
            record = dataclasses.replace(record, output=output)
        return {"record": record, "evidence": text.as_lines(record)} if record else {}
    except Exception as bug:  # The record is only for display, so a bug here must not cost the verdict.
        return {"evidence": (f"[the run cannot be shown, because the course raised {type(bug).__name__}]", *findings)}


def _broken_requirement(run: Run, fields: Mapping[str, Any]) -> str:
    """Return the line that cites the requirement which a failure breaks.

    A diagnosis is more specific than the assertion, and the assertion more specific than its test case. An exception
    breaks the requirement of the case in which it was raised.
    """
    exercise = run.exercise
    named = fields.get("requirement", "")
    if named and exercise.cite(named) == named:  # The check has worded the requirement itself.
        return named
    # A production case demands more than the statement, so its failure breaks no numbered requirement.
    if not run.situations.keys().isdisjoint(production_cases(exercise)):
        return ""
    title = next((title for title, state in run.situations.items() if state == PLAYING), "")
    stage = exercise._staircase.number_of(title) if title else exercise._staircase.first_open(run.situations.items())
    if diagnosed := exercise.requirement_broken_by(fields.get("misconception", ""), stage):
        return diagnosed
    # A failure outside a case, such as in `begin`, prevents the first case from running.
    of_cases = case_requirements(exercise)
    with contextlib.suppress(LookupError):  # A wrong number in a case's decorator must not cost the verdict.
        return exercise.cite(named or of_cases.get(title, next(iter(of_cases.values()), run.requirement)), stage)
    return ""


def _verdict(exercise: Exercise, answer: Answer, run: Run, decided: Decided) -> Verdict:
    if failed_start := _failed_start(answer, decided):
        decided = failed_start
    elif (missing := answer.not_started) and decided.outcome is not Outcome.PASS:
        if PASSED in run.situations.values():
            decided = Decided(Outcome.FAIL, _missing_part(missing), cause=Cause.UNFINISHED)
        else:
            decided = Decided(Outcome.NOT_STARTED, _missing_part(missing))
    is_unfinished = decided.fields.get("cause") is Cause.UNFINISHED
    has_failed = decided.outcome is Outcome.FAIL and not is_unfinished
    if has_failed:
        decided.fields["requirement"] = _broken_requirement(run, decided.fields)
        decided.fields["requirement_stage"] = exercise._stage_stating(decided.fields["requirement"])
    has_passed = decided.outcome is Outcome.PASS
    if answer.detail and (has_failed or (run.once and has_passed)):
        decided.fields |= _recorded(answer, run, decided.fields, has_passed)
    call = f"{exercise.call[:-1]}, seed={run.seed})"
    results = run.results(Outcome.NOT_STARTED if is_unfinished else decided.outcome)
    if run.only is None and run.search is None:
        decided.fields["stages"] = exercise._staircase.results(results, decided.outcome)
    # The explanation of a failure or an unknown result needs the unchanged output, with the libraries' tracebacks.
    shows_logs = answer.detail is Detail.LINES and not has_failed and decided.outcome is not Outcome.UNKNOWN
    return Verdict(
        exercise=exercise.id,
        outcome=decided.outcome,
        summary=decided.summary,
        seed=run.seed,
        replay=call,
        printed=output_of(answer.children, has_passed) if shows_logs else answer.printed,
        situations=results,
        runs_passed=len(run._passed_runs),
        **decided.fields,
    )
