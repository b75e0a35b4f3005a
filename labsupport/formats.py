"""The version of the course, and the format versions of the files that its users store.

A reader opens every older format, and refuses a newer one instead of guessing at it.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from labsupport.errors import LearnerError

VERSION = "3.1.0"  # pyproject.toml states the same version; a test compares them.


def version_numbers(version: str) -> tuple[int, ...]:
    """Convert a version of the course or a program, such as "3.10.8", to (3, 10, 8), which compares numerically."""
    return tuple(int(part) for part in re.findall(r"\d+", version)[:3])


class Format(NamedTuple):
    """One kind of stored file, and the format version that this release writes."""

    name: str
    current: int

    def require_readable(self, found: object, source: object) -> int:
        """Return `found`, the format version stated in the file `source`, if this release can read that format.

        Raises:
            LearnerError: The file has a newer format, or its format version is not a positive integer.
        """
        if not isinstance(found, int) or isinstance(found, bool) or found < 1:
            raise LearnerError(
                f"{source} states an invalid {self.name} format: {found!r:.40}",
                cause="the file was edited or damaged",
                do="restore the file from a backup; it has not been changed",
            )
        if found > self.current:
            raise LearnerError(
                f"{source} has {self.name} format {found}, but labsupport {VERSION} reads formats up to {self.current}",
                cause="a newer release of the course wrote it",
                do="update the course and try again; the file has not been changed",
            )
        return found


# Files in the earlier formats state no version. Their readers recognize them by their content.
NOTEBOOK = Format("notebook", current=3)
RESULTS = Format("results", current=9)
WORKING_FOLDER = Format("working folder", current=1)
PROGRESS = Format("progress record", current=2)
