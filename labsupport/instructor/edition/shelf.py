"""List the files that an instructor has added to the folders that are packed, and read them as learners get them."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from labsupport import locations
from labsupport.documents import conversion, pages, shipped
from labsupport.errors import LearnerError
from labsupport.files import INCIDENT_FOLDER
from labsupport.lessons import catalogue, omissions

# Nothing can bring these files into an edition, and no report lists them.
NOT_GIVEN_OUT = re.compile(rf"(^|/)(\.(?!devcontainer/)|__pycache__|{INCIDENT_FOLDER}/)|\.py[co]$")
# These files make a lesson of a folder, so they go out only with the lesson's notebook.
DEFINITION = ("lesson.py", "questions.json", "editions.json")
IN_A_LESSON = re.compile(
    rf"(?:lessons/{catalogue.CHECKS_FOLDER}|labsupport/lessons)/l(?P<lesson>[^/]+)/(?P<file>[^/]+)"
)


class Shelf:
    """The files in the course's packed folders that did not come with it, and those in the `own` folder's lessons/.

    Attributes:
        roots: The course's folder, followed by the instructor's own if there is one.
        paths: By name, the places of each file. Both folders may have a file of the same name.
        links: The names of the symbolic links. They can lead anywhere, so they are never followed.
    """

    def __init__(self, course: Path, own: Path | None = None) -> None:
        self.roots: list[Path] = [course, own] if own and own != course else [course]
        self.paths: dict[str, list[Path]] = {}
        self.links: set[str] = set()
        for root in self.roots:
            found = {name: root / name for name in self._walk(root)}
            if root == course:
                # `release` generates each of these, and lessons/ may have somebody's answers instead.
                found |= {f"lessons/{name}": path for name, path in locations.notebooks_in(root / "solutions").items()}
                found = {name: found[name] for name in found.keys() - shipped.listed() - {omissions.FILE}}
            for name, path in sorted(found.items()):
                self.paths.setdefault(name, []).append(path)
        for name in self._of_lessons():
            self.paths.pop(name, None)

    def folders(self, root: Path) -> Sequence[str]:
        """Return the folders of one of the `roots` that are packed."""
        return shipped.FOLDERS if root == self.roots[0] else ("lessons",)

    def read(self, name: str) -> bytes:
        """Return a file as learners get it.

        Raises:
            LearnerError: It cannot be read, or the two folders have different files of that name.
        """
        first, *others = map(self._content, self.paths[name])
        if any(other != first for other in others):
            raise conflict(self.paths[name][-1])
        return pages.public(name, first)

    def _content(self, path: Path) -> bytes:
        if path.is_relative_to(self.roots[0] / "solutions"):
            return conversion.generate(path).encode()
        try:
            return path.read_bytes()
        except OSError as error:
            raise LearnerError(f"{path} cannot be read: {error.strerror}.", do="correct its permissions") from None

    def _of_lessons(self) -> Collection[str]:
        """Return the notebooks and the definitions of the instructor's lessons, which only ``--lessons`` chooses."""
        names = set()
        for found in filter(None, map(IN_A_LESSON.fullmatch, self.paths)):
            if found["file"] in DEFINITION:
                names |= {found[0], f"lessons/{found['lesson']}.ipynb"}
        return names

    def _walk(self, root: Path) -> Iterator[str]:
        for top in self.folders(root):
            for parent, folders, files in os.walk(root / top):
                prefix = Path(parent).relative_to(root).as_posix()
                folders[:] = [one for one in folders if not NOT_GIVEN_OUT.search(f"{prefix}/{one}/")]
                for entry in (*folders, *files):
                    name = f"{prefix}/{entry}"
                    if (name in shipped.listed() and root == self.roots[0]) or NOT_GIVEN_OUT.search(name):
                        continue
                    with contextlib.suppress(PermissionError):
                        if (root / name).is_symlink():
                            self.links.add(name)
                        elif (root / name).is_file():
                            yield name


def conflict(path: Path) -> LearnerError:
    """Return the error for an instructor's file that has the name of another file of the edition."""
    return LearnerError(f"{path} would replace the course's file of that name.", do="rename your file")
