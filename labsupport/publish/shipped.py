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
from labsupport.lessons import catalogue

FOLDERS = (".devcontainer", "docs", "lessons", "labsupport")
LIST = Path(__file__).with_name("shipped.txt")
CHECKS = re.compile(rf"lessons/{catalogue.CHECKS_FOLDER}/(l\d\d_[^/]+/(checks/)?)?([^/]+\.py|questions\.json)")


@functools.cache
def listed() -> frozenset[str]:
    """Return the names of the files that come with the course."""
    return frozenset(LIST.read_text("utf-8").splitlines())


def of_lessons(names: set[str], root: Path, is_course: bool) -> set[str]:
    """Return the notebooks that ``release`` generates in `root`, and the checks among `names`.

    In the course, it generates every solved notebook. In an instructor's own folder, it generates only the lessons.
    """
    checks = root / "lessons" / catalogue.CHECKS_FOLDER
    solved = locations.notebooks_in(root / "solutions")
    generated = {f"lessons/{name}" for name, path in solved.items() if is_course or (checks / f"l{path.stem}").is_dir()}
    return generated | set(filter(CHECKS.fullmatch, names))


if __name__ == "__main__":
    LIST.write_bytes(subprocess.check_output(["git", "ls-files", *FOLDERS], cwd=locations.COURSE))
