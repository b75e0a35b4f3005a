"""Tell the course's own files from those that an instructor has added, without relying on Git.

`shipped.txt` lists the course's files in the folders that learners get. tests/support/records.py writes it.
"""

from __future__ import annotations

import functools

from labsupport import locations

FOLDERS = (".devcontainer", "docs", "lessons", "labsupport")
LIST = locations.PACKAGE / "publish" / "shipped.txt"


@functools.cache
def listed() -> frozenset[str]:
    """Return the names of the files that come with the course."""
    return frozenset(LIST.read_text("utf-8").splitlines())
