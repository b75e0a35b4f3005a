"""The exported autograder is self-contained: unpacked in Gradescope's directory layout, it grades a submission."""

from __future__ import annotations

import argparse
import json
import os
import pathlib
import subprocess
import sys
import zipfile

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.edition import edition, release
from labsupport.instructor.grading import gradescope
from labsupport.lessons import catalogue
from tests.lessons.edited_solution import full_source
from tests.support import given

LESSON = catalogue.lesson("00")
NOTEBOOK = f"{LESSON.notebook}.ipynb"
ROOT = pathlib.Path(__file__).parents[2]


@pytest.fixture(scope="module")
def autograder(tmp_path_factory) -> pathlib.Path:
    """Export and unpack the autograder, and return the directory that stands for Gradescope's /autograder."""
    place = tmp_path_factory.mktemp("gradescope")
    gradescope.export(argparse.Namespace(system="gradescope", lesson="00", out=place / "made", seed=7))
    root = place / "autograder"
    for name in ("source", "results", "submission", "home"):
        (root / name).mkdir(parents=True)
    with zipfile.ZipFile(place / "made.zip") as archive:
        archive.extractall(root / "source")
        for name in ("run_autograder", "setup.sh"):
            assert archive.getinfo(name).external_attr >> 16 == 0o755
            (root / "source" / name).chmod(0o755)
    return root


def run(autograder: pathlib.Path, *command: str) -> subprocess.CompletedProcess:
    """Run a command as Gradescope does, in a clean environment with only a Python that has the course's packages."""
    path = os.pathsep.join([str(pathlib.Path(sys.executable).parent), os.defpath])
    environment = {"PATH": path, "HOME": str(autograder / "home"), "AUTOGRADER": str(autograder)}
    return subprocess.run(command, env=environment, cwd="/", capture_output=True, text=True, check=False, timeout=300)


def handed_in(autograder: pathlib.Path, data: bytes) -> dict:
    (autograder / "submission" / "Untitled3.ipynb").write_bytes(data)
    (autograder / "results" / "results.json").unlink(missing_ok=True)
    done = run(autograder, str(autograder / "source" / "run_autograder"))
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads((autograder / "results" / "results.json").read_text("utf-8"))


def with_answer(exercise: str, answer: pathlib.Path) -> bytes:
    """Return the released lesson notebook with one exercise answered."""
    whole = json.loads(given.path(f"lessons/{NOTEBOOK}").read_text("utf-8"))
    (cell,) = [cell for cell in whole["cells"] if cell["id"] == f"x-{exercise.replace('.', '-')}"]
    cell["source"] = full_source(answer)
    return json.dumps(whole).encode()


def test_right_answers_get_full_marks(autograder):
    told = handed_in(autograder, (release.SOLUTIONS / NOTEBOOK).read_bytes())
    assert [(test["number"], test["status"]) for test in told["tests"]] == [("00.1", "passed"), ("00.2", "passed")]
    assert told["score"] == sum(test["max_score"] for test in told["tests"]) == LESSON.points


def test_the_output_explains_a_wrong_answers_misconception_and_reports_a_blank_answer(autograder):
    wrong = ROOT / "tests" / "exercises" / "00.1" / "wrong" / "answers_twice.py"
    told = handed_in(autograder, with_answer("00.1", wrong))
    assert told["score"] == 0 and [test["status"] for test in told["tests"]] == ["failed", "failed"]
    assert LESSON.exercises[0].misconceptions["answers_twice"] in told["tests"][0]["output"]
    assert "has not been changed" in told["tests"][1]["output"]


@pytest.mark.parametrize(
    ("name", "data", "said"),
    [
        ("Untitled3.ipynb", b"no notebook", "Untitled3.ipynb: the file is not valid JSON"),
        ("answer.py", b"answer = 42", f"submit {NOTEBOOK}"),
        ("x.ipynb", (release.SOLUTIONS / "12_work_queues.ipynb").read_bytes(), "the exercise cell is missing"),
    ],
)
def test_an_ungradable_submission_gets_zero_points_and_a_reason(name, data, said, tmp_path):
    (tmp_path / name).write_bytes(data)
    told = gradescope.graded(tmp_path, LESSON, seed=7)
    assert told["score"] == 0 and said in json.dumps(told)


def test_the_setup_self_test_fails_if_the_solved_notebook_does_not_pass(autograder):
    script = (autograder / "source" / "setup.sh").read_text("utf-8")
    (prove,) = [line for line in script.splitlines() if line.endswith("--prove")]
    solved = autograder / "source" / "course" / "solutions" / NOTEBOOK
    assert solved.read_bytes() == (release.SOLUTIONS / NOTEBOOK).read_bytes()
    command = ["sh", "-c", f"cd {autograder}/source/course && python=python3 && {prove}"]
    assert run(autograder, *command).returncode == 0
    solved.write_bytes(given.path(f"lessons/{NOTEBOOK}").read_bytes())
    failed = run(autograder, *command)
    assert failed.returncode != 0 and "the exercise cell has not been changed" in failed.stderr


def test_the_autograder_contains_exactly_the_released_files_and_one_solution(autograder):
    course = autograder / "source" / "course"
    names = {path.relative_to(course).as_posix() for path in course.rglob("*") if path.is_file()}
    kept = {name for name in names if "__pycache__" not in name}
    assert kept == {*edition.given_out(with_grader=True), f"solutions/{NOTEBOOK}"}


def test_exporting_an_unknown_lesson_is_an_error(tmp_path):
    with pytest.raises(LearnerError, match="no lesson 77"):
        gradescope.export(argparse.Namespace(system="gradescope", lesson="77", out=tmp_path / "out", seed=7))
