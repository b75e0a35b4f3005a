"""Test the checks with model-written answers: a right one passes, and each mistake gets its diagnosis.

The two tiers judge the default answers of each expected.toml, as a notebook does. The other stored answers are long
tests, which judge as the grader does. Each sample of `test --all` has an answer for every diagnosis.
tests/support/judging.py explains the file names.
"""

from __future__ import annotations

import os
import pathlib
import signal
import threading

import pytest

from labsupport.checks import lanes, warm_servers
from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.nats import Streams
from labsupport.checks.run import production_cases
from labsupport.lessons import catalogue
from labsupport.lessons.l12_work_queues.checks import labels
from labsupport.lessons.l12_work_queues.checks.crash_safe_worker import BACKLOG
from labsupport.node.verdict import Outcome, Verdict
from labsupport.observe.child import Child
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.checks.proofs import assert_proved, stored_proofs
from tests.lessons.costly_sittings import exercises_of_costly_sittings
from tests.lessons.edited_solution import full_source
from tests.observe import forwarding
from tests.support import judging
from tests.support.exercise_folders import FOLDERS, folder_name
from tests.support.judging import (
    TESTS,
    Judge,
    answer_files,
    answer_in,
    default_answers,
    exercises_of,
    is_right,
    misconception,
    stored_answer,
    witnesses,
)

judge = judging.judge
observed = forwarding.observed
# The tests of an exercise share a process, so test_climbing.py need not judge these answers a second time.
CREDITS: dict[pathlib.Path, float] = {}
PROOFS = stored_proofs()


def pytest_generate_tests(metafunc):
    if metafunc.function is not test_a_stored_answer_gets_its_expected_verdict:
        return
    listed = set(default_answers())

    def tier(path):
        return [] if path in listed else [pytest.mark.long]

    def diagnosis(path):
        return [pytest.mark.covers(f"{folder_name(path)} {misconception(path)}")] if misconception(path) else []

    option = metafunc.config.option
    paths = answer_files() if option.all or option.changed or option.file_or_dir else listed
    # The answers to one exercise run in the same process, so that they share its servers.
    cases = [
        pytest.param(
            path,
            exercise,
            path not in listed,
            id=f"{exercise.id}-{path.stem}",
            marks=[pytest.mark.xdist_group(exercise.id), *tier(path), *diagnosis(path)],
        )
        for path in sorted(paths)
        for exercise in exercises_of(path)
    ]
    metafunc.parametrize(("path", "exercise", "full"), cases)


def verdict_on(path: pathlib.Path, judge: Judge, full: bool = False, exercise: Exercise | None = None) -> Verdict:
    exercise = exercise or catalogue.find(folder_name(path))
    return once_known(lambda: judge.verdict(exercise, stored_answer(exercise, path), seed=2, full=full))


def test_a_stored_answer_gets_its_expected_verdict(path, exercise, full, judge, observed):
    verdict = verdict_on(path, judge, full=full, exercise=exercise)
    assert is_right(verdict, misconception(path)), VerdictCard(verdict).text()
    if not full:
        CREDITS[path] = verdict.credit
    if misconception(path) is not None:
        judging.assert_names_fault_and_sentence(verdict, exercise)
        judging.assert_agrees_with_ticks(verdict, exercise)
        assert not judging.demands_too_early(verdict, exercise), VerdictCard(verdict).text()
        for number in (number for number, witness in witnesses(exercise.id).items() if witness == path):
            assert judging.cites(verdict, exercise, number), VerdictCard(verdict).text()
    if proof := PROOFS.get(path):
        assert_proved(verdict, proof)
    if verdict.record:
        observed.assert_drawn(verdict.record)


@pytest.mark.parametrize("full", [False, True])
@pytest.mark.parametrize(
    ("name", "source"),
    [
        pytest.param("10.1", "from labsupport import gone", marks=pytest.mark.xdist_group("10.1")),
        pytest.param("10.1", "class Elections(Gone): pass", marks=pytest.mark.xdist_group("10.1")),
        pytest.param("08.2", "import labsupport.gone", marks=pytest.mark.xdist_group("08.2")),
        pytest.param("08.2", "def mirror(*_):\n    import labsupport.gone", marks=pytest.mark.xdist_group("08.2")),
    ],
)
def test_a_wrong_answer_whose_import_fails_does_not_count_as_rejected(name, source, full, judge):
    exercise = catalogue.find(name)
    answer = Answer(exercise.takes, "source", source.encode(), "unnamed-outdated.py")
    verdict = once_known(lambda: judge.verdict(exercise, answer, seed=2, full=full))
    assert verdict.outcome is Outcome.FAIL and not is_right(verdict, ""), VerdictCard(verdict).text()


def test_each_exercise_on_real_servers_has_a_proof_that_the_default_answers_assert():
    wrong = [path for path in default_answers() if misconception(path) is not None]
    real = {folder_name(path) for path in wrong if exercises_of(path)[0].needs_servers}
    assert set(map(folder_name, PROOFS)) == real
    assert set(PROOFS) <= set(wrong)


@pytest.mark.parametrize(
    "path",
    [
        pytest.param(path, id=f"{folder_name(path)}-{path.stem}", marks=pytest.mark.xdist_group(folder_name(path)))
        for path in sorted(FOLDERS.glob("*/production/*.py"))
    ],
)
class TestAnAnswerThatIsUnfitForProduction:
    def test_fails_a_production_case(self, path, judge):
        exercise = catalogue.find(folder_name(path))
        titles = production_cases(exercise)
        verdict = once_known(lambda: judge.verdict(exercise, stored_answer(exercise, path), 2, only=titles))
        assert is_right(verdict, misconception(path)), VerdictCard(verdict).text()

    @pytest.mark.long
    def test_keeps_its_points(self, path, judge):
        verdict = verdict_on(path, judge, full=True)
        assert is_right(verdict, None), VerdictCard(verdict).text()


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.xdist_group(name)) for name in exercises_of_costly_sittings()]
)
def test_a_reference_solution_passes_if_only_a_long_test_runs_its_sitting(name, judge):
    exercise = catalogue.find(name)
    notebook = (catalogue.SOLUTIONS / f"{catalogue.lesson(name[:2]).notebook}.ipynb").read_bytes()
    verdict = once_known(lambda: judge.verdict(exercise, answer_in(notebook, exercise), seed=2))
    assert is_right(verdict, None), VerdictCard(verdict).text()


@pytest.mark.long
@pytest.mark.parametrize(
    ("exercise", "mistake"),
    [
        pytest.param(exercise, mistake, marks=pytest.mark.xdist_group(exercise))
        for exercise, mistake in [
            ("05.2", "commits_the_whole_batch"),
            ("08.3", "last_writer_wins"),
            ("08.4", "overdraws"),
            ("09.3", "outlives_its_owner"),
            ("15.2", "ignores_the_log"),
        ]
    ],
)
def test_a_repeated_check_reuses_its_servers_and_finds_them_empty(monkeypatch, judge, exercise, mistake):
    """When they are rejected, these answers leave a consumer group, rows, znodes or prepared transactions behind."""
    monkeypatch.setattr(warm_servers, "RESET_TIMEOUT_S", 120.0)
    monkeypatch.setattr(lanes, "SPARE_MEMORY_MB", 0)
    path = next(path for path in answer_files(exercise) if misconception(path) == mistake)
    verdict_on(path, judge)
    kept = set(judge.warm_servers._idle)
    verdict = verdict_on(path, judge)
    assert is_right(verdict, mistake), VerdictCard(verdict).text()
    assert kept & set(judge.warm_servers._idle)


@pytest.mark.xdist_group("12.1")
def test_dies_at_sigterm_is_diagnosed_even_if_the_worker_exits_before_the_next_poll(monkeypatch, judge):
    terminate, waits = Child.terminate, []
    monkeypatch.setattr(Child, "terminate", lambda child, why: (terminate(child, why), waits.append(child.wait(1))))
    verdict = verdict_on(TESTS / "exercises" / "12.1" / "wrong" / "dies_at_sigterm.py", judge)
    assert waits
    assert verdict.misconception == "dies_at_sigterm", VerdictCard(verdict).text()


@pytest.mark.xdist_group("12.1")
def test_a_worker_that_is_still_in_its_callback_does_not_count_as_idle(monkeypatch, judge):
    """The computation stands for a wait for the processor, between the acknowledgement and the look at the flag."""
    monkeypatch.setattr("labsupport.checks.stage.REACTION_CPU_S", 5.0)
    exercise = catalogue.find("12.1")
    source = full_source(TESTS / "exercises" / "12.1" / "wrong" / "ignores_sigterm.py")
    delay = f"if method.delivery_tag == {BACKLOG}: sum(range(3 * 10**7))"
    slow = source.replace("if stopping:", f"{delay}\n        if stopping:")
    assert slow != source
    verdict = once_known(lambda: judge.verdict(exercise, Answer(exercise.takes, "source", slow.encode()), seed=2))
    assert is_right(verdict, "ignores_sigterm"), VerdictCard(verdict).text()


@pytest.mark.xdist_group("09.3")
def test_a_missed_deletion_is_diagnosed_even_if_it_occurs_before_the_case_that_provokes_it(judge):
    verdict = verdict_on(
        TESTS / "exercises" / "09.3" / "wrong" / "waits_for_who_is_gone-slow_to_set_its_watch.py", judge
    )
    assert is_right(verdict, "waits_for_who_is_gone"), VerdictCard(verdict).text()


@pytest.mark.xdist_group("04.3")
def test_an_early_redelivery_on_a_busy_machine_does_not_fail_a_right_answer(monkeypatch, judge):
    give_back, delays_s = Streams.give_back, iter([0])  # The first delayed redelivery happens immediately.

    def too_early(streams, delivery, after_s=0):
        give_back(streams, delivery, after_s and next(delays_s, after_s))

    monkeypatch.setattr(Streams, "give_back", too_early)
    verdict = verdict_on(TESTS / "exercises" / "04.3" / "right" / "context_manager_and_receipts.py", judge)
    assert not list(delays_s)
    assert is_right(verdict, None), VerdictCard(verdict).text()


@pytest.mark.xdist_group("12.3")
def test_a_client_that_is_stalled_for_longer_than_the_outage_still_experiences_it(monkeypatch, judge):
    restart_server, stalled = labels.Labels.restart_server, []

    def stall_the_client_when_the_server_is_killed(stage, client):
        node = stage.server.nodes[0]

        def kill():
            del node.kill
            client.pause()
            stalled.append(client)
            threading.Timer(2 * labels.DOWNTIME_S, client.resume).start()
            node.kill()

        node.kill = kill
        restart_server(stage, client)

    monkeypatch.setattr(labels.Labels, "restart_server", stall_the_client_when_the_server_is_killed)
    path = TESTS / "exercises" / "12.3" / "wrong" / "takes_silence_for_failure-impatient_reconnect.py"
    verdict = verdict_on(path, judge)
    assert stalled
    assert is_right(verdict, "takes_silence_for_failure"), VerdictCard(verdict).text()


@pytest.mark.xdist_group("12.3")
@pytest.mark.parametrize(("ending", "outcome"), [("SIGCONT", Outcome.PASS), ("SIGKILL", Outcome.UNKNOWN)])
def test_a_stalled_job_server_is_not_blamed_on_a_worker_that_the_case_crashed(monkeypatch, judge, ending, outcome):
    wait_until_queued = labels.Labels.wait_until_queued

    def disturb_the_server(stage, client):
        pid = stage.server.nodes[0].pid
        os.kill(pid, signal.SIGSTOP)
        threading.Timer(2, os.kill, [pid, signal.Signals[ending]]).start()
        wait_until_queued(stage, client)

    monkeypatch.setattr(labels.Labels, "wait_until_queued", disturb_the_server)
    exercise = catalogue.find("12.3")
    answer = stored_answer(exercise, TESTS / "exercises" / "12.3" / "right" / "verdict_and_queue.py")
    verdict = judge.verdict(exercise, answer, seed=2, only=["the job server restarts while a label is queued"])
    assert verdict.outcome is outcome, VerdictCard(verdict).text()
