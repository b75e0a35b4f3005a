"""Run ``lectures``: write a lecture notebook and its deck for each chosen lesson."""

from __future__ import annotations

import argparse
import shlex
import sys
from collections.abc import Iterable
from pathlib import Path

from labsupport import locations
from labsupport.errors import LabError, disk_errors_explained
from labsupport.instructor.lectures import deck, slides
from labsupport.instructor.lectures.folder import LectureFolder, read_notebook
from labsupport.instructor.lectures.scripts import Scripts
from labsupport.lessons import catalogue

LAST_OF_PART_I = "14"


def main(args: argparse.Namespace) -> int:
    """Generate the lectures of ``--lessons``, or those of Part I."""
    if args.lessons:
        lessons = catalogue.chosen_lessons(",".join(args.lessons))
        if any(lesson in catalogue.TOUR for lesson in lessons):
            print(f"The tour needs no slides. Project its notebooks, which `{locations.PROGRAM} lab` opens.")
        if not (lessons := [lesson for lesson in lessons if lesson not in catalogue.TOUR]):
            return 0
    else:
        present = [lesson for lesson in catalogue.lessons() if catalogue.solved_notebook(lesson).exists()]
        lessons = [lesson for lesson in present if lesson.number <= LAST_OF_PART_I]
    return generate(map(catalogue.solved_notebook, lessons), locations.COURSE)


def generate(solved: Iterable[Path], root: Path) -> int:
    """Write the lectures of these solved notebooks below `root`. Return 1 if one could not be written, and else 0."""
    status = 0
    scripts = Scripts()
    with disk_errors_explained("writing the lectures", root):
        folder = LectureFolder(root)
        for path in solved:
            try:
                _generate(path, folder, scripts)
            except LabError as error:
                print(f"no lecture was written for {path.name}: {error}", file=sys.stderr)
                status = 1
    jupyter = shlex.join([str(Path(sys.executable).with_name("jupyter")), "lab", str(root)])
    print(f"Open the slides in a browser. To run a demonstration, open its notebook with: {jupyter}")
    return status


def _generate(solved: Path, folder: LectureFolder, scripts: Scripts) -> None:
    def warn(problem: str) -> None:
        print(f"solutions/{solved.name}: {problem}", file=sys.stderr)

    read_notebook(solved, remedy="repair or restore it")
    # With the lesson's own file name, a lecture could be mistaken for a learner's copy of the lesson.
    name = f"lecture_{solved.stem.partition('_')[0]}"
    notebook = folder.update_notebook(f"{name}.ipynb", slides.lecture(solved.read_text("utf-8"), warn))
    folder.write(f"{name}.slides.html", deck.html(notebook, folder.path / f"{name}.ipynb", scripts))
