"""Decide which files beside a solved notebook go to the learners, and which only to the hidden tests.

A file leaves solutions/ only if the learners' notebook has its full name and the code does not write it. Its copy in
lessons/ lasts only as long as that holds, and never replaces a file that the instructor has put there. A pattern or a
folder's name brings learners only the files in lessons/ that the instructor has named.
"""

from __future__ import annotations

import base64
import dataclasses
import filecmp
import re
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.documents import conversion, pages, versions
from labsupport.errors import LearnerError
from labsupport.instructor.edition import references, selection
from labsupport.lessons import catalogue
from labsupport.questions import beside, question, reading
from labsupport.questions.patterns import Patterns
from labsupport.questions.question import Question

PROJECT_FILE = re.compile(r"""project_file *= *["']([^"']+)""")
MAX_BYTES = 20_000_000  # Each run of a test cell gets a copy of the files.


class Names(NamedTuple):
    """The files that the instructor has `ever` named for learners, and those of them that this command names `now`."""

    ever: Collection[str] = ()
    now: Collection[str] = ()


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
        files = encoded(self.given)
        keys = sorted(map(beside.key, self.hidden))
        return [dataclasses.replace(one, files=files, hidden_files=keys) for one in questions]


def encoded(files: Mapping[str, Path]) -> dict[str, str]:
    """Return files as learners get them, in Base64."""
    return {name: base64.b64encode(pages.public(name, path.read_bytes())).decode() for name, path in files.items()}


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


def outputs(folders: Collection[Path]) -> set[str]:
    """Return the files that some lessons visibly write, and their projects. Each has a folder in lab_checks/."""
    found = set()
    for folder in folders:
        solved = reading.solved_notebook(folder)
        found |= references.written(references.Text.of_solved(solved.name, solved.read_bytes()).code)
        if (folder / "lesson.py").is_file():
            found.update(PROJECT_FILE.findall((folder / "lesson.py").read_text("utf-8")))
    return found


def find(
    solved: reading.Solved,
    cells: Sequence[conversion.Cell],
    root: Path,
    own: Mapping[str, Path],
    named: Collection[str],
) -> Files:
    """Return the files that a notebook uses. The instructor has put `own` into lessons/, and `named` some of them."""
    code = [cell for cell in cells if cell["cell_type"] == "code"]
    text = "\n".join(map(conversion.learners_source, cells))
    answers = "\n".join(cell["source"] for cell in code if "exercise" in conversion.tags_of(cell))
    visible = _visible(cells)
    private = beside.listed(root / "solutions")
    files = {**private, **own}

    given = beside.named(visible, files, scripts=own, fitting=named)
    # Learners need a file that the solution uses if their notebook mentions it, or if the instructor has named it.
    for name, path in beside.named(f"{visible}\n{answers}", files, scripts=own, fitting=named).items():
        is_mentioned = re.search(rf"(?<![\w/-]){re.escape(name)}(?!\w)", text)
        if name in named or (is_mentioned and (path.suffix != ".py" or name in own)):
            given[name] = path

    has_hidden = any(one.has_hidden for one in solved.public.questions)
    hidden = _hidden(solved, visible, given, own, private) if has_hidden else {}
    return Files(given, hidden, _linked(references.Text("notebook", prose=text), files))


def _visible(cells: Sequence[conversion.Cell]) -> str:
    return "\n".join(conversion.learners_source(cell) for cell in cells if cell["cell_type"] == "code")


def _hidden(
    solved: reading.Solved,
    visible: str,
    given: Mapping[str, Path],
    own: Mapping[str, Path],
    private: Mapping[str, Path],
) -> dict[str, Path]:
    """Return the files that only the run with the hidden tests gets."""
    files = {**own, **private, **given}
    graded = "\n".join(link.script.tests for link in solved.graded.values())
    shown = "\n".join(link.script.tests for link in solved.visible.values()).splitlines()
    secret = Patterns("\n".join(line for line in graded.splitlines() if line not in shown))
    public = Patterns(beside.with_modules(visible, given))
    # A folder that the learners' code lists must look the same in both runs, unless the instructor has prepared more.
    prepared = {name for name in files if secret.reach(name) or (name in private and public.match(name))}
    fitting = {name for name in files if name in prepared or not public.reach(name)}
    reached = beside.named(f"{visible}\n{graded}", files, scripts=files, fitting=fitting)
    return {name: path for name, path in reached.items() if name not in given}


def lacking(cells: Sequence[conversion.Cell], found: Files, present: Collection[str]) -> set[str]:
    """Return those of the `present` files that the learners' code may read, and that learners do not get."""
    code = beside.with_modules(_visible(cells), found.given)
    patterns = Patterns(code)
    others = set(present) - found.given.keys() - found.linked.keys()
    return {name for name in others if beside.spells(code, name) or (patterns.reach(name) and name not in found.hidden)}


def _linked(text: references.Text, files: Mapping[str, Path]) -> dict[str, Path]:
    """Return those of `files` to which a text links, directly or through other pages."""
    found = {name: files[name] for name in sorted(text.links() & files.keys())}
    others = {name: path for name, path in files.items() if name not in found}
    for name, path in list(found.items()):
        found |= _linked(references.Text.of(name, pages.public(name, path.read_bytes())), others)
    return found


def starters(found: Files, folder: Path, at_risk: Collection[str], named: Names) -> dict[str, str]:
    """Return the digest of each file that learners get from lessons/, and that a rehearsal could fill with answers.

    Only the instructor knows whether such a file is a starter, so it must be named, and named again if it changes.

    Args:
        folder: The folder with the lesson's record.
        at_risk: The files in lessons/ that the code writes, or of which solutions/ has another version.

    Raises:
        LearnerError: Such a file is not named, or has changed since the last release.
    """
    earlier = question.released(folder).starters
    digests = {}
    for name, path in sorted({**found.given, **found.linked}.items()):
        # A starter stays one if it is overwritten with its solved version, but not if `release` copies it instead.
        is_starter = name in at_risk or (name in earlier and path == folder.parents[1] / name)
        if not is_starter:
            continue
        digests[name] = versions.digest(path.read_bytes())
        if f"lessons/{name}" in named.now:
            continue
        if f"lessons/{name}" not in named.ever:
            raise LearnerError(
                f"{path} is a starter, or has a namesake in solutions/, so nothing was released.",
                cause="running your solutions may have left answers in it",
                do=f"if learners should get it, name it in {selection.LIST}; otherwise move it away",
            )
        if earlier.get(name, digests[name]) != digests[name]:
            raise LearnerError(
                f"{path} has changed since the last release, so nothing was released.",
                cause="running your solutions may have left answers in it",
                do=f"restore it; if learners should get the new version, add --include lessons/{name}",
            )
    return digests


def require_fit(found: Files, root: Path, included: Collection[str] = ()) -> None:
    """Raise `LearnerError` if the files are too large, or one that learners would get marks a solution.

    The instructor has decided that learners may have the `included` files.
    """
    sizes = {path: path.stat().st_size for path in (*found.given.values(), *found.hidden.values())}
    if sum(sizes.values()) > MAX_BYTES:
        largest = max(sizes, key=sizes.__getitem__)
        raise LearnerError(f"the code's files exceed {MAX_BYTES:,} bytes.", do=f"use a smaller sample of {largest}")
    for path in (*found.given.values(), *found.linked.values()):
        if path.is_symlink():
            raise LearnerError(f"learners would receive what the link {path} leads to.", do="replace it with a copy")
        if path.relative_to(root).as_posix() not in included:
            selection.require_unmarked(path, pages.public(str(path), path.read_bytes()))
