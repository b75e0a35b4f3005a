"""Open a term's record, add one run's arguments to it, and compute the marks from it."""

from __future__ import annotations

import dataclasses
import datetime
import os
import re
import tempfile
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.instructor.grading import bases, collect, dates, record_paths
from labsupport.instructor.grading.decisions import Decisions
from labsupport.instructor.grading.gradebook import Carried, Filed, Gradebook
from labsupport.instructor.grading.intake import instructor, mark_tables
from labsupport.instructor.grading.intake.changes_table import Cells, ChangesTable, Key
from labsupport.instructor.grading.intake.names import Match
from labsupport.instructor.grading.intake.people import Addressees
from labsupport.instructor.grading.intake.roster import Entry, Roster
from labsupport.instructor.grading.journal import FIRST_FORMAT, PLAN, REPORTED, WARNINGS, Journal
from labsupport.instructor.grading.options import Options, assign
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.reports import canvas, moodle, summary
from labsupport.instructor.grading.reports.upload import Import, some
from labsupport.instructor.grading.results import Results
from labsupport.instructor.grading.term import (
    anonymous,
    answers,
    deadlines,
    earlier,
    earlier_comments,
    earlier_receipts,
    exporting,
    extensions,
    misplaced,
    reviewed,
    submitted,
    wrong_gradebooks,
)
from labsupport.instructor.grading.term.class_lists import ClassLists, name_of
from labsupport.instructor.grading.term.deliveries import Consent
from labsupport.instructor.grading.term.downloads import Download, Downloads
from labsupport.instructor.grading.term.filing import Filing
from labsupport.instructor.grading.term.ledger import Ledger
from labsupport.instructor.grading.term.selection import Selection
from labsupport.instructor.grading.verdicts import Verdicts
from labsupport.lessons import catalogue
from labsupport.lessons.catalogue import lesson_of


class Draft(NamedTuple):
    """The table of decisions with some edited lines, which is not stored yet."""

    contents: bytes
    table: ChangesTable
    changes: instructor.Changes


class _Computed(NamedTuple):
    """Some marks, with the work and the gradebook that gave them."""

    filed: Filed
    gradebook: Gradebook
    found: Results


class Term:
    """One run's view of the record. Call `add`, `read`, `commit`, `results` and `reported`, in that order.

    Nothing is stored before `commit`, so a mistake in an argument or a table leaves the record as it was.

    Attributes:
        chosen: The exercises that the options select, or an empty set.
        changes: The instructor's decisions.
        reviewed: The values that the review has written among them.
        in_focus: The exercises that ``--learner`` and ``--regrade`` apply to.
        questions: After `read`, the deadlines on which the LMS and term.toml disagree.
    """

    def __init__(
        self,
        out: Path,
        options: Options,
        lessons: Mapping[str, Lesson],
        journal: Journal,
        downloads: Downloads,
    ) -> None:
        self._out = out
        self._options = options
        self._lessons = lessons
        self._journal = journal
        self._downloads = downloads
        self._named: list[Download] = []
        self._to_remove: list[str] = []
        self.in_focus: set[str] = set()
        self.questions: list[deadlines.Question] = []
        self._warnings: list[str] = []
        self._certain: Mapping[str, str] = {}
        self._tables: dict[str, mark_tables.MarkTable] = {}
        self._computed: _Computed | None = None
        self._read_at = datetime.datetime.now().astimezone()
        self._file = PolicyFile(out)
        self._earlier = earlier.Earlier(out, lessons)
        stored = Ledger.read(out)
        self.ledger = stored or self._earlier.ledger()
        if self._file.is_new:
            self._earlier.describe(self._file)
            self.ledger.assigned = ()
        if not stored:
            self._warnings += self._earlier.notes
        if self.ledger.class_list_path and self._file.get("class_list") is None:
            # Pasting a policy over the file must not change who is in the class.
            self._file.set("class_list", value=self.ledger.class_list_path)
        table = self._path(str(self._file.get("changes") or ""))
        if table and options.changes and table != options.changes.resolve():
            self._warnings.append(f"--changes replaces {table}, whose lines no longer apply. To keep them, merge both.")
        options.store_settings(self._file)
        self.policy = self._file.policy(lessons)
        self.chosen = options.exercises(lessons, self.policy)
        assigned = self.policy.lessons.union(map(lesson_of, self.chosen))
        # Learners who hand in their whole folder include the tour, so it counts only where it is assigned.
        self._counted = {key: one for key, one in lessons.items() if key in assigned or not catalogue.is_stop(key)}
        class_list = options.roster or self._path(self.policy.class_list)
        is_same_list = not options.roster and self.policy.class_list == self.ledger.class_list_path
        history = [*self.ledger.class_lists, *(name for one in downloads for name in one.class_lists)]
        previous = self.ledger.class_list
        kept = previous if is_same_list else ""
        self.lists = ClassLists(out, class_list, kept, [*history, previous], self.ledger.recent_lists)
        later = self.lists.later_gradebook if options.roster and not options.repeat else None
        self._is_old_gradebook = bool(later)
        if later:  # A repeated command would otherwise undo the marks and excuses that were entered in Canvas since.
            self.lists = ClassLists(out, later, kept, [*history, previous], self.ledger.recent_lists)
        # A browser's upload has no path but that of its copy.
        if later or (options.roster and options.chosen is not None):
            self._file.set("class_list", value=f"{record_paths.CLASS_LISTS}/{self.lists.name}")
            self.policy = self._file.policy(lessons)
        self.bases = bases.read(out)
        self._begin(self.read_changes())
        if class_list:
            wrong_gradebooks.refuse_own_table(class_list.name, self.lists, self.ledger)
        self.reviewed = reviewed.Reviewed(out)
        # A run takes minutes, so the table is compared as it was when its decisions were read.
        self._table = self.table_of_changes(self.changes_path) if self.reviewed.lines else None
        names = [*map(catalogue.name_of, lessons), *(one.name.zfill(2) for one in self.policy.assignments)]
        canvas.validate_choices(options.canvas_columns, names, self.lists.current)

    def _begin(self, changes: instructor.Changes) -> None:
        """Relate the decisions to a ledger that has just been read."""
        earlier_receipts.adopt(self.ledger, self._out)
        if not self.ledger.class_lists:  # Format 4 knew its learners only by name.
            entries = self.lists[self.ledger.class_list].entries
            self.ledger.people = {entry.name: entry.key for entry in entries if entry.name in self.ledger.rows}
        self._stored_names = set(self.ledger.rows)
        self.changes = Decisions(changes, self.bases, Addressees(self.ledger.addressees, self.ledger.people))

    def _path(self, stored: str) -> Path | None:
        return (self._out / stored).resolve() if stored else None

    @property
    def changes_path(self) -> Path:
        """The table that holds the instructor's decisions."""
        workbook = self._out / instructor.WORKBOOK
        return self._path(self.policy.changes) or (workbook if workbook.exists() else self._out / instructor.CHANGES)

    def read_changes(self, draft: Path | None = None) -> instructor.Changes:
        """Read the decisions from `changes_path`, or from a draft that has the same name in a folder of its own."""
        named = (draft or self.changes_path) if self.policy.changes else None
        folder = draft.parent if draft else self._out
        return instructor.read_changes(folder, named, self.policy, self._lessons.values())

    def table_of_changes(self, path: Path) -> ChangesTable:
        """Open the decisions in `changes_path`, or in a draft, for editing."""
        return ChangesTable(path, self.policy)

    def use_changes(self, changes: instructor.Changes) -> None:
        """Replace the decisions after `read`. The new ones must name the same authors."""
        owners = self.changes.owners
        self.changes = Decisions(changes, self.bases, self.changes.addressees)
        self.changes.bind(owners)

    def draft(self, table: ChangesTable, lines: Mapping[Key, Cells]) -> Draft:
        """Read the table with these lines as ``grade`` would, so that a mistake never reaches the real file."""
        contents = table.edited(lines)
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, table.path.name)
            path.write_bytes(contents)
            try:
                draft = Draft(contents, self.table_of_changes(path), self.read_changes(path))
            except LearnerError as error:
                raise LearnerError(re.sub(rf"{re.escape(str(path))}, line \d+:? ", "", str(error))) from None
        draft.table.path = table.path
        if lost := [key[0] for key, cells in lines.items() if cells and key not in draft.table.lines]:
            raise LearnerError(
                f"{table.path.name} cannot hold the name {lost[0]!r}.", do="rename the file, and grade it"
            )
        return draft

    def save_bases(self, table: ChangesTable | None) -> None:
        """Store the work that each decision was made for, and forget that of the removed ones."""
        lines = self.reviewed.lines.items() if table else ()
        lost = {key for key, line in lines if table and reviewed.missing_from(line, table.lines.get(key, {}))}
        in_use = self.changes.in_use(lost)
        self.bases.clear()
        self.bases.update(in_use)
        bases.save(self._out, in_use)

    def set_rule(self, assignment: str, key: str, value: str | bool) -> None:
        """Store one setting of an assignment in term.toml for the next run, or raise `LearnerError` if it is wrong."""
        file = PolicyFile(self._out)
        file.set("assignments", assignment, key, value=value)
        file.policy(self._lessons)
        file.save()

    def add(self, places: Sequence[str]) -> None:
        """Copy the run's folders and files into the record, with what the options state about them."""
        options = self._options
        if (options.submitted or options.replace) and not places:
            raise LearnerError("--submitted and --replace need submissions.", do="name the files that they apply to")
        zone = self.policy.time_zone
        try:
            time = (
                dates.moment(options.submitted, zone, self.policy.date_order).isoformat() if options.submitted else ""
            )
        except ValueError as error:
            raise LearnerError(f"--submitted {options.submitted} {error}.", do=f"write {dates.EXAMPLE}+01:00") from None
        name = self.lists.name
        is_fresh = bool(options.roster) or name != self.ledger.class_list
        worksheet = [name] if is_fresh and self.lists.current.worksheet else []
        for download in self._downloads.add(places):
            lists = download.class_lists
            if name and (is_fresh or not lists):
                lists = (*(other for other in lists if other != name), name)
            download = dataclasses.replace(
                download,
                exercises=tuple(sorted(self.chosen.union(download.exercises))),
                is_limited=download.is_limited and bool(self.chosen or self._is_for_milestones(download)),
                class_lists=lists,
                worksheets=tuple(dict.fromkeys([*download.worksheets, *worksheet])),
                submitted=time or download.submitted or self._time_of_replaced(download),
            )
            download = self._with_milestones(download)
            self._named.append(self._downloads.update(download))
            self._downloads.absorb_earlier(download, self.lists.groups)
            self._compare_with_earlier(download)
        self._to_remove = [text for text in options.remove if not self._remove_downloads(text)]
        self._downloads.verify()

    def _with_milestones(self, download: Download) -> Download:
        """Apply an ``--assignment`` that was forgotten when a project's download was first graded."""
        options = self._options
        not_for = set(download.not_for)
        if options.lessons and not (download.is_limited or options.only or options.once_more or options.regrade):
            lessons = set(map(lesson_of, self.chosen))
            not_for |= {each for one in self.policy.assignments for each in one.ids if lesson_of(each) in lessons}
        not_for -= set(download.exercises)
        for one in self.policy.assignments:
            if one.ids & not_for.difference(download.not_for):
                self._warnings.append(
                    f"{download.origin} no longer counts for {one.name}. "
                    f"If it should, grade it again with --assignment {one.name}."
                )
        return dataclasses.replace(download, not_for=tuple(sorted(not_for)))

    def _time_of_replaced(self, download: Download) -> str:
        """Return the stated time of the copies that ``--replace`` removes, if it holds for all the new copy's files."""
        if not self._options.replace:
            return ""
        times: dict[str, str] = {}
        for one in self._downloads:
            if one.origin == download.origin:
                times = dict.fromkeys(one.files.values(), one.submitted) | times
        stated = {times[digest] for digest in download.files.values()}
        if len(stated) > 1:
            raise LearnerError(
                f"--replace would lose the times that --submitted stated for some files in {download.origin}.",
                do="grade the folder without --replace, and discard the wrong files with --remove",
            )
        return stated.pop()

    def _is_for_milestones(self, download: Download) -> bool:
        """Return whether a download was passed for one of several assignments that share a lesson."""
        lessons = set(map(lesson_of, download.exercises))
        return any(
            lessons & one.parts.keys() and one.ids.isdisjoint(download.exercises) for one in self.policy.assignments
        )

    def _compare_with_earlier(self, download: Download) -> None:
        """Replace the previous copy of the same path, or else point out the files that seem to have moved."""
        same_path = [one for one in self._downloads if one.origin == download.origin and one.id != download.id]
        # Each week's download may have had the same path, so only a copy that shares a file counts as the same.
        related = [one for one in same_path if set(one.files.values()) & set(download.files.values())]
        if self._options.replace:
            for old in same_path:
                if old not in related:
                    self._warnings.append(
                        f"An earlier download from {old.origin} shares no file with this one, so it still counts. "
                        f"To remove it, pass --remove {old.id}."
                    )
                    continue
                self._downloads.remove(old)
            return
        for old in related:
            if missing := sorted(old.files.keys() - download.files.keys()):
                self._warnings.append(
                    f"These files are no longer in {download.origin}, but their copies still count: {some(missing)}. "
                    "If you renamed or deleted them to correct a mistake, grade the folder again with --replace."
                )

    def _remove_downloads(self, text: str) -> bool:
        """Remove the download that `text` names by its ID or path, and return whether there is one."""
        path = str(Path(text).resolve())
        found = [one for one in self._downloads if text == one.id or (path == one.origin and one.is_whole)]
        if len(found) > 1:
            raise LearnerError(
                f"{len(found)} different downloads came from {text}: {', '.join(one.id for one in found)}.",
                do="pass the ID to --remove; the latest is listed last, and submissions.csv shows their contents",
            )
        for download in found:
            self._downloads.remove(download)
            self._warnings.append(f"The download {download.origin} was removed. To restore it, grade it again.")
        return bool(found)

    def read(self, files: collect.Files, places: Sequence[str]) -> Filed:
        """Read the submissions on record, complete the policy, and return the work that counts for each mark."""
        found = self._read(files, self._counted)
        is_new = not (self.policy.assignments or self.ledger.assigned or any(self.ledger.rows.values()))
        if is_new and self._named and not self.chosen:
            found = self._as_workshop(found, files)
        sources = {one.hand_in.source for one in found.submissions}
        if places and not self._options.remove and not any(one.id in sources for one in self._named):
            do = f"pass a folder, a zip file or notebooks; files in the results folder {self._out} are ignored"
            raise LearnerError(f"No submissions were found in {', '.join(places)}.", do=do)
        self._submitted = found
        filed = self._filed(found)
        if not (self._options.roster and places) and not self._options.remove:
            name = (self._options.roster or Path(self.policy.class_list)).name
            wrong_gradebooks.refuse_strangers(name, self.lists, filed, self.ledger)
        return filed

    def _read(self, files: collect.Files, lessons: Mapping[str, Lesson]) -> submitted.Submitted:
        authors = self.changes.sole_authors
        return submitted.read(
            self._downloads,
            self.lists,
            files,
            lessons.values(),
            authors,
            self._earlier.carried,
            self._options.submitter,
        )

    def _as_workshop(self, found: submitted.Submitted, files: collect.Files) -> submitted.Submitted:
        """Return a new folder's submissions with the tour assigned, if they are a workshop's. Else return `found`."""
        quizzes = {number for number, one in self._lessons.items() if catalogue.is_quiz(one)}
        begun = list(filter(_has_work, found.submissions))
        in_lessons = {one.hand_in.owner for one in begun if one.lesson not in quizzes}
        if 2 * len(in_lessons) >= len({one.hand_in.owner for one in found.submissions}):
            return found
        with_tour = self._read(files, self._lessons)
        stops = [one for one in with_tour.submissions if catalogue.is_stop(one.lesson)]
        only_in_tour = {one.hand_in.owner for one in stops if _has_work(one)} - in_lessons
        if in_lessons and len(only_in_tour) > len(in_lessons):
            # This run assigns the lesson, so the same folder would give the others 0 for it.
            self._warnings.append(
                "Most learners answered only the tour. To grade that alone, use --assignment tour and a new --out."
            )
        if in_lessons or not stops or (not only_in_tour and any(one.lesson for one in found.submissions)):
            return found
        if 2 * len(only_in_tour) < len({one.hand_in.owner for one in begun}):
            self._warnings.append("Few learners answered the tour. To grade it too, run again with --assignment tour.")
            return found
        self._counted = dict(self._lessons)
        return with_tour

    def refile(self, changes: instructor.Changes, files: collect.Files) -> Filed:
        """Replace the decisions after `read` by ones that name other authors, and file the submissions again."""
        is_identified = Decisions(changes).sole_authors == self.changes.sole_authors
        if self.ledger.rows.keys() == self._stored_names:
            self.changes = Decisions(changes, self.bases, self.changes.addressees)
        else:  # `recall` has moved rows to the previous authors.
            self.ledger = Ledger.read(self._out) or self.ledger
            self._begin(changes)
        return self._filed(self._submitted) if is_identified else self.read(files, ())

    def _filed(self, found: submitted.Submitted) -> Filed:
        lessons = self._counted.values()
        everything = self._earlier.with_originals(found.submissions)
        self._remove_submissions(everything)
        everything = [self._with_author(one) for one in everything if one.hand_in.id not in self.policy.removed]
        if not self._options.submitter:
            everything = submitted.with_doubts(everything, self._downloads, lessons)
        everything = submitted.with_times(everything, self._downloads, self.lists, self.policy)
        everything = submitted.with_repeats(everything, found.submissions, self.policy)
        found = dataclasses.replace(found, submissions=everything)
        filing = Filing(found, self._downloads, self.lists, self._counted, self.changes, self.ledger.pinned)
        named = {one.id for one in self._named}
        in_run = [one for one in filing.notebooks if one.hand_in.source in named or not named]
        self.in_focus = self.chosen or {answer.exercise for one in in_run for answer in one.exercises}
        as_given = self._as_given(filing.notebooks)
        self._complete_policy(filing, as_given)
        unassigned = [lesson for number, lesson in as_given.items() if number not in self.policy.lessons]
        others = [Assignment.of(one.number, [one], self.policy.defaults, is_assigned=False) for one in unassigned]
        filed = filing.filed(self.policy, [one for one in others if one.exercises])
        if not self.lists.current:
            filed = dataclasses.replace(filed, without_zeros={one.lesson for one in self._earlier.carried})
        filed = anonymous.kept_apart(filed, self.lists)
        self.questions = extensions.note(filed, self._downloads, self.lists, self.policy)
        filed = self._with_tables(filed)
        self._certain = filing.certain
        self.recall(filed)
        misplaced.queue(filed)
        return filed

    def recall(self, filed: Filed) -> None:
        """Relate the work to the previous results, and to the options that name marks."""
        names = [assignment.name for assignment, _ in filed.folders]
        self._accepted = Selection("--accept", self._options.accept, filed.owners, names, self.policy.accept_changes)
        removed = {key for text in self._to_remove for key in self._former_learners(text)}
        self._reconfirmed = Selection("--reconfirm", self._options.reconfirm, filed.owners, names)
        self.ledger.recall(filed, removed)
        self.ledger.recall_versions(filed, [one.id for one in self._downloads])

    def _with_tables(self, filed: Filed) -> Filed:
        """Read the tables of marks that exist so far, and add the assignments with tables to `filed`."""
        folders = list(filed.folders)
        with_work = {one.name for one, _ in filed.submissions}
        for place, assignment in enumerate(self.policy.assignments):
            if not (path := self._path(assignment.rules.marks)):
                continue
            folders.append((assignment, {}))
            if path.exists() or assignment.name in self.ledger.rules:
                table = mark_tables.read(path, assignment, filed.owners, self.changes.addressees)
                self._tables[assignment.name] = table
                continue
            self._tables[assignment.name] = mark_tables.MarkTable()
            is_next = all(one.name in with_work for one in self.policy.assignments[:place] if one.exercises)
            due = assignment.rules.due
            if (due < datetime.datetime.now().astimezone()) if due else is_next:
                self._warnings.append(f"{assignment.name} has no marks yet, because {path} does not exist.")
        return dataclasses.replace(filed, folders=folders)

    def _former_learners(self, text: str) -> set[str]:
        """Return the keys of the learners who have left, and whom `text` names directly or by their class list."""
        entries: Sequence[Entry] = self.lists.everybody.index.find(text, Match.WORD_ORDER)[1]
        if os.path.isfile(text) and (name := name_of(Path(text))) in self.lists.history:
            entries = self.lists[name].entries
        elif len(entries) > 1:
            return set()
        return {entry.key for entry in entries if not self.lists.current.counterpart(entry)}

    def _with_author(self, one: submitted.Submission) -> submitted.Submission:
        is_assigned = self.changes.authors_of(one.hand_in, one.lesson, "")
        return submitted.changed(one, is_assigned=True) if is_assigned else one

    def _remove_submissions(self, everything: Sequence[submitted.Submission]) -> None:
        """List the submissions that ``--remove`` names in term.toml, so that a later download cannot restore them."""
        named = catalogue.by_name(self._lessons.values())
        lessons = {name: {one.number for one in own} for name, own in named.items()}
        lessons |= {one.name: set(one.parts) for one in self.policy.assignments}
        for text in self._to_remove:
            found = [one for one in everything if self._is_named(one, text)]
            if len({one.hand_in.owner for one in found}) > 1:
                raise LearnerError(f"Several learners submitted {text}.", do="pass an ID from submissions.csv")
            former = set() if found else self._former_learners(text)
            if former and (os.path.isfile(text) or not any(one.hand_in.owner.key in former for one in everything)):
                continue  # `Ledger.recall` drops their zeros.
            if not found:
                selection = Selection("--remove", [text], [one.hand_in.owner for one in everything], lessons)
                for one in everything:
                    names = ["", *(name for name, numbers in lessons.items() if one.lesson in numbers)]
                    if any(selection.includes(one.hand_in.owner.name, name) for name in names):
                        found.append(one)
            if not found:
                raise LearnerError(f"--remove {text} fits no submission.", do="pass an ID from submissions.csv")
            for one in found:
                description = f"{one.hand_in.owner.name}: {one.name}"
                self._file.set("removed", one.hand_in.id, value=description)
                self._warnings.append(f"{description} was removed. To restore it, delete its line in term.toml.")
        self.policy = self._file.policy(self._lessons)

    def _is_named(self, one: submitted.Submission, text: str) -> bool:
        file = one.hand_in
        inside = file.path.partition(f"/{file.source}/files")[2]
        is_path = bool(inside) and f"/{text}".endswith(inside)
        return text in (file.id, one.name) or is_path or f"/{file.member or inside}".endswith(f"/{text}")

    def _as_given(self, notebooks: Sequence[collect.Notebook]) -> dict[str, Lesson]:
        """Return the lessons, leaving out any exercise that did not exist yet when the class received its notebooks.

        Such an exercise is newer than both the results folder and all the submitted notebooks. The assignment in the
        LMS does not include its points, so the marks must not be scaled.
        """
        # Every added exercise is newer than the first release. For later ones, the carried marks show what they had.
        is_of_first_release = self._journal.get(FIRST_FORMAT, int) == 1
        answers = [(one, answer) for one in notebooks for answer in one.exercises]
        dropped = {answer.exercise for one, answer in answers if is_of_first_release or isinstance(one, Carried)}
        dropped -= {answer.exercise for _, answer in answers if not answer.is_waived}
        return {
            number: dataclasses.replace(one, exercises=tuple(each for each in one.exercises if each.id not in dropped))
            for number, one in self._counted.items()
        }

    def _complete_policy(self, filing: Filing, lessons: Mapping[str, Lesson]) -> None:
        """Add this run's new assignments and options to term.toml, and warn if they may not be what was meant."""
        # A run is about the lessons that its options choose, or else those in its downloads, or else the whole term's.
        lessons_in_run = set(map(lesson_of, self.chosen)) or filing.lessons_of(self._named or self._downloads)
        had_assignments = bool(self.policy.assignments)
        new_exercises: set[str] = set()
        for number in self._lessons_to_assign(filing, lessons, lessons_in_run):
            new_exercises.update(exercise.id for exercise in lessons[number].exercises)
        assign(self._file, self._lessons, self.chosen if self._options.only else new_exercises)
        policy = self._file.policy(self._lessons)

        if self.chosen:
            graded = [assignment for assignment in policy.assignments if assignment.ids & self.chosen]
        else:
            graded = [assignment for assignment in policy.assignments if lessons_in_run & assignment.parts.keys()]
        # An option such as --partial is stored for the graded assignments only, so that it changes no other week's
        # marks. In the term's first run, or in a run that names no work, it becomes the default for all.
        if had_assignments and (self._named or self.chosen):
            self._options.store_rules(self._file, policy, targets=graded)
        else:
            self._options.store_rules(self._file, policy, targets=None)
        self.policy = self._file.policy(self._lessons)

        self._warnings += self._about_shared_lessons(lessons_in_run, graded)
        self._warnings += self._about_exercises(policy.assignments, graded, lessons)

    def _lessons_to_assign(self, filing: Filing, lessons: Mapping[str, Lesson], lessons_in_run: set[str]) -> set[str]:
        """Return the lessons that this run adds to term.toml. An assignment gives 0 to those who did not submit it."""
        if self.chosen:  # The instructor has named them.
            return lessons_in_run - self.policy.lessons
        submitted_lessons = set(lessons_in_run)
        if self._file.is_new:  # The earlier downloads need their assignments in the new file too.
            submitted_lessons |= filing.lessons_of(self._downloads)
        # A few learners who work ahead assign nothing, and a lesson that the instructor has deleted does not return.
        new = submitted_lessons & filing.common_lessons()
        new -= set(self.ledger.assigned)
        # `lessons` includes the tour only if it is assigned already, or if `_as_workshop` has recognized a workshop.
        new |= set(filter(catalogue.is_stop, lessons))
        return new - self.policy.lessons

    def _about_shared_lessons(self, lessons_in_run: set[str], graded: Sequence[Assignment]) -> list[str]:
        """Return a warning for each lesson whose new work counts for several assignments, such as two milestones.

        The instructor may have forgotten ``--assignment``, so there is none if that was given, now or earlier.
        """
        if self.chosen or all(download.is_limited or download.not_for for download in self._named):
            return []
        warnings = []
        for number in sorted(lessons_in_run):
            names = [assignment.name for assignment in graded if number in assignment.parts]
            if len(names) > 1:
                warnings.append(
                    f"The work in {self._named[0].origin} counts for {' and '.join(names)}. "
                    "If it was submitted for only one of them, run the command again with --assignment NAME."
                )
        return warnings

    def _about_exercises(
        self, assignments: Sequence[Assignment], graded: Sequence[Assignment], lessons: Mapping[str, Lesson]
    ) -> list[str]:
        """Return a warning if the `graded` assignments have more or fewer exercises than the command suggests.

        They have more if ``--only`` names some of theirs. They have fewer if the command names only submissions, and
        none of the term's `assignments` includes some exercise of their lessons.
        """
        graded_exercises: set[str] = set()
        exercises_of_lessons: set[str] = set()
        for assignment in graded:
            graded_exercises |= assignment.ids
            for number in assignment.parts:
                exercises_of_lessons.update(exercise.id for exercise in lessons[number].exercises)
        unchosen = graded_exercises - self.chosen
        if self._options.only and unchosen:
            return [f"--only does not shrink an assignment, so term.toml still includes {', '.join(sorted(unchosen))}."]
        unassigned = exercises_of_lessons.difference(*(assignment.ids for assignment in assignments))
        if self._named and not self.chosen and unassigned:
            return [f"No assignment in term.toml includes {', '.join(sorted(unassigned))}."]
        return []

    def commit(self) -> None:
        """Store the run's additions. The policy comes first, so that no submission is ever marked without it."""
        self.lists.commit()
        self._file.save()
        self._downloads.commit()

    def gradebook(self, verdicts: Verdicts) -> Gradebook:
        """Return the gradebook for this term's policy and decisions."""
        now = datetime.datetime.now().astimezone()
        rosters = [self.lists[name] for name in self.lists.recent]
        return Gradebook(verdicts, self.policy, self.changes, now, rosters, self._tables)

    def _marks(self, filed: Filed, verdicts: Verdicts, finds_similar: bool = False) -> Results:
        """Return the marks. The last ones are used again until the work, the verdicts or the decisions are replaced."""
        last = self._computed
        is_same_work = last and last.filed is filed and last.gradebook.verdicts is verdicts
        if not (last and is_same_work and last.gradebook.changes is self.changes):
            gradebook = self.gradebook(verdicts)
            last = self._computed = _Computed(filed, gradebook, gradebook.results(filed))
        found = last.gradebook.with_similar(last.found) if finds_similar else last.found
        return deadlines.hold_back(anonymous.without_totals(found), self.questions)

    def has_passed_deadline(self, filed: Filed) -> bool:
        """Return whether a learner's deadline may have passed since the term was read, which changes marks."""
        now = datetime.datetime.now().astimezone()
        granted = {line.due for line in self.changes.table.lines.values()}
        for assignment, folders in filed.folders:
            in_lms = {extension for folder in folders.values() for extension in folder.extensions}
            for due in filter(None, map(assignment.rules.deadline, {None, *granted, *in_lms})):
                if self._read_at <= due + assignment.rules.grace <= now:
                    return True
        return False

    def use_choices(self, options: Options) -> None:
        """Replace the options after `read` by ones that differ only in the choices on the Export page."""
        self._options = options

    @property
    def is_unchecked(self) -> bool:
        """Whether the stored marks come from an earlier format's rules, so that `results` has to compare them."""
        return any(row.is_unchecked for rows in self.ledger.rows.values() for row in rows.values())

    def _answer_questions(self, filed: Filed, verdicts: Verdicts) -> None:
        """Write the decisions of `term.answers` into the table, all at once, so that an interruption loses none."""
        before = table = self.table_of_changes(self.changes_path)
        answerer = answers.Answerer(self.ledger, self._reconfirmed, filed.owners)
        lines: dict[Key, Cells] = {}
        contents = b""
        while edits := answerer.edits(self._marks(filed, verdicts), self.changes):
            for edit in edits:
                lines[edit.key] = edit.applied_to(lines.get(edit.key, before.lines.get(edit.key, {})))
            contents, table, changes = self.draft(before, lines)
            self.use_changes(changes)
            self.changes.decide(edits)
        if table.lines == before.lines:
            return
        self.save_bases(table)
        write_atomically(table.path, contents)
        for key in lines:
            self.reviewed.note(key, before.lines.get(key, {}), table.lines.get(key, {}))
        self._table = table
        if answerer.kept:
            self._warnings.append(answers.KEPT.format(table=table.path.name, marks="; ".join(answerer.kept)))

    def results(self, filed: Filed, verdicts: Verdicts) -> tuple[Results, list[Import]]:
        """Compute the marks and enter them into the ledger. Return them, and the files for the LMS."""
        if self._options.reconfirm or self.is_unchecked:
            self._answer_questions(filed, verdicts)
        found = self._marks(filed, verdicts, finds_similar=True)
        if self._table:
            self.reviewed.accept(self._losses(found), self._accepted.names, found)
            found = reviewed.hold_back(found, self._losses(found), self.changes_path)
        # A new line is bound to the work in the previous ledger, so that must not be replaced first.
        self.save_bases(self._table)
        ledger = self.ledger
        self._report_newcomers(found)
        found, imports = self._exported(found, ledger, filed, verdicts)
        decided = [paper for learner in found.learners for paper in learner.papers if any(paper.changes)]
        ids = {file.id for paper in decided for file in paper.submissions}
        ledger.pinned |= {key: lesson for key, lesson in self._certain.items() if key in ids}
        ledger.class_list = self.lists.name
        ledger.class_lists = self.lists.history
        ledger.recent_lists = self.lists.recent
        ledger.addressees = self.changes.addressees.found
        ledger.class_list_path = self.policy.class_list
        ledger.assigned = tuple(sorted(self.policy.lessons.union(ledger.assigned)))
        for path in filter(None, (self._path(one.rules.marks) for one in found.lessons)):
            mark_tables.create_if_missing(path)
        ledger.save(self._out)
        if self._table:
            self.reviewed.follow(self.reviewed.lines, self._table)
            self.reviewed.save()
        plan = summary.plan(self.policy)
        is_validation = not self._named and (not found.learners or self._journal.get(PLAN, str) != repr(plan))
        found = dataclasses.replace(
            found,
            problems=(*self._warnings, *found.problems),
            unresolved=(*map(str, self.questions), *found.unresolved),
            changes=ledger.history[self._journal.get(REPORTED, int) or 0 :],
            changes_file=str(self._path(self.policy.changes) or ""),
            known_warnings=self._journal.get(WARNINGS, tuple[str, ...]) or (),
            plan=plan if is_validation else (),
            needs_weights=len(plan) > 1 and any(one.rules.lms_deducts for one in self.policy.assignments),
        )
        return found, imports

    def _losses(self, found: Results) -> list[reviewed.Loss]:
        return self.reviewed.losses(self._table, self.changes, found.lessons) if self._table else []

    def _exported(
        self, found: Results, ledger: Ledger, filed: Filed, verdicts: Verdicts
    ) -> tuple[Results, list[Import]]:
        """Enter the marks into a ledger, and plan their export."""
        options = self._options
        sheets = moodle.worksheets(found, self._worksheets())
        for assignment in (one for one in found.lessons if one.name in sheets):
            zone = deadlines.zone_of(sheets[assignment.name].roster, assignment, self.policy)
            sheets[assignment.name] = sheets[assignment.name]._replace(zone=zone, date_order=self.policy.date_order)
        ledger.enter(found, datetime.datetime.now().astimezone())
        earlier_comments.adopt_exports(ledger, found, self._out)
        comments = earlier_comments.known(ledger, filed, verdicts, sheets)
        # The Export page repeats the marks that a gradebook lacks, but never the feedback that was sent.
        packs_all = options.repeat and options.chosen is None
        consent = Consent(self._accepted, options.chosen or {}, options.repeat, packs_all) if options.roster else None
        if self._is_old_gradebook:
            consent = None
            found = dataclasses.replace(found, unresolved=(*found.unresolved, wrong_gradebooks.OLD))
        if options.chosen is not None:
            found = dataclasses.replace(found, fallen=exporting.fallen(found, ledger))
        return exporting.planned(found, ledger, self.lists, sheets, comments, consent, self._out)

    def preview(
        self, filed: Filed, verdicts: Verdicts, assignments: Collection[str], losses: Sequence[reviewed.Loss]
    ) -> Results:
        """Return the marks that `results` would give for some assignments, and record nothing."""
        selected = [(one, folders) for one, folders in filed.folders if one.name in assignments]
        part = filed
        if len(selected) < len(filed.folders):
            # A table of marks can name a learner who is known only from another assignment.
            part = dataclasses.replace(filed, folders=selected, former=list(filed.owners.difference(filed.expected)))
        found = reviewed.hold_back(self._marks(part, verdicts), losses, self.changes_path)
        return dataclasses.replace(found, problems=(*self._warnings, *found.problems))

    def preview_export(self, found: Results, filed: Filed, verdicts: Verdicts) -> Results:
        """Return the comparison that `results` would make of all marks with the gradebook, and record nothing."""
        return self._exported(found, self.ledger.copy(), filed, verdicts)[0]

    def _report_newcomers(self, found: Results) -> None:
        """Warn about the zeros of new learners for assignments that were graded before they joined."""
        # An interrupted run has entered its newcomers into the ledger, but has not reported them.
        count = self._journal.get(REPORTED, int) or 0
        reported = self.ledger.history[:count]
        graded = {one.assignment for one in reported}
        unreported = {one.learner for one in self.ledger.history[count:] if one.is_new and one.assignment in graded}
        known = self.ledger.rows.keys() - unreported.difference(one.learner for one in reported)
        for assignment in found.lessons:
            zeros = [one for one, paper in found.papers(assignment) if not paper.files and not any(paper.changes)]
            names = [one.name for one in zeros if one.name not in known and not one.is_anonymous]
            if names and assignment.exercises and assignment.name in self.ledger.rules:
                self._warnings.append(
                    f"These learners are new in the class, and get 0 for {assignment.name} unless you excuse them: "
                    f"{some(names)}."
                )

    def _worksheets(self) -> list[tuple[Roster, set[str]]]:
        """Return Moodle's worksheets, the latest first, each with the IDs of the downloads that it came with."""
        names = [name for name in (self.lists.name, *reversed(self.lists.history)) if self.lists[name].worksheet]
        sources = {name: {one.id for one in self._downloads if name in one.worksheets} for name in names}
        numbers = {name: {entry.id for entry in self.lists[name].entries} for name in sources}

        def inherited(name: str) -> set[str]:
            """Return the downloads of the assignment whose participant numbers a worksheet without a download has."""
            return {key for other in sources if numbers[name] & numbers[other] for key in sources[other]}

        return [(self.lists[name], ids or inherited(name)) for name, ids in sources.items()]

    def reported(self, found: Results) -> None:
        """Note that the reports are complete. After an interruption, the next run reports the same changes."""
        if written := {row.key for row in found.differences if row.is_written}:
            self.ledger.unfinished = tuple(key for key in self.ledger.unfinished if key not in written)
            self.ledger.save(self._out)
        if found.known_warnings != tuple(found.warnings):
            self._journal.put(WARNINGS, found.warnings)
        if self._journal.get(PLAN, str) != (plan := repr(summary.plan(self.policy))):
            self._journal.put(PLAN, plan)
        if self._journal.get(REPORTED, int) != len(self.ledger.history):
            self._journal.put(REPORTED, len(self.ledger.history))


def _has_work(one: submitted.Submission) -> bool:
    """Return whether a submission is a started notebook, or a damaged one of a known lesson."""
    return bool(one.begun if isinstance(one, collect.Notebook) else one.lesson)
