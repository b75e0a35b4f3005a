"""Turn the review's forms into edits of changes.csv.

Each form states what its page showed. If the work or a decision has changed since, the form is refused as a whole, so
no tab overwrites a decision or marks an answer that it has not shown.

A save changes only the values that the instructor has typed or chosen, for the learners that its page names. Its `Undo`
brings back exactly those values, and nothing that another save has changed.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.instructor.grading import bases, doubts
from labsupport.instructor.grading.decisions import Edit
from labsupport.instructor.grading.intake import instructor, spreadsheets
from labsupport.instructor.grading.intake.changes_table import Cells, Key
from labsupport.instructor.grading.intake.names import Match
from labsupport.instructor.grading.intake.submissions import index_of
from labsupport.instructor.grading.review import groups, items
from labsupport.instructor.grading.review.desk import Desk
from labsupport.instructor.grading.review.items import Answer, Item
from labsupport.instructor.grading.term import reviewed
from labsupport.instructor.grading.term.submitted import short_hash
from labsupport.submissions import records

Form = Mapping[str, str]
Marks = set[tuple[str, str]]  # Each is a learner's name and an assignment's.
ABOVE_MAXIMUM = "This mark is above the maximum. Canvas accepts it, but a file for Moodle leaves this learner out."
MAX_FIELD_LENGTH = 30_000  # A workbook's cell holds 32,767 characters, and loses the rest.


class Stale(LearnerError):
    """Raised when a form comes from a page that is out of date."""

    def __init__(self) -> None:
        super().__init__(
            "This work or its decisions have changed since you opened the page.",
            cause="another tab, another assistant or a grading run changed them",
            do="copy any comment that you want to keep, and reload the page",
        )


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
    """The edits that reverse a decision, and the `Desk.work` that they are valid for. The browser holds it.

    Attributes:
        file: The ID of a submission that was discarded.
    """

    work: str
    lines: tuple[Reversal, ...]
    bound: tuple[bases.Entry, ...]
    is_redo: bool
    file: str = ""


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
        self._bound = bases.entries(desk.term.bases, [topic for topic in desk.term.bases if topic[:2] in keys])

    def undo(self, is_redo: bool = False) -> str:
        """Return the value of the form that brings these lines back. Call this after the edit."""
        present = self._desk.table.lines
        lines = [Reversal(*key, present.get(key, {}), cells, self._noted[key]) for key, cells in self.cells.items()]
        return records.dumps(Undo(self._desk.work, tuple(lines), self._bound, is_redo))


class Edits:
    """Collects the decisions of one form, and stores them atomically."""

    def __init__(self, desk: Desk) -> None:
        self._desk = desk
        self._lines: dict[Key, Cells] = {}
        self._edits: list[Edit] = []

    def add(self, edit: Edit) -> None:
        """Make a decision, even if the line already has its values."""
        for column, text in edit.cells.items():
            _require_length(column, text)
        self._lines[edit.key] = edit.applied_to(self._line(edit.key))
        self._edits.append(edit)

    def _line(self, key: Key) -> Cells:
        return self._lines.get(key, self._desk.table.lines.get(key, {}))

    def put(self, item: Item, key: Key, cells: Cells, subject: tuple[str, ...] | None = None) -> None:
        """Set those of some cells that differ from a line's."""
        if changed := {name: text for name, text in cells.items() if text != self._line(key).get(name, "")}:
            self.add(Edit(key, changed, subject, item.paper.work if item.paper else ()))

    def mark(self, item: Item, answer: Answer, text: str | None, comment: str | None) -> None:
        """Set an answer's mark and comment, or with None leave it."""
        exercise = answer.mark.exercise.id
        shown = item.shown(answer)
        cells = {} if comment in (None, shown.get("comment", "")) else {"comment": comment or ""}
        if text is not None and text != item.typed_mark(answer):
            for key in item.excuses(exercise):
                self.put(item, key, {"excuse" if "excuse" in self._line(key) else "points": ""})
            if text.lower() in instructor.EXCUSED:
                self.put(item, item.key(exercise), {"mark": "", "points": "EX"})
            elif text:  # The mark takes the place of any points that were added to the exercise.
                self.put(item, item.key(exercise), {"points": ""})
                cells |= {"mark": text, "points": ""}
            elif "mark" in shown:
                cells["mark"] = ""
        if not cells:
            return
        key = item.key(answer.scope)
        if not shown and key not in answer.mark.change.awards and key not in item.excuses(exercise):
            cells = {"mark": "", "comment": "", **cells}  # What the line has so far was meant for other work.
        self.add(Edit(key, cells, answer.work, item.paper.work if item.paper else ()))

    def times(self, item: Item, column: str, texts: Sequence[str]) -> None:
        """Set the time or the lateness of each of a learner's uploads."""
        typed = list(zip(item.uploads, texts, strict=True))
        cleared = [key for upload, text in typed if not text and item.timing(upload, column) for key in upload.lines]
        for key in cleared:
            self.put(item, key, {column: ""})
        for upload, text in typed:
            # A line that was written by hand can cover several uploads. The others then get lines of their own.
            has_lost_line = any(key in cleared for key in upload.lines)
            if text and (has_lost_line or text != item.timing(upload, column)):
                for scope, version in upload.versions:
                    self.add(Edit(item.key(scope), {column: text}, (version.version,)))

    def save(self) -> str:
        """Store the edits, and return their `Undo`. Without any edit, return an empty string."""
        if not self._lines:
            return ""
        before = _Snapshot(self._desk, self._lines)
        self._desk.save(self._lines, self._edits)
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


def _with_effects(desk: Desk, message: str, queued: Marks) -> str:
    """Return the confirmation of an undo or a removal, with its effects. `queued` is from before that edit."""
    returned = _queued(desk) - queued
    if len(returned) == 1:
        [(learner, assignment)] = returned
        message += f" {learner}, {assignment} is now in the queue: exports omit that mark and the learner's total."
    elif returned:
        message += f" {len(returned)} marks are now in the queue: exports omit them and those learners' totals."
    return message


def save_mark(desk: Desk, form: Form) -> Saved:
    """Store the decisions on one learner's assignment, and choose the next item of the queue."""
    item = Item(desk, form["learner"], form["assignment"])
    if form["stamp"] != item.stamp():
        raise Stale
    paper = item.paper
    name = item.assignment.name
    position = item.position
    edits = Edits(desk)
    for answer in item.answers:
        if f"mark-{answer.scope}" in form:
            edits.mark(item, answer, form[f"mark-{answer.scope}"], form[f"comment-{answer.scope}"])
    for column in ("submitted", "late"):
        edits.times(item, column, [form[f"{column}{upload.suffix}"] for upload in item.uploads])
    for partner in item.partners:
        _share_with(partner, item, form, edits)
    _decide_assignment(item, form, edits)
    authors = []
    for number, submitter in enumerate(item.submitters):
        if text := form[f"author-{number}"]:
            authors = _authors(desk, text)
            edits.put(item, (submitter, "" if form["always"] else name), {"belongs_to": "; ".join(authors)})
    for number, question in enumerate(paper.questions if paper else ()):
        choices = {f"keep-{number}": question.keep, f"drop-{number}": question.drop}
        if form["choice"] in choices:
            edits.add(choices[form["choice"]].edit)
    if not (undo := edits.save()):
        if paper and paper.open:
            advice = "press one of the question's buttons" if paper.questions else "fill in a highlighted field"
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


def _share_with(partner: Item, item: Item, form: Form, edits: Edits) -> None:
    """Give another member of the group the form's times, and its marks for the written answers that they both lack."""
    times = []
    for upload in partner.uploads:
        text = partner.timing(upload, "submitted")
        same = [one for one in item.uploads if one.work == upload.work and item.timing(one, "submitted") == text]
        times.append(form[f"submitted{same[0].suffix}"] if same else text)
    edits.times(partner, "submitted", times)
    for answer in (one for one in item.answers if one.mark.is_unmarked):
        mark = form.get(f"mark-{answer.scope}", "")
        if spreadsheets.number(mark) is None:  # An excuse is for one member.
            continue
        comment = form[f"comment-{answer.scope}"]
        is_new_comment = comment != item.shown(answer).get("comment", "")
        for theirs in partner.answers_to(answer.mark.exercise.id):
            if theirs.mark.is_unmarked and set(theirs.work) & set(answer.work):
                own = partner.shown(theirs).get("comment", "")
                edits.mark(partner, theirs, mark, _with_comment(own, "", comment) if is_new_comment else None)


def _decide_assignment(item: Item, form: Form, edits: Edits) -> None:
    """Add the form's decisions on the whole assignment."""
    key = item.key(item.assignment.name)
    cells = item.cells(item.assignment.name)
    points = form["points"] or ("0" if form["confirmed"] else "")
    is_only_confirmation = spreadsheets.number(cells.get("points", "")) == 0
    if is_only_confirmation and not points and not item.is_confirmed:
        points = cells["points"]  # The form has not shown the confirmation of earlier work, so it stays.
    if form["confirmed"] and "late" in cells and not spreadsheets.number(points) and not form["excused"]:
        raise LearnerError("A confirmed mark cannot also override lateness.", do="state a time or an extension instead")
    excuse = "EX" if form["excused"] else ""
    # An excuse takes the column points only while that is free, so that it deletes no other decision.
    awards = {"points": points, "excuse": excuse} if points else {"points": excuse, "excuse": ""}
    edits.put(item, key, {**awards, **{column: form[column] for column in ("mark", "comment", "due")}})
    if form["confirmed"] and item.paper and not item.is_confirmed:
        edits.add(Edit(key, {}, seen=item.paper.work, confirms=True))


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
    edits = Edits(desk)
    for answer in answers:
        _, own = answer.decision
        comment = _with_comment(own, form["prefilled"], form["comment"]) if form["comment"] else None
        edits.mark(answer.item, answer.given, form["mark"] or None, comment)
    marked = {answer.name for answer in answers}
    following = groups.next_step(desk, found, group, group.position(form["learner"]), marked)
    undo = edits.save()
    what = " and ".join(filter(None, [form["mark"] and f"the mark {form['mark']}", form["comment"] and "the comment"]))
    message = f"Saved {form['exercise']} for {len(answers)} of the learners: {what}."
    return Saved(message if undo else "Nothing was changed.", following, undo)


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
    marked = [answer for answer in answers if answer.is_marked]
    if not marked:
        raise LearnerError("None of the selected answers has a mark from you.", do="select those that have one")
    queued = _queued(desk)
    edits = Edits(desk)
    for answer in marked:
        edits.mark(answer.item, answer.given, "", None)
        if answer.mark.change.points:
            edits.put(answer.item, answer.item.key(form["exercise"]), {"points": ""})
    undo = edits.save()
    message = f"Removed your mark for {form['exercise']} from {len(marked)} of the learners."
    return Saved(_with_effects(desk, message, queued), undo=undo)


def blanks(desk: Desk) -> tuple[list[tuple[Item, Answer]], str]:
    """Return the blank written answers that the queue asks about, and the stamp of the form for all of them."""
    found = []
    for item in items.queue(desk):
        marks = [mark for mark in item.paper.marks if doubts.is_blank(mark)] if item.paper else []
        for mark in (one for one in marks if item.paper and one.open in item.paper.open):
            found += [(item, answer) for answer in item.answers_to(mark.exercise.id) if answer.counts]
    return found, short_hash([item.stamp(answer.scope) for item, answer in found])


def confirm_blanks(desk: Desk, form: Form) -> Saved:
    """Give 0 for all blank written answers in the queue."""
    found, stamp = blanks(desk)
    if form["blanks"] != stamp or not found:
        raise Stale
    edits = Edits(desk)
    for item, answer in found:
        edits.mark(item, answer, "0", None)
    answers = "the blank answer" if len(found) == 1 else f"{len(found)} blank answers"
    return Saved(f"Saved the mark 0 for {answers}.", undo=edits.save())


def undo(desk: Desk, form: Form) -> Saved:
    """Restore lines, unless they have changed again."""
    try:
        asked = records.loads(Undo, form["undo"])
    except records.Malformed:
        raise Stale from None
    if asked.file and asked.work == desk.work:
        return restore(desk, {"id": asked.file})
    expected = {(one.learner, one.scope): one.expected for one in asked.lines}
    if asked.work != desk.work or any(desk.table.lines.get(key, {}) != cells for key, cells in expected.items()):
        raise Stale
    before = _Snapshot(desk, expected)
    queued = _queued(desk)
    lines = {(one.learner, one.scope): one.restored for one in asked.lines}
    noted = {(one.learner, one.scope): one.noted for one in asked.lines}
    desk.save(lines, restored=asked.bound, noted=noted)
    message = "The save was made again." if asked.is_redo else "The save was undone."
    reverse = before.undo(is_redo=not asked.is_redo)
    return Saved(_with_effects(desk, message, queued), undo=reverse, is_undone=not asked.is_redo)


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
    edits = Edits(desk)
    edits.add(Edit(key, {value.column: ""}))
    undo = edits.save()
    message = f"Removed one decision on {value.learner}, {value.scope or 'all assignments'}: the {_noun(value)}."
    return Saved(_with_effects(desk, message, queued), undo=undo)


def _noun(value: Value) -> str:
    """Return what a confirmation calls a value."""
    if value.column == "comment":
        return "comment"
    if instructor.is_excused({value.column: value.text}):
        return "excuse"
    if value.column == "points" and spreadsheets.number(value.text) == 0:
        return "confirmation"
    return f"{reviewed.NOUNS.get(value.column, value.column)} {value.text}"


def lost(desk: Desk, item: Item | None = None) -> tuple[list[reviewed.Loss], str]:
    """Return the vanished values of the marks in the queue, or of one of them, and the stamp of the form for them."""
    marks = _queued(desk) if desk.losses else set()
    if item:
        marks &= {(item.owner.name, item.assignment.name)}
    losses = [loss for loss in desk.losses if not marks.isdisjoint(loss.marks)]
    return losses, short_hash(losses)


def _losses(desk: Desk, form: Form) -> list[reviewed.Loss]:
    losses, stamp = lost(desk, Item(desk, form["learner"], form["assignment"]) if form["learner"] else None)
    if form["lost"] != stamp or not losses:
        raise Stale
    return losses


def accept_loss(desk: Desk, form: Form) -> Saved:
    """Keep the table without its vanished values, because the instructor has removed them on purpose."""
    losses = _losses(desk, form)
    lines = {loss.key: desk.table.lines.get(loss.key, {}) for loss in losses}
    before = _Snapshot(desk, lines)
    for loss in losses:
        desk.term.reviewed.forget(loss)
    desk.save(lines)
    return Saved(f"{desk.table.path.name} stays as it is.", undo=before.undo())


def recover(desk: Desk, form: Form) -> Saved:
    """Write vanished values into the table again, for the work that they were written for."""
    losses = _losses(desk, form)
    lines = {}
    for loss in losses:
        cells = desk.table.lines.get(loss.key, {}) | loss.cells
        lines[loss.key] = {column: text for column, text in cells.items() if text}
    before = _Snapshot(desk, lines)
    desk.save(lines)
    message = "The decision was restored." if len(losses) == 1 else f"The {len(losses)} decisions were restored."
    return Saved(message, undo=before.undo())


def discard(desk: Desk, form: Form) -> Saved:
    """Stop counting one submitted file."""
    for one in (*desk.filed.unfiled, *(one for _, one in desk.filed.submissions)):
        if one.hand_in.id == form["id"]:
            desk.set_removed(form["id"], f"{one.hand_in.owner.name}: {one.name}")
            reverse = records.dumps(Undo(desk.work, (), (), is_redo=False, file=form["id"]))
            return Saved(f"{one.name} no longer counts. You can restore it under Decisions.", "queue", reverse)
    raise Stale


def restore(desk: Desk, form: Form) -> Saved:
    """Count a discarded file again."""
    if form["id"] not in desk.term.policy.removed:
        raise Stale
    desk.set_removed(form["id"], None)
    return Saved("The file counts again.")


def deadline(desk: Desk, form: Form) -> Saved:
    """Settle a deadline on which the LMS and term.toml disagree."""
    if form["assignment"] not in [one.assignment for one in desk.term.questions]:
        raise Stale
    key = form["key"]
    if key not in ("due", "lms_time_zone", "keep_due") or not form["value"]:
        raise LearnerError("The field is empty.", do="fill it in, or choose another answer")
    desk.term.set_rule(form["assignment"], key, True if key == "keep_due" else form["value"])
    desk.has_unexported = True
    return Saved(f"Saved as {key} under [assignments.{form['assignment']}] in term.toml.", "queue")


ACTIONS: dict[str, Callable[[Desk, Form], Saved]] = {
    "mark": save_mark,
    "exercise": save_group,
    "unmark": unmark_group,
    "blanks": confirm_blanks,
    "accept": accept_loss,
    "undo": undo,
    "remove": remove,
    "recover": recover,
    "discard": discard,
    "restore": restore,
    "deadline": deadline,
}
