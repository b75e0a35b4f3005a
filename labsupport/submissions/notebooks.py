"""Parse a submitted notebook into cells. The file is untrusted, so every field is validated."""

from __future__ import annotations

import bisect
import collections
import dataclasses
import enum
import itertools
import json
import math
import re
from typing import Any, NamedTuple

from labsupport import formats
from labsupport.errors import LearnerError
from labsupport.questions.reading import WRITTEN_ANSWER

# A submitted file may have this many bytes. The limit is high, because saved images can make a notebook very large.
MAX_FILE_BYTES = 100_000_000
MAX_CELL_LENGTH = 100_000  # A code cell with more characters than this is skipped.
MAX_CODE_LENGTH = 400_000  # This limits the characters in all code cells together, because analyzing code is slow.

EXERCISE_CELL = re.compile(r"x-(?:\d\d|T)(?:-[a-z0-9-]+)?")
# This matches the first line of a check's result in a cell's saved output, such as "PASS 12.1".
HEADLINE = re.compile(r"^(PASS|FAIL|IN PROGRESS|NOT STARTED) ((?:\d\d|T)\.\d+)\b", re.MULTILINE)
# This matches a result that leads with a mended case, or with a gained stage and a failed case of the next one.
GAIN = re.compile(
    r"^((?:\d\d|T)\.\d+) · (?:Progress|Stage \d+ of \d+ done.*(?:\n  .*)*?\n(?:  test case:| {6}✗))", re.MULTILINE
)
# This finds a Git merge conflict marker in a notebook file. Valid JSON never has such a line, so a match is reliable.
CONFLICT = re.compile(rb"^<{7} ", re.MULTILINE)


class Defect(enum.Enum):
    """Why a file cannot be graded. `advice` has the remedy for each."""

    MALFORMED = "malformed"
    NOT_JSON = "not JSON"
    EMPTY = "empty"
    INCOMPLETE = "incomplete"
    TOO_LARGE = "too large"
    OUT_OF_MEMORY = "out of memory"
    MERGE_CONFLICT = "merge conflict"
    OLD_NBFORMAT = "old nbformat"
    NEWER_RELEASE = "newer release"
    ALTERED = "altered"
    OTHER_COURSE = "other course"
    OTHER_LESSON = "other lesson"
    UNGRADED = "primer"  # This includes the tour, unless it is assigned. Journals store the value.
    PROJECT_FILE = "unreadable project file"
    NO_NOTEBOOK = "no notebook"
    NO_PROJECT = "no project"
    TOO_MANY_NOTEBOOKS = "too many notebooks"
    NESTED = "nested archive"
    ENCRYPTED = "encrypted"
    LINK = "link"
    GRADER = "the grader failed"


class Unreadable(Exception):
    """Raised when a submitted file cannot be graded. The message explains why, in words meant for the learner."""

    def __init__(self, message: str, defect: Defect = Defect.MALFORMED) -> None:
        super().__init__(message)
        self.defect = defect


@dataclasses.dataclass(frozen=True)
class Cell:
    """One cell of a notebook.

    Attributes:
        id: Its nbformat id.
        grade_id: Its nbgrader `grade_id`, or an empty string.
        tags: Its tags.
        source: Its code. This is empty if the cell is skipped.
        skipped: Why the grader does not run it, such as "is a Markdown cell", or an empty string.
        saved_verdicts: The exercise ID and the outcome of each verdict in its saved output.
        kind, attachments: For `Document.prose`, its nbformat type, and the name and Base64 data of each attachment.
    """

    id: str
    grade_id: str
    tags: frozenset[str]
    source: str
    skipped: str = ""
    saved_verdicts: tuple[tuple[str, str], ...] = ()
    kind: str = "code"
    attachments: tuple[tuple[str, str], ...] = ()

    @property
    def name(self) -> str:
        """The ID that this cell has in the lesson: its nbgrader ID if there is one, or else its nbformat ID.

        nbgrader's ID is preferred, because copying a cell changes its nbformat ID.
        """
        return self.grade_id or self.id


class Document(NamedTuple):
    """A parsed notebook: its code cells, warnings about the file, and any stated versions of its format and Python.

    Attributes:
        texts: The ID and the source of each Markdown cell.
        prose: Its Markdown and raw cells, with their text as the source, and the code that the instructor marks.
        in_order: All its cells, for finding those that the learner added or edited.
    """

    cells: list[Cell]
    warnings: list[str]
    stamp: int | None
    python: str = ""
    texts: tuple[tuple[str, str], ...] = ()
    prose: tuple[Cell, ...] = ()
    in_order: tuple[Cell, ...] = ()


def refuse_if_too_large(size: int) -> None:
    """Raise `Unreadable` if a file of this many bytes exceeds the limit."""
    if size > MAX_FILE_BYTES:
        raise Unreadable(
            f"the file is {math.ceil(size / 1e5) / 10:,.1f} MB, and the limit is {MAX_FILE_BYTES / 1e6:.0f} MB; "
            "clearing a notebook's outputs makes it smaller",
            Defect.TOO_LARGE,
        )


def read(data: bytes) -> tuple[list[Cell], list[str]]:
    """Return the code cells of an .ipynb file, and warnings about the file. See `parse`."""
    document = parse(data)
    return document.cells, document.warnings


def parse(data: bytes) -> Document:
    """Parse an .ipynb file.

    An exercise cell that has become a Markdown or raw cell is returned too, as skipped. An id that occurs twice is
    dropped, because it identifies nothing.

    Raises:
        Unreadable: Nothing in the file can be graded.
    """
    refuse_if_too_large(len(data))
    if not data.strip():
        raise Unreadable("the file is empty", Defect.EMPTY)
    if b"<<<<<<< " in data and CONFLICT.search(data):
        raise Unreadable("the file contains Git merge conflict markers", Defect.MERGE_CONFLICT)
    text, odd = _decoded(data)
    try:
        # Integers are truncated, because Python refuses to convert one with thousands of digits.
        whole = json.loads(text, parse_int=lambda digits: int(digits[:20]))
    except ValueError as error:
        cut = text.lstrip().startswith("{") and not text.rstrip().endswith("}")
        why = (
            "the file is not valid JSON, so it is not a notebook "
            f"({str(error)[:120]}){'; it may be truncated' if cut else ''}"
        )
        raise Unreadable(why, Defect.INCOMPLETE if cut else Defect.NOT_JSON) from None
    except RecursionError:
        raise Unreadable("the file is not a notebook: its JSON is nested too deeply") from None
    cells = _cells(whole)
    stamp = _stamp(whole)
    found = [cell for cell in map(_cell, cells) if cell is not None]
    found = _within_limits(found, odd)
    times = collections.Counter(cell.id for cell in found)
    found = [cell if times[cell.id] == 1 else dataclasses.replace(cell, id="") for cell in found]
    strange = sum(not isinstance(cell, dict) or not isinstance(cell.get("cell_type"), str) for cell in cells)
    if strange:
        odd.append(f"{strange} of the notebook's {len(cells)} cells are damaged and were skipped")
    language = _dictionary(_dictionary(whole.get("metadata")).get("language_info"))
    python = re.match(r"3\.[0-9]{1,2}\b", _text(language.get("version")))
    markdown = [cell for cell in map(_dictionary, cells) if cell.get("cell_type") == "markdown"]
    texts = tuple((_text(cell.get("id")), _lines(cell.get("source"))) for cell in markdown)
    in_order = tuple(_prose_cell(cell) for cell in map(_dictionary, cells))
    prose = tuple(cell for cell in in_order if cell.kind in ("markdown", "raw") or WRITTEN_ANSWER in cell.tags)
    return Document(found, odd, stamp, python[0] if python else "", texts, prose, in_order)


def _stamp(whole: dict[str, Any]) -> int | None:
    """Return the version of the course's notebook format that the metadata states, or None if it states none.

    Raises:
        Unreadable: The format is invalid or newer than this release, whose exercises may differ from the notebook's.
    """
    stamp = _dictionary(_dictionary(whole.get("metadata")).get("labsupport")).get("format")
    try:
        return None if stamp is None else formats.NOTEBOOK.require_readable(stamp, "the file")
    except LearnerError as error:
        is_newer = isinstance(stamp, int) and stamp > formats.NOTEBOOK.current
        defect = Defect.NEWER_RELEASE if is_newer else Defect.ALTERED
        raise Unreadable(f"{error.what} (likely cause: {error.cause})", defect) from None


def _within_limits(cells: list[Cell], warnings: list[str]) -> list[Cell]:
    """Return the cells, marking as skipped any that are too long to analyze.

    A message is appended to `warnings` for each size limit that the notebook exceeds.
    """
    sizes = sorted(len(cell.source) for cell in cells if len(cell.source) <= MAX_CELL_LENGTH)
    fitting = bisect.bisect([*itertools.accumulate(sizes)], MAX_CODE_LENGTH)
    longest = sizes[fitting] - 1 if fitting < len(sizes) else MAX_CELL_LENGTH
    if fitting < len(sizes):
        warnings.append(
            f"the notebook has {sum(sizes):,} characters of code, and the limit is {MAX_CODE_LENGTH:,}, "
            "so its longest cells were skipped"
        )
    if oversized := [len(cell.source) for cell in cells if len(cell.source) > MAX_CELL_LENGTH]:
        warnings.append(
            f"a cell of {max(oversized):,} characters was skipped, because the limit is {MAX_CELL_LENGTH:,}"
        )

    def limited(cell: Cell) -> Cell:
        if len(cell.source) <= longest:
            return cell
        limit = f"{MAX_CELL_LENGTH:,} per cell and {MAX_CODE_LENGTH:,} per notebook"
        return dataclasses.replace(cell, source="", skipped=f"has {len(cell.source):,} characters (limit: {limit})")

    return [limited(cell) for cell in cells]


def _decoded(data: bytes) -> tuple[str, list[str]]:
    """Return a file's text and any warnings about its encoding.

    The encoding is detected automatically, because Windows editors may save UTF-16.
    """
    try:
        return data.decode(json.detect_encoding(data)), []
    except UnicodeDecodeError as error:
        return data.decode("latin-1"), [f"byte {error.start} is not UTF-8; the file was read as Latin-1"]


def _cells(whole: Any) -> list[Any]:
    version = whole.get("nbformat") if isinstance(whole, dict) else None
    if version != 4:
        why = f"the notebook format is not supported (nbformat is {str(version)[:20]}, not 4)"
        raise Unreadable(why, Defect.OLD_NBFORMAT)
    if not isinstance(whole.get("cells"), list):
        raise Unreadable("the file has no list of cells")
    return whole["cells"]


def _cell(raw: Any) -> Cell | None:
    if not isinstance(raw, dict):
        return None
    metadata = _dictionary(raw.get("metadata"))
    cell_id = _text(raw.get("id"))
    grade_id = _text(_dictionary(metadata.get("nbgrader")).get("grade_id"))
    tags = _tags(raw)
    kind = raw.get("cell_type")
    if kind == "code":
        return Cell(cell_id, grade_id, tags, _lines(raw.get("source")), saved_verdicts=_verdicts(raw.get("outputs")))
    if kind in ("markdown", "raw") and (EXERCISE_CELL.fullmatch(grade_id or cell_id) or "exercise" in tags):
        return Cell(cell_id, grade_id, tags, "", skipped=f"is a {'Markdown' if kind == 'markdown' else 'raw'} cell")
    return None


def _prose_cell(raw: dict[str, Any]) -> Cell:
    attachments = tuple(
        (_text(name), _lines(next(iter(_dictionary(by_type).values()), "")))
        for name, by_type in _dictionary(raw.get("attachments")).items()
    )
    source = _lines(raw.get("source"))
    return Cell(_text(raw.get("id")), "", _tags(raw), source, kind=_text(raw.get("cell_type")), attachments=attachments)


def _tags(raw: dict[str, Any]) -> frozenset[str]:
    tags = _dictionary(raw.get("metadata")).get("tags")
    return frozenset(tag for tag in tags if isinstance(tag, str)) if isinstance(tags, list) else frozenset()


def _verdicts(outputs: Any) -> tuple[tuple[str, str], ...]:
    """Return the exercise ID and the outcome of each verdict in a cell's saved outputs.

    The plain-text form of the outputs is searched, because every editor keeps that form.
    """
    found = []
    for output in map(_dictionary, outputs if isinstance(outputs, list) else ()):
        text = _lines(_dictionary(output.get("data")).get("text/plain") or output.get("text"))
        found += [(exercise, outcome.lower()) for outcome, exercise in HEADLINE.findall(text)]
        found += [(exercise, "fail") for exercise in GAIN.findall(text)]
    return tuple(dict.fromkeys(found))


def _lines(value: Any) -> str:
    """Return a notebook's multi-line field as one string. nbformat may store such a field as a list of lines."""
    if not isinstance(value, list):
        return _text(value)
    try:
        return _text("".join(value))
    except TypeError:
        return _text("".join(line for line in value if isinstance(line, str)))


def _dictionary(value: Any) -> dict[str, Any]:
    return value if isinstance(value, dict) else {}


def _text(value: Any) -> str:
    """Convert a parsed JSON value to text that UTF-8 can encode. Return "" if the value is not a string.

    JSON can contain lone surrogates, which UTF-8 cannot encode, so each one is replaced with a question mark.
    """
    return value.encode("utf-8", "replace").decode() if isinstance(value, str) else ""
