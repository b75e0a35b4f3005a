"""Find a learner's answers to a lesson's questions in prose. The review shows them to the instructor."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from labsupport.grading.assembly.assemble import Assembled, Pristine
from labsupport.grading.assembly.notebooks import Cell, Document
from labsupport.grading.assembly.written_cells import Neighbor, Shrinker, WrittenCell, written_cells
from labsupport.node.verdict import Outcome
from labsupport.publish.conversion import CODE_STUB, HANDED_OUT, TEXT_STUB, WRITTEN_ANSWER, fenced
from labsupport.publish.navigation import NEXT_CELL
from labsupport.questions.question import BY_HAND, SETUP_CELL, Question, is_written

MAX_LENGTH = 20_000
CUT = "\n[The rest is in the submitted file.]"
ADDED_BY_EDITION = (HANDED_OUT, NEXT_CELL, "resume-", "unassigned-")  # The IDs of such cells start like this.
MAX_NEIGHBORS = 10  # At most this many cells are read on each side of a question.
BLANK = "the cell has not been filled in"
NO_CELL = "its cell is missing; if the notebook predates this question, the mark EX waives it"


class WrittenAnswer(NamedTuple):
    """The ID of a question's cell, the question, and the learner's text, which is empty if none was found.

    `cells` has the same answer as the review shows it.
    """

    cell: str
    question: str
    text: str
    cells: tuple[WrittenCell, ...] = ()


def written_answers(given: Sequence[Cell], submitted: Sequence[Cell]) -> tuple[WrittenAnswer, ...]:
    """Return the answer to each question, given the text cells of the lesson and those of a submission.

    An answer is the text in the question's cell, and in any cells that the learner added below it or in its place.
    """
    texts: dict[int, list[Cell]] = {index: [] for index, cell in enumerate(given) if WRITTEN_ANSWER in cell.tags}
    if not texts:
        return ()
    by_id = {cell.id: index for index, cell in enumerate(given)}
    # Some editors replace the cells' IDs.
    by_source = {cell.source: index for index, cell in enumerate(given) if index not in texts}
    present = {by_id.get(cell.id) for cell in submitted}
    position = -1
    for cell in submitted:
        known = by_id.get(cell.id, by_source.get(cell.source))
        if known is not None:
            position = known
        elif cell.id.startswith(ADDED_BY_EDITION):
            continue
        elif position + 1 in texts and position + 1 not in present:
            position += 1
        if position in texts and cell.source != given[position].source:
            own = cell.source.removeprefix(_prompt(given[position]))
            texts[position].append(dataclasses.replace(cell, source=own.replace(TEXT_STUB, "").strip()))
    return tuple(_answer(given[index].id, _question(given, index), own) for index, own in texts.items())


def to_mark(
    pristine: Pristine, document: Document, tested: Sequence[Assembled], shrinker: Shrinker
) -> Iterator[Assembled]:
    """Yield the written answers that earn points. Only an untouched placeholder can get 0 without the instructor.

    Args:
        tested: The notebook's answers to the questions with tests.
    """
    submitted = document.prose
    texts = {one.cell: one.text for one in written_answers(pristine.prose, submitted)}
    present = {cell.id for cell in submitted}
    placeholders = {cell.id for cell in pristine.prose if TEXT_STUB in cell.source or CODE_STUB in cell.source}
    for one in pristine.lesson.exercises:
        if not (isinstance(one, Question) and is_written(one)):
            continue
        cells = _beside(one.cell, pristine, document.in_order, [answer.code for answer in tested])
        shown = [(cell.id, each) for cell in cells for each in written_cells([cell], MAX_LENGTH, CUT)]
        if text := texts.get(one.cell):
            beside = tuple(Neighbor(name, cell._replace(pictures=())) for name, cell in shown)
            yield Assembled(one.id, code=text, missing=BY_HAND, outcome=Outcome.UNKNOWN, is_written=True, beside=beside)
        elif one.cell in present & placeholders:
            beside = tuple(Neighbor(name, *shrinker.shrink([cell])) for name, cell in shown)
            yield Assembled(one.id, missing=BLANK, beside=beside)
        else:
            problems = () if one.cell in present else (NO_CELL,)
            yield Assembled(one.id, missing=BY_HAND, outcome=Outcome.UNKNOWN, problems=problems)


def _beside(name: str, pristine: Pristine, cells: Sequence[Cell], answers: Collection[str]) -> tuple[Cell, ...]:
    """Return the new and edited cells on both sides of a question's cell, up to the nearest cell of the lesson.

    Empty cells and other questions' answers are left out. `answers` is the code of the questions with tests.
    """
    cells = [cell for cell in cells if cell.source.strip() and not cell.id.startswith(ADDED_BY_EDITION)]
    place = next((index for index, cell in enumerate(cells) if cell.id == name), None)
    if place is None:
        return ()
    given = {cell.id: cell for cell in (*pristine.cells, *pristine.prose)}
    marked = {one.cell for one in pristine.lesson.exercises if isinstance(one, Question) and is_written(one)}
    unchanged = {cell.source.strip() for cell in given.values()}
    setup = SETUP_CELL.format(number=pristine.lesson.number)  # It can stand between a question and its placeholder.

    def walk(side: Sequence[Cell], is_above: bool) -> list[Cell]:
        found: list[Cell] = []
        for cell in side[:MAX_NEIGHBORS]:
            tags = given[cell.id].tags if cell.id in given else frozenset()
            is_answer = cell.kind == "code" and any(f"\n{cell.source.strip()}\n" in f"\n{code}\n" for code in answers)
            if not (is_answer or tags & {"exercise", "check", WRITTEN_ANSWER} or cell.source.strip() in unchanged):
                found.append(dataclasses.replace(cell, source=cell.source.strip()))
            if is_above and cell.id in marked:  # The instructor reads the text below that cell as its answer.
                return [one for one in found if one.kind == "code"]
            if cell.id in given and cell.id != setup:
                break
        return found

    return (*reversed(walk(cells[:place][::-1], is_above=True)), *walk(cells[place + 1 :], is_above=False))


def as_text(cells: Sequence[WrittenCell]) -> str:
    """Return cells as the Markdown of one answer."""
    return _joined([fenced(cell.text, "python") if cell.kind == "code" else cell.text for cell in cells])


def _prompt(cell: Cell) -> str:
    return "" if CODE_STUB in cell.source else cell.source.partition(TEXT_STUB)[0]


def _question(given: Sequence[Cell], index: int) -> str:
    """Return the text before the answer in its cell, or else the last paragraph of the text cell above."""
    above = given[index - 1].source if index else ""
    return _prompt(given[index]).strip() or above.strip().rpartition("\n\n")[2]


def _answer(cell: str, question: str, own: Sequence[Cell]) -> WrittenAnswer:
    text = _joined([one.source for one in own])
    return WrittenAnswer(cell, question, text, tuple(written_cells(own, MAX_LENGTH, CUT)))


def _joined(texts: Sequence[str]) -> str:
    text = "\n\n".join(filter(None, texts))
    return text if len(text) <= MAX_LENGTH else text[:MAX_LENGTH] + CUT
