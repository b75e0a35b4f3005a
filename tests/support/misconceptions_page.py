"""Generate the instructors' page of misconceptions: ``.venv/bin/python -m tests.support.misconceptions_page``."""

from __future__ import annotations

import pathlib
from collections.abc import Iterator

from labsupport.checks.exercise import Exercise
from labsupport.lessons import catalogue
from tests.support.exercise_folders import FOLDERS

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = ROOT / "solutions" / "MISCONCEPTIONS.md"
HEAD = """# Mistakes that the checks know

This page lists the misconceptions that each check diagnoses, the text that the learner sees, and model-written answers
that make each mistake. When the evidence does not prove a particular misconception, the check reports only the violated
requirement; such answers are in the last row of each table. This page is generated.
"""


def page() -> str:
    """Return the text that the page should have."""
    return "\n".join([HEAD, *lines()])


def lines() -> Iterator[str]:
    for lesson in catalogue.lessons():
        yield f"## {lesson.number} · {lesson.title}\n"
        for exercise in lesson.exercises:
            yield f"### {exercise.id} · {exercise.title}\n"
            yield "| misconception | diagnosis | example answers |"
            yield "|---|---|---|"
            for name, told in {
                **exercise.misconceptions,
                "unnamed": "No diagnosis; only the violated requirement is reported.",
            }.items():
                if links := ", ".join(answers(exercise, name)):
                    yield f"| {name.replace('_', ' ')} | {told} | {links} |"
            yield ""


def answers(exercise: Exercise, name: str) -> Iterator[str]:
    """Yield a link to each answer with the misconception `name`, labeled with how it differs from the others."""
    folders = [FOLDERS / exercise.id / kind for kind in ("wrong", "production")]
    for path in (path for folder in folders for path in sorted(folder.glob("*.py"))):
        misconception, _, differs = path.stem.partition("-")
        if misconception == name:
            remark = " (production case, not graded)" if path.parent == folders[1] else ""
            yield f"[{differs.replace('_', ' ') or 'example'}](../{path.relative_to(ROOT)}){remark}"


if __name__ == "__main__":
    PAGE.write_text(page(), "utf-8")
