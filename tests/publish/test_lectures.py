"""A lecture has its lesson's figures, polls and demonstration, follows edits, and contains no solution."""

from __future__ import annotations

import json
import re

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell

from labsupport.lessons import catalogue
from labsupport.publish import conversion
from labsupport.publish.lectures import slides
from labsupport.publish.lectures.command import LAST_OF_PART_I

PART_I = [lesson.number for lesson in catalogue.lessons() if lesson.number <= LAST_OF_PART_I]


def solved(number):
    return nbformat.read(catalogue.solved_notebook(catalogue.lesson(number)), 4)


def lecture_of(lesson):
    warnings = []
    lecture = slides.lecture(json.dumps(lesson), warnings.append)
    nbformat.validate(lecture)
    return lecture, warnings


def cell(notebook, cell_id):
    return next(one for one in notebook.cells if one.id == cell_id)


def texts(lecture, slide_type="slide"):
    return [one.source for one in lecture.cells if one.metadata.slideshow.slide_type == slide_type]


def code_ids(lecture):
    return [one.id for one in lecture.cells if one.cell_type == "code"]


@pytest.mark.parametrize("number", PART_I)
def test_a_lecture_is_complete_and_has_no_solution(number):
    lesson = solved(number)
    source = "\n".join(one.source for one in lesson.cells)
    for one in lesson.cells:
        one.source = one.source.replace(catalogue.END, f"WITHHELD = 1\n{catalogue.END}")
    lesson.cells.insert(2, new_markdown_cell("WITHHELD", metadata={"tags": ["instructor-only"]}))
    lecture, warnings = lecture_of(lesson)
    shown = "\n".join(texts(lecture))

    assert warnings == []
    assert "WITHHELD" not in json.dumps(lecture)
    assert "**The question:**" in texts(lecture)[0]
    assert set(cell(lesson, "summary").source.split()) - set(shown.split()) <= set(re.findall(r"\S*[\[\]]\S*", source))
    assert re.findall(r"\]\(\S+\.svg", shown) == re.findall(r"\]\(\S+\.svg", source)
    keys = "".join(texts(lecture, "notes")).count("\nKey: ")
    assert shown.count("## Poll: ") == shown.count("### Answer") == keys == source.count("\npredict(")
    assert texts(lecture, "-")
    assert lecture.cells[-1].source.endswith("clean_up()")


def test_learners_do_not_get_the_keys():
    lesson = solved("05")
    cell(lesson, "predict-acks").metadata.poll.answer = ["WITHHELD"]
    assert "WITHHELD" not in conversion.learners_text(json.dumps(lesson))


def test_a_poll_describes_its_experiment_and_the_demonstration_precedes_the_answer():
    lecture, _ = lecture_of(solved("05"))
    cells = [one for one in lecture.cells if one.metadata.slideshow.slide_type != "notes"]
    poll, _, _, answer = cells[cells.index(cell(lecture, "acks-run")) - 2 :][:4]
    assert "`fail_leader` sends one order" in poll.source
    assert "**C.** ten" in poll.source
    assert "Key: **C.** ten" in cell(lecture, f"{poll.id}-notes").source
    assert "**C.** ten" in answer.source
    assert all(text.startswith("<details>") for text in [answer.source, *texts(lecture, "notes")])
    assert code_ids(lecture)[:6] == ["setup", "ahead", "cluster", "everything", "acks-harness", "acks-run"]


@pytest.mark.parametrize(
    ("deleted", "reason"),
    [({"acks-run", "acks-all"}, 'no code cell has the tag "demo"'), ({"everything"}, "uses read_partition")],
)
def test_deleting_a_needed_cell_removes_only_the_demonstration_and_says_why(deleted, reason):
    lesson = solved("05")
    lesson.cells = [one for one in lesson.cells if one.id not in deleted]
    lecture, [warning] = lecture_of(lesson)
    assert reason in warning
    assert code_ids(lecture) == []
    assert "How many are lost?" in "".join(texts(lecture))


@pytest.mark.parametrize(("source", "reason"), [("Log()", "x-05-3, which is an exercise"), ("f(", "not valid Python")])
def test_a_demonstration_that_cannot_run_is_left_out(source, reason):
    lesson = solved("05")
    lesson.cells.append(new_code_cell(source, metadata={"tags": ["demo"]}))
    lecture, [warning] = lecture_of(lesson)
    assert reason in warning
    assert code_ids(lecture) == []


def test_a_reworded_poll_gets_no_stale_key_or_context():
    lesson = solved("05")
    cell(lesson, "predict-acks").source = 'predict("05-acks", "How many?", options=["<b>", "*.*"])'
    cell(lesson, "acks-harness-text").source = "We crash the leader."
    lecture, [no_key, no_passage] = lecture_of(lesson)
    [poll] = [text for text in texts(lecture) if "We crash the leader." in text]
    assert "&lt;b&gt;" in poll and "&#42;.&#42;" in poll
    assert "** ten" not in json.dumps(lecture)
    assert "predict-acks has no key" in no_key
    assert "no longer has the passage" in no_passage


def test_an_added_section_with_a_pasted_image_becomes_a_slide_with_notes():
    lesson = solved("05")
    fence = "```\n# A comment\n\nx = 1\n```"
    source = f"## Our cluster\n{fence}\n\n![Racks](attachment:a.png)"
    lesson.cells.insert(1, new_markdown_cell(source, attachments={"a.png": {"image/png": "AAAA"}}))
    lecture, _ = lecture_of(lesson)
    assert cell(lecture, "slide-2").source == "## Our cluster\n\n![Racks](data:image/png;base64,AAAA)"
    assert fence in cell(lecture, "slide-2-notes").source
