"""Every sample of the real suite covers each exercise, diagnosis, lesson and stored format."""

import json
import re
import subprocess
import sys

import pytest

from labsupport.lessons import catalogue
from tests.selection.sample import Candidate, sample, sizes
from tests.selection.sources import ROOT
from tests.support.exercise_folders import FOLDERS

OF_FORMATS = (
    "tests/grading/test_formats.py",
    "tests/releases/test_json_keys.py",
    "tests/releases/test_progress_record.py",
    "tests/releases/test_working_folder.py",
    "tests/workspace/test_distribution.py",
)
COLLECT = """
import json, pathlib, sys, pytest

class Writer:
    def pytest_collection_finish(self, session):
        from tests.selection.sample import Candidate
        pathlib.Path(sys.argv[1]).write_text(json.dumps([Candidate.of(item) for item in session.items]))

sys.exit(pytest.main(["--collect-only", "-qq", *sys.argv[2:]], plugins=[Writer()]))
"""


@pytest.fixture(scope="module")
def tests(tmp_path_factory):
    result = tmp_path_factory.mktemp("collected") / "tests.json"
    paths = ["tests/checks/test_answers.py", "tests/lessons/test_lessons.py", "tests/releases", *OF_FORMATS]
    subprocess.run([sys.executable, "-c", COLLECT, result, *paths], cwd=ROOT, check=True)
    return [Candidate(*row) for row in json.loads(result.read_bytes())]


@pytest.fixture(scope="module", params=[0, 1, 2, 977, 54321])
def chosen(tests, request):
    return {test.nodeid for test in sample(tests, request.param)}


def inputs(chosen, function):
    return {match[1] for nodeid in chosen if (match := re.search(rf"::{function}\w*\[(.*)\]", nodeid))}


def test_each_exercise_has_a_right_answer_and_one_for_each_diagnosis(chosen):
    answers = inputs(chosen, "test_a_stored_answer") | inputs(chosen, "test_fails_a_production_case")
    for lesson in catalogue.lessons():
        for exercise in lesson.exercises:
            names = {answer.partition("-")[2] for answer in answers if answer.startswith(f"{exercise.id}-")}
            folders = [FOLDERS / name / "right" for name in (exercise.id, lesson.number)]
            right = {path.stem for folder in folders for path in folder.glob("*.py")}
            assert names & right, exercise.id
            assert {name.partition("-")[0] for name in names - right} >= set(exercise.misconceptions), exercise.id


def test_each_lesson_runs_whole(chosen):
    assert inputs(chosen, "test_a_lesson_runs_as_it_is_given_out") >= {one.notebook for one in catalogue.lessons()}


def test_each_stored_format_is_read_and_a_notebook_of_the_last_release_is_graded(tests, chosen):
    assert {test.nodeid for test in tests if test.nodeid.startswith(OF_FORMATS)} <= chosen
    assert inputs(chosen, "test_a_released_notebook_gets_full_marks")


def test_most_long_tests_are_left_out_and_no_other(tests, chosen):
    long = {test.nodeid for test in tests if test.is_long}
    assert {test.nodeid for test in tests} - chosen <= long
    assert len(chosen & long) < len(long) / 4


def test_consecutive_seeds_reach_every_test(tests):
    assert set().union(*(sample(tests, seed) for seed in range(100, 152))) == set(tests)


@pytest.mark.parametrize("first_seed", [0, 977])
def test_the_costliest_pools_take_turns_and_run_whole(first_seed):
    prefixes = [prefix for prefix, size in sizes().items() if size == "turn"]
    pools = {frozenset(Candidate(f"tests/{prefix}[{n}]", is_long=True) for n in range(3)) for prefix in prefixes}
    tests = [test for pool in pools for test in pool]
    assert len(pools) > 1
    assert {frozenset(sample(tests, first_seed + turn)) for turn in range(len(pools))} == pools
