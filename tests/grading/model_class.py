"""A model of a whole class's marks and term totals, by docs/grading.md. It shares no code with the gradebook."""

from __future__ import annotations

import collections
import dataclasses
import itertools
from typing import NamedTuple

from tests.grading.model_lms import ZONE
from tests.grading.model_sites import EXCUSED, HOMEWORK, MAXIMA, NAMES, PROJECT, TEAMS, TOTAL, authors

FIRST_EXERCISE = {HOMEWORK: 2, PROJECT: 3}  # A file that is not right lacks these points.
WEIGHTS = {HOMEWORK: 1, PROJECT: 3}
LATE_PERCENT = 20
KEYS = tuple(itertools.product(NAMES, MAXIMA))


class Settings(NamedTuple):
    """What stays the same for a whole term.

    Attributes:
        groups: "listed" in term.toml; "column" of a class list; "unknown", which is ``groups = true`` without such a
            column; or "unset".
    """

    system: str
    lms_deducts: bool
    groups: str
    accept_changes: bool = False
    decimals: int = 2

    def __str__(self):
        words = [self.system, "lms_deducts" * self.lms_deducts, f"groups_{self.groups}"]
        words += ["accept_changes" * self.accept_changes, "one_decimal" * (self.decimals == 1)]
        return "-".join(filter(None, words))

    def policy(self):
        """Return the text of term.toml."""
        lines = [f'time_zone = "{ZONE}"', f"accept_changes = {str(self.accept_changes).lower()}"]
        lines.append("lms_deducts = true" if self.lms_deducts else f"late_percent = {LATE_PERCENT}")
        for assignment, weight in WEIGHTS.items():
            lines += [f"[assignments.{assignment}]", 'due = "2020-01-10 12:00"', f"weight = {weight}"]
        if self.groups == "listed":
            lines.append(f"groups = {[list(members) for members in TEAMS.values() if len(members) > 1]}")
        elif self.groups != "unset":
            lines.append("groups = true")
        return "\n".join(lines) + "\n"


class File(NamedTuple):
    """One submission. Its quality is "right", "wrong" or "disputed", which passes only while the tests are lenient."""

    learner: str
    assignment: str
    quality: str
    is_late: bool
    is_emailed: bool = False


@dataclasses.dataclass
class Class:
    """The files, the decisions and the class lists that the grader has been given.

    Attributes:
        decisions: The values of "points", "mark", "comment", "excused" and "confirmed" for each key.
        excused_there: The keys for which the last gradebook with that learner and that column showed an excuse.
        listed: The learners on the latest class list.
        expected: The keys whose learner was on the latest list at a time when the assignment had submissions.
    """

    settings: Settings
    knows_groups: bool
    files: list = dataclasses.field(default_factory=list)
    decisions: dict = dataclasses.field(default_factory=lambda: collections.defaultdict(dict))
    excused_there: set = dataclasses.field(default_factory=set)
    listed: tuple = ()
    expected: set = dataclasses.field(default_factory=set)
    is_lenient: bool = False

    def note_list(self, names, values):
        """Take a class list. It changes an excuse only where it has a cell."""
        self.listed = tuple(names)
        self.excused_there -= values.keys()
        self.excused_there |= {key for key, value in values.items() if value == EXCUSED}

    def note_run(self):
        self.expected |= set(itertools.product(self.listed, {file.assignment for file in self.files}))

    def work(self, key):
        name, assignment = key
        names = authors(name, assignment) if self.knows_groups else (name,)
        return [file for file in self.files if file.assignment == assignment and file.learner in names]

    def earned(self, file):
        passes = file.quality == "right" or (file.quality == "disputed" and self.is_lenient)
        points = MAXIMA[file.assignment] - (0 if passes else FIRST_EXERCISE[file.assignment])
        return points * (100 - LATE_PERCENT) / 100 if file.is_late and not self.settings.lms_deducts else points

    def has_mark(self, key):
        """Return whether a key has work, or a 0 for missing work. An unknown member of a group gets no such 0."""
        may_be_member = key[1] == PROJECT and not self.knows_groups
        return bool(self.work(key)) or (key in self.expected and not may_be_member)

    def mark(self, key):
        decided = self.decisions[key]
        if decided.get("excused") or key in self.excused_there:
            return EXCUSED
        if decided.get("mark") is not None:
            return decided["mark"]
        best = max(map(self.earned, self.work(key)), default=0)
        return round(max(0, best + (decided.get("points") or 0)), 2)

    def marks(self):
        return {key: self.mark(key) for key in KEYS if self.has_mark(key)}

    def basis(self, key):
        """Return everything that the explanation of a mark depends on."""
        return self.work(key), dict(self.decisions[key]), self.is_lenient, key in self.excused_there

    def has_award(self, key):
        return any(self.decisions[key].get(column) is not None for column in ("points", "mark"))

    def has_unseen_lateness(self, key):
        """Return whether some late work came outside an LMS that is meant to deduct for it."""
        return self.settings.lms_deducts and any(file.is_emailed and file.is_late for file in self.work(key))

    def totals(self):
        """Return the weighted percentage of each learner who has a mark that counts."""
        marks = {key: mark for key, mark in self.marks().items() if mark != EXCUSED}
        totals = {}
        for name in NAMES:
            if counted := [one for one in MAXIMA if (name, one) in marks]:
                weighted = sum(WEIGHTS[one] * marks[name, one] / MAXIMA[one] for one in counted)
                totals[name, TOTAL] = 100 * weighted / sum(WEIGHTS[one] for one in counted)
        return totals
