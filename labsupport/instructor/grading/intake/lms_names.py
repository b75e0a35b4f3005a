"""Recognize the names that an LMS gives to the files and folders in a download of submissions.

    Canvas        doejane_LATE_4711_98765_work.ipynb          name, lateness, user ID, file ID, file name
                  LATE_anon_x7Kp2_98765_work.ipynb            the same with anonymous grading
    Moodle        Jane Doe_17_assignsubmission_file/          name, participant number (or a group's name and ID)
    Blackboard    Lab 1_jdoe_attempt_2026-12-07-09-15-02_work.ipynb        assignment, username, time, file name
    Brightspace   4711-90210 - Jane Doe - Dec 7, 2026 915 AM/              two IDs, name, time

Some names can be split in more than one way, so all names in one folder are parsed together.
"""

from __future__ import annotations

import collections
import dataclasses
import enum
import itertools
import re
import statistics
from collections.abc import Collection, Sequence

from labsupport.instructor.grading.intake.names import Match, letters
from labsupport.instructor.grading.intake.roster import PARTICIPANT, Roster
from labsupport.submissions import ungraded
from labsupport.submissions.file_names import printable

CANVAS = re.compile(
    r"(?:(?P<anonymous_late>LATE_)?(?P<anonymous>anon_[A-Za-z0-9]+)"
    # The Unicode range is added because \w does not match combining accents and vowel signs.
    r"|(?P<name>[\w\u0080-\uffff]+?)(?P<late>_LATE)?_(?P<id>\d+))"
    r"_(?:(?P<attachment>\d+)_|(?=(?:link|text)\.html$))(?P<file>.+)"  # A URL or a text entry has no file ID.
)
MOODLE = re.compile(r"(?P<name>.+?)(?:_(?P<id>\d+))?_assignsubmission_(?:file|onlinetext)_?(?P<file>.*)")
BLACKBOARD = re.compile(
    r"(?P<head>.+?_.+?)_[^\W\d_]+_(?P<day>\d{4}-\d\d-\d\d)-(?P<time>\d\d-\d\d-\d\d)(?:_(?P<file>.+)|\.txt)"
)
BRIGHTSPACE = re.compile(
    r"(?P<id>\d+)-\d+ - (?:(?P<username>\S*\d\S*) - )?(?P<name>.+?) ?- "
    r"(?P<time>(?:(?! - ).)*?\b20\d\d\b.*?)(?: - (?P<file>.+))?"
)
FRENCH_CLOCK = re.compile(r"\b(\d\d?)\s?h\s?(\d\d)$")  # Brightspace writes 9:15 as "09 h 15".
DATE = re.compile(r"20\d\d_(?:0[1-9]|1[0-2])_[0-3]\d(?!\d)|20\d\d(?:0[1-9]|1[0-2])[0-3]\d_[0-2]\d[0-5]\d")
GROUP_NAME = re.compile(r"(?:^|\s)(?:team|group|gruppe|groupe|grupo|gruppo|groep|[eé]quipe|equipo)(?:\b|\d)", re.I)
MAX_GROUP_NUMBER_DIGITS = 3  # A number with more digits than this is not part of a group's name.


class System(enum.Enum):
    """A learning management system."""

    CANVAS = "Canvas"
    MOODLE = "Moodle"
    BLACKBOARD = "Blackboard"
    BRIGHTSPACE = "Brightspace"


@dataclasses.dataclass(frozen=True)
class LmsName:
    """Information about a submission, parsed from the name that an LMS gave to its file or folder.

    Attributes:
        name: The name of the learner or group. Blackboard gives a username.
        id: The number that the LMS has for the learner or group, or an empty string.
        reply: How the name of a feedback file must start, or an empty string if no feedback file is written.
        username: A username that is given in addition to the name.
        is_receipt: Whether the LMS generated this file to describe an attempt.
        doubt: Why the name may have been split in the wrong place, or an empty string.
        time: The local time of submission, for `dates.moment`, or an empty string.
    """

    system: System
    name: str
    id: str = ""
    late: bool = False
    reply: str = ""
    username: str = ""
    is_anonymous: bool = False
    is_group: bool = False
    is_receipt: bool = False
    doubt: str = ""
    time: str = ""


def parse(names: Collection[str], lessons: Collection[str], roster: Roster) -> dict[str, LmsName]:
    """Parse the LMS-generated names in one folder, and return the result for each name that is recognized.

    Args:
        lessons: The names of the lessons' notebooks, without the extension.
    """
    lessons = (*lessons, *ungraded.STEMS)  # The tour's names start with a number too.
    matches: dict[re.Pattern[str], list[re.Match[str]]] = {MOODLE: [], BRIGHTSPACE: [], BLACKBOARD: [], CANVAS: []}
    for name in names:
        # The learner chooses the end of a file name and could make it look like a name from another LMS. If several
        # patterns match, the one whose LMS-generated prefix is shortest is therefore used.
        found = [match for pattern in matches if (match := pattern.fullmatch(name))]
        if len(found) > 1 and found[-1].re is CANVAS and not _is_canvas(found[-1], lessons):
            found.pop()
        if found:
            first = min(found, key=lambda match: match.start("file") if match["file"] else len(match.string))
            matches[first.re].append(first)
    return {
        **_moodle(matches[MOODLE]),
        **{match.string: _brightspace(match) for match in matches[BRIGHTSPACE]},
        **_blackboard(matches[BLACKBOARD], lessons, roster),
        **_canvas([match for match in matches[CANVAS] if _is_canvas(match, lessons)], lessons, roster),
    }


def _moodle(matches: Sequence[re.Match[str]]) -> dict[str, LmsName]:
    """Parse the file and folder names in a Moodle download.

    Only Moodle's default group has no number in its name, so one name without a number reveals a group assignment.
    """
    names = {match["name"] for match in matches}
    named_like_groups = sum(bool(GROUP_NAME.search(name)) for name in names)
    is_group = any(not match["id"] for match in matches) or 2 * named_like_groups >= len(names)
    found = {}
    for match in matches:
        reply = match.string[: match.start("file")] if match["file"] else f"{match.string}/"
        found[match.string] = LmsName(
            System.MOODLE,
            printable(match["name"]),
            match["id"] or "",
            reply=reply if match["id"] else "",
            is_anonymous=letters(match["name"]) in PARTICIPANT,
            is_group=is_group,
        )
    return found


def _brightspace(match: re.Match[str]) -> LmsName:
    # A file name cannot hold a colon, so 9:15 appears as "915" or "9_15".
    time = re.sub(r"(?i) (\d\d?)[_.]?(\d\d)(\s*[AP]M)?$", r" \1:\2\3", match["time"])
    return LmsName(
        System.BRIGHTSPACE, printable(match["name"]), match["id"], username=match["username"] or "", time=time
    )


def _blackboard(matches: Sequence[re.Match[str]], lessons: Collection[str], roster: Roster) -> dict[str, LmsName]:
    """Parse the file names in a Blackboard download. The assignment title and the username may contain underscores."""
    heads = {match["head"] for match in matches}
    columns = itertools.takewhile(lambda letters: len(set(letters)) == 1, zip(*heads, strict=False))
    common = "".join(letters[0] for letters in columns)
    shared = common.rpartition("_")[0] if len(heads) > 1 else ""
    found = {}
    for match in matches:
        head = match["head"]
        endings = [head[underscore.end() :] for underscore in re.finditer("_(?=.)", head)]
        listed = [ending for ending in endings if roster.index.find(ending, Match.ACCENTS)[1]]
        after_title = [head.partition(f"{title}_")[2] for title in (shared, *lessons) if title]
        username = next(filter(None, [*listed, *after_title, *endings]))
        time = f"{match['day']} {match['time'].replace('-', ':')}"
        found[match.string] = LmsName(System.BLACKBOARD, printable(username), is_receipt=not match["file"], time=time)
    return found


def _is_canvas(match: re.Match[str], lessons: Collection[str]) -> bool:
    """Return whether a file name that matches the Canvas pattern really contains Canvas IDs.

    It does not if the numbers are part of a date or of a lesson's name, as in "team_5_12_work_queues.ipynb".
    """
    if match["attachment"] and match.string.startswith(tuple(lessons), match.start("attachment")):
        return False
    return not (match["id"] and DATE.match(match.string, match.start("id")))


def _canvas(matches: Sequence[re.Match[str]], lessons: Collection[str], roster: Roster) -> dict[str, LmsName]:
    """Parse the file names in a Canvas download.

    In "team_1_4101_90001_work.ipynb", the 1 belongs to the group's name. It could also be the user ID, with a file
    called "90001_work.ipynb". The class list decides, or else the size of the other file IDs in the download.
    """
    ambiguous = {match.string for match in matches if _has_three_numbers(match, lessons)}
    file_ids = [match["attachment"] for match in matches if match["attachment"] and match.string not in ambiguous]
    usual_file_id = statistics.median_low(map(int, file_ids)) if file_ids else None
    found = {}
    for match in matches:
        late = bool(match["late"] or match["anonymous_late"])
        if match["anonymous"]:
            reply = match.string[: match.start("file")]
            found[match.string] = LmsName(System.CANVAS, match["anonymous"], late=late, reply=reply, is_anonymous=True)
            continue
        name = match["name"]
        user_id = match["id"]
        file_id = match["attachment"]
        doubt = ""
        if match.string in ambiguous:
            is_in_name, doubt = _first_number_is_in_name(match, lessons, roster, usual_file_id)
            if is_in_name:
                name = f"{name}_{user_id}"
                user_id = file_id
                file_id = match["file"].partition("_")[0]
        # Canvas reads the first two numbers in the name of a feedback file as the user ID and the file ID.
        reply_name = re.sub(r"^(?=\d+$)", "group", re.sub(r"_(?=\d+$)", "", name))
        reply = "".join(f"{part}_" for part in (reply_name, "LATE" * late, user_id, file_id) if part)
        found[match.string] = LmsName(System.CANVAS, printable(name), user_id, late, reply, doubt=doubt)
    names_by_id = collections.defaultdict(set)
    for parsed in found.values():
        names_by_id[parsed.id].add(parsed.name)
    for name, parsed in found.items():
        if parsed.id and len(names_by_id[parsed.id]) > 1 and not roster.with_id(parsed.id):
            doubt = f"the file name looks like one from Canvas, but several names have the user ID {parsed.id}"
            found[name] = dataclasses.replace(parsed, doubt=f"{doubt}; rename the files, or pass a class list")
    return found


def _has_three_numbers(match: re.Match[str], lessons: Collection[str]) -> bool:
    if not match["id"] or not match["attachment"] or match["late"] or match["file"].startswith(tuple(lessons)):
        return False
    return bool(re.match(r"\d+_.", match["file"]))


def _first_number_is_in_name(
    match: re.Match[str], lessons: Collection[str], roster: Roster, usual_file_id: int | None
) -> tuple[bool, str]:
    """Return whether the first of three numbers in a Canvas file name belongs to a group's name, as in "team_1".

    The second result is a warning if this had to be guessed, or else an empty string.
    """
    first = match["id"]
    second = match["attachment"]
    third, _, file_name = match["file"].partition("_")
    if bool(roster.with_id(first)) != bool(roster.with_id(second)):
        return bool(roster.with_id(second)), ""
    if usual_file_id is not None:
        return abs(int(third) - usual_file_id) < abs(int(second) - usual_file_id), ""
    if len(first) > MAX_GROUP_NUMBER_DIGITS or len(third) < len(second):
        return False, ""
    if file_name.startswith(tuple(lessons)) or GROUP_NAME.search(match["name"]):
        return True, ""
    return True, f"the Canvas user ID may be {first} or {second}; pass the gradebook export with --class"
