"""Keep a term's marks in memory and in step with its results folder, and store decisions there.

Every change happens under the lock that ``grade`` takes, after the folder has been compared with what is in memory. A
decision is on the disk before it is confirmed. Reading a term takes seconds, so a changed line recomputes only the
assignments that it affects, and an export writes the marks that it has shown unless one of their inputs has changed.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import tempfile
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import locked, write_atomically
from labsupport.instructor.grading import bases, collect, fingerprint, grade, journal, migration, record_paths, totals
from labsupport.instructor.grading.decisions import Edit
from labsupport.instructor.grading.execution.pool import Pool
from labsupport.instructor.grading.gradebook import Filed
from labsupport.instructor.grading.intake import instructor
from labsupport.instructor.grading.intake.changes_table import Cells, ChangesTable, Key
from labsupport.instructor.grading.intake.names import sort_key
from labsupport.instructor.grading.options import Options
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.results import Learner, Paper, Results
from labsupport.instructor.grading.review import listings
from labsupport.instructor.grading.term import reviewed
from labsupport.instructor.grading.term.downloads import Downloads
from labsupport.instructor.grading.term.record import Term
from labsupport.instructor.grading.term.submitted import short_hash
from labsupport.instructor.grading.verdicts import Verdicts

FileState = tuple[int, int, int] | None
FileStates = list[FileState]


class Given(NamedTuple):
    """A gradebook that the instructor has chosen on the Export page."""

    name: str
    contents: bytes


class Busy(LearnerError):
    """Raised while another process has locked the results folder."""


class Desk:
    """An open results folder. Use it inside `current`.

    Attributes:
        owners, assignments: The term's learners and assignments by name, including those without marks.
        folders, papers: The work and the marks by assignment and learner.
        verdicts: The verdicts on record.
        notices: The results of the last complete computation, for the lines that fit no learner.
        losses: The values that the review has written, and that the table no longer has.
        work: Changes whenever the submissions on record do.
        given: The gradebook for the next export. It enters the record only with that export.
        exported: The results in the exported files, or None if those may be out of date.
        has_unexported: Whether a decision was stored since the last export.
    """

    term: Term
    table: ChangesTable
    assignments: dict[str, Assignment]

    def __init__(self, out: Path, modules: Sequence[str] = ()) -> None:
        if not (out / record_paths.LEDGER).is_file():
            raise LearnerError(f"{out} holds no graded term.", do=f"run grade SUBMISSIONS --out {out} first")
        self.out = out
        self._modules = modules
        self._extra = PolicyFile(out).get("extra")
        self._load_course()
        self._inputs: list[Path] = []
        self._table_state: FileStates = []
        self._record_state: FileStates | None = None
        self._before_reading: dict[Path, FileState] = {}
        self._awaits_reading = False
        self._compared: Results | None = None
        self.given: Given | None = None
        self.exported: Results | None = None
        self.has_unexported = False

    @contextlib.contextmanager
    def current(self, only_files: bool = False) -> Iterator[None]:
        """Lock the folder, and catch up with what other processes have changed. Raise `Busy` if one still runs.

        Args:
            only_files: Whether the caller only lists or sends files. The record that an export has written is not read
                until something needs its marks.
        """

        def refuse() -> None:
            raise Busy(f"A grading run or an export is using {self.out}.", do="try again when it has finished")

        with locked(self.out, on_busy=refuse), disk_errors_explained("updating the results folder", self.out):
            self._compared = None
            if self._record_state != _states(self._inputs):
                self._load()
            elif self._awaits_reading:
                if self._table_state != self._states_of(self.table.path):
                    self._load()
                elif not only_files:
                    self._load_exported()
            elif self.term.has_passed_deadline(self.filed):
                self._load()
            elif self._table_state != (state := self._states_of(self.table.path)):
                before = self.term.reviewed.lines
                self.term.reviewed = reviewed.Reviewed(self.out)
                noted = _differing(before, self.term.reviewed.lines)
                stored = bases.read(self.out)
                noted |= {
                    (topic.learner, topic.scope)
                    for topic, basis in stored.items()
                    if self.term.bases.get(topic) != basis
                }
                self.term.bases = stored
                self._apply(self.term.table_of_changes(self.table.path), self.term.read_changes(), noted)
                self._table_state = state
            yield

    def _states_of(self, table: Path) -> FileStates:
        return _states([table, self.out / record_paths.REVIEWED, self.out / record_paths.BASES])

    def _load_course(self) -> None:
        self._course = grade.load_course(self.out, self._modules)
        self._code = list(fingerprint.code_files(self._course.settings.modules).values())
        self._code_state = _states(self._code)
        listings.task.cache_clear()

    def _follow_course(self) -> None:
        """Use the course that ``grade`` would load now. An older one has other points, and misjudges verdicts' age."""
        is_same_folder = PolicyFile(self.out).get("extra") == self._extra
        if is_same_folder and not self._course.has_changed():
            return
        if not is_same_folder or _states(self._code) != self._code_state:
            raise LearnerError(
                "The course's code has changed since this review started. Your saved decisions are kept.",
                do="stop the review with Ctrl-C, and start it again",
            )
        self._load_course()

    def _load(self) -> None:
        """Read the whole record, and compute its marks. Those of an earlier format are exported first."""
        self._read()
        if self.term.is_unchecked:
            self._write()
            self._load_exported()
            return
        self.papers: dict[str, dict[str, Paper]] = {name: {} for name in self.assignments}
        self._compute(self.assignments)
        self._record_state = _states(self._inputs)

    def _load_exported(self) -> None:
        """Read the record that the last export has written, because the decisions that follow are based on it."""
        exported = None if self.term.has_passed_deadline(self.filed) else self.exported
        self._load()
        self.exported = exported

    def _read(self) -> None:
        """Read the whole record. The pool only parses files that the journal lacks; no answer is run."""
        is_outdated = self._record_state != _states(self._inputs)
        # An editor does not take the lock, so it can change a file while this runs.
        watched = [] if is_outdated else [*self._inputs, self.table.path]
        self._before_reading = dict(zip(watched, _states(watched), strict=True))
        self._record_state = None
        self._awaits_reading = False
        self._compared = None
        self.exported = None
        self._follow_course()
        course = self._course
        if is_outdated:  # Otherwise the verdicts that the journal has decoded are still valid.
            self._journal = migration.prepared(self.out)
        stored = self._journal
        with Downloads(self.out) as downloads, Pool(course.settings, 0) as pool:
            with self._options({}) as options:
                self.term = Term(self.out, options, course.lessons, stored, downloads)
            path = self.term.changes_path
            self._table_state = self._states_of(path)
            self.table = self.term.table_of_changes(path)
            self.term.add(())
            self._digests = downloads.digests()
            self._use(self.term.read(self._files(pool), ()))
        self.verdicts = Verdicts(course.pristine, stored, stored.get(journal.SEED, int) or 0, course.fingerprint)
        self._require_verdicts(self.assignments)
        policy = self.term.policy
        names = [journal.FILE_NAME, record_paths.LEDGER, "term.toml", record_paths.DOWNLOADS, policy.class_list]
        names += [one.rules.marks for one in policy.assignments]
        names += [name for name in (instructor.CHANGES, instructor.WORKBOOK) if name != path.name]
        self._inputs = [self.out / name for name in names if name]

    def _is_as_read(self) -> bool:
        """Return whether reading the record again would give the same term."""
        before = self._before_reading
        return bool(before) and _states(before) == list(before.values()) and not self._course.has_changed()

    def _write(self) -> None:
        """Export the term that was read last."""
        self._record_state = None
        self._before_reading = {}
        self._compared = None
        self.term.commit()
        exported = grade.write_reports(self.term, self.filed, self.verdicts, self._course, self.out)
        self.papers = {name: _by_learner(exported, one) for name, one in self.assignments.items()}
        self.given = None
        self.exported = exported
        self._awaits_reading = True
        self._table_state = self._states_of(self.table.path)
        self._record_state = _states(self._inputs)

    @contextlib.contextmanager
    def _options(self, chosen: Mapping[str, str]) -> Iterator[Options]:
        """Yield the options of an export with the gradebook `given`, which the instructor has just downloaded."""
        if not self.given:
            yield Options(chosen=chosen)
            return
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, self.given.name)
            path.write_bytes(self.given.contents)
            try:
                yield Options(roster=path, repeat=True, chosen=chosen)
            except LearnerError as error:
                raise LearnerError(str(error).replace(str(path), path.name)) from None

    def _files(self, pool: Pool) -> collect.Files:
        course = self._course
        return collect.Files(pool, self._journal, course.pristine.values(), course.fingerprint, self._digests)

    def _use(self, filed: Filed) -> None:
        self.filed = filed
        self.owners = {one.name: one for one in sorted(filed.owners, key=lambda one: (sort_key(one.name), one))}
        self.ranks = {name: rank for rank, name in enumerate(self.owners)}
        assignments = [*self.term.policy.assignments, *(one for one, _ in filed.folders)]
        self.assignments = {one.name: one for one in assignments}
        self.folders = {one.name: own for one, own in filed.folders}
        self.work = short_hash(sorted({one.hand_in.id for _, one in filed.submissions}))

    def _refile(self, changes: instructor.Changes) -> set[str]:
        """File the submissions under the authors that `changes` names. Return the assignments whose inputs differ."""
        before = {name: self._basis(name) for name in self.assignments}
        with Pool(self._course.settings, 0) as pool:
            self._use(self.term.refile(changes, self._files(pool)))
        self.papers = {name: self.papers.get(name, {}) for name in self.assignments}
        changed = {name for name in self.assignments if self._basis(name) != before.get(name)}
        self._require_verdicts(changed)
        return changed

    def _basis(self, name: str) -> list[object]:
        """Return everything on which an assignment's marks depend, apart from the cells of its decisions."""
        assignment = self.assignments[name]
        own = scopes(assignment)
        rows = {learner: rows[name] for learner, rows in self.term.ledger.rows.items() if name in rows}
        addressed = self.term.changes.addressed
        lines = {key: names for key, names in addressed.items() if instructor.split_scope(key[1])[0] in own}
        learners = self.filed.owners if assignment.rules.marks else self.filed.expected
        return [assignment, self.folders.get(name), rows, lines, learners]

    def _require_verdicts(self, names: Collection[str]) -> None:
        part = dataclasses.replace(self.filed, folders=[pair for pair in self.filed.folders if pair[0].name in names])
        notebooks = self.term.gradebook(self.verdicts).to_judge(part, self.filed.owners)
        for notebook, answer in self.verdicts.answers(notebooks):
            if not answer.missing and not self.verdicts.stored(notebook, answer.exercise):
                raise LearnerError(
                    f"Some answers to {answer.exercise} have not been judged yet.",
                    cause="grading was interrupted, or term.toml, the course or your tests have changed",
                    do=f"run grade --out {self.out}, and then continue the review",
                )

    def _compute(self, names: Collection[str]) -> None:
        self.losses = self.term.reviewed.losses(self.table, self.term.changes, self.assignments.values())
        found = self.term.preview(self.filed, self.verdicts, names, self.losses)
        for name in names:
            self.papers[name] = _by_learner(found, self.assignments[name])
        if len(names) == len(self.assignments):
            self.notices = found

    def _apply(
        self,
        table: ChangesTable,
        changes: instructor.Changes,
        renewed: Collection[Key] = (),
        edits: Sequence[Edit] = (),
    ) -> None:
        """Recompute the marks that the differences between `table` and the previous table affect."""
        old = self.table.lines
        new = table.lines
        keys = _differing(old, new).union(renewed)
        affected = set()
        if changes.authors != self.term.changes.table.authors:
            state, self._record_state = self._record_state, None  # After an error, everything is read again.
            affected = self._refile(changes)
            self._record_state = state
        else:
            self.term.use_changes(changes)
        self.term.changes.decide(edits)
        self.table = table
        self._before_reading = {}
        self._compared = None
        self.exported = None
        # Only a complete computation finds the lines that fit no learner.
        may_resolve = bool(self.notices.unresolved) and (bool(affected) or not keys <= new.keys())
        decided = [key for key in keys if {*old.get(key, ()), *new.get(key, ())} != {"belongs_to"}]
        touched = {instructor.split_scope(scope)[0] for _, scope in decided}
        losses = [*self.losses, *self.term.reviewed.losses(table, self.term.changes, self.assignments.values())]
        touched |= {instructor.split_scope(loss.key[1])[0] for loss in losses if loss.key in keys}
        affected |= {name for name, one in self.assignments.items() if may_resolve or touched & scopes(one)}
        self._compute(affected)

    def save(
        self,
        lines: Mapping[Key, Cells],
        edits: Sequence[Edit] = (),
        restored: Sequence[bases.Entry] = (),
        noted: Mapping[Key, reviewed.Line | None] | None = None,
    ) -> None:
        """Store these lines, or raise `LearnerError` and store none.

        Args:
            edits: The decisions in them that the instructor has just made on the present work.
            restored: The bases of the lines that an undo brings back.
            noted: The records that an undo brings back, so that a value which was lost is lost again.
        """
        path = self.table.path
        before = path.read_bytes()
        contents, table, changes = self.term.draft(self.table, lines)
        write_atomically(path, contents)
        state = _states([path])
        record = self.term.reviewed
        try:
            for key in lines:
                record.note(key, self.table.lines.get(key, {}), table.lines.get(key, {}))
            for key, line in (noted or {}).items():
                if line and reviewed.missing_from(line, table.lines.get(key, {})):
                    record.put(key, line)
            self.term.bases.update(restored)
            self._apply(table, changes, lines, edits)
            record.follow(lines, table)
            self.term.save_bases(table)
            record.save()
        except (LearnerError, OSError):
            self._record_state = None
            write_atomically(path, before)
            raise
        self._table_state = [*state, *self._states_of(path)[1:]]
        self.has_unexported = True

    def set_removed(self, submission: str, description: str | None) -> None:
        """Stop counting a submission, as ``--remove`` does. With None, count it again."""
        file = PolicyFile(self.out)
        if description is None:
            file.delete("removed", submission)
        else:
            file.set("removed", submission, value=description)
        file.save()
        self.has_unexported = True
        self._load()

    def use_gradebook(self, given: Given | None) -> None:
        """Read the term with a gradebook, which can bring learners, excuses and extensions. Nothing is stored."""
        self.given = given
        try:
            self._load()
        except LearnerError:
            self.given = None
            raise

    def compared(self) -> Results:
        """Return what an export would find and write, without any choice."""
        if not self._compared:
            found = self.term.preview(self.filed, self.verdicts, self.assignments, self.losses)
            self._compared = self.term.preview_export(found, self.filed, self.verdicts)
        return self._compared

    def standing(self) -> Results:
        """Return the present marks for the page that begins an export, without the warnings of a whole computation."""
        learners = tuple(one for one in map(self.learner, self.owners) if one.papers)
        assignments = tuple(one for name, one in self.assignments.items() if self.papers[name])
        found = dataclasses.replace(self.notices, learners=learners, lessons=assignments, problems=(), unresolved=())
        return self.term.preview_export(found, self.filed, self.verdicts)

    def export(self, chosen: Mapping[str, str]) -> None:
        """Enter the marks into the ledger, and write all reports."""
        if not self._is_as_read():
            self._read()
        with self._options(chosen) as options:
            self.term.use_choices(options)
        self._write()
        self.has_unexported = False

    def learner(self, name: str) -> Learner:
        """Return a learner with all marks and the term total."""
        papers = tuple(own[name] for own in self.papers.values() if name in own)
        total = totals.total(papers, self.term.policy, datetime.datetime.now().astimezone())
        unfiled = tuple(one.why for one in self.filed.unfiled if one.hand_in.owner.name == name)
        owner = self.owners[name]
        return Learner(name, owner.id, papers, owner.listed, owner.is_group, unfiled, total)


def scopes(assignment: Assignment) -> set[str]:
    """Return the values of the column lesson that affect an assignment."""
    return {"", assignment.name, *assignment.parts, *assignment.ids}


def _by_learner(found: Results, assignment: Assignment) -> dict[str, Paper]:
    return {one.name: paper for one, paper in found.papers(assignment)}


def _differing(old: Mapping[Key, object], new: Mapping[Key, object]) -> set[Key]:
    return {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}


def _states(paths: Iterable[Path]) -> FileStates:
    found = [path.stat() if path.exists() else None for path in paths]
    return [(one.st_ino, one.st_size, one.st_mtime_ns) if one else None for one in found]
