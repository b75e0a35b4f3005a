"""Write the comment that explains a mark in Moodle, and tell it apart from text that a person has typed there.

Moodle stores a comment as HTML, but its worksheet shows only the text, with other spacing. A comment is therefore
recognized by its characters, without spaces and markup. Any text that the grader cannot account for counts as typed.
"""

from __future__ import annotations

import html
import re
import unicodedata
from collections.abc import Collection, Sequence
from typing import NamedTuple

from labsupport.instructor.grading.results import Mark, Paper
from labsupport.node.verdict import Outcome, Verdict

NO_SUBMISSION = "No submission was found."
# Earlier releases wrote one such line for each exercise, followed by the instructor's words.
VERDICT_LINE = re.compile(rf"\d\d\.\d+ (?:{'|'.join(outcome.value for outcome in Outcome)}): ")
FORMULA_CHARACTERS = re.compile(r"(?:^|(?<=[;\n\t]))[\s=+@-]*[=+@-]")
TAG = re.compile(r"</?[a-z][^<>]*>", re.IGNORECASE)
LINE_BREAK = re.compile(r"<br ?/?>|</p>", re.IGNORECASE)


class Comment(NamedTuple):
    """The parts of a comment as plain text.

    Attributes:
        words: The instructor's comments.
        lines: What the grader adds: the points, and then the reason for each failure.
        points: The exported mark that it explains. It is None for the comment of an earlier release.
    """

    words: tuple[str, ...] = ()
    lines: tuple[str, ...] = ()
    points: float | None = None


class Update(NamedTuple):
    """The HTML for a learner's cell in the worksheet.

    Attributes:
        is_needed: Whether the comment in Moodle is missing or out of date.
        is_typed: Whether it includes text that was typed in Moodle, whose formatting the worksheet does not show.
        is_untouched: Whether such a comment may stay as it is beside a new mark, because it shows no old points.
        lacks_words: Whether such a comment lacks some of the instructor's words from the review.
    """

    markup: str
    is_needed: bool
    is_typed: bool = False
    is_untouched: bool = False
    lacks_words: bool = False


def of(paper: Paper) -> Comment:
    """Return the comment on a mark. Moodle shows only its beginning at first, so the instructor's words lead."""
    if not paper.files and not paper.points:
        return Comment(tuple(paper.comments), (NO_SUBMISSION,), paper.exported_points)
    figures: list[str] = []
    is_uneven = len({(part.late, part.late_percent) for part in paper.parts}) > 1
    for part in paper.parts if is_uneven else (paper,):
        figures += map(_figure, part.marks)
        if part.late:
            lesson = f"{part.lesson.part_name} " if is_uneven else ""
            figures.append(f"{lesson}late, −{part.late_percent:g}%" if part.late_percent else f"{lesson}late")
    if added := round(sum(one.change.points for one in (paper, *paper.parts)), 2):
        figures.append(f"adjusted by {_signed(added)}")
    if paper.change.final is not None:
        figures.append(f"final mark set by the instructor: {paper.exported_points:g}/{paper.lesson.points}")
    elif paper.lesson.rules.scale or paper.factor != 1 or paper.exported_points != paper.points:
        figures.append(f"total {paper.unscaled_points:g}/{paper.unscaled_of}, scaled to the maximum")
    failures = [
        f"Check of {mark.exercise.id}{_stage(mark.verdict)}: {mark.verdict.summary}"
        for mark in paper.marks
        if mark.verdict.outcome is Outcome.FAIL and not mark.is_excused
    ]
    return Comment(tuple(paper.comments), (" · ".join(figures), *failures), paper.exported_points)


def _stage(verdict: Verdict) -> str:
    return f" ({verdict.current_stage})" if verdict.current_stage else ""


def _figure(mark: Mark) -> str:
    if mark.is_excused:
        return f"{mark.exercise.id} does not count"
    added = round(mark.points - mark.awarded, 2)
    return f"{mark.exercise.id} {mark.awarded:g}/{mark.exercise.points}" + (f" ({_signed(added)})" if added else "")


def _signed(points: float) -> str:
    return f"{points:+g}".replace("-", "−")


def verdict_line(exercise: str, verdict: Verdict) -> str:
    """Return the line that earlier releases wrote for a verdict."""
    return f"{exercise} {verdict.outcome.value}: {verdict.summary}"


def of_earlier_release(markup: str) -> Comment:
    """Return the parts of a comment in a table that an earlier release has exported."""
    parts = [html.unescape(line.removesuffix("<br>")) for line in markup.splitlines()]
    return Comment(
        tuple(line for line in parts if not VERDICT_LINE.match(line)), tuple(filter(VERDICT_LINE.match, parts))
    )


def explained_mark(cell: str, known: Sequence[Comment]) -> float | None:
    """Return the exported mark whose points a worksheet's cell shows, or None."""
    text = _essence(cell)
    found = [one for one in reversed(known) if text and one.points is not None and _essence(one.lines[0]) in text]
    return max(found, key=lambda one: len(one.lines[0])).points if found else None


def update(cell: str, comment: Comment, known: Sequence[Comment]) -> Update:
    """Return what should replace the text in a worksheet's cell.

    Args:
        known: The comments that the grader may have exported for this mark before.
    """
    own = [*comment.words, *comment.lines]
    text = _essence(cell)
    if not cell or text == _essence("".join(own)):
        return Update(_markup(own), is_needed=not cell)
    lines = sorted({line for one in (*known, comment) for line in one.lines}, key=len, reverse=True)
    rest = _without(cell, lines)
    if text and _consists_of(_essence(rest), {_essence(words) for one in (*known, comment) for words in one.words}):
        # A new wording alone is no reason to upload a row, for which Moodle would notify the learner.
        is_current = VERDICT_LINE.match(cell) and _essence(rest) == _essence("".join(comment.words))
        return Update(_markup(own), is_needed=not is_current)
    typed = re.sub(r"^'(?=[=+@-])", "", rest).strip()  # Moodle's export escapes a formula with an apostrophe.
    missing = [words for words in comment.words if _essence(words) not in text]
    markup = _markup([*missing, *comment.lines], typed)
    return Update(markup, False, is_typed=True, is_untouched=_essence(rest) == text, lacks_words=bool(missing))


def _essence(text: str) -> str:
    return re.sub(r"[\s`']", "", TAG.sub("", html.unescape(unicodedata.normalize("NFC", text))))


def _without(cell: str, lines: Sequence[str]) -> str:
    """Return a cell's text without these lines."""
    if LINE_BREAK.search(cell):  # The cell holds the comment's HTML.
        cell = html.unescape(TAG.sub("", LINE_BREAK.sub("\n", cell)))
    for line in lines:
        if _essence(line) in _essence(cell):
            pattern = r"[\s`]*".join(map(re.escape, re.sub(r"[\s`]", "", line)))
            cell = re.sub(rf"{pattern}`?", "", cell, count=1)
    return re.sub(r"\s{2,}", "\n", cell)


def _consists_of(text: str, pieces: Collection[str]) -> bool:
    ends = {0}
    for start in range(len(text)):
        if start in ends:
            ends.update(start + len(piece) for piece in pieces if text.startswith(piece, start))
    return len(text) in ends


def _markup(lines: Sequence[str], typed: str = "") -> str:
    """Return lines as HTML, after any typed text. The parts between backticks become code, except in that text.

    Characters that could start a formula in a spreadsheet are encoded. Unlike an apostrophe, a character reference does
    not change the text that Moodle displays.
    """
    own = re.sub("`([^`\n]+)`", r"<code>\1</code>", html.escape("\n".join(lines), quote=False))
    markup = "<br>\n".join([*html.escape(typed, quote=False).splitlines(), *own.splitlines()])
    return FORMULA_CHARACTERS.sub(lambda run: "".join(f"&#{ord(character)};" for character in run[0]), markup)
