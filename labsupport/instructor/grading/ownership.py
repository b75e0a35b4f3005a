"""Keep the grader from replacing files that it did not write, and other users from reading a new results folder.

The grader replaces or deletes its outputs in every run. So it starts in a folder only if no file there has the name of
an output of the whole term. From then on, `outputs` copies whatever the instructor has edited or saved under such a
name.
"""

from __future__ import annotations

import contextlib
import stat
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.instructor.grading import journal, record_paths
from labsupport.instructor.grading.reports import canvas, pages, register, tables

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
    """Prepare a folder for its first run. A folder that already has a record is left as it is.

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
