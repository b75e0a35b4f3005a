"""Test the functions that lesson cells call: bad input gets a clear error, and the learner's progress is recorded."""

from __future__ import annotations

import json

import pytest

from labsupport import locations
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.node.contract import Node
from labsupport.node.messages import message
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook import cells, check_command, record
from labsupport.notebook.answer_file import AnswerFile


@pytest.fixture(autouse=True)
def fresh_record(monkeypatch, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    return tmp_path / "progress.jsonl"


@message
class Echo:
    number: int
    payload: object
    trace_id: str = ""


class UnfinishedEcho(Node):
    def on_echo(self, message, sender, ctx):
        raise NotImplementedError("yours")


def test_the_error_for_an_unknown_exercise_lists_the_valid_ones():
    with pytest.raises(LearnerError, match=r"There is no exercise '00.9'(.|\n)*00\.1"):
        cells.check("00.9", print)


def test_the_error_for_too_many_arguments_shows_the_correct_call():
    with pytest.raises(LearnerError, match=r'write check\("00.1", Echoer\)'):
        cells.check("00.1", print, print)


def test_passing_none_instead_of_the_answer_is_explained():
    with pytest.raises(LearnerError, match=r"Echoer is None \(NoneType\)"):
        cells.check("00.1", None)


def test_a_project_file_in_the_courses_folder_is_found_from_the_lessons(monkeypatch, tmp_path):
    (tmp_path / locations.RECORD_FILE).write_text("{}")
    (tmp_path / "raft.py").write_text("mine = 1")
    (tmp_path / "lessons").mkdir()
    monkeypatch.chdir(tmp_path / "lessons")
    assert AnswerFile("raft.py").source == "mine = 1"


def test_the_starter_of_a_lesson_that_is_not_released_yet_is_refused(monkeypatch, tmp_path):
    monkeypatch.setattr(catalogue, "notebook_folder", lambda lesson: tmp_path)
    with pytest.raises(LearnerError, match="Lesson 17 is not in your copy"):
        check_command.write_starter(catalogue.lesson("17"), tmp_path / "raft.py")


def test_a_check_is_recorded(fresh_record):
    card = cells.check("00.1", UnfinishedEcho)
    assert card.verdict.outcome == "fail"
    (entry,) = [json.loads(line) for line in fresh_record.read_text().splitlines()]
    assert (entry["kind"], entry["exercise"], entry["outcome"]) == ("check", "00.1", "fail")


def test_an_interrupted_check_raises_a_learner_error(monkeypatch):
    def stop(playing, situations):
        raise KeyboardInterrupt  # The notebook's stop button raises this wherever the main thread is.

    monkeypatch.setattr(cells.NowPlaying, "tell", stop)
    with pytest.raises(LearnerError, match="You stopped the check") as raised:
        cells.check("00.1", UnfinishedEcho)
    assert raised.value.title == "Interrupted"


def test_under_nbgrader_an_answer_that_does_not_pass_raises_its_verdict(monkeypatch):
    monkeypatch.setenv("NBGRADER_EXECUTION", "autograde")
    with pytest.raises(LearnerError, match=r"IN PROGRESS 00\.1"):
        cells.check("00.1", UnfinishedEcho)


def test_under_nbgrader_the_feedback_does_not_contain_the_reference_solution(monkeypatch):
    monkeypatch.setattr(cells, "run_check", lambda *_, **__: Verdict("00.1", Outcome.PASS, "passed"))
    assert "ctx.reply" in cells.check("00.1", UnfinishedEcho).page()
    monkeypatch.setenv("NBGRADER_EXECUTION", "autograde")
    assert "ctx.reply" not in cells.check("00.1", UnfinishedEcho).page()


def test_each_call_reveals_one_more_hint_until_all_are_shown():
    assert [len(cells.hint("00.1").rows) for _ in range(4)] == [1, 2, 3, 3]


def test_progress_counts_passed_exercises_and_skips_damaged_lines(fresh_record):
    fresh_record.write_text('{"kind": "check", "exercise": "00.1", "outcome": "pass"}\nnot json\n{"kind": 3}\n[]\n')
    shown = cells.progress()
    assert shown.caption.startswith("Your progress: 1 of ") and "✓ 00.1  ○ 00.2" in shown.text()


def test_entries_are_kept_in_memory_until_the_progress_file_is_writable(monkeypatch, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "missing" / "progress.jsonl"))
    assert [len(cells.hint("00.1").rows) for _ in range(2)] == [1, 2]
    (tmp_path / "missing").mkdir()
    assert len(cells.hint("00.1").rows) == 3 == len(record.path().read_text().strip().splitlines())


def test_every_lesson_is_in_the_catalogue_once_and_in_order():
    numbers = [lesson.number for lesson in catalogue.lessons()]
    assert numbers == sorted(set(numbers))


@pytest.mark.parametrize("exercise", ["19.1", "T.1"])
@pytest.mark.parametrize("source", ["# HybridClock, live_workers\nother = 1", "from math import *"])
def test_a_file_that_lacks_a_name_is_told_so(tmp_path, exercise, source):
    (tmp_path / "mine.py").write_text(source)
    verdict = cells.check_file(exercise, tmp_path / "mine.py").verdict
    assert "mine.py does not define `" in verdict.summary
    assert (verdict.requirement, "ImportError" in str(verdict)) == ("", False)


def test_a_files_own_failed_import_is_not_taken_for_a_missing_name(tmp_path):
    (tmp_path / "mine.py").write_text("from math import HybridClock")
    verdict = cells.check_file("19.1", tmp_path / "mine.py").verdict
    assert "ImportError" in verdict.summary and "mine.py does not define" not in verdict.summary


@pytest.mark.parametrize(("typed", "meant"), [("T1", "T.1"), ("t.2", "T.2"), (12.1, "12.1")])
def test_a_mistyped_id_gets_the_nearest_one_and_no_advice_to_call_another_function(typed, meant):
    with pytest.raises(LearnerError, match=f'such as "{meant}"') as raised:
        cells.hint(typed)
    assert "check(" not in str(raised.value) and "00.1" not in str(raised.value)
