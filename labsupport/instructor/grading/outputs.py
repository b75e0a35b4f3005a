"""Copy the instructor's work to backups/ before a later run replaces or deletes it as an output.

That work is a table that was edited since the last run, or a file that was saved under an output's name. Pages and
archives are known only by name, because nobody edits them, and reading a term's worth would slow down every run.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from pathlib import Path

from labsupport.documents import backups, versions
from labsupport.files import write_atomically
from labsupport.instructor.grading import ownership, record_paths
from labsupport.instructor.grading.reports import exports, pages, tables
from labsupport.instructor.grading.reports.upload import some


def back_up_changed(folder: Path, assignments: Iterable[str]) -> list[str]:
    """Copy the outputs that differ from what `remember` saw. Return a warning that names them, if there are any."""
    changed = _changed(folder, _present(folder, assignments))
    warnings = [_back_up(folder, changed)] if changed else []
    # If this run is interrupted, the next one must not mistake its new pages for the instructor's.
    write_atomically(folder / record_paths.OUTPUTS, "", durable=False)
    return warnings


def remember(folder: Path, assignments: Iterable[str]) -> None:
    """Record the outputs that a run has just written."""
    write_atomically(folder / record_paths.OUTPUTS, json.dumps(_present(folder, assignments)), durable=False)


def _changed(folder: Path, present: Mapping[str, str]) -> list[str]:
    try:
        known = dict(json.loads((folder / record_paths.OUTPUTS).read_bytes()))
    except (FileNotFoundError, ValueError, TypeError):
        # An earlier release or an interrupted run has left no record, so any of its tables may have been edited.
        has_outputs = (folder / tables.JSON_FILE).exists()
        known = dict.fromkeys(present, "") if has_outputs else {}
    return [name for name, digest in present.items() if known.get(name) != digest]


def _back_up(folder: Path, names: list[str]) -> str:
    """Copy files of the results folder, and return the warning that says so."""
    backups.back_up([folder / name for name in names], folder)
    return (
        f"Every run replaces or deletes its outputs, so these files, which may be your work, were copied to "
        f"{backups.FOLDER}/ in the results folder: {some(names)}. To change a mark, use the review or changes.csv."
    )


def _present(folder: Path, assignments: Iterable[str]) -> dict[str, str]:
    """Return each file that a run can replace or delete, by relative path. Only a table has a digest."""
    names = [name for name in ownership.TERM_OUTPUTS if not name.startswith(f"{record_paths.RECORD}/")]
    for assignment in assignments:
        names += exports.names_for(assignment)
    paths = [folder / name for name in names]
    paths += [*folder.glob(f"{pages.FOLDER}/*.html"), *folder.glob(f"{tables.GRADESCOPE_FOLDER}/*.json")]
    return {
        path.relative_to(folder).as_posix(): versions.digest(path.read_bytes()) if path.suffix == ".csv" else ""
        for path in sorted(paths)
        if path.is_file()
    }
