"""Without root, an instructor hands out the tour, three learners solve and pack it, and the instructor grades it."""

import contextlib
import csv
import re
import subprocess

import nbformat

from labsupport.instructor.edition import edition
from labsupport.lessons import catalogue
from tests.notebook_tests.learner import TOUR_TASKS, outcomes, workflow_step
from tests.releases.stored import tour_of
from tests.support.manual import DOCS, commands
from tests.view.in_jupyterlab.computer import serving
from tests.view.in_jupyterlab.jupyter_api import JupyterApi
from tests.view.in_jupyterlab.newcomer import AS_LEARNER, NO_PINGS
from tests.workspace.editions import edit

WRONG = "def live_workers(heartbeats, now, timeout):\n    return list(heartbeats)"
EXPECTED = {
    "ada": dict.fromkeys(TOUR_TASKS, "PASSED"),
    "bo": dict.fromkeys(TOUR_TASKS, "SKIPPED") | {"T.1": "FAILED", "T.2": "PASSED", "T.5": "PASSED"},
    "cy": dict.fromkeys(TOUR_TASKS, "SKIPPED"),
}
IN_NOTEBOOK = {"PASSED": "pass", "FAILED": "fail", "SKIPPED": "not started"}


def test_the_notebook_the_workflow_and_the_grader_agree_on_a_workshop(newcomer):
    printed = commands(DOCS / "teaching.md")
    first = next(index for index, words in enumerate(printed) if "workshop" in words)
    hand_out, pack, grade = printed[first : first + 3]
    newcomer.run(*hand_out)
    submissions = newcomer.course / "submissions"
    newcomer.run("mkdir", submissions)
    for name, expected in EXPECTED.items():
        newcomer.run("python", "-m", "zipfile", "-e", "workshop.zip", newcomer.home / name)
        folder = newcomer.home / name / "workshop"
        # The learners share the instructor's packages, but each runs the edition's own copy of the course.
        variables = newcomer.environment | {"PYTHONPATH": str(folder), "COLUMNS": "200"}
        solve(folder, expected)
        assert first_verdict(folder, variables) == IN_NOTEBOOK[expected["T.1"]]

        command, settings = workflow_step(folder)
        done = run(command, folder, variables | settings)
        assert (done.returncode, outcomes(done.stdout)) == (int(name == "bo"), expected), done.stdout + done.stderr

        done = run(pack, folder, variables)
        assert done.returncode == int(name == "cy"), done.stdout + done.stderr
        unanswered = re.findall(r"(T\.\d) .*: no answer", done.stdout)
        assert unanswered == [task for task in TOUR_TASKS if expected[task] == "SKIPPED"]
        (folder / "tour_submission.zip").rename(submissions / f"{name}.zip")
    for path in tour_of("6d70f25b"):
        (submissions / f"released_{path.name}").write_bytes(path.read_bytes())

    assert "All submissions were graded." in newcomer.run(*grade, "--allow-unsandboxed")
    with (newcomer.course / "results/grades.csv").open(encoding="utf-8-sig") as file:
        solved = {row["learner"]: [task for task in TOUR_TASKS if row[task] == "1"] for row in csv.DictReader(file)}
    assert solved.pop("released") == TOUR_TASKS
    assert solved == {name: [task for task in own if own[task] == "PASSED"] for name, own in EXPECTED.items()}


def run(command, folder, variables):
    return subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, **AS_LEARNER)


def solve(folder, expected):
    for task, stop in catalogue.STOP_OF_TASK.items():
        answers = {"PASSED": catalogue.solution_of(catalogue.find(task)), "FAILED": WRONG}
        if answer := answers.get(expected[task]):
            edit(folder / edition.file_of(stop), **{f"x-{task.replace('.', '-')}": answer})


def first_verdict(folder, variables):
    """Return the outcome of the first task's check in JupyterLab."""
    path = folder / edition.file_of(catalogue.TOUR[0])
    cells = {cell.id: cell.source for cell in nbformat.read(path, 4).cells}
    command = ["jupyter", "lab", "--ip=127.0.0.1", "-y", NO_PINGS]
    with (
        serving(command, folder.with_name("server.log"), cwd=folder, env=variables, **AS_LEARNER) as address,
        contextlib.closing(JupyterApi(address)) as api,
    ):
        kernel = api.kernel(f"tour/{path.name}")
        kernel.run(cells["setup"])
        kernel.run(cells["x-T-1"])
        return kernel.run(f"print({cells['check-T-1']}.verdict.outcome.value)").strip()
