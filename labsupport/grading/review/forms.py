"""Turn the review's forms into edits of changes.csv.

Each form states what its page showed. If the work or a decision has changed since, the form is refused as a whole, so
no tab overwrites a decision or marks an answer that it has not shown.

A save changes only the values that the instructor has typed or chosen, for the learners that the form names. Its `Undo`
brings back exactly those values, and nothing that another save has changed.
"""

from __future__ import annotations

import collections
import urllib.parse
from collections.abc import Callable, Collection, Mapping
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.grading import records
from labsupport.grading.intake import instructor, spreadsheets
from labsupport.grading.intake.changes_table import Cells, Key
from labsupport.grading.intake.instructor import Lapsed
from labsupport.grading.intake.names import Match
from labsupport.grading.intake.submissions import index_of
from labsupport.grading.results import Paper
from labsupport.grading.review import groups, items, lms_forms
from labsupport.grading.review.desk import Bindings, Desk
from labsupport.grading.review.items import Item
from labsupport.grading.term import reviewed
from labsupport.grading.term.record import Shown
from labsupport.grading.term.submitted import short_hash

Form = Mapping[str, str]
Marks = set[tuple[str, str]]  # Each is a learner's name and an assignment's.
ABOVE_MAXIMUM = "That is above the maximum, so a file for Moodle leaves this learner out."
MAX_FIELD_LENGTH = 30_000  # A workbook's cell holds 32,767 characters, and loses the rest.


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
    """The reply to a form: a confirmation, the next page (empty for the same one), and an `Undo` as JSON.

    If `is_undone`, that `Undo` makes the save again, so the page must not put it on the key that undoes.
    """

    message: str
    next: str = ""
    undo: str = ""
    is_undone: bool = False


class Reversal(NamedTuple):
    """Replaces a line's cells, provided that they are still the `expected` ones, and the record of them."""

    learner: str
    scope: str
    expected: dict[str, str]
    restored: dict[str, str]
    noted: reviewed.Line | None


class Undo(NamedTuple):
    """The edits that reverse a decision, and the `Desk.work` that they are valid for. The browser holds it."""

    work: str
    lines: tuple[Reversal, ...]
    bound: Bindings
    is_redo: bool


class Value(NamedTuple):
    """One cell of a line, as a page has shown it."""

    learner: str
    scope: str
    column: str
    text: str


class _Snapshot:
    """Some lines as they are before an edit."""

    def __init__(self, desk: Desk, keys: Collection[Key]) -> None:
        self._desk = desk
        self.cells = {key: dict(desk.table.lines.get(key, {})) for key in keys}
        self._noted = {key: desk.term.reviewed.lines.get(key) for key in keys}
        self._bound = desk.bindings(keys)

    def undo(self, is_redo: bool = False) -> str:
        """Return the value of the form that brings these lines back. Call this after the edit."""
        present = self._desk.table.lines
        lines = [Reversal(*key, present.get(key, {}), cells, self._noted[key]) for key, cells in self.cells.items()]
        return records.dumps(Undo(self._desk.work, tuple(lines), self._bound, is_redo))


class _Edits:
    """Collects the changed cells of one form, and stores them atomically."""

    def __init__(self, desk: Desk) -> None:
        self._desk = desk
        self._lines: dict[Key, Cells] = {}
        self._renewed: dict[Key, set[str]] = collections.defaultdict(set)
        self._shown: dict[Key, Shown] = {}
        self._kept: Bindings = {}
        self._trimmed: list[Key] = []

    def key(self, item: Item, scope: str) -> Key:
        """Return the key of an item's line, and note the work that the form has shown for it."""
        key = item.key(scope)
        if item.paper:
            answer = item.answer(scope)
            self._shown[key] = Shown(item.owner.name, item.paper, answer.work if answer else ())
        return key

    def put(self, key: Key, cells: Cells, again: bool = False) -> None:
        """Set some cells of a line. With `again`, an unchanged cell counts as a new decision too."""
        old = self._lines.get(key, self._desk.table.lines.get(key, {}))
        if changed := {name for name, text in cells.items() if text != old.get(name, "") or (again and text)}:
            for name in changed:
                _require_length(name, cells[name])
            self._lines[key] = {name: text for name, text in (old | cells).items() if text}
            self._renewed[key] |= changed

    def decide(self, item: Item, scope: str, cells: Cells, again: bool = False) -> None:
        """Set a line's mark, points or comment. Empty fields leave a line alone that the form has not shown."""
        key = self.key(item, scope)
        if not item.is_withheld(scope):
            self.put(key, cells, again)
        elif cells.get("mark") or cells.get("points"):
            self.put(key, dict.fromkeys(items.AWARD_COLUMNS, "") | cells, again=True)
        elif "comment" in cells:
            self.put(key, {"comment": cells["comment"]})

    def mark(self, item: Item, scope: str, text: str | None, comment: str | None, again: bool = False) -> None:
        """Set an answer's mark and comment, or with None leave it. Added points stay unless a mark replaces them."""
        cells = {} if comment is None else {"comment": comment}
        if text is not None and (text != item.typed_mark(scope) or (again and text)):
            is_excused = text.lower() in instructor.EXCUSED
            cells |= {"mark": "" if is_excused else text, "points": "EX" if is_excused else ""}
        self.decide(item, scope, cells, again)

    def remove(self, key: Key, column: str) -> None:
        """Empty one cell. The rest of its line stays with the work that it was written for."""
        self.put(key, {column: ""})
        self._trimmed.append(key)

    def settle(self, paper: Paper, lapsed: Lapsed, choice: str) -> None:
        """Keep or drop an award that was given for other work, unless the form has replaced it."""
        key = lapsed.key
        if self._renewed[key] & {"mark", "points"}:
            return
        if choice == "drop":
            self.remove(key, "points" if lapsed.change.mark is None else "mark")
        elif choice == "keep" or lapsed.is_harmless:
            self._lines.setdefault(key, self._desk.table.lines[key])
            self._kept |= self._desk.term.changes.extended(lapsed, paper.work, paper.counted)

    def save(self) -> str:
        """Store the edits, and return their `Undo`. Without any edit, return an empty string."""
        if not self._lines:
            return ""
        before = _Snapshot(self._desk, self._lines)
        for key, cells in before.cells.items():
            if "accept" in self._renewed[key]:  # An earlier consent would come back as an unused one.
                cells.pop("accept", None)
        inherited = self._desk.inherited({key: self._lines[key] for key in self._trimmed})
        renewed = {key: columns for key, columns in self._renewed.items() if key not in self._trimmed}
        self._desk.save(self._lines, renewed, self._shown, restored=self._kept | inherited)
        return before.undo()


def _require_length(column: str, text: str) -> None:
    if len(text) > MAX_FIELD_LENGTH:
        raise LearnerError(
            f"The {'comment' if column == 'comment' else 'value'} has {len(text):,} characters, "
            f"and the limit is {MAX_FIELD_LENGTH:,}.",
            do="shorten it",
        )


def _queued(desk: Desk) -> Marks:
    """Return the marks in the queue."""
    return {(item.owner.name, item.assignment.name) for item in items.queue(desk)}


def _marks_of(desk: Desk, keys: Collection[Key]) -> Marks:
    """Return the marks that these lines for whole assignments are about, however they spell the learner's name."""
    addressed = desk.term.changes.addressed.items()
    return {(owner.name, scope) for (owner, scope), names in addressed for name in names if (name, scope) in keys}


def _with_effects(desk: Desk, message: str, queued: Marks, accepted: Collection[tuple[str, str]] = ()) -> str:
    """Return the confirmation of an undo or a removal, with its effects on the export.

    Args:
        queued: The result of `_queued` before that edit.
        accepted: The marks from which it has taken a consent.
    """
    now = _queued(desk)
    returned = now - queued
    if len(returned) == 1:
        [(learner, assignment)] = returned
        message += f" {learner}, {assignment} is now in the queue: exports omit that mark and the learner's total."
    elif returned:
        message += f" {len(returned)} marks are now in the queue: exports omit them and those learners' totals."
    if not now.issuperset(accepted):
        message += " An accepted mark that has been exported stays final. To change it, open it under Learners."
    return message


def save_mark(desk: Desk, form: Form) -> Saved:
    """Store the decisions on one learner's assignment, and choose the next item of the queue."""
    item = Item(desk, form["learner"], form["assignment"])
    if form["stamp"] != item.stamp():
        raise Stale
    paper = item.paper
    name = item.assignment.name
    position = item.position
    edits = _Edits(desk)
    for scope in (answer.scope for answer in item.answers):
        if f"mark-{scope}" in form:
            edits.mark(item, scope, form[f"mark-{scope}"], form[f"comment-{scope}"])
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


def _ticked(desk: Desk, form: Form) -> tuple[list[groups.Group], groups.Group, list[groups.Answer]]:
    """Return the groups of a form's exercise, the form's own group, and its selected answers."""
    exercise = form["exercise"]
    found = groups.of_exercise(desk, form["assignment"], exercise)
    group = next((one for one in found if one.name == form["group"]), None)
    answers = {f"answer-{one.item.stamp(one.scope)}": one for one in (group.answers if group else ())}
    selected = [field for field in form if field.startswith("answer-")]
    if not selected:
        raise LearnerError("No answer is selected.", do="select the learners whom this concerns, or choose Skip")
    if not group or not answers.keys() >= set(selected):
        raise Stale
    return found, group, [answers[field] for field in selected]


def save_group(desk: Desk, form: Form) -> Saved:
    """Give the selected answers of a group one mark and comment. An empty field changes nothing."""
    found, group, answers = _ticked(desk, form)
    edits = _Edits(desk)
    for answer in answers:
        _, own = answer.decision
        comment = _with_comment(own, form["prefilled"], form["comment"]) if form["comment"] else None
        edits.mark(answer.item, answer.scope, form["mark"] or None, comment, again=bool(answer.mark.change.lapsed))
    marked = {answer.name for answer in answers}
    following = groups.next_step(desk, found, group, group.position(form["learner"]), marked)
    undo = edits.save()
    message = f"Saved {form['exercise']} for {len(answers)} of the learners." if undo else "Nothing was changed."
    return Saved(message, following, undo)


def _with_comment(own: str, prefilled: str, typed: str) -> str:
    """Return a learner's comment with a group's, which replaces the one that its field showed, or else is appended."""
    # The line breaks make a comment match only as whole lines.
    lines = f"\n{own}\n"
    if prefilled and f"\n{prefilled}\n" in lines and typed != own:
        return lines.replace(f"\n{prefilled}\n", f"\n{typed}\n", 1).strip()
    return own if f"\n{typed}\n" in lines else f"{own}\n{typed}".strip()


def unmark_group(desk: Desk, form: Form) -> Saved:
    """Remove the instructor's marks from the selected answers of a group. Their comments stay."""
    _, _, answers = _ticked(desk, form)
    marked = [(answer.item, answer.scope) for answer in answers if answer.decision[0]]
    if not marked:
        raise LearnerError("None of the selected answers has a mark from you.", do="select those that have one")
    queued = _queued(desk)
    edits = _Edits(desk)
    for item, scope in marked:
        edits.remove(item.key(scope), "mark" if "mark" in item.cells(scope) else "points")
    undo = edits.save()
    message = f"Removed your mark for {form['exercise']} from {len(marked)} of the learners."
    return Saved(_with_effects(desk, message, queued), undo=undo)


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
    before = _Snapshot(desk, expected)
    queued = _queued(desk)
    lines = {(one.learner, one.scope): one.restored for one in asked.lines}
    accepted = _marks_of(desk, [key for key, cells in expected.items() if "accept" in cells.keys() - lines[key].keys()])
    noted = {(one.learner, one.scope): one.noted for one in asked.lines}
    desk.save(lines, renewed={}, shown={}, restored=asked.bound, noted=noted)
    message = "The save was made again." if asked.is_redo else "The save was undone."
    reverse = before.undo(is_redo=not asked.is_redo)
    return Saved(_with_effects(desk, message, queued, accepted), undo=reverse, is_undone=not asked.is_redo)


def remove(desk: Desk, form: Form) -> Saved:
    """Remove one value of a line, unless it has changed."""
    try:
        value = records.loads(Value, form["value"])
    except records.Malformed:
        raise Stale from None
    key = (value.learner, value.scope)
    if desk.table.lines.get(key, {}).get(value.column) != value.text:
        raise Stale
    queued = _queued(desk)
    accepted = _marks_of(desk, [key] if value.column == "accept" else [])
    edits = _Edits(desk)
    edits.remove(key, value.column)
    undo = edits.save()
    message = f"Removed one decision on {value.learner}, {value.scope or 'all assignments'}."
    return Saved(_with_effects(desk, message, queued, accepted), undo=undo)


def lost(desk: Desk, item: Item | None = None) -> tuple[list[reviewed.Loss], str]:
    """Return the vanished values of the marks in the queue, or of one of them, and the stamp of the form for them."""
    marks = _queued(desk) if desk.losses else set()
    if item:
        marks &= {(item.owner.name, item.assignment.name)}
    losses = [loss for loss in desk.losses if not marks.isdisjoint(loss.marks)]
    return losses, short_hash(losses)


def recover(desk: Desk, form: Form) -> Saved:
    """Write vanished values into the table again, for the work that they were written for."""
    losses, stamp = lost(desk, Item(desk, form["learner"], form["assignment"]) if form["learner"] else None)
    if form["lost"] != stamp or not losses:
        raise Stale
    lines = {}
    for loss in losses:
        cells = desk.table.lines.get(loss.key, {}) | loss.cells
        lines[loss.key] = {column: text for column, text in cells.items() if text}
    before = _Snapshot(desk, lines)
    desk.save(lines, renewed={}, shown={}, restored=dict(desk.term.reviewed.bindings(losses)))
    message = "The decision was restored." if len(losses) == 1 else f"The {len(losses)} decisions were restored."
    return Saved(message, undo=before.undo())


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
    "unmark": unmark_group,
    "accept": accept_all,
    "undo": undo,
    "remove": remove,
    "recover": recover,
    "discard": discard,
    "restore": restore,
    "export": export,
    "keep": keep,
    "deadline": deadline,
}
