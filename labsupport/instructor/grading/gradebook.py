"""Compute the marks from the submissions, their verdicts, the instructor's decisions and the policy.

Nothing here reads a file or knows a run's arguments. The current time matters in one way: before a learner's deadline,
missing work gets no 0, and unfinished work does not lower the term total.
"""

from __future__ import annotations

import collections
import dataclasses
import datetime
import functools
from collections.abc import Callable, Collection, Mapping, Sequence

from labsupport.checks.exercise import Exercise
from labsupport.instructor.grading import best_version, doubts, resubmissions, totals, versions
from labsupport.instructor.grading.assembly import similarity
from labsupport.instructor.grading.bases import Standing
from labsupport.instructor.grading.best_version import Candidate
from labsupport.instructor.grading.collect import Notebook, Refused
from labsupport.instructor.grading.decisions import Decisions, Version, Work
from labsupport.instructor.grading.intake.instructor import NO_CHANGE, Adjustment
from labsupport.instructor.grading.intake.lms_names import System
from labsupport.instructor.grading.intake.mark_tables import MarkTable
from labsupport.instructor.grading.intake.names import sort_key
from labsupport.instructor.grading.intake.roster import Entry, Roster
from labsupport.instructor.grading.intake.submissions import HandIn, Owner
from labsupport.instructor.grading.policy.rules import Assignment, Lateness, Policy
from labsupport.instructor.grading.reports import canvas
from labsupport.instructor.grading.reports.upload import named, some
from labsupport.instructor.grading.results import Learner, Mark, Paper, Results
from labsupport.instructor.grading.verdicts import Verdicts
from labsupport.node.verdict import Cause, Outcome
from labsupport.submissions import records
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.reasons import Kind, Reason, about

NOTHING_SUBMITTED = "nothing was submitted"
MAYBE_UNMATCHED = (
    "no submission was found for {name}, but some submissions are not matched with the class list; "
    "the 0 is exported after those are settled"
)
NO_WORK = "nothing"  # In `Folder.unasked`, it stands for the 0 of a learner without a submission.
UNKNOWN_AUTHORS = (
    "Some anonymous or group submissions for {name} do not name all their authors, so listed learners without a "
    "submission get no mark instead of 0. To name a group's members, grade the download again with a list of the "
    "groups in --class, such as Canvas's group roster."
)
LET_CANVAS_DEDUCT = "; to leave late penalties to Canvas, set lms_deducts = true in term.toml"
NOT_IN_TABLE = "{table} has no mark for this learner; enter the mark, 0 or EX there"
PASS_WORKSHEET = "; or grade the download again with its grading worksheet in --class, which has all the times"
SET_DUE = "; a time also needs the assignment's due date in term.toml"
SET_ZONE = "; a local time, also one from the LMS, needs time_zone in term.toml"


@dataclasses.dataclass(frozen=True)
class Carried(Notebook):
    """A mark from the results of an earlier release, which stands in for its submission. See `term.earlier`."""

    earned: Mapping[str, float] = dataclasses.field(default_factory=dict)
    misconceptions: Mapping[str, str] = dataclasses.field(default_factory=dict)
    undecided: tuple[str, ...] = ()
    is_final: bool = False
    is_excused: bool = False
    is_absent: bool = False

    @property
    def begun(self) -> int:
        return sum(one.outcome is not Outcome.NOT_STARTED for one in self.exercises)


@dataclasses.dataclass
class Folder:
    """Everything that counts for one learner's mark in one assignment.

    Attributes:
        in_place: The files that were submitted to this assignment in the LMS, and not to another one.
        doubts: Why a 0 for missing work would not be final.
        seen, counted: See `Work`.
        earned, standing: What each version's answers, and the whole work, earned in the previous results.
        is_kept: Whether the learner has left the class list, and keeps an earlier mark.
        was_final: Whether that earlier mark was exported or excused.
        extensions, unread_extension: The deadlines that the LMS states, and why one of them cannot be read.
        replaced: The IDs of the wrong files after which the learner has submitted readable work.
        labels: The `Work.labels` of each lesson.
        has_group: Whether term.toml or a class list states with whom the learner shares the work.
        exported: The mark in the previous results, if it has been exported.
        unasked: See `Row.final_before_doubts`.
    """

    submissions: list[Notebook | Refused] = dataclasses.field(default_factory=list)
    in_place: list[HandIn] = dataclasses.field(default_factory=list)
    doubts: list[str] = dataclasses.field(default_factory=list)
    seen: frozenset[str] | None = None
    counted: frozenset[str] = frozenset()
    is_kept: bool = False
    was_final: bool = False
    extensions: list[datetime.datetime] = dataclasses.field(default_factory=list)
    unread_extension: str = ""
    replaced: set[str] = dataclasses.field(default_factory=set)
    labels: Mapping[str, Sequence[str]] = dataclasses.field(default_factory=dict)
    earned: Mapping[str, Mapping[str, float]] = dataclasses.field(default_factory=dict)
    standing: Standing | None = None
    has_group: bool = False
    exported: float | None = None
    unasked: frozenset[str] = frozenset()


@dataclasses.dataclass(frozen=True)
class Filed:
    """The submissions of a term, by assignment and learner.

    Attributes:
        expected: The learners who get a 0 for an assignment that they did not submit.
        unfiled: The unreadable files whose assignment is not known.
        without_zeros: The assignments for which an earlier release gave the other learners no mark.
        former: The learners who are only on earlier class lists.
        ignored: The notebooks that count for nothing, because their download was passed for other lessons.
    """

    folders: Sequence[tuple[Assignment, dict[Owner, Folder]]]
    expected: Sequence[Owner] = ()
    unfiled: Sequence[Refused] = ()
    warnings: Sequence[str] = ()
    without_zeros: Collection[str] = ()
    former: Sequence[Owner] = ()
    ignored: Sequence[Notebook] = ()

    @functools.cached_property
    def submissions(self) -> list[tuple[Assignment, Notebook | Refused]]:
        """Each submission, once for each of its assignments and authors."""
        return [(each, one) for each, own in self.folders for folder in own.values() for one in folder.submissions]

    @functools.cached_property
    def owners(self) -> set[Owner]:
        """All learners of the term."""
        submitters = [one.hand_in.owner for _, one in self.submissions] + [one.hand_in.owner for one in self.unfiled]
        return {*self.expected, *self.former, *submitters}


@dataclasses.dataclass
class Gradebook:
    """Computes the marks of a class from its recorded verdicts.

    Args:
        changes: The instructor's decisions.
        rosters: The class lists, the most recently given first. Canvas's gradebook says which learners are excused.
        tables: The marks of the assignments that take them from a table, by assignment.
    """

    verdicts: Verdicts
    policy: Policy
    changes: Decisions
    now: datetime.datetime
    rosters: Sequence[Roster] = ()
    tables: Mapping[str, MarkTable] = dataclasses.field(default_factory=dict)
    _warnings: list[str] = dataclasses.field(default_factory=list)
    _counted: dict[tuple[str, str], tuple[Assignment, Notebook]] = dataclasses.field(default_factory=dict)

    def to_judge(self, filed: Filed, regardless: Collection[Owner], regraded: Collection[str] = ()) -> list[Notebook]:
        """Return the notebooks with the answers that their assignments include.

        A provisional verdict that the instructor has decided on stays as it is, except for the learners `regardless`,
        and for the exercises `regraded` if the course or its tests have changed since.
        """
        found = []
        for assignment, folders in filed.folders:
            for owner, folder in folders.items():
                for one in (one for one in folder.submissions if isinstance(one, Notebook)):
                    decided = () if owner in regardless else self._decided(assignment, one, folder, regraded)
                    wanted = assignment.ids.difference(decided)
                    answers = [each for each in one.exercises if each.exercise in wanted]
                    is_whole = len(answers) == len(one.exercises)
                    found.append(one if is_whole else dataclasses.replace(one, exercises=answers))
        return found

    def _decided(self, assignment: Assignment, one: Notebook, folder: Folder, regraded: Collection[str]) -> list[str]:
        """Return the exercises whose provisional verdicts a line of changes.csv has settled."""
        stored = {exercise: self.verdicts.stored(one, exercise) for exercise in assignment.ids}
        provisional = [
            exercise
            for exercise, judgment in stored.items()
            if judgment and judgment.is_provisional
            if exercise not in regraded or judgment.course == self.verdicts.course
        ]
        if not provisional:
            return []
        work = _of_lesson(folder, one)._replace(version=one.hand_in.work, labels=folder.labels.get(one.lesson, ()))
        judged = self._judged(assignment.parts[one.lesson], one)
        answers = versions.compared([one], [judged], None)
        scopes = (*self._own_scope(assignment, one.lesson), assignment.name, "")
        if self.changes.of(one.owner, *scopes, work=_work(folder, folder.submissions)).settles:
            return provisional
        return [
            exercise
            for exercise in provisional
            if self.changes.of_answer(one.owner, exercise, work._replace(versions=answers[exercise])).settles
        ]

    def results(self, filed: Filed) -> Results:
        """Return the marks of all learners."""
        self._warnings = [*filed.warnings, *self.changes.table.warnings, *totals.warnings(self.policy)]
        if outdated := self.verdicts.count_outdated(self.to_judge(filed, filed.owners)):
            self._warnings.append(
                f"The course or your tests have changed since the grader judged {outdated} of the answers. "
                "Those verdicts were kept. To judge them again, add --regrade."
            )
        papers: dict[Owner, list[Paper]] = collections.defaultdict(list)
        assignments = []
        for assignment, folders in filed.folders:
            expected = filed.expected if assignment.name not in filed.without_zeros else ()
            if assignment.rules.marks:
                own = self._table_papers(assignment, filed, folders)
            else:
                own = self._class_papers(assignment, folders, expected)
            if own:
                assignments.append(assignment)
            for owner, paper in own.items():
                papers[owner].append(paper)
                self._warnings += [about(owner.name, line) for line in _surprises(paper)]
        unfiled: dict[Owner, list[str]] = collections.defaultdict(list)
        for file in filed.unfiled:
            unfiled[file.hand_in.owner].append(Reason(Kind.UNFILED, file=file.name, why=file.why, id=file.hand_in.id))
        learners = []
        for owner in sorted({*papers, *unfiled}, key=lambda owner: (sort_key(owner.name), owner)):
            total = totals.total(papers[owner], self.policy, self.now)
            lines = tuple(unfiled[owner])
            learners.append(
                Learner(owner.name, owner.id, tuple(papers[owner]), owner.listed, owner.is_group, lines, total)
            )
        unused = self.changes.unused
        mistyped = [line for line, scope in unused.items() if self._should_apply(scope, assignments)]
        mistyped += [line for table in self.tables.values() for line in table.problems]
        return Results(
            tuple(learners),
            tuple(assignments),
            tuple(dict.fromkeys([*self._warnings, *unused])),
            self.verdicts.seed,
            unresolved=(*self.changes.unresolved, *mistyped),
        )

    def with_similar(self, found: Results) -> Results:
        """Add the groups of similar answers to what `results` has returned. The search is slow, and affects no mark."""
        answers = (
            (
                one.owner.name,
                self.verdicts.lessons[one.lesson],
                {each.id: own.checksums for each, own in _answers(part, one)},
            )
            for part, one in self._counted.values()
        )
        return dataclasses.replace(found, similar=similarity.groups(answers, self.verdicts.journal))

    def _should_apply(self, scope: str, assignments: Sequence[Assignment]) -> bool:
        """Return whether a line of changes.csv is meant for one of these assignments, and not for a later one."""
        if any(scope == exercise.id for one in self.verdicts.lessons.values() for exercise in one.lesson.exercises):
            return any(scope in one.ids for one in assignments)
        return any(scope.partition(".")[0] in ("", one.name, *one.parts) for one in assignments)

    def _table_papers(
        self, assignment: Assignment, filed: Filed, folders: Mapping[Owner, Folder]
    ) -> dict[Owner, Paper]:
        """Return the marks from an assignment's table. A line in changes.csv takes precedence."""
        table = self.tables[assignment.name]
        expected = set(filed.expected)
        is_excused_in_lms = self._excuses(assignment)
        papers = {}
        for owner in sorted(filed.owners):
            row = table.of(owner)
            own = self.changes.of(owner, assignment.name)
            if not (row or own or owner in expected):
                continue
            change = self.changes.of(owner, assignment.name, "")
            change = dataclasses.replace(
                change,
                mark=row.mark,
                excused=change.excused or (row.excused and change.final is None),
                comment="; ".join(filter(None, [row.comment, change.comment])),
                comments=tuple(filter(None, [row.comment, *change.comments])),
                lines=(*change.lines, *row.lines),
            )
            is_excused = change.excused or any(map(is_excused_in_lms, owner.listed))
            missing = () if row or own.award or own.confirmed else (NOT_IN_TABLE.format(table=assignment.rules.marks),)
            paper = Paper(assignment, (), change=change, excused=is_excused, reopened=missing)
            papers[owner] = (
                self._with_questions(paper, owner, folders.get(owner, Folder())) if paper.has_work else paper
            )
        return papers if any(paper.has_work for paper in papers.values()) else {}

    def _excuses(self, assignment: Assignment) -> Callable[[Entry], bool]:
        """Return whether a learner has EX in the latest gradebook that has a cell for their mark."""
        columns = [(roster, canvas.column_of(assignment, roster)) for roster in self.rosters if roster.is_canvas]

        def is_excused(entry: Entry) -> bool:
            for roster, column in columns:
                if column.position is not None and (own := roster.counterpart(entry)):
                    return column.is_excused(own)
            return False

        return is_excused

    def _class_papers(
        self, assignment: Assignment, folders: Mapping[Owner, Folder], expected: Collection[Owner]
    ) -> dict[Owner, Paper]:
        """Return the whole class's marks for one assignment."""
        papers = {owner: self._whole(assignment, owner, own) for owner, own in folders.items() if own.submissions}
        _report_waivers(assignment.name, papers, self._warnings)
        self._warnings += _other_tests(papers)
        kept = [owner for owner, own in folders.items() if own.is_kept]
        absent = [owner for owner in (*expected, *kept) if owner not in papers]
        if self._gives_zeros(assignment, papers, absent):
            may_be_authors = bool(absent) and _has_unknown_authors(assignment, papers, folders)
            if may_be_authors:
                self._warnings.append(UNKNOWN_AUTHORS.format(name=named(assignment.name)))
            is_unsettled = any(
                file.is_unmatched for one in papers.values() if not one.change.settles for file in one.files
            )
            unsettled = [MAYBE_UNMATCHED.format(name=named(assignment.name))] if is_unsettled else []
            for owner in absent:
                folder = folders.get(owner, Folder())
                reasons = folder.doubts or ([] if folder.was_final else unsettled)
                paper = self._whole(assignment, owner, dataclasses.replace(folder, doubts=reasons))
                stands = folder.exported is not None or NO_WORK in folder.unasked
                if not may_be_authors or stands or _has_own_decision(paper):
                    papers[owner] = paper
        if undated := [owner.name for owner, paper in papers.items() if _is_undated(paper)]:
            self._warnings.append(Reason(Kind.UNDATED, name=assignment.name, learners=some(undated)))
        systems = {file.system for paper in papers.values() for file in paper.files}
        if assignment.rules.has_penalty and not assignment.rules.due and systems - {None, System.CANVAS}:
            self._warnings.append(Reason(Kind.NO_DUE_DATE, name=assignment.name))
        is_excused_in_lms = self._excuses(assignment)
        for owner, paper in papers.items():
            if owner.listed and all(map(is_excused_in_lms, owner.listed)):
                papers[owner] = dataclasses.replace(paper, excused=True)
        return {owner: paper for owner, paper in papers.items() if not self._is_premature(paper)}

    def _gives_zeros(self, assignment: Assignment, papers: Mapping[Owner, Paper], absent: Sequence[Owner]) -> bool:
        """Return whether the learners without a submission get a 0. If they do not, add a warning."""
        lesson = assignment.name
        files = [file for paper in papers.values() for file in paper.files]
        if not assignment.is_assigned:
            if absent or any(file.lms for file in files):
                self._warnings.append(
                    f"Lesson {lesson} does not seem to be assigned: {len(papers)} of the learners submitted it, and "
                    f"term.toml does not list it. The others get no mark for it. To give them 0, add --lesson {lesson}."
                )
            return False
        return True

    def _is_premature(self, paper: Paper) -> bool:
        """Return whether a mark is a 0 for work that is not due yet, such as a project's later milestone."""
        if not paper.due or paper.due + paper.lesson.rules.grace < self.now or paper.points or any(paper.changes):
            return False
        is_milestone = not self._split_lessons.isdisjoint(paper.lesson.parts)
        return not paper.files or (is_milestone and not paper.late and not paper.open)

    @functools.cached_property
    def _split_lessons(self) -> set[str]:
        """The lessons whose exercises belong to several assignments."""
        counts = collections.Counter(number for one in self.policy.assignments for number in one.parts)
        return {number for number, count in counts.items() if count > 1}

    def _own_scope(self, assignment: Assignment, lesson: str) -> list[str]:
        """Return a lesson's number if that names a mark, which it does only if the lesson has a single assignment."""
        return [] if lesson in (assignment.name, *self._split_lessons) else [lesson]

    def _whole(self, assignment: Assignment, owner: Owner, folder: Folder) -> Paper:
        """Return one learner's mark for an assignment."""
        submissions = [one for one in folder.submissions if not (isinstance(one, Carried) and one.is_absent)]
        work = _work(folder, submissions)
        parts = [
            self._part(assignment, lesson, owner, folder, [one for one in submissions if one.lesson == lesson])
            for lesson in assignment.parts
        ]
        paper = parts[0]
        change = self.changes.of(owner, assignment.name, "", work=work)
        if len(parts) > 1:
            latest = max(parts, key=lambda part: (part.late_percent, part.late))
            marks = tuple(mark for part in parts for mark in part.marks)
            paper = Paper(assignment, marks, latest.late, latest.late_percent, change, parts=tuple(parts))
            paper = dataclasses.replace(paper, submitted=latest.submitted, due=latest.due)
        elif change.final is not None:
            paper = dataclasses.replace(paper, change=dataclasses.replace(paper.change, final=change.final))
        files = [file for part in parts for file in part.files]
        # The exports need the IDs of the learner's own file in this assignment of the LMS, so that one comes first.
        # Canvas accepts feedback only for a file of the latest attempt.
        files.sort(key=lambda file: (file.is_shared, file not in folder.in_place, -file.canvas_file_id))
        is_replaced = change.final is not None and change.settles
        questions = (
            [] if is_replaced else [one for part in parts for one in resubmissions.about_answers(part, owner.name)]
        )
        was_excused = any(isinstance(one, Carried) and one.is_excused for one in folder.submissions)
        paper = records.replace(
            paper,
            lesson=assignment,
            files=tuple(dict.fromkeys(files)),
            submissions=tuple(one.hand_in for one in submissions),
            reopened=tuple(reason for part in parts for reason in part.reopened),
            questions=tuple(questions),
            excused=paper.change.excused or not paper.of or (was_excused and not paper.change),
            is_stray=not assignment.is_assigned or bool(files and not folder.in_place),
        )
        is_exported = folder.exported == paper.exported_points and folder.counted == set(paper.counted)
        if not is_exported:
            notebooks = [one for one in submissions if isinstance(one, Notebook) and not isinstance(one, Carried)]
            paper = doubts.added(paper, [one for one in notebooks if one.hand_in.work not in folder.unasked])
        return self._with_questions(paper, owner, folder)

    def _with_questions(self, paper: Paper, owner: Owner, folder: Folder) -> Paper:
        """Add the questions about added points and a final mark, which wait until the work's own points are known."""
        if not any(change.awards for change in paper.changes):
            return paper
        questions = tuple(resubmissions.about_total(paper, owner.name, self.changes, folder.standing))
        return records.replace(paper, questions=questions) if questions and paper.is_final else paper

    def _part(
        self, assignment: Assignment, lesson: str, owner: Owner, folder: Folder, own: Sequence[Notebook | Refused]
    ) -> Paper:
        """Return a learner's result for one lesson of an assignment, from their submissions for that lesson."""
        work = _work(folder, own)
        notebooks = [one for one in own if isinstance(one, Notebook)]
        unreadable = [one for one in own if isinstance(one, Refused)]
        if notebooks:
            papers = self._papers(assignment, notebooks, folder, work)
            candidates = [Candidate(*pair) for pair in zip(notebooks, papers, strict=True)]
            paper = self._best(candidates, unreadable, folder)
        else:
            # The instructor can still give points, so every exercise gets a mark.
            files = tuple(one.hand_in for one in unreadable)
            unsettled = [one for one in unreadable if one.hand_in.id not in folder.replaced or not one.has_no_answer]
            why = about(unsettled[0].name, unsettled[0].why) if unsettled else NOTHING_SUBMITTED
            outcome = Outcome.UNKNOWN if unsettled else Outcome.NOT_STARTED
            answers = [Assembled(exercise, missing=why, outcome=outcome) for exercise in assignment.ids]
            # A mark is for the latest of these files, so that it does not settle one which arrives after it.
            hand_in = records.replace(files[0], work=files[-1].work) if files else HandIn(owner)
            empty = Notebook(hand_in, "", "", lesson, [], answers)
            review = tuple(file.doubt for file in files if file.doubt)
            [paper] = self._papers(assignment, [empty], folder, work)
            paper = dataclasses.replace(paper, files=files, review=review)
        if folder.doubts and not any(one.begun for one in notebooks):
            return dataclasses.replace(paper, review=(*paper.review, *dict.fromkeys(folder.doubts)))
        return paper

    def _best(self, candidates: Sequence[Candidate], unreadable: Sequence[Refused], folder: Folder) -> Paper:
        """Return the result of the version that counts. Note its warnings, and note it for the similarity search."""
        best = best_version.choose(candidates, unreadable, folder.replaced, folder.unasked)
        notebook, paper = best
        self._counted.setdefault((paper.lesson.name, notebook.hand_in.id), (paper.lesson, notebook))
        self._warnings += best_version.warnings(best)
        return paper

    def _papers(self, assignment: Assignment, notebooks: Sequence[Notebook], folder: Folder, work: Work) -> list[Paper]:
        """Return the result that each version of one lesson earns."""
        lesson = notebooks[0].lesson
        judged = [self._judged(assignment.parts[lesson], one) for one in notebooks]
        answers = versions.compared(notebooks, judged, self.policy.zone_of_lms(assignment))
        work = work._replace(labels=folder.labels.get(lesson, ()))
        pairs = zip(notebooks, judged, strict=True)
        return [self._paper(assignment, one, marks, answers, folder, work) for one, marks in pairs]

    def _judged(self, part: Assignment, one: Notebook) -> list[tuple[Assembled, Mark]]:
        """Return a version's answers with their marks, before any decision of the instructor."""
        found = []
        for exercise, answer in _answers(part, one):
            verdict, review = self.verdicts.judged(one, answer, part.rules.seed_failures, part.rules.partial)
            mark = Mark(exercise, verdict, answer.problems, answer.code, part.rules.partial, NO_CHANGE, review)
            if answer.has_other_tests:
                mark = dataclasses.replace(mark, has_other_tests=True)
            if answer.in_test_cell:
                mark = dataclasses.replace(mark, code=answer.in_test_cell)
            if part.rules.show_hidden_tests and verdict.cause is Cause.HIDDEN_TEST:
                judgment = self.verdicts.stored(one, exercise.id)
                mark = dataclasses.replace(mark, hidden_failure=judgment.hidden_failure if judgment else None)
            if written := one.written_answer(exercise):
                mark = dataclasses.replace(mark, written=written)
            if isinstance(one, Carried):
                verdict = dataclasses.replace(verdict, misconception=one.misconceptions.get(exercise.id, ""))
                mark = dataclasses.replace(mark, verdict=verdict, carried=one.earned[exercise.id])
            found.append((answer, mark))
        return found

    def _paper(
        self,
        assignment: Assignment,
        one: Notebook,
        judged: Sequence[tuple[Assembled, Mark]],
        answers: Mapping[str, Mapping[str, Version]],
        folder: Folder,
        work: Work,
    ) -> Paper:
        """Return the result that one version earns. `answers` has the `Work.versions` of each exercise."""
        part = assignment.parts[one.lesson]
        work = work._replace(version=one.hand_in.work)
        own_scope = self._own_scope(assignment, one.lesson)
        overall = self.changes.of(one.owner, *own_scope, assignment.name, "", work=work._replace(lesson=one.lesson))
        # The versions are compared by the points that they earn. `_whole` puts a final mark in place of the result.
        overall = overall if overall.final is None else dataclasses.replace(overall, final=None)
        is_one_of_several = len(assignment.parts) > 1
        change = (
            self.changes.of(one.owner, *own_scope, work=work._replace(lesson=one.lesson))
            if is_one_of_several
            else overall
        )
        marks = []
        for answer, mark in judged:
            exercise = mark.exercise
            given = answers[exercise.id]
            own_work = work._replace(versions=given)
            own = self.changes.of_answer(one.owner, exercise.id, own_work)
            if answer.in_test_cell and not mark.review and work.version not in folder.unasked:
                mark = dataclasses.replace(mark, review=Reason(Kind.IN_TEST_CELL, exercise=exercise.id))
            if len(given) > 1:
                mark = dataclasses.replace(mark, answer=given[work.version].answer)
            if is_one_of_several and change.excused:
                own = dataclasses.replace(own, excused=True, settles=True)
            if own is not NO_CHANGE or answer.is_waived:
                mark = dataclasses.replace(mark, change=own, is_waived=answer.is_waived and not own)
            if own.lines:
                proposal = resubmissions.proposal(
                    mark, one.owner, own_work, self.changes, folder.earned.get(exercise.id, {})
                )
                mark = dataclasses.replace(mark, proposal=proposal)
            marks.append(mark)
        is_unread = bool(folder.unread_extension) and overall.due is None and overall.late is None
        if deadlines := list(filter(None, map(part.rules.deadline, [*overall.extensions, *folder.extensions]))):
            overall = dataclasses.replace(overall, due=max(deadlines))
        lateness = _lateness(part, one.hand_in, overall)
        label = versions.label(work.labels, one.hand_in.work)
        reopened = []
        if not overall.confirmed and any(mark.awarded for mark in marks):
            if lateness.needs_time:
                shown = label if len(work.present) > 1 else ""
                reopened.append(self._why_time_is_needed(assignment, one.hand_in, lateness, shown))
            elif is_unread and lateness.percent:
                reopened.append(Reason(Kind.UNREAD_EXTENSION, why=folder.unread_extension, name=assignment.name))
        return Paper(
            part,
            tuple(marks),
            lateness.is_late,
            lateness.percent,
            change,
            review=one.undecided if isinstance(one, Carried) else (),
            reopened=tuple(reopened),
            is_settled=isinstance(one, Carried) and one.is_final,
            submitted=overall.submitted or one.hand_in.time,
            due=part.rules.deadline(overall.due),
            version=one.hand_in.work,
            label=label,
            timing=overall.subject_of,
        )

    def _why_time_is_needed(self, assignment: Assignment, file: HandIn, lateness: Lateness, label: str) -> str:
        """Return the question for a file's time. It has a `label` only if the lesson has several versions."""
        advice = SET_DUE if not assignment.rules.due else "" if self.policy.time_zone else SET_ZONE
        why = file.unread_time or "the download does not show it"
        source = f"Enter the time that your LMS shows, because {why}{advice}"
        if file.system is System.CANVAS and file.late:
            source = f"Canvas says only that it was late. Enter the time that SpeedGrader shows{advice}"
            advice += LET_CANVAS_DEDUCT
        if file.system is System.MOODLE and not file.unread_time:
            advice += PASS_WORKSHEET
        return Reason(
            Kind.NEEDS_TIME,
            name=assignment.name,
            version=label or "this work",
            in_line=label and f" in a line with {label} in the column version",
            why=why,
            source=source,
            percent=lateness.percent,
            advice=advice,
        )


def _surprises(paper: Paper) -> list[Reason]:
    """Return a warning wherever added points may have been meant as the mark itself."""
    effects = []
    if paper.points > paper.of and not paper.excused:
        cause = "added points make" if paper.change.final is None else "the final mark is"
        effects.append(f"{cause} {paper.points:g} of {paper.of} for {paper.lesson.name}")
    for part in paper.parts or (paper,):
        for mark in (mark for mark in part.marks if mark.change.points > 0):
            if part.late_percent:
                effects.append(f"the points added to {mark.exercise.id} are exempt from the late penalty")
            elif mark.points > mark.exercise.points and paper.points <= paper.of:
                effects.append(f"added points make {mark.points:g} of {mark.exercise.points} for {mark.exercise.id}")
    warnings = [Reason(Kind.ADDED_POINTS, effect=effect) for effect in effects]
    if paper.factor != 1 and (added := sum(one.change.points for one in (paper, *paper.parts))):
        stated = f"{added:+g} of {paper.unscaled_of} for {paper.lesson.name}"
        scaled = f"{round(added * paper.factor, 2):+g} of {paper.of}"
        warnings.append(Reason(Kind.SCALED_POINTS, stated=stated, scaled=scaled))
    return warnings


def _of_lesson(folder: Folder, one: Notebook) -> Work:
    """Return the work for the same lesson as a notebook."""
    return _work(folder, [each for each in folder.submissions if each.lesson == one.lesson])


def _work(folder: Folder, submissions: Sequence[Notebook | Refused]) -> Work:
    files = [one.hand_in for one in submissions if not (isinstance(one, Carried) and one.is_absent)]
    groups = tuple(sorted({file.submitted_as for file in files if file.is_shared or file.is_assigned}))
    readable = [one.hand_in for one in folder.submissions if isinstance(one, Notebook) and one.begun]
    dated = [file for file in readable if file.is_dated and not file.is_repeat]
    timed = {file.work for file in dated if file.time or not file.late}
    untimed = frozenset(file.work for file in readable) - timed
    present = frozenset(file.work for file in files)
    return Work(present, folder.seen, folder.counted, untimed, groups)


def _answers(part: Assignment, one: Notebook) -> list[tuple[Exercise, Assembled]]:
    """Return the exercises that are graded, each with the notebook's answer."""
    answers = {answer.exercise: answer for answer in one.exercises}
    return [(exercise, answers[exercise.id]) for exercise in part.exercises]


def _lateness(assignment: Assignment, file: HandIn, change: Adjustment) -> Lateness:
    rules = assignment.rules
    if change.late is False:
        return Lateness()
    time = change.submitted or file.time
    found = rules.lateness(time, file.late, change.due)
    if change.late and not (found.is_late and time):
        return dataclasses.replace(rules, grace=datetime.timedelta()).lateness(None, is_flagged=True)
    has_deadline = rules.deadline(change.due) or file.system is System.CANVAS
    # Moodle knows the time, so its absence does not mean that the work was punctual, as it does for a plain folder.
    needs_worksheet = file.system is System.MOODLE and bool(file.source)
    if (file.needs_time or needs_worksheet) and not time and rules.has_penalty and has_deadline:
        return Lateness(needs_time=True)
    return found


def _is_undated(paper: Paper) -> bool:
    if paper.lesson.rules.lms_deducts or not paper.due or paper.change.late is not None or paper.open:
        return False
    parts = [part for part in paper.parts or [paper] if not part.submitted]
    if paper.submitted:  # That is the time of the latest lesson, and the others matter only if they have points.
        parts = [part for part in parts if part.points and part.change.late is None]
    return not all(file.is_dated for part in parts for file in part.files)


def _report_waivers(lesson: str, papers: dict[Owner, Paper], warnings: list[str]) -> None:
    """Warn about notebooks that are older than one of the lesson's exercises.

    If such notebooks are a minority in the class, also flag their marks for review.
    """
    waived = {key: paper for key, paper in papers.items() if paper.waived}
    if not waived:
        return
    exercises = ", ".join(sorted({exercise for paper in waived.values() for exercise in paper.waived}))
    warnings.append(
        f"The notebooks of these learners come from a release that lacked {exercises}, so it does not count for them, "
        f"and their exported marks are scaled to the lesson's points: {some([owner.name for owner in waived])}."
    )
    if 2 * len(waived) < len(papers):
        reason = Reason(Kind.OLD_NOTEBOOK, exercises=exercises, name=named(lesson))
        papers |= {key: dataclasses.replace(paper, review=(*paper.review, reason)) for key, paper in waived.items()}


def _other_tests(papers: Mapping[Owner, Paper]) -> list[str]:
    """Return a warning for each question that failed in notebooks whose tests differ from the instructor's."""
    names = collections.defaultdict(list)
    for owner, paper in papers.items():
        for mark in paper.marks:
            if mark.has_other_tests and mark.verdict.outcome is Outcome.FAIL and not (mark.is_decided or paper.excused):
                names[mark.exercise.id].append(owner.name)
    return [
        f"Question {question} failed for these learners, whose notebooks have other tests than yours. They have an "
        f"earlier edition or edited the cell, and may have seen a pass: {'; '.join(sorted(own, key=sort_key))}."
        for question, own in names.items()
    ]


def _has_own_decision(paper: Paper) -> bool:
    """Return whether the instructor has excused a mark or decided on its points, and not just for all assignments."""
    keys = [key for change in paper.changes for key in (*change.awards, *change.subject_of)]
    return paper.change.excused or any(scope for _, scope in keys)


def _has_unknown_authors(
    assignment: Assignment, papers: Mapping[Owner, Paper], folders: Mapping[Owner, Folder]
) -> bool:
    """Return whether a learner without a submission may be one of the authors of another learner's file."""
    files = [file for owner, paper in papers.items() if not folders[owner].has_group for file in paper.files]
    lacks_list = assignment.rules.groups is True and not any(folder.has_group for folder in folders.values())
    # Only Moodle gives each member a copy of the group's work.
    has_sole_author = any(not (file.is_shared or file.is_assigned or file.system is System.MOODLE) for file in files)
    return (lacks_list and has_sole_author) or any(map(_hides_learners, files))


def _hides_learners(file: HandIn) -> bool:
    """Return whether a file is an anonymous or group submission whose authors cannot all be found on the class list."""
    if file.lms is None or file.is_assigned or file.is_shared:
        return False
    if file.lms.is_anonymous:
        return not file.owner.listed
    is_one_member = file.lms.system is System.MOODLE and bool(file.owner.listed)
    return file.lms.is_group and not file.owner.is_group and not is_one_member
