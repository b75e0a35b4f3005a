"""Tell the course's own files from those that an instructor has added, without relying on Git.

`shipped.txt` lists the course's files in the folders that learners get. After adding such a file to Git, run:

    python3 -m labsupport.documents.shipped
"""

from __future__ import annotations

import functools
import subprocess

from labsupport import locations

FOLDERS = (".devcontainer", "docs", "lessons", "labsupport")
LIST = locations.PACKAGE / "publish" / "shipped.txt"


@functools.cache
def listed() -> frozenset[str]:
    """Return the names of the files that come with the course."""
    return frozenset(LIST.read_text("utf-8").splitlines())


if __name__ == "__main__":
    LIST.write_bytes(subprocess.check_output(["git", "ls-files", *FOLDERS], cwd=locations.COURSE))
