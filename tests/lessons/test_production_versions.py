"""A file in solutions/production/ passes every case, follows its minimal solution, and is never given out."""

import json
import shutil
from html import escape

import pytest

from labsupport.checks import answer_files
from labsupport.checks.run import production_cases
from labsupport.instructor.edition import edition
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook import cells, hints, report
from labsupport.notebook.attempt import Attempt
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.lessons import copied
from tests.support import judging
from tests.support.judging import answer_in, is_right

HARDENED = [one for lesson in catalogue.lessons() for one in lesson.exercises if catalogue.production_version_of(one)]

judge = judging.judge


def answer_to(exercise):
    """Return the production version as an answer in the exercise's cell, where it can use the notebook's names."""
    lesson = catalogue.lesson(exercise.id[:2])
    notebook = json.loads(catalogue.solved_notebook(lesson).read_bytes())
    (cell,) = [cell for cell in notebook["cells"] if cell["id"] == copied.cell_id_of(exercise)]
    cell["source"] = catalogue.production_version_of(exercise)
    return answer_in(json.dumps(notebook).encode(), exercise)


@pytest.mark.long
@pytest.mark.parametrize("name", [pytest.param(one.id, marks=pytest.mark.xdist_group(one.id)) for one in HARDENED])
def test_a_production_version_passes_the_graded_and_the_production_cases(name, judge):
    exercise = catalogue.find(name)
    verdict = once_known(lambda: judge.verdict(exercise, answer_to(exercise), seed=2))
    assert is_right(verdict, None), VerdictCard(verdict).text()
    if titles := production_cases(exercise):
        verdict = once_known(lambda: judge.verdict(exercise, answer_to(exercise), seed=2, only=titles))
        assert is_right(verdict, None), VerdictCard(verdict).text()


def test_every_production_version_is_named_after_an_exercise_or_a_project():
    used = set(map(catalogue.production_version_of, HARDENED))
    paths = catalogue.SOLUTIONS.glob("production/*.py")
    assert [path.name for path in paths if path.read_text("utf-8") not in used] == []


@pytest.fixture
def hardened(tmp_path, monkeypatch):
    """Return an exercise of a small copy of the course, in which its production version adds one line."""
    exercise = catalogue.find("00.1")
    folder = tmp_path / "solutions" / "production"
    folder.mkdir(parents=True)
    (folder / "00.1.py").write_text(f"{catalogue.solution_of(exercise)}\nHARDENING = 1\n")
    shutil.copy(catalogue.solved_notebook(catalogue.lesson("00")), folder.parent)
    monkeypatch.setattr(catalogue, "notebook_folder", lambda lesson: tmp_path / "lessons")
    monkeypatch.setattr(edition, "ROOT", tmp_path)
    return exercise


@pytest.mark.parametrize("outcome", [Outcome.PASS, Outcome.FAIL])
def test_it_follows_the_minimal_solution_as_plain_code_in_its_own_fold(hardened, outcome, monkeypatch, tmp_path):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    production = catalogue.production_version_of(hardened)
    attempt, verdict = Attempt(hardened), Verdict(hardened.id, outcome, "")
    cells._record(attempt, verdict, "digest")
    card = cells._report(attempt, verdict, [])
    asked = cells.hint(hardened.id, solution=True)
    for shown in (card, asked):
        before, fold = shown.html().split("<details><summary>Hardened")
        assert escape(catalogue.solution_of(hardened)) in before and "HARDENING" not in before
        assert "minimal" in fold and escape(production) in fold
    assert production in asked.text()
    assert "HARDENING" not in cells.hint(hardened.id).text() + report._for_report(card).html()


def test_the_tests_of_copied_code_get_the_production_version(hardened):
    assert "HARDENING" in copied.cell("00", "x-00-1")


def test_neither_the_learners_edition_nor_nbgraders_feedback_has_a_production_version(hardened, monkeypatch):
    assert [name for name, data in edition.given_out().items() if b"HARDENING" in data] == []
    monkeypatch.setenv(hints.NBGRADER, "autograde")
    assert hints.available_solution(hardened) == hints.hardened_solution(hardened) == ""


def test_a_production_version_in_a_submitted_clone_is_not_the_learners_module():
    assert not answer_files.is_module("course/solutions/production/05.2.py")
    assert not answer_files.is_module("solutions/production/17.py")
    assert answer_files.is_module("solutions/production/raft.py")
