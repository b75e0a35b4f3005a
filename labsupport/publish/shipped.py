"""Tell the course's own files from those that an instructor has added, without relying on Git.

`shipped.txt` lists the course's files in the folders that learners get. After adding such a file to Git, run:

    python3 -m labsupport.publish.shipped
"""

from __future__ import annotations

import functools
import re
import subprocess
from pathlib import Path

from labsupport import locations
from labsupport.lessons import catalogue, omissions

FOLDERS = (".devcontainer", "docs", "lessons", "labsupport")
LIST = Path(__file__).with_name("shipped.txt")
CHECKS = re.compile(rf"lessons/{catalogue.CHECKS_FOLDER}/(l\d\d_[^/]+/(checks/)?)?([^/]+\.py|questions\.json)")


@functools.cache
def listed() -> frozenset[str]:
    """Return the names of the files that come with the course."""
    return frozenset(LIST.read_text("utf-8").splitlines())


def among(names: set[str], root: Path) -> set[str]:
    """Return the names that come with the course, or belong to a lesson that ``release`` generates in `root`."""
    generated = {f"lessons/{name}" for name in locations.notebooks_in(root / "solutions")}
    return names & {*listed(), *generated, omissions.FILE} | set(filter(CHECKS.fullmatch, names))


if __name__ == "__main__":
    LIST.write_bytes(subprocess.check_output(["git", "ls-files", *FOLDERS], cwd=locations.COURSE))
