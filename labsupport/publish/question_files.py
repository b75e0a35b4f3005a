"""Decide which files beside a solved notebook go to the learners, and which only to the hidden tests."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.checks import answer_files
from labsupport.errors import LearnerError
from labsupport.publish import conventions, conversion
from labsupport.questions import beside, reading
from labsupport.questions.question import Question

LINK = re.compile(r"""(?:\]\(|src=["'])(?:\./)?([\w./-]+)""")
MAX_BYTES = 20_000_000  # Each run of a test cell gets a copy of the files.


class Files(NamedTuple):
    """By relative path: the files that all tests get, those of the hidden tests, and those that the text links to."""

    given: Mapping[str, Path]
    hidden: Mapping[str, Path]
    linked: Mapping[str, Path]

    def without(self, names: Collection[str]) -> Files:
        return Files(*({name: path for name, path in own.items() if name not in names} for own in self))

    def attached_to(self, questions: Sequence[Question]) -> list[Question]:
        files = beside.encoded(self.given)
        keys = sorted(map(beside.key, self.hidden))
        return [dataclasses.replace(one, files=files, hidden_files=keys) for one in questions]


def find(solved: reading.Solved, cells: Sequence[conversion.Cell], root: Path) -> Files:
    """Return the files that a notebook uses. One in solutions/ is given out only if the learners' notebook names it.

    Raises:
        LearnerError: The files are too large, or one that learners would get marks a solution or hidden tests.
    """
    code = [cell for cell in cells if cell["cell_type"] == "code"]
    text = "\n".join(map(conversion.learners_source, cells))
    answers = "\n".join(cell["source"] for cell in code if "exercise" in conversion.tags_of(cell))
    graded = "\n".join(script.tests for script in solved.graded.values())
    public = beside.listed(root / "lessons")
    files = public | beside.listed(root / "solutions")
    given = beside.named("\n".join(map(conversion.learners_source, code)), files)
    for name, path in beside.named(answers, files).items():
        if path == public.get(name) or (name in text and path.suffix != ".py"):
            given[name] = path
    hidden = {name: path for name, path in beside.named(graded, files).items() if name not in given}
    given |= {name: hidden.pop(name) for name in list(hidden) if hidden[name] == public.get(name)}
    linked = {name: files[name] for name in LINK.findall(text) if name in files}
    found = Files(given, hidden, linked).without(answer_files.written(cell["source"] for cell in code))
    sizes = {path: path.stat().st_size for path in (given | hidden).values()}
    if sum(sizes.values()) > MAX_BYTES:
        largest = max(sizes, key=sizes.__getitem__)
        raise LearnerError(f"the code's files exceed {MAX_BYTES:,} bytes.", do=f"use a smaller sample of {largest}")
    for path in (*found.given.values(), *found.linked.values()):
        source = path.read_text("utf-8", "replace") if path.suffix in (".py", ".md") else ""
        if reading.BEGIN in source or conventions.to_tests(source):
            raise LearnerError(
                f"learners would receive all of {path}, which marks a solution or hidden tests.",
                do="move that part into the notebook, or import the module only in hidden tests",
            )
    return found
