"""Grade a class: add the submissions to the term's record, judge the new answers, and write the reports.

    python3 -m labsupport grade SUBMISSIONS... --out RESULTS

`grading.term` describes the record. The same command resumes after an interruption.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import io
import json
import os
import secrets
import sys
from collections.abc import Callable, Collection, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport import environment, services
from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.instructor.grading import collect, early_stops, migration, outputs, review_advice
from labsupport.instructor.grading.execution.orders import Runner, Settings
from labsupport.instructor.grading.execution.pool import Pool
from labsupport.instructor.grading.fingerprint import fingerprint
from labsupport.instructor.grading.gradebook import Filed
from labsupport.instructor.grading.intake.names import Match
from labsupport.instructor.grading.intake.submissions import Owner, index_of
from labsupport.instructor.grading.journal import SEED, Journal
from labsupport.instructor.grading.judging import Judge
from labsupport.instructor.grading.options import Options, known
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.instructor.grading.remote import addresses
from labsupport.instructor.grading.reports import differences, exports, pages, register, summary, tables
from labsupport.instructor.grading.reports.stamps import Stamps
from labsupport.instructor.grading.reports.upload import some
from labsupport.instructor.grading.results import NOT_LISTED, Paper, Results
from labsupport.instructor.grading.sandbox import confinement, sandbox, users
from labsupport.instructor.grading.term.downloads import Downloads
from labsupport.instructor.grading.term.record import Term
from labsupport.instructor.grading.verdicts import SECRET_SEEDS, Verdicts
from labsupport.lessons import catalogue
from labsupport.node.verdict import Cause, Outcome
from labsupport.processes import garbage
from labsupport.questions.question import BY_HAND
from labsupport.submissions import records
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.file_names import printable
from labsupport.submissions.reader import load_lessons
from labsupport.view.cards import Table

MAX_PRINTED_CHANGES = 50


class NoConsent(LearnerError):
    """Submitted code would have to run without a sandbox, and the instructor has not agreed to that."""


class Course(NamedTuple):
    """The lessons by number, any problems with loading them, and the protections that this machine lacks."""

    pristine: dict[str, Pristine]
    problems: Sequence[str]
    weaknesses: tuple[str, ...]
    settings: Settings
    fingerprint: str

    @property
    def lessons(self) -> dict[str, Lesson]:
        return {number: one.lesson for number, one in self.pristine.items()}

    def has_changed(self) -> bool:
        """Return whether the course's files were edited, moved or deleted after it was loaded."""
        try:
            return fingerprint(self.settings.modules) != self.fingerprint
        except FileNotFoundError:
            return True


def load_course(out: Path, names: Sequence[str], has_extra: bool = False) -> Course:
    """Load the lessons in the modules `names`, or else all. Unless `has_extra`, add the folder that term.toml names."""
    if not has_extra and isinstance(extra := PolicyFile(out).get("extra"), str) and extra:
        catalogue.add_instructors_folder((out / extra).resolve())
    modules, problems = load_lessons(names)
    weaknesses = tuple(sandbox.weaknesses())
    settings = Settings(tuple(modules), isolated=not weaknesses, landlock_abi=confinement.usable_abi())
    weaknesses += tuple(users.root_warnings(isolated=settings.isolated))
    pristine = {one.lesson.number: one for one in modules.values()}
    return Course(pristine, problems, weaknesses, settings, fingerprint(settings.modules))


def grade(places: Sequence[str], out: Path, options: Options, progress: Callable[[int, int], None]) -> Results:
    """Grade a class and write all results into a folder.

    Args:
        places: Folders, archives and notebooks to add. Without any, the marks on record are computed again.
        out: The results folder, which also holds the journal.
        progress: Called with the number of judged answers and their total.

    Raises:
        LearnerError: There is nothing to grade, or an option or a table is not understood.
        SetupError: A program that a lesson needs cannot be installed.
        ServiceError: With `options.broker`, the servers or the workers do not respond.
    """
    course = load_course(out, options.modules, has_extra=bool(options.extra))
    lessons = course.lessons
    options.exercises(lessons, PolicyFile(out).policy(lessons))  # A mistake is reported before the folder is touched.
    servers = addresses.parse(options.broker, options.results, options.tls_ca) if options.broker else None
    with migration.opened(out) as journal, Downloads(out) as downloads, contextlib.ExitStack() as pools:
        term = Term(out, options, lessons, journal, downloads)
        remote = _remote_pool(servers, course.fingerprint, journal, resume=not options.once_more) if servers else None
        term.add(places)
        pool: Runner = pools.enter_context(Pool(course.settings, options.jobs))
        files = collect.Files(pool, journal, course.pristine.values(), course.fingerprint, downloads.digests())
        filed = term.read(files, places)
        once_more = _named(options.once_more, filed.owners)
        verdicts = Verdicts(course.pristine, journal, _seed(journal, options.seed), course.fingerprint)
        judge = Judge(verdicts, timeout_s=term.policy.timeout, cell_s=options.cell_s, is_remote=remote is not None)
        regraded = term.in_focus if options.regrade else ()
        selected, others = _split(term.gradebook(verdicts).to_judge(filed, once_more, regraded), term.in_focus)
        again = {one.digest for one in selected if one.owner in once_more}
        if options.needs_consent and (judge.outstanding(others) or judge.outstanding(selected, again, options.regrade)):
            raise NoConsent(
                "Nothing was graded, and no submitted code was run, because this machine has no sandbox.",
                do="enable the sandbox as the warning describes, or pass --allow-unsandboxed to grade without it",
            )
        if verdicts.seed != journal.get(SEED, int):
            journal.put(SEED, verdicts.seed)
        with disk_errors_explained("writing the term's record", out):
            term.commit()
        if remote:
            pools.close()
            pool = pools.enter_context(remote)
            # This machine's missing protections do not matter: submitted code runs only on remote workers, which always
            # have a sandbox.
            course = course._replace(weaknesses=())
        if others:
            judge.judge(others, pool, progress)
        judge.judge(selected, pool, progress, again=again, replace_outdated=options.regrade)
        pools.close()
        return write_reports(term, filed, verdicts, course, out)


def write_reports(term: Term, filed: Filed, verdicts: Verdicts, course: Course, out: Path) -> Results:
    """Enter the marks into the ledger, and write the exports, the tables and the pages."""
    with disk_errors_explained("writing the results", out):
        found, imports = term.results(filed, verdicts)
        problems = (*course.problems, *found.problems, *outputs.back_up_changed(out, term.ledger.names))
        found = dataclasses.replace(found, problems=problems, weaknesses=course.weaknesses)
        stamps = Stamps(out, version=f"{course.fingerprint} {found.seed}")
        with outputs.replacing_tables(out, term.ledger.names):
            found = exports.write(found, out, imports, term.ledger.names, stamps)
            tables.write(found, out, stamps)
            register.write(
                filed.submissions, [*filed.unfiled, *filed.ignored], term.ledger.history, term.ledger.versions, out
            )
        pages.write(found, out, stamps)
        stamps.save()
        outputs.remember(out, term.ledger.names)
        term.reported(found)
    return found


def _split(
    notebooks: Sequence[collect.Notebook], exercises: Collection[str]
) -> tuple[list[collect.Notebook], list[collect.Notebook]]:
    """Return the notebooks with only their answers to `exercises`, and with only their other answers."""
    selected = []
    others = []
    for one in notebooks:
        if answers := [answer for answer in one.exercises if answer.exercise in exercises]:
            selected.append(records.replace(one, exercises=answers))
        if answers := [answer for answer in one.exercises if answer.exercise not in exercises]:
            others.append(records.replace(one, exercises=answers))
    return selected, others


def _seed(journal: Journal, chosen: int | None) -> int:
    """Return the seed for this grading run.

    The seed is `chosen` if that is given, or else the seed of the previous grading run, or else a random one.
    """
    previous = journal.get(SEED, int)
    return next(seed for seed in (chosen, previous, SECRET_SEEDS + secrets.randbelow(SECRET_SEEDS)) if seed is not None)


def _remote_pool(
    servers: addresses.Servers, course: str, journal: Journal, resume: bool
) -> contextlib.AbstractContextManager[Runner]:
    environment.add("celery")
    # This import comes late, because the line above may have just installed Celery.
    from labsupport.instructor.grading.remote.pool import RemotePool

    return RemotePool(servers, course, journal, resume)


def _named(names: Sequence[str], owners: Collection[Owner]) -> set[Owner]:
    """Return the learners with these names or IDs."""
    index = index_of(owners if names else ())
    found = {name: index.find(printable(name), Match.WORD_ORDER)[1] for name in names}
    known([name for name in names if not found[name]], [owner.name for owner in owners], "learner")
    return {owner for matches in found.values() for owner in matches}


# ------------------------------------------------------------------------------------------------ the command


@garbage.rarely_collected()
def main(arguments: argparse.Namespace) -> int:
    """Run the ``grade`` command. Return 0 if all marks are final, or 1 if the instructor must review something."""
    for kind in services.kinds():
        # Unset the variable that selects an external server, because submitted code must never reach such a server.
        os.environ.pop(kind.pin.variable, None)
    names = {field.name for field in dataclasses.fields(Options)}
    options = Options(**{name: value for name, value in vars(arguments).items() if name in names})
    if not options.broker:
        if options.results or options.tls_ca:
            print("Warning: --results and --tls-ca have no effect without --broker.", file=sys.stderr)
        if not _report_sandbox() and not getattr(arguments, "allow_unsandboxed", False):
            options = dataclasses.replace(options, needs_consent=True)
    print("Press Ctrl-C to stop. Running the same command again resumes the grading.", file=sys.stderr)
    found = _grade_with_consent(arguments.places, arguments.out, options)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")  # The terminal's encoding may lack the letters of a name.
    if arguments.json:
        print(json.dumps(found.as_json(), indent=1, ensure_ascii=False))
        with contextlib.redirect_stdout(sys.stderr):
            _show_changes(found, arguments.out)
            _show_export(found, arguments.out)
    else:
        _show(found, arguments.out)
        _show_export(found, arguments.out)
    return int(found.needs_review)


@contextlib.contextmanager
def _progress_display() -> Iterator[Callable[[int, int], None]]:
    """Yield a function that updates a progress bar. Without a terminal, print only the final count."""
    if not sys.stderr.isatty():
        counts: list[str] = []
        yield lambda done, total: counts.append(f"{done}/{total}")
        if counts and counts[-1] != "0/0":
            print("grading exercises", counts[-1], file=sys.stderr)
        return
    from rich.console import Console
    from rich.progress import MofNCompleteColumn, Progress

    with Progress(*Progress.get_default_columns(), MofNCompleteColumn(), console=Console(file=sys.stderr)) as bar:
        task = bar.add_task("grading exercises", total=None)
        yield lambda done, total: bar.update(task, completed=done, total=total, visible=total > 0)


def _report_sandbox() -> bool:
    """Print the protections that this machine lacks, and return whether it has a sandbox of either kind."""
    weaknesses = sandbox.weaknesses()
    for warning in users.root_warnings(isolated=not weaknesses):
        print(f"Warning: {warning}", file=sys.stderr)
    if weaknesses and confinement.usable_abi():
        print("Sandbox:", *weaknesses, file=sys.stderr)
        return True
    for weakness in weaknesses:
        print(f"Warning: {weakness}", file=sys.stderr)
    return not weaknesses


def _grade_with_consent(places: Sequence[str], out: Path, options: Options) -> Results:
    """Grade with a progress bar. If that needs the instructor's consent, ask on the terminal, and start again."""
    try:
        return _grade_with_progress(places, out, options)
    except NoConsent:
        if not _has_terminal():
            raise
        print("Run the submitted code without a sandbox? [y/N] ", end="", file=sys.stderr, flush=True)
        if sys.stdin.readline().strip().lower() not in ("y", "yes"):
            raise
    return _grade_with_progress(places, out, dataclasses.replace(options, needs_consent=False))


def _grade_with_progress(places: Sequence[str], out: Path, options: Options) -> Results:
    with _progress_display() as progress:
        return grade(places, out, options, progress)


def _has_terminal() -> bool:
    return sys.stdin is not None and sys.stdin.isatty() and sys.stderr.isatty()


def _show(found: Results, out: Path) -> None:
    """Print the marks, how they have changed, the warnings, and last what the instructor should do next."""
    if found.plan:
        print(Table("Create these assignments in your LMS:", summary.PLAN_HEADER, found.plan))
        if found.needs_weights:
            print(summary.WEIGHTS_IN_CANVAS)
    if found.learners:
        print(_table_of_marks(found))
        if found.has_totals and found.lms_deducts:
            print(f"Each total is {found.before_penalties}.")
    if found.learners or found.changes:
        _show_changes(found, out)
    _show_warnings(found)
    if flags := early_stops.flagged(found):
        names = printable(some(list(map(str, flags))))
        print(f"Flagged answers, which look complete but stop at an early stage: {names}.")
        print("A small mistake may have cost most of their points, so read them in the review before you import.")
    if found.learners or found.needs_review:
        print(f"Graded with seed {found.seed}. The results are in {out}, with an overview in index.html.")
    _show_next_step(found, out)


def _table_of_marks(found: Results) -> Table:
    """Return a row for each learner, with a column for each assignment, the sum of the points, and the term total."""
    assignments = [assignment.number for assignment in found.lessons]
    header = ["learner", *assignments, "points"]
    if found.has_totals:
        header.append("total")
    rows = []
    for learner in found.learners:
        cells = [_cell(learner.paper(assignment)) for assignment in assignments]
        points = f"{learner.points:g} of {learner.of}"
        if learner.lacks_only_written:
            points += " so far"
        elif learner.open:
            points = "undecided"
        row = [learner.name, *cells, points]
        if found.has_totals:
            note = f" ({NOT_LISTED})" if learner.has_left else ""
            row.append("" if learner.percent is None else f"{learner.percent:g}%{note}")
        rows.append(row)
    return Table("", header, rows)


def _show_warnings(found: Results) -> None:
    """Print the new warnings. Every run covers the whole term, so those that the last run showed are only counted."""
    repeated = set(found.known_warnings).intersection(found.warnings)
    lines = found.warnings
    if not confinement.usable_abi():  # With Landlock there is a sandbox, whose limits `_report_sandbox` has stated.
        lines = [*found.weaknesses, *lines]
    for line in lines:
        if line not in repeated:
            # A line can quote submitted text, so `printable` removes any terminal control characters.
            print(f"! {printable(line)}")
    if repeated:
        print(f"Earlier warnings that still apply: {len(repeated)}. The class page lists them.")


def _show_next_step(found: Results, out: Path) -> None:
    """Print what remains to be done: nothing, only the marking of written answers, or the review of a list."""
    review = review_advice.command_for(out)
    if found.unresolved or set(pages.open_by_reason(found)) - {BY_HAND}:
        _show_queue(found, review)
    elif found.open:
        # Every written answer waits for its mark, so a list of their learners would point out nothing.
        left = sum(len(paper.unmarked) for _, paper in found.all_papers if paper.open)
        print(f"All tests have run. Written answers left to mark: {left}.")
        print(f"To mark them, and then download the exports, run: {review}")
    elif found.learners:
        print("All submissions were graded.")
        if not found.differences:  # Otherwise this run was an export, and `_show_export` says what to do.
            print(f"To read the answers, give partial credit and download the exports, run: {review}")
    else:
        print(f"There are no marks yet. See {out / 'term.toml'}.")


def _show_queue(found: Results, review_command: str) -> None:
    """Print each reason for a review with its learners, and then the ways to settle them."""
    print("Please review:")
    for line in found.unresolved:
        print(f"- {printable(line)}")
    for reason, learners in pages.open_by_reason(found).items():
        names = "; ".join(learner.name for learner in learners)
        print(f"- {printable(names)}: {printable(reason)}")
    # The next run judges an answer without a verdict again, so these two cases may need no decision.
    if any(mark.verdict.cause is Cause.CHECK_RAISED for mark in found.marks):
        print("A check raised an exception. If it is your own, correct it, and run the same command again.")
    if any(mark.verdict.outcome is Outcome.UNKNOWN and mark.code and not mark.is_by_hand for mark in found.marks):
        print("To repeat a check that gave no result, run the same command again.")
    if found.open:
        print(f"Undecided marks are not exported. To decide them in your browser, run: {review_command}")


def _show_changes(found: Results, out: Path) -> None:
    changed = [one for one in found.changes if not one.is_new]
    new = len(found.changes) - len(changed)
    print(f"New marks: {new}. Changed marks: {len(changed)}." if found.changes else "No mark has changed.")
    for one in changed[:MAX_PRINTED_CHANGES]:
        print(printable(f"  {one.learner}, {one.assignment}: {one.before} -> {one.after}: {one.why}"))
    if len(changed) > MAX_PRINTED_CHANGES:
        print(f"  {out / register.HISTORY} lists the others.")


def _show_export(found: Results, out: Path) -> None:
    """Print the rows that differ from the gradebook, and then every file that remains to be imported."""
    differing = differences.by_assignment(found)
    header = ["learner", f"{found.system} now", "new mark", "exported", "why"]
    for rows in differing.values():
        cells = []
        for row in rows:
            present = differences.present(row, found.system)
            cells.append([row.person, present, f"{row.new:g}", differences.action(row, found.system), row.why])
        print()
        print(Table(differences.heading(rows, found.system), header, [list(map(printable, row)) for row in cells]))
    if differing:
        print()
    elif found.differences:
        exception = ", except in the rows that you have left" if differences.left(found) else ""
        print(f"{found.system} already has every decided mark{exception}.")
    review = review_advice.command_for(out)
    if differences.possible_penalties(found):
        print(f"To leave Canvas's late penalties as they are, press one button under Export in: {review}")
        print("To replace such a value, name its mark as --accept LEARNER:ASSIGNMENT.")
    if any(row.is_unchosen for row in found.differences):
        print(
            f"To lower or replace a mark in {found.system}, add --accept LEARNER, or choose under Export in: {review}"
        )
    for line in (*found.deletions, *found.reminders):
        print(printable(line))
    if earlier := [one.name for one in found.exports if not one.is_new and one.name.endswith(".csv")]:
        print(printable(f"From earlier exports, to import only if you have not done so yet: {', '.join(earlier)}."))
    for export in (one for one in found.exports if one.is_new):
        print(printable(f"{out / export.name}: {export.description}"))
    if any(one.is_new for one in found.exports):
        print("If you review first, import only the files of the review's export.")


def _cell(paper: Paper | None) -> str:
    if paper is None:
        return ""
    if paper.open == [BY_HAND]:
        return f"{paper.points} of {paper.of} so far"
    if paper.open:
        return "undecided"
    return "excused" if paper.excused else f"{paper.points} of {paper.of}"
