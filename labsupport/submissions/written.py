"""Find a learner's answers to a lesson's questions in prose. The review shows them to the instructor."""

from __future__ import annotations

import dataclasses
import hashlib
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from labsupport.documents.conversion import CODE_STUB, TEXT_STUB, WRITTEN_ANSWER
from labsupport.node.verdict import Outcome
from labsupport.questions.question import BY_HAND, Question, is_written
from labsupport.submissions.added_cells import added_or_edited, as_released, is_added_by_course
from labsupport.submissions.assemble import Assembled, Pristine
from labsupport.submissions.notebooks import Cell, Document
from labsupport.submissions.written_cells import AddedCell, Shrinker, WrittenCell, written_cells

MAX_LENGTH = 20_000  # This limits the characters of one answer, and those of one added cell.
MAX_ADDED_CELLS = 200
MAX_ADDED_LENGTH = 200_000
CUT = "\n[The rest is in the submitted file.]"
BLANK = "the cell has not been filled in"
NO_CELL = "its cell is missing; if the notebook predates this question, the mark EX waives it"


class WrittenAnswer(NamedTuple):
    """A learner's answer to one question in prose.

    Attributes:
        cell: The ID of the question's cell.
        text: The learner's text, which is empty if none was found.
        cells: The same answer as the review shows it.
        position, last_position: The `AddedCell.position` of its first and its last cell, or None if it has no cell.
        digest: Equal for two answers only if their cells, their pictures and the added cells are all equal.
        added: The notebook's other added or edited cells. They are stored once, and `with_added` puts them here.
    """

    cell: str
    question: str
    text: str
    cells: tuple[WrittenCell, ...] = ()
    position: int | None = None
    last_position: int | None = None
    digest: str = ""
    added: tuple[AddedCell, ...] = ()

    def with_added(self, added: Sequence[AddedCell]) -> WrittenAnswer:
        """Return the answer with those of its notebook's added cells that are not its own."""
        return self._replace(added=tuple(one for one in added if one.answer_to != self.cell))


class _Part(NamedTuple):
    """A submitted cell of an answer, and the same cell with only the learner's text."""

    submitted: Cell
    own: Cell


def read_written(
    pristine: Pristine, document: Document, code: Collection[str], shrinker: Shrinker
) -> tuple[tuple[WrittenAnswer, ...], tuple[AddedCell, ...]]:
    """Return a notebook's written answers and its added cells. Without a written question, both are empty.

    Args:
        code: The sources of the cells that answer the exercises with tests.
    """
    submitted = prose_cells(pristine, document)
    parts = _parts(pristine.prose, submitted, as_released(pristine, submitted))
    if not parts:
        return (), ()
    # Cells can be equal, so they are told apart by their identity.
    filled = [cell for cell in document.in_order if cell.source.strip()]
    positions = {id(cell): position for position, cell in enumerate(filled)}
    questions = {id(part.submitted): pristine.prose[index].id for index, own in parts.items() for part in own}
    changed = list(added_or_edited(pristine, filled, code))

    answers = []
    for index, own in parts.items():
        answer = _answer(pristine.prose, index, own)
        places = [positions[id(part.submitted)] for part in own if id(part.submitted) in positions]
        first = min(places, default=None)
        others = [cell for cell, _ in changed if questions.get(id(cell)) != answer.cell]
        above = [cell for cell in others if positions[id(cell)] < (first or 0)]
        digest = _digest(above, [part.own for part in own], others[len(above) :])
        cells = shrinker.shrink(answer.cells)  # The answers get their pictures before the added cells do.
        answers.append(
            answer._replace(cells=cells, position=first, last_position=max(places, default=None), digest=digest)
        )
    return tuple(answers), tuple(_added(changed, positions, questions, shrinker))


def prose_cells(pristine: Pristine, document: Document) -> list[Cell]:
    """Return `Document.prose`, with the questions' code cells from which an editor has removed the tags."""
    questions = {cell.id for cell in pristine.prose if WRITTEN_ANSWER in cell.tags}
    tagged = set(map(id, document.prose))
    return [cell for cell in document.in_order if id(cell) in tagged or cell.id in questions]


def _added(
    changed: Sequence[tuple[Cell, str | None]],
    positions: Mapping[int, int],
    questions: Mapping[int, str],
    shrinker: Shrinker,
) -> Iterator[AddedCell]:
    """Yield the added cells as they are stored. If they exceed a limit, the last one says where the rest is."""
    room = MAX_ADDED_LENGTH
    for count, (cell, original) in enumerate(changed):
        position = positions[id(cell)]
        if count == MAX_ADDED_CELLS or room < 0:
            yield AddedCell(position, WrittenCell("raw", CUT.strip()))
            return
        shown, *cut = shrinker.shrink(written_cells([cell], MAX_LENGTH, CUT))
        room -= len(shown.text)
        if cut:
            shown = shown._replace(text=shown.text + CUT)
        yield AddedCell(position, shown, original, questions.get(id(cell), ""))


def _digest(*groups: Sequence[Cell]) -> str:
    """Return a hash of whole cells, including the text and the pictures that are too large to store."""
    digest = hashlib.sha256()
    for cells in groups:
        for cell in (one for one in cells if one.source.strip()):
            digest.update(repr((cell.kind, cell.source.strip(), sorted(cell.attachments))).encode())
        digest.update(b"\n")
    return digest.hexdigest()[:20]


def written_answers(given: Sequence[Cell], submitted: Sequence[Cell]) -> tuple[WrittenAnswer, ...]:
    """Return the answer to each question, given the text cells of the lesson and those of a submission."""
    return tuple(_answer(given, index, own) for index, own in _parts(given, submitted).items())


def _parts(given: Sequence[Cell], submitted: Sequence[Cell], unedited: Collection[Cell] = ()) -> dict[int, list[_Part]]:
    """Return the cells of each answer, by the index of its question in `given`.

    An answer is the text in the question's cell, and in any cells that the learner added below it or in its place.
    The `unedited` cells, which have an earlier wording, add nothing to it.
    """
    parts: dict[int, list[_Part]] = {index: [] for index, cell in enumerate(given) if WRITTEN_ANSWER in cell.tags}
    if not parts:
        return {}
    by_id = {cell.id: index for index, cell in enumerate(given)}
    # Some editors replace the cells' IDs.
    by_source = {cell.source: index for index, cell in enumerate(given) if index not in parts}
    present = {by_id.get(cell.id) for cell in submitted}
    position = -1
    for cell in submitted:
        known = by_id.get(cell.id, by_source.get(cell.source))
        if known is not None:
            position = known
        elif is_added_by_course(cell):
            continue
        elif position + 1 in parts and position + 1 not in present:
            position += 1
        if position in parts:
            is_unedited = cell.source == given[position].source or cell in unedited
            own = "" if is_unedited else cell.source.removeprefix(_prompt(given[position]))
            parts[position].append(_Part(cell, dataclasses.replace(cell, source=own.replace(TEXT_STUB, "").strip())))
    return parts


def to_mark(
    pristine: Pristine, document: Document, answers: Sequence[WrittenAnswer], added: Sequence[AddedCell]
) -> Iterator[Assembled]:
    """Yield the written answers that earn points. Only an untouched placeholder can get 0 without the instructor.

    `term.misplaced` sends even that to the instructor, if the notebook has an added cell.
    """
    texts = {one.cell: one.text for one in answers}
    with_id = {cell.id for cell in prose_cells(pristine, document)}
    present = with_id | {one.cell for one in answers if one.position is not None}
    # Without its ID, a cell is known only by its place, which proves a blank only if the learner has written nothing.
    certain = with_id if added else present
    placeholders = {cell.id for cell in pristine.prose if TEXT_STUB in cell.source or CODE_STUB in cell.source}
    for one in pristine.lesson.exercises:
        if not (isinstance(one, Question) and is_written(one)):
            continue
        if text := texts.get(one.cell):
            yield Assembled(one.id, code=text, missing=BY_HAND, outcome=Outcome.UNKNOWN, is_written=True)
        elif one.cell in certain & placeholders:
            yield Assembled(one.id, missing=BLANK)
        else:
            problems = () if one.cell in present else (NO_CELL,)
            yield Assembled(one.id, missing=BY_HAND, outcome=Outcome.UNKNOWN, problems=problems)


def _prompt(cell: Cell) -> str:
    return "" if CODE_STUB in cell.source else cell.source.partition(TEXT_STUB)[0]


def _question(given: Sequence[Cell], index: int) -> str:
    """Return the text before the answer in its cell, or else the last paragraph of the text cell above."""
    above = given[index - 1].source if index else ""
    return _prompt(given[index]).strip() or above.strip().rpartition("\n\n")[2]


def _answer(given: Sequence[Cell], index: int, parts: Sequence[_Part]) -> WrittenAnswer:
    own = [part.own for part in parts]
    text = _joined([one.source for one in own])
    return WrittenAnswer(given[index].id, _question(given, index), text, tuple(written_cells(own, MAX_LENGTH, CUT)))


def _joined(texts: Sequence[str]) -> str:
    text = "\n\n".join(filter(None, texts))
    return text if len(text) <= MAX_LENGTH else text[:MAX_LENGTH] + CUT
