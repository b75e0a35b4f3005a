"""Write the results as grades.json and grades.csv, and in the format of Gradescope."""

from __future__ import annotations

import contextlib
import csv
import functools
import io
import json
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from labsupport.files import write_atomically
from labsupport.instructor.grading.intake import table_text
from labsupport.instructor.grading.reports.stamps import Stamps
from labsupport.instructor.grading.results import NOT_LISTED, Learner, Paper, Results, file_names
from labsupport.submissions import advice

JSON_FILE = "grades.json"
TERM_COLUMNS = ("term percent", "dropped")
NOTE_COLUMN = "note on term percent"
GRADESCOPE_FOLDER = "gradescope"
# This matches each position at which a spreadsheet could start a formula. That includes the position after a semicolon:
# in locales with a decimal comma, spreadsheets start a new cell there, even inside quotation marks.
FORMULA_START = re.compile(r"(^|[;\r\n\t])(?=\s*[=+@-])")


def write(results: Results, folder: Path, stamps: Stamps) -> None:
    """Write ``grades.csv``, ``grades.json``, and Gradescope's results for each learner whose marks are final."""
    write_for_people(folder / "grades.csv", grades_table(results))
    named = zip(results.learners, file_names(results.learners), strict=True)
    final = {name: one for one, name in named if not one.open and not all(paper.excused for paper in one.papers)}
    write_folder(folder / GRADESCOPE_FOLDER, ".json", final, lambda one: _json(gradescope_results(one)), stamps)
    write_atomically(folder / JSON_FILE, _json(results.as_json()))


def write_folder(
    folder: Path, extension: str, learners: Mapping[str, Learner], render: Callable[[Learner], str], stamps: Stamps
) -> None:
    """Write a report for each of `learners`, by file name, and delete the folder's other files with this extension."""

    def write_one(path: Path, learner: Learner) -> None:
        write_atomically(path, render(learner), durable=False)  # The next run can restore it from the record.

    folder.mkdir(exist_ok=True)
    for path in folder.glob(f"*{extension}"):
        if path.stem not in learners:
            path.unlink()
    for name, learner in learners.items():
        path = folder / f"{name}{extension}"
        stamps.refresh(path, [learner], functools.partial(write_one, path, learner))


def _json(document: object) -> str:
    return json.dumps(document, indent=1, ensure_ascii=False) + "\n"


def write_csv(path: Path, rows: Iterable[Sequence[Any]]) -> None:
    """Write rows to a CSV file for an LMS: in plain UTF-8, and without changing any cell."""
    write_atomically(path, _csv(rows))


def write_for_people(path: Path, rows: Iterable[Sequence[Any]]) -> None:
    """Write rows to a CSV file that a spreadsheet opens with the right accents, and without any formula."""
    text = _csv(list(map(as_text, row)) for row in rows)
    write_atomically(path, text.encode("utf-8" if text.isascii() else table_text.FOR_EXCEL))


def _csv(rows: Iterable[Sequence[Any]]) -> str:
    text = io.StringIO()
    csv.writer(text).writerows(rows)
    return text.getvalue()


def read_csv(path: Path) -> list[list[str]]:
    """Return the rows of a table that an earlier run has written, or none if it is missing or damaged."""
    with contextlib.suppress(OSError, ValueError, csv.Error), path.open(encoding="utf-8-sig", newline="") as file:
        return [row for row in csv.reader(file) if len(row) > 1]
    return []


def as_text(cell: Any) -> Any:
    """Escape a cell's value for a spreadsheet: insert an apostrophe wherever a formula could otherwise start."""
    return FORMULA_START.sub(r"\1'", cell) if isinstance(cell, str) and FORMULA_START.search(cell) else cell


def grades_table(results: Results) -> list[list[Any]]:
    """Return the rows of grades.csv: a header, and each learner's points per exercise, per lesson and in total.

    A mark that awaits the instructor's decision is left empty. Anonymous participants get no row in a class whose
    names are known, because each of them is one of its learners.
    """
    exercises = [exercise.id for exercise in results.exercises]
    lessons = [f"lesson {lesson.number}" for lesson in results.lessons]
    rows: list[list[Any]] = [
        [
            "learner",
            "id",
            *exercises,
            *lessons,
            "points",
            "of",
            "late",
            "adjustment",
            "comment",
            "review",
            *TERM_COLUMNS,
        ]
    ]
    learners = [one for one in results.learners if not one.is_anonymous] or results.learners
    for learner in learners:
        points = {
            mark.exercise.id: "EX" if mark.is_excused else mark.points
            for paper in learner.papers
            for mark in paper.marks
            if not paper.is_undecided(mark) and not paper.excused
        }
        rows.append(
            [
                learner.name,
                learner.id,
                *(points.get(exercise, "") for exercise in exercises),
                *(_lesson_cell(learner.paper(lesson.number)) for lesson in results.lessons),
                "" if learner.open else learner.points,
                learner.of,
                " ".join(paper.lesson.number for paper in learner.papers if paper.late),
                round(sum(paper.adjustment for paper in learner.papers), 2) or "",
                "; ".join(dict.fromkeys(comment for paper in learner.papers for comment in paper.comments)),
                "; ".join(learner.open),
                "" if learner.percent is None else learner.percent,
                "" if learner.percent is None else " ".join(learner.total.dropped),
            ]
        )
    notes = [_note_on_total(results, learner) for learner in learners]
    if results.has_totals and any(notes):
        rows = [[*row, note] for row, note in zip(rows, [NOTE_COLUMN, *notes], strict=True)]
    return rows


def _note_on_total(results: Results, learner: Learner) -> str:
    if learner.percent is None:
        return ""
    notes = [results.before_penalties] if results.lms_deducts else []
    if learner.has_left:
        notes.append(NOT_LISTED)
    return "; ".join(notes)


def _lesson_cell(paper: Paper | None) -> float | str:
    if paper is None or paper.open:
        return ""
    return "EX" if paper.excused else paper.points


def gradescope_results(learner: Learner) -> dict[str, Any]:
    """Return the contents of Gradescope's results.json for one learner.

    All output is marked as plain text, so that Gradescope does not interpret any of it as HTML.
    """
    tests = []
    papers = [paper for paper in learner.papers if not paper.excused]
    for mark in (mark for paper in papers for mark in paper.marks if not mark.is_excused):
        misconception = mark.exercise.misconceptions.get(mark.verdict.misconception, "")
        summary = advice.to_learner(mark.verdict.summary)
        if mark.verdict.current_stage:
            summary = f"Your answer is at {mark.verdict.current_stage}.\n{summary}"
        tests.append(
            {
                "number": mark.exercise.id,
                "name": mark.exercise.title,
                "score": mark.points,
                "max_score": mark.exercise.points,
                "status": "passed" if mark.verdict else "failed",
                "output": "\n".join([summary, *filter(None, [misconception]), *mark.verdict.evidence]),
                "output_format": "text",
                "visibility": "visible",
            }
        )
    return {
        "score": round(sum(paper.exported_points for paper in papers), 2),
        "output": "; ".join(dict.fromkeys(comment for paper in papers for comment in paper.comments)),
        "output_format": "text",
        "test_output_format": "text",
        "visibility": "visible",
        "tests": tests,
    }
