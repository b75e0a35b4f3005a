"""The options of one run of ``grade``, and how they change the term's policy."""

from __future__ import annotations

import dataclasses
import os
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.instructor.grading.policy.rules import Assignment, Policy
from labsupport.lessons import catalogue


@dataclasses.dataclass(frozen=True)
class Options:
    """The settings of a grading run. `labsupport.cli.grading` describes them. None keeps the value in term.toml.

    Args:
        timeout_s: The time limit of one check.
        cell_s: The time limit of the cells that define one answer.
        modules: The modules that hold the lessons. If it is empty, the course's lessons are used.
        submitter: If given, all files belong to this one learner.
        changes: A table to read instead of the results folder's changes.csv.
        regrade: Whether to judge answers again if their verdicts come from another version of the course.
        repeat: Whether `roster` is newer than the last import, so that the rows which it lacks can be written again.
        chosen: The choice on each row of the Export page, or None if the run does not come from there.
        broker, results, tls_ca: The servers for grading on other machines. See `remote.addresses`.
        needs_consent: Whether to stop before anything is stored if submitted code would run on this machine.
    """

    jobs: int = 0
    seed: int | None = None
    lessons: Sequence[str] = ()
    only: Sequence[str] = ()
    once_more: Sequence[str] = ()
    timeout_s: float | None = None
    cell_s: float = 20.0
    late_percent: float | None = None
    partial: bool | None = None
    roster: Path | None = None
    modules: Sequence[str] = ()
    canvas_columns: Sequence[str] = ()
    scale: bool | None = None
    submitter: str = ""
    changes: Path | None = None
    regrade: bool = False
    broker: str = dataclasses.field(default="", repr=False)
    results: str = dataclasses.field(default="", repr=False)
    tls_ca: Path | None = None
    extra: Path | None = None
    submitted: str = ""
    accept: Sequence[str] = ()
    repeat: bool = False
    chosen: Mapping[str, str] | None = None
    reconfirm: Sequence[str] = ()
    remove: Sequence[str] = ()
    replace: bool = False
    needs_consent: bool = False

    def exercises(self, lessons: Mapping[str, Lesson], policy: Policy) -> set[str]:
        """Return the exercises that ``--lesson`` and ``--only`` select. Without those options, the set is empty."""
        choices = catalogue.by_name(lessons.values())
        choices |= {one.name: [one] for one in policy.assignments if one.exercises and one.name not in lessons}
        only = known(self.only, [one.id for lesson in lessons.values() for one in lesson.exercises], "exercise")
        chosen = [lesson for name in known(self.lessons, choices, "lesson") for lesson in choices[name]]
        whole = {one.id for lesson in chosen for one in lesson.exercises}
        if only and whole and not only & whole:
            raise LearnerError("--only names no exercise of the lessons in --lesson.", do="leave out --lesson")
        return only & whole or only or whole

    def store_settings(self, file: PolicyFile) -> None:
        """Store the options that apply to the whole term."""
        for key, path in {"class_list": self.roster, "changes": self.changes, "extra": self.extra}.items():
            if path:
                file.set(key, value=os.path.relpath(path.resolve(), file.path.parent.resolve()))
        if self.timeout_s is not None:
            file.set("timeout", value=self.timeout_s)

    def store_rules(self, file: PolicyFile, policy: Policy, targets: Sequence[Assignment] | None) -> None:
        """Store the options that change marks for the assignments `targets`, or with None as the term's defaults."""
        for key, value in {"partial": self.partial, "late_percent": self.late_percent, "scale": self.scale}.items():
            if value is None:
                continue
            if targets is None:
                file.set(key, value=value)
            for assignment in targets or ():
                if getattr(assignment.rules, key) != value:
                    file.set("assignments", assignment.name, key, value=value)
        titles = {
            name.strip().zfill(2): title for name, _, title in (one.partition("=") for one in self.canvas_columns)
        }
        for assignment in policy.assignments:
            if title := titles.get(assignment.name.zfill(2)):
                file.set("assignments", assignment.name, "canvas_column", value=title.strip())


def assign(file: PolicyFile, lessons: Mapping[str, Lesson], exercises: Collection[str]) -> None:
    """Add the exercises that no assignment includes to the assignments that are named after their lessons."""
    assignments = {one.name: one.ids for one in file.policy(lessons).assignments}
    new = set(exercises).difference(*assignments.values())
    for name, own in catalogue.by_name(lessons.values()).items():
        whole = {exercise.id for lesson in own for exercise in lesson.exercises}
        if new & whole:
            chosen = new & whole | assignments.get(name, set())
            file.set("assignments", name, "exercises", value=[name] if chosen == whole else sorted(chosen))


def known(asked: Collection[str], choices: Collection[str], what: str) -> set[str]:
    """Return `asked` as a set, or raise `LearnerError` if one of them is not among `choices`."""
    if unknown := sorted(set(asked) - set(choices)):
        raise LearnerError(f"There is no {what} {', '.join(unknown)}.", do=f"choose from {', '.join(sorted(choices))}")
    return set(asked)
