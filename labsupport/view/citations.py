"""Word a verdict's requirement so that it refers only to what the reader's statement shows."""

from __future__ import annotations

import re

from labsupport import locations

_CITATION = re.compile(r"(?P<text>.+) \(item (?P<number>\d+)(?P<milestone> of \S+)?\)")


def label_and_text(exercise_id: str, citation: str) -> tuple[str, str]:
    """Split a verdict's `requirement` into a label and the statement's words.

    The course's statements have bullets, so the label has a number only for an instructor's own exercise.
    """
    found = _CITATION.fullmatch(citation)
    if not found:
        return "requirement", citation
    lesson = exercise_id.partition(".")[0]
    is_instructors = lesson.isdigit() and not any((locations.PACKAGE / "lessons").glob(f"l{lesson}_*"))
    number = f" {found['number']}" if is_instructors else ""
    return f"requirement{number}{found['milestone'] or ''}", found["text"]
