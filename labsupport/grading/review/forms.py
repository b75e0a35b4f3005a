"""Turn the review's forms into edits of changes.csv.

Each form states what its page showed. If the work or a decision has changed since, the form is refused as a whole, so
no tab overwrites a decision or marks an answer that it has not shown.
"""

from __future__ import annotations

import collections
import urllib.parse
from collections.abc import Callable, Mapping
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.grading import records
from labsupport.grading.intake import instructor, spreadsheets
from labsupport.grading.intake.changes_table import Cells, Key
from labsupport.grading.intake.instructor import Lapsed
from labsupport.grading.intake.names import Match
from labsupport.grading.intake.submissions import index_of
from labsupport.grading.results import Mark, Paper
from labsupport.grading.review import groups, items, lms_forms
from labsupport.grading.review.desk import Bindings, Desk
from labsupport.grading.review.items import Item
from labsupport.grading.term.submitted import short_hash

Form = Mapping[str, str]
ABOVE_MAXIMUM = "That is above the maximum, so a file for Moodle leaves this learner out."


class Stale(LearnerError):
    """Raised when a form comes from a page that is out of date."""

    def __init__(self) -> None:
        super().__init__(
            "This work or its decisions have changed since you opened the page.",
            cause="another tab, another assistant or a grading run changed them",
            do="copy any comment that you want to keep, and reload the page",
        )


class _Unanswered(Exception):
    """Stops an export to ask about the tables that its message names, separated by commas."""


class Saved(NamedTuple):
    """The reply to a form: a confirmation, the next page (empty for the same one), and an `Undo` as JSON."""

    message: str
    next: str = ""
    undo: str = ""


class Reversal(NamedTuple):
    """Replaces a line's cells, provided that they are still the `expected` ones."""

    learner: str
    scope: str
    expected: dict[str, str]
    restored: dict[str, str]


class Undo(NamedTuple):
    """The edits that reverse a decision, and the `Desk.work` that they are valid for. The browser holds it."""

    work: str
    lines: tuple[Reversal, ...]
    bound: Bindings


def undo_of(desk: Desk, restored: Mapping[Key, Cells], bound: Bindings) -> str:
    """Return the value of a form that gives these lines the cells `restored`, for the work in `bound`."""
    lines = tuple(Reversal(*key, desk.table.lines.get(key, {}), cells) for key, cells in restored.items())
    return records.dumps(Undo(desk.work, lines, bound))


class _Edits:
    """Collects the changed cells of one form, and stores them atomically."""

    def __init__(self, desk: Desk) -> None:
        self._desk = desk
        self._lines: dict[Key, Cells] = {}
        self._renewed: dict[Key, set[str]] = collections.defaultdict(set)
        self._shown: dict[Key, tuple[str, Paper]] = {}
        self._kept: Bindings = {}

    def key(self, item: Item, scope: str) -> Key:
        """Return the key of an item's line, and note the work that the form has shown for it."""
        key = item.key(scope)
        if item.paper:
            self._shown[key] = (item.owner.name, item.paper)
        return key

    def put(self, key: Key, cells: Cells, again: bool = False) -> None:
        """Set some cells of a line. With `again`, an unchanged cell counts as a new decision too."""
        old = self._lines.get(key, self._desk.table.lines.get(key, {}))
        if changed := {name for name, text in cells.items() if text != old.get(name, "") or (again and text)}:
            self._lines[key] = {name: text for name, text in (old | cells).items() if text}
            self._renewed[key] |= changed

    def decide(self, item: Item, scope: str, cells: Cells, again: bool = False) -> None:
        """Set a line's mark, points or comment. Empty fields leave a line alone that the form has not shown."""
        key = self.key(item, scope)
        if not item.is_withheld(scope):
            self.put(key, cells, again)
        elif cells.get("mark") or cells.get("points") or (cells["comment"] and not item.lapsed(scope)):
            self.put(key, dict.fromkeys(items.AWARD_COLUMNS, "") | cells, again=True)
        elif cells["comment"]:
            self.put(key, {"comment": cells["comment"]}, again=True)

    def mark(self, item: Item, mark: Mark, text: str, comment: str, again: bool = False) -> None:
        """Set an exercise's mark and comment. Added points stay, unless a mark replaces them."""
        scope = mark.exercise.id
        cells = {"comment": comment}
        if text or item.typed_mark(scope):
            is_excused = text.lower() in instructor.EXCUSED
            cells |= {"mark": "" if is_excused else text, "points": "EX" if is_excused else ""}
        self.decide(item, scope, cells, again)

    def settle(self, paper: Paper, lapsed: Lapsed, choice: str) -> None:
        """Keep or drop an award that was given for other work, unless the form has replaced it."""
        key = (lapsed.learner, lapsed.scope)
        typed = self._renewed[key]
        if typed & {"mark", "points"}:
            return
        if choice == "drop":
            self.put(key, {name: "" for name in items.AWARD_COLUMNS if name not in typed})
        elif choice == "keep" or lapsed.is_harmless:
            self._lines.setdefault(key, self._desk.table.lines[key])
            self._kept |= self._desk.term.changes.extended(lapsed, paper.work, paper.counted)

    def save(self) -> str:
        """Store the edits, and return their `Undo`. Without any edit, return an empty string."""
        if not self._lines:
            return ""
        old = {key: dict(self._desk.table.lines.get(key, {})) for key in self._lines}
        for key, cells in old.items():
            if "accept" in self._renewed[key]:  # An earlier consent would come back as an unused one.
                cells.pop("accept", None)
        bound = self._desk.bindings(old)
        self._desk.save(self._lines, self._renewed, self._shown, restored=self._kept)
        return undo_of(self._desk, old, bound)


def save_mark(desk: Desk, form: Form) -> Saved:
    """Store the decisions on one learner's assignment, and choose the next item of the queue."""
    item = Item(desk, form["learner"], form["assignment"])
    if form["stamp"] != item.stamp():
        raise Stale
    paper = item.paper
    name = item.assignment.name
    position = item.position
    edits = _Edits(desk)
    for mark in paper.marks if paper else ():
        if f"mark-{mark.exercise.id}" in form:
            edits.mark(item, mark, form[f"mark-{mark.exercise.id}"], form[f"comment-{mark.exercise.id}"])
    key = edits.key(item, name)
    points = "EX" if form["excused"] else form["points"] or ("0" if form["confirmed"] else "")
    if form["confirmed"] and form["late"] and not spreadsheets.number(points) and points != "EX":
        raise LearnerError("A confirmed mark cannot also override lateness.", do="state a time or an extension instead")
    decision = {"points": points, "comment": form["comment"], "mark": form["mark"]}
    edits.decide(item, name, decision)
    if paper:
        for number, lapsed in enumerate(paper.lapsed):
            edits.settle(paper, lapsed, form[f"earlier-{number}"])
    edits.put(key, {column: form[column] for column in ("due", "submitted", "late")})
    if form["accept"] and paper:
        edits.put(key, {"accept": f"{paper.exported_points:g}"}, again=True)
    authors = []
    for number, submitter in enumerate(item.submitters):
        if text := form[f"author-{number}"]:
            authors = _authors(desk, text)
            edits.put((submitter, "" if form["always"] else name), {"belongs_to": "; ".join(authors)})
    if not (undo := edits.save()):
        if paper and paper.open:
            advice = "select Accept, change the mark" if paper.held else "fill in a highlighted field"
            raise LearnerError("This mark still needs a decision.", do=f"{advice}, or choose Skip")
        return Saved("Nothing was changed.")
    learner = authors[0] if authors else item.owner.name
    now = desk.papers.get(name, {}).get(learner)
    if now and now.open:
        return Saved(f"Saved. {learner} needs another decision.", Item(desk, learner, name).link, undo)
    result = "no mark yet" if not now else "excused" if now.excused else f"{now.points:g} of {now.of}"
    message = f"Saved. {learner}, {name}: {result}."
    if now and not now.excused and now.points > now.of:
        message += f" {ABOVE_MAXIMUM}"
    if not (paper and paper.open) and not authors:
        return Saved(message, undo=undo)
    return Saved(message, next((one.link for one in items.queue(desk) if one.position > position), "queue"), undo)


def _authors(desk: Desk, text: str) -> list[str]:
    index = index_of(desk.owners.values())
    names = []
    for name in filter(None, map(str.strip, text.split(";"))):
        _, found = index.find(name, Match.WORD_ORDER)
        if len(found) != 1:
            raise LearnerError(f"{len(found) or 'No'} learners are named {name}.", do="choose a name from the list")
        names.append(found[0].name)
    return names


def save_group(desk: Desk, form: Form) -> Saved:
    """Give the selected answers of a group one mark and comment."""
    exercise = form["exercise"]
    found = groups.of_exercise(desk, form["assignment"], exercise)
    group = next((one for one in found if one.name == form["group"]), None)
    answers = {f"answer-{one.item.stamp(exercise)}": one for one in (group.answers if group else ())}
    selected = [field for field in form if field.startswith("answer-")]
    if not selected:
        raise LearnerError("No answer is selected.", do="select the learners who get this mark, or choose Skip")
    if not group or not answers.keys() >= set(selected):
        raise Stale
    edits = _Edits(desk)
    for item, mark in map(answers.__getitem__, selected):
        edits.mark(item, mark, form["mark"], form["comment"], again=bool(mark.change.lapsed))
    marked = {answers[field].item.owner.name for field in selected}
    following = groups.next_step(desk, found, group, group.position(form["learner"]), marked)
    undo = edits.save()
    message = f"Saved {exercise} for {len(selected)} of the learners." if undo else "Nothing was changed."
    return Saved(message, following, undo)


def waiting(desk: Desk) -> tuple[list[Item], str]:
    """Return the waiting marks, and the stamp of the form that accepts them all."""
    held = [item for item in items.queue(desk) if item.paper and item.paper.held]
    return held, short_hash([item.stamp() for item in held])


def accept_all(desk: Desk, form: Form) -> Saved:
    """Agree to export all waiting marks."""
    held, stamp = waiting(desk)
    if form["stamp"] != stamp:
        raise Stale
    edits = _Edits(desk)
    for item in held:
        assert item.paper is not None
        edits.put(edits.key(item, item.assignment.name), {"accept": f"{item.paper.exported_points:g}"}, again=True)
    return Saved("The waiting marks were accepted.", undo=edits.save())


def undo(desk: Desk, form: Form) -> Saved:
    """Restore lines, unless they have changed again."""
    try:
        asked = records.loads(Undo, form["undo"])
    except records.Malformed:
        raise Stale from None
    expected = {(one.learner, one.scope): one.expected for one in asked.lines}
    if asked.work != desk.work or any(desk.table.lines.get(key, {}) != cells for key, cells in expected.items()):
        raise Stale
    bound = desk.bindings(expected)
    lines = {(one.learner, one.scope): one.restored for one in asked.lines}
    desk.save(lines, renewed={}, shown={}, restored=asked.bound)
    return Saved("The decision was undone.", undo=undo_of(desk, expected, bound))


def discard(desk: Desk, form: Form) -> Saved:
    """Stop counting one submitted file."""
    for one in (*desk.filed.unfiled, *(one for _, one in desk.filed.submissions)):
        if one.hand_in.id == form["id"]:
            desk.set_removed(form["id"], f"{one.hand_in.owner.name}: {one.name}")
            return Saved(f"{one.name} no longer counts. You can restore it under Decisions.", "queue")
    raise Stale


def restore(desk: Desk, form: Form) -> Saved:
    """Count a discarded file again."""
    if form["id"] not in desk.term.policy.removed:
        raise Stale
    desk.set_removed(form["id"], None)
    return Saved("The file counts again.")


def keep(desk: Desk, form: Form) -> Saved:
    """Adopt the mark that was entered in the LMS."""
    item = Item(desk, form["learner"], form["assignment"])
    if form["stamp"] != item.stamp() or not (cells := lms_forms.keeping(item)):
        raise Stale
    edits = _Edits(desk)
    edits.put(edits.key(item, item.assignment.name), cells, again=True)
    how = " The difference is stored as added points." if "points" in cells else ""
    return Saved(f"{item.owner.name} keeps the mark in the LMS.{how}", "queue", edits.save())


def deadline(desk: Desk, form: Form) -> Saved:
    """Settle a deadline on which the LMS and term.toml disagree."""
    if form["assignment"] not in [one.assignment for one in desk.term.questions]:
        raise Stale
    return Saved(lms_forms.settle_deadline(desk, form["assignment"], form["key"], form["value"]), "queue")


def export(desk: Desk, form: Form) -> Saved:
    """Write the files for the LMS, or lead to the question whether the last ones were imported."""
    # Answers concern the files that they were given for, which another assistant may have replaced since.
    is_current = form["exported_at"] == str(desk.term.ledger.canvas.exported_at)

    def answers(written: Mapping[str, str]) -> dict[str, bool]:
        if not is_current or not all(form[f"imported-{name}"] in ("yes", "no") for name in written):
            raise _Unanswered(",".join(written))
        return {name: form[f"imported-{name}"] == "yes" for name in written}

    try:
        desk.export(answers)
    except _Unanswered as question:
        return Saved("The files are not written yet.", f"export?{urllib.parse.urlencode({'ask': question})}")
    return Saved("The files are up to date.", "export")


ACTIONS: dict[str, Callable[[Desk, Form], Saved]] = {
    "mark": save_mark,
    "exercise": save_group,
    "accept": accept_all,
    "undo": undo,
    "discard": discard,
    "restore": restore,
    "export": export,
    "keep": keep,
    "deadline": deadline,
}
