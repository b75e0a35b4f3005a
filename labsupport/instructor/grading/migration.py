"""Open the folder that holds the grading results, and migrate it if an earlier release wrote it.

A migration keeps the random seed and the verdicts. A folder in a newer format is refused.

    format 1   The journal's lines are objects. The instructor's changes were in a table outside the folder.
    format 2   The journal's lines are pairs of a key and a value. The changes are in changes.csv.
    format 3   The journal and grades.json state their format, and each verdict names the course that judged it.
    format 4   The folder is a term's record, with term.toml and record/. `term.earlier` carries the old marks into it.
    format 5   The ledger has the learners' identities, and changes.csv can hold marks. Format 4 needs no conversion.
    format 6   A verdict can list its stages. One without them keeps the credit for its test cases.
    format 7   A line of changes.csv can name a version of the work. One that names none keeps its meaning.
    format 8   Each decision has one subject, and only an export remembers a mark as written; see `format_8`.
               All tables are in Unicode; see `recoding`.
    format 9   The ledger knows which marks and pages have been delivered, and which rows are left.
               See `term.earlier_receipts`.

A migration from a format before 4 first copies the old files to ``format-N/``. Every migration replaces the journal
last, in one atomic step. If it is interrupted, the folder still has its old format, and the next run starts it again.
"""

from __future__ import annotations

import collections
import contextlib
import csv
import io
import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from labsupport import formats
from labsupport.documents import backups
from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import locked, write_atomically
from labsupport.instructor.grading import format_8, journal, outputs, recoding
from labsupport.instructor.grading.intake import instructor, table_text
from labsupport.instructor.grading.reports import pages, tables
from labsupport.node.verdict import Outcome, Verdict

GITIGNORE = "# The marks, the submissions and the seed are private. To commit them anyway, delete the next line.\n*\n"
OLD_FILES = (
    "canvas.csv",
    "canvas_[0-9][0-9].csv",
    "moodle_[0-9][0-9].csv",
    "feedback_[0-9][0-9].zip",
    journal.FILE_NAME,
    tables.JSON_FILE,
    "grades.csv",
    "index.html",
    f"{pages.FOLDER}/*.html",
    f"{tables.GRADESCOPE_FOLDER}/*.json",
)


@contextlib.contextmanager
def opened(folder: Path) -> Iterator[journal.Journal]:
    """Lock a results folder against other graders, create or migrate it, and yield its journal.

    Raises:
        LearnerError: The folder has a newer format, is in use, or holds files that grading would delete.
    """
    with disk_errors_explained("creating the results folder", folder):
        if folder.exists() and not folder.is_dir():
            raise LearnerError(f"{folder} is a file.", do="pass a folder with --out")
        folder.mkdir(parents=True, exist_ok=True)
    with _locked(folder):
        yield prepared(folder)


def prepared(folder: Path) -> journal.Journal:
    """Migrate a results folder that the caller has locked, and return its journal."""
    found = _format_of(folder)
    outputs.claim_folder(folder)
    if found < formats.RESULTS.current:
        with disk_errors_explained("migrating the results folder", folder):
            _migrate(folder, found)
    _keep_out_of_git(folder)
    return journal.Journal(folder)


def _keep_out_of_git(folder: Path) -> None:
    """Make a repository around the folder ignore it. A folder with its own repository or rules is left as it is."""
    if not (folder / ".gitignore").exists() and not (folder / ".git").exists():
        with disk_errors_explained("writing into the results folder", folder):
            write_atomically(folder / ".gitignore", GITIGNORE)


def _locked(folder: Path) -> contextlib.AbstractContextManager[None]:
    def refuse() -> None:
        raise LearnerError(f"Another grader is using {folder}.", do="wait until it has finished, or stop it") from None

    return locked(folder, on_busy=refuse)


def _format_of(folder: Path) -> int:
    """Return the format version of a results folder. A new folder has the current version."""
    grades = read_grades(folder)
    if "format" in grades:
        formats.RESULTS.require_readable(grades["format"], folder / tables.JSON_FILE)
    path = folder / journal.FILE_NAME
    found = set()
    for line in journal.lines(path):
        fields = dict([line]) if journal.is_entry(line) else line
        if isinstance(fields, dict) and journal.FORMAT in fields:
            return formats.RESULTS.require_readable(fields[journal.FORMAT], path)
        found.add(2 if journal.is_entry(line) else 1)
    return max(found, default=formats.RESULTS.current)


def _migrate(folder: Path, found: int) -> None:
    if found >= 4:
        if found < 8:
            recoding.store_tables_as_utf8(folder, found)
            format_8.convert(folder)
            _retire_tables(folder)
        path = folder / journal.FILE_NAME
        old, new = (json.dumps([journal.FORMAT, number]).encode() for number in (found, formats.RESULTS.current))
        write_atomically(path, path.read_bytes().replace(old, new, 1))
        return
    _back_up(folder, folder / f"format-{found}")
    _recover_changes(folder, found)
    recoding.store_tables_as_utf8(folder, found)
    _retire_tables(folder)
    converted = {journal.FORMAT: found, journal.FIRST_FORMAT: found} | entries(folder / journal.FILE_NAME)
    converted[journal.FORMAT] = formats.RESULTS.current
    write_atomically(folder / journal.FILE_NAME, "".join(json.dumps(entry) + "\n" for entry in converted.items()))


def _retire_tables(folder: Path) -> None:
    """Move the tables that repeated the rows of others to backups/. No export keeps them up to date any more."""
    paths = [*folder.glob("canvas.csv"), *folder.glob("canvas*.full.csv")]
    if paths:
        backups.back_up(paths, folder)
    for path in paths:
        path.unlink()


def entries(path: Path) -> dict[str, Any]:
    """Return the seed and the verdicts in a journal of an earlier format, with the keys of the current format."""
    lines = list(journal.lines(path))
    if [journal.FORMAT, 3] in lines:
        return {line[0]: line[1] for line in lines if journal.is_entry(line) and not line[0].startswith("[")}
    entries: dict[str, Any] = {}
    unanswered = []
    # If two releases have used the folder, the journal has lines in both format 1 and format 2.
    for line in lines:
        # A damaged line is skipped, and the work that it recorded is redone.
        with contextlib.suppress(LookupError, TypeError, ValueError):
            if journal.is_entry(line) and line[0].startswith("["):
                unanswered += _unanswered(line[1])
            else:
                key, value = _converted(line)
                entries[key] = value
    # A journal in format 2 has no verdict for an unanswered exercise, so a "not started" verdict is added here.
    # Otherwise the grader would mistake the notebook's starter code for an answer, because the starter code has changed
    # since.
    seed = entries.get(journal.SEED, 0)
    for digest, exercise, reason in unanswered:
        verdict = Verdict(exercise, Outcome.NOT_STARTED, reason, seed=seed)
        entries.setdefault(journal.verdict_key(digest, exercise, seed), {"verdict": verdict.as_json()})
    return entries


def _converted(line: Any) -> tuple[str, Any]:
    """Convert one line of an old journal to a key and a value in the current format.

    The line holds either the random seed or a verdict.
    """
    if journal.is_entry(line):
        key, value = line
        return key, value if key == journal.SEED else {"verdict": value["verdict"]}
    if "seed" in line:
        return journal.SEED, line["seed"]
    digest, _, exercise, seed = line["key"]
    return journal.verdict_key(digest, exercise, seed), {"verdict": line["verdict"]}


def _unanswered(contents: Any) -> list[tuple[str, str, str]]:
    """List the unanswered exercises in an old journal record, each as (notebook digest, exercise ID, reason)."""
    return [
        (notebook["digest"], answer["exercise"], answer["missing"])
        for notebook in contents["notebooks"]
        for answer in notebook["exercises"]
        if answer["missing"]
    ]


def _back_up(folder: Path, backup: Path) -> None:
    if backup.exists():
        return
    partial = backup.with_name(f".{backup.name}.partial")
    shutil.rmtree(partial, ignore_errors=True)
    for pattern in OLD_FILES:
        for path in folder.glob(pattern):
            copy = partial / path.relative_to(folder)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(path, copy)
    partial.rename(backup)


def _recover_changes(folder: Path, found: int) -> None:
    """Copy the instructor's changes to marks from grades.json into changes.csv, if that has no lines.

    The changes then apply without the option ``--changes``.
    """
    table = folder / instructor.CHANGES
    if (table.exists() and len(table.read_bytes().strip().splitlines()) > 1) or (folder / instructor.WORKBOOK).exists():
        return
    grades = read_grades(folder)
    ids = []
    with contextlib.suppress(OSError, ValueError, csv.Error), (folder / "grades.csv").open(encoding="utf-8") as file:
        ids = [row.get("id") for row in csv.DictReader(file)]
    learners = grades.get("learners", [])
    times = collections.Counter(learner["learner"] for learner in learners)
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(["learner", "lesson", "points", "late", "comment"])
    for index, learner in enumerate(learners):
        name = learner["learner"]
        if times[name] > 1 and len(ids) == len(learners):
            name = ids[index] or name
        for lesson in learner["lessons"]:
            adjustment = lesson.get("adjustment", "")
            comment = lesson.get("comment", "")
            late = ("yes" if lesson.get("late") else "no") if found == 1 else ""
            if adjustment or comment or late == "yes":
                writer.writerow([name, lesson["lesson"], adjustment, late, comment])
            for mark in lesson["exercises"]:
                if "adjustment" in mark or "comment" in mark:
                    writer.writerow([name, mark["id"], mark.get("adjustment", ""), "", mark.get("comment", "")])
    write_atomically(folder / instructor.CHANGES, text.getvalue().encode(table_text.FOR_EXCEL))


def read_grades(folder: Path) -> dict[str, Any]:
    """Return the contents of grades.json, or an empty dictionary if the file is missing or damaged.

    Damage is harmless, because each grading run writes the file again.
    """
    with contextlib.suppress(OSError, ValueError):
        grades = json.loads((folder / tables.JSON_FILE).read_bytes())
        if isinstance(grades, dict):
            return grades
    return {}
