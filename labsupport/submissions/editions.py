"""Recognize a notebook that is older than one of its lesson's exercises or names, so that this costs no points.

The stamp in a notebook's metadata is easy to edit, and the first releases have none. The evidence is therefore the
notebook's cells, compared with the lesson's recorded versions: it must have a cell that only the versions without the
exercise had, and no cell that came with the exercise or after it. Deleting cells can never produce the former.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
from collections.abc import Sequence

from labsupport.documents import additions, versions
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.submissions.assemble import Assembled, Pristine
from labsupport.submissions.notebooks import Cell

WAIVED = "this exercise does not count, because the notebook comes from a release that lacked it"
MAYBE_EARLIER = (
    "the exercise is missing, and the notebook's cells do not show whether it comes from a release that lacked it; "
    "add the exercise's points if it does"
)
OTHER_CODE = (
    "the notebook seems to come from a release that lacked this exercise, so the code that was judged may not be "
    "meant for it; add the exercise's points if it is not"
)
FROM_PREVIEW = (
    "the notebook comes from a preview of the course, so the answer may fail only because names have changed since; "
    "add the exercise's points if it meets the statement in its own notebook"
)
# The lessons of each of the two previews. Their versions are the first ones that `versions.released` has of a lesson.
PREVIEWS = ({"00", "01", "02", "03", "04", "12"}, {f"{number:02}" for number in range(15)})

_editions_of = functools.cache(additions.editions_of)


def preload(pristine: Pristine) -> None:
    """Read the editions of an instructor's lesson now, because the sandbox's user may be unable to enter its folder."""
    if pristine.lesson.number in catalogue.INSTRUCTORS_NUMBERS:
        with contextlib.suppress(LearnerError):  # A damaged file concerns only the notebooks that need it.
            _editions_of(pristine.lesson.notebook)


def with_waiver(
    answer: Assembled, pristine: Pristine, cells: Sequence[Cell], texts: Sequence[tuple[str, str]]
) -> Assembled:
    """Return `answer`, marked as waived (not counted) if the learner's notebook was released without this exercise.

    If the notebook's release is unclear, flag the answer for review instead.

    Args:
        cells: The notebook's code cells.
        texts: The ID and the source of each of its Markdown cells.
    """
    names = {name for cell in cells for name in (cell.id, cell.grade_id)}
    check = pristine.checks[answer.exercise].id
    if check in names:
        return answer
    editions = _editions_of(pristine.lesson.notebook)
    earlier = [one for one in editions if check not in one]
    later = [one for one in editions if check in one]
    names.update(name for name, _ in texts)
    # A project's milestones share their exercise cell, so an earlier version may have it too.
    added = {pristine.answers[answer.exercise].id}.union(*later).difference(*earlier)
    if not earlier or names & added:
        return answer
    if not answer.missing:
        return dataclasses.replace(answer, review=answer.review or OTHER_CODE)
    found = {_digest("code", cell.source) for cell in cells if cell.source.strip()}
    if later:  # Otherwise the lesson's present text is not known here.
        found.update(_digest("markdown", source) for _, source in texts if source.strip())
    if found & _only_in(earlier, later, pristine):
        return Assembled(answer.exercise, missing=WAIVED, is_waived=True)
    return dataclasses.replace(answer, review=MAYBE_EARLIER)


def with_preview_note(answer: Assembled, pristine: Pristine, cells: Sequence[Cell], stamp: int | None) -> Assembled:
    """Return `answer`, marked so that its failure goes to review if it was begun in a preview's notebook.

    Such an answer may override a method that has been renamed, and then fails like a wrong one. An editor can drop any
    notebook's stamp, so the notebook must also have a code cell that only the previews had.

    Args:
        cells: The notebook's code cells.
        stamp: The format that the notebook states, or None.
    """
    previews = sum(pristine.lesson.number in lessons for lessons in PREVIEWS)
    if not previews or stamp is not None or not answer.is_begun or answer.mismatch:
        return answer
    editions = _editions_of(pristine.lesson.notebook)
    only_in_previews = _only_in(editions[:previews], editions[previews:], pristine)
    if any(_digest("code", cell.source) in only_in_previews for cell in cells if cell.source.strip()):
        return dataclasses.replace(answer, mismatch=FROM_PREVIEW)
    return answer


def _only_in(earlier: Sequence[versions.Cells], later: Sequence[versions.Cells], pristine: Pristine) -> set[str]:
    """Return the digests of the cells that only the `earlier` versions had, apart from those that learners fill in."""
    filled_in = {cell.id for cell in pristine.cells if "exercise" in cell.tags}
    digests = {digest for one in earlier for name, digest in one.items() if name not in filled_in}
    present = {_digest("code", cell.source) for cell in pristine.cells}
    return digests.difference(present, *(one.values() for one in later))


def _digest(kind: str, source: str) -> str:
    return versions.cell_digest({"cell_type": kind, "source": source})
