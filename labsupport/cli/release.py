"""Run ``release``, and choose the solutions that it hands out, which depends on the grader's deadlines."""

from __future__ import annotations

import argparse
import dataclasses
import datetime
import functools
import sys
from pathlib import Path

from labsupport.documents import conflicts
from labsupport.errors import LearnerError
from labsupport.instructor.edition import edits, handout, questions, release, selection, term
from labsupport.instructor.edition.question_files import Names
from labsupport.instructor.edition.shelf import Shelf
from labsupport.instructor.edition.term import Term
from labsupport.lessons import catalogue
from labsupport.processes import garbage

NEEDS_AN_EDITION = "--include adds files to a learners' edition."


@garbage.rarely_collected()
def main(arguments: argparse.Namespace) -> int:
    """Run the ``release`` command."""
    if arguments.term and arguments.for_learners and not arguments.extra:
        arguments.extra = term.extra_folder(arguments.term)
    if arguments.solutions and not arguments.for_learners:
        raise LearnerError("--solutions adds solutions to a learners' edition.", do="add --for-learners DIR")
    if arguments.include and not (arguments.for_learners or arguments.extra):
        raise LearnerError(NEEDS_AN_EDITION, do="add --for-learners DIR")
    if arguments.despite_late_work and not arguments.solutions:
        raise LearnerError("--despite-late-work has no effect on its own.", do="name an assignment with --solutions")
    if arguments.extra:
        root = arguments.extra.resolve()
        conflicts.require_resolved(root)
        if arguments.for_learners:
            release.follow_course(may_write=not arguments.check)
        choice = release.included(arguments, root)
        listed = selection.listed(Shelf(release.ROOT, root))
        if not arguments.for_learners and choice.named - listed:  # It can still confirm a listed file's change.
            raise LearnerError(NEEDS_AN_EDITION, do=f"add --for-learners DIR, or name the file in {selection.LIST}")
        named = choice.names | listed
        files = questions.outdated(root, Names(ever=named, now=choice.named))
        if files and arguments.check:
            for path in files:
                command = f"python3 -m labsupport release --extra {root}"
                print(f"{path} is outdated: run {command}", file=sys.stderr)
            return 1
        with questions.written(files):
            catalogue.add_instructors_folder(arguments.extra)
            if files:
                edits.files_with_work(release.outdated(), root)  # This raises if the notebooks cannot follow.
    status = release.main(arguments, functools.partial(_with_solutions, arguments))
    if arguments.for_learners or not arguments.extra:
        for warning in questions.misplaced(catalogue.SOLUTIONS):
            print(warning)
    return status


def _with_dates(plan: Term, term_file: Path) -> Term:
    """Return `plan` with each assignment's `opens` and `due`. A wrong `opens` raises `LearnerError`."""
    from labsupport.instructor.grading.policy.file import PolicyFile  # Only a term needs the grader's package.

    policy = PolicyFile(term_file.parent, term_file.name)
    assignments = []
    opens = {}
    for one in plan.assignments:
        if moment := policy.date(one.name, "opens"):
            opens[one.name] = moment
        try:
            due = policy.date(one.name, "due")
        except LearnerError as error:
            due = None
            print(f"warning: learners will not see when {one.name} is due. {error.what}")
        assignments.append(dataclasses.replace(one, due=f"{due:%Y-%m-%d %H:%M %Z}" if due else ""))
    return dataclasses.replace(plan, assignments=tuple(assignments), opens=opens)


def _with_solutions(arguments: argparse.Namespace, plan: Term) -> Term:
    """Return `plan` with its dates, the solutions that the arguments name, and those that the edition keeps."""
    if arguments.term:
        plan = _with_dates(plan, arguments.term)
    words = [word for word in arguments.solutions if word != handout.NONE]
    if words and (plan.assignments or plan.unopened) and not arguments.term:
        raise LearnerError(
            f"{arguments.for_learners} belongs to a term, whose deadlines --solutions must check.",
            do="pass the term.toml of your results folder with --term",
        )
    named = handout.named(words, plan)
    earlier = set(catalogue.handed_out(arguments.for_learners))
    kept = set() if handout.NONE in arguments.solutions else earlier
    if arguments.term and (named or kept):
        from labsupport.instructor.grading import (
            open_work,  # Importing the grader is slow, and most releases do not need it.
        )

        now = datetime.datetime.now(datetime.timezone.utc)
        # The next class must not inherit the solutions with the edition's folder.
        kept = kept - open_work.require_closed(arguments.term, named, arguments.despite_late_work, now, earlier)
    if withdrawn := earlier - kept - named:
        reason = "" if handout.NONE in arguments.solutions else ", because that work is not due yet"
        print(f"withdrawing the solutions to {handout.described(withdrawn, plan)}{reason}")
    return dataclasses.replace(plan, solutions=named | kept)
