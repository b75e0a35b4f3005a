"""The planning tables are current, their routes can be followed, and the grader accepts their term files."""

import argparse
import json
import re
import shutil

import pytest

from labsupport.environment import ROOT
from labsupport.instructor.edition import outlines, planning, release
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.instructor.grading.reports import summary
from labsupport.lessons import catalogue
from tests.test_tidy import teaches

PAGE = (ROOT / planning.PAGE).read_text("utf-8")
TOUR_HOURS = 0.5
LESSONS = {lesson.number: lesson for lesson in catalogue.lessons()}
OUTLINES = {number: outlines.read(lesson) for number, lesson in LESSONS.items()}


def generated(request: str) -> re.Match[str]:
    """Return the generated part whose request contains these words."""
    return next(part for part in planning.PART.finditer(PAGE) if request in part["request"])


def table_of(route: str) -> str:
    """Return the table of a route on the page, or of a ready term, of which the page may have only a summary."""
    if route == "route":
        return generated(route)[0]
    return planning._generate(f"term terms/{route}.toml", OUTLINES, ROOT / "docs")


def exercises_in(text: str) -> list[str]:
    """Return the IDs of the exercises that the links in `text` assign, in order."""
    items = re.findall(r"\[(\d\d(?:\.\d)?) ", text)
    return [one.id for item in items for one in LESSONS[item[:2]].exercises if one.id.startswith(item)]


def test_the_page_is_current(tmp_path):
    shutil.copytree(ROOT / "docs" / "terms", tmp_path / "terms")
    emptied = planning.PART.sub(r"<!-- generated: \g<request> -->\n<!-- end -->", PAGE)
    assert "| Hours |" not in emptied
    (tmp_path / "teaching.md").write_text(emptied, "utf-8")
    assert planning.page(tmp_path / "teaching.md") == PAGE, "run python3 -m labsupport release"


@pytest.mark.parametrize("number", LESSONS)
def test_a_lesson_states_everything_that_the_page_shows(number):
    outline = OUTLINES[number]
    assert outline.objectives and outline.systems
    assert bool(outline.readings) == teaches(number)
    assert 1 <= outline.hours.low < outline.hours.high <= 25
    assert outline.prerequisites or number == "00"
    assert all(prerequisite < number for prerequisite in outline.prerequisites)


def test_the_websites_outlines_have_no_empty_part():
    page = planning.outlines_page()
    assert planning.NOT_STATED not in page
    assert page.count("**Readings.**\n\n- ") == page.count("**Readings.**") == sum(map(teaches, LESSONS))


def test_an_outline_has_the_values_in_the_notebook():
    assert OUTLINES["00"].hours == (1, 2)  # The notebook states minutes.
    assert OUTLINES["00"].systems == "etcd (three nodes)"
    assert OUTLINES["05"].hours == (2.5, 4)
    assert "Clean up" not in OUTLINES["05"].readings
    assert OUTLINES["18"].prerequisites == ("07", "10", "15")


@pytest.mark.parametrize("route", ["route", "10-weeks", "12-weeks", "14-weeks"])
def test_a_route_takes_prerequisites_and_earlier_milestones_first(route):
    order = exercises_in(table_of(route))
    assert len(order) == len(set(order)) > 0
    for position, exercise_id in enumerate(order):
        outline = OUTLINES[exercise_id[:2]]
        needed = {one.id for number in outline.prerequisites for one in LESSONS[number].exercises}
        needed |= {one.id for one in outline.lesson.exercises if one.id < exercise_id}
        assert needed <= set(order[:position]), exercise_id


@pytest.mark.parametrize("weeks", [10, 12, 14])
def test_the_grader_assigns_the_stated_work_hours_and_weight_each_week(weeks, tmp_path):
    shutil.copy(ROOT / "docs" / "terms" / f"{weeks}-weeks.toml", tmp_path / "term.toml")
    policy = PolicyFile(tmp_path).policy(LESSONS)
    *assignments, exam = policy.assignments
    printed_weights = {name: weight for name, *_, weight in summary.plan(policy)}
    table = generated(f"{weeks}-weeks")
    text = table_of(f"{weeks}-weeks")
    assert text.splitlines()[-1] in table[0]
    assert f"| {exam.title} |  | {printed_weights[exam.name]} |" in text
    limit = float(re.findall(r"more\sthan\s(\S+)\shours", PAGE[: table.start()])[-1])
    rows = re.findall(r"^\| (\d+) \| (.+) \| (\S+) to (\S+) \| (\S+%) \|$", text, re.MULTILINE)
    assert len(rows) == weeks
    assert sum(assignment.rules.weight for assignment in assignments) == 100
    for assignment, (week, work, low, high, weight) in zip(assignments, rows, strict=True):
        assert assignment.name == f"week-{int(week):02}"
        assert assignment.ids == set(exercises_in(work))
        assert printed_weights[assignment.name] == weight
        shares = {number: part.points / LESSONS[number].points for number, part in assignment.parts.items()}
        for end, stated in enumerate((low, high)):
            hours = sum(share * OUTLINES[number].hours[end] for number, share in shares.items())
            assert float(stated) == pytest.approx(hours, abs=0.251)
            assert hours + TOUR_HOURS * work.count("[tour ") <= limit


@pytest.mark.parametrize("number", [number for number in LESSONS if number <= "14"])
def test_a_lesson_of_part_one_builds_on_the_tour(number):
    assert OUTLINES[number].tour


@pytest.mark.parametrize(("weeks", "first_weeks"), [(10, "1 2 3 3 4"), (12, "1 2 4 6 8 5 11"), (14, "1 2 3 3 4")])
def test_a_term_prepares_with_each_notebook_of_the_tour_in_the_first_week_that_needs_it(weeks, first_weeks):
    in_table = re.findall(r"(?m)^\| (\d+) \| ([^|]*)", table_of(f"{weeks}-weeks"))
    policy = (ROOT / "docs" / "terms" / f"{weeks}-weeks.toml").read_text("utf-8")
    in_file = re.findall(r"week-(\d+)\]\n# Preparation(.+)", policy)
    for rows in (in_table, in_file):
        listed = sorted((int(stop), int(week)) for week, text in rows for stop in re.findall(r"tour (\d)", text))
        assert listed == list(enumerate(map(int, first_weeks.split()), start=1))


def test_the_readme_states_the_size_of_the_course():
    readme = " ".join((ROOT / "README.md").read_text("utf-8").split())
    exercises = [exercise for lesson in LESSONS.values() for exercise in lesson.exercises]
    assert f"{len(LESSONS)} lessons with {len(exercises)} exercises" in readme
    assert f"{sum(not exercise.needs_servers for exercise in exercises)} of the exercises" in readme


def test_a_draft_without_an_outline_does_not_stop_the_release(tmp_path, monkeypatch):
    (tmp_path / "draft.ipynb").write_text('{"cells": []}')
    monkeypatch.setattr(catalogue, "solved_notebook", lambda lesson: tmp_path / "draft.ipynb")
    page = planning.page(ROOT / planning.PAGE) + planning.outlines_page()
    assert "| not stated |" in page
    assert "not stated hours" not in page


def test_an_outline_omits_the_cells_for_instructors(tmp_path, monkeypatch):
    cell = {"cell_type": "markdown", "metadata": {"tags": ["instructor-only"]}, "source": "## Further reading\n- Exam"}
    (tmp_path / "draft.ipynb").write_text(json.dumps({"cells": [cell]}))
    monkeypatch.setattr(catalogue, "solved_notebook", lambda lesson: tmp_path / "draft.ipynb")
    assert outlines.read(LESSONS["00"]).readings == ""


@pytest.mark.parametrize("removed", ["package", "notebook"])
@pytest.mark.parametrize("number", ["02", "17"])
def test_a_fork_without_a_lesson_gets_all_tables_without_it(number, removed, monkeypatch, tmp_path):
    gone = LESSONS[number]
    solved_notebook = catalogue.solved_notebook
    if removed == "package":
        monkeypatch.setattr(catalogue, "lessons", lambda: tuple(one for one in LESSONS.values() if one is not gone))
    else:
        monkeypatch.setattr(
            catalogue, "solved_notebook", lambda one: tmp_path / "absent" if one is gone else solved_notebook(one)
        )
    page = planning.page(ROOT / planning.PAGE) + planning.outlines_page()
    assert gone.notebook not in page
    table = planning._generate("term terms/14-weeks.toml", planning._read_course(), ROOT / "docs")
    assert re.search(rf"\| {number}(\.1)? \(not in this course\)", table)
    assert page.count("This route takes") == 4
    assert page.count("**Objectives.**") == len(LESSONS) - 1


@pytest.fixture
def release_with(tmp_path, monkeypatch):
    """Return a function that releases a course with one part and one term file, and returns its planning page."""
    for folder in ("docs", "lessons", "solutions"):
        (tmp_path / folder).mkdir()
    shutil.copy(release.SOLUTIONS / "00_start_here.ipynb", tmp_path / "solutions")
    monkeypatch.setattr(release, "ROOT", tmp_path)
    monkeypatch.setattr(release, "LESSONS", tmp_path / "lessons")
    monkeypatch.setattr(release, "SOLUTIONS", tmp_path / "solutions")

    def run(part, term):
        (tmp_path / "docs" / "term.toml").write_text(term)
        (tmp_path / planning.PAGE).write_text(f"<!-- generated: {part} -->\nold table\n<!-- end -->")
        assert release.main(argparse.Namespace(for_learners=None)) == 0
        assert (tmp_path / "lessons" / "00_start_here.ipynb").exists()
        assert release.outdated() == {}
        return (tmp_path / planning.PAGE).read_text("utf-8")

    return run


@pytest.mark.parametrize(
    ("term", "weights"),
    [
        ("[assignments.00]\n[assignments.01]\nweight = 3", ["25%", "75%"]),
        ('[assignments.a]\nexercises = 0\n[assignments.b]\nexercises = [1.1, "01.3"]', ["by points"] * 2),
    ],
)
def test_a_term_file_has_the_graders_defaults(release_with, tmp_path, term, weights):
    page = release_with("term term.toml", term)
    assignments = PolicyFile(tmp_path / "docs").policy(LESSONS).assignments
    assert exercises_in(page) == [one for assignment in assignments for one in sorted(assignment.ids)]
    assert re.findall(r"^\| \d .* \| (.+) \|$", page, re.MULTILINE) == weights


@pytest.mark.parametrize(
    ("part", "term", "cause"),
    [
        ("slides", "", "kinds of part"),
        ("term absent.toml", "", "No such file"),
        ("term term.toml", "[assignments", "line 1"),
        ("term term.toml", "[assignments.a]\nweight = 1\nweight = 2", "already exists"),
        ("term term.toml", "", "one table per week"),
        ("term term.toml", "[[assignments]]", "one table per week"),
        ("term term.toml", "[assignments]\na = 1", "one table per week"),
    ],
)
def test_a_wrong_part_is_explained_and_does_not_stop_the_release(release_with, capsys, part, term, cause):
    assert "old table" not in release_with(part, term)
    assert cause in capsys.readouterr().err
