"""A model of one learner's mark for the assignment of `resubmitting`, by sentences 1 to 7 of the gradebook's rules.

It shares no code with the gradebook. A missing decision makes the total a range, and the queue must then ask for it.
"""

from __future__ import annotations

import dataclasses
import math
from typing import NamedTuple

from tests.grading.resubmitting import LESSONS, Version

LAST_DAY = 10
CODE_POINTS = 2
WRITTEN_POINTS = 3
LOWEST, PRESENT, HIGHEST = range(3)


class Answer(NamedTuple):
    exercise: str
    text: str

    @property
    def is_written(self):
        return self.exercise.endswith(".2")

    @property
    def earned(self):
        return CODE_POINTS if not self.is_written and "right" in self.text else 0


def answers(version):
    return Answer(f"{version.lesson}.1", version.code), Answer(f"{version.lesson}.2", version.prose)


@dataclasses.dataclass
class Award:
    """Added points or a final mark, with the number of versions seen and the range of what those have earned since."""

    value: float
    seen: int
    least: float
    most: float


@dataclasses.dataclass
class Record:
    """One learner's files, and the instructor's decisions on them.

    Attributes:
        uploads: The versions that first came in each upload.
        untimed: The versions of which the LMS says only that they were late.
        days: The day of submission that the instructor has entered, by version.
        left: The answers that the instructor has left at their own points.
        comments: The comments by answer. That on the assignment has the key None.
        awards: The added points and the final mark, under "points" and "mark".
        exported: The marks that were decided at the time of an export.
    """

    uploads: list[list[Version]] = dataclasses.field(default_factory=list)
    untimed: set[Version] = dataclasses.field(default_factory=set)
    days: dict[Version, int] = dataclasses.field(default_factory=dict)
    extension: int = 0
    marks: dict[Answer, float] = dataclasses.field(default_factory=dict)
    left: set[Answer] = dataclasses.field(default_factory=set)
    comments: dict[Answer | None, str] = dataclasses.field(default_factory=dict)
    awards: dict[str, Award] = dataclasses.field(default_factory=dict)
    exported: set[float] = dataclasses.field(default_factory=set)

    @property
    def versions(self):
        return [version for upload in self.uploads for version in upload]

    def of_lesson(self, lesson):
        return [version for version in self.versions if version.lesson == lesson]

    def label(self, version):
        return f"v{self.of_lesson(version.lesson).index(version) + 1}"

    def labels(self, answer):
        """Return the labels of the versions that have an answer."""
        return [self.label(version) for version in self.versions if answer in answers(version)]

    def suggested(self, answer):
        """Return the credit or the deduction for another answer that sentence 7 suggests for this one, or None."""
        if answer.is_written or answer in self.marks or answer in self.left:
            return None
        given = [(other, mark) for other, mark in self.marks.items() if other.exercise == answer.exercise]
        credits = [mark for other, mark in given if mark > max(other.earned, answer.earned)]
        deductions = [mark for other, mark in given if mark < min(other.earned, answer.earned)]
        return max(credits) if credits else min(deductions, default=None)

    def _answer_points(self, answer, bound):
        present = self.marks.get(answer, answer.earned)
        possible = self.suggested(answer)
        if answer.is_written and answer.text and answer not in self.marks:
            possible = WRITTEN_POINTS
        if possible is None or bound == PRESENT:
            return present
        return min(present, possible) if bound == LOWEST else max(present, possible)

    def lacks_time(self, version):
        return version in self.untimed and version not in self.days

    def version_points(self, version, bound=PRESENT, untimed_share=0):
        """Return a version's points. One that lacks its time keeps `untimed_share` of them."""
        days_late = max(0, self.days.get(version, version.day) - LAST_DAY - self.extension)
        share = untimed_share if self.lacks_time(version) else max(0, 1 - days_late / 10)
        return share * sum(self._answer_points(answer, bound) for answer in answers(version))

    def earned(self, bound=PRESENT, untimed_share=0):
        """Return the points of each lesson's best version together."""
        points = [[self.version_points(one, bound, untimed_share) for one in self.of_lesson(each)] for each in LESSONS]
        return round(sum(max(own, default=0) for own in points), 2)

    @property
    def computed(self):
        added = self.awards["points"].value if "points" in self.awards else 0
        return round(max(0, self.earned() + added), 2)

    @property
    def mark(self):
        return self.awards["mark"].value if "mark" in self.awards else self.computed

    @property
    def is_mark_known(self):
        """Whether `mark` is independent of the times that are missing."""
        return "mark" in self.awards or self.earned() == self.earned(untimed_share=1)

    def award(self, column, value):
        """Add points or set the final mark for the present work. None removes the decision."""
        self.awards.pop(column, None)
        if value is not None:
            self.awards[column] = Award(value, len(self.versions), self.earned(), self.earned(untimed_share=1))

    def note_points(self):
        """Note what the work that each award was made for earns now."""
        for award in self.awards.values():
            if award.seen == len(self.versions):
                award.least = min(award.least, self.earned())
                award.most = max(award.most, self.earned(untimed_share=1))

    def unread_blanks(self):
        """Return the blank written answers without a mark. Every version has answered the other question."""
        written = [answers(version)[1] for version in self.versions]
        return [answer for answer in dict.fromkeys(written) if not answer.text and answer not in self.marks]

    def _must_ask_about_blank(self):
        """Return whether every best version of some lesson has such a blank, and the mark was never exported."""
        if self.awards or not self.is_mark_known or self.mark in self.exported:
            return False
        for versions in filter(None, map(self.of_lesson, LESSONS)):
            most = max(map(self.version_points, versions))
            best = [one for one in versions if math.isclose(self.version_points(one), most)]
            if all(answers(one)[1] in self.unread_blanks() for one in best):
                return True
        return False

    def _lacks_decision(self, untimed_share):
        is_replaced = "mark" in self.awards and self.awards["mark"].seen == len(self.versions)
        return not is_replaced and self.earned(LOWEST) != self.earned(HIGHEST, untimed_share)

    @property
    def must_ask(self):
        """Whether the mark must be in the queue. Without an extension, late work loses at least 10%."""
        if self._lacks_decision(untimed_share=1 if self.extension else 0.9) or self._must_ask_about_blank():
            return True
        award = self.awards.get("mark") or self.awards.get("points")
        if not award or ("mark" in self.awards and self.computed <= award.value):
            return False
        return award.seen < len(self.versions) and self.earned() > award.most

    @property
    def may_ask(self):
        """Whether the mark may be in the queue. The rules leave open whether a corrected time improves the work."""
        if self.unread_blanks():
            return True
        award = self.awards.get("mark") or self.awards.get("points")
        return self._lacks_decision(untimed_share=1) or bool(award and self.earned(untimed_share=1) > award.least)
