"""Find a learner's answers to a lesson's questions in prose. The review shows them, and they affect no mark."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from labsupport.grading.assembly.notebooks import Cell
from labsupport.publish.conversion import CODE_STUB, HANDED_OUT, TEXT_STUB, WRITTEN_ANSWER

MAX_LENGTH = 20_000
CUT = "\n[The rest is in the submitted file.]"


class WrittenAnswer(NamedTuple):
    """The ID of a question's cell, the question, and the learner's text, which is empty if none was found."""

    cell: str
    question: str
    text: str


def written_answers(given: Sequence[Cell], submitted: Sequence[Cell]) -> tuple[WrittenAnswer, ...]:
    """Return the answer to each question, given the text cells of the lesson and those of a submission.

    An answer is the text in the question's cell, and in any cells that the learner added below it or in its place.
    """
    texts: dict[int, list[str]] = {index: [] for index, cell in enumerate(given) if WRITTEN_ANSWER in cell.tags}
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
        elif cell.id.startswith(HANDED_OUT):
            continue
        elif position + 1 in texts and position + 1 not in present:
            position += 1
        if position in texts and cell.source != given[position].source:
            own = cell.source.removeprefix(_prompt(given[position]))
            texts[position].append(own.replace(TEXT_STUB, "").strip())
    return tuple(WrittenAnswer(given[index].id, _question(given, index), _joined(own)) for index, own in texts.items())


def _prompt(cell: Cell) -> str:
    return "" if CODE_STUB in cell.source else cell.source.partition(TEXT_STUB)[0]


def _question(given: Sequence[Cell], index: int) -> str:
    """Return the text before the answer in its cell, or else the last paragraph of the text cell above."""
    above = given[index - 1].source if index else ""
    return _prompt(given[index]).strip() or above.strip().rpartition("\n\n")[2]


def _joined(texts: Sequence[str]) -> str:
    text = "\n\n".join(filter(None, texts))
    return text if len(text) <= MAX_LENGTH else text[:MAX_LENGTH] + CUT
