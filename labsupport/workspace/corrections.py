"""Describe a change to an exercise's starter code for a learner who has already edited that cell.

The change is never applied, because even a line that merges cleanly can break an answer. Within a release, a change
is the instructor's correction, so all of it matters. A new release rewords most starters and accepts the earlier
answers, so there only new code matters.
"""

from __future__ import annotations

import ast
import contextlib
import difflib
import json
from collections.abc import Iterable

from labsupport import statements
from labsupport.documents import conflicts
from labsupport.documents.versions import cell_digest, source_of

HEADING = conflicts.CORRECTION


def starters_in(notebooks: Iterable[bytes]) -> dict[str, str]:
    """Return the source of each exercise cell in some unedited notebooks, by the cell's digest."""
    found = {}
    for data in notebooks:
        with contextlib.suppress(ValueError, LookupError, TypeError, AttributeError):  # The merge reports damage.
            for cell in json.loads(data)["cells"]:
                if "exercise" in cell["metadata"].get("tags", []):
                    found[cell_digest(cell)] = source_of(cell)
    return found


def difference(old: str | None, new: str, answer: str, is_same_release: bool) -> str:
    """Return the change from the starter `old` to `new` as a diff, or "" if the author of `answer` does not need it.

    `old` is None if only its digest was recorded. A correction then shows the whole starter.
    """
    if not is_same_release and (old is None or _code_lines(new) <= _code_lines(old) | _code_lines(answer)):
        return ""
    lines = list(difflib.unified_diff((old or "").splitlines(), new.splitlines(), lineterm="", n=2))
    return "\n".join(" ..." if line.startswith("@@") else line for line in lines[3:])  # Three lines are headers.


def _code_lines(source: str) -> set[str]:
    """Return a cell's lines without their indentation, and without comments, docstrings and placeholders."""
    with contextlib.suppress(*statements.UNREADABLE):  # An unfinished answer is compared as it was typed.
        tree = ast.parse(statements.as_python(source))
        for node in ast.walk(tree):
            if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
                node.value.value = ...
        source = ast.unparse(tree)
    lines = {line.strip() for line in source.splitlines()} - {"", "...", "pass"}
    return {line for line in lines if not line.startswith("raise NotImplementedError")}
