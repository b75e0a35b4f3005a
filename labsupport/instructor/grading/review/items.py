"""Select what the review shows: one learner's assignment, and the queue of undecided ones."""

from __future__ import annotations

import datetime
import functools
import urllib.parse
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.instructor.grading import resubmissions
from labsupport.instructor.grading.collect import Notebook
from labsupport.instructor.grading.intake import spreadsheets
from labsupport.instructor.grading.intake.changes_table import Cells, Key
from labsupport.instructor.grading.intake.instructor import NO_CHANGE, split_scope, with_version
from labsupport.instructor.grading.intake.submissions import HandIn
from labsupport.instructor.grading.results import Mark, Paper, Question
from labsupport.instructor.grading.review.desk import Desk, scopes
from labsupport.instructor.grading.term.submitted import short_hash
from labsupport.node.verdict import Verdict
from labsupport.submissions.attempts import Part
from labsupport.submissions.reasons import Kind, Reason, kind_of
from labsupport.submissions.written import WrittenAnswer


def link(page: str, **query: str) -> str:
    """Return the relative address of a page."""
    return f"{page}?{urllib.parse.urlencode(query)}"


class Answer(NamedTuple):
    """One of a learner's different answers to an exercise.

    Attributes:
        mark: Its result in the first of `versions`.
        versions: The results of the versions that have it, the best first.
        scope: The scope of the line that holds its mark and comment. It also names their fields in a form.
        labels: The labels of `versions`, such as "v1, v3", or an empty string if the learner has no other answer.
        counts: Whether the version that counts has it.
        can_win: Whether it is undecided, and a mark could make another version count.
    """

    mark: Mark
    versions: tuple[Paper, ...]
    scope: str
    labels: str
    counts: bool
    can_win: bool

    @property
    def work(self) -> tuple[str, ...]:
        return tuple(sorted({one.version for one in self.versions if one.version}))

    @property
    def name(self) -> str:
        """The exercise's ID, with the labels."""
        return f"{self.mark.exercise.id} {self.labels}".strip()


class Upload(NamedTuple):
    """The versions that first came in one submission, which share the fields for its time and its lateness.

    Attributes:
        versions: Their results, by the scope of the line that the review writes for each.
        suffix: Tells its fields from those of the learner's other uploads.
        labels: Names the versions, or is empty if the learner has submitted only once.
        questions: The reasons in the queue that its time would settle.
    """

    versions: tuple[tuple[str, Paper], ...]
    suffix: str
    labels: str
    questions: tuple[str, ...]

    @property
    def work(self) -> set[str]:
        return {version.version for _, version in self.versions}

    @property
    def lines(self) -> list[Key]:
        """The keys of the lines that state its time or its lateness. One that names the version is first."""
        return list(dict.fromkeys(key for _, version in self.versions for key in version.timing))


def in_order(part: Paper) -> list[Paper]:
    """Return the results of all versions of one lesson, in the order of their labels."""
    return sorted([part, *part.others], key=lambda one: one.number)


class Item:
    """One learner's assignment. Its `paper` is None until it has a mark, but it can already take an extension."""

    def __init__(self, desk: Desk, learner: str, assignment: str) -> None:
        if learner not in desk.owners or assignment not in desk.assignments:
            raise LearnerError(f"The results have no {assignment} for {learner}.", do="return to the queue")
        self._desk = desk
        self.owner = desk.owners[learner]
        self.assignment = desk.assignments[assignment]
        self.paper = desk.papers[assignment].get(learner)
        self.files = list({file.id: file for file in self.paper.submissions}.values()) if self.paper else []
        self.parts = (self.paper.parts or (self.paper,)) if self.paper else ()
        self._answers: dict[str, list[Answer]] = {}

    @property
    def link(self) -> str:
        return link("mark", learner=self.owner.name, assignment=self.assignment.name)

    @functools.cached_property
    def partners(self) -> list[Item]:
        """The same assignment of the other learners for whom one of these files counts."""
        ids = {file.id for file in self.files}
        found = []
        for name, paper in self._desk.papers[self.assignment.name].items():
            common = [file for file in paper.submissions if file.id in ids]
            if name != self.owner.name and common and any(file.is_shared for file in (*common, *self.files)):
                found.append(Item(self._desk, name, self.assignment.name))
        return found

    @functools.cached_property
    def answers(self) -> list[Answer]:
        """The learner's different answers to all exercises."""
        return [one for part in self.parts for mark in part.marks for one in self.answers_to(mark.exercise.id)]

    def answers_to(self, exercise: str) -> list[Answer]:
        """Return the learner's different answers to an exercise, the earliest first."""
        if exercise not in self._answers:
            parts = [part for part in self.parts if exercise in part.lesson.ids]
            self._answers[exercise] = self._compared(parts[0], exercise) if parts else []
        return self._answers[exercise]

    def answer(self, scope: str) -> Answer | None:
        """Return the answer whose fields have this scope, or None."""
        return next((one for one in self.answers_to(split_scope(scope)[0]) if one.scope == scope), None)

    def _compared(self, part: Paper, exercise: str) -> list[Answer]:
        same: dict[object, list[tuple[Paper, Mark]]] = {}
        for version in (part, *part.others):
            [mark] = [one for one in version.marks if one.exercise.id == exercise]
            # Lines that were written by hand can give one answer two marks, and each of those needs its field.
            same.setdefault((mark.answer, mark.change.mark), []).append((version, mark))
        found: list[Answer] = []
        for pairs in same.values():
            best, mark = pairs[0]
            versions = sorted((version for version, _ in pairs), key=lambda one: one.number)
            taken = {one.scope for one in found}
            scope = self._line_about(mark, taken) or (with_version(exercise, best.label) if best.label else exercise)
            labels = ", ".join(one.label for one in versions) if len(same) > 1 else ""
            counts = best is part
            can_win = not counts and any(own in resubmissions.contenders(part, one) for one, own in pairs)
            found.append(Answer(mark, tuple(version for version, _ in pairs), scope, labels, counts, can_win))
        return sorted(found, key=lambda answer: min(one.number for one in answer.versions))

    def _line_about(self, mark: Mark, taken: set[str]) -> str:
        """Return the scope of the learner's line about an answer, or an empty string. One with a mark is first."""
        keys = [key for key in mark.change.subject_of if key in self._keys(key[1]) and key[1] not in taken]
        keys.sort(key=lambda key: ("mark" not in self._desk.table.lines[key], not split_scope(key[1])[1]))
        return keys[0][1] if keys else ""

    def needs_mark(self, answer: Answer) -> bool:
        """Return whether the queue asks about an answer."""
        if not self.paper or not self.paper.open:
            return False
        return answer.can_win or (answer.counts and answer.mark.is_undecided) or bool(self.questions_on(answer))

    def questions_on(self, answer: Answer | None = None) -> list[Question]:
        """Return the questions about earlier decisions that concern an answer, or else the whole assignment."""
        everything = self.paper.questions if self.paper and self.paper.open else ()
        if answer is None:
            return [one for one in everything if not one.version]
        return [one for one in everything if one.scope == answer.mark.exercise.id and one.version in answer.work]

    @property
    def needs_penalty(self) -> bool:
        """Whether the queue asks about late work from which the LMS deducts nothing."""
        return any(kind_of(one) is Kind.LATE_OUTSIDE_LMS for one in (self.paper.open if self.paper else ()))

    @property
    def stands_for_group(self) -> bool:
        """Whether the work is a group's file from Canvas, and no class list names the other members."""
        is_of_group = any(file.canvas_file_id and file.lms and file.lms.is_group for file in self.files)
        return is_of_group and not self.partners

    def reasons_on(self, answer: Answer) -> list[str]:
        """Return the reasons in the queue that ask for the mark of a written answer in another version."""
        labels = {one.label for one in answer.versions}
        unread = [one for one in (self.paper.open if self.paper else ()) if kind_of(one) is Kind.UNREAD_VERSION]
        return [
            one
            for one in unread
            if isinstance(one, Reason)
            and one.values["exercise"] == answer.mark.exercise.id
            and one.values["version"] in labels
        ]

    @functools.cached_property
    def uploads(self) -> list[Upload]:
        """The learner's submissions that brought a new version. Sending the same file again adds none."""
        together: dict[object, list[tuple[str, Paper]]] = {}
        for part in (part for part in self.parts if part.files):
            [lesson] = part.lesson.parts
            subject = lesson if len(self.parts) > 1 else self.assignment.name
            for version in in_order(part):
                copies = [file for file in self.paper.submissions if file.work == version.version] if self.paper else []
                file = min(copies, key=lambda one: (one.late, one.time.timestamp() if one.time else 0))
                scope = with_version(subject, version.label) if version.label else subject
                arrival = (file.source, file.late, file.time)
                together.setdefault(arrival, []).append((scope, version))
        found = []
        for versions in together.values():
            names = [scope.replace(",", "") if len(self.parts) > 1 else version.label for scope, version in versions]
            asked = [one for _, version in versions for one in self._asking_for_time(version)]
            is_only = len(together) == 1
            suffix = "" if is_only else f"-{names[0]}"
            # The time of a file that was sent again must not be taken for the time that these fields ask for.
            is_repeated = len(self.files) > len(versions) and len({(one.late, one.time) for one in self.files}) > 1
            labels = ", ".join(names) if not is_only else "the first upload" if is_repeated else ""
            found.append(Upload(tuple(versions), suffix, labels, tuple(asked)))
        return found

    def _asking_for_time(self, version: Paper) -> list[Reason]:
        """Return the reasons in the queue that ask for a version's time. The one that counts repeats the others'."""
        queued = [one for one in version.reopened if isinstance(one, Reason) and self.paper and one in self.paper.open]
        for_times = [one for one in queued if one.kind is Kind.NEEDS_TIME]
        return [one for one in for_times if not one.values["in_line"] or one.values["version"] == version.label]

    def timing(self, upload: Upload, column: str) -> str:
        """Return the text in an upload's field for the column submitted or late."""
        return next(filter(None, (self._desk.table.lines.get(key, {}).get(column) for key in upload.lines)), "")

    def time_of(self, time: datetime.datetime | None) -> str:
        """Return a time of submission in the time zone of the deadline, or an empty string."""
        return f"{time.astimezone((self.assignment.rules.due or time).tzinfo):%Y-%m-%d %H:%M}" if time else ""

    def is_punctual(self, version: Paper) -> bool:
        """Return whether it is known that a version was on time."""
        is_flagged = any(file.work == version.version and file.canvas_file_id for file in self.files)
        return not version.late and (bool(version.submitted and version.due) or is_flagged)

    def label_of(self, file: HandIn) -> str:
        """Return the label of a file's version, or an empty string if its lesson has no other version."""
        versions = (one for part in self.parts if part.others for one in (part, *part.others))
        return next((one.label for one in versions if one.version == file.work), "")

    def labels_of(self, key: Key) -> str:
        """Return the labels of the answer that a line is about, if the learner has several versions."""
        exercise, label = split_scope(key[1])
        labels = next((one.labels for one in self.answers_to(exercise) if key in one.mark.change.subject_of), "")
        return labels or (label if any(part.others for part in self.parts) else "")

    def key(self, scope: str) -> Key:
        """Return the key of the learner's line for a scope. An existing line keeps its spelling of the name."""
        keys = self._keys(scope)
        awarding = [key for key in keys if self._desk.table.lines[key].keys() & {"mark", "points"}]
        return next(iter(awarding or keys), (self.owner.name, scope))

    def _keys(self, scope: str) -> list[Key]:
        names = self._desk.term.changes.spellings(self.owner, scope)
        return [(name, scope) for name in names if (name, scope) in self._desk.table.lines]

    def cells(self, scope: str) -> Cells:
        """Return the learner's line for a scope, which may be empty."""
        return self._desk.table.lines.get(self.key(scope), {})

    def shown(self, answer: Answer) -> Cells:
        """Return the cells of the line about an answer. A line that was written for other work has none."""
        return self.cells(answer.scope) if self.key(answer.scope) in answer.mark.change.subject_of else {}

    def questions(self, answer: Answer) -> list[str]:
        """Return the reasons in the queue that a mark for an answer would settle."""
        paper = self.paper
        if not paper or not paper.open:
            return []
        found: list[str] = [one.reason for one in self.questions_on(answer)]
        if answer.mark.open in paper.open and not answer.mark.is_by_hand:
            found.append(answer.mark.open)
        return found

    def cells_run(self, answer: Answer) -> tuple[Part, ...]:
        """Return the cells that were run for an answer."""
        assembled = (one for notebook in self._notebooks_with(answer) for one in notebook.exercises)
        return next((one.parts for one in assembled if one.exercise == answer.mark.exercise.id), ())

    def hidden_failure(self, answer: Answer) -> Verdict | None:
        """Return how an answer has failed a hidden test, if it has."""
        stored = (self._desk.verdicts.stored(one, answer.mark.exercise.id) for one in self._notebooks_with(answer))
        return next((one.hidden_failure for one in stored if one), None)

    def _notebooks_with(self, answer: Answer) -> list[Notebook]:
        return [one for one in self._notebooks if one.hand_in.work == answer.versions[0].version]

    @property
    def _notebooks(self) -> list[Notebook]:
        folder = self._desk.folders.get(self.assignment.name, {}).get(self.owner)
        return [one for one in (folder.submissions if folder else ()) if isinstance(one, Notebook)]

    def notebook_in(self, file: HandIn) -> str:
        """Return which notebook of an archive an entry of `files` stands for, or "" if it is no archive."""
        return next((one.name for one in self._notebooks if one.hand_in.id == file.id and one.name != file.name), "")

    def written_answers(self) -> list[tuple[str, list[tuple[WrittenAnswer, HandIn]]]]:
        """Return each question in prose, with the learner's different answers and the first file that has each.

        All versions are read, because only the code decides which one counts. The questions in `answers` are left out.
        """
        questions: dict[tuple[str, str], tuple[str, dict[str, tuple[WrittenAnswer, HandIn]]]] = {}
        for notebook in self._notebooks:
            for answer in notebook.written_answers:
                _, files = questions.setdefault((notebook.lesson, answer.cell), (answer.question, {}))
                if answer.text or answer.added:
                    files.setdefault(answer.digest, (answer, notebook.hand_in))
        for mark in self.paper.marks if self.paper else ():
            if mark.written:
                questions.pop((mark.exercise.id.partition(".")[0], mark.written.cell), None)
        return [(question, list(files.values())) for question, files in questions.values()]

    def typed_mark(self, answer: Answer) -> str:
        """Return the text in an answer's field for the mark."""
        return "EX" if self.excuses(answer.mark.exercise.id) else self.shown(answer).get("mark", "")

    def excuses(self, exercise: str) -> list[Key]:
        """Return the keys of the learner's lines that excuse an exercise."""
        own = (exercise, *self._desk.term.changes.versioned.get(exercise, ()))
        return [
            key
            for scope in own
            for key in self._keys(scope)
            if self._desk.term.changes.table.lines.get(key, NO_CHANGE).excused
        ]

    @property
    def is_confirmed(self) -> bool:
        """Whether the learner's own line confirms the mark for the present work."""
        has_zero = spreadsheets.number(self.cells(self.assignment.name).get("points", "")) == 0
        return has_zero and (not self.paper or self.paper.change.confirmed)

    @property
    def submitters(self) -> list[str]:
        """The names on the submitted files, as the column belongs_to refers to them."""
        return list(dict.fromkeys(_submitter(file) for file in self.files if file.submitted_as))

    @property
    def lines(self) -> dict[Key, Cells]:
        """All lines about this learner's assignment."""
        versioned = self._desk.term.changes.versioned
        own = [scope for one in sorted(scopes(self.assignment)) for scope in (one, *versioned.get(one, ()))]
        keys = [key for scope in own for key in self._keys(scope)]
        keys += [(name, scope) for name in self.submitters for scope in own]
        return {key: self._desk.table.lines[key] for key in keys if key in self._desk.table.lines}

    def stamp(self, scope: str = "") -> str:
        """Return a hash of the work and the decisions that a form shows, by which a stale form is recognized."""
        paper = self.paper
        work = [sorted(file.id for file in self.files), paper and [(one.earned, one.code) for one in paper.marks]]
        shown: object
        if scope:
            answer = self.answer(scope)
            shown = [
                scope,
                answer and answer.work,
                self.cells(scope),
                self.cells(split_scope(scope)[0]),
                answer and self.questions(answer),
            ]
        else:
            fields = [(one.scope, one.work, one.mark.earned) for one in self.answers]
            shown = [self.lines, fields, paper and (paper.points, paper.holds, paper.questions)]
        return short_hash(self.owner.name, self.assignment.name, work, shown)

    @property
    def position(self) -> tuple[bool, bool, int, int]:
        """Its place in the queue. Unidentified files come first, because they hold back other learners' zeros."""
        is_identified = not any(file.doubt for file in self.files)
        column = list(self._desk.assignments).index(self.assignment.name)
        return is_identified, not self.files, column, self._desk.ranks[self.owner.name]


def _submitter(file: HandIn) -> str:
    return f"{file.submitted_as} ({file.lms.id})" if file.lms and file.lms.id else file.submitted_as


def queue(desk: Desk) -> list[Item]:
    """Return the marks that need a decision."""
    found = [Item(desk, name, each) for each, own in desk.papers.items() for name, paper in own.items() if paper.open]
    return sorted(found, key=lambda item: item.position)
