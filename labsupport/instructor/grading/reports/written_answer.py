"""Prepare a written answer and the learner's added cells for the template written_answer.html."""

from __future__ import annotations

import difflib
import functools
import math
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from markupsafe import Markup

from labsupport.instructor.grading.reports import prose
from labsupport.submissions.written import WrittenAnswer
from labsupport.submissions.written_cells import AddedCell

DIRECTLY = "directly"
MAX_START = 120
MAX_COMPARED_WORDS = 4000  # Comparing longer cells word by word could take seconds.
WORD = re.compile(r"\s+|\w+|.")


class Entry(NamedTuple):
    """An added cell as it is shown.

    Attributes:
        label: What kind of cell it is, and where it stands.
        start: The beginning of its text, which is visible while the cell is folded.
    """

    label: str
    start: str
    contents: Markup
    is_open: bool


def entries(answer: WrittenAnswer) -> Iterator[Entry]:
    """Yield the added cells, in the order of the notebook."""
    for added in answer.added:
        cell = added.cell
        place = _place(added, answer)
        kind = "code" if cell.kind == "code" else "text"
        details = [f"{'New' if added.original is None else 'Edited'} {kind}", place]
        if cell.pictures:
            details.append("with a picture" if len(cell.pictures) == 1 else "with pictures")
        if added.answer_to:
            details.append("also shown with another answer")
        # Every answer repeats these cells, so the bulky ones would fill the page. Beside a blank, any text may be it.
        is_bulky = kind == "code" or (bool(answer.text) and bool(cell.pictures or added.answer_to))
        is_open = place.startswith(DIRECTLY) or not is_bulky
        yield Entry(", ".join(details), " ".join(cell.text.split())[:MAX_START], _contents(added), is_open)


def with_nearest_pictures(answer: WrittenAnswer, answers: Sequence[WrittenAnswer]) -> WrittenAnswer:
    """Return one of a notebook's `answers` without the added cells whose pictures are nearer to another of them."""
    kept = []
    for added in answer.added:
        nearest = min(answers, key=functools.partial(_distance, added))
        if nearest.cell == answer.cell or not added.cell.pictures:
            kept.append(added)
    return answer._replace(added=tuple(kept))


def _distance(added: AddedCell, answer: WrittenAnswer) -> float:
    if answer.position is None or answer.last_position is None:
        return math.inf
    return max(answer.position - added.position, added.position - answer.last_position, 0)


def _place(added: AddedCell, answer: WrittenAnswer) -> str:
    if answer.position is None or answer.last_position is None:
        return f"cell {added.position + 1}"
    if added.position < answer.position:
        distance, side = answer.position - added.position, "above"
    elif added.position > answer.last_position:
        distance, side = added.position - answer.last_position, "below"
    else:
        return f"{DIRECTLY} between the answer's cells"
    return f"{DIRECTLY} {side}" if distance == 1 else f"{distance} cells {side}"


def _contents(added: AddedCell) -> Markup:
    """Return a new cell as the notebook showed it, and an edited one as its differences from the lesson's."""
    if added.original is None:
        return prose.answer([added.cell])
    pictures = prose.pictures(added.cell.pictures)
    differences = Markup().join(_differences(added.original, added.cell.text))
    return Markup('<div class="prose"><pre class="edited">{}</pre>{}</div>').format(differences, pictures)


def _differences(original: str, edited: str) -> Iterator[Markup]:
    """Yield the edited text in pieces, with the removed and the inserted ones marked."""
    old, new = WORD.findall(original), WORD.findall(edited)
    if max(len(old), len(new)) > MAX_COMPARED_WORDS:
        old, new = original.splitlines(keepends=True), edited.splitlines(keepends=True)
    changes = difflib.SequenceMatcher(None, old, new).get_opcodes()
    kept = sum(len("".join(old[start:end]).strip()) for change, start, end, _, _ in changes if change == "equal")
    if kept < len(original) / 2:  # The few words that an overwritten cell has in common would chop up the new text.
        old = [f"{original}\n"]
        changes = [("replace", 0, 1, 0, len(new))]
    for change, old_start, old_end, new_start, new_end in changes:
        removed, inserted = "".join(old[old_start:old_end]), "".join(new[new_start:new_end])
        if change == "equal":
            yield Markup.escape(inserted)
            continue
        if removed:
            yield Markup("<del>{}</del>").format(removed)
        if inserted:
            yield Markup("<ins>{}</ins>").format(inserted)
