"""Build a lesson's Gradescope autograder (``export gradescope``), and run it on Gradescope (``autograde``).

Gradescope (https://gradescope-autograders.readthedocs.io) receives a zip file with ``setup.sh``, ``run_autograder`` and
the learners' edition of the course. It runs ``setup.sh`` once to build the image. That script installs a current
Python and what the lesson needs, grades the solved notebook and then deletes it, so the build fails if a correct answer
would fail. For each submission, Gradescope runs ``run_autograder``, which uses these paths:

    /autograder/submission/            the submitted files; if there are several notebooks, the best one counts
    /autograder/results/results.json   the results

The results are written only after all answers are judged. If the autograder itself fails, there is no results file, so
Gradescope reports the failure to the instructor instead of recording a wrong mark.
"""

from __future__ import annotations

import argparse
import json
import os
import secrets
import sys
import tempfile
from pathlib import Path
from typing import Any

from labsupport.checks.exercise import Lesson
from labsupport.environment import interpreter
from labsupport.errors import LabBug, LabError, LearnerError
from labsupport.instructor.edition import edition, release, selection
from labsupport.instructor.grading import collect, grade, judging
from labsupport.instructor.grading.policy.file import FILE_NAME as POLICY_FILE
from labsupport.instructor.grading.policy.rules import Assignment, Rules
from labsupport.instructor.grading.reports import tables
from labsupport.lessons import catalogue
from labsupport.submissions import advice
from labsupport.submissions.file_names import printable

# This maps each script's name in the autograder to its template in this folder.
SCRIPTS = {"setup.sh": "gradescope_setup.sh", "run_autograder": "gradescope_run.sh"}


def export(arguments: argparse.Namespace) -> int:
    """Run ``export``: write a lesson's autograder to a new folder and a zip file, and print upload instructions."""
    if arguments.system == "otter":
        raise LearnerError(
            "There is no export for Otter.",
            cause=(
                "Otter runs its tests in the submission's own kernel, which can forge their results, run code in the "
                "grader through a pickle, or hang forever"
            ),
            do="grade with `python3 -m labsupport grade`, or export to Gradescope, which runs this course's grader",
        )
    if arguments.lesson in catalogue.INSTRUCTORS_NUMBERS - {one.number for one in catalogue.lessons()}:
        raise LearnerError(
            f"The course has no lesson {arguments.lesson} for which to build an autograder.",
            cause="Gradescope covers only the course's lessons, and not the notebooks in a folder of your own",
            do="download the submissions, and grade them with `python3 -m labsupport grade --extra FOLDER`",
        )
    lesson, folder = _assignment(arguments.lesson), arguments.out
    seed = secrets.randbelow(10**6) if arguments.seed is None else arguments.seed
    solved = [f"solutions/{one.notebook}.ipynb" for one in catalogue.named(lesson.number)]
    if not all((release.ROOT / name).is_file() for name in solved):
        raise LearnerError(
            "This copy of the course has no solutions, and the autograder needs them to test itself.",
            do="run `python3 -m labsupport export` in a clone of the course",
        )
    given = edition.given_out(with_grader=True)
    course = given | {name: (release.ROOT / name).read_bytes() for name in solved}
    files = {f"course/{name}": data for name, data in course.items()}
    for name, here in SCRIPTS.items():
        script = Path(__file__).with_name(here).read_text("utf-8")
        files[name] = script.format(number=lesson.number, seed=seed).encode()
    edition.pack(folder, files)
    for line in selection.report(selection.shelf_of(release.ROOT), given):
        print(line, file=sys.stderr)
    print(
        (
            f"Upload {folder}.zip as the autograder of a programming assignment worth {lesson.points} points. "
            "The checks start real systems, so give the container 2 CPUs, 3 GB of memory and a time limit of 20 "
            f"minutes. All submissions are graded on Python {interpreter.PREFERRED}, with seed {seed}."
        ),
        file=sys.stderr,
    )
    return 0


def _assignment(name: str) -> Lesson:
    """Return the lesson with this number, or the tour as one lesson."""
    lessons = catalogue.named(name)
    return Assignment.of(name, lessons, Rules()) if name == catalogue.TOUR_NAME else lessons[0]


def autograde(arguments: argparse.Namespace) -> int:
    """Run the ``autograde`` command, which grades one submission on Gradescope.

    With ``--prove``, verify instead that the solved notebook gets full marks.
    """
    lesson = _assignment(arguments.lesson)
    if arguments.prove:
        solved = [release.SOLUTIONS / f"{one.notebook}.ipynb" for one in catalogue.named(lesson.number)]
        results = graded(Path(os.path.commonpath(solved)), lesson)
        if results["score"] != lesson.points:
            report = json.dumps(results, indent=1)
            raise LabBug(
                f"the solved notebook of lesson {lesson.number} does not get full marks: {report}",
                do=("run the setup again; if it still fails, check the systems that the output names"),
            )
        return 0
    folder = arguments.root / "results"
    folder.mkdir(exist_ok=True)
    folder.chmod(0o700)  # Submitted code runs as another user, and must not be able to write the results.
    results = graded(arguments.root / "submission", lesson, arguments.seed)
    (folder / "results.json").write_text(json.dumps(results, indent=1, ensure_ascii=False) + "\n", "utf-8")
    return 0


def graded(place: Path, lesson: Lesson, seed: int | None = None) -> dict[str, Any]:
    """Grade one learner's files at `place`, and return the results in Gradescope's format."""
    if lesson.number == catalogue.TOUR_NAME:
        modules = list(catalogue.STOP_MODULES)
        wanted = "the notebooks of the tour"
    else:
        modules = [catalogue.lesson_modules()[catalogue.lessons().index(lesson)]]
        wanted = " or ".join(filter(None, [f"{lesson.notebook}.ipynb", lesson.project_file]))
    options = grade.Options(jobs=1, seed=seed, modules=tuple(modules), submitter="submission")
    with tempfile.TemporaryDirectory() as out:
        # Gradescope records a score at once, so a failure that depends on the seed cannot wait for a review.
        Path(out, POLICY_FILE).write_text('seed_failures = "pass"\n', "utf-8")
        try:
            found = grade.grade([str(place)], Path(out), options, lambda done, of: print(f"{done} of {of} exercises"))
        except LearnerError as error:
            output = f"{error.what} Please submit {wanted}."
            return {"score": 0, "tests": [], "output": output, "output_format": "text"}
    # Gradescope shows standard output to instructors only.
    print(*found.weaknesses, *map(printable, found.problems), f"seed {found.seed}", sep="\n")
    [learner] = found.learners
    lines = [advice.to_learner(line).removeprefix(f"{learner.name}: ") for line in (*found.problems, *learner.open)]
    if any(crash in line for line in lines for crash in (collect.CRASHED, judging.CRASHED)):
        raise LabError(
            "The grading processes crashed, so no mark was recorded.",
            cause="this machine may lack memory, or a system call that the sandbox needs",
            do="read their output above, and run the autograder again",
        )
    if learner.open:
        lines.append(f"This mark is not final. If you did submit {wanted}, ask your instructor to review it.")
    output = "\n".join(dict.fromkeys(lines))
    return {**tables.gradescope_results(learner), "output": output}
