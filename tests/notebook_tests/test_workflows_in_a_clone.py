"""In a clone, a push checks the learner's answers, and only a learner's answer turns the developers' suite off."""

import shutil

import pytest
import yaml

from labsupport.documents import versions
from tests.notebook_tests.learner import NATS, outcomes, run, workflow_step
from tests.support import given
from tests.workspace.editions import edit, sources

SOLVED_NATS = "solutions/04_nats.ipynb"
BROKEN_ANSWER = {"x-04-1": "def subscriber(:"}


@pytest.fixture
def clone(tmp_path):
    course = given.copy_course(tmp_path / "course", "tests/")
    (course / "tests/support").mkdir(parents=True)
    shutil.copy(given.ROOT / "tests/support/saved_answers.py", course / "tests/support")
    recorded = versions.released()
    versions.add(recorded, {NATS: (course / NATS).read_bytes()})  # An instructor's fork may have adapted this lesson.
    (course / versions.RELEASED_FILE.relative_to(given.ROOT)).write_text(versions.dumps(recorded), "utf-8")
    return course


def search_for_answers(course):
    """Run the last command of the developers' first job. Return the finished process and the step's outputs."""
    job = yaml.safe_load((course / ".github/workflows/tests.yml").read_text("utf-8"))["jobs"]["answers"]
    [step] = [step for step in job["steps"] if step.get("id") == "search"]
    outputs = course.parent / "outputs"
    outputs.write_text("")
    done = run(course, *step["run"].splitlines()[-1].split()[1:], GITHUB_OUTPUT=str(outputs))
    return done, outputs.read_text()


def test_the_learners_workflow_passes_until_an_answer_is_wrong(clone):
    command, variables = workflow_step(clone)
    variables["LAB_REQUIRED"] = ""  # A learner may have set it in the clone in which this test runs.
    done = run(clone, *command[1:], "-k", "04", **variables)
    assert (done.returncode, set(outcomes(done.stdout).values())) == (0, {"SKIPPED"}), done.stdout + done.stderr

    edit(clone / NATS, **BROKEN_ANSWER)
    done = run(clone, *command[1:], "-k", "04", **variables)
    assert (done.returncode, outcomes(done.stdout)["04.1"]) == (1, "FAILED"), done.stdout + done.stderr


def test_a_saved_answer_skips_the_suite_with_a_warning_that_names_its_notebook(clone):
    edit(clone / NATS, **BROKEN_ANSWER)
    done, outputs = search_for_answers(clone)
    assert (done.returncode, outputs) == (0, "found=true\n"), done.stderr
    assert done.stdout.startswith("::warning ") and f"answers in {NATS}. " in done.stdout


def test_the_suite_runs_after_a_notebook_was_only_saved_and_after_a_forgotten_release(clone):
    saved = clone / "lessons/00_start_here.ipynb"
    saved.write_bytes(saved.read_bytes().replace(b'"execution_count": null', b'"execution_count": 1'))
    solved = sources(clone / SOLVED_NATS)["x-04-2"]
    header, colon, body = solved.partition("):\n")
    assert colon
    edit(clone / SOLVED_NATS, **{"x-04-2": f"{header}, verbose=False{colon}{body}"})
    done, outputs = search_for_answers(clone)
    assert (done.returncode, done.stdout, outputs) == (0, "", ""), done.stderr


def test_a_damaged_solved_notebook_fails_the_search_instead_of_skipping_the_suite(clone):
    (clone / NATS).write_bytes((clone / NATS).read_bytes() + b"\n")
    (clone / SOLVED_NATS).write_text("<<<<<<< HEAD")
    done, outputs = search_for_answers(clone)
    assert (done.returncode, outputs) == (1, "") and "04_nats.ipynb" in done.stderr
