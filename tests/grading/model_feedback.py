"""A model of which pages a feedback zip must have, which it must not have, and what they say."""

from __future__ import annotations

import html
import re
import zipfile
from typing import NamedTuple

from tests.grading.model_sites import MAXIMA, NAMES, authors


class Subject(NamedTuple):
    """The mark and the comment that a page's learners share. Each is None if they differ."""

    mark: float | None
    comment: str | None


class Packed(NamedTuple):
    """A page that an export has packed.

    Attributes:
        bases: The `Class.basis` of each learner. A page may return after a change that it does not show.
        gradebook: The text of the gradebook that it was first packed with, or None after an irregular export.
    """

    page: str
    bases: list
    subject: Subject
    gradebook: str | None


class Feedback:
    """Judges the feedback zips of one term.

    Attributes:
        packed: The last page for each pair of some learners and an assignment.
    """

    def __init__(self, model, deliveries, out):
        self.model = model
        self.deliveries = deliveries
        self.site = deliveries.site
        self.out = out
        self.packed = {}

    def _pages(self, assignment):
        """Return the name and text of each page in an assignment's zip, by the learners who get it."""
        path = self.out / f"feedback_{assignment}.zip"
        pages = {}
        if path.exists():
            with zipfile.ZipFile(path) as archive:
                for name in archive.namelist():
                    names = self.site.recipients(name, assignment)
                    assert names not in pages, f"{names} get two pages for {assignment}"
                    pages[names] = name + html.unescape(archive.read(name).decode())
        return pages

    def _subject(self, names, assignment, marks):
        """Return what a page must say. An excused member has no mark to share, but reads the comments."""
        decisions = {
            name: self.model.decisions[name, assignment] for name in names if self.model.work((name, assignment))
        }
        comments = {decided.get("comment") for decided in decisions.values()}
        outcomes = set()
        for name, decided in decisions.items():
            if (name, assignment) in marks:
                outcomes.add((marks[name, assignment], decided.get("points"), decided.get("mark")))
        mark = outcomes.pop()[0] if len(outcomes) == 1 else None
        return Subject(mark, comments.pop() if len(comments) == 1 else None)

    def _bases(self, names, assignment):
        return [self.model.basis((name, assignment)) for name in names]

    def note(self, marks, gradebook):
        """Remember the pages of an export."""
        for assignment in MAXIMA:
            for names, page in self._pages(assignment).items():
                earlier = self.packed.get((names, assignment))
                bases = self._bases(names, assignment)
                if not earlier or (earlier.page, earlier.bases) != (page, bases) or not earlier.gradebook:
                    subject = self._subject(names, assignment, marks)._replace(mark=_stated_mark(page))
                    self.packed[names, assignment] = Packed(page, bases, subject, gradebook)

    def check(self, gradebook, marks, waiting, doubtful, packs_all):
        """Judge the zips of an export against a fresh gradebook, after `Deliveries.record`."""
        for assignment in MAXIMA.keys() & {assignment for _, assignment in gradebook.values}:
            pages = self._pages(assignment)
            for names in dict.fromkeys(authors(name, assignment) for name in NAMES):
                keys = [(name, assignment) for name in names if (name, assignment) in marks]
                page = pages.get(names)
                case = f"the feedback of {names} for {assignment}"
                if (names[0], assignment) not in gradebook.values or set(keys) <= waiting:
                    assert page is None, f"{case} has no exported mark"
                    continue
                subject = self._subject(names, assignment, marks)
                if page:
                    _check_text(page, subject, case)
                is_in_lms = any(not file.is_emailed for key in keys for file in self.model.work(key))
                if not is_in_lms or not (waiting | doubtful).isdisjoint(keys):
                    continue
                earlier = self.packed.get((names, assignment))
                delivered = [self.deliveries.rows[key].was_delivered(marks[key]) for key in keys]
                is_news = not earlier or (subject.mark is not None and earlier.subject != subject)
                if packs_all or is_news or not any(delivered):
                    assert page, f"{case} is missing"
                elif self.site.name == "Canvas" and earlier.gradebook not in (None, gradebook.text):
                    # With the same gradebook, the instructor may be repeating an export that they have not used yet.
                    is_settled = all(self.deliveries.rows[key].delivered == marks[key] for key in keys)
                    is_same = (page, self._bases(names, assignment)) == (earlier.page, earlier.bases)
                    assert not (is_settled and is_same), f"{case} is packed again"


def _stated_mark(page):
    return float(re.search(r"<h1>.*?: ([\d.]+) of", page)[1])


def _check_text(page, subject, case):
    if subject.mark is not None:
        assert _stated_mark(page) == subject.mark, case
    # A group's page goes to every member, so it has no comment that is for only one of them.
    assert set(re.findall(r"Remark \d+\.", page)) <= {subject.comment}, f"{case} has a comment that is not for all"
    assert not subject.comment or subject.comment in page, f"{case} lacks {subject.comment}"
