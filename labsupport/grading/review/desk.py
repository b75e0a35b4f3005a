"""Keep a term's marks in memory and in step with its results folder, and store decisions there.

Every change happens under the lock that ``grade`` takes, after the folder has been compared with what is in memory. A
decision is on the disk before it is confirmed. Reading a term takes seconds, so a changed line recomputes only the
assignments that it affects.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import re
import tempfile
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import locked, write_atomically
from labsupport.grading import collect, fingerprint, grade, journal, migration, totals
from labsupport.grading.execution.pool import Pool
from labsupport.grading.gradebook import Filed
from labsupport.grading.intake import instructor
from labsupport.grading.intake.changes_table import DECISION_COLUMNS, Cells, ChangesTable, Key
from labsupport.grading.intake.names import sort_key
from labsupport.grading.options import Options
from labsupport.grading.policy.file import PolicyFile
from labsupport.grading.policy.rules import Assignment
from labsupport.grading.reports import imports
from labsupport.grading.results import Learner, Paper, Results
from labsupport.grading.review import listings
from labsupport.grading.term import ledger, reviewed
from labsupport.grading.term.downloads import Downloads
from labsupport.grading.term.record import Shown, Term
from labsupport.grading.term.submitted import short_hash
from labsupport.grading.verdicts import Verdicts

FileStates = list[tuple[int, int, int] | None]
Bindings = dict[str, tuple[str, ...] | None]  # See `Ledger.rebind`.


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
        exported: The results in the exported files, or None if those may be out of date.
        has_unexported: Whether a decision was stored since the last export.
    """

    def __init__(self, out: Path, modules: Sequence[str] = ()) -> None:
        if not (out / ledger.FILE_NAME).is_file():
            raise LearnerError(f"{out} holds no graded term.", do=f"run grade SUBMISSIONS --out {out} first")
        self.out = out
        self._modules = modules
        self._extra = PolicyFile(out).get("extra")
        self._load_course()
        self._inputs: list[Path] = []
        self._table_state: FileStates = []
        self._record_state: FileStates | None = None
        self.exported: Results | None = None
        self.has_unexported = False

    @contextlib.contextmanager
    def current(self) -> Iterator[None]:
        """Lock the folder, and catch up with what other processes have changed. Raise `Busy` if one still runs."""

        def refuse() -> None:
            raise Busy(f"A grading run or an export is using {self.out}.", do="try again when it has finished")

        with locked(self.out, on_busy=refuse), disk_errors_explained("updating the results folder", self.out):
            if self._record_state != _states(self._inputs):
                self._load()
            elif self._table_state != (state := self._states_of(self.table.path)):
                before = self.term.reviewed.lines
                self.term.reviewed = reviewed.Reviewed(self.out)
                noted = _differing(before, self.term.reviewed.lines)
                self._apply(self.term.table_of_changes(self.table.path), self.term.read_changes(), noted)
                self._table_state = state
            yield

    def _states_of(self, table: Path) -> FileStates:
        return _states([table, self.out / reviewed.FILE_NAME])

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

    def _load(self, export: imports.Ask | None = None) -> None:
        """Read the whole record. The pool only parses files that the journal lacks; no answer is run.

        Args:
            export: If given, all reports are written, and this answers the questions about earlier imports.
        """
        is_outdated = self._record_state != _states(self._inputs)
        self._record_state = None
        self.exported = None
        self._follow_course()
        course = self._course
        if is_outdated:  # Otherwise the verdicts that the journal has decoded are still valid.
            self._journal = migration.prepared(self.out)
        stored = self._journal
        with Downloads(self.out) as downloads, Pool(course.settings, 0) as pool:
            self.term = Term(self.out, Options(), course.lessons, stored, downloads)
            path = self.term.changes_path
            self._table_state = self._states_of(path)
            self.table = self.term.table_of_changes(path)
            self.term.add(())
            self._digests = downloads.digests()
            self._use(self.term.read(self._files(pool), ()))
        self.verdicts = Verdicts(course.pristine, stored, stored.get(journal.SEED, int) or 0, course.fingerprint)
        self._require_verdicts(self.assignments)
        if export:
            self.term.commit()
            self.exported = grade.write_reports(self.term, self.filed, self.verdicts, course, self.out, export)
            self.term.recall(self.filed)
            self.term.use_changes(self.term.read_changes())
        self.papers: dict[str, dict[str, Paper]] = {name: {} for name in self.assignments}
        self._compute(self.assignments)
        policy = self.term.policy
        names = [journal.FILE_NAME, ledger.FILE_NAME, "term.toml", "record/downloads", policy.class_list]
        names += [one.rules.marks for one in policy.assignments]
        names += [name for name in (instructor.CHANGES, instructor.WORKBOOK) if name != path.name]
        self._inputs = [self.out / name for name in names if name]
        self._record_state = _states(self._inputs)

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

    def _refile(self, changes: instructor.Adjustments) -> set[str]:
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
        found = self.term.preview(self.filed, self.verdicts, names, reviewed.holds(self.losses, self.table.path))
        for name in names:
            self.papers[name] = {one.name: paper for one, paper in found.papers(self.assignments[name])}
        if len(names) == len(self.assignments):
            self.notices = found

    def _apply(self, table: ChangesTable, changes: instructor.Adjustments, renewed: Collection[Key] = ()) -> None:
        """Recompute the marks that the differences between `table` and the previous table affect."""
        old = self.table.lines
        new = table.lines
        keys = _differing(old, new).union(renewed)
        affected = set()
        if changes.authors != self.term.changes.authors:
            state, self._record_state = self._record_state, None  # After an error, everything is read again.
            affected = self._refile(changes)
            self._record_state = state
        else:
            self.term.use_changes(changes)
        self.table = table
        self.exported = None
        # Only a complete computation finds the lines that fit no learner.
        may_resolve = bool(self.notices.unresolved) and (bool(affected) or not keys <= new.keys())
        decided = [key for key in keys if {*old.get(key, ()), *new.get(key, ())} != {"belongs_to"}]
        touched = {instructor.split_scope(scope)[0] for _, scope in decided}
        losses = [*self.losses, *self.term.reviewed.losses(table, self.term.changes, self.assignments.values())]
        touched |= {instructor.split_scope(loss.key[1])[0] for loss in losses if loss.key in keys}
        affected |= {name for name, one in self.assignments.items() if may_resolve or touched & scopes(one)}
        self._compute(affected)

    def bindings(self, keys: Iterable[Key]) -> Bindings:
        """Return the work that the decisions in these lines are bound to."""
        identities = [one for key in keys for one in self.term.changes.identities(key, DECISION_COLUMNS)]
        # Until the next run, a renamed line's binding is stored only under its former name.
        identities += self.term.changes.under_former_names(identities, self.term.changes)
        return {one: self.term.ledger.decisions.get(one) for one in identities}

    def inherited(self, lines: Mapping[Key, Cells]) -> Bindings:
        """Return the `bindings` with which these lines, which have each lost a value, concern the same work as now."""
        if not lines:
            return {}
        _, changes = self._parsed(self.table.edited(lines))
        present = self.term.changes.bindings
        found: Bindings = {}
        for key in lines:
            # A decision's identity includes its values, so the rest of the line would count as newly written.
            before, after = (one.identities(key, ("mark", "late")) for one in (self.term.changes, changes))
            found |= {new: present.get(old) for old, new in zip(before, after, strict=False) if new != old}
        return found

    def _remarks(self, changes: instructor.Adjustments, table: ChangesTable, keys: Iterable[Key]) -> Bindings:
        """Return the `bindings` with which a comment that outlasts the rest of its line settles nothing.

        Otherwise, taking the mark from a doubtful answer would let its comment make a 0 final.
        """
        found: Bindings = {}
        for key in keys:
            is_unchanged = table.lines.get(key, {}).get("comment") == self.table.lines.get(key, {}).get("comment")
            if is_unchanged and changes.is_comment_decisive(key) and not self.term.changes.is_comment_decisive(key):
                found[changes.remark(key)] = ()
        return found

    def save(
        self,
        lines: Mapping[Key, Cells],
        renewed: Mapping[Key, Collection[str]],
        shown: Mapping[Key, Shown],
        restored: Bindings,
        noted: Mapping[Key, reviewed.Line | None] | None = None,
    ) -> None:
        """Store these lines, or raise `LearnerError` and store none.

        Args:
            renewed: The columns in which the instructor has just decided on the present work. The same value may have
                been used before, for other work.
            shown: See `Term.renew`.
            restored: The `bindings` of lines that an undo brings back, or that are kept for new work.
            noted: The records that an undo brings back, so that a value which was lost is lost again.
        """
        path = self.table.path
        before = {one: one.read_bytes() for one in (path, self.out / ledger.FILE_NAME)}
        contents = self.table.edited(lines)
        table, changes = self._parsed(contents)
        if lost := [name for (name, scope), cells in lines.items() if cells and (name, scope) not in table.lines]:
            raise LearnerError(f"{path.name} cannot hold the name {lost[0]!r}.", do="rename the file, and grade it")
        remarks = {} if noted is not None else self._remarks(changes, table, lines)  # An undo brings its own.
        write_atomically(path, contents)
        state = _states([path])
        record = self.term.reviewed
        try:
            for key in lines:
                record.note(key, self.table.lines.get(key, {}), table.lines.get(key, {}))
            for key, line in (noted or {}).items():
                if line and reviewed.missing_from(line, table.lines.get(key, {})):
                    record.put(key, line)
            if self.term.renew(changes, renewed, shown):
                self._record_state = _states(self._inputs)
            self._rebind(remarks | restored)
            self._apply(table, changes, lines)
            self._bind_lateness(lines)
            record.follow(lines, table, changes)
            record.save()
        except (LearnerError, OSError):
            self._record_state = None
            for file, original in before.items():
                write_atomically(file, original)
            raise
        self._table_state = [*state, *_states([record.path])]
        self.has_unexported = True

    def _rebind(self, bound: Bindings) -> None:
        if self.term.ledger.rebind(self.out, bound, accepted={}):
            self._record_state = _states(self._inputs)

    def _bind_lateness(self, lines: Mapping[Key, Cells]) -> None:
        """Bind times and waivers to the previewed work. Otherwise ``grade`` would include its new submissions."""
        changes = self.term.changes
        timed = [
            one for key, cells in lines.items() for one in changes.identities(key, {"late", "submitted"} & {*cells})
        ]
        if timed:
            previewed = changes.bindings
            self._rebind({one: previewed[one] for one in timed if previewed.get(one)})

    def _parsed(self, contents: bytes) -> tuple[ChangesTable, instructor.Adjustments]:
        """Read a draft of the table as ``grade`` would, so that a mistake never reaches the real file."""
        with tempfile.TemporaryDirectory() as folder:
            draft = Path(folder, self.table.path.name)
            draft.write_bytes(contents)
            try:
                table = self.term.table_of_changes(draft)
                changes = self.term.read_changes(draft)
            except LearnerError as error:
                raise LearnerError(re.sub(rf"{re.escape(str(draft))}, line \d+:? ", "", str(error))) from None
        table.path = self.table.path
        return table, changes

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

    def export(self, ask: imports.Ask) -> None:
        """Enter the marks into the ledger, and write all reports. If `ask` raises an exception, neither happens."""
        self._load(export=ask)
        self.has_unexported = False

    def learner(self, name: str) -> Learner:
        """Return a learner with all marks and the term total."""
        papers = tuple(own[name] for own in self.papers.values() if name in own)
        total = totals.total(papers, self.term.policy, datetime.datetime.now().astimezone())
        unfiled = tuple(one.why for one in self.filed.unfiled if one.hand_in.owner.name == name)
        return Learner(name, self.owners[name].id, papers, unfiled=unfiled, total=total)


def scopes(assignment: Assignment) -> set[str]:
    """Return the values of the column lesson that affect an assignment."""
    return {"", assignment.name, *assignment.parts, *assignment.ids}


def _differing(old: Mapping[Key, object], new: Mapping[Key, object]) -> set[Key]:
    return {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}


def _states(paths: Iterable[Path]) -> FileStates:
    found = [path.stat() if path.exists() else None for path in paths]
    return [(one.st_ino, one.st_size, one.st_mtime_ns) if one else None for one in found]
