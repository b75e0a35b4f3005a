"""Models of one assignment in Moodle and of Canvas's gradebook, which follow the rules of their importers' source code.

They are stand-ins: they write the class lists that the grader reads, and import the tables that it writes.
"""

from __future__ import annotations

import csv
import dataclasses
import datetime
import html
import io
import re
import zoneinfo

ZONE = "America/New_York"


def as_csv(rows):
    text = io.StringIO()
    csv.writer(text).writerows(rows)
    return text.getvalue()


def records(path):
    return list(csv.DictReader(io.StringIO(path.read_text("utf-8-sig")))) if path.exists() else []


def displayed(markup):
    """Return the text of a comment's HTML as Moodle's worksheet has it."""
    return html.unescape(re.sub(r"<[^>]*>", " ", markup.replace("\n", "  "))).strip()


@dataclasses.dataclass
class Grade:
    mark: float | None = None
    comment: str = ""
    modified: datetime.datetime | None = None


class Moodle:
    """Skips a row whose grade has changed over a minute after the row's time. Otherwise it replaces both fields.

    Like Moodle 5.3, it saves the comment of a row whose grade is 0, but not that grade.
    """

    def __init__(self, names, maximum=5):
        self.grades = {name: Grade() for name in names}
        self.numbers = {name: number for number, name in enumerate(names, 1)}
        self.maximum = maximum
        self.submitted = {}
        self._now = datetime.datetime(2020, 1, 1, 9, 0, 40, tzinfo=zoneinfo.ZoneInfo(ZONE))

    def _later(self):
        self._now += datetime.timedelta(minutes=5)
        return self._now

    def submit(self, name):
        """Return the path of the learner's new file in a download."""
        self.submitted[name] = self._later()
        return f"{name}_{self.numbers[name]}_assignsubmission_file/work.ipynb"

    def mark(self, name):
        """Return the mark as Moodle displays it."""
        mark = self.grades[name].mark
        return None if mark is None else round(mark, 2)

    def edit(self, name, **fields):
        self.grades[name] = dataclasses.replace(self.grades[name], modified=self._later(), **fields)

    def download(self):
        times = ["Last modified (submission)", "Last modified (grade)"]
        rows = [["Identifier", "Full name", "Status", "Grade", "Maximum grade", *times, "Feedback comments"]]
        for name, grade in self.grades.items():
            mark = "" if grade.mark is None else f"{grade.mark:.2f}"
            times = [
                f"{one:%A, %d %B %Y, %I:%M %p}" if one else "-" for one in (self.submitted.get(name), grade.modified)
            ]
            comment = re.sub(r"^(?=[=+@-])", "'", displayed(grade.comment))
            rows.append([f"Participant {self.numbers[name]}", name, "", mark, self.maximum, *times, comment])
        return as_csv(rows)

    def name_in(self, row):
        """Return the learner that a worksheet's row is for."""
        [name] = [name for name, number in self.numbers.items() if row["Identifier"] == f"Participant {number}"]
        return name

    def upload(self, out, file="moodle_00.csv"):
        for row in records(out / file):
            name = self.name_in(row)
            grade = self.grades[name]
            try:
                time = datetime.datetime.fromisoformat(row["Last modified (grade)"])
                stamp = time.replace(tzinfo=time.tzinfo or self._now.tzinfo).timestamp()
            except ValueError:
                stamp = 0
            if grade.modified and grade.modified.timestamp() > stamp + 60:
                continue
            new = {"mark": float(row["Grade"]) or grade.mark, "comment": row.get("Feedback comments", grade.comment)}
            if (new["mark"], new["comment"]) != (grade.mark, grade.comment):
                self.edit(name, **new)


class Canvas:
    """Replaces the mark of every learner who has a row, whenever that mark was entered.

    Args:
        learners: The cells login and group, by name.
        maxima: The maximum of each lesson, and optionally of "term".
    """

    def __init__(self, learners, maxima):
        self.learners = learners
        self.maxima = maxima
        self.marks = {}
        self._files = 100

    def submit(self, name):
        """Return the name of the learner's new file in a download."""
        self._files += 1
        return f"{name}_{list(self.learners).index(name) + 1}_{self._files}_work.ipynb"

    def mark(self, name, lesson="00"):
        return self.marks.get((name, lesson))

    def edit(self, name, mark, lesson="00"):
        self.marks[name, lesson] = mark

    def download(self):
        titles = ["Term total (9)" if one == "term" else f"Lesson {one} (5{one})" for one in self.maxima]
        rows = [
            ["Student", "ID", "SIS Login ID", "group", *titles],
            ["Points Possible", "", "", "", *self.maxima.values()],
        ]
        for number, (name, cells) in enumerate(self.learners.items(), 1):
            rows.append([name, number, *cells, *(self.mark(name, lesson) for lesson in self.maxima)])
        return as_csv(rows)

    def upload(self, out):
        for lesson in self.maxima:
            self.marks |= self.read(out / f"canvas_{lesson}.csv")

    def read(self, path):
        """Return the marks that an import of one file would set."""
        found = {}
        for row in records(path)[1:]:
            for title in list(row)[5:] if row["Student"] in self.learners else ():
                lesson = "term" if title.startswith("Term total") else re.search(r"\d\d", title)[0]
                found[row["Student"], lesson] = float(row[title])
        return found
