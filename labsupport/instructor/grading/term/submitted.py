"""Read every download on record: its notebooks, who submitted them, and when."""

from __future__ import annotations

import collections
import dataclasses
import datetime
import functools
import hashlib
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, TypeVar

from labsupport.checks.exercise import Lesson
from labsupport.instructor.grading import collect, dates
from labsupport.instructor.grading.collect import Notebook, Refused
from labsupport.instructor.grading.intake import identities, lms_names, mixups, submissions
from labsupport.instructor.grading.intake.lms_names import System
from labsupport.instructor.grading.intake.roster import Roster
from labsupport.instructor.grading.intake.submissions import HandIn, Owner
from labsupport.instructor.grading.policy.rules import Policy
from labsupport.instructor.grading.term import deadlines
from labsupport.instructor.grading.term.class_lists import ClassLists
from labsupport.instructor.grading.term.downloads import Download, Downloads
from labsupport.submissions import backed_up, records

# A submission is one notebook or project, or one file that cannot be graded.
Submission = Notebook | Refused
S = TypeVar("S", bound=Submission)
# The same name in two downloads is one learner who resubmitted, unless the downloads are named like two sections.
SECTION = re.compile(r"(?:section|sec|class|cohort|tutorial|seminar|recitation|period)[\W_]*\w{1,3}(?:\.zip)?$", re.I)


@dataclasses.dataclass(frozen=True)
class Submitted:
    """The submissions of a term, the learners on its class lists, and warnings."""

    submissions: Sequence[Submission]
    expected: Sequence[Owner]
    warnings: Sequence[str]


def read(
    downloads: Downloads,
    lists: ClassLists,
    files: collect.Files,
    lessons: Collection[Lesson],
    assigned: Mapping[str, str],
    carried: Sequence[Notebook],
    submitter: str = "",
) -> Submitted:
    """Return all submissions on record, in their order of arrival.

    Args:
        assigned: Maps the name on a submission to the learner whom the instructor has named as its author.
        carried: The marks of an earlier release, whose learners are matched with the class list too.
        submitter: If given, all files belong to this one learner.
    """
    names = [lesson.notebook.rpartition("/")[2] for lesson in lessons]
    found = [one.hand_in for one in carried]
    earlier = {}
    for download in downloads:
        own_lists = [lists[name] for name in reversed(download.class_lists)]
        roster = own_lists[0] if own_lists else lists.current
        places = [downloads.place(download)]
        for file in submissions.find(places, files.list_archives, names, roster, knows_backups=download.is_recent):
            if submitter:
                file = records.replace(file, owner=Owner(submitter), late=False, reply="", lms=None, doubt="")
            found.append(records.replace(file, source=download.id))
            earlier[file.export] = own_lists
    found, expected, warnings = identities.identify(found, lists.current, lists.everybody, assigned, earlier)
    by_source = collections.defaultdict(list)
    for file in found:
        by_source[file.source].append(file)
    identified = {file.id: file for file in by_source.pop("", ())}
    everything: list[Submission] = [
        records.replace(one, hand_in=identified[one.hand_in.id]) for one in carried if one.hand_in.id in identified
    ]
    recent = {one.id for one in downloads if one.is_recent}
    for source, own in by_source.items():
        notebooks, refused = collect.parse(own, files, [lesson.number for lesson in lessons], source in recent)
        everything += [*map(_with_id, notebooks), *map(_with_id, refused)]
    return Submitted(everything, expected, warnings)


def changed(one: S, **fields: Any) -> S:
    """Return a copy of a submission with other values in its `HandIn`."""
    hand_in = records.replace(one.hand_in, **fields)
    copy: Any = one._replace(hand_in=hand_in) if isinstance(one, Refused) else records.replace(one, hand_in=hand_in)
    return copy


def short_hash(*parts: object) -> str:
    """Return an ID of ten hexadecimal digits."""
    return hashlib.sha256(ascii(parts).encode()).hexdigest()[:10]


def _with_id(one: Submission) -> Submission:
    file = one.hand_in
    contents = one.digest if isinstance(one, Notebook) else (one.name, one.digest)
    identity = short_hash(file.submitted_as, file.lms and file.lms.id, file.below, file.name, one.name, one.digest)
    return changed(one, id=identity, work=short_hash(contents))


def with_doubts(
    everything: Sequence[Submission], downloads: Downloads, lessons: Collection[Lesson]
) -> list[Submission]:
    """Flag the submissions whose folder layout may mix up learners. A doubt about one download affects no other."""
    batch_of = {one.id: "sections" if SECTION.match(one.origin.rpartition("/")[2]) else one.id for one in downloads}
    outer = {one.id: str(downloads.root(one).parent) for one in downloads}
    recent = {one.id for one in downloads if one.is_recent}
    batches = collections.defaultdict(list)
    for one in everything:
        file = one.hand_in
        batch = batch_of.get(file.source, "")
        if batch == "sections":  # Two copies of one section's folder are the same place.
            file = records.replace(file, place=file.place.removeprefix(outer[file.source]))
        contents = (one.lesson, one.digest) if isinstance(one, Notebook) else ()
        name = backed_up.undated(one.name) if file.source in recent else one.name
        batches[batch].append(mixups.Work(file, name, *contents))
    names = [lesson.notebook.rpartition("/")[2] for lesson in lessons]
    spellings = mixups.across_downloads([work for works in batches.values() for work in works])
    doubts = {batch: spellings | mixups.doubts(works, names) for batch, works in batches.items() if batch}
    found = []
    for one in everything:
        file = one.hand_in
        doubt = "" if file.doubt or not file.source else doubts[batch_of[file.source]].get(file.owner)
        found.append(changed(one, doubt=doubt) if doubt else one)
    return found


def with_times(
    everything: Iterable[Submission], downloads: Downloads, lists: ClassLists, policy: Policy
) -> list[Submission]:
    """Add each submission's time, as the instructor or the LMS states it.

    A learner controls the dates of files, in archives and in notebooks, so those are never used.
    """
    by_id = {one.id: one for one in downloads}
    dated = {number: one for one in policy.assignments if one.rules.due for number in one.parts}

    @functools.cache
    def zone_of(lesson: str, worksheet: str) -> datetime.tzinfo | None:
        return deadlines.zone_of(lists[worksheet], dated[lesson], policy) if lesson in dated else policy.time_zone

    worksheet_times = _WorksheetTimes(lists)
    first_in: dict[tuple[str, str], Download] = {}
    found = []
    for one in everything:
        file = one.hand_in
        if not (download := by_id.get(file.source)):
            found.append(one)
            continue
        # When a folder has grown, the time that the instructor states is that of its new files.
        stated = first_in.setdefault((download.origin, file.id), download).submitted
        text = ""
        try:
            text = stated or (file.lms.time if file.lms else "")
            text = lms_names.FRENCH_CLOCK.sub(r"\1:\2", text) if download.is_recent else text
            text, worksheet = (text, "") if text else worksheet_times.of(file, download)
            if text:
                is_own = stated and one.lesson in dated  # The instructor states times in the term's zone.
                zone = policy.zone_of_lms(dated[one.lesson]) if is_own else zone_of(one.lesson, worksheet)
                one = changed(one, time=dates.moment(text, zone, policy.date_order, earliest=True))
        except ValueError as error:
            one = changed(one, needs_time=True, unread_time=f"{text!r} {error}" if text else str(error))
        found.append(one)
    return found


def with_repeats(everything: Sequence[Submission], on_record: Sequence[Submission], policy: Policy) -> list[Submission]:
    """Flag the notebooks that first came without a time, and then came unchanged in a late resubmission.

    A late copy of the same files, or of some of them, is no resubmission: it is how an instructor states their time.

    Args:
        on_record: Also has the removed submissions, because removing one must not make the others late.
    """
    if len({one.hand_in.is_dated for one in everything}) < 2:
        return list(everything)
    contents = collections.defaultdict(set)
    for notebook in (one for one in on_record if isinstance(one, Notebook)):
        contents[_upload(notebook)].add(notebook.digest)
    undated: dict[tuple[Owner, str], list[Notebook]] = collections.defaultdict(list)

    def is_repeat(one: Notebook) -> bool:
        file = one.hand_in
        earlier = [each for each in undated.get((file.owner, one.digest), ()) if each.hand_in.source != file.source]
        if not any(contents[_upload(one)] - contents[_upload(each)] for each in earlier):
            return False
        rules = [each.rules for each in policy.assignments if one.lesson in each.parts]
        return any(each.lateness(file.time, file.late).is_late for each in rules)

    found = []
    for one in everything:
        file = one.hand_in
        if isinstance(one, Notebook) and file.source and not (file.is_dated or file.needs_time):
            undated[file.owner, one.digest].append(one)
        found.append(changed(one, is_repeat=True) if isinstance(one, Notebook) and is_repeat(one) else one)
    return found


def _upload(one: Notebook) -> tuple[object, ...]:
    """Return a key for what a learner submitted together: an archive, or else the loose files of one attempt."""
    file = one.hand_in
    archive = () if one.name == file.name else (file.path, file.member)
    return file.owner, file.source, file.lms and file.lms.time, file.late, archive


class _WorksheetTimes:
    """Finds times in Moodle's worksheets. A worksheet has one time per learner, which is that of the latest work."""

    def __init__(self, lists: ClassLists) -> None:
        self._lists = lists
        self._known: dict[tuple[Owner, str], tuple[str, str]] = {}
        self._dated: set[tuple[Owner, str]] = set()
        self._used_by: dict[tuple[Owner, str, str], str] = {}

    def of(self, file: HandIn, download: Download) -> tuple[str, str]:
        """Return a file's time and the name of its worksheet, or two empty strings.

        Raises:
            ValueError: The worksheets only have the times of earlier work.
        """
        if not file.lms or file.lms.system is not System.MOODLE:
            return "", ""
        if known := self._known.get((file.owner, file.work)):
            return known
        times = [(time, name) for name in download.worksheets if (time := self._stated(file, self._lists[name]))]
        for time, name in times:
            if self._used_by.setdefault((file.owner, file.lms.id, time), download.id) == download.id:
                self._known[file.owner, file.work] = time, name
                self._dated.add((file.owner, file.lms.id))
                return time, name
        is_expected = any(self._stated(file, self._lists[name]) for name in download.class_lists)
        if is_expected or (file.owner, file.lms.id) in self._dated:
            raise ValueError("the worksheet is older than the submission")
        return "", ""

    @staticmethod
    def _stated(file: HandIn, sheet: Roster) -> str:
        assert file.lms is not None
        entries = sheet.members(file.lms.name) if file.owner.is_group else [sheet.with_id(file.lms.id)]
        return next((time for entry in entries if entry and (time := sheet.submitted(entry))), "")
