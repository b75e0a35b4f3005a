"""Decide which files beside a solved notebook go to the learners, and which only to the hidden tests.

A file leaves solutions/ only if the learners' notebook has its full name and the code does not write it. Its copy in
lessons/ lasts only as long as that holds, and never replaces a file that the instructor has put there.
"""

from __future__ import annotations

import dataclasses
import filecmp
import re
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.publish import conversion, references, selection, versions
from labsupport.questions import beside, question, reading
from labsupport.questions.question import Question

PROJECT_FILE = re.compile(r"""project_file *= *["']([^"']+)""")
MAX_BYTES = 20_000_000  # Each run of a test cell gets a copy of the files.


class Files(NamedTuple):
    """By relative path: the files that all tests get, those of the hidden tests, and those that the text links to."""

    given: Mapping[str, Path]
    hidden: Mapping[str, Path]
    linked: Mapping[str, Path]

    def without(self, outputs: Collection[str], initial: Mapping[str, Path]) -> Files:
        """Leave out the files that the solutions write, apart from those that have an `initial` version."""
        groups = []
        for group in self:
            unwritten = {name: path for name, path in group.items() if name not in outputs}
            groups.append(unwritten | {name: initial[name] for name in group if name in outputs and name in initial})
        return Files(*groups)

    def attached_to(self, questions: Sequence[Question]) -> list[Question]:
        files = beside.encoded(self.given)
        keys = sorted(map(beside.key, self.hidden))
        return [dataclasses.replace(one, files=files, hidden_files=keys) for one in questions]


def copies(root: Path) -> dict[str, str]:
    """Return the digest of each file in lessons/ that ``release`` has copied there, and that is still unedited.

    A file whose source has left solutions/ may be the only one, so it counts as the instructor's own.
    """
    present = beside.listed(root / "lessons")
    sources = beside.listed(root / "solutions")
    return {
        name: digest
        for folder in (root / "lessons" / catalogue.CHECKS_FOLDER).glob("*")
        for name, digest in question.released(folder).handed.items()
        if name in present and versions.digest(present[name].read_bytes()) == digest
        if name in sources or any(filecmp.cmp(present[name], path, shallow=False) for path in sources.values())
    }


def outputs(cells: Sequence[conversion.Cell], folder: Path) -> set[str]:
    """Return the files that a notebook visibly writes, and the project of the lesson in `folder`."""
    sources = [cell["source"] for cell in cells if cell["cell_type"] == "code"]
    module = folder / "lesson.py"
    projects = PROJECT_FILE.findall(module.read_text("utf-8")) if module.is_file() else ()
    return {*references.written(sources), *projects}


def find(solved: reading.Solved, cells: Sequence[conversion.Cell], root: Path, own: Mapping[str, Path]) -> Files:
    """Return the files that a notebook uses. `own` has those that the instructor has put into lessons/."""
    code = [cell for cell in cells if cell["cell_type"] == "code"]
    text = "\n".join(map(conversion.learners_source, cells))
    answers = "\n".join(cell["source"] for cell in code if "exercise" in conversion.tags_of(cell))
    graded = "\n".join(link.script.tests for link in solved.graded.values())
    visible = "\n".join(map(conversion.learners_source, code))
    private = beside.listed(root / "solutions")
    files = {**private, **own}
    given = beside.named(visible, files, guessed=own)
    for name, path in beside.named(answers, files, guessed=own).items():
        if name in own or (path.suffix != ".py" and re.search(rf"(?<![\w/-]){re.escape(name)}(?!\w)", text)):
            given[name] = path
    hidden = {}
    if any(one.has_hidden for one in solved.public.questions):
        reached = beside.named(f"{visible}\n{graded}", {**own, **private, **given}, guessed=files)
        hidden = {name: path for name, path in reached.items() if name not in given}
    return Files(given, hidden, {name: files[name] for name in references.linked(text) if name in files})


def require_fit(found: Files, root: Path, included: Collection[str] = ()) -> None:
    """Raise `LearnerError` if the files are too large, or one that learners would get marks a solution.

    The instructor has decided that learners may have the `included` files.
    """
    sizes = {path: path.stat().st_size for path in (*found.given.values(), *found.hidden.values())}
    if sum(sizes.values()) > MAX_BYTES:
        largest = max(sizes, key=sizes.__getitem__)
        raise LearnerError(f"the code's files exceed {MAX_BYTES:,} bytes.", do=f"use a smaller sample of {largest}")
    for path in (*found.given.values(), *found.linked.values()):
        if path.relative_to(root).as_posix() not in included:
            selection.require_unmarked(path, path.read_bytes())
