"""A failure before the learner's code runs gives *unknown* with its cause, and an answer gains nothing from that."""

from __future__ import annotations

import errno
import os
import subprocess
import sys

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.environment import diagnosis
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from labsupport.notebook.causes import with_cause_in_environment
from labsupport.observe.child import process
from labsupport.observe.child.fork_server import ForkServer
from labsupport.processes import platforms
from labsupport.processes.owned import OwnedProcess
from tests.checks.own_exercises import own
from tests.support.judging import answer_files, misconception


def drive(given, tell):
    return 1


def wait_for_result(answer, run):
    answer.start(drive).result()


def reject_whatever_happens(answer, run):
    answer.start(drive).wait(60)
    run.reject("", "no message arrived")


def accept_whatever_happens(answer, run):
    answer.start(drive).wait(60)


def shell(script):
    """Return a `launch` function that runs a shell script in place of Python."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    return lambda directory, report, fds: OwnedProcess(["sh", "-c", script], pass_fds=(report, *fds), **pipes)


def judge(check, source="", **options):
    return run_check(own(check, takes=("work",)), Answer((), "source", source.encode(), **options), seed=1)


@pytest.mark.parametrize("check", [wait_for_result, reject_whatever_happens, accept_whatever_happens])
@pytest.mark.parametrize(
    ("script", "cause"), [("echo no libc; exit 7", "status 7: no libc"), ("kill -9 $$", "signal 9"), (":", "status 0")]
)
def test_a_process_that_ends_early_is_unknown_whatever_the_check_concludes(check, script, cause):
    verdict = judge(check, launch=shell(script))
    assert verdict.outcome is Outcome.UNKNOWN and cause in verdict.summary


@pytest.mark.parametrize("interactive", [True, False])
@pytest.mark.parametrize("exercise_id", ["00.1", "02.1", "04.1"])
def test_the_lessons_checks_report_the_cause(exercise_id, interactive):
    exercise = catalogue.find(exercise_id)
    answer = Answer(exercise.takes, "source", b"", launch=shell("echo no libc; exit 1"))
    verdict = run_check(exercise, answer, seed=1, interactive=interactive)
    assert verdict.outcome is Outcome.UNKNOWN and "no libc" in verdict.summary


def test_a_process_that_hangs_before_it_loads_the_answer_is_unknown():
    verdict = judge(lambda answer, run: answer.start(drive).result(0.1), launch=shell("exec sleep 600"))
    assert verdict.outcome is Outcome.UNKNOWN


@pytest.mark.skipif(platforms.START_METHOD != "fork", reason="there is no fork server")
def test_a_forked_child_reports_the_step_that_failed():
    with ForkServer("json") as server:
        verdict = judge(wait_for_result, launch=lambda directory, *fds: server.launch(directory / "gone", *fds))
    assert verdict.outcome is Outcome.UNKNOWN and "FileNotFoundError" in verdict.summary


def test_a_driver_that_cannot_be_imported_is_unknown(monkeypatch):
    monkeypatch.setattr(drive, "__module__", "absent_library")
    verdict = judge(wait_for_result)
    assert verdict.outcome is Outcome.UNKNOWN and "absent_library" in verdict.summary


def test_a_lack_of_descriptors_is_not_called_a_bug():
    def launch(*_):
        raise OSError(errno.EMFILE, os.strerror(errno.EMFILE))

    verdict = judge(wait_for_result, launch=launch)
    assert verdict.outcome is Outcome.UNKNOWN
    assert "Too many open files" in verdict.summary and "bug" not in verdict.summary


@pytest.fixture
def light_driver(monkeypatch):
    """Spare the children the imports of this module. These tests end before a driver is called."""
    monkeypatch.setattr(drive, "__module__", "operator")
    monkeypatch.setattr(drive, "__qualname__", "is_")


@pytest.mark.parametrize("source", ["import os; os._exit(1)", "raise OSError(24, 'Too many open files')"])
def test_an_answer_that_imitates_a_failed_start_still_fails(source, light_driver):
    assert judge(wait_for_result, source).outcome is Outcome.FAIL


def test_an_answer_whose_second_process_does_not_start_cannot_pass(light_driver):
    def check(answer, run):
        accept_whatever_happens(answer, run)
        answer.launch = shell("exit 1")
        accept_whatever_happens(answer, run)

    assert judge(check, "raise SystemExit").outcome is Outcome.UNKNOWN


@pytest.mark.parametrize(("slow_s", "outcome"), [(600, Outcome.FAIL), (0, Outcome.UNKNOWN)])
def test_a_failure_stands_if_another_process_had_no_time_to_start(slow_s, outcome, light_driver, monkeypatch):
    def check(answer, run):
        accept_whatever_happens(answer, run)
        answer.launch = shell("exec sleep 600")
        answer.start(drive)
        run.reject("", "wrong")

    monkeypatch.setattr(process, "SLOW_START_S", slow_s)
    assert judge(check, "raise SystemExit").outcome is outcome


def test_a_failed_import_is_unknown_only_if_the_environment_is_broken(light_driver, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(diagnosis, "package_problems", list)
    answer = Answer((), "source", b"from json import absent")
    verdict = run_check(own(wait_for_result, takes=("work",)), answer, seed=1)
    assert with_cause_in_environment(verdict, answer).outcome is Outcome.FAIL
    (tmp_path / "json.py").touch()
    explained = with_cause_in_environment(verdict, answer)
    assert explained.outcome is Outcome.UNKNOWN and "json.py shadows" in explained.summary


SWEEP = """
import resource, sys
from labsupport import check_file
_, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
for limit in [*range(8, 30), 256]:
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))
    print(check_file("00.1", sys.argv[1]).verdict.outcome.value)
"""


@pytest.mark.long
def test_a_right_answer_fails_under_no_limit_on_open_files(tmp_path):
    right = next(path for path in answer_files("00.1") if misconception(path) is None)
    variables = os.environ | {"LAB_PROGRESS_FILE": str(tmp_path / "progress.jsonl")}
    done = subprocess.run([sys.executable, "-c", SWEEP, right], env=variables, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert set(done.stdout.split()) == {"unknown", "pass"}, done.stderr


@pytest.mark.parametrize(
    ("source", "outcome"),
    [
        ("import time; time.slep(1)", Outcome.FAIL),
        ("import pikka", Outcome.FAIL),
        ("raise OSError(9, 'Bad file descriptor')", Outcome.FAIL),
        ("import calendar; calendar.absent", Outcome.UNKNOWN),
        ("import calendar.absent", Outcome.UNKNOWN),
        ("raise OSError(24, 'Too many open files')", Outcome.UNKNOWN),
    ],
)
def test_an_unrelated_fault_of_the_environment_excuses_no_mistake(source, outcome, light_driver, monkeypatch, tmp_path):
    answer = Answer((), "source", source.encode())
    verdict = run_check(own(wait_for_result, takes=("work",)), answer, seed=1)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "calendar.py").touch()
    monkeypatch.setattr(diagnosis, "package_problems", list)
    monkeypatch.setattr(diagnosis, "low_limits", lambda: [diagnosis.Problem("limit", "Few open files.", "raise it")])
    assert with_cause_in_environment(verdict, answer).outcome is outcome
