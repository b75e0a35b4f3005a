"""Write the files in lectures/ without losing a lecturer's edits.

A notebook whose cells were edited is never replaced. Any other file that has changed since it was generated, such as
a rehearsed notebook or an edited deck, is copied to backups/ before it is replaced.
"""

from __future__ import annotations

import json
from pathlib import Path

import nbformat
from nbformat import NotebookNode

from labsupport.documents import versions
from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.instructor.generated import Guard, digest_of

NAME = "lectures"
MANIFEST = ".generated.json"
GENERATED_CELLS = "lecture_digest"  # This key of a notebook's metadata holds the digest of its generated cells.


class LectureFolder:
    """The folder lectures/ of the course at `root`, which is created if necessary."""

    def __init__(self, root: Path) -> None:
        self.path = root / NAME
        self.path.mkdir(exist_ok=True)
        if not (self.path / ".gitignore").exists():
            write_atomically(self.path / ".gitignore", "*\n")
        self._guard = Guard(self.path, MANIFEST, root)

    def update_notebook(self, name: str, generated: NotebookNode) -> NotebookNode:
        """Store a generated notebook unless the stored one was edited, and return the one that the file now holds.

        Raises:
            LearnerError: The stored notebook is damaged.
        """
        generated.metadata[GENERATED_CELLS] = _cells_digest(generated)
        if (self.path / name).exists():
            stored = read_notebook(self.path / name, remedy="repair or rename it")
            origin = stored.metadata.get(GENERATED_CELLS)
            is_current = origin == generated.metadata[GENERATED_CELLS]
            if _cells_digest(stored) != origin:
                advice = "" if is_current else "; it lacks the lesson's latest changes, so rename it to get a new one"
                print(f"kept {NAME}/{name}, because you edited it{advice}")
                return stored
            if is_current:
                return stored
        self.write(name, nbformat.writes(generated) + "\n")
        return generated

    def write(self, name: str, text: str) -> None:
        """Write a generated file, after backing up a version that this command did not write."""
        path = self.path / name
        new = text.encode()
        if path.exists():
            if path.read_bytes() == new:
                return
            if message := self._guard.back_up_changed({name: digest_of(path)}):
                print(message)
        write_atomically(path, new)
        self._guard.record(self._guard.listed | {name: versions.digest(new)})
        print(f"wrote {NAME}/{name}")


def read_notebook(path: Path, *, remedy: str) -> NotebookNode:
    """Read a notebook, or raise LearnerError with this remedy if it is missing or damaged."""
    try:
        notebook = nbformat.read(path, as_version=4)
        _cells_digest(notebook)
    except Exception as error:  # A damaged notebook can fail in many ways.
        raise LearnerError(
            f"{path} cannot be read as a notebook.", cause=str(error), do=f"{remedy}, and run the command again"
        ) from None
    return notebook


def _cells_digest(notebook: NotebookNode) -> str:
    """Return a digest of the cells and their slide types, which running the notebook does not change."""
    # Running the last cell makes JupyterLab append an empty one.
    cells = [cell for cell in notebook.cells if cell.source.strip()]
    content = [(versions.cell_digest(cell), cell.metadata.get("slideshow", {}).get("slide_type")) for cell in cells]
    return versions.digest(json.dumps(content).encode())
