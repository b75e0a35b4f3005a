"""Refuse the conventions of nbgrader and Otter that `conversion` does not implement, and misspelled markers.

Ignoring one would publish something that its author meant to withhold, or lose points that they meant to award.
"""

from __future__ import annotations

import contextlib
import difflib
import json
import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from labsupport.documents import pages
from labsupport.documents.versions import source_of
from labsupport.lessons.catalogue import BEGIN, END

AS_A_QUESTION = (
    "move the question into a notebook of your own, such as our-course/solutions/50_quiz.ipynb, and release that "
    "with --extra our-course; see docs/writing-an-exercise.md"
)
HIDE_THE_TESTS = (
    "write plain asserts between the lines ### BEGIN HIDDEN TESTS and ### END HIDDEN TESTS, in a test cell of a "
    "notebook of your own; see docs/writing-an-exercise.md"
)
MARK_THE_SOLUTION = f"put the solution between the lines {BEGIN} and {END}, in one cell"
# This says what to do about a leftover marker of each kind of region.
REMEDIES = {
    "SOLUTION": MARK_THE_SOLUTION,
    "MARK SCHEME": "use the lines === BEGIN MARK SCHEME === and === END MARK SCHEME ===, in one Markdown cell",
    "HIDDEN TESTS": HIDE_THE_TESTS,
}
# nbgrader finds its markers anywhere in a line. Otter's have a line of their own, or end one.
TESTS = re.compile(
    r"\b(?:BEGIN|END) HIDDEN TESTS?|^[ \t]*#.*\bAUTOTEST\b|^[ \t]*#+ *HIDDEN[ #]*$"
    r"|^# +(?:BEGIN|END) TESTS *$|(?i:^## *hidden test *##)",
    re.MULTILINE,
)
OTTER = re.compile(
    r"(?<!#)# ?SOLUTION(?: NO PROMPT)? *$|^\*\*SOLUTION\b|\b(?:BEGIN|END) (?:QUESTION|PROMPT)\b|^#+ IGNORE[ #]*$"
)
MARKER = re.compile(rf"\b(?:BEGIN|END) ({'|'.join(REMEDIES)})")
SPELLINGS = {
    form.format(region): region
    for region in REMEDIES
    for form in ("BEGIN {}", "START {}", "END {}", "{} BEGIN", "{} START")
}
MIN_SIMILARITY = 0.88  # A marker with one or two wrong letters is at least this similar to the right one.


class Objection(NamedTuple):
    """Why a cell cannot be published, as words that follow its name, and what to do."""

    problem: str
    do: str


def to_tests(source: str) -> Objection | None:
    """Return the objection to any hidden or generated tests in a cell or a Python file."""
    if found := TESTS.search(source):
        marker = found[0].strip()
        return Objection(
            f"has “{marker}”, but the course neither hides such tests nor gives points for them", HIDE_THE_TESTS
        )
    return None


def to_solved_cell(cell: Mapping[str, Any]) -> Objection | None:
    """Return the objection to a solved cell's tests, or to the type that nbgrader's toolbar has given it."""
    source = source_of(cell)
    tags = cell["metadata"].get("tags", ())
    nbgrader = cell["metadata"].get("nbgrader", {})
    is_code = cell["cell_type"] == "code"
    if objection := to_tests(source):
        return objection
    if nbgrader.get("points") and "check" not in tags:
        is_manual = nbgrader.get("solution") or nbgrader.get("task")
        do = "set them to 0, and award them with “Add points” in the review" if is_manual else AS_A_QUESTION
        return Objection("has points in nbgrader's metadata, which the course's own lessons do not count", do)
    is_starter = "exercise" in tags and nbgrader.get("grade_id") == cell.get("id")  # It is already converted.
    if is_code and nbgrader.get("solution") and BEGIN not in source and not is_starter:
        return Objection("is an answer in nbgrader's metadata, but does not mark its solution", MARK_THE_SOLUTION)
    return None


def to_leftovers(source: str) -> Objection | None:
    """Return the objection to a marker that remains in a cell's source after its conversion for learners."""
    for line in source.splitlines():
        if OTTER.search(line):
            do = f"{MARK_THE_SOLUTION}, or give the whole cell the tag `instructor-only`"
            return Objection(f"has Otter's marker in “{line.strip()}”, which hides nothing here", do)
        if region := _region_marked_by(line):
            problem = f"has “{line.strip()}”, which looks like a misspelled, unpaired or misplaced marker"
            return Objection(problem, f"reword the line if it is ordinary text; otherwise {REMEDIES[region]}")
    return None


def is_marked(name: str, data: bytes) -> bool:
    """Return whether a file marks a solution, hidden tests or anything else as only for instructors."""
    text = data.replace(b"\0", b"").decode(errors="replace")  # Without its zeros, UTF-16 has readable markers too.
    if name.endswith(".ipynb"):
        with contextlib.suppress(ValueError, LookupError, TypeError, AttributeError):
            cells = json.loads(text)["cells"]
            text = "\n".join(map(source_of, cells))
            is_tagged = any("instructor-only" in cell["metadata"].get("tags", ()) for cell in cells)
            if is_tagged or pages.NOT_FOR_LEARNERS.search(text):
                return True
    is_source = name.endswith((".ipynb", ".md", ".py"))
    return bool(MARKER.search(text) or (is_source and (to_tests(text) or to_leftovers(text))))


def _region_marked_by(line: str) -> str:
    """Return the name of the region that a line seems to begin or end, or ""."""
    if exact := MARKER.search(line):
        return exact[1]
    if not (line.lstrip().startswith(("#", "=", "<!--", "//")) or line.isupper()):
        return ""
    words = " ".join(re.findall(r"[A-Z]+", line.upper()))
    if not line.isupper() and not re.search(r"\b(?:BEGINS?|STARTS?|END)\b", words):
        return ""  # A heading such as "Second solution" is as similar to a marker as a typo is.
    similar = difflib.get_close_matches(words, SPELLINGS, n=1, cutoff=MIN_SIMILARITY)
    return SPELLINGS[similar[0]] if similar else ""
