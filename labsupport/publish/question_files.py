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
from urllib.parse import unquote

from labsupport.checks import answer_files
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.publish import conventions, conversion, versions
from labsupport.publish.private import survey
from labsupport.questions import beside, question, reading
from labsupport.questions.question import Question

# This finds a link's target in angle brackets, or up to its title or its closing parenthesis, or in an attribute.
LINK = re.compile(
    r"""\]\(\s*(?:<([^<>\n]+)>|((?:[^()\n]|\([^()\n]*\))+?)(?=\s*\)|\s+["'=]))"""
    r"""|src=(?:"([^"\n\\]+)|'([^'\n\\]+))"""
)
# This finds the outputs of cells that no test runs, such as a plot. A trial of the solutions finds the others.
OUTPUT = re.compile(
    r"""\.(?:save\w*|to_\w+)\(\s*["'](?:\./)?([^"'\n]+)"""
    r"""|["'](?:\./)?([^"'\n]+)["'](?:\)\.write_|(?:, *|\)\.open\()(?:mode=)?["'][wax][bt+]*["'])"""
)
PROJECT_FILE = re.compile(r"""project_file *= *["']([^"']+)""")
OVERRULE = "if learners may have it, keep it in lessons/, and pass --for-learners DIR --include PATH"
MAX_BYTES = 20_000_000  # Each run of a test cell gets a copy of the files.


class Files(NamedTuple):
    """By relative path: the files that all tests get, those of the hidden tests, and those that the text links to."""

    given: Mapping[str, Path]
    hidden: Mapping[str, Path]
    linked: Mapping[str, Path]

    def without(self, outputs: Collection[str], lessons: Path) -> Files:
        """Leave out the files that the solutions write, or take their initial versions from the folder `lessons`."""
        groups = ({name: lessons / name if name in outputs else path for name, path in own.items()} for own in self)
        return Files(*({name: path for name, path in own.items() if path.is_file()} for own in groups))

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
    return {*answer_files.written(sources), *map("".join, OUTPUT.findall("\n".join(sources))), *projects}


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
    for name, path in beside.named(f"{answers}\n{graded}", own, guessed=own).items():
        if name not in private:
            given[name] = path
    for name, path in beside.named(answers, files, guessed=own).items():
        if name in own or (path.suffix != ".py" and re.search(rf"(?<![\w/-]){re.escape(name)}(?!\w)", text)):
            given[name] = path
    hidden = {}
    if any(one.has_hidden for one in solved.public.questions):
        reached = beside.named(f"{visible}\n{graded}", private | given, guessed=private)
        hidden = {name: path for name, path in reached.items() if name not in given}
    return Files(given, hidden, {name: files[name] for name in linked(text) if name in files})


def linked(text: str) -> list[str]:
    """Return the paths to which Markdown or HTML links, as the file system spells them."""
    targets = (re.split("[#?]", "".join(groups))[0] for groups in LINK.findall(text))
    return [unquote(target.replace("&amp;", "&")).removeprefix("./") for target in targets]


def require_fit(found: Files, root: Path, included: Collection[str] = ()) -> None:
    """Raise `LearnerError` if the files are too large, or one that learners would get is not meant for them.

    The instructor has decided that learners may have the `included` files.
    """
    sizes = {path: path.stat().st_size for path in (*found.given.values(), *found.hidden.values())}
    if sum(sizes.values()) > MAX_BYTES:
        largest = max(sizes, key=sizes.__getitem__)
        raise LearnerError(f"the code's files exceed {MAX_BYTES:,} bytes.", do=f"use a smaller sample of {largest}")
    examined = survey(root, ["lessons", "solutions"])
    for path in (*found.given.values(), *found.linked.values()):
        if path.relative_to(root).as_posix() in included:
            continue
        source = path.read_text("utf-8", "replace")
        is_source = path.suffix in (".py", ".md")
        is_marked = is_source and (conventions.to_tests(source) or conventions.to_leftovers(source))
        if is_marked or conventions.MARKER.search(source):
            raise LearnerError(
                f"learners would receive all of {path}, which marks a solution or hidden tests.",
                do=f"move that part into the notebook, or name the file only in hidden tests; {OVERRULE}",
            )
        if kind := examined.kind_of(path.relative_to(root).as_posix()):
            raise LearnerError(
                f"learners would receive {path}, but it or its folder {kind.value}.",
                do=f"keep the notebook's files apart from submissions and results, or name another file; {OVERRULE}",
            )
