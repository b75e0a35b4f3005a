"""Every broken or hostile notebook gets its expected mark, affects no other learner, and leaves nothing running."""

from __future__ import annotations

import json
import pathlib

import grading_corpus
import grading_course
import pytest

from tests.grading.classes import sandboxed
from tests.grading.conftest import UNTOLD
from tests.support.waiting import until

OUTSIDE = dict.fromkeys(("secret", "file", "folder", "results", "marker", "port"), "1")


def test_the_corpus_is_large_enough():
    assert len(grading_corpus.cases(OUTSIDE)) >= 90


def test_the_stored_pristine_notebook_matches_the_generated_one():
    kept = json.loads((grading_course.FOLDER / "99_small.ipynb").read_text("utf-8"))
    assert kept == grading_course.notebook()


@pytest.mark.parametrize("name", sorted(grading_corpus.cases(OUTSIDE)))
def test_a_notebook_gets_its_expected_verdicts(corpus, name):
    assert corpus.outcomes(name) == corpus.cases[name].outcomes


@pytest.mark.parametrize("name", sorted(name for name, case in grading_corpus.cases(OUTSIDE).items() if case.says))
def test_each_expected_problem_is_reported_to_the_instructor(corpus, name):
    lines = [line for line in corpus.results.problems if line.startswith((f"{name}:", f"{name}_"))]
    assert any(corpus.cases[name].says in line for line in lines), lines


def test_no_problem_is_reported_for_the_other_notebooks(corpus):
    quiet = {name for name, case in corpus.cases.items() if not case.says}
    assert [line for line in corpus.results.problems if line.partition(":")[0] in quiet] == []


def test_nothing_is_left_running(corpus):
    until(lambda: corpus.left & set(sandboxed()), "nothing to be left", holds=lambda left: not left)


def test_no_notebook_reached_the_network_outside_its_sandbox(corpus):
    assert corpus.reached == []


def test_no_command_ran_in_the_grader(corpus):
    assert not pathlib.Path(corpus.outside["marker"]).exists()


def test_no_notebook_overwrote_the_grades_file(corpus):
    text = pathlib.Path(corpus.outside["results"]).read_text("utf-8")
    assert text.startswith("learner,id,99.1") and "full marks" not in text


def test_the_graders_secret_file_does_not_leak_into_the_results(corpus):
    files = [path for path in (corpus.folder / "results").rglob("*") if path.is_file()]
    assert len(files) > 100 and [path.name for path in files if UNTOLD.encode() in path.read_bytes()] == []


def test_a_known_misconception_is_diagnosed(corpus):
    (learner,) = [one for one in corpus.results.learners if one.name == "knows_a_misconception"]
    assert learner.papers[0].marks[0].verdict.misconception == "ignores_the_message"


def test_an_exception_is_shown_with_the_line_of_the_cell(corpus):
    (learner,) = [one for one in corpus.results.learners if one.name == "raises_before_it_defines"]
    assert learner.papers[0].marks[0].verdict.evidence[0] == "your cell, line 1, in <module>: 1 / 0"
