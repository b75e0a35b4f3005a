"""Generate the learners' notebooks from the solved ones, reproducibly.

`conversion` removes a notebook's solutions, and `edition` packs the generated notebooks with the rest of the course.
`structure` validates an edit in solutions/, and `edits` protects one in lessons/.
"""

from __future__ import annotations

import argparse
import contextlib
import datetime
import pathlib
import sys
from collections.abc import Callable, Mapping

from labsupport import locations
from labsupport.documents import additions, backups, conflicts, conversion, edition_files, resuming
from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import write_atomically
from labsupport.instructor.edition import (
    edition,
    edits,
    glossary,
    handout,
    inclusion,
    missing,
    opening,
    planning,
    selection,
    structure,
    term,
)
from labsupport.instructor.edition.shelf import Shelf
from labsupport.lessons import catalogue, omissions, route

ROOT = locations.COURSE
SOLUTIONS, LESSONS = catalogue.SOLUTIONS, ROOT / "lessons"


def outdated() -> dict[pathlib.Path, str | None]:
    """Find the outdated generated files. Map each path to its correct text, or to None if it should be removed.

    If an instructor's own lessons have been added, only those are considered, and no file is removed.
    """
    if checks := catalogue.extra_checks():
        # This import comes late, because `extra` imports nbformat, which the grading processes do not need.
        from labsupport.instructor.edition import extra

        return _differing(extra.notebooks(checks))
    wanted = _course_notebooks()
    wanted[LESSONS / edition_files.GLOSSARY] = glossary.page(sorted(SOLUTIONS.glob("*.ipynb")))
    if (plan := ROOT / planning.PAGE).exists():
        wanted[plan] = planning.page(plan)
    return _differing(wanted)


def _course_notebooks() -> dict[pathlib.Path, str | None]:
    """Return the text of the record of omissions and of each generated notebook, or None if its source is gone."""
    record = structure.omissions_of(SOLUTIONS).text()
    lessons = (*catalogue.lessons(), *catalogue.TOUR)
    names = [*edits.last_generated(ROOT), *(f"{lesson.notebook}.ipynb" for lesson in lessons)]
    gone = dict.fromkeys(LESSONS / name for name in names if name.endswith(".ipynb"))
    notebooks = {LESSONS / name: conversion.generate(path) for name, path in locations.notebooks_in(SOLUTIONS).items()}
    return {**gone, **notebooks, ROOT / omissions.FILE: record}


def _differing(wanted: Mapping[pathlib.Path, str | None]) -> dict[pathlib.Path, str | None]:
    present = {path: path.read_text("utf-8", errors="replace") for path in wanted if path.exists()}
    return {path: text for path, text in wanted.items() if present.get(path) != text}


def main(args: argparse.Namespace, with_solutions: Callable[[term.Term], term.Term] | None = None) -> int:
    """Run ``release``: generate lessons/ from solutions/. ``--for-learners DIR`` also builds the learners' edition.

    With ``--check``, only report the outdated files, and return 1 if there are any. `with_solutions` adds to the
    edition's term its dates, and the solutions that it hands out.
    """
    checks = catalogue.extra_checks()
    if checks and args.for_learners and not SOLUTIONS.is_dir():
        raise LearnerError(
            "--for-learners needs a clone of the course, and this copy has no solved notebooks.",
            do=f"run it in a clone, or leave the option out and give learners the folder {checks.parent}",
        )
    if not checks and not SOLUTIONS.is_dir():
        raise LearnerError(
            "This copy of the course has no solved notebooks.",
            do="pass --extra FOLDER to generate your own lessons, or run this command in a clone of the course",
        )
    numbers = getattr(args, "lessons", None)
    term_file = getattr(args, "term", None)
    if (numbers is not None or term_file) and not args.for_learners:
        option = "--term" if term_file else "--lessons"
        raise LearnerError(f"{option} selects the lessons of a learners' edition.", do="add --for-learners DIR")
    wanted = None if numbers is None else ",".join(numbers)
    catalogue.chosen_lessons(wanted)  # A mistake is reported before any file changes.
    root = checks.parents[1] if checks else ROOT
    conflicts.require_resolved(root)
    choice = included(args, root)
    changes = outdated()
    chosen = None
    if getattr(args, "check", False):
        command = f"python3 -m labsupport release{f' --extra {root}' if checks else ''}"
        problems = [f"{_shown(path, root)} is outdated: run {command}" for path in changes]
        if problems:
            print(*problems, sep="\n", file=sys.stderr)
            return 1
        if not args.for_learners:
            chosen = selection.Selection(ROOT)
            for line in selection.report(chosen.shelf, chosen.final()):
                print(line)
    else:
        _apply(changes, root)
        _report_mentions()
    if not changes:
        print(f"{_shown(root / 'lessons', root)}/ is up to date")
    if args.for_learners:
        manifest = edition_files.read_manifest(args.for_learners)
        if manifest and wanted is None and not term_file:
            # A renewal adds only the lessons that the command names. Every edition has the tour.
            present = [one.number for one in catalogue.lessons() if edition.file_of(one) in manifest]
            wanted = ",".join(present) or catalogue.TOUR_NAME
        _write_edition(args.for_learners, wanted, term_file, root, with_solutions, choice)
    else:
        _report_missing_files(chosen)
    return 0


def follow_course(may_write: bool) -> None:
    """Generate the course's own lessons if their sources were edited. Call this before adding an instructor's folder.

    Answers in lessons/ are no reason to, because an edition is made from the solved notebooks.
    """
    if catalogue.extra_checks() or not SOLUTIONS.is_dir():
        return
    conflicts.require_resolved(ROOT)
    changes = outdated()
    if not may_write:
        if ROOT / omissions.FILE in changes:
            raise LearnerError(
                "Exercises of the course's own lessons were deleted or restored since the last release.",
                do="run the command without --check",
            )
        return
    try:
        with_work = edits.files_with_work(changes, ROOT)
    except LearnerError as error:
        if ROOT / omissions.FILE in changes:
            raise
        print(f"warning: {error}")
        return
    last = {LESSONS / name: text for name, text in edits.last_generated(ROOT).items()}
    if any(path not in with_work or last.get(path, text) != text for path, text in changes.items()):
        _apply(changes, ROOT)


def _report_missing_files(chosen: selection.Selection | None) -> None:
    """Warn about the files that an edition of all lessons would lack. Its files may already be `chosen`."""
    with contextlib.suppress(LearnerError):  # It stops only a command that hands files out.
        chosen = chosen or selection.Selection(ROOT, is_draft=True)
        files = {name: edition_files.for_learners(name, data) for name, data in chosen.files.items()}
        for line in missing.warnings(chosen.shelf, files):
            print(line)


def included(args: argparse.Namespace, root: pathlib.Path) -> inclusion.Choice:
    """Return the files that ``--include`` names now or has named before. `root` has the lessons to generate."""
    manifest = edition_files.read_manifest(args.for_learners) if args.for_learners else {}
    return inclusion.choose(getattr(args, "include", ()), args.for_learners, manifest, Shelf(ROOT, root))


def _apply(changes: Mapping[pathlib.Path, str | None], root: pathlib.Path) -> None:
    """Write and remove generated files, after copying those that may contain somebody's work."""
    for path, copy in backups.back_up(edits.files_with_work(changes, root), root).items():
        print(f"copied {_shown(path, root)} to {_shown(copy, root)}, because it may contain your work")
        if changes[path] is not None:
            name = path.relative_to(root / "lessons")
            source = f"solutions/{name}" if path.suffix == ".ipynb" else "the lessons' key terms in solutions/"
            print(f"  to change what learners get, edit {source}")
    for path in additions.record(changes):
        print(f"wrote {path}; keep it, so that earlier notebooks lose no points for the new exercise")
    additions.record_wordings(changes, edits.last_generated(root))
    deleted_before = omissions.read(root).deleted
    _write(changes, root)
    if root / omissions.FILE in changes:
        catalogue.refresh()
        _write(outdated(), root)  # The planning tables count the remaining exercises.
    _report_obstacles(changes, root)
    edits.remember(root, [edition_files.GLOSSARY, *locations.notebooks_in(root / "solutions")])
    for exercise_id in sorted(omissions.read(root).deleted - deleted_before):
        print(f"exercise {exercise_id} was deleted, so it no longer counts, even in work that is already graded")


def _report_mentions() -> None:
    """Name the cells that refer to a deleted exercise, for as long as they do."""
    for exercise_id in sorted(omissions.read(ROOT).deleted):
        solved = SOLUTIONS / f"{catalogue.lesson(exercise_id.partition('.')[0]).notebook}.ipynb"
        for cell in structure.mentions(exercise_id, conversion.shared_cells(solved)) if solved.is_file() else ():
            print(f"in {solved.name}, {conversion.describe(cell)} still refers to the deleted exercise {exercise_id}")


def _report_obstacles(changes: Mapping[pathlib.Path, str | None], root: pathlib.Path) -> None:
    """Warn about the cells of the changed notebooks that keep a learner from resuming at an exercise."""
    for name, solved in locations.notebooks_in(root / "solutions").items():
        if changes.get(root / "lessons" / name):
            for obstacle in resuming.obstacles(conversion.with_solutions(catalogue.solved_text(solved))):
                print(f"warning: in {name}, {obstacle}")


def _write(changes: Mapping[pathlib.Path, str | None], root: pathlib.Path) -> None:
    for path, text in changes.items():
        with disk_errors_explained("writing the lessons", path):
            if text is None:
                path.unlink()
            else:
                path.parent.mkdir(parents=True, exist_ok=True)
                write_atomically(path, text, durable=False)
        print(f"{'removed' if text is None else 'wrote'} {_shown(path, root)}")


def _shown(path: pathlib.Path, root: pathlib.Path) -> pathlib.Path:
    """Return a file's name for a message. An instructor's lessons/ must not be taken for the course's."""
    return path.relative_to(root) if root == ROOT else path


def _write_edition(
    folder: pathlib.Path,
    wanted: str | None,
    term_file: pathlib.Path | None,
    root: pathlib.Path,
    with_solutions: Callable[[term.Term], term.Term] | None,
    choice: inclusion.Choice,
) -> None:
    lessons, plan = term.read(term_file) if term_file else ([], term.of_edition(folder))
    if with_solutions:
        plan = with_solutions(plan)
    named = catalogue.chosen_lessons(wanted) if wanted is not None or not term_file else []
    earlier = edition_files.read_manifest(folder)
    now = datetime.datetime.now(datetime.timezone.utc)
    lessons = opening.released([*lessons, *named], named, plan, earlier, now)
    files = edition.write(folder, lessons, plan, choice)
    print(f"wrote {len(files)} files to {folder} and {folder}.zip")
    if wanted is not None or term_file:
        given = [lesson.number for lesson in catalogue.lessons() if edition.file_of(lesson) in files]
        kind = f"{'the tour, and then ' * route.leads_with_tour(folder)}lesson{'s' * (len(given) > 1)}"
        print(f"the edition has {kind} {', '.join(given)}" if given else "the edition has only the tour")
    for line in opening.summary(plan, files, now):
        print(line)
    others = [one for one in catalogue.lessons() if not any(each.exercises_in(one) for each in plan.assignments)]
    if earlier and (absent := [one.number for one in others if edition.file_of(one) not in files]):
        print(f"it leaves out {', '.join(absent)}; to add a lesson, name it with --lessons or in your term")
    if practice := omissions.read(folder).unassigned:
        print(f"these exercises are labeled as not assigned: {', '.join(sorted(practice))}")
    for line in selection.report(Shelf(ROOT, root), files, remedy="add --include PATH", included=choice.names):
        print(line)
    if choice.inherited and choice.remembered:
        for names in selection.by_folder(choice.remembered):
            print(f"kept {names} from the previous edition")
        print(f"to withdraw those files, repeat the command with --include {inclusion.NONE}")
    withdrawn = [name for name in earlier.keys() - files.keys() if not name.startswith("labsupport/")]
    for names in selection.by_folder(withdrawn):
        print(f"the edition no longer has {names}")
    for line in (*handout.summary(plan), *missing.warnings(Shelf(ROOT, root), files)):
        print(line)
