"""Learners receive the solutions that their instructor has named, and none of another week."""

from __future__ import annotations

import dataclasses
import functools
import json
import random
import zipfile

import nbformat
import pytest

from labsupport import cli
from labsupport.documents import conversion
from labsupport.instructor.edition import edition, handout, release, selection, structure, term
from labsupport.lessons import catalogue
from labsupport.notebook import record
from labsupport.submissions.notebooks import Cell
from labsupport.submissions.written import written_answers
from tests.publish.editing import cells_of
from tests.publish.test_navigation import IDS, generated_weeks, term_file
from tests.support import given
from tests.test_own_exercise import NOTEBOOK, write_course
from tests.workspace.editions import edit, sources
from tests.workspace.test_adapted_course import run

TERM = """\
time_zone = "UTC"
cutoff = "7 days"
[assignments.week-01]
exercises = ["00.1", "01"]
due = "2020-01-07"
[assignments.week-02]
exercises = ["00.2"]
due = "2020-01-14"
[assignments.week-03]
exercises = ["02"]
due = "2999-01-21"
"""


@pytest.fixture(scope="module", autouse=True)
def read_the_course_once():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(structure, "omissions_of", functools.cache(structure.omissions_of))
        yield


@pytest.fixture
def command(tmp_path, monkeypatch, capsys):
    """Return a function that runs `release` without touching lessons/ or copying the package."""
    monkeypatch.setattr(release, "outdated", dict)
    monkeypatch.setattr(release, "_apply", lambda *_: None)
    read = selection._course_files

    def without_package(*arguments):
        return {name: data for name, data in read(*arguments).items() if not name.startswith("labsupport/")}

    monkeypatch.setattr(selection, "_course_files", without_package)
    monkeypatch.setattr(cli.environment, "enter", lambda _: None)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "term.toml").write_text(TERM)

    def call(options, status=0):
        found = cli.main(["release", "--for-learners", "course", *options.split()])
        output = "".join(capsys.readouterr())
        assert found == status, output
        return output

    return call


def strings_in(value):
    if isinstance(value, (dict, list)):
        return [text for one in (value.values() if isinstance(value, dict) else value) for text in strings_in(one)]
    return [str(value)]


@functools.cache
def lines_of(name, data):
    texts = strings_in(json.loads(data)) if name.endswith((".json", ".ipynb")) else [data.decode(errors="replace")]
    return {line.strip() for text in texts for line in text.splitlines()}


def lines_in(files):
    return set().union(*(lines_of(name, data) for name, data in files.items()))


def code_lines(ids):
    versions = (catalogue.solution_of, catalogue.production_version_of)
    return {line.strip() for one in ids for version in versions for line in version(catalogue.find(one)).splitlines()}


def shown_in(folder):
    cells = [
        cell for path in sorted(folder.glob("lessons/**/*.ipynb")) for cell in json.loads(path.read_bytes())["cells"]
    ]
    return [cell["id"].removeprefix("solution-") for cell in cells if cell["id"].startswith("solution-")]


@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 12))])
def test_no_file_of_an_edition_has_another_weeks_solution(tmp_path, seed):
    rng = random.Random(seed)
    project = rng.choice(["17", "18"])
    cut = rng.randint(1, 3)
    weeks = [week for week in generated_weeks(rng) if not week[0].startswith(project)]
    weeks += [IDS[project][:cut], IDS[project][cut : rng.randint(4, 6)], ["T.2", "T.4"], ["T.5"]]
    _, plan = term.read(term_file(tmp_path, weeks))
    public = lines_in(edition.given_out((), plan))
    assigned = {one for week in weeks for one in week}
    projects = {lesson.number for lesson in catalogue.lessons() if lesson.project_file}
    assert code_lines(IDS[project]) - public
    everything = code_lines(one.id for lesson in catalogue.assignable() for one in lesson.exercises)
    order = rng.sample(range(len(weeks)), len(weeks))
    within_project = min(order.index(len(weeks) - 4), order.index(len(weeks) - 3)) + 1
    for count in (within_project, len(weeks) - 1):
        ids = handout.named([f"week-{index + 1}" for index in order[:count]], plan)
        received = lines_in(edition.given_out((), dataclasses.replace(plan, solutions=ids)))
        closed = {one for index in order[:count] for one in weeks[index]}
        open_projects = {one[:2] for one in assigned - closed} & projects
        expected = code_lines(one for one in closed if one[:2] not in open_projects)
        assert (received & everything) - public == expected - public


@pytest.mark.parametrize("version", ["solution_of", "production_version_of"])
def test_a_solution_that_contains_another_waits_for_it(command, tmp_path, monkeypatch, version):
    original = getattr(catalogue, version)
    other = catalogue.solution_of(catalogue.find("00.2"))
    monkeypatch.setattr(catalogue, version, lambda one: original(one) + f"\n{other}" * (one.id == "01.1"))
    output = command("--term term.toml --solutions week-01")
    assert "week-01 (01.1) would give away week-02 (00.2)" in output
    assert shown_in(tmp_path / "course") == ["00-1", "01-2", "01-3"]
    command("--term term.toml --solutions week-02")
    assert shown_in(tmp_path / "course") == ["00-1", "00-2", "01-1", "01-2", "01-3"]


def test_solutions_stay_until_they_are_withdrawn_or_a_new_term_begins(command, tmp_path):
    command("--term term.toml --solutions week-01 week-02")
    before = (tmp_path / "course.zip").read_bytes()
    for options, error in {
        "--term term.toml --solutions week-1": "choose from week-01, week-02, week-03",
        "--term term.toml --solutions 02": "choose from week-01",
        "--term term.toml --solutions 09": "which learners lack",
        "--term term.toml --solutions week-03 --despite-late-work": "open until 2999-01-21",
        "--solutions week-03": "with --term",
    }.items():
        assert error in command(options, status=2)
    command("--term term.toml")
    assert (tmp_path / "course.zip").read_bytes() == before

    command("--term term.toml --solutions none week-02")
    assert shown_in(tmp_path / "course") == ["00-2"]
    command("--term term.toml --solutions week-01")
    partly_dated = TERM.replace("2020-01-07", "2999-01-07").replace('due = "2020-01-14"', "")
    (tmp_path / "term.toml").write_text(partly_dated)
    assert "withdrawing the solutions to week-01 (00.1, 01.1, 01.2, 01.3), week-02" in command("--term term.toml")
    assert shown_in(tmp_path / "course") == []
    assert catalogue.handed_out(tmp_path / "course") == {}


def test_a_workshop_gets_its_solutions_and_no_lesson(command, tmp_path):
    command("--lessons tour")
    assert "only the tour" in command("--solutions tour")
    assert shown_in(tmp_path / "course") == [f"T-{number}" for number in range(1, 8)]


def test_without_a_term_a_project_waits_for_all_milestones(command, tmp_path):
    assert "would give away 18.3, 18.4" in command("--lessons 18 --solutions 18.1,18.2 00")
    assert shown_in(tmp_path / "course") == ["00-1", "00-2"]


def test_a_learner_updates_reads_the_solutions_and_earns_nothing_from_them(tmp_path, monkeypatch):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    later = [f"{folder}/{lesson.notebook}" for lesson in catalogue.lessons()[1:] for folder in ("lessons", "solutions")]
    clone = given.copy_course(tmp_path / "clone", "tests/", *later)
    own = write_course(tmp_path / "own")
    with cells_of(own / "solutions" / NOTEBOOK) as cells:
        cells.insert(2, nbformat.v4.new_code_cell("EXAM_VARIANT", metadata={"tags": ["exercise", "instructor-only"]}))
    policy = tmp_path / "results" / "term.toml"
    policy.parent.mkdir()
    policy.write_text(TERM.replace('"01"', '"50"').replace('"02"', '"tour"'))
    hand_out = ("release", "--for-learners", tmp_path / "course", "--term", policy, "--extra", own)
    run(clone, "release")
    run(clone, *hand_out, "--lessons", "50")
    with zipfile.ZipFile(tmp_path / "course.zip") as archive:
        archive.extractall(tmp_path / "home")
    learner = tmp_path / "home" / "course"
    notebook = learner / "lessons/00_start_here.ipynb"
    first, second = (catalogue.solution_of(catalogue.find(one)).strip() for one in IDS["00"])
    wrong = first.replace("ctx.reply", "print")
    edit(notebook, **{"x-00-1": wrong})
    assert shown_in(learner) == []

    assert "has the solutions to week-01 (00.1, 50.1)" in run(clone, *hand_out, "--solutions", "week-01")
    assert "below your answer to 00.1, 50.1." in run(learner, "update", tmp_path / "course.zip")
    cells = list(sources(notebook).values())
    assert first in cells[cells.index(wrong) + 1]
    assert "ctx.save" in sources(learner / "lessons" / NOTEBOOK)["solution-50-1"]
    assert first in run(learner, "hint", "00.1", "--solution")
    assert second not in run(learner, "hint", "00.2", "--solution")

    (tmp_path / "class").mkdir()
    run(learner, "pack", "00", "--out", tmp_path / "class" / "ada.zip")
    graded = json.loads(run(clone, "grade", tmp_path / "class", "--out", policy.parent, "--extra", own, "--json"))
    assert {paper["points"] for paper in graded["learners"][0]["lessons"]} == {0}

    run(clone, *hand_out, "--solutions", "week-02")
    assert "below your answer to 00.2." in run(learner, "update", tmp_path / "course.zip")
    assert shown_in(learner) == ["00-1", "00-2", "50-1"]
    assert sources(notebook)["x-00-1"] == wrong


def test_the_review_does_not_take_a_solution_for_a_written_answer(command, tmp_path):
    command("--lessons 00 --solutions 00.1")
    cells = sources(tmp_path / "course/lessons/00_start_here.ipynb")
    question = Cell("why", "", (conversion.WRITTEN_ANSWER,), conversion.TEXT_STUB)
    submitted = [dataclasses.replace(question, source="Mine."), Cell("solution-00-1", "", (), cells["solution-00-1"])]
    assert [one.text for one in written_answers([question], submitted)] == ["Mine."]
