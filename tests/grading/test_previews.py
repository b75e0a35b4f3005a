"""A renamed method never gives a preview's answer a final 0, and no other answer goes to review for that reason."""

import json

from labsupport.lessons import catalogue
from labsupport.submissions import editions, notebooks
from labsupport.submissions.assemble import Assembled, Pristine
from tests.grading import downloads
from tests.grading.downloads import FIRST, run
from tests.releases.notebooks import marks_of
from tests.releases.stored import FOLDER, all_notebooks, files_of, release_of

PREVIEWS = ("6e69fdb", "998f4f2")


def cells_of(path):
    return json.loads(path.read_bytes())["cells"]


def unstamped(cells, **metadata):
    return json.dumps({"nbformat": 4, "nbformat_minor": 5, "metadata": metadata, "cells": cells}).encode()


def with_wrong_answer(path):
    """Return the cells of a solved notebook of lesson 00, whose first exercise `downloads.run` fails."""
    cells = cells_of(path)
    [answer] = [cell for cell in cells if cell["id"] == "x-00-1"]
    answer["source"] = "".join(answer["source"]) + "\nWRONG_ANSWER = True\n"
    return cells


def test_the_notebooks_of_the_previews_and_of_no_other_release_are_recognized():
    lessons = {lesson.notebook: lesson for lesson in catalogue.lessons()}
    for path in all_notebooks():
        if lesson := lessons.get(path.stem):
            cells = notebooks.read(path.read_bytes())[0]
            begun = Assembled(lesson.exercises[0].id, is_begun=True)
            found = editions.with_preview_note(begun, Pristine.of(lesson), cells, stamp=None)
            assert bool(found.mismatch) == (release_of(path) in PREVIEWS), path


def test_only_a_begun_answer_that_fails_in_a_preview_is_queued(tmp_path):
    preview = files_of("998f4f2") / FIRST
    current = with_wrong_answer(catalogue.SOLUTIONS / FIRST)
    starter = cells_of(FOLDER / "results_format_2" / "submissions" / "cy" / FIRST)
    work = {
        "wrong": unstamped(with_wrong_answer(preview)),
        "right": preview.read_bytes(),
        "untouched": unstamped(starter),
        "current": unstamped(current, labsupport={"format": 3}),
        "stripped": unstamped(current),
        "previous": unstamped(with_wrong_answer(files_of("e7fed467") / FIRST)),
    }
    done = run(tmp_path, {f"{name}/{FIRST}": data for name, data in work.items()})
    assert done.points == {"right": 5, "untouched": 0, "current": 3, "stripped": 3, "previous": 3}
    assert editions.FROM_PREVIEW in str(done.results.open["wrong"])


def test_a_stored_mark_reopens_only_with_a_regrade(tmp_path, monkeypatch):
    work = {f"ann/{FIRST}": unstamped(with_wrong_answer(files_of("998f4f2") / FIRST))}
    with monkeypatch.context() as earlier_grader:
        earlier_grader.setattr(editions, "PREVIEWS", ())
        assert run(tmp_path, work).points == {"ann": 3}
    monkeypatch.setattr(downloads, "COURSE", "updated")
    assert run(tmp_path, work).points == {"ann": 3}
    assert list(run(tmp_path, {}, "--regrade").results.open) == ["ann"]


def test_the_real_grader_gives_the_right_raft_of_a_preview_no_final_zero(tmp_path):
    marks = marks_of(files_of("998f4f2") / "10_raft.ipynb", tmp_path)
    assert {exercise: mark.review for exercise, mark in marks.items()} == {
        f"10.{number}": f"10.{number}: {editions.FROM_PREVIEW}" for number in range(1, 6)
    }
