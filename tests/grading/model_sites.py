"""Models of a whole course in Canvas and in Moodle, with two sections, an individual assignment and a group project.

They add to `model_lms` what an LMS does by itself. A key is a learner's name and an assignment's.
"""

from __future__ import annotations

import csv
import io
import itertools
from typing import NamedTuple

from tests.grading import model_lms
from tests.grading.model_lms import as_csv, records

HOMEWORK = "00"
PROJECT = "01"
TOTAL = "term"
MAXIMA = {HOMEWORK: 5, PROJECT: 10}
SECTIONS = (("ann", "bob", "cyd"), ("dan", "eve"))
NAMES = tuple(itertools.chain(*SECTIONS))
TEAMS = {"Team Red": ("ann", "bob"), "Team Green": ("dan", "eve"), "Team Blue": ("cyd",)}
TEAM_OF = {name: team for team, members in TEAMS.items() for name in members}
EXCUSED = "EX"


def authors(name, assignment):
    """Return the learners for whom the LMS counts this learner's submission."""
    return TEAMS[TEAM_OF[name]] if assignment == PROJECT else (name,)


class Gradebook(NamedTuple):
    """A downloaded table, and the value that it shows for each key. An empty cell is None."""

    text: str
    values: dict


class Canvas(model_lms.Canvas):
    """Deducts a share of the maximum by the latest attempt, also from a mark that was entered before that attempt.

    Attributes:
        marks: The entered marks, before any deduction.
        penalties: The points that the late policy takes from each key.
    """

    name = "Canvas"
    decimals = 2

    def __init__(self):
        super().__init__(dict.fromkeys(NAMES), MAXIMA | {TOTAL: 100})
        self.penalties = {}
        self.excused = set()
        self.submitted = set()

    def hand_in(self, name, assignment, is_late, penalty):
        """Return the new file's name in a download. That of a group has the group's name and the submitter's ID."""
        for author in authors(name, assignment):
            self.submitted.add((author, assignment))
            self.penalties[author, assignment] = penalty
        label = TEAM_OF[name].replace(" ", "").lower() if assignment == PROJECT else name
        return self.submit(name).replace(name, f"{label}_LATE" if is_late else label)

    def recipients(self, file, assignment):
        """Return the learners who get a file of a feedback zip."""
        number = next(part for part in file.split("_") if part.isdecimal())
        return authors(NAMES[int(number) - 1], assignment)

    def value(self, key):
        if key in self.excused:
            return EXCUSED
        if key not in self.marks:
            return None
        return round(max(0, self.marks[key] - self.penalties.get(key, 0)), 2)

    def type(self, key, mark):
        """Enter a mark as it is meant to stay, which ends an excuse and the late status."""
        self.marks[key] = mark
        self.penalties.pop(key, None)
        self.excused.discard(key)

    def give_zeros(self, assignment):
        """Apply the policy for missing work."""
        for key in itertools.product(NAMES, [assignment]):
            if key not in self.submitted:
                self.marks.setdefault(key, 0)

    def gradebook(self, names, assignment):
        titles = ["Term total (9)" if one == TOTAL else f"Lesson {one} (5{one})" for one in self.maxima]
        rows = [["Student", "ID", "SIS Login ID", "Section", *titles]]
        rows.append(["Points Possible", "", "", "", *self.maxima.values()])
        values = {key: self.value(key) for key in itertools.product(names, self.maxima)}
        for name in names:
            section = "A" if name in SECTIONS[0] else "B"
            rows.append([name, NAMES.index(name) + 1, name, section, *(values[name, one] for one in self.maxima)])
        return Gradebook(as_csv(rows), values)

    def plain_list(self):
        return as_csv([["learner", "id"], *([name, number] for number, name in enumerate(NAMES, 1))])

    def group_roster(self):
        """Return the table that Canvas offers for a group set. It has no marks."""
        rows = [["name", "canvas_user_id", "login_id", "group_name"]]
        rows += [[name, number, name, TEAM_OF[name]] for number, name in enumerate(NAMES, 1)]
        return as_csv(rows)

    def rows(self, path):
        return self.read(path)

    def take(self, path):
        self.marks |= self.read(path)


class Moodle:
    """Has a worksheet for each assignment, which prints marks with `decimals` digits and never shows a penalty."""

    name = "Moodle"

    def __init__(self, decimals):
        self.decimals = decimals
        self.assignments = {one: model_lms.Moodle(NAMES, maximum) for one, maximum in MAXIMA.items()}
        project = self.assignments[PROJECT]
        project.numbers = {name: number + 20 for name, number in project.numbers.items()}

    def hand_in(self, name, assignment, is_late, penalty):
        own = self.assignments[assignment]
        if is_late and own._now.day < 11:
            own._now = own._now.replace(day=11)
        paths = [own.submit(author) for author in authors(name, assignment)]
        if assignment == HOMEWORK:
            return paths[0]
        team = TEAM_OF[name]
        return f"{team}_{list(TEAMS).index(team) + 71}_assignsubmission_file/work.ipynb"

    def recipients(self, file, assignment):
        label = file.partition("_")[0]
        return TEAMS.get(label, (label,))

    def value(self, key):
        name, assignment = key
        mark = self.assignments[assignment].grades[name].mark
        return None if mark is None else round(mark, self.decimals)

    def type(self, key, mark):
        name, assignment = key
        self.assignments[assignment].edit(name, mark=mark)

    def gradebook(self, names, assignment):
        values = {(name, assignment): self.value((name, assignment)) for name in names}
        header, *rows = csv.reader(io.StringIO(self.assignments[assignment].download()))
        rows = [row for row in rows if row[1] in names]
        for row in rows:
            mark = values[row[1], assignment]
            row[3] = "" if mark is None else f"{mark:.{self.decimals}f}"
            row[4] = f"{MAXIMA[assignment]:.{self.decimals}f}"
        if assignment == PROJECT:
            header.insert(3, "Group")
            for row in rows:
                row.insert(3, TEAM_OF[row[1]])
        return Gradebook(as_csv([header, *rows]), values)

    def rows(self, path):
        assignment = path.stem.removeprefix("moodle_")
        own = self.assignments[assignment]
        return {(own.name_in(row), assignment): round(float(row["Grade"]), 2) for row in records(path)}

    def take(self, path):
        self.assignments[path.stem.removeprefix("moodle_")].upload(path.parent, path.name)
