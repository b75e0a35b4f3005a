"""Test the progress report: a passed exercise counts as done, and the first unfinished one is next."""

from __future__ import annotations

import argparse
import json

import pytest

from labsupport.notebook import progress, record


@pytest.fixture
def written(monkeypatch, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    record.add("check", exercise="00.1", outcome="fail")
    record.add("check", exercise="00.1", outcome="pass")
    record.add("check", exercise="00.1", outcome="fail")  # An exercise that has passed once stays done.
    record.add("check", exercise="01.1", outcome="fail")
    record.add("check", exercise="01.2", outcome="not started")
    record.add("hint", exercise="00.2", rung=2)


def test_exercises_are_classified_as_done_tried_or_to_do_and_counted(written):
    found = progress.standing()
    states = {one["id"]: one for lesson in found["lessons"] for one in lesson["exercises"]}
    assert (states["00.1"]["state"], states["00.1"]["checks"]) == ("done", 3)
    assert (states["00.2"]["state"], states["00.2"]["hints"]) == ("to do", 2)
    assert (states["01.1"]["state"], states["01.2"]["state"]) == ("tried", "to do")
    assert (found["done"], found["of"], found["next"]) == (1, len(states), "00.2")


def test_the_command_prints_json_or_the_course_map(written, capsys):
    assert progress.main(argparse.Namespace(json=True)) == 0
    assert json.loads(capsys.readouterr().out) == progress.standing()
    assert progress.main(argparse.Namespace(json=False)) == 0
    assert "✓ 00.1  ○ 00.2" in capsys.readouterr().out


def test_the_command_reads_the_progress_file_in_the_lessons_folder(monkeypatch, capsys, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, "")
    monkeypatch.delenv(record.ENVIRONMENT)
    monkeypatch.setattr(progress, "LESSONS", tmp_path)
    (tmp_path / record.FILE_NAME).write_text('{"kind": "check", "exercise": "00.2", "outcome": "pass"}\n')
    progress.main(argparse.Namespace(json=True))
    assert json.loads(capsys.readouterr().out)["done"] == 1


def test_the_course_map_has_a_symbol_for_each_exercise_and_names_the_next_one(written):
    found = progress.course_map(progress.standing())
    assert found.rows[0] == ("00 · Start here: nodes, messages and failures", "✓ 00.1  ○ 00.2")
    assert found.rows[1][1].startswith("◐ 01.1  ○ 01.2")
    assert found.caption.startswith("Your progress: 1 of ") and found.caption.endswith("next is 00.2")


def test_a_finished_course_is_reported_as_complete(written):
    for lesson in progress.standing()["lessons"]:
        for one in lesson["exercises"]:
            record.add("check", exercise=one["id"], outcome="pass")
    found = progress.standing()
    assert found["next"] == "" and found["done"] == found["of"]
    assert progress.course_map(found).caption.endswith("the course is complete")
