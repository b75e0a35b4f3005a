"""A failed simulated check opens at the event that its verdict names, and its steps can be debugged."""

import dataclasses
import functools
import io
import os
import runpy
import subprocess
import sys

import pytest

from labsupport import LearnerError, Logs, debug, replay
from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.checks.trial import Trial
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook import attempt, debugger, report
from labsupport.view.cards import VerdictCard
from labsupport.view.run import values
from labsupport.view.run.viewer import RunViewer
from tests.lessons.edited_solution import full_source
from tests.support.exercise_folders import answer_path, folder_name
from tests.support.judging import answer_files, misconception, stored_answer

SIMULATED = [
    exercise
    for lesson in catalogue.lessons()
    for exercise in lesson.exercises
    if not exercise.needs_servers and exercise.replay
]
EARLY_COMMIT = "17.2/commits_earlier_term"
PINGER = "00.2/counts_every_pong"


@functools.cache
class Failure:
    """The verdict and the viewer that a learner gets for a stored wrong answer."""

    def __init__(self, name):
        self.path = answer_path("wrong", name)
        self.exercise = catalogue.find(folder_name(self.path))
        self.answer = stored_answer(self.exercise, self.path)
        self.verdict = run_check(self.exercise, self.answer, seed=1, interactive=True)
        self.view = debugger.view_failure(self.exercise, self.verdict, self.answer)
        assert isinstance(self.view, RunViewer), (self.view, self.answer.children[-1].failure)
        self.run = self.view.run

    def call(self, function, **options):
        """Call `replay` or `debug` with the arguments that the viewer shows."""
        names = runpy.run_path(str(self.path)) | {"function": functools.partial(function, **options)}
        return eval(f"function({self.view.debug_arguments})", names)


def test_a_wrong_commit_opens_in_the_handler_that_committed_and_has_the_whole_logs():
    failure = Failure(EARLY_COMMIT)
    run = failure.run
    before, after = (int(values.at(run.states(index), run.focus)) for index in (run.opening - 1, run.opening))
    assert before < run.named_index <= after
    assert "may_commit" in [run.functions[call.function].name for call in run.steps[run.opening].calls]
    for name, node in failure.call(replay).nodes.items():
        assert run.states(len(run.steps) - 1)[name][".log"] == values.Encoder().encode(node.log)


@pytest.mark.long
def test_a_stale_read_opens_at_its_response():
    run = Failure("18.3/serves_before_data").run
    assert any("results=[[]]" in sentence for sentence, _ in run.steps[run.opening].events)


@pytest.mark.parametrize(
    "name",
    [
        EARLY_COMMIT,
        pytest.param("17.2/truncates_matching_entries", marks=pytest.mark.long),
        pytest.param("17.5/snapshot_not_sent", marks=pytest.mark.long),
        pytest.param("10.2/counts_old_entries", marks=pytest.mark.long),
    ],
)
def test_logs_shows_the_real_logs_of_a_replayed_check(name):
    world = Failure(name).call(replay)
    shown = Logs(world)
    assert "cannot be repeated" not in shown.text
    servers = {name: node for name, node in world.nodes.items() if hasattr(node, "commit_index")}
    assert servers
    for name, node in servers.items():
        compacted = node.snapshot["index"] if isinstance(node.log, list) else 0
        assert (shown._now[name].commit, shown._now[name].length) == (node.commit_index, compacted + len(node.log))


def test_debug_stops_in_the_handler_of_the_viewers_step(monkeypatch, capsys):
    failure = Failure(PINGER)
    step = failure.run.steps[failure.run.opening]
    monkeypatch.setattr("sys.stdin", io.StringIO("n\np ctx.me, ctx.now()\nq\n"))
    failure.call(debug, step=failure.run.opening + 1)
    printed = capsys.readouterr().out
    assert "on_pong()" in printed
    assert repr((step.node, step.at_s)) in printed


def test_debug_explains_a_step_without_a_handler():
    failure = Failure(PINGER)
    idle = next(number for number, step in enumerate(failure.run.steps, 1) if not step.calls)
    for step, problem in [(0, "from 1 up"), ("3", "from 1 up"), (10**6, "has only"), (idle, "None of your code")]:
        with pytest.raises(LearnerError, match=problem):
            failure.call(debug, step=step)


def test_a_run_with_another_fingerprint_is_not_shown():
    failure = Failure(PINGER)
    verdict = dataclasses.replace(
        failure.verdict, again=failure.verdict.again.replace("fingerprint='", "fingerprint='0")
    )
    assert "behaved differently" in debugger.view_failure(failure.exercise, verdict, failure.answer).text()


def test_a_lost_value_opens_at_the_read_that_lacks_it():
    failure = Failure("01.3/answers_before_saving")
    step = failure.run.steps[failure.run.opening]
    assert step.events[0][0].startswith(f"{failure.verdict.summary.split()[0]} receives read")
    assert step.node in failure.verdict.nodes and failure.verdict.events


def test_replay_and_debug_warn_only_about_another_run(monkeypatch, capsys):
    failure = Failure(PINGER)
    failure.call(replay)
    assert not capsys.readouterr().err
    # A later release may simulate another network for the same case and seed.
    play = Trial.play
    monkeypatch.setattr(Trial, "play", lambda *args, **options: play(*args, **options, seed=0))
    monkeypatch.setattr("sys.stdin", io.StringIO("q\n"))
    failure.call(replay)
    failure.call(debug, step=1)
    assert capsys.readouterr().err.count("not the run that the check reported") == 2


def edited(name, edits):
    """Return the exercise, the verdict and the answer for a stored wrong answer with further edits."""
    source = full_source(answer_path("wrong", name))
    for old, new in edits.items():
        assert old in source
        source = source.replace(old, new)
    exercise = catalogue.find(name.partition("/")[0])
    answer = Answer(exercise.takes, "source", source.encode())
    return exercise, run_check(exercise, answer, seed=1, interactive=True), answer


def test_a_second_delivery_is_blamed_on_a_duplicate_only_if_one_arrived():
    _, verdict, _ = edited("19.2/delivers_twice", {"number <=": "number ==", "ready.text": "message.text"})
    assert verdict.summary.endswith("twice") and not verdict.misconception
    assert edited("19.2/delivers_twice", {})[1].misconception == "delivers_twice"


def test_an_ignored_pong_is_not_blamed_on_the_timer():
    handler = "def on_pong(self, message, sender, ctx):"
    _, verdict, _ = edited("00.2/resends_after_the_answer", {handler: f"{handler}\n        return"})
    assert "did not count it" in verdict.summary and not verdict.misconception


def test_a_comparison_by_identity_is_not_blamed_on_a_set():
    view = debugger.view_failure(*edited("19.2/delivers_twice", {"node != origin": "node is not origin"}))
    assert "`node is not origin`" in view.text() and "a set" not in view.text()


@pytest.mark.long
def test_a_replay_with_another_hash_seed_warns():
    _, verdict, answer = edited("19.2/delivers_twice", {"in ctx.peers:": "in set(ctx.peers):"})
    command = [sys.executable, "-c", f"{answer.data.decode()}\nfrom labsupport import replay\n{verdict.again}"]

    def warns(seed):
        done = subprocess.run(command, env=os.environ | {"PYTHONHASHSEED": seed}, capture_output=True, check=True)
        return b"PYTHONHASHSEED=0" in done.stderr

    assert not warns("0")
    assert any(map(warns, "12345"))


def test_a_report_leaves_out_the_reference_solution(tmp_path):
    answer = tmp_path / "echo.py"
    answer.write_text("class Echoer: pass")
    verdicts = [Verdict("00.1", outcome, "observed") for outcome in Outcome]
    remarks = [attempt.ASK_FOR_REPORT]
    cards = [VerdictCard(verdict, hints=["the hint"], solution="worked = 1", remarks=remarks) for verdict in verdicts]
    report.write(tmp_path / "run.html", answer, cards)
    page = (tmp_path / "run.html").read_text("utf-8")
    assert "the hint" in page and "worked = 1" not in page and "--report" not in page


def test_a_report_replaces_an_earlier_report_but_no_other_page(tmp_path):
    answer = tmp_path / "echo.py"
    answer.write_text("class Echoer: pass")
    page = tmp_path / "index.html"
    page.write_text("<!doctype html>mine")
    with pytest.raises(LearnerError, match="could replace your work"):
        report.write(page, answer, [])
    assert page.read_text() == "<!doctype html>mine"
    page.write_text("")
    for summary in ("first", "second"):
        report.write(page, answer, [VerdictCard(Verdict("00.1", Outcome.PASS, f"the {summary} run"))])
    assert "second run" in page.read_text("utf-8")
    assert sorted(path.name for path in tmp_path.glob("*.*")) == ["echo.py", "index.html"]


def test_a_report_never_replaces_the_answer(tmp_path):
    answer = tmp_path / "raft.py"
    answer.write_text("work = 1")
    with pytest.raises(LearnerError, match="could replace your work"):
        report.write(answer, answer, [])
    assert answer.read_text() == "work = 1"


@pytest.mark.long
@pytest.mark.parametrize("exercise", SIMULATED, ids=lambda exercise: exercise.id)
def test_a_failure_of_each_simulated_exercise_can_be_rewound(exercise):
    path = next(path for path in answer_files(exercise.id) if misconception(path))
    run = Failure(f"{exercise.id}/{path.stem}").run
    assert run.sentence
    assert not run.is_fallback
    assert any(function.lines for function in run.functions)
