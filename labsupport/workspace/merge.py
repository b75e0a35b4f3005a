"""Carry a learner's work from one version of a lesson's notebook into another, cell by cell.

Each cell is compared with the version that the learner started from:

    untouched                               the new version of the cell
    an exercise that the learner edited     the learner's answer, followed by any correction of its starter
    edited by the learner only              the learner's version
    edited by the learner and the course    the new version, followed by the learner's as a Markdown cell
    added by the learner                    kept
    deleted by the learner                  the new version, because later cells may need it

`order` places the cells, and keeps the moves of both sides.
If the learner's code uses an import or a definition that no longer precedes it, that is restored in a cell of its own.
The result depends only on the inputs, so merging the same notebooks twice gives the same bytes.
"""

from __future__ import annotations

import dataclasses
import itertools
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from labsupport import formats
from labsupport.documents import conflicts
from labsupport.documents.conversion import WRITTEN_ANSWER, describe, fenced
from labsupport.documents.versions import Cells, cell_digest, digest, source_of
from labsupport.questions.question import MAGIC
from labsupport.workspace import corrections, definitions, order

Cell = dict[str, Any]
Notebook = dict[str, Any]

VALID_ID = re.compile(r"[a-zA-Z0-9_-]{1,64}")
# A folder's record has no tags, so the course's are told from the learner's by name. The last two name an exercise.
COURSE_TAG = re.compile(
    rf"check|demo|demo-setup|exercise|folded|practice|replay|setup|sitting|{WRITTEN_ANSWER}|x-[\w-]+|\w+\.\d+"
)
QUOTE_HEADING = "**Your version of the cell above.** An update changed that cell, and you had edited it."
RESTORED_COMMENT = "# Your code below uses these definitions from the previous version of this lesson."


class Damaged(Exception):
    """A file is not a readable notebook. The message completes the sentence "The notebook ..."."""


@dataclasses.dataclass
class Merged:
    """The result of a merge.

    Attributes:
        data: The content of the merged notebook file.
        answers: The number of edited exercise cells that were carried over.
        own_cells: The number of other cells that the learner added or edited.
        conflicts: Descriptions of the cells that both the learner and the course changed.
        corrected: The exercises whose answers are now followed by a change to their starter.
        warnings: Sentences about anything else that the learner should look at.
    """

    data: bytes = b""
    answers: int = 0
    own_cells: int = 0
    conflicts: list[str] = dataclasses.field(default_factory=list)
    corrected: list[str] = dataclasses.field(default_factory=list)
    warnings: list[str] = dataclasses.field(default_factory=list)

    @property
    def needs_attention(self) -> bool:
        """Return whether the summary has more to report than the numbers of kept cells."""
        return bool(self.conflicts or self.corrected or self.warnings)

    def summary(self) -> str:
        """Describe what was carried over. The text starts with the word "updated"."""
        text = f"updated; kept {self.answers} answer(s) and {self.own_cells} other cell(s) of yours."
        if self.conflicts:
            text += f" Your version follows each of these changed cells as text: {', '.join(self.conflicts)}."
        if self.corrected:
            text += f" The starter code of {', '.join(self.corrected)} changed; the change is shown below your answer."
        return " ".join([text, *self.warnings])


def has_conflict_markers(data: bytes) -> bool:
    """Return whether Git has left a conflict in a notebook's file."""
    return re.search(rb"^<{7} ", data, re.MULTILINE) is not None


def parse(data: bytes, name: str) -> Notebook:
    """Return the notebook in the file `name`.

    Raises:
        Damaged: The file is not a notebook.
        LearnerError: A newer release of the course wrote it.
    """
    if has_conflict_markers(data):
        raise Damaged("contains Git conflict markers")
    try:
        notebook = json.loads(data)
    except (ValueError, RecursionError):
        raise Damaged("is not valid JSON" if data.strip() else "is empty") from None
    if not isinstance(notebook, dict) or not isinstance(notebook.get("cells"), list):
        raise Damaged("has no list of cells")
    if not all(map(_is_cell, notebook["cells"])) or not isinstance(notebook.setdefault("metadata", {}), dict):
        raise Damaged("has a damaged cell or damaged metadata")
    stamp = notebook["metadata"].get("labsupport")
    if isinstance(stamp, dict) and "format" in stamp:
        formats.NOTEBOOK.require_readable(stamp["format"], name)
    return notebook


def base_version(notebook: Notebook, known: Mapping[str, Cells], preferred: Sequence[str]) -> str:
    """Return the key of the known version that `notebook` resembles most. Ties go to the first in `preferred`."""
    digests = {cell_digest(cell) for cell in notebook["cells"]}
    ids = dict.fromkeys(map(_id_of, notebook["cells"]))

    def resemblance(key: str) -> tuple[int, bool]:
        identical = sum(cell in digests for cell in known[key].values())
        absent = sum(cell not in digests and cell_id not in ids for cell_id, cell in known[key].items())
        has_same_order = [one for one in ids if one in known[key]] == [one for one in known[key] if one in ids]
        return identical - absent, has_same_order

    return max([*(key for key in preferred if key in known), *known], key=resemblance)


def has_duplicate_ids(notebook: Notebook) -> bool:
    """Return whether two cells have the same id, which can happen when Git merges a notebook line by line."""
    ids = list(filter(None, map(_id_of, notebook["cells"])))
    return len(set(ids)) < len(ids)


def lacks_tags(notebook: Notebook, new: Notebook) -> bool:
    """Return whether an exercise cell lacks a tag that it has in `new`. The cells' digests do not show this."""
    tags = {cell["id"]: cell["metadata"]["tags"] for cell in new["cells"] if _has_tag(cell, "exercise")}
    return not all(_has_tag(cell, tag) for cell in notebook["cells"] for tag in tags.get(_id_of(cell), ()))


def has_work(notebook: Notebook, known: Mapping[str, Cells]) -> bool:
    """Return whether a notebook has a cell that is neither empty nor part of a known version."""
    given = {cell for version in known.values() for cell in version.values()}
    return any(source_of(cell).strip() and cell_digest(cell) not in given for cell in notebook["cells"])


def merge(old: Notebook, new: Notebook, base: Cells, starters: Mapping[str, str] | None = None) -> Merged:
    """Return `new` with the work from `old`, a notebook that the learner received as the version `base`.

    `starters` has the sources of earlier exercise cells, by their digests.
    """
    result = Merged()
    new_cells = {cell["id"]: cell for cell in new["cells"]}
    placed = {cell_id: [cell] for cell_id, cell in new_cells.items()}  # Each cell, and any note that follows it.
    old_ids = [found or f"added {index}" for index, found in enumerate(_identify(old["cells"], base, new_cells))]
    is_same_release = _release_of(old) is not None and _release_of(old) == _release_of(new)
    own = set()
    notes: dict[str, list[Cell]] = {}  # Each correction, by the id of the cell that it follows.
    for cell_id, cell in zip(old_ids, old["cells"], strict=True):
        is_untouched = cell_digest(cell) == base.get(cell_id)
        if cell_id not in new_cells:
            if not is_untouched and source_of(cell).strip():
                placed[cell_id] = [cell]
                own.add(cell_digest(cell))
                result.own_cells += not _is_correction(cell)
            continue
        group = placed[cell_id]
        current = new_cells[cell_id]
        is_revised = cell_digest(current) != base.get(cell_id)
        if cell_digest(cell) == cell_digest(current):
            group[0] = _with_identity(cell, current)  # The old cell has the learner's outputs.
        elif is_untouched:
            group[0] = _with_labels(current, cell)
        elif _has_tag(current, "exercise"):
            group[0] = _with_identity(cell, current)
            own.add(cell_digest(cell))
            result.answers += 1
            starter = (starters or {}).get(base.get(cell_id, ""))
            if is_revised and (note := _correction(starter, current, cell, is_same_release)):
                index = old_ids.index(cell_id)
                earlier = list(itertools.takewhile(_is_correction, old["cells"][index + 1 :]))
                notes[old_ids[index + len(earlier)]] = unless_present(note, earlier[-1:])
                result.corrected.append(_exercise_name(current))
        elif is_revised:
            group[:] = [_with_labels(current, cell), quoted(cell, QUOTE_HEADING)]
            result.conflicts.append(describe(current))
        else:
            group[0] = _with_identity(cell, current)
            own.add(cell_digest(cell))
            result.own_cells += 1

    placed = {cell_id: group + notes.get(cell_id, []) for cell_id, group in placed.items()}
    cells, result.warnings = arranged(placed, list(base), old_ids, list(new_cells))
    cells, warnings = with_restored_definitions(cells, old["cells"], own)
    result.warnings += warnings
    tests = (MAGIC.match(source_of(cell)) for cell in new["cells"] if cell_digest(cell) != base.get(cell["id"]))
    if questions := [found[1] for found in tests if found]:
        result.warnings.append(f"The tests of {', '.join(questions)} are new or have changed, so run them.")
    assign_ids(cells, course_cells=[placed[cell_id][0] for cell_id in new_cells])
    # The learner's choice of kernel is kept, and the course's stamp is replaced.
    stamp = {key: value for key, value in new["metadata"].items() if key == "labsupport"}
    notebook = {**new, "cells": cells, "metadata": {**new["metadata"], **old["metadata"], **stamp}}
    result.data = dumps(notebook)
    return result


def arranged(
    groups: Mapping[str, list[Cell]], base: list[str], ours: list[str], theirs: list[str]
) -> tuple[list[Cell], list[str]]:
    """Return the cells of `groups` in the merged order of their ids, and warnings about our moves.

    A move may be an accident that puts a cell above what it needs, so even an undisputed one is reported.
    """
    ids, disputed = order.merged(base, ours, theirs)
    warnings = [f"The update moved cells too, so check the position of: {', '.join(disputed)}."] if disputed else []
    if moved := [one for one in order.moved(theirs, ids) if one in groups and one not in disputed]:
        others = f" and {len(moved) - 1} more" if moved[1:] else ""
        warnings.append(f"Kept your order, which differs from the update's at {describe(groups[moved[0]][0])}{others}.")
    return [cell for cell_id in ids for cell in groups.get(cell_id, [])], warnings


def unless_present(note: Cell, cells: Iterable[Cell]) -> list[Cell]:
    """Return a list with `note`, or an empty one if an earlier merge has already put it among `cells`."""
    return [] if cell_digest(note) in map(cell_digest, cells) else [note]


def dumps(notebook: Notebook) -> bytes:
    """Return the content of a notebook's file, in Jupyter's layout."""
    text = json.dumps(notebook, indent=1, sort_keys=True, ensure_ascii=False) + "\n"
    return text.encode("utf-8", "backslashreplace")  # This writes a lone surrogate as a JSON escape.


def _is_cell(cell: Any) -> bool:
    if not isinstance(cell, dict) or not isinstance(cell.get("cell_type"), str):
        return False
    source = cell.get("source")
    is_text = isinstance(source, (str, list)) and all(isinstance(line, str) for line in source)
    return is_text and isinstance(cell.setdefault("metadata", {}), dict)


def _id_of(cell: Cell) -> str:
    return cell["id"] if isinstance(cell.get("id"), str) else ""


def _grade_id_of(cell: Cell) -> str:
    nbgrader = cell["metadata"].get("nbgrader")
    return str(nbgrader.get("grade_id", "")) if isinstance(nbgrader, dict) else ""


def _identify(cells: Sequence[Cell], base: Cells, new_cells: Mapping[str, Cell]) -> list[str]:
    """Return the course's id of each cell, or "" for a cell that the learner added.

    Some editors drop or replace ids, so nbgrader's id and the content are tried next. A copy counts as an added cell.
    """
    id_of_digest = {value: cell_id for cell_id, value in base.items()}
    unclaimed = {*base, *new_cells}
    ids = [""] * len(cells)
    for identify in (_id_of, _grade_id_of, lambda cell: id_of_digest.get(cell_digest(cell), "")):
        for index, cell in enumerate(cells):
            if not ids[index] and identify(cell) in unclaimed:
                ids[index] = identify(cell)
                unclaimed.remove(ids[index])
    return ids


def _with_identity(cell: Cell, current: Cell) -> Cell:
    """Return the learner's cell with the id and the metadata of the course's current cell."""
    return {**cell, "id": current["id"], "metadata": cell["metadata"] | _with_labels(current, cell)["metadata"]}


def _with_labels(current: Cell, cell: Cell) -> Cell:
    """Return the course's current cell with the slide type and the tags that the learner gave its earlier version."""
    metadata = {key: value for key, value in cell["metadata"].items() if key == "slideshow"} | current["metadata"]
    if own := [tag for tag in _tags_of(cell) if not (_has_tag(current, tag) or COURSE_TAG.fullmatch(str(tag)))]:
        metadata["tags"] = _tags_of(current) + own
    return {**current, "metadata": metadata}


def _release_of(notebook: Notebook) -> str | None:
    stamp = notebook["metadata"].get("labsupport")
    return stamp.get("version") if isinstance(stamp, dict) else None


def _is_correction(cell: Cell) -> bool:
    return source_of(cell).startswith(corrections.HEADING)


def _correction(starter: str | None, current: Cell, answer: Cell, is_same_release: bool) -> Cell | None:
    change = corrections.difference(starter, source_of(current), source_of(answer), is_same_release)
    return text_cell(conflicts.correction(change)) if change else None


def quoted(cell: Cell, heading: str) -> Cell:
    """Return a Markdown cell that shows the learner's version of a cell. Running both versions could do harm."""
    text = source_of(cell) if cell["cell_type"] == "markdown" else fenced(source_of(cell), "python")
    attachments = {"attachments": cell["attachments"]} if "attachments" in cell else {}
    return text_cell(f"{heading}\n\n{text}") | attachments


def text_cell(text: str) -> Cell:
    """Return a Markdown cell that has no id yet."""
    return {"cell_type": "markdown", "metadata": {}, "source": text.splitlines(keepends=True)}


def _tags_of(cell: Cell) -> list[str]:
    tags = cell["metadata"].get("tags")
    return tags if isinstance(tags, list) else []


def _exercise_name(cell: Cell) -> str:
    """Return the number of an exercise cell. In an instructor's notebook, only its tags have that."""
    if cell["id"].startswith("x-"):
        return cell["id"].removeprefix("x-").replace("-", ".")
    return ", ".join(tag for tag in _tags_of(cell) if re.fullmatch(r"\d+\.\d+", tag)) or describe(cell)


def _has_tag(cell: Cell, tag: str) -> bool:
    return tag in _tags_of(cell)


def with_restored_definitions(cells: list[Cell], old_cells: list[Cell], own: set[str]) -> tuple[list[Cell], list[str]]:
    """Insert a cell before each check or learner's cell that lacks definitions which it had among `old_cells`.

    `own` has the digests of the learner's cells. Return the cells, and a warning for each name whose meaning changed.
    """
    if not own:
        return cells, []

    def code_of(cell: Cell) -> definitions.CodeCell:
        source = source_of(cell) if cell["cell_type"] == "code" else ""
        # A copy of an untouched exercise would hide the answer that the learner writes later.
        is_own = cell_digest(cell) in own or _has_tag(cell, "exercise")
        return definitions.CodeCell(source, is_own, _has_tag(cell, "sitting"), _id_of(cell))

    namespace = definitions.Namespace(list(map(code_of, old_cells)), list(map(code_of, cells)))
    unmatched = dict(enumerate(map(cell_digest, old_cells)))
    result = []
    for index, cell in enumerate(cells):
        content = cell_digest(cell)
        same = [old for old, other in unmatched.items() if other == content]
        if same and (content in own or _has_tag(cell, "check")):
            old_index = next((old for old in same if _id_of(old_cells[old]) == _id_of(cell)), same[0])
            del unmatched[old_index]
            if restored := namespace.restore(index, old_index):
                result.append(_code_cell("\n".join([RESTORED_COMMENT, *restored])))
        namespace.run(index)
        result.append(cell)
    return result, [f"Your code uses `{old}`, which is now `{new}`." for old, new in sorted(namespace.redefined)]


def _code_cell(source: str) -> Cell:
    lines = source.splitlines(keepends=True)
    return {"cell_type": "code", "execution_count": None, "metadata": {}, "outputs": [], "source": lines}


def assign_ids(cells: list[Cell], course_cells: list[Cell]) -> None:
    """Give a new id to each of the learner's cells whose id is missing, invalid or taken."""
    taken = {cell["id"] for cell in course_cells}
    for index, cell in enumerate(cells):
        if any(cell is other for other in course_cells):
            continue
        cell_id = _id_of(cell)
        while not VALID_ID.fullmatch(cell_id) or cell_id in taken:
            cell_id = digest(ascii((cell_id, cell_digest(cell))).encode())
        taken.add(cell_id)
        cells[index] = {**cell, "id": cell_id}
