"""Find the cells that a learner added to a notebook or edited. Any of them may be part of a written answer.

Nothing here guesses which question a cell belongs to. The review shows all of them beside each written answer.
Two written answers are therefore the same only if these cells are the same too. A cell in any wording that the
instructor has released does not count as edited; ``release`` records those in the lesson's editions.json.
"""

from __future__ import annotations

import collections
from collections.abc import Collection, Iterator, Sequence

from labsupport import statements
from labsupport.documents import additions, conflicts, directions
from labsupport.documents.conversion import CODE_STUB, HANDED_OUT, TEXT_STUB, WRITTEN_ANSWER
from labsupport.submissions.assemble import Assembled, Pristine
from labsupport.submissions.notebooks import MAX_CELL_LENGTH, Cell

ADDED_BY_EDITION = (HANDED_OUT, directions.NEXT_CELL, "resume-", "unassigned-")  # The IDs of such cells start so.


def is_added_by_course(cell: Cell) -> bool:
    """Return whether an edition or `update` has added a cell. A note that the learner has written in is theirs."""
    return cell.id.startswith(ADDED_BY_EDITION) or conflicts.is_unedited_correction(cell.source)


def code_answers(pristine: Pristine, recognized: Sequence[Cell], tested: Sequence[Assembled]) -> set[str]:
    """Return the sources of the cells that answer the exercises with tests.

    Those are the exercises' own cells, and any other cell of an answer that defines what its exercise asks for.

    Args:
        recognized: The submitted code cells, with the IDs that they have in the lesson.
    """
    sources = set()
    for given in (cell for cell in pristine.cells if "exercise" in cell.tags):
        # A copy of the cell has the same name, but may be a scratch cell.
        own = [cell for cell in recognized if cell.id == given.id]
        own = own or [cell for cell in recognized if cell.name == given.id]
        sources |= {cell.source for cell in own}
    for answer in tested:
        for cell in recognized:
            is_part = cell.source.strip("\n") in answer.code
            if is_part and statements.bound(cell.source) & set(answer.takes):
                sources.add(cell.source)
    return sources


def added_or_edited(
    pristine: Pristine, submitted: Sequence[Cell], code: Collection[str]
) -> Iterator[tuple[Cell, str | None]]:
    """Yield each such cell, with its text in the lesson if it has one. The questions' own cells are left out.

    Args:
        code: The result of `code_answers`.
    """
    given = {cell.id: cell for cell in (*pristine.cells, *pristine.prose)}
    # A cell is recognized by its text, because some editors replace the cells' IDs.
    unchanged = {_wording(cell) for cell in given.values()}
    unchanged.update(wording for _, wording in pristine.wordings)
    times = collections.Counter(cell.id for cell in submitted)
    for cell in submitted:
        original = given.get(cell.id)
        if original and WRITTEN_ANSWER in original.tags and times[cell.id] == 1:
            continue
        if cell.kind == "code" and cell.source in code:
            continue
        if not original and is_added_by_course(cell):
            continue
        if (wording := _wording(cell)) and wording not in unchanged:
            yield cell, original.source if original else None


def as_released(pristine: Pristine, submitted: Sequence[Cell]) -> set[Cell]:
    """Return the text cells that the learner has left in an earlier released wording. They hold no answer.

    A question's cell counts only with its placeholder, because the earlier wording may have asked nothing.
    """
    questions = {cell.id for cell in pristine.prose if WRITTEN_ANSWER in cell.tags}
    earlier = pristine.wordings - {(one.id, _wording(one)) for one in pristine.prose}
    return {
        cell
        for cell in submitted
        if earlier and (cell.id, _wording(cell)) in earlier
        if cell.id not in questions or TEXT_STUB in cell.source or CODE_STUB in cell.source
    }


def _wording(cell: Cell) -> str:
    return additions.wording(cell.source, is_markdown=cell.kind == "markdown" and len(cell.source) <= MAX_CELL_LENGTH)
