"""Keep the unresolved conflicts of a merge from reaching learners.

``update`` puts a Markdown cell below each cell on which two sides disagree. Deleting it marks the conflict as resolved.
"""

from __future__ import annotations

import re
from pathlib import Path

from labsupport import locations
from labsupport.documents import conversion, versions
from labsupport.errors import LearnerError

HEADING = "**Another version of the cell above.**"
# `update` also puts a note beside an answer whose starter has changed. The grader must not take it for the learner's.
CORRECTION = "**The starter code of this exercise has changed.** Your answer was left as it is, so copy what you need."
GIT_MARKERS = re.compile(r"^<{7} .*^>{7} ", re.MULTILINE | re.DOTALL)


def correction(diff: str) -> str:
    """Return the note on a changed starter. It ends with a digest of its words, which reveals any later edit."""
    text = f"{CORRECTION}\n\n{conversion.fenced(diff, 'diff')}"
    return f"{text}\n\n<!-- {_digest(text)} -->"


def is_unedited_correction(source: str) -> bool:
    """Return whether a cell's text is a result of `correction`, apart from its spacing."""
    text, _, end = source.rpartition("<!--")
    return text.startswith(CORRECTION) and end.split() == [_digest(text), "-->"]


def _digest(text: str) -> str:
    return versions.digest(" ".join(text.split()).encode("utf-8", "replace"))


def require_resolved(root: Path) -> None:
    """Raise a `LearnerError` that lists the conflicts in `root`/solutions, if there are any."""
    found = []
    for name, path in locations.notebooks_in(root / "solutions").items():
        try:
            cells = conversion.cells_of(path.read_text("utf-8"))
        except conversion.DAMAGED:  # The conversion reports this.
            continue
        for index, cell in enumerate(cells):
            if cell["source"].startswith(HEADING):
                found.append(f"solutions/{name}: below {conversion.describe(cells[max(index - 1, 0)])}")
            elif GIT_MARKERS.search(cell["source"]):
                found.append(f"solutions/{name}: Git's markers in {conversion.describe(cell)}")
    if found:
        raise LearnerError(
            "\n  ".join(["A merge has left conflicts, so nothing was generated:", *found]),
            do=f"edit each cell as you want it, and delete the cell below it that begins “{HEADING.strip('*.')}”",
        )
