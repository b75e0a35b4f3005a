"""Name the grader's outputs, which every run replaces or deletes, and keep the instructor's own files safe from that.

The grader starts in a folder only if no file there has the name of an output of the whole term. From then on, `Guard`
copies a table that was edited since the last run, and a file that was saved under an output's name. Pages and archives
are known only by name, because nobody edits them, and reading a term's worth would slow down every run.
"""

from __future__ import annotations

import contextlib
import stat
from collections.abc import Collection, Iterable, Iterator
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.instructor.generated import Guard, digest_of
from labsupport.instructor.grading import journal, record_paths
from labsupport.instructor.grading.reports import canvas, exports, pages, register, tables

TERM_OUTPUTS = (
    pages.FOLDER,
    record_paths.DOWNLOADS,
    record_paths.STAMPS,
    "index.html",
    "grades.csv",
    tables.JSON_FILE,
    register.HISTORY,
    register.SUBMISSIONS,
    canvas.TOTALS,
)


def claim_folder(folder: Path) -> None:
    """Prepare a folder for its first run, and close it to other users. A folder that has a record is left as it is.

    Raises:
        LearnerError: The folder holds a file that grading would replace or delete.
    """
    if (folder / journal.FILE_NAME).exists() or (folder / record_paths.LEDGER).exists():
        return
    for_gradescope = sorted(folder.glob(f"{tables.GRADESCOPE_FOLDER}/*.json"))
    names = [*TERM_OUTPUTS, *(str(path.relative_to(folder)) for path in for_gradescope)]
    if found := [name for name in names if (folder / name).exists()]:
        raise LearnerError(
            f"Grading would replace {', '.join(found)} in {folder}, which the grader did not create.",
            do="rename or move what is yours, or choose another folder for the results",
        )
    _close_to_others(folder)


def _close_to_others(folder: Path) -> None:
    """Remove the permissions of other users. The group keeps its own, because assistants share a folder through it."""
    # Some file systems have no permissions, and only a folder's owner may change them.
    with contextlib.suppress(OSError):
        mode = stat.S_IMODE(folder.stat().st_mode)
        is_everyones = mode & stat.S_ISVTX and mode & stat.S_IWOTH  # Closing /tmp would break the machine.
        if mode & stat.S_IRWXO and not is_everyones:
            folder.chmod(mode & ~stat.S_IRWXO)


def back_up_changed(folder: Path, assignments: Iterable[str]) -> list[str]:
    """Copy the outputs that differ from what `remember` saw. Return a warning that names them, if there are any."""
    guard = Guard(folder, record_paths.OUTPUTS, folder)
    present = _present(folder, assignments)
    was_interrupted = guard.manifest.is_file() and tables.JSON_FILE not in guard.listed
    if tables.JSON_FILE not in guard.listed and (folder / tables.JSON_FILE).exists():
        # An interrupted run has recorded only its tables, and an earlier release nothing.
        guard.listed = dict.fromkeys(present, "") | guard.listed
    message = guard.back_up_changed(present)
    if message and was_interrupted:
        message += " The last run was interrupted, so it may have written them itself."
    return [f"{message} To change a mark, use the review or changes.csv."] if message else []


@contextlib.contextmanager
def replacing_tables(folder: Path, assignments: Collection[str]) -> Iterator[None]:
    """Record only the tables, before and after a block that writes them. Call `back_up_changed` first.

    If the run is interrupted, the next one then mistakes neither these tables nor the new pages for the instructor's.
    """

    def record() -> None:
        digests = {name: digest for name, digest in _present(folder, assignments).items() if digest}
        Guard(folder, record_paths.OUTPUTS, folder).record(digests)

    record()
    try:
        yield
    finally:
        record()


def remember(folder: Path, assignments: Iterable[str]) -> None:
    """Add the pages and archives to the record of `replacing_tables`. A table that has changed since was edited."""
    guard = Guard(folder, record_paths.OUTPUTS, folder)
    others = {name: digest for name, digest in _present(folder, assignments).items() if not digest}
    guard.record(guard.listed | others)


def _present(folder: Path, assignments: Iterable[str]) -> dict[str, str]:
    """Return each file that a run can replace or delete, by relative path. Only a table has a digest."""
    names = [name for name in TERM_OUTPUTS if not name.startswith(f"{record_paths.RECORD}/")]
    for assignment in assignments:
        names += exports.names_for(assignment)
    paths = [folder / name for name in names]
    paths += [*folder.glob(f"{pages.FOLDER}/*.html"), *folder.glob(f"{tables.GRADESCOPE_FOLDER}/*.json")]
    return {
        path.relative_to(folder).as_posix(): digest_of(path) if path.suffix == ".csv" else ""
        for path in sorted(paths)
        if path.is_file()
    }
