"""Grade a class: collect the submissions, judge the answers, and write the results.

    python3 -m labsupport grade SUBMISSIONS... --out RESULTS

RESULTS/journal.jsonl records the finished work, so the same command resumes after an interruption.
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
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from pathlib import Path

from labsupport import environment, formats, services
from labsupport.checks.run import CHECK_FAILED
from labsupport.errors import LearnerError
from labsupport.grading import collect, migration
from labsupport.grading.assembly import editions
from labsupport.grading.assembly.assemble import Pristine
from labsupport.grading.execution.orders import Runner, Settings
from labsupport.grading.execution.pool import Pool
from labsupport.grading.fingerprint import fingerprint
from labsupport.grading.gradebook import Gradebook, Options
from labsupport.grading.intake import instructor, roster
from labsupport.grading.intake.names import printable
from labsupport.grading.intake.reader import load_lessons
from labsupport.grading.intake.submissions import Owner
from labsupport.grading.journal import FIRST_FORMAT, SEED, Journal
from labsupport.grading.judging import Judge
from labsupport.grading.remote import addresses
from labsupport.grading.reports import canvas, exports, pages, tables
from labsupport.grading.results import Paper, Results
from labsupport.grading.sandbox import sandbox
from labsupport.grading.verdicts import Verdicts
from labsupport.node.verdict import Outcome
from labsupport.view.cards import Table


def grade(places: Sequence[str], out: Path, options: Options, progress: Callable[[int, int], None]) -> Results:
    """Grade a class and write all results into a folder.

    Args:
        places: Folders, archives and notebooks.
        out: The results folder, which also holds the journal.
        progress: Called with the number of judged answers and their total.

    Raises:
        LearnerError: There is nothing to grade, or an option or a table is not understood.
        SetupError: A program that a lesson needs cannot be installed.
        ServiceError: With `options.broker`, the servers or the workers do not respond.
    """
    modules, problems = load_lessons(options.modules)
    exercises = [exercise.id for one in modules.values() for exercise in one.lesson.exercises]
    chosen = _known(options.only, exercises, "exercise") or exercises
    lessons = {one.lesson.number: one.only(chosen) for one in modules.values()}
    asked = _known(options.lessons, lessons, "lesson")
    if options.only and not asked:
        asked = [number for number, one in lessons.items() if one.lesson.exercises]
    class_list = roster.read(options.roster) if options.roster else roster.NO_ROSTER
    canvas.validate_choices(options.canvas_columns, lessons, class_list)
    weaknesses = sandbox.weaknesses()
    settings = Settings(tuple(modules), isolated=not weaknesses)
    course = fingerprint(settings.modules)
    servers = addresses.parse(options.broker, options.results, options.tls_ca) if options.broker else None
    with migration.opened(out) as journal, contextlib.ExitStack() as pools:
        changes = instructor.read_changes(out, options.changes)
        seed = _seed(journal, options.seed)
        remote = _remote_pool(servers, course, journal, resume=not options.once_more) if servers else None
        pool: Runner = pools.enter_context(Pool(settings, options.jobs))
        notebooks, refused, expected, warnings = collect.read(
            places, out, lessons.values(), class_list, changes.assigned, pool, journal, course, options.submitter
        )
        if not notebooks and not refused:
            do = f"pass a folder, a zip file or notebooks; files in the results folder {out} are ignored"
            raise LearnerError(f"No submissions were found in {', '.join(places)}.", do=do)
        candidates = collect.candidates(notebooks, asked, refused)
        owners = {owner for owner, _ in candidates} | {one.hand_in.owner for one in refused}
        once_more = _named(options.once_more, owners)
        graded = _as_assigned({number: lessons[number] for number in asked or lessons}, notebooks, journal)
        verdicts = Verdicts(graded, journal, seed, course)
        if remote:
            pools.close()
            pool = pools.enter_context(remote)
            # This machine's missing protections do not matter: submitted code runs only on remote workers, which always
            # have a sandbox.
            weaknesses = []
        to_judge = [one for versions in candidates.values() for one in versions]
        again = {one.digest for one in to_judge if one.owner in once_more}
        judge = Judge(verdicts, timeout_s=options.timeout_s, cell_s=options.cell_s, is_remote=remote is not None)
        judge.judge(to_judge, pool, progress, again=again, replace_outdated=options.regrade)
        pools.close()
        gradebook = Gradebook(verdicts, options, changes, class_list)
        found = gradebook.results(candidates, refused, expected, [*problems, *warnings], weaknesses)
        found = migration.review_new_late_penalties(out, found)
        notes = migration.replace_earlier_results(out, found)
        found = dataclasses.replace(found, problems=(*notes, *found.problems), changes_file=str(options.changes or ""))
        found = exports.write(found, out, class_list, options.canvas_columns, options.scale)
        tables.write(found, out)
        pages.write(found, out)
    return found


def _seed(journal: Journal, chosen: int | None) -> int:
    """Return the seed for this grading run, and record it in the journal.

    The seed is `chosen` if that is given, or else the seed of the previous grading run, or else a random one.
    """
    previous = journal.get(SEED, int)
    seed = next(seed for seed in (chosen, previous, secrets.randbelow(10**6)) if seed is not None)
    if seed != previous:
        journal.put(SEED, seed)
    return seed


def _remote_pool(
    servers: addresses.Servers, course: str, journal: Journal, resume: bool
) -> contextlib.AbstractContextManager[Runner]:
    environment.add("celery")
    # This import comes late, because the line above may have just installed Celery.
    from labsupport.grading.remote.pool import RemotePool

    return RemotePool(servers, course, journal, resume)


def _as_assigned(
    lessons: Mapping[str, Pristine], notebooks: Iterable[collect.Notebook], journal: Journal
) -> dict[str, Pristine]:
    """Return the lessons, leaving out any exercise that did not exist yet when the class received its notebooks.

    Such an exercise is newer than both the results folder and all the submitted notebooks.

    The assignment in the LMS does not include that exercise's points, so the marks must not be scaled.
    """
    first_format = journal.get(FIRST_FORMAT, int) or formats.RESULTS.current
    newer = {exercise for edition in editions.EDITIONS if first_format <= edition.format for exercise in edition.lacks}
    answers = [answer for notebook in notebooks for answer in notebook.exercises if answer.exercise in newer]
    dropped = {one.exercise for one in answers} - {one.exercise for one in answers if not one.is_waived}
    return {
        number: one.only({exercise.id for exercise in one.lesson.exercises} - dropped)
        for number, one in lessons.items()
    }


def _named(names: Sequence[str], owners: Collection[Owner]) -> set[Owner]:
    """Return the learners with these names or IDs."""
    known = {name for owner in owners for name in (owner.name, owner.id) if name}
    wanted = set(_known([printable(name) for name in names], known, "learner"))
    return {owner for owner in owners if wanted & {owner.name, owner.id}}


def _known(asked: Sequence[str], known: Collection[str], what: str) -> list[str]:
    if unknown := sorted(set(asked) - set(known)):
        raise LearnerError(f"There is no {what} {', '.join(unknown)}.", do=f"choose from {', '.join(sorted(known))}")
    return list(asked)


# ------------------------------------------------------------------------------------------------ the command


def main(arguments: argparse.Namespace) -> int:
    """Run the ``grade`` command. Return 0 if all marks are final, or 1 if the instructor must review something."""
    from rich.console import Console
    from rich.progress import MofNCompleteColumn, Progress

    for kind in services.kinds():
        # Unset the variable that selects an external server, because submitted code must never reach such a server.
        os.environ.pop(kind.pin.variable, None)
    names = {field.name for field in dataclasses.fields(Options)}
    options = Options(**{name: value for name, value in vars(arguments).items() if name in names})
    if not options.broker:
        if options.results or options.tls_ca:
            print("Warning: --results and --tls-ca have no effect without --broker.", file=sys.stderr)
        _confirm_missing_protections(allowed=getattr(arguments, "allow_unsandboxed", False))
    print("Press Ctrl-C to stop. Running the same command again resumes the grading.", file=sys.stderr)
    columns = (*Progress.get_default_columns(), MofNCompleteColumn())
    with Progress(*columns, console=Console(file=sys.stderr)) as bar:
        task = bar.add_task("grading exercises", total=None)
        found = grade(
            arguments.places, arguments.out, options, lambda done, of: bar.update(task, completed=done, total=of)
        )
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")  # The terminal's encoding may lack the letters of a name.
    if arguments.json:
        print(json.dumps(found.as_json(), indent=1, ensure_ascii=False))
    else:
        _show(found, arguments.out)
    return int(found.needs_review)


def _confirm_missing_protections(allowed: bool) -> None:
    """Warn before any submitted code runs without a sandbox. On a terminal, ask whether to continue.

    Raises:
        LearnerError: The instructor declined.
    """
    weaknesses = sandbox.weaknesses()
    for weakness in weaknesses:
        print(f"Warning: {weakness}", file=sys.stderr)
    if weaknesses and not allowed and sys.stdin is not None and sys.stdin.isatty() and sys.stderr.isatty():
        print("Run the submitted code without these protections? [y/N] ", end="", file=sys.stderr, flush=True)
        if sys.stdin.readline().strip().lower() not in ("y", "yes"):
            raise LearnerError(
                "Nothing was graded, and no submitted code was run.",
                do="enable the sandbox as the warning describes, or pass --allow-unsandboxed to grade without it",
            )


def _show(found: Results, out: Path) -> None:
    rows = []
    for learner in found.learners:
        papers = [learner.paper(lesson.number) for lesson in found.lessons]
        total = "undecided" if learner.open else f"{learner.points:g} of {learner.of}"
        rows.append([learner.name, *map(_cell, papers), total])
    print(Table("", ["learner", *(lesson.number for lesson in found.lessons), "points"], rows))
    # These lines can quote submitted text, so `printable` removes any terminal control characters.
    for line in (*found.weaknesses, *found.warnings):
        print(f"! {printable(line)}")
    print(f"Graded with seed {found.seed}. The results are in {out}; start with {out / 'index.html'}")
    if not found.needs_review:
        print("All submissions were graded.")
        return
    print("Please review:")
    for line in found.unresolved:
        print(f"- {printable(line)}")
    for reason, learners in pages.open_by_reason(found).items():
        print(f"- {printable('; '.join(learner.name for learner in learners))}: {printable(reason)}")
    if found.open:
        table = found.changes_file or out / instructor.CHANGES
        print(
            f"Undecided marks are not exported. To decide one, add a line to {table} with the "
            "learner, the lesson and the points to add (0 confirms the mark), and run the same command again."
        )
    if any(mark.verdict.summary.startswith(CHECK_FAILED) for mark in found.marks):
        print("A check raised an exception. If it is your own, correct it, and run the same command with --regrade.")
    if any(mark.verdict.outcome is Outcome.UNKNOWN and mark.code for mark in found.marks):
        print("To repeat a check that gave no result, run the same command with --learner NAME.")


def _cell(paper: Paper | None) -> str:
    if paper is None:
        return ""
    if paper.open:
        return "undecided"
    return "excused" if paper.excused else f"{paper.points} of {paper.of}"
