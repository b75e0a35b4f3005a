"""The check of every question: run its tests beside the answer, in a child process with empty servers.

Hidden tests run in a second process, after the visible ones have passed. Learners read the verdict, so it has nothing
that this process printed, and no message of an exception. Only the instructor gets those, through `GradedAnswer`.
"""

from __future__ import annotations

import builtins
import contextlib
import functools
import importlib
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from labsupport.checks.answer import Answer, Child, ChildEnded
from labsupport.checks.assertions import FailedAssertion
from labsupport.checks.run import Decided, Run
from labsupport.node.verdict import Cause, Outcome, Verdict
from labsupport.observe.child.failures import Stuck
from labsupport.observe.child.process import result_by_cpu_time
from labsupport.questions import beside, driver, reading
from labsupport.questions.hidden import GradedAnswer
from labsupport.questions.question import BY_HAND, CELLS, Question, Script, is_written

TIME_LIMIT_S = 10.0
TIME_LIMIT_WITH_SERVERS_S = 30.0
HARMLESS_DELAY_S = 1.0  # If a busy machine delays a test on servers for longer, that can explain its failure.


def preload() -> None:
    """Import pytest once for all answers."""
    importlib.import_module("_pytest.assertion.rewrite")


def check(answer: Answer, run: Run) -> str:
    question = run.exercise
    assert isinstance(question, Question)
    if is_written(question):
        run.unknown(BY_HAND)
    cells = json.loads(answer.data) if answer.kind == CELLS else [answer.data.decode()]
    visible, graded = (question.script, question.script) if run.interactive else _scripts(question, run)
    _test(answer.bare(), run, cells, visible, question.files)
    if graded.tests != visible.tests:
        hidden = beside.with_keys(question.hidden_files, reading.solved_notebook(question.folder).parent)
        if len(hidden) < len(question.hidden_files):
            run.unknown("a file of the hidden tests is missing from solutions/; restore it, or run `release` again")
        _test_in_secret(answer, run, cells, graded, {**question.files, **beside.encoded(hidden)})
    if run.interactive and question.has_hidden:
        return "the tests in this cell pass. Hidden tests will also run when your notebook is graded"
    return "all tests pass"


def _scripts(question: Question, run: Run) -> tuple[Script, Script]:
    """Return a question's visible and its graded script, as the instructor's notebook has them now."""
    path = reading.solved_notebook(question.folder)
    if not path.is_file():
        if question.has_hidden:
            run.unknown(f"the hidden tests are in {path}, which is missing; pass your own folder with --extra")
        return question.script, question.script
    solved = _read(path.read_text("utf-8"), question.folder)
    return next(one.script for one in solved.public.questions if one.id == question.id), solved.graded[question.id]


@functools.lru_cache(maxsize=64)
def _read(text: str, folder: Path) -> reading.Solved:
    return reading.read(text, folder)


def _test(answer: Answer, run: Run, cells: Sequence[str], script: Script, files: Mapping[str, str]) -> None:
    limit_s = TIME_LIMIT_WITH_SERVERS_S if script.servers else TIME_LIMIT_S
    with contextlib.ExitStack() as stack:
        urls = {system: stack.enter_context(_empty_server(system, run)) for system in script.servers}
        answer.has_clock = bool(urls)  # The process's stalls are then monitored.
        child = answer.start(
            driver.run_tests,
            cells=cells,
            takes=run.exercise.takes,
            tests=script.tests,
            steps=script.steps,
            urls=urls,
            files=files,
        )
        stack.enter_context(child)
        try:
            if result_by_cpu_time(child, limit_s, "the tests to finish") == driver.FINISHED:
                return
        except Stuck:
            advice = "look for an endless loop" if child.is_endless else "look for a call that waits forever"
            run.reject("", f"your code was still running after {limit_s:g} seconds; {advice}", evidence=child.where())
        except ChildEnded:
            failure = child.failure
            if urls and child.longest_stall_s() > HARMLESS_DELAY_S:
                run.unknown("the tests failed while the machine was busy, so run them again")
            if failure and failure.kind == FailedAssertion.__name__:
                run.reject("", failure.message, evidence=failure.lines[:-1] if len(failure.frames) > 1 else ())
            if failure and failure.frames and not failure.frames[-1].file.startswith("<"):
                run.reject("", f"the tests raised {failure.lines[-1]}", evidence=failure.lines)
            if failure.kind != "SystemExit" if failure else (child.exit_status or 0) < 0:
                raise
        run.reject("", "your code exited before the tests had finished; remove the call that ends the process")


def _test_in_secret(answer: Answer, run: Run, cells: Sequence[str], script: Script, files: Mapping[str, str]) -> None:
    secret = answer.bare()
    secret.children = []  # A verdict shows the output and the exceptions of the answer's own children.
    try:
        _test(secret, run, cells, script, files)
    except (Decided, ChildEnded) as ending:
        if isinstance(ending, Decided) and ending.outcome is Outcome.UNKNOWN:
            raise
        [child] = secret.children
        if not child.has_started:
            run.unknown("the process for the hidden tests did not start; the machine may be too busy")
        answer.children[-1].is_endless = child.is_endless
        if isinstance(answer, GradedAnswer):
            answer.hidden_failure = _in_full(run.exercise.id, ending, child)
        summary = f"the visible tests pass, but a hidden test {_how_it_failed(child)}"
        raise Decided(Outcome.FAIL, summary, cause=Cause.HIDDEN_TEST) from None


def _in_full(question: str, ending: Decided | ChildEnded, child: Child) -> Verdict:
    """Return the verdict on a hidden test, with the line numbers of the instructor's cell, which has no magic."""
    if isinstance(ending, Decided):
        summary = ending.summary
        evidence = ending.fields.get("evidence", ())
    elif child.failure:
        summary = f"the answer raised {child.failure.lines[-1]}"
        evidence = child.failure.lines
    else:
        summary = "the answer's process was killed"
        evidence = ()
    number = re.compile(rf"(?<={driver.TESTS_FILE}, line )\d+")
    lines = tuple(number.sub(lambda found: str(int(found[0]) - 1), line) for line in evidence)
    return Verdict(question, Outcome.FAIL, summary, evidence=lines, printed=child.printed)


def _how_it_failed(child: Child) -> str:
    if not child.failure:
        return "did not finish"
    kind = child.failure.kind
    lines = [frame.line - 1 for frame in child.failure.frames if frame.file.endswith(driver.TESTS_FILE)]
    place = f" (line {lines[0]} of the instructor's cell)" if lines else ""
    return f"raised {kind}{place}" if hasattr(builtins, kind) else f"failed{place}"


@contextlib.contextmanager
def _empty_server(system: str, run: Run) -> Iterator[str]:
    """Yield the URL of a server that has no data. RabbitMQ is reused, with a new virtual host."""
    from labsupport import services

    with run.lend(getattr(services, system)) as server:
        if hasattr(server, "namespace"):
            with server.namespace() as url:
                yield url
        else:
            yield server.account() if hasattr(server, "account") else server.url
