"""Test the progress report: what counts as done, what comes next, and where `lab` reopens."""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys

import pytest

from labsupport.notebook import progress, record
from tests.support import given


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
    assert "✓ 00.1 ↓  ○ 00.2" in capsys.readouterr().out


def test_the_command_shows_the_tour_beside_the_lessons_if_the_edition_has_it(written, capsys, monkeypatch, tmp_path):
    record.add("check", exercise="T.1", outcome="pass")
    record.add("check", exercise="T.2", outcome="fail")
    progress.main(argparse.Namespace(json=False))
    assert re.search(r"✓ 00\.1.*\nThe tour: ✓ T\.1  [^✓○] T\.2  ○ T\.3", capsys.readouterr().out, re.DOTALL)
    monkeypatch.setattr(progress, "LESSONS", tmp_path)
    progress.main(argparse.Namespace(json=False))
    assert "The tour" not in capsys.readouterr().out


def test_the_command_reads_the_progress_file_in_the_lessons_folder(monkeypatch, capsys, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, "")
    monkeypatch.delenv(record.ENVIRONMENT)
    monkeypatch.setattr(progress, "LESSONS", tmp_path)
    (tmp_path / record.FILE_NAME).write_text('{"kind": "check", "exercise": "00.2", "outcome": "pass"}\n')
    progress.main(argparse.Namespace(json=True))
    assert json.loads(capsys.readouterr().out)["done"] == 1


def test_the_course_map_has_a_symbol_for_each_exercise_and_names_the_next_one(written):
    found = progress.course_map(progress.standing())
    assert found.rows[0] == ("00 · Nodes, messages and failures", "✓ 00.1 ↓  ○ 00.2")
    assert found.rows[1][1].startswith("◐ 01.1  ○ 01.2")
    assert found.caption.startswith("Your progress: 1 of ") and found.caption.endswith("next is 00.2")


def test_an_activity_is_on_the_map_with_its_state_and_does_not_count(written):
    before = progress.standing()
    progress.record_activity("12", "incident", has_passed=True)
    progress.record_activity("12", "incident", has_passed=False)
    progress.record_activity("14", "test", has_passed=False)
    found = progress.standing()
    assert [found[key] for key in ("done", "of", "continue_at")] == [
        before[key] for key in ("done", "of", "continue_at")
    ]
    course = progress.CourseMap(found, ["12_work_queues.ipynb"])
    rows = {name[:2]: tasks for name, tasks in course.rows}
    assert rows["02"].endswith("○ incident") and rows["12"].endswith("✓ incident")
    assert rows["14"] == "○ 14.1  ◐ test  · review"
    assert "12_work_queues.ipynb#cell-id=a-12-incident" in course.html()


def test_a_finished_course_is_reported_as_complete(written):
    for lesson in progress.standing()["lessons"]:
        for one in lesson["exercises"]:
            record.add("check", exercise=one["id"], outcome="pass")
    found = progress.standing()
    assert found["next"] == "" and found["done"] == found["of"]
    assert progress.course_map(found).caption.endswith("exercises. The course is complete.")


@pytest.mark.parametrize(
    ("history", "following", "page"),
    [
        ("check 00.1 pass", "00.2", "00_start_here.ipynb#cell-id=x-00-1"),
        ("check 00.1 pass, check 00.2 not started", "00.2", "00_start_here.ipynb#cell-id=x-00-1"),
        ("check 00.1 pass, check 00.2 fail", "00.2", "00_start_here.ipynb#cell-id=x-00-2"),
        ("check 00.1 pass, prediction 01-count -", "01.1", "01_why_distributed.ipynb"),
        ("check 00.1 pass, prediction 04-race -", "04.1", "04_nats.ipynb"),
        ("check 00.2 pass, check 02.1 pass", "02.2", "02_grpc.ipynb#cell-id=x-02-1"),
        ("check 01.1 pass, check 02.1 pass", "02.2", "02_grpc.ipynb#cell-id=x-02-1"),
        ("check 00.1 pass, check 00.2 pass", "01.1", "01_why_distributed.ipynb"),
        ("check 00.1 pass, check 19.4 fail, check 19.5 not started", "19.4", "19_time.ipynb#cell-id=x-19-4"),
        ("check 19.4 fail, stage 01.3 pass", "01.3", "01_why_distributed.ipynb#cell-id=x-01-3"),
        ("check 00.1 fail, prediction 19-chat -", "19.1", "19_time.ipynb"),
        ("hint 19.2 -, check 00.1 fail, prediction 19-chat -", "19.2", "19_time.ipynb#cell-id=x-19-2"),
        ("check 19.4 fail, check P.1 pass, check 77.1 fail", "19.4", "19_time.ipynb#cell-id=x-19-4"),
        ("check 19.1 not started", "00.1", ""),
    ],
)
def test_the_course_continues_where_the_learner_stopped(history, following, page, monkeypatch, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    for event in history.split(", "):
        kind, subject, outcome = event.split(" ", 2)
        record.add(kind, outcome=outcome, **{"name" if kind == "prediction" else "exercise": subject})
    assert progress.standing()["continue_at"] == following
    assert progress.way_back(given.lessons())[0] == page


def test_a_withheld_lesson_is_neither_opened_nor_linked(written, monkeypatch, tmp_path):
    record.add("check", exercise="00.2", outcome="pass")
    assert progress.way_back(tmp_path)[0] == ""
    (tmp_path / "00_start_here.ipynb").touch()
    assert progress.way_back(tmp_path)[0].startswith("00_start_here.ipynb#cell-id=x-00-2")
    monkeypatch.chdir(tmp_path)
    assert set(re.findall(r'href="(\d+)', progress.map_page(tmp_path))) == {"00"}
    assert "href" not in progress.after_pass("00.2").html()


def test_every_exercise_on_the_map_links_to_its_heading(written, monkeypatch):
    monkeypatch.chdir(given.lessons())
    found = progress.standing()
    links = re.findall(r'href="([^"#]+)#([^"]+)"', progress.course_map(found).html())
    assert len(links) == found["of"] + sum(len(lesson["activities"]) for lesson in found["lessons"])
    for notebook, fragment in links:
        text = (given.lessons() / notebook).read_text("utf-8")
        if fragment.startswith("cell-id=a-"):
            assert f'"id": "{fragment.removeprefix("cell-id=")}"' in text
            continue
        lesson, number = fragment.removeprefix("cell-id=x-").split("-")
        assert re.search(rf'"source": \[\s*"#+ Exercise {lesson}\.{number} ', text)  # navigation.js looks for this.


def test_a_pass_names_the_next_exercise_or_the_next_lesson(written):
    assert re.match(r"1 of \d+ exercises done. Next: 00.2 · Retries", progress.after_pass("00.1").text())
    record.add("check", exercise="00.2", outcome="pass")
    assert re.match(r"2 of \d+ exercises done. Next lesson: 01 · ", progress.after_pass("00.2").text())
    assert progress.after_pass("P.1") is None


def test_the_command_ends_quietly_if_its_reader_has_exited(written):
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb") as pipe:
        command = [sys.executable, "-m", "labsupport", "progress"]
        done = subprocess.run(command, cwd=progress.LESSONS.parent, stdout=pipe, stderr=subprocess.PIPE, check=False)
    assert (done.returncode, done.stderr) == (141, b"")
