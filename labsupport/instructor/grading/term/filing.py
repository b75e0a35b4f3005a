"""File each submission under its assignments and authors, so that every file on record is accounted for."""

from __future__ import annotations

import collections
import functools
from collections.abc import Iterable, Iterator, Mapping, Sequence

from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.instructor.grading import collect
from labsupport.instructor.grading.collect import Notebook, Refused
from labsupport.instructor.grading.decisions import Decisions
from labsupport.instructor.grading.gradebook import Carried, Filed, Folder
from labsupport.instructor.grading.intake.instructor import CHANGES
from labsupport.instructor.grading.intake.lms_names import System
from labsupport.instructor.grading.intake.names import Match, NameIndex
from labsupport.instructor.grading.intake.roster import Entry
from labsupport.instructor.grading.intake.submissions import HandIn, Owner, by_key, index_of
from labsupport.instructor.grading.policy.rules import Assignment, Policy
from labsupport.instructor.grading.reports.upload import some
from labsupport.instructor.grading.term.class_lists import ClassLists
from labsupport.instructor.grading.term.downloads import Download
from labsupport.instructor.grading.term.submitted import Submission, Submitted, changed
from labsupport.lessons import catalogue
from labsupport.lessons.catalogue import lesson_of
from labsupport.submissions.reasons import Kind, Reason

# A new lesson becomes an assignment if it has at least this share of the submitters of the term's most common lesson.
# One learner who works ahead therefore causes no 0 for the others.
ASSIGNED_SHARE = 0.25
PARTNER_SUBMITTED = (
    "has no answers for {name}, but another member of the group has submitted; in term.toml, set groups = true if "
    "groups share their work, or groups = false if each learner submits alone"
)
IGNORED = (
    "{name}: {file} answers lesson {lesson}, but its download was passed for another assignment, so it does not count; "
    "to count it, grade that file alone with --submitted"
)
UNGROUPED = (
    "These learners are in no group, so Moodle gives them one submission for {name}, and each gets its mark: "
    "{learners}. If only some of them wrote it, name its authors in the review."
)

Folders = Sequence[tuple[Assignment, dict[Owner, Folder]]]  # This has each assignment with its learners' folders.


class Filing:
    """Sorts the submissions of a term.

    Args:
        pinned: The lesson of each unreadable file that the instructor has decided on, by submission ID.

    Attributes:
        certain: After `filed`, the lesson of each unreadable file that fits only one, by submission ID.
    """

    def __init__(
        self,
        submitted: Submitted,
        downloads: Iterable[Download],
        lists: ClassLists,
        lessons: Mapping[str, Lesson],
        changes: Decisions,
        pinned: Mapping[str, str],
    ) -> None:
        self._submitted = submitted
        self._downloads = {"": Download("", "", "", {}, is_limited=False)} | {one.id: one for one in downloads}
        self._lists = lists
        self._lessons = lessons
        self._changes = changes
        self._pinned = pinned
        self._listed = by_key(submitted.expected)
        self._refused = [one for one in submitted.submissions if isinstance(one, Refused)]
        self.certain: dict[str, str] = {}
        by_source = collections.defaultdict(list)
        for one in submitted.submissions:
            if isinstance(one, Notebook):
                by_source[one.hand_in.source].append(one)
        self.notebooks = by_source.pop("", [])
        self._parsed = [one for notebooks in by_source.values() for one in notebooks]
        self._usual: dict[str, set[str]] = collections.defaultdict(set)
        for source, notebooks in by_source.items():
            asked = self._asked(source) if self._downloads[source].is_limited else ()
            graded = [one for own in collect.candidates(notebooks, asked, self._refused).values() for one in own]
            self.notebooks += graded
            for export, lesson in collect.assigned_lessons(graded):
                self._usual[export].add(lesson)
        self._begun = {(one.owner, one.lesson) for one in self.notebooks if one.begun}
        self._wrong_files = {one.hand_in.id for one in self._refused if one.is_wrong_file}

    def lessons_of(self, downloads: Iterable[Download]) -> set[str]:
        """Return the lessons that most learners in these downloads have submitted."""
        sources = {one.id for one in downloads}
        exports = {one.hand_in.export for one in self.notebooks if one.hand_in.source in sources}
        return {lesson for export in exports for lesson in self._usual[export]}

    def common_lessons(self) -> set[str]:
        """Return the lessons that enough of the class has submitted for them to become assignments."""
        counts: collections.Counter[str] = collections.Counter()
        for owner, lesson in {(one.owner, one.lesson) for one in self.notebooks}:
            counts[lesson] += len(owner.listed) or 1
        return {lesson for lesson, count in counts.items() if count >= ASSIGNED_SHARE * max(counts.values())}

    def filed(self, policy: Policy, others: Sequence[Assignment]) -> Filed:
        """Return each learner's folder for each assignment. `others` stand for the lessons that are not assigned."""
        by_lesson, unfiled = self._by_lesson(policy)
        folders = []
        placed: list[Submission] = []
        for assignment in sorted([*policy.assignments, *others], key=_course_order):
            submissions = []
            for lesson in assignment.parts:
                submissions += [work for work in by_lesson[lesson] if self._counts(work, assignment)]
            if not submissions:
                continue
            by_owner = self._folders(assignment, submissions)
            folders.append((assignment, by_owner))
            for folder in by_owner.values():
                placed += folder.submissions
        # The authors are known only now, and with them the learners whom a line of changes.csv can name.
        self._changes.bind(_names([*placed, *unfiled], self._submitted.expected))
        ignored = self._ignored(accounted_for=[*placed, *unfiled])
        return Filed(
            folders=folders,
            expected=self._expected(placed),
            unfiled=unfiled,
            warnings=[*self._about_files(folders, ignored), *_about_default_groups(folders)],
            former=[owner for owner in self._submitted.expected if owner.has_left],
            ignored=ignored,
        )

    def _by_lesson(self, policy: Policy) -> tuple[dict[str, list[Submission]], list[Refused]]:
        """Return the submissions by lesson, and the unreadable files that fit no lesson. Also fill in `certain`.

        An unreadable file is listed under every lesson that it may answer, because each of those marks is in doubt.
        """
        by_lesson: dict[str, list[Submission]] = collections.defaultdict(list)
        for notebook in self.notebooks:
            by_lesson[notebook.lesson].append(notebook)
        under_way = policy.lessons & by_lesson.keys()
        if not under_way:  # `_possible_lessons` then goes by the lessons on which the instructor has made decisions.
            self._changes.bind(_names(self._refused, ()))
        unfiled = []
        for file in self._refused:
            lessons = self._possible_lessons(file, under_way)
            for lesson in lessons:
                by_lesson[lesson].append(file._replace(lesson=lesson))
            if len(lessons) == 1:
                self.certain[file.hand_in.id] = min(lessons)
            if not lessons:
                unfiled.append(file)
        return by_lesson, unfiled

    def _expected(self, placed: Sequence[Submission]) -> list[Owner]:
        """Return the learners who get a 0 for missing work.

        They are those on the present class list. Without a list, the class is known only from its submissions, so they
        are the authors who are certain to be one learner each.
        """
        if self._lists.current:
            return [owner for owner in self._submitted.expected if not owner.has_left]
        authors = [work.hand_in.owner for work in placed if _is_one_learner(work.hand_in)]
        return list(dict.fromkeys(authors))

    def _ignored(self, accounted_for: Sequence[Submission]) -> list[Notebook]:
        """Return the notebooks whose answers count for nothing, because their download was passed for other lessons.

        Nothing is lost if the same learner's same work is `accounted_for` through another download.
        """
        known_work = {(work.hand_in.submitted_as, work.hand_in.work) for work in accounted_for}
        ignored = []
        for notebook in self._parsed:
            file = notebook.hand_in
            if notebook.begun and self._is_excluded(notebook) and (file.submitted_as, file.work) not in known_work:
                ignored.append(notebook)
        return ignored

    def _about_files(self, folders: Folders, ignored: Sequence[Notebook]) -> list[str]:
        """Return the warnings about the submitted files. A wrong file that its learner has replaced needs none."""
        replaced: set[str] = set()
        for _, by_owner in folders:
            for folder in by_owner.values():
                replaced |= folder.replaced
        warnings = list(self._submitted.warnings)
        warnings += [str(file) for file in self._refused if file.hand_in.id not in replaced]
        for notebook in ignored:
            warnings.append(IGNORED.format(name=notebook.owner.name, file=notebook.name, lesson=notebook.lesson))
        return warnings

    def _is_excluded(self, one: Notebook) -> bool:
        return self._downloads[one.hand_in.source].is_limited and one.lesson not in self._asked(one.hand_in.source)

    def _asked(self, source: str) -> set[str]:
        return set(map(lesson_of, self._downloads[source].exercises))

    def _counts(self, one: Submission, assignment: Assignment) -> bool:
        if not one.hand_in.source and isinstance(one, Notebook):
            return any(answer.exercise in assignment.ids and not answer.is_waived for answer in one.exercises) or all(
                answer.is_waived for answer in one.exercises
            )
        download = self._downloads[one.hand_in.source]
        if assignment.parts[one.lesson].ids.issubset(download.not_for):
            return False
        return not download.is_limited or not assignment.ids.isdisjoint(download.exercises)

    def _possible_lessons(self, file: Refused, under_way: set[str]) -> set[str]:
        """Return the lessons that an unreadable file may answer. The set is empty if nothing suggests any."""
        hand_in = file.hand_in
        asked = self._asked(hand_in.source)
        allowed = asked if self._downloads[hand_in.source].is_limited else set(self._lessons)
        for lesson in (file.lesson, *self._lessons_in_name(file), self._pinned.get(hand_in.id, "")):
            if lesson in allowed:
                return {lesson}
        nearby = allowed if len(allowed) == 1 else asked or self._usual[hand_in.export]
        if not nearby and not under_way:
            return self._changes.lessons(hand_in.owner) & allowed
        lacking = {lesson for lesson in nearby or under_way if (hand_in.owner, lesson) not in self._begun}
        if lacking or nearby or len(under_way) == 1:
            return lacking or nearby or under_way
        return {one.lesson for one in self.notebooks if one.owner == hand_in.owner and self._replaces(one, file)}

    def _lessons_in_name(self, file: Refused) -> list[str]:
        names = f"{file.hand_in.name} {file.name}"
        return [number for number, one in self._lessons.items() if one.notebook.rpartition("/")[2] in names]

    def _replaces(self, one: Submission, file: Refused) -> bool:
        """Return whether a submission is the work that its author has sent after a wrong file."""
        if file.hand_in.id not in self._wrong_files or not isinstance(one, Notebook) or not one.begun:
            return False
        if one.lesson != file.lesson and file.lesson in self._lessons_in_name(file):
            return False
        if one.hand_in.time and file.hand_in.time:
            return one.hand_in.time > file.hand_in.time
        return self._arrival[one.hand_in.id] > self._arrival[file.hand_in.id]

    @functools.cached_property
    def _arrival(self) -> dict[str, int]:
        """The position of the first download that has each submission, by submission ID."""
        positions = {source: position for position, source in enumerate(self._downloads)}
        return {one.hand_in.id: positions[one.hand_in.source] for one in reversed(self._submitted.submissions)}

    def _folders(self, assignment: Assignment, submissions: Sequence[Submission]) -> dict[Owner, Folder]:
        folders: dict[Owner, Folder] = collections.defaultdict(Folder)
        partners = self._partners(assignment, self._list_with_groups(submissions))
        for submission in map(self._without_foreign_deadline, submissions):
            authored = list(self._by_author(submission, assignment))
            first = authored[0]
            if len(authored) == 1 and not (isinstance(first, Carried) and first.is_absent):
                for partner in partners.get(first.hand_in.owner, ()):
                    if assignment.rules.groups:
                        authored.append(changed(first, owner=partner, reply="", is_shared=True))
                    elif first.hand_in.source:
                        folders[partner].doubts.append(PARTNER_SUBMITTED.format(name=assignment.name))
            for one in authored:
                folders[one.hand_in.owner].submissions.append(one)
                if self._is_in_place(one):
                    folders[one.hand_in.owner].in_place.append(one.hand_in)
        for owner, folder in folders.items():
            folder.has_group = bool(assignment.rules.groups) and owner in partners
            for file in folder.submissions:
                if isinstance(file, Refused) and any(self._replaces(one, file) for one in folder.submissions):
                    folder.replaced.add(file.hand_in.id)
        for stray in self._strays:
            for lesson in self._usual[stray.hand_in.export] & assignment.parts.keys():
                if not folders[stray.owner].submissions:
                    folders[stray.owner].doubts.append(
                        Reason(Kind.ONLY_STRAY, other=catalogue.name_of(stray.lesson), lesson=catalogue.name_of(lesson))
                    )
        authors = {owner.key: owner for owner, folder in folders.items() if folder.submissions}
        for owner in self._listed.values():
            gone = [authors[key] for key in owner.listed[0].may_be if key in authors and authors[key].has_left]
            if gone and owner.key not in authors:
                folders[owner].doubts.append(Reason(Kind.MAYBE_RENAMED, other=gone[0].name, name=assignment.name))
        return dict(folders)

    def _list_with_groups(self, submissions: Sequence[Submission]) -> str:
        """Return the class list of an assignment's first download, leaving out the few learners who worked ahead.

        A late file or a repeated download must count for the groups of its own week, even if they have changed since.
        """
        submitters = {(one.hand_in.source, one.hand_in.owner) for one in submissions}
        sizes = collections.Counter(source for source, _ in submitters)
        enough = ASSIGNED_SHARE * max(sizes.values())
        downloads = [one for one in self._downloads.values() if sizes[one.id] >= enough]
        names = [name for one in downloads for name in one.class_lists[::-1] or [self._lists.name]]
        return self._lists.with_groups(names)

    def _without_foreign_deadline(self, one: Submission) -> Submission:
        """Mark a file's time as unknown if Canvas shows only that it met the deadline of a later lesson."""
        file = one.hand_in
        if file.system is not System.CANVAS or file.late or self._is_in_place(one):
            return one
        is_earlier = catalogue.position(one.lesson) < max(map(catalogue.position, self._usual[file.export]))
        return changed(one, needs_time=True) if is_earlier else one

    @functools.cached_property
    def _strays(self) -> list[Notebook]:
        return [one for one in self.notebooks if not self._is_in_place(one)]

    def _is_in_place(self, one: Submission) -> bool:
        """Return False for a file that was submitted to the LMS's assignment for another lesson."""
        file = one.hand_in
        if not file.lms or not file.source:
            return True
        asked = self._asked(file.source)
        usual = self._usual[file.export]
        if file.system is System.MOODLE and asked & usual:
            return one.lesson in asked
        return one.lesson in asked | usual or not usual

    def _by_author(self, one: Submission, assignment: Assignment) -> Iterator[Submission]:
        """Yield a copy of a submission for each author whom changes.csv or its group's name states."""
        file = one.hand_in
        if names := self._changes.authors_of(file, assignment.name, one.lesson, ""):
            authors = list(dict.fromkeys(self._named(name, assignment, f"{CHANGES}: belongs_to") for name in names))
            one = changed(one, doubt="", is_unmatched=False, is_assigned=True)
        elif file.owner.is_group:
            authors = self._owners(file.owner.listed) or [file.owner]
        else:
            yield one
            return
        for author in authors:
            is_shared = file.owner.is_group or (len(authors) > 1 and author != file.owner)
            yield changed(one, owner=author, is_shared=is_shared)

    def _partners(self, assignment: Assignment, class_list: str) -> dict[Owner, list[Owner]]:
        """Return the other members of each learner's group, according to term.toml or to one class list."""
        stated = assignment.rules.groups
        groups = []
        if isinstance(stated, tuple):
            groups = [[self._named(name, assignment, "term.toml: groups") for name in group] for group in stated]
            for owner, times in collections.Counter(owner for group in groups for owner in group).items():
                if times > 1:
                    raise LearnerError(
                        f"term.toml: groups lists {owner.name} twice for assignment {assignment.name}.",
                        do="put each learner into one group",
                    )
        elif stated is not False:
            listed = self._lists[class_list].groups or (self._lists.latest_groups if stated else ())
            groups = list(map(self._owners, listed))
        return {owner: [other for other in group if other != owner] for group in groups for owner in group}

    def _owners(self, entries: Iterable[Entry]) -> list[Owner]:
        return [self._listed[entry.key] for entry in entries if entry.key in self._listed]

    def _named(self, name: str, assignment: Assignment, where: str) -> Owner:
        _, found = self._index.find(name, Match.WORD_ORDER)
        found = self._changes.addressees.resolve(name, f"{where} {assignment.name}", found, self._listed)
        if len(found) != 1:
            raise LearnerError(
                f"{where} names {name} for assignment {assignment.name}, "
                f"but {len(found) or 'no'} learners have that name.",
                do="write the learner's name or ID as it is in the results, or pass a class list with --class",
            )
        return found[0]

    @functools.cached_property
    def _index(self) -> NameIndex[Owner]:
        submitters = [one.hand_in.owner for one in self._submitted.submissions if not one.hand_in.is_unmatched]
        return index_of([*self._submitted.expected, *submitters])


def _course_order(assignment: Assignment) -> tuple[str, str]:
    return min(((catalogue.position(lesson_of(one)), one) for one in assignment.ids), default=("", ""))


def _names(submissions: Iterable[Submission], expected: Iterable[Owner]) -> dict[Owner, set[str]]:
    """Return the other names by which a line of changes.csv can refer to each learner."""
    names: dict[Owner, set[str]] = {owner: set() for owner in expected}
    for one in submissions:
        file = one.hand_in
        own = names.setdefault(file.owner, set())
        if not file.is_shared and not file.is_assigned:
            own.update([file.submitted_as, file.lms.id if file.lms else ""])
    return names


def _about_default_groups(folders: Folders) -> list[str]:
    """Return a warning for each assignment in which several learners without a group share one submission in Moodle."""
    warnings = []
    for assignment, by_owner in folders:
        ungrouped = [owner.name for owner, folder in by_owner.items() if any(map(_is_default_group, folder.in_place))]
        if len(ungrouped) > 1:
            warnings.append(UNGROUPED.format(name=assignment.name, learners=some(sorted(ungrouped))))
    return warnings


def _is_default_group(file: HandIn) -> bool:
    """Return whether a file is that of Moodle's default group, the only submitter without a number."""
    return bool(file.lms and file.system is System.MOODLE and not file.lms.id and not file.is_assigned)


def _is_one_learner(file: HandIn) -> bool:
    return not file.doubt and not (file.lms and (file.lms.is_anonymous or file.lms.is_group))
