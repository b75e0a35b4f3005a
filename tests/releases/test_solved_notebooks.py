"""The solved notebooks of the releases since 998f4f2 still run against the current package and keep their marks.

The files in the folders of those names are copies from the releases. Never edit them: they stand for learners' work.
A folder omits what an earlier one holds: unchanged files, case titles and misconception IDs.
"""

from __future__ import annotations

import json
import shutil

import nbformat
import pytest

from labsupport.checks.run import first_titles
from labsupport.grading.assembly import similarity
from labsupport.lessons import catalogue
from labsupport.publish import versions
from labsupport.workspace import merge
from tests.lessons.kernel import ROOT, opened, scratch  # noqa: F401
from tests.lessons.shown import complaints, verdicts
from tests.releases.fingerprints import released_runs
from tests.releases.notebooks import each_notebook, errors_outside_checks, marks_of
from tests.releases.stored import FOLDER, files_of, label_of, name_of, release_of, tour_of

TOTAL_POINTS = {
    "998f4f2": 173,
    "aa70063": 264,
    "090d672": 306,
    "308d9e2d": 306,
    "57ba8c3f": 306,
    "26eb0237": 306,
    "6d70f25b": 306,
    "e0ac5953": 306,
    "b34085e9": 306,
    "199ea30b": 306,
    "e7fed467": 306,
}
NOTEBOOKS = [path for release in TOTAL_POINTS for path in sorted(files_of(release).glob("[0-9]*.ipynb"))]
PRIMERS = [path for release in TOTAL_POINTS for path in files_of(release).glob("primer.ipynb")]
TOURS = [path for release in TOTAL_POINTS for path in tour_of(release)]

every_release = pytest.mark.parametrize("release", TOTAL_POINTS)
every_notebook = pytest.mark.parametrize("path", [*NOTEBOOKS, *PRIMERS, *TOURS], ids=label_of)


def recorded(release, name):
    return json.loads((FOLDER / release / f"{name}.json").read_text("utf-8"))


def assert_full_marks(path, release, lesson, tmp_path):
    expected = {exercise: points for exercise, points in recorded(release, "points").items() if exercise[:2] == lesson}
    marks = {exercise: mark for exercise, mark in marks_of(path, tmp_path).items() if exercise in expected}
    summaries = [mark.verdict.summary for mark in marks.values()]
    assert {exercise: mark.points for exercise, mark in marks.items()} == expected != {}, summaries


@every_release
def test_every_exercise_of_the_release_is_worth_the_same_points(release):
    points = recorded(release, "points")
    assert {exercise: catalogue.find(exercise).points for exercise in points} == points
    assert sum(points.values()) == TOTAL_POINTS[release]
    assert {exercise[:2] for exercise in points} == {path.name[:2] for path in files_of(release).glob("[0-9]*.ipynb")}


@pytest.mark.parametrize(
    "release", ["aa70063", "090d672", "57ba8c3f", "26eb0237", "6d70f25b", "e0ac5953", "199ea30b", "e7fed467"]
)
def test_every_released_misconception_id_still_exists(release):
    # Only a removed production case gave this diagnosis, and the result of such a case is neither graded nor recorded.
    removed = {"04.1": {"drains_before_the_unsub"}}
    for exercise, names in recorded(release, "misconceptions").items():
        assert set(names) - set(catalogue.find(exercise).misconceptions) <= removed.get(exercise, set()), exercise


@every_notebook
def test_a_released_cell_keeps_its_id_unless_its_passage_was_cut(path):
    current = {cell.id for cell in nbformat.read(catalogue.SOLUTIONS / name_of(path), 4).cells}
    gone = [cell for cell in nbformat.read(path, 4).cells if cell.id not in current]
    cut = set(json.loads((FOLDER / "cut_cells.json").read_text("utf-8")).get(path.stem, "").split())
    assert {cell.id for cell in gone} <= cut
    assert not cut & current, "the ID of a cut cell must not be reused"
    # The grader finds answers, checks and message classes by the IDs of their cells.
    assert [cell.id for cell in gone if {"exercise", "check"} & set(cell.metadata.get("tags", []))] == []
    assert [cell.id for cell in gone if cell.cell_type == "code" and "@message" in cell.source] == []


@pytest.mark.parametrize(
    "path",
    [path for path in (*NOTEBOOKS, *TOURS) if release_of(path) not in ("998f4f2", "aa70063", "090d672", "308d9e2d")],
    ids=label_of,
)
def test_an_update_keeps_what_a_learner_typed_into_a_cut_cell(path):
    old = json.loads(path.read_bytes())
    new = json.loads((catalogue.SOLUTIONS / name_of(path)).read_bytes())
    base = {cell["id"]: versions.cell_digest(cell) for cell in old["cells"]}
    cut = [cell for cell in old["cells"] if cell["id"] not in {each["id"] for each in new["cells"]}]
    for cell in cut:
        cell["source"] = f"{versions.source_of(cell)}\n# My note"
    assert merge.merge(old, new, base).data.count(b"# My note") == len(cut)


@pytest.mark.parametrize("release", ["998f4f2", "aa70063", "090d672", "308d9e2d", "26eb0237"])
def test_replay_still_knows_every_case_title_of_the_release(release):
    for exercise, titles in recorded(release, "case_titles").items():
        known = first_titles(catalogue.find(exercise)._checker)
        assert set(titles) <= {*known, *known.values()}, exercise


def test_the_similarity_search_knows_the_code_that_the_release_gave_out():
    assert json.loads(similarity.RELEASED_RUNS.read_text("utf-8")) == released_runs()


@each_notebook([*NOTEBOOKS, *PRIMERS], by_default=("998f4f2/02", "aa70063/00"))
@pytest.mark.usefixtures("scratch")
def test_a_released_notebook_runs_without_errors(path, tmp_path):
    assert errors_outside_checks(path, tmp_path) == []


@each_notebook(TOURS, by_default=("e0ac5953/tour/3",))
@pytest.mark.usefixtures("scratch")
def test_a_released_notebook_of_the_tour_runs_and_passes_its_check(path, tmp_path):
    shutil.copytree(ROOT / "lessons" / "idl", tmp_path / "lessons" / "idl")
    (tmp_path / "lessons" / "tour").mkdir()
    with opened(path, tmp_path / "lessons" / "tour") as book:
        book.execute()
    cells = [cell for cell in book.nb.cells if cell.cell_type == "code"]
    assert complaints(cells) == []
    assert list(verdicts(cells).values()) == ["pass"]


# In the second tier, tests/checks/test_answers.py judges every solution that differs from the newer ones. So the
# grader gets only one notebook of each release, and each lesson's oldest notebook, which differs most from today's.
ONE_OF_EACH_RELEASE = (
    "e7fed467/00",
    "199ea30b/00",
    "b34085e9/00",
    "e0ac5953/00",
    "6d70f25b/00",
    "26eb0237/00",
    "57ba8c3f/00",
    "308d9e2d/00",
    "090d672/04",
    "aa70063/00",
    "998f4f2/00",
)
OLDEST = {path.name: path for path in reversed(NOTEBOOKS)}.values()
GRADED = [path for path in NOTEBOOKS if path in OLDEST or f"{path.parent.name}/{path.name[:2]}" in ONE_OF_EACH_RELEASE]


@each_notebook(GRADED, by_default=ONE_OF_EACH_RELEASE)
def test_a_released_notebook_gets_full_marks(path, tmp_path):
    assert_full_marks(path, path.parent.name, path.name[:2], tmp_path)


@pytest.mark.long
@pytest.mark.parametrize(("lesson", "name"), [("17", "raft.py"), ("18", "sharded_store.py")])
def test_a_released_project_file_gets_full_marks(lesson, name, tmp_path):
    assert_full_marks(FOLDER / "aa70063" / "projects" / name, "aa70063", lesson, tmp_path)
