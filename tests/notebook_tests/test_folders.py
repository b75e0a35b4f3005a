"""The README's pytest command checks a learner's answers in a clone and in the learners' edition.

tests/packaging/test_installed.py does the same in a working folder.
"""

import re
import shutil

import pytest

from labsupport.documents import edition_files
from labsupport.instructor.edition import edition
from labsupport.lessons import catalogue
from tests.lessons.edited_solution import full_source
from tests.notebook_tests.learner import (
    README_COMMAND,
    RIGHT_WRONG_AND_NONE,
    TOUR_TASKS,
    outcomes,
    run,
    save_right_wrong_and_no_answer,
    workflow_step,
)
from tests.support import given
from tests.support.manual import DOCS, code_lines
from tests.workspace.editions import edit, snapshot, sources

PYTEST = ("-m", "labsupport", "pytest")


@pytest.fixture
def clone(tmp_path):
    return given.copy_course(tmp_path / "course", "tests/")


@pytest.fixture
def learners_edition(tmp_path):
    edition.write(tmp_path / "course", catalogue.chosen_lessons("04"))
    return tmp_path / "course"


@pytest.mark.parametrize("kind", ["clone", "learners_edition"])
def test_a_right_a_wrong_and_no_answer_give_a_pass_a_failure_and_a_skip(kind, request, monkeypatch):
    course = request.getfixturevalue(kind)
    monkeypatch.delenv("LAB_PROGRESS_FILE")
    save_right_wrong_and_no_answer(course)
    before = snapshot(course / "lessons")
    done = run(course, *README_COMMAND[1:], PYTHONDONTWRITEBYTECODE="1")
    assert (done.returncode, outcomes(done.stdout)) == (1, RIGHT_WRONG_AND_NONE), done.stdout + done.stderr
    assert re.search(r"^FAILED .*\[04\.1\] - Failed: FAIL 04\.1", done.stdout, re.M), done.stdout
    assert snapshot(course / "lessons") == before
    assert "no answer to them yet: 1." in done.stdout and "pytest solutions" not in done.stdout


@pytest.mark.parametrize("command", [("-m", "pytest"), PYTEST], ids=" ".join)
def test_a_run_of_only_skipped_answers_says_why_and_names_the_solutions(clone, command):
    done = run(clone, *command, "lessons", "-k", "tour")
    reason, advice, _count = done.stdout.splitlines()[-3:]
    assert done.returncode == 0 and "no answer" in reason and "pytest solutions" in advice, done.stdout


@pytest.mark.parametrize("ending", ["pytest.skip('later')", "raise KeyboardInterrupt"])
def test_missing_answers_are_not_blamed_for_another_skip_or_an_interrupted_run(clone, ending):
    (clone / "lessons" / "test_mine.py").write_text(f"import pytest\ndef test_mine():\n    {ending}\n")
    done = run(clone, "-m", "pytest", "lessons", "-k", "T.1 or mine")
    assert " skipped" in done.stdout.splitlines()[-1] and "no answer to them yet: 1." in done.stdout, done.stdout


def test_the_command_also_works_in_the_folder_in_which_jupyterlab_opens_its_terminal(clone):
    done = run(clone / "lessons", *README_COMMAND[1:], PYTHONPATH=str(clone))
    assert (done.returncode, [*outcomes(done.stdout)]) == (0, ["04.1", "04.2", "04.3"]), done.stdout + done.stderr


def test_a_folder_from_before_these_tests_asks_for_an_update_instead_of_testing_the_examples(clone):
    for name in edition_files.LESSON_TESTS:
        (clone / "lessons" / name).unlink()
    done = run(clone, *PYTEST, "--collect-only", "lessons")
    assert done.returncode == 2 and "labsupport update" in done.stderr, done.stdout + done.stderr


def test_plain_pytest_runs_the_same_tests_against_the_solutions(clone):
    done = run(clone, "-m", "pytest", "solutions", "-k", "02.1")  # This answer imports generated modules.
    assert (done.returncode, outcomes(done.stdout)) == (0, {"02.1": "PASSED"}), done.stdout + done.stderr


def test_the_tours_solutions_pass(clone):
    done = run(clone, *PYTEST, "solutions", "-k", "tour")
    assert outcomes(done.stdout) == dict.fromkeys(TOUR_TASKS, "PASSED"), done.stdout + done.stderr


def test_the_tours_saved_answers_run_in_its_folder_and_a_removed_notebook_is_not_missed(learners_edition):
    first, second, third, *_, last = sorted(learners_edition.glob("lessons/tour/*.ipynb"))
    right = sources(given.ROOT / "solutions/tour" / first.name)["x-T-1"]
    first.with_name("mine.py").write_text(f"import time\n{right}")
    [name] = catalogue.find("T.1").takes
    edit(first, **{"x-T-1": f"from mine import {name}"})
    uses_generated_module = "def greet(stub, request: hello_pb2.HelloRequest):\n"
    edit(second, **{"x-T-2": uses_generated_module + catalogue.solution_of(catalogue.find("T.2")).partition("\n")[2]})
    edit(third, **{"x-T-3": f"async def {catalogue.find('T.3').takes[0]}(*arguments):\n    raise ValueError"})
    last.unlink()
    done = run(learners_edition, *PYTEST, "lessons", "-k", "tour")
    expected = dict.fromkeys(TOUR_TASKS[:-1], "SKIPPED") | {"T.1": "PASSED", "T.2": "PASSED", "T.3": "FAILED"}
    assert outcomes(done.stdout) == expected, done.stdout + done.stderr


def test_pytest_without_a_path_finds_only_the_exercises_in_the_edition(learners_edition):
    done = run(learners_edition, "-m", "pytest")
    assert done.returncode == 0 and "= 12 skipped in" in done.stdout, done.stdout + done.stderr
    assert "no answer" in done.stdout and "pytest solutions" not in done.stdout  # The edition has no solutions.


def test_the_editions_workflow_tests_the_released_lessons_and_requires_the_assigned_ones(learners_edition):
    path = learners_edition / edition_files.WORKFLOW

    def push():
        command, variables = workflow_step(learners_edition)
        return run(learners_edition, *command[1:], **variables)

    done = push()
    assert done.returncode == 0, done.stdout + done.stderr
    assert outcomes(done.stdout) == dict.fromkeys([*TOUR_TASKS, "00.1", "00.2", "04.1", "04.2", "04.3"], "SKIPPED")
    assert "examples" not in done.stdout

    path.write_text(path.read_text("utf-8").replace('LAB_REQUIRED: ""', 'LAB_REQUIRED: "0"'), "utf-8")
    edition.write(learners_edition, catalogue.chosen_lessons("05"))  # A later release keeps the instructor's setting.
    edit(learners_edition / "lessons/04_nats.ipynb", **{"x-04-1": "def subscriber(:"})
    done = push()
    tested = {exercise: outcome for exercise, outcome in outcomes(done.stdout).items() if outcome != "SKIPPED"}
    assert (done.returncode, tested) == (1, dict.fromkeys(["00.1", "00.2", "04.1"], "FAILED"))
    assert "Failed: NOT STARTED 00.1" in done.stdout and "was not tested" not in done.stdout

    done = run(learners_edition, *PYTEST, LAB_REQUIRED="tour")
    assert outcomes(done.stdout) == dict.fromkeys(TOUR_TASKS, "FAILED")
    assert "Your work in 04 was not tested" in done.stdout

    done = run(learners_edition, *PYTEST, LAB_REQUIRED="42")
    assert done.returncode == 2 and "LAB_REQUIRED is '42'. There is no lesson 42." in done.stdout


@pytest.mark.long
def test_the_manuals_own_test_passes_the_reference_solution_and_fails_a_wrong_answer(clone):
    (clone / "lessons/test_ring.py").write_text("\n".join(code_lines(DOCS / "teaching.md", "python")))
    notebook = clone / "lessons/07_key_value.ipynb"
    edit(notebook, **{"x-07-1": sources(clone / "solutions" / notebook.name)["x-07-1"]})
    done = run(clone, *PYTEST, "lessons/test_ring.py")
    assert done.returncode == 0 and "2 passed" in done.stdout, done.stdout + done.stderr

    edit(notebook, **{"x-07-1": full_source(given.ROOT / "tests/exercises/07.1/wrong/few_points.py")})
    done = run(clone, *PYTEST, "lessons/test_ring.py")
    assert "1 failed, 1 passed" in done.stdout and "07.1 · " in done.stdout, done.stdout + done.stderr


def test_the_example_programs_are_still_tested_when_they_are_named(clone):
    shutil.rmtree(clone / "solutions")
    done = run(clone, *PYTEST, "--collect-only", "lessons/examples/test_kv_links.py", "lessons/examples")
    assert done.returncode == 0 and "test_pubsub_audit.py" in done.stdout, done.stdout + done.stderr
