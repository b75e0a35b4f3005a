"""Detect folder layouts in which the grader may mistake two learners for one, or one learner for two.

Without a class list or an LMS, only the names of folders and files identify learners. These checks use the lessons of
the notebooks to find the layouts in which that is a guess.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import PurePosixPath
from typing import NamedTuple

from labsupport.instructor.grading.intake.identities import MAX_NAMES_IN_MESSAGE
from labsupport.instructor.grading.intake.names import Match, NameIndex
from labsupport.instructor.grading.intake.submissions import HandIn, Owner, people_in, person_in
from labsupport.submissions.backed_up import OWN_VERSIONS
from labsupport.submissions.file_names import printable
from labsupport.submissions.reasons import Kind, Reason

NUMBERED = re.compile(r"(?P<base>(?:.*\D)?)(?P<number>\d{1,2})")
BROWSER_COPY = re.compile(r" ?\(\d+\)$")


class Work(NamedTuple):
    """One submitted notebook. The lesson and the digest are empty if the file could not be read."""

    hand_in: HandIn
    name: str
    lesson: str = ""
    digest: str = ""


def doubts(works: Sequence[Work], lessons: Collection[str]) -> dict[Owner, str]:
    """Return the submitters in one download whose identity the instructor must confirm, each with the reason.

    Args:
        lessons: The names of the lessons' notebooks, without the extension.
    """
    by_owner: dict[Owner, list[Work]] = {}
    for work in works:
        if not work.hand_in.is_assigned:
            by_owner.setdefault(work.hand_in.owner, []).append(work)
    unlisted = {owner: theirs for owner, theirs in by_owner.items() if not owner.listed}
    with_names = {work.hand_in.export for work in works if not work.hand_in.is_unnamed}
    found = dict(_split_by_lesson(unlisted))
    for owner, theirs in by_owner.items():
        if owner.listed:
            doubt = _in_several_places([work for work in theirs if not work.hand_in.lms], lessons)
        else:
            doubt = _under_several_names(theirs, lessons) or _in_several_places(theirs, lessons)
            doubt = doubt or _unnamed(theirs, with_names)
        if doubt:
            found[owner] = doubt
    return found


def across_downloads(works: Sequence[Work]) -> dict[Owner, str]:
    """Return the unlisted submitters who may be one learner under two spellings, each with the reason."""
    unlisted: dict[Owner, list[Work]] = {}
    for work in works:
        if not work.hand_in.is_assigned and not work.hand_in.owner.listed:
            unlisted.setdefault(work.hand_in.owner, []).append(work)
    return dict(_split_by_spelling(unlisted))


def _by_lesson(works: Sequence[Work]) -> list[list[Work]]:
    """Group one submitter's notebooks by lesson. A file whose lesson is unknown is added to every group."""
    numbers = sorted({work.lesson for work in works} - {""}) or [""]
    return [[work for work in works if work.lesson in (number, "")] for number in numbers]


def _under_several_names(works: Sequence[Work], lessons: Collection[str]) -> str:
    for same_lesson in _by_lesson(works):
        people = people_in((_path_inside(work) for work in same_lesson if not work.hand_in.lms), lessons, nested=True)
        if len(people) > 1:
            return (
                f"this submission has notebooks for one lesson under several names ({_some(people)}); if these are "
                "different learners, pass a class list with --class, or unpack it and pass the folder that directly "
                "contains them"
            )
    return ""


def _in_several_places(works: Sequence[Work], lessons: Collection[str]) -> str:
    for same_lesson in _by_lesson(works):
        readable = [work for work in same_lesson if work.digest and not work.hand_in.is_unnamed]
        sources = {_source(work.hand_in, lessons) for work in readable}
        if len(sources) > 1 and len({work.digest for work in readable}) > 1:
            places = {"/".join(PurePosixPath(work.hand_in.place).parts[-2:]) for work in readable}
            return (
                f"this name has different notebooks for one lesson in several places ({_some(places)}); "
                "if these are different learners, rename one of them"
            )
    return ""


def _source(hand_in: HandIn, lessons: Collection[str]) -> tuple[str, ...]:
    """Return a key that identifies who submitted a file.

    Folders that do not name a person are ignored, so "ada" and "late/ada" give the same key.
    """
    if hand_in.lms:
        return hand_in.lms.system.value, hand_in.lms.id
    return tuple(folder for folder in PurePosixPath(hand_in.place).parts[:-1] if person_in(folder, lessons))


def _path_inside(work: Work) -> tuple[str, ...]:
    in_archive = () if work.name == work.hand_in.name else PurePosixPath(work.name).parts
    return (*work.hand_in.below, *in_archive)


def _unnamed(works: Sequence[Work], with_names: Collection[str]) -> str:
    unnamed = [work for work in works if work.hand_in.is_unnamed]
    among_others = any(work.hand_in.export in with_names for work in unnamed)
    if among_others or any(len(set(map(_origin, same)) - {""}) > 1 for same in _by_lesson(unnamed)):
        files = _some({work.hand_in.name for work in unnamed})
        return f"no learner is named in the path of {files}; move each file into a folder with its author's name"
    return ""


def _origin(work: Work) -> str:
    """Return a key that is equal for notebooks by one author: the same contents, or versions that `pack` has zipped."""
    is_packed = work.hand_in.member.startswith(f"{OWN_VERSIONS}/")
    return work.hand_in.path if is_packed else work.digest


def _split_by_spelling(by_owner: Mapping[Owner, Sequence[Work]]) -> Iterator[tuple[Owner, str]]:
    """Yield a warning for submitters who may be the same person, because their names differ only in spelling.

    An example is "Ada Quill" and "ada_quill".
    """
    index = NameIndex[Owner]()
    names = {owner: BROWSER_COPY.sub("", works[0].hand_in.submitted_as) for owner, works in by_owner.items()}
    for owner, name in names.items():
        index.add(owner, name)
    lessons = {owner: {work.lesson for work in works} for owner, works in by_owner.items()}
    systems = {owner: works[0].hand_in.system for owner, works in by_owner.items()}
    if all(systems.values()):
        return
    for owner, system in systems.items():
        # "Li Wei" and "Wei Li" are two learners if both have a folder with the same lesson.
        reordered = [
            other
            for other in index.matching(names[owner], Match.WORD_ORDER)
            if systems[other] != system or not lessons[owner] & lessons[other]
        ]
        alike = [*index.matching(names[owner], Match.ACCENTS), *reordered]
        # Two submitters that an LMS has identified are known to be different learners.
        if other := next((other for other in alike if other != owner and not (system and systems[other])), None):
            yield owner, Reason(Kind.OTHER_SPELLING, other=other.name)
            yield other, Reason(Kind.OTHER_SPELLING, other=owner.name)


def _split_by_lesson(by_owner: Mapping[Owner, Sequence[Work]]) -> Iterator[tuple[Owner, str]]:
    """Yield a warning for submitters whose names differ only in a lesson number, such as "ada_00" and "ada_01"."""
    by_base: dict[str, list[Owner]] = {}
    for owner, works in by_owner.items():
        numbered = NUMBERED.fullmatch(owner.name)
        if numbered and not works[0].hand_in.lms and {work.lesson for work in works} == {numbered["number"].zfill(2)}:
            by_base.setdefault(numbered["base"], []).append(owner)
    for owners in by_base.values():
        if len(owners) > 1:
            names = _some({owner.name for owner in owners})
            doubt = f"the numbers in {names} may stand for lessons; move the files into one folder per learner"
            yield from ((owner, doubt) for owner in owners)


def _some(names: Collection[str]) -> str:
    return printable(
        ", ".join([*sorted(names)[:MAX_NAMES_IN_MESSAGE], *(["..."] if len(names) > MAX_NAMES_IN_MESSAGE else [])])
    )
