"""A model of what an export may write, must ask and must pack, by the manual's rules for exports.

It remembers only what the grader could know: the gradebooks that it was given, and the files that it wrote. Where the
rules leave a row open, such as a typed value that equals an earlier mark, the model allows both outcomes.
"""

from __future__ import annotations

import collections
import dataclasses

from tests.grading.model_sites import EXCUSED


@dataclasses.dataclass
class Row:
    """The history of one learner's mark for one assignment.

    Attributes:
        written: The marks in the files, or shown by a gradebook when they were the decided ones, in their order.
        perhaps_written: The marks of interrupted exports, which may have reached no file.
        shown_then: The LMS's values at the exports of the last mark in `written`.
        left: The LMS's value and the mark at the time of a Leave, until either changes.
        once_left: All such pairs. A Leave may hold again if a value changes back.
        delivered: The mark that the last gradebook showed, or whose row was left.
        ever_delivered: All such marks.
    """

    written: list = dataclasses.field(default_factory=list)
    perhaps_written: set = dataclasses.field(default_factory=set)
    shown_then: list = dataclasses.field(default_factory=list)
    left: tuple | None = None
    once_left: set = dataclasses.field(default_factory=set)
    delivered: float | None = None
    ever_delivered: set = dataclasses.field(default_factory=set)

    def is_last(self, mark):
        return self.written[-1:] == [mark]

    def was_delivered(self, mark):
        return mark in self.ever_delivered

    def note(self, mark, value):
        if not self.is_last(mark):
            self.written.append(mark)
            self.shown_then = []
        self.shown_then.append(value)


class Deliveries:
    """Judges the exports of one term.

    Attributes:
        imported: The mark that the last import set for each key, unless one was typed afterward.
    """

    def __init__(self, model, site):
        self.model = model
        self.site = site
        self.settings = model.settings
        self.rows = collections.defaultdict(Row)
        self.imported = {}
        self.offers_leave = self.settings.lms_deducts and site.name == "Canvas"

    def shows(self, value, mark):
        """Return whether a cell has a mark, at the LMS's precision."""
        return value not in (None, EXCUSED) and abs(value - mark) <= 0.501 * 10**-self.site.decimals

    def note_marks(self, marks):
        for key, row in self.rows.items():
            if row.left and row.left[1] != marks.get(key):
                row.left = None

    def _may_be_ours(self, key, value):
        row = self.rows[key]
        return any(self.shows(value, mark) for mark in (*row.written, *row.perhaps_written))

    def may_be_penalty(self, key, value, mark):
        """Return whether the one button may cover a row."""
        row = self.rows[key]
        is_late = any(file.is_late for file in self.model.work(key))
        has_changed = row.is_last(mark) and any(value != then for then in row.shown_then)
        is_exported = has_changed or mark in row.perhaps_written
        is_lower = value is not None and 0 < value < mark and value not in row.written
        return self.offers_leave and is_late and is_exported and is_lower

    def is_penalty(self, key, value, mark):
        """Return whether it must: all the work was late, and Canvas has deducted from the mark that it imported."""
        row = self.rows[key]
        is_plain = all(file.is_late and not file.is_emailed for file in self.model.work(key))
        is_imported = self.imported.get(key) == mark and row.is_last(mark) and value not in row.shown_then
        return self.may_be_penalty(key, value, mark) and is_plain and is_imported and not self._may_be_ours(key, value)

    def _may_write(self, key, value, mark):
        """Return whether a row may be written without a choice."""
        if value is None:
            return True
        if self.rows[key].left == (value, mark) or self.is_penalty(key, value, mark):
            return False
        return self.settings.accept_changes or (self._may_be_ours(key, value) and mark > value)

    def _must_write(self, key, value, mark):
        if value is None:
            return True
        if (value, mark) in self.rows[key].once_left or self.may_be_penalty(key, value, mark):
            return False
        work = self.model.work(key)
        # The policy replaces a value only once. If that value is still there, its row may wait for a choice.
        was_replaced = self.rows[key].is_last(mark) and self.rows[key].shown_then[-1:] == [value]
        if self.settings.accept_changes and work and not was_replaced:
            return True
        # A late attempt makes Canvas deduct from punctual points too, so even a higher mark may need a choice.
        has_late_attempt = self.offers_leave and len({file.is_late for file in work}) > 1
        is_ours = key in self.imported and self.shows(value, self.imported[key])
        return is_ours and mark > max(value, self.imported[key]) and not has_late_attempt

    def check(self, values, marks, seen, written, repeats):
        """Judge an export against a fresh gradebook. Return the keys whose rows wait, and those that may.

        Args:
            values, marks, written: The gradebook's cells, the decided marks, and the rows of the new files.
            repeats: Whether the instructor has allowed a mark to be written again.
        """
        waiting = set()
        doubtful = set()
        for key in marks.keys() & values.keys():
            value = values[key]
            mark = marks[key]
            row = self.rows[key]
            choice = seen.choices.get(key)
            case = f"{key}: the LMS has {value}, the mark is {mark}, the choice {choice}; {row}"
            if self.shows(value, mark):
                # Moodle may need a new comment, and Canvas may have a later file than an unconfirmed gradebook shows.
                if self.site.name == "Canvas" and repeats:
                    assert key not in written, f"an equal mark was written; {case}"
                if repeats and choice != "keep":
                    assert not seen.offers.get(key) and (key in written or key not in seen.rows), (
                        f"needless row; {case}"
                    )
                if key in seen.rows and key not in written and choice != "keep":
                    doubtful.add(key)
                continue
            is_left = row.left == (value, mark)
            may_be_left = (value, mark) in row.once_left
            assert key in written or key in seen.rows or may_be_left, f"a difference has no row; {case}"
            if key in seen.penalties and not may_be_left:
                assert self.may_be_penalty(key, value, mark), f"taken for a late penalty; {case}"
            if self.is_penalty(key, value, mark) and not may_be_left:
                assert key in seen.penalties, f"an ordinary penalty needs a click of its own; {case}"
            if is_left:
                assert key not in seen.penalties or not seen.offers, f"asked twice; {case}"
            if seen.offers.get(key) and not may_be_left and not self._may_be_ours(key, value):
                assert ("leave" in seen.offers[key]) == self.offers_leave, f"offers {seen.offers[key]}; {case}"
            if key in written:
                assert choice == "replace" or (not choice and self._may_write(key, value, mark)), f"unasked; {case}"
                # The policy replaces each value that is set in the LMS, but only once.
                is_accepted = self.settings.accept_changes and value is not None and row.shown_then[-1:] != [value]
                assert repeats or is_accepted or not row.is_last(mark) or row.perhaps_written, f"written again; {case}"
                continue
            if not choice and (repeats or not (row.written or row.perhaps_written)):
                assert not self._must_write(key, value, mark), f"not written; {case}"
            assert choice != "replace", f"not replaced; {case}"
            if is_left or choice == "leave" or self.is_penalty(key, value, mark):
                continue
            if may_be_left or self.may_be_penalty(key, value, mark) or not repeats:
                doubtful.add(key)
            else:
                waiting.add(key)
        return waiting, doubtful

    def record(self, values, marks, choices, written, is_fresh):
        """Remember an export."""
        for key in marks.keys() & values.keys():
            row = self.rows[key]
            pair = (values[key], marks[key])
            if choices.get(key) == "leave":
                row.left = pair
                row.once_left.add(pair)
            elif key in written or (is_fresh and row.left != pair):
                row.left = None
            if key in written or self.shows(*pair):
                row.note(marks[key], values[key])
            if is_fresh or key in written:
                row.delivered = marks[key] if self.shows(*pair) or row.left == pair else None
                row.ever_delivered.add(row.delivered)
