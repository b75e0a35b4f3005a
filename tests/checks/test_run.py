"""Test that a check survives any behavior of an answer, explains its verdict, and leaves no process behind."""

from __future__ import annotations

import os
import threading

import psutil
import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import run_check, situation
from labsupport.checks.stage import Stage
from labsupport.errors import LearnerError, ServiceError
from labsupport.node.verdict import Cause, Outcome
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known, own
from tests.support.waiting import until


def call_it(given, tell, **args):
    """Call the learner's function and return its result. This is the driver in the child process."""
    tell("calling")
    return given.work(**args)


async def call_it_async(given, tell):
    return await given.work()


def exercise(check, **more) -> Exercise:
    return own(check, takes=("work",), **{"misconceptions": {"too_small": "It is too small."}} | more)


def result_of(answer, run):
    with answer.start(call_it) as child:
        return f"returned {child.result(20)}"


def verdict_on(work, check=result_of, seed=1):
    return run_check(exercise(check), Answer.of(("work",), (work,)), seed=seed)


def from_source(tmp_path, source, check=result_of):
    path = tmp_path / "work.py"
    path.write_text(source)
    return run_check(exercise(check), Answer.from_file(("work",), path), seed=1)


def test_a_function_defined_here_runs_in_another_process():
    here = os.getpid()

    def work():
        return os.getpid() != here

    assert verdict_on(work).summary == "returned True"


def test_an_unwritten_answer_is_not_started_and_the_verdict_gives_its_line(tmp_path):
    verdict = from_source(tmp_path, "def work():\n    raise NotImplementedError('count them')\n")
    assert verdict.outcome is Outcome.NOT_STARTED
    assert "(line 2, in work): count them" in verdict.summary


def test_not_started_takes_precedence_over_a_rejection(tmp_path):
    def check(answer, run):
        with answer.start(call_it) as child:
            child.wait(20)
            run.reject("too_small", "nothing came")

    assert from_source(tmp_path, "def work(): raise NotImplementedError", check).outcome is Outcome.NOT_STARTED


def test_an_exception_is_shown_with_the_learners_frames_only(tmp_path):
    source = "import json\ndef helper(text):\n    return json.loads(text)\ndef work():\n    return helper('{')\n"
    verdict = from_source(tmp_path, source)
    assert verdict.outcome is Outcome.FAIL
    assert "JSONDecodeError" in verdict.summary
    assert [line.split(":")[0] for line in verdict.evidence[-3:-1]] == [
        "work.py, line 5, in work",
        "work.py, line 3, in helper",
    ]


def test_a_syntax_error_fails_and_is_named_in_the_summary(tmp_path):
    verdict = from_source(tmp_path, "def work(:\n")
    assert verdict.outcome is Outcome.FAIL and "SyntaxError" in verdict.summary


def test_a_missing_definition_is_named_in_the_verdict(tmp_path):
    assert "does not define work" in from_source(tmp_path, "x = 1\n").got


@pytest.mark.parametrize(
    ("source", "said"),
    [
        ("import os\ndef work(): os._exit(3)", "with status 3"),
        ("import os, signal\ndef work(): os.kill(os.getpid(), signal.SIGKILL)", "on signal 9"),
        ("import sys\ndef work(): sys.exit(0)", "SystemExit"),
    ],
)
def test_an_answer_that_exits_its_process_fails_with_the_exit_reason(tmp_path, source, said):
    verdict = from_source(tmp_path, source)
    assert verdict.outcome is Outcome.FAIL and said in verdict.summary
    assert (verdict.cause is Cause.KILLED) == ("SIGKILL" in source)


def test_a_hanging_answer_times_out_and_its_process_is_killed(tmp_path):
    pids = []

    def check(answer, run):
        child = answer.start(call_it)
        pids.append(child.pid)
        child.expect("calling")
        child.result(0.2, "the answer to return")

    verdict = once_known(lambda: from_source(tmp_path, "import time\ndef work(): time.sleep(3600)", check))
    assert (
        verdict.outcome is Outcome.FAIL
        and "s for the answer to return, but your code made no progress" in verdict.summary
    )
    assert "It was waiting in work, at line 2" in verdict.summary and "loop" not in verdict.summary
    assert not any(map(psutil.pid_exists, pids))


def test_an_answer_that_gets_no_cpu_time_is_unknown(tmp_path):
    def check(answer, run):
        child = answer.start(call_it)
        child.expect("calling")
        child.pause()
        child.result(0.2, "the answer to return")

    verdict = from_source(tmp_path, "import time\ndef work(): time.sleep(3600)", check)
    assert verdict.outcome is Outcome.UNKNOWN and "the machine may be too busy" in verdict.summary


def test_an_answer_with_an_infinite_loop_fails(tmp_path):
    def check(answer, run):
        answer.start(call_it).result(5.0, "the answer to return")

    verdict = once_known(lambda: from_source(tmp_path, "def work():\n    while True: pass\n", check))
    assert (
        verdict.outcome is Outcome.FAIL
        and "s for the answer to return, but your code made no progress" in verdict.summary
    )
    assert "at line 2: `while True: pass`. Look for an endless loop" in verdict.summary


def test_a_flood_of_output_neither_blocks_the_answer_nor_fills_the_verdict(tmp_path):
    verdict = from_source(tmp_path, "def work():\n    for _ in range(20000): print('x' * 1000)\n    return 1\n")
    assert verdict.summary == "returned 1"
    assert 1000 < len(verdict.printed) < 20_000


def test_printed_output_has_no_color_codes(monkeypatch, tmp_path):
    monkeypatch.setenv("FORCE_COLOR", "1")  # Every Jupyter kernel sets this.
    source = (
        "import threading\ndef work():\n    one = threading.Thread(target=int, args='x')\n    one.start(), one.join()\n"
    )
    assert "ValueError: invalid literal" in from_source(tmp_path, source).printed
    # Only Python 3.13 and later color their tracebacks, so older versions test the setting that turns this off.
    source = "import os\ndef work():\n    return os.environ.get('PYTHON_COLORS')\n"
    assert from_source(tmp_path, source).summary == "returned 0"


def test_a_flood_of_short_events_does_not_fill_the_memory_of_the_check(tmp_path):
    def check(answer, run):
        with answer.start(call_it) as child:
            assert child.wait(60)
            return f"{len(child.told) < 100_000}"

    source = """
import os, sys
def work():
    while True:
        os.write(int(sys.argv[1]), b'{"event":""}\\n' * 5000)
"""
    assert from_source(tmp_path, source, check).summary == "True"


def test_grandchild_processes_are_killed_when_the_check_ends(tmp_path):
    source = (
        "import subprocess, sys\n"
        "def work():\n"
        "    return subprocess.Popen([sys.executable, '-c', 'import time; time.sleep(3600)']).pid\n"
    )
    verdict = from_source(tmp_path, source)
    pid = int(verdict.summary.split()[-1])
    until(lambda: not psutil.pid_exists(pid) or psutil.Process(pid).status() == "zombie", "the grandchild's end")


def idle(given, tell):
    threading.Event().wait()


def test_auxiliary_processes_are_killed_when_the_check_ends(tmp_path):
    beside = []

    def check(answer, run):
        beside.append(answer.bare().start(idle))

    assert from_source(tmp_path, "def work():\n    pass\n", check).outcome is Outcome.PASS
    assert not beside[0].running


def test_a_rejection_includes_its_misconception_evidence_and_replay_command():
    def check(answer, run):
        run.reject("too_small", "3 is less than 4", expected=4, got=3, evidence=["sent 3"])

    verdict = verdict_on(print, check, seed=7)
    assert (verdict.outcome, verdict.misconception, verdict.expected, verdict.got) == (
        Outcome.FAIL,
        "too_small",
        "4",
        "3",
    )
    assert verdict.evidence == ("sent 3",)
    assert verdict.replay == 'check("99.1", work, seed=7)'


def test_an_unlisted_misconception_is_reported_as_a_bug_in_the_check():
    verdict = verdict_on(print, lambda answer, run: run.reject("no_such", "x"))
    assert verdict.outcome is Outcome.UNKNOWN and "bug in the check" in verdict.summary


def test_a_service_error_gives_an_unknown_verdict_with_its_advice():
    def check(answer, run):
        raise ServiceError("the broker died", cause="out of memory", do="try again")

    verdict = verdict_on(print, check)
    assert verdict.outcome is Outcome.UNKNOWN and "What to do: try again" in verdict.summary


def test_random_cases_depend_only_on_the_seed():
    def drawn(seed):
        return verdict_on(print, lambda answer, run: str([run.random.random() for _ in range(3)]), seed).summary

    assert drawn(1) == drawn(1) != drawn(2)


def test_a_driver_may_be_asynchronous():
    def check(answer, run):
        with answer.start(call_it_async) as child:
            return child.result(20)

    async def work():
        return "done"

    assert verdict_on(work, check).summary == "done"


def test_events_are_found_by_name_and_others_keep_their_order(tmp_path):
    def check(answer, run):
        with answer.start(tell_three) as child:
            child.wait(20)
            names = [child.expect("two")["event"], *(event["event"] for event in child.told)]
            return " ".join(names)

    assert from_source(tmp_path, "def work(): pass", check).summary == "two one three"


def tell_three(given, tell):
    for name in ("one", "two", "three"):
        tell(name)


def test_an_answer_that_cannot_be_pickled_is_rejected_with_advice():
    thread = threading.Thread()

    def work():
        return thread

    with pytest.raises(LearnerError, match="inside the function"):
        Answer.of(("work",), (work,))


def test_garbage_written_to_file_descriptors_is_not_parsed_as_events(tmp_path):
    source = (
        "import os\n"
        "def work():\n"
        "    for fd in range(3, 20):\n"
        "        try: os.write(fd, b'not json\\n')\n"
        "        except OSError: pass\n"
        "    return 5\n"
    )
    assert from_source(tmp_path, source).summary == "returned 5"


def test_a_connection_error_in_the_check_fails_the_answer_only_if_its_process_crashed(tmp_path):
    def check(answer, run):
        with answer.start(call_it) as child:
            child.wait(20)
            raise ConnectionError("the server is gone")

    died = from_source(tmp_path, "import os\ndef work(): os._exit(3)", check)
    assert died.outcome is Outcome.FAIL and "with status 3" in died.summary
    lived = from_source(tmp_path, "def work(): return 1", check)
    assert lived.outcome is Outcome.UNKNOWN


class CrashThenBug(Stage):
    """A stage whose first case tolerates the crash of a process, and whose second case has a bug."""

    needs_servers = False

    @situation("the first")
    def tolerates_a_crash(self):
        self.launch("first", call_it).wait(20)

    @situation("the second")
    def has_a_bug(self):
        raise ConnectionError("the server is gone")


class CrashInEachCase(CrashThenBug):
    def has_a_bug(self):
        self.launch("second", call_it).wait(20)
        raise ConnectionError("the server is gone")


def test_an_error_of_the_check_is_blamed_only_on_a_process_that_crashed_in_the_same_case(tmp_path):
    source = "import os\ndef work(): os._exit(3)"
    assert from_source(tmp_path, source, CrashThenBug.check).summary.startswith("the check itself failed")
    assert "with status 3" in from_source(tmp_path, source, CrashInEachCase.check).summary


class Three(Stage):
    """A stage with three cases, of which the second fails."""

    @situation("the first")
    def zeroth(self):
        print("first")

    @situation("the second")
    def another(self):
        self.run.reject("too_small", "too small")

    @situation("the third")
    def a_last_one(self):
        print("third")


def test_a_verdict_lists_the_passed_failed_and_unreached_cases(capsys):
    verdict = verdict_on(print, Three.check)
    assert capsys.readouterr().out == "first\n"
    assert verdict.situations == (("the first", "passed"), ("the second", "failed"), ("the third", "not reached"))
    assert "✗ the second: failed" in VerdictCard(verdict).text()
