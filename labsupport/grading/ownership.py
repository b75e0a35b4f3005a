"""Keep the grader from replacing files that it did not write, and other users from reading a new results folder.

The grader replaces or deletes its outputs in every run. So it claims a name only if no file has that name yet: the
names of the term's outputs in the folder's first run, and those of an assignment's exports in that assignment's first.
"""

from __future__ import annotations

import contextlib
import stat
from collections.abc import Iterable
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.grading import journal
from labsupport.grading.reports import exports, pages, register, stamps, tables

LEDGER = "record/ledger.json"
TERM_OUTPUTS = (
    pages.FOLDER,
    "record/downloads",
    stamps.FILE_NAME,
    "index.html",
    "grades.csv",
    tables.JSON_FILE,
    register.HISTORY,
    register.SUBMISSIONS,
    *exports.TERM_FILES,
)


def claim_folder(folder: Path) -> None:
    """Prepare a folder for its first run. A folder that already has a record is left as it is.

    Raises:
        LearnerError: The folder holds a file that grading would replace or delete.
    """
    if (folder / journal.FILE_NAME).exists() or (folder / LEDGER).exists():
        return
    for_gradescope = sorted(folder.glob(f"{tables.GRADESCOPE_FOLDER}/*.json"))
    _refuse_existing(folder, [*TERM_OUTPUTS, *(str(path.relative_to(folder)) for path in for_gradescope)])
    _close_to_others(folder)


def claim_exports(folder: Path, new_assignments: Iterable[str]) -> None:
    """Raise `LearnerError` if a file has the name of an export of an assignment that has had no exports yet."""
    if (folder / tables.JSON_FILE).exists() and not (folder / LEDGER).exists():
        return  # An early release has written this folder, and did not record the names of its exports.
    _refuse_existing(folder, [name for one in sorted(new_assignments) for name in exports.names_for(one)])


def _refuse_existing(folder: Path, names: Iterable[str]) -> None:
    if found := [name for name in names if (folder / name).exists()]:
        raise LearnerError(
            f"Grading would replace {', '.join(found)} in {folder}, which the grader did not create.",
            do="rename or move what is yours, or choose another folder for the results",
        )


def _close_to_others(folder: Path) -> None:
    """Remove the permissions of other users. The group keeps its own, because assistants share a folder through it."""
    # Some file systems have no permissions, and only a folder's owner may change them.
    with contextlib.suppress(OSError):
        mode = stat.S_IMODE(folder.stat().st_mode)
        is_everyones = mode & stat.S_ISVTX and mode & stat.S_IWOTH  # Closing /tmp would break the machine.
        if mode & stat.S_IRWXO and not is_everyones:
            folder.chmod(mode & ~stat.S_IRWXO)
