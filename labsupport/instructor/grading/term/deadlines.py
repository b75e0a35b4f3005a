"""Compare an assignment's deadline with the one that Moodle's worksheet implies, and ask once if they differ.

A worksheet states the due date only if some learner has an override. Otherwise each status bounds it: work that Moodle
calls "1 day 9 hours late" fixes it within an hour, and punctual work shows that it is no earlier. The worksheet's times
have no zone, so a postponed deadline looks the same as a profile in another zone. Only the instructor can tell which.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import re
from collections.abc import Sequence
from typing import NamedTuple

from labsupport.instructor.grading import dates
from labsupport.instructor.grading.intake.roster import Roster
from labsupport.instructor.grading.policy.rules import Assignment, Policy
from labsupport.instructor.grading.results import Paper, Results

MINUTE = datetime.timedelta(minutes=1)  # The worksheet's times have no seconds.
HOUR = datetime.timedelta(hours=1)
DAY = datetime.timedelta(days=1)
# These are the units of Moodle's durations in several languages. In any other, the work is only known to be late.
UNITS = {
    DAY: "days?|Tage?|jours?|d[ií]as?|giorn[oi]|dag|dagen",
    HOUR: "hours?|Stunden?|heures?|horas?|or[ae]|uur|uren",
    MINUTE: r"min\w*",
    datetime.timedelta(): r"se[ckg]\w*",
}
UTC_OFFSETS = (-12 * HOUR, 14 * HOUR)
TIME_FORMAT = "%Y-%m-%d %H:%M"


class Bounds(NamedTuple):
    """The earliest and the latest instant that Moodle's deadline can be. Either may be unknown."""

    earliest: datetime.datetime | None = None
    latest: datetime.datetime | None = None

    def allow(self, due: datetime.datetime) -> bool:
        """Return whether Moodle may have this deadline. 23:59 and midnight count as the same."""
        return (self.earliest or due) - MINUTE <= due <= (self.latest or due) + MINUTE


@dataclasses.dataclass(frozen=True)
class Question:
    """A disagreement about one assignment's deadline.

    Attributes:
        finding: Both deadlines, in words.
        due: Moodle's deadline as a value for term.toml, or an empty string if the worksheet does not fix it.
        zone: The UTC offset in which the worksheet would agree with term.toml, or an empty string.
        affected: The keys of the learners whose penalty or whose 0 depends on the answer.
    """

    assignment: str
    finding: str
    due: str
    zone: str
    affected: frozenset[str]

    def __str__(self) -> str:
        return (
            f"{self.finding} Choose in the review, or under [assignments.{self.assignment}] in term.toml: correct due, "
            "or set lms_time_zone if Moodle shows you times in another zone, or set keep_due = true. If you have "
            "changed the deadline in Moodle since, pass a fresh worksheet with --class."
        )


def zone_of(sheet: Roster, assignment: Assignment, policy: Policy) -> datetime.tzinfo | None:
    """Return the zone of a worksheet's times. A colleague's worksheet may be in the term's zone despite the setting."""
    usual = policy.zone_of_lms(assignment)
    stated = assignment.rules.lms_time_zone
    due = assignment.rules.due
    if stated and usual and due and not _bounds(sheet, stated, policy).allow(due):
        return usual if _bounds(sheet, usual, policy).allow(due) else stated
    return stated or usual


def question(sheet: Roster, assignment: Assignment, policy: Policy) -> Question | None:
    """Return the question that an assignment's worksheet raises, or None."""
    rules = assignment.rules
    zone = zone_of(sheet, assignment, policy)
    if not rules.due or not zone or rules.keep_due or (bounds := _bounds(sheet, zone, policy)).allow(rules.due):
        return None
    shown = rules.due.astimezone(policy.time_zone or zone)
    earliest, latest = (one and f"{one.astimezone(shown.tzinfo):{TIME_FORMAT}}" for one in bounds)
    if earliest and latest:
        theirs = f"of {earliest}" if earliest == latest else f"between {earliest} and {latest}"
    else:
        theirs = f"of {earliest} or later" if earliest else f"before {latest}"
    finding = (
        f"{assignment.name} is due on {shown:{TIME_FORMAT}} in term.toml, but Moodle's worksheet implies a deadline "
        f"{theirs}. Either the deadlines differ, or the worksheet is in another time zone than {zone}."
    )
    # Missing work gets no 0 while Moodle's deadline may still lie ahead.
    may_be_open = not bounds.latest or bounds.latest > datetime.datetime.now().astimezone()
    candidates = [dataclasses.replace(rules, due=due) for due in (bounds.earliest or bounds.latest, bounds.latest)]
    affected = set()
    for entry in sheet.entries:
        time = _moment(sheet.submitted(entry), zone, policy)
        extension = max(filter(None, (_moment(text, zone, policy) for text in sheet.extensions(entry))), default=None)
        percents = {one.lateness(time, False, extension).percent for one in (rules, *candidates)}
        if len(percents) > 1 or (may_be_open and not time and not sheet.delay(entry)):
            affected.add(entry.key)
    due = earliest if earliest and earliest == latest else ""
    return Question(assignment.name, finding, due, _offset(bounds, rules.due.astimezone(zone)), frozenset(affected))


def _moment(text: str, zone: datetime.tzinfo, policy: Policy) -> datetime.datetime | None:
    with contextlib.suppress(ValueError):  # The mark's own review quotes a time that cannot be read.
        return dates.moment(text, zone, policy.date_order, earliest=True).astimezone(datetime.timezone.utc)
    return None


def _bounds(sheet: Roster, zone: datetime.tzinfo, policy: Policy) -> Bounds:
    if sheet.common_due and (due := _moment(sheet.common_due, zone, policy)):
        return Bounds(due, due)
    found = []
    for entry in sheet.entries:
        delay = sheet.delay(entry)
        text = sheet.submitted(entry)
        if delay is not None and text and not sheet.extensions(entry) and (time := _moment(text, zone, policy)):
            found.append(_before(time, delay) if delay else Bounds(earliest=time))
    return Bounds(
        max((one.earliest for one in found if one.earliest), default=None),
        min((one.latest for one in found if one.latest), default=None),
    )


def _before(time: datetime.datetime, delay: str) -> Bounds:
    """Return the deadlines that a submission's delay allows. Moodle shows its two largest units, rounded down."""
    amounts = {
        unit: int(found[1])
        for unit, words in UNITS.items()
        if (found := re.search(rf"(\d{{1,3}})\s*(?:{words})\b", delay, re.IGNORECASE))
    }
    if len(amounts) != len(re.findall(r"\d+", delay)):
        return Bounds(latest=time)
    latest = time - sum((unit * amount for unit, amount in amounts.items()), datetime.timedelta())
    return Bounds(latest - (HOUR - MINUTE) if DAY in amounts else latest, latest)


def _offset(bounds: Bounds, due: datetime.datetime) -> str:
    """Return the UTC offset of a clock that shows `due` at a time within `bounds`, preferring whole hours."""
    if not bounds.earliest or not bounds.latest:
        return ""
    west, east = UTC_OFFSETS
    for step in (HOUR, 15 * MINUTE):
        for offset in (west + step * count for count in range((east - west) // step + 1)):
            if bounds.allow(due.astimezone(datetime.timezone.utc) + offset - (due.utcoffset() or 0 * HOUR)):
                return str(datetime.timezone(offset))
    return ""


def hold_back(results: Results, questions: Sequence[Question]) -> Results:
    """Return `results`, in which the marks that depend on an unanswered question wait."""
    affected = {one.assignment: one.affected for one in questions}

    def held(paper: Paper, keys: set[str]) -> Paper:
        name = paper.lesson.name
        is_decided = paper.change.confirmed or paper.change.final is not None
        is_decided |= any(change.late is not None for change in paper.changes)
        if keys.isdisjoint(affected.get(name, ())) or is_decided or paper.excused:
            return paper
        message = f"the mark depends on the deadline of {name}, on which Moodle and term.toml disagree"
        return dataclasses.replace(paper, holds=(message,))

    learners = []
    for learner in results.learners if questions else ():
        keys = {key for entry in learner.listed for key in (entry.key, *entry.replaces)}
        learners.append(dataclasses.replace(learner, papers=tuple(held(paper, keys) for paper in learner.papers)))
    return dataclasses.replace(results, learners=tuple(learners)) if questions else results
