"""Two instructors for `test_invariants`: one uses the review's forms, and the other changes.csv and ``grade``.

Both state a decision for a learner's `model_marks.Record`, and return the LMS's rows as the product has shown them.
"""

from __future__ import annotations

import csv
import re
import shutil

from tests.grading import downloads
from tests.grading.model_marks import answers
from tests.grading.review.serving import Review, fields

ASSIGNMENT = "hw"
COLUMNS = ("learner", "lesson", "version", "mark", "points", "comment", "due", "submitted")


def as_text(value):
    return "" if value is None else value if isinstance(value, str) else f"{value:g}"


def as_time(day):
    return f"2020-01-{day:02} 09:00" if day else ""


def as_extension(days):
    return f"{days} days" if days else ""


class Instructor:
    """Runs ``grade``, as both instructors do for new submissions."""

    def __init__(self, folder, modules):
        self.folder = folder
        self.modules = modules
        self.out = folder / "out"

    def grade(self, files=None, *flags, gradebook=""):
        place = "" if files else None
        self.done = downloads.run(self.folder, files or {}, *flags, listed=gradebook, place=place, modules=self.modules)
        shutil.rmtree(self.folder / "in", ignore_errors=True)


class InReview(Instructor):
    review = None

    def restart(self):
        self.review = Review(self.out, self.modules)

    def papers(self):
        if not self.review:
            self.restart()
        with self.review.desk.current():
            return dict(self.review.desk.papers[ASSIGNMENT])

    def _save(self, name, typed):
        self.saved = self.review.decide(name, typed, ASSIGNMENT)

    @staticmethod
    def _scope(form, record, answer):
        scopes = [f"{answer.exercise} {label}" for label in record.labels(answer)]
        [scope] = [one for one in scopes if f"mark-{one}" in form]
        return scope

    @staticmethod
    def _time_field(record, upload):
        return "submitted" if len(record.uploads) == 1 else f"submitted-{upload[0].lesson} {record.label(upload[0])}"

    def on_answer(self, name, record, answer, cells):
        scope = self._scope(self.review.form(name, ASSIGNMENT), record, answer)
        self._save(name, {f"{column}-{scope}": as_text(value) for column, value in cells.items()})

    def on_upload(self, name, record, upload, day):
        self._save(name, {self._time_field(record, upload): as_time(day)})

    def on_assignment(self, name, column, value):
        self._save(name, {column: as_text(value)})

    def reply(self, name, record, number, subject, keeps):
        self._save(name, {"choice": f"{'keep' if keeps else 'drop'}-{number}"})

    def undo(self):
        self.review.post("undo", {"undo": self.saved.undo})

    def check_fields(self, name, record):
        """Assert that the learner's form shows each decision in its own field, and no other."""
        form = self.review.form(name, ASSIGNMENT)
        expected = {"due": as_extension(record.extension), "comment": record.comments.get(None)}
        expected |= {
            column: record.awards[column].value if column in record.awards else None for column in ("points", "mark")
        }
        for answer in {answer for version in record.versions for answer in answers(version)}:
            scope = self._scope(form, record, answer)
            expected |= {f"mark-{scope}": record.marks.get(answer), f"comment-{scope}": record.comments.get(answer)}
        times = {self._time_field(record, upload): as_time(record.days.get(upload[0])) for upload in record.uploads}
        assert {field for field in form if field.startswith("submitted")} == set(times)
        expected |= times
        assert {field: form[field] for field in expected} == {field: as_text(one) for field, one in expected.items()}

    def export(self, gradebook, choices, is_fresh):
        """Return the learners whose rows the page says that it exports, or offers and gets "replace" for."""
        page = self.review.compare(gradebook)
        form = fields(page)
        named = set()
        for name, cells in re.findall(r'<th scope="row"><a href="mark[^>]*>(\w+)</a></th>(.*?)</tr>', page, re.S):
            choice = re.search(rf'name="(choice-[^"]*)" value="{choices.get(name)}"', cells)
            if choice:
                form[choice[1]] = choices[name]
            if re.search(r"<td>\s*Yes", cells) or (choice and choices[name] == "replace"):
                named.add(name)
        self.review.post("export", form)
        return named


class InTable(Instructor):
    def restart(self):
        self.grade()

    def papers(self):
        return {learner.name: learner.papers[0] for learner in self.done.results.learners}

    def _lines(self):
        with (self.out / "changes.csv").open(encoding="utf-8-sig", newline="") as file:
            rows = [{column: row.get(column) or "" for column in COLUMNS} for row in csv.DictReader(file)]
        return {(row["learner"], row["lesson"], row["version"]): row for row in rows}

    def _write(self, lines):
        with (self.out / "changes.csv").open("w", encoding="utf-8", newline="") as file:
            writer = csv.DictWriter(file, COLUMNS)
            writer.writeheader()
            writer.writerows(row for row in lines.values() if any(row.get(column) for column in COLUMNS[3:]))
        self.grade()

    def _save(self, keys, cells):
        self.before = self._lines()
        lines = dict(self.before)
        for key in keys:
            line = lines.get(key, dict(zip(COLUMNS, key, strict=False)))
            lines[key] = line | {column: as_text(value) for column, value in cells.items()}
        self._write(lines)

    def on_answer(self, name, record, answer, cells):
        cells = cells | ({"points": None} if cells.get("mark") is not None else {})
        self._save([(name, answer.exercise, record.labels(answer)[0])], cells)

    def on_upload(self, name, record, upload, day):
        self._save([(name, version.lesson, record.label(version)) for version in upload], {"submitted": as_time(day)})

    def on_assignment(self, name, column, value):
        self._save([(name, ASSIGNMENT, "")], {column: value})

    def reply(self, name, record, number, subject, keeps):
        if subject not in ("points", "mark"):
            self.on_answer(name, record, subject, {"mark": record.suggested(subject)} if keeps else {"points": 0})
        elif keeps:
            self.grade(None, "--reconfirm", name)
        else:
            self.on_assignment(name, subject, None)

    def undo(self):
        self._write(self.before)

    def check_fields(self, name, record):
        """Do nothing, because the table has what this instructor wrote."""

    def export(self, gradebook, choices, is_fresh):
        """Return the learners whose rows the command says that it exports."""
        accepted = [word for name, choice in choices.items() if choice == "replace" for word in ("--accept", name)]
        self.grade(None, *accepted, *(["--repeat"] if is_fresh else []), gradebook=gradebook)
        table = self.done.printed.partition(f"{ASSIGNMENT}: ")[2].partition("Term total:")[0]
        return set(re.findall(r"^\W*(\w+) .* Yes\b", table, re.M))
