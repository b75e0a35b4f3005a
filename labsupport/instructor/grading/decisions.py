"""Find the lines of changes.csv that apply to a learner's work.

Each decision has one subject, and applies there until the instructor removes it:

    an answer       a mark, a comment on an exercise, or a confirmation that names a version
    a version       a time of submission, or a ruling on lateness
    an assignment   an extension, an excuse, added points or a final mark

A line names its version, or else is bound to one when it is first read (`bases`). It then covers the same answer in
every version, and never moves to other work. Added points, a final mark and a confirmation also settle the doubts about
the files that the instructor had seen, and about no later ones. `grading.resubmissions` asks what new work means for an
earlier decision.
"""

from __future__ import annotations

import collections
import dataclasses
import functools
import json
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.instructor.grading.bases import SUBJECT, Bases, Basis, Standing, Topic
from labsupport.instructor.grading.intake.instructor import (
    NO_CHANGE,
    Adjustment,
    Changes,
    Key,
    is_exercise,
    split_scope,
)
from labsupport.instructor.grading.intake.names import Match, NameIndex, letters
from labsupport.instructor.grading.intake.people import Addressees
from labsupport.instructor.grading.intake.submissions import HandIn, Owner, by_key, index_of
from labsupport.lessons import catalogue, omissions

ANOTHER_VERSION = "another version"


class Version(NamedTuple):
    """One version's answer to an exercise.

    Attributes:
        answer: It is equal for the versions that have the same answer.
        earned: The points that the answer has earned.
        name: What a comment calls the version, such as "your version of 2 March".
    """

    answer: int
    earned: float
    name: str


class Work(NamedTuple):
    """What a learner has submitted for an assignment or for one of its lessons. Each string is a `HandIn.work`.

    Attributes:
        present: The work on record.
        seen: The work in the previous results, or None if those had no such mark.
        counted: The versions that counted in the previous results.
        untimed: The assignment's work that has no time of submission, and that the LMS does not show as on time.
        groups: The groups that submitted it.
        lesson, version: The one version whose lines are wanted, if any.
        labels: The work that the lesson's labels v1, v2 and so on stand for.
        versions: Each version's answer to the exercise whose lines are wanted.
    """

    present: frozenset[str] = frozenset()
    seen: frozenset[str] | None = None
    counted: frozenset[str] = frozenset()
    untimed: frozenset[str] = frozenset()
    groups: tuple[str, ...] = ()
    lesson: str = ""
    version: str = ""
    labels: Sequence[str] = ()
    versions: Mapping[str, Version] = {}

    @property
    def shown(self) -> frozenset[str]:
        """The work that the instructor had before them when they wrote a line that is new in this run."""
        return self.present if self.seen is None else self.seen & self.present

    def alike(self, work: Collection[str]) -> set[str]:
        """Return `work`, and the other versions that have one of its answers."""
        answers = {self.versions[one].answer for one in work if one in self.versions}
        return {*work, *(one for one, version in self.versions.items() if version.answer in answers)}


NO_WORK = Work()


class Edit(NamedTuple):
    """A decision that the instructor has just made on the present work.

    Attributes:
        cells: The line's new values. An empty one is removed, and one that is stated again counts as newly decided.
        subject: The versions that the line is about, if it is about an answer or a time.
        seen: The work on record.
        confirms: Whether the line's other values now settle the doubts about that work too.
    """

    key: Key
    cells: Mapping[str, str]
    subject: tuple[str, ...] | None = None
    seen: tuple[str, ...] = ()
    confirms: bool = False

    def applied_to(self, line: Mapping[str, str]) -> dict[str, str]:
        """Return a line's cells after this edit."""
        return {column: text for column, text in {**line, **self.cells}.items() if text}


class Decisions:
    """The lines of changes.csv, related to the learners and to their work.

    Attributes:
        bases: The work that each decision was made for. Reading a new line adds its entries.
        owners: The argument of the last `bind`.
        unresolved: The problems in the table that may affect a mark.
    """

    def __init__(self, table: Changes, bases: Bases | None = None, addressees: Addressees | None = None) -> None:
        self.table = table
        self.bases = {} if bases is None else bases
        self.addressees = addressees or Addressees()
        self.owners: Mapping[Owner, Collection[str]] = {}
        self.unresolved = list(table.unresolved)
        self.addressed: dict[tuple[Owner, str], list[str]] = {}
        self._lines = table.lines
        self._used: set[Key] = set()
        self._ambiguous: set[str] = set()
        self._of_groups: dict[tuple[str, str], list[str]] = {}
        self._without_version: set[Key] = set()
        self._first_read: set[Topic] = set()
        self._just_decided: dict[Topic, Collection[str]] = {}  # The work that each was decided on

    # -------------------------------------------------------------------------------------------- the learners

    def bind(self, owners: Mapping[Owner, Collection[str]]) -> None:
        """Match each line of the instructor's table of changes with the learner that the line names.

        Args:
            owners: All learners in the results, each with the names and LMS numbers that they submitted under.
        """
        self.owners = owners
        index = index_of(owners)
        submitted_as = NameIndex[Owner]()
        for owner, other_names in owners.items():
            submitted_as.add(owner, "", other_names)
        listed = by_key(owners)
        self.addressed = {}
        self._of_groups = {}
        for name, scope in self._lines:
            matches = index.find(name, Match.ACCENTS)[1] or submitted_as.matching(name, Match.ALIAS)
            matches = self.addressees.resolve(name, split_scope(scope)[0], matches, listed)
            if len(matches) == 1:
                self.addressed.setdefault((matches[0], scope), []).append(name)
            elif matches:
                self._ambiguous.add(name)
            else:
                self._of_groups.setdefault((letters(name), scope), []).append(name)
        for (owner, scope), names in self.addressed.items():
            awarding = [name for name in names if self._lines[name, scope].award]
            if len(awarding) > 1:
                lines = f"{self.table.file_name} has lines for {scope or 'all lessons'} under {' and '.join(awarding)}"
                if any(self._lines[name, scope].mark is not None for name in awarding):
                    raise LearnerError(f"{lines}, who are one learner.", do="merge the lines")
                effect = "their points add up" if self.table.adds_up else "only the first applies"
                self.unresolved.append(f"{owner.name}: {lines}, and {effect}; merge them")
        for topic, basis in list(self._respelled(listed)):
            self.bases.setdefault(topic, basis)

    def _respelled(self, listed: Mapping[str, Owner]) -> Iterator[tuple[Topic, Basis]]:
        """Yield the bases of the lines that now name their learner in another way, and so are not new."""
        for topic, basis in self.bases.items():
            if (topic.learner, topic.scope) in self._lines:
                continue
            if owner := listed.get(self.addressees.meant(topic.learner, split_scope(topic.scope)[0])):
                yield from ((topic._replace(learner=name), basis) for name in self.spellings(owner, topic.scope))

    def spellings(self, owner: Owner, scope: str) -> Sequence[str]:
        """Return the names under which the table has a learner's own lines for one scope."""
        return self.addressed.get((owner, scope), ())

    @property
    def sole_authors(self) -> dict[str, str]:
        """The author of each submitter's files, where belongs_to names one learner for all lessons."""
        authors = self.table.authors.items()
        return {name: own[0] for (name, scope), own in authors if not scope and len(own) == 1}

    def authors_of(self, file: HandIn, *scopes: str) -> Sequence[str]:
        """Return the learners whom belongs_to names for a file, in the first of `scopes` that has a line."""
        number = file.lms.id if file.lms else ""
        names = [f"{file.submitted_as} ({number})", file.submitted_as, number, file.owner.name]
        keys = [(name, scope) for scope in scopes for name in names if (name, scope) in self.table.authors]
        return self.table.authors[keys[0]] if keys else ()

    def lessons(self, owner: Owner) -> set[str]:
        """Return the lessons for which the table has a decision on a learner."""
        decided = [key for key, change in self._lines.items() if change]
        own = [split_scope(scope)[0] for name, scope in decided if name in self.spellings(owner, scope)]
        return set(map(catalogue.lesson_of, own))

    @functools.cached_property
    def versioned(self) -> dict[str, list[str]]:
        """The scopes with a version that the table has for each exercise, lesson or assignment."""
        found = collections.defaultdict(list)
        for scope in sorted({scope for _, scope in self._lines}):
            subject, version = split_scope(scope)
            if version:
                found[subject].append(scope)
        return found

    def _keys(self, owner: Owner, scopes: Iterable[str], work: Work) -> list[Key]:
        """Return a learner's lines for these scopes. For each scope, their own come before those of their group."""
        keys = []
        for scope in scopes:
            keys += [(name, scope) for name in self.spellings(owner, scope)]
            keys += [(name, scope) for one in work.groups for name in self._of_groups.get((letters(one), scope), ())]
        self._used.update(keys)
        return keys

    def _is_for_group(self, key: Key) -> bool:
        name, scope = key
        return name in self._of_groups.get((letters(name), scope), ())

    # -------------------------------------------------------------------------------------------- the work

    def of(self, owner: Owner, *scopes: str, work: Work = NO_WORK) -> Adjustment:
        """Return the sum of the instructor's changes to a learner's mark for these lessons or assignments.

        If several lines say whether the submission was late, the first applies. One that names the version is first.
        """
        keys = self._keys(owner, scopes, work)
        if not self.table.adds_up:
            keys = keys[:1]
        if work.lesson:
            # An assignment can be named after one of its lessons, whose versions the others do not share.
            subjects = dict.fromkeys([work.lesson, *(scope for scope in scopes if not scope.isdecimal())])
            keys = self._keys(owner, (own for one in subjects for own in self.versioned.get(one, ())), work) + keys
        return _sum([self._with_lateness(key, self._on_assignment(key, work), work) for key in keys])

    def of_answer(self, owner: Owner, exercise: str, work: Work) -> Adjustment:
        """Return the instructor's changes to one version's answer."""
        keys = self._keys(owner, (*self.versioned.get(exercise, ()), exercise), work)
        found = {key: self._on_answer(key, work) for key in keys}

        def precedence(key: Key) -> tuple[bool, ...]:
            """Rank the lines about one answer: the learner's own, then one for this version, then for one on record."""
            named = self.bases.get(Topic(*key, SUBJECT), Basis()).versions
            is_about_another = not found[key].subject_of
            return is_about_another, self._is_for_group(key), work.version not in named, work.present.isdisjoint(named)

        return _sum([found[key] for key in sorted(keys, key=precedence)])

    def marks(self, owner: Owner, exercise: str, work: Work) -> Iterator[tuple[Key, float, set[str]]]:
        """Yield each of a learner's marks for an exercise, with its line and the versions that have its answer.

        A group's mark is left out if the learner has a mark of their own for that answer.
        """
        keys = self._keys(owner, (*self.versioned.get(exercise, ()), exercise), work)
        own_answers = []
        for key in sorted(keys, key=self._is_for_group):
            if (mark := self._lines[key].mark) is None or key in self._without_version:
                continue
            answer = self._answer_of(key, work)
            if not self._is_for_group(key):
                own_answers.append(answer)
            elif any(answer & own for own in own_answers):
                continue
            yield key, mark, answer

    def _on_assignment(self, key: Key, work: Work) -> Adjustment:
        """Return a line whose points and final mark always apply, but settle only the work that was seen."""
        line = self._lines[key]
        topics = [topic for topic in self._awards(key) if topic.column == "points" or line.final is not None]
        covering = {topic.column for topic in topics if work.present <= set(self._basis(topic, work.shown).versions)}
        return dataclasses.replace(
            line,
            confirmed=line.confirmed and "points" in covering,
            settles=line.excused or bool(covering),
            lines=_in_words(key, line),
            awards=(key,) if topics else (),
        )

    def _with_lateness(self, key: Key, change: Adjustment, work: Work) -> Adjustment:
        """Return `change` without a time or a ruling that is about another version."""
        if (change.late is None and not change.submitted) or not key[1]:
            return change
        if not work.version:
            return dataclasses.replace(change, subject_of=(key,))
        first: Collection[str] = work.present
        if change.submitted and change.late is not False:
            # One time can be right for only one version, which is the latest of those that lack a time.
            in_order = [one for one in work.labels if one in work.present] or sorted(work.present)
            first = [one for one in in_order if one in work.untimed or not work.untimed][-1:]
        if work.version in self._subject(key, first, work).versions:
            return dataclasses.replace(change, subject_of=(key,))
        return dataclasses.replace(change, late=None, submitted=None)

    def _on_answer(self, key: Key, work: Work) -> Adjustment:
        """Return the part of an exercise's line that applies to one version's answer."""
        line = self._lines[key]
        if line.excused:
            return self._on_assignment(key, work)
        versions = self._answer_of(key, work)
        if key in self._without_version:
            return NO_CHANGE
        is_own = work.version in versions or not (versions or work.version)  # The latter is missing work's answer.
        names = [work.versions[one].name for one in work.labels if one in versions and one in work.versions]
        prefix = f"On {names[-1] if names else ANOTHER_VERSION}: " if versions and not is_own else ""
        comment = line.comment and prefix + line.comment
        if line.mark is None and (line.points or line.confirmed) and not split_scope(key[1])[1]:
            return dataclasses.replace(self._on_assignment(key, work), comment=comment)
        if is_own:
            return dataclasses.replace(line, settles=bool(line), lines=_in_words(key, line), subject_of=(key,))
        return Adjustment(comment=comment, lines=_in_words(key, line))

    def _answer_of(self, key: Key, work: Work) -> set[str]:
        """Return the versions that have the answer which a line is about."""
        basis = self._subject(key, work.counted & work.present or work.shown, work)
        versions = work.alike({*basis.versions, *basis.heirs})
        if heirs := versions.difference(basis.versions):
            self.bases[Topic(*key, SUBJECT)] = dataclasses.replace(basis, heirs=tuple(sorted(heirs)))
        return versions

    def _subject(self, key: Key, first: Collection[str], work: Work) -> Basis:
        """Return what a line is about. A new one is about the version that it names, or else about `first`."""
        label = split_scope(key[1])[1]
        if label:
            number = int(label.removeprefix("v"))
            first = work.labels[number - 1 : number]
        basis = self._basis(Topic(*key, SUBJECT), first)
        if label and not basis.versions:
            self._without_version.add(key)
        return basis

    def _basis(self, topic: Topic, first: Collection[str]) -> Basis:
        """Return a decision's basis. A new one gets the versions `first` of each lesson that asks in this run."""
        if topic not in self.bases:
            self._first_read.add(topic)
        basis = self.bases.setdefault(topic, Basis())
        if topic in self._first_read and not set(first) <= set(basis.versions):
            basis = self.bases[topic] = dataclasses.replace(basis, versions=tuple(sorted({*basis.versions, *first})))
        return basis

    def _awards(self, key: Key) -> list[Topic]:
        """Return the topics of a line's mark and of its points."""
        line = self._lines.get(key, NO_CHANGE)
        values = {
            "mark": line.mark if line.final is None else line.final,
            "points": line.points if line.points or line.confirmed else None,
        }
        return [Topic(*key, column, f"{value:g}") for column, value in values.items() if value is not None]

    def standing(self, key: Key, column: str, previous: Standing | None, now: Standing, result: str = "") -> Standing:
        """Return what the work had earned when the instructor wrote a line's mark or points.

        Args:
            previous: What it earned in the previous results, which a line that was written by hand is based on.
            result: Names the learner and the assignment, if the line adds points to a total or sets it.
        """
        [topic] = [one for one in self._awards(key) if one.column == column]
        seen = self._just_decided.get(topic)
        if result and (not key[1] or self._is_for_group(key)):
            topic = topic._replace(result=result)
            if seen is not None and set(now.work) <= set(seen):
                self.bases[topic] = Basis(standing=now)
            seen = None
        basis = self.bases.get(topic, Basis())
        if previous is None and not basis.versions and topic in self.bases and topic not in self._first_read:
            previous = Standing(points=0)  # The review saved it before there was any work.
        then = basis.standing or (now if previous is None or seen is not None else previous)
        has_same_terms = now.late_percent >= then.late_percent and then.of in (0, now.of)
        if set(now.work) <= set(then.work) and now.judged <= then.judged and has_same_terms:
            # Only the instructor's own marks can have changed the points, and those raise no question.
            then = then._replace(points=now.points, of=now.of)
        self.bases[topic] = dataclasses.replace(basis, standing=then)
        return then

    def decide(self, edits: Iterable[Edit]) -> None:
        """Base the edited values of this table on the present work."""
        for edit in edits:
            if edit.subject is not None:
                self.bases[Topic(*edit.key, SUBJECT)] = Basis(edit.subject)
            for topic in self._awards(edit.key):
                if edit.cells.get(topic.column):
                    # A line for all assignments still settles the work of the others.
                    others = () if topic.scope else self.bases.get(topic, Basis()).versions
                    self.bases[topic] = Basis(tuple(dict.fromkeys([*others, *edit.seen])))
                    self._just_decided[topic] = edit.seen
                elif edit.confirms:
                    basis = self.bases.get(topic, Basis())
                    self.bases[topic] = dataclasses.replace(
                        basis, versions=tuple(sorted({*basis.versions, *edit.seen}))
                    )

    def in_use(self, lost: Collection[Key]) -> Bases:
        """Return the bases of the table's decisions, and of the lines that have lost a value which may be restored."""
        topics = {topic for key in self._lines for topic in self._awards(key)}
        for key, line in self._lines.items():
            if is_exercise(key[1]) or line.late is not None or line.submitted:
                topics.add(Topic(*key, SUBJECT))
        used = [topic for topic in self.bases if topic._replace(result="") in topics or topic[:2] in lost]
        return {topic: self.bases[topic] for topic in used}

    @property
    def unused(self) -> dict[str, str]:
        """The warnings about lines of changes.csv that had no effect.

        Each key is a warning, and its value is the lesson or exercise that the line names.
        """
        messages = {}
        for name, scope in self._lines:
            subject, version = split_scope(scope)
            place = f"{self.table.file_name} for {scope}" if scope else self.table.file_name
            if (name, scope) in self._without_version:
                reason = (
                    f"had no {version} when that was written; delete the line, or write a label from submissions.csv"
                )
            elif (name, scope) in self._used or subject in omissions.current().exercises:
                continue
            elif name in self._ambiguous:
                reason = "fits several learners; use an ID"
            else:
                reason = "does not appear in the results"
            messages[f"{name}: is listed in {place}, but {reason}"] = subject
        return messages


def _in_words(key: Key, line: Adjustment) -> tuple[str, ...]:
    """Return the `Adjustment.lines` of one line. The ledger stores their hashes, so their form must not change."""
    name, scope = key
    found = []
    if line.due or line.excused:
        found.append(f"{name}, {scope}: {line.due}, {line.excused}")
    if line and not line.excused:
        found.append(json.dumps([*key, line.points or line.award or [line.confirmed, line.comment]]))
    if line.points and line.final is not None:
        found.append(json.dumps([*key, line.award]))
    if line.submitted or line.late is not None:
        found.append(json.dumps([*key, line.late, str(line.submitted)]))
    return tuple(found)


def _sum(found: Sequence[Adjustment]) -> Adjustment:
    """Combine the lines that apply. Points add up, and of the other values the first one counts."""
    if not found:
        return NO_CHANGE
    comments = tuple(one.comment for one in found if one.comment)
    comment = ""
    for text in comments:
        separator = "" if not comment else " " if comment.endswith((".", "!", "?")) else "; "
        comment += separator + text
    return Adjustment(
        points=sum(one.points for one in found),
        late=next((one.late for one in found if one.late is not None), None),
        comment=comment,
        comments=comments,
        confirmed=any(one.confirmed for one in found),
        excused=any(one.excused for one in found),
        due=next((one.due for one in found if one.due is not None), None),
        submitted=next((one.submitted for one in found if one.submitted), None),
        mark=next((one.mark for one in found if one.mark is not None), None),
        final=next((one.final for one in found if one.final is not None), None),
        accepted=next((one.accepted for one in found if one.accepted is not None), None),
        settles=any(one.settles for one in found),
        extensions=tuple(one.due for one in found if one.due),
        lines=tuple(line for one in found for line in one.lines),
        subject_of=tuple(key for one in found for key in one.subject_of),
        awards=tuple(key for one in found for key in one.awards),
    )
