"""A model of which pages a feedback zip must have, which it must not have, and what they say."""

from __future__ import annotations

import html
import re
import zipfile

from tests.grading.model_sites import MAXIMA, NAMES, authors


def pages_in(path, site, assignment):
    """Return the text of each page in a feedback zip, by the learners who get it."""
    if not path.exists():
        return {}
    with zipfile.ZipFile(path) as archive:
        return {
            site.recipients(name, assignment): html.unescape(archive.read(name).decode()) for name in archive.namelist()
        }


class Feedback:
    """Judges the feedback zips of one term.

    Attributes:
        packed: The last page for some learners and an assignment, with the mark and the comments that it was for.
    """

    def __init__(self, model, deliveries, out):
        self.model = model
        self.deliveries = deliveries
        self.site = deliveries.site
        self.out = out
        self.packed = {}

    def _subject(self, keys, marks):
        """Return the mark that all decided members share, or None, and the comment that they share."""
        decided = [key for key in keys if key in marks]
        causes = {(marks[key], self.model.decisions[key].get("mark")) for key in decided}
        comments = {self.model.decisions[key].get("comment") for key in decided}
        mark = marks[decided[0]] if len(causes) == 1 else None
        return mark, comments.pop() if len(comments) == 1 else None

    def note(self, marks):
        """Remember the pages that any run has packed."""
        for assignment in MAXIMA:
            for names, page in pages_in(self.out / f"feedback_{assignment}.zip", self.site, assignment).items():
                keys = [(name, assignment) for name in names]
                self.packed[names, assignment] = (page, self._subject(keys, marks))

    def check(self, values, marks, waiting, doubtful, packs_all):
        """Judge the zips of an export against a fresh gradebook, after `Deliveries.record`."""
        for assignment in MAXIMA.keys() & {assignment for _, assignment in values}:
            pages = pages_in(self.out / f"feedback_{assignment}.zip", self.site, assignment)
            for names in dict.fromkeys(authors(name, assignment) for name in NAMES):
                keys = [(name, assignment) for name in names if (name, assignment) in marks]
                page = pages.get(names)
                case = f"the feedback of {names} for {assignment}"
                is_listed = (names[0], assignment) in values
                if not is_listed or set(keys) <= waiting:
                    assert page is None, f"{case} has no exported mark"
                    continue
                mark, comment = self._subject(keys, marks)
                if page:
                    self._check_text(page, keys, mark, comment, case)
                is_in_lms = any(not file.is_emailed for key in keys for file in self.model.work(key))
                if not is_in_lms or not (waiting | doubtful).isdisjoint(keys):
                    continue
                earlier_page, subject = self.packed.get((names, assignment), (None, None))
                delivered = [self.deliveries.rows[key].delivered == marks[key] for key in keys]
                is_news = subject is None or (mark is not None and subject != (mark, comment))
                if packs_all or is_news or not any(delivered):
                    assert page, f"{case} is missing"
                elif self.site.name == "Canvas" and all(delivered):
                    assert page is None or page != earlier_page, f"{case} is packed again"

    def _check_text(self, page, keys, mark, comment, case):
        if mark is not None:
            stated = re.search(r"<h1>.*?: ([\d.]+) of", page)[1]
            assert float(stated) == mark, f"{case} says {stated}, and not {mark}"
        # A group's page goes to every member, so it has no comment that is for only one of them.
        assert set(re.findall(r"Remark \d+\.", page)) <= {comment}, f"{case} has a comment that is not for all"
        assert not comment or comment in page, f"{case} lacks {comment}"
