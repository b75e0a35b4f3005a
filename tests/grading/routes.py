"""The two routes through a whole term: the review's forms, and ``grade`` with changes.csv.

Each takes a decision or an export, and reports what the instructor saw.
"""

from __future__ import annotations

import csv
import dataclasses
import html
import re
import shutil

from tests.grading import downloads
from tests.grading.instructors import as_text
from tests.grading.model_sites import TOTAL
from tests.grading.review.serving import Review, fields


@dataclasses.dataclass
class Seen:
    """What one run of ``grade``, or one export through the page, has shown.

    Attributes:
        rows: The keys of the rows that the terminal or the page listed as different from the LMS.
        offers: The choices that the page offered on each row.
        choices: Those that the instructor made.
        penalties: The keys of the rows that the one button for late penalties covers.
        status: The exit status, or None in the review.
    """

    results: object
    text: str
    rows: set
    penalties: set
    offers: dict = dataclasses.field(default_factory=dict)
    choices: dict = dataclasses.field(default_factory=dict)
    status: int | None = None

    @property
    def new_files(self):
        """The names of the tables that the instructor is told to import now."""
        return [one.name for one in self.results.exports if one.is_new and one.name.endswith(".csv")]


def _penalties(results):
    return {(row.person, row.assignment) for row in results.differences if row.may_be_penalty}


class Command:
    def __init__(self, folder):
        self.folder = folder
        self.out = folder / "out"

    def run(self, *flags, files=None, place="", listed=""):
        try:
            done = downloads.run(self.folder, files or {}, *flags, listed=listed, place=place if files else None)
        finally:
            shutil.rmtree(self.folder / "in", ignore_errors=True)
        rows = set()
        for heading, table in re.findall(
            r"^(\w+|Term total): \d+ \w+ differs? from \w+\n(.*?)\n\n", done.printed, re.M | re.S
        ):
            assignment = TOTAL if heading == "Term total" else heading
            rows |= {(line.split()[0], assignment) for line in table.splitlines()[1:]}
        return Seen(done.results, done.printed, rows, _penalties(done.results), status=done.status)

    def run_with_other_file(self, gradebook):
        """Pass a gradebook without replacing the file that term.toml names."""
        path = self.folder / "other.csv"
        path.write_bytes(gradebook.encode())
        return self.run("--class", str(path))

    def write_line(self, key, decided):
        """Put one key's decisions into changes.csv. An excuse and added points share a cell there."""
        path = self.out / "changes.csv"
        lines = list(csv.DictReader(path.read_text("utf-8-sig").splitlines()))
        lines = [line for line in lines if (line["learner"], line["lesson"]) != key]
        points = decided.get("points") or (0 if decided.get("confirmed") else None)
        cells = {"points": "EX" if decided.get("excused") else as_text(points)}
        cells |= {column: as_text(decided.get(column)) for column in ("mark", "comment")}
        if any(cells.values()):
            lines.append({"learner": key[0], "lesson": key[1], **cells})
        with path.open("w", encoding="utf-8", newline="") as file:
            writer = csv.DictWriter(file, ["learner", "lesson", *cells], extrasaction="ignore")
            writer.writeheader()
            writer.writerows(lines)


class Forms:
    def __init__(self, out):
        self.review = Review(out)

    def papers(self):
        with self.review.desk.current():
            papers = self.review.desk.papers
            return {(name, assignment): one for assignment, own in papers.items() for name, one in own.items()}

    def decide(self, key, cells):
        typed = {field: "on" * value if isinstance(value, bool) else as_text(value) for field, value in cells.items()}
        self.review.decide(key[0], typed, key[1])

    def export(self, gradebook, wishes, leaves_late):
        """Choose a gradebook, make each of the choices in `wishes` that the page offers, and write the files."""
        page = self.review.compare(gradebook)
        with self.review.desk.current():
            compared = self.review.desk.compared()
        form = fields(page)
        rows = set()
        offers = {}
        choices = {}
        for row in compared.differences:
            key = (row.person, row.assignment)
            if f'href="mark?learner={row.learner}&amp;assignment={row.assignment}">{row.person}</a></th>' in page:
                rows.add(key)
            offers[key] = re.findall(rf'name="choice-{re.escape(row.key)}" value="(\w+)"', html.unescape(page))
            if wishes.get(key) in offers[key]:
                form[f"choice-{row.key}"] = choices[key] = wishes[key]
        penalties = _penalties(compared)
        has_button = 'name="leave-late"' in page
        if has_button and leaves_late:
            form["leave-late"] = "yes"
            choices = dict.fromkeys(penalties, "leave") | choices
        self.review.post("export", form)
        results = self.review.desk.exported
        text = self.review.page("export", written="yes")
        return Seen(results, text, rows, penalties if has_button else set(), offers, choices)
