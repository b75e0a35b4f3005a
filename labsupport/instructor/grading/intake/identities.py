"""Match the names on submissions with the class list.

Two learners must never be treated as one, and one learner must never be treated as two.

A submission is assigned to a listed learner only if exactly one entry fits best. Otherwise it keeps the name that it
was submitted under and gets a `HandIn.doubt`, which holds its marks back until the instructor has decided.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import NamedTuple, TypeVar

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake.instructor import CHANGES
from labsupport.instructor.grading.intake.lms_names import LmsName, System
from labsupport.instructor.grading.intake.names import Match, NameIndex, letters, resemble
from labsupport.instructor.grading.intake.roster import Entry, Roster
from labsupport.instructor.grading.intake.submissions import HandIn, Owner
from labsupport.submissions import records
from labsupport.submissions.reasons import Kind, Reason

T = TypeVar("T", bound=Hashable)

ANONYMOUS = (
    "Canvas named this submission anonymously, so it cannot be matched with the class list; "
    "enter its mark in SpeedGrader, or download the submissions again after the names are revealed"
)
MAX_NAMES_IN_MESSAGE = 4  # A message about an ambiguous name lists at most this many possible learners.


class Identified(NamedTuple):
    """The result of `identify`: the files with their submitters, the learners on the class list, and warnings."""

    files: list[HandIn]
    expected: list[Owner]
    warnings: list[str]


class _Source(NamedTuple):
    """A submitter's name, together with the LMS download in which that name appears."""

    export: str
    system: System | None
    owner: Owner


@dataclasses.dataclass(frozen=True)
class _Result:
    """The class list entries that best match a name.

    `match` is None if the LMS's user ID or the instructor has identified the learner. `replaced` is the key of an
    earlier entry that has turned out to be the same learner.
    """

    entries: Sequence[Entry] = ()
    match: Match | None = None
    is_group: bool = False
    doubt: str = ""
    replaced: str = ""

    @property
    def distance(self) -> int:
        """How loosely the name fits. An ID fits best."""
        return -1 if self.match is None else self.match

    @property
    def learner(self) -> Entry | None:
        """The class list entry that the name identifies, or None if there is no unique one."""
        return self.entries[0] if len(self.entries) == 1 and not self.is_group and not self.doubt else None


def identify(
    files: Sequence[HandIn],
    roster: Roster,
    everybody: Roster,
    assigned: Mapping[str, str],
    earlier: Mapping[str, Sequence[Roster]],
) -> Identified:
    """Match every submitted file with the learner or group that it belongs to.

    Args:
        roster, everybody: The current class list, and the learners on all lists of the term.
        assigned: The instructor's decisions: for the name on a submission, the learner that it belongs to.
        earlier: The class lists that each download was graded with, by `HandIn.export`, the latest first.

    Raises:
        LearnerError: A decision names an unknown learner.
    """
    warnings = []
    of_test_student = {
        one for one in files if one.system is System.CANVAS and one.owner.id == roster.test_student != ""
    }
    if of_test_student:
        warnings.append("The submission of Canvas's test student was not graded.")
    files = [one for one in files if one not in of_test_student]
    sources = {_source(one): one.lms for one in files}
    targets = {source: target for source in sources if (target := _target(source.owner, assigned))}
    owners = _across_downloads(sources)
    results: dict[_Source, _Result] = {}
    expected: dict[Entry, Owner] = {}
    if roster:
        results = {
            source: _look_up_in_term(source.owner, lms, roster, everybody, earlier.get(source.export, ()))
            for source, lms in sources.items()
        }
        for source, target in targets.items():
            named = results[source].learner
            replaced = named.key if named and named.has_left else ""
            results[source] = _Result([_assignee(target, roster, everybody)], replaced=replaced)
        namesakes = _settle_namesakes(results)
        _doubt_collisions(results)
        entries = _without_replaced([entry for entry in everybody.entries if entry not in namesakes], results)
        expected = _expected(entries, results, owners)
        for source, result in results.items():
            if result.learner:
                owners[source] = expected.get(result.learner, source.owner)
            elif result.is_group:
                owners[source] = Owner(source.owner.name, listed=tuple(result.entries), is_group=True)
            elif result.doubt:
                owners[source] = source.owner
            if result.learner and result.match is Match.PARTIAL:
                warnings.append(f"{owners[source].name}: was matched with the submission of {source.owner.name}")
    elif targets:
        others = NameIndex[Owner]()
        for source in sources.keys() - targets.keys():
            others.add(owners[source], owners[source].name, [owners[source].id])
        owners |= {source: the_one(others, target, "in the submissions") for source, target in targets.items()}
    shown = told_apart([*expected.values(), *owners.values()])
    of_groups = _named_after_groups(sources, {one: result for one, result in results.items() if one not in targets})

    def completed(file: HandIn) -> HandIn:
        source = _source(file)
        result = results.get(source, _Result())
        lms = file.lms
        if lms and source in of_groups:
            lms = records.replace(lms, is_group=True)
        is_settled = source in targets or (result.learner and result.match is None)
        return records.replace(
            file,
            owner=shown[owners[source]],
            submitted_as=source.owner.name,
            lms=lms,
            doubt="" if is_settled else result.doubt or file.doubt,
            is_unmatched=bool(result.doubt),
            is_assigned=source in targets,
        )

    warnings = list(dict.fromkeys(warnings))
    return Identified([completed(one) for one in files], [shown[owner] for owner in expected.values()], warnings)


def _named_after_groups(sources: Mapping[_Source, LmsName | None], results: Mapping[_Source, _Result]) -> set[_Source]:
    """Return the submitters in Canvas's downloads that are groups.

    Canvas gives a group's file the group's name and the user ID of one member. A learner's name can change too, so a
    download is group work only if most of its names differ from the class list.
    """
    differing = set()
    for source, result in results.items():
        lms = sources[source]
        if lms and lms.system is System.CANVAS and result.learner and result.match is None:
            names = (result.learner.name, *result.learner.formerly)
            if not any(resemble(name, lms.name) for name in names):
                differing.add(source)
    sizes = collections.Counter(source.export for source in results if source.system is System.CANVAS)
    counts = collections.Counter(source.export for source in differing)
    return {source for source in differing if 2 * counts[source.export] > sizes[source.export]}


def told_apart(owners: Iterable[Owner]) -> dict[Owner, Owner]:
    """Map each `Owner` to a copy with a unique name. If learners share a name, each one's ID is appended to it."""
    everybody = dict.fromkeys(owners)
    times = collections.Counter(one.name for one in everybody)
    return {
        one: records.replace(one, name=f"{one.name} ({one.id})") if one.id and times[one.name] > 1 else one
        for one in everybody
    }


def _source(file: HandIn) -> _Source:
    return _Source(file.export, file.system, file.owner)


def _target(owner: Owner, assigned: Mapping[str, str]) -> str:
    names = (f"{owner.name} ({owner.id})", owner.name, owner.id)
    return next((assigned[name] for name in names if name in assigned), "")


def the_one(index: NameIndex[T], name: str, where: str) -> T:
    """Return the one learner whom a belongs_to cell names, or raise `LearnerError`."""
    _, found = index.find(name, Match.WORD_ORDER)
    if len(found) != 1:
        raise LearnerError(
            f"{CHANGES} assigns a submission to {name}, but {len(found) or 'no'} learners {where} have that name.",
            do="write the learner's exact name or ID in the belongs_to column",
        )
    return found[0]


def _across_downloads(sources: Mapping[_Source, LmsName | None]) -> dict[_Source, Owner]:
    """Map each submitter to an `Owner`. A learner who appears in several LMS downloads gets the same one in all.

    Canvas keeps the user ID when a name changes. Moodle gives a learner a new number in each assignment, so there the
    name decides, unless two learners in one assignment share it.
    """
    times = collections.Counter((source.export, source.owner.name) for source in sources)
    shared_names = {name for (_, name), count in times.items() if count > 1}
    first: dict[tuple[System, str], Owner] = {}
    owners = {}
    for source, lms in sources.items():
        owner = source.owner
        if lms and owner.id and not lms.is_anonymous and not lms.doubt:
            if lms.system is System.CANVAS:
                owner = first.setdefault((lms.system, owner.id), owner)
            elif owner.name not in shared_names:
                owner = first.setdefault((lms.system, owner.name), owner)
        owners[source] = owner
    return owners


def _without_replaced(entries: Sequence[Entry], results: Mapping[_Source, _Result]) -> list[Entry]:
    """Merge each learner who only seemed to have left into the entry that now has all their submissions."""
    authors = {one.learner.key for one in results.values() if one.learner}
    successors = {one.replaced: one.learner.key for one in results.values() if one.learner and one.replaced}
    successors = {old: new for old, new in successors.items() if old not in authors}
    return [
        records.replace(entry, replaces=(*entry.replaces, *(old for old in successors if successors[old] == entry.key)))
        for entry in entries
        if entry.key not in successors
    ]


def _assignee(name: str, roster: Roster, everybody: Roster) -> Entry:
    is_current = roster.index.find(name, Match.WORD_ORDER)[1]
    return the_one((roster if is_current else everybody).index, name, "on the class list")


def _look_up_in_term(
    owner: Owner, lms: LmsName | None, roster: Roster, everybody: Roster, earlier: Sequence[Roster]
) -> _Result:
    """Match a submission with the class lists that it was graded with. A later list wins only with a closer match.

    Groups change, learners leave, and each Moodle worksheet has its own participant numbers.
    """
    current = _look_up(owner, lms, roster)
    results = [(old, current if old is roster else _look_up(owner, lms, old)) for old in (*earlier, roster)]
    certain = [(old, result) for old, result in results if not result.doubt]
    individual = [(old, result) for old, result in certain if result.learner]
    if not certain:
        # A late file may come from another section, or carry a former name.
        found = _look_up(owner, lms, everybody)
        return found if found.learner and found.match is not Match.PARTIAL else current
    old, found = certain[0]
    with_groups = [(old, result) for old, result in results[:-1] if old.groups]
    if lms and lms.system is System.CANVAS and with_groups and with_groups[0][1].is_group:
        # The file has one member's ID, but a gradebook has no column for groups, and so does not dissolve this one.
        old, found = with_groups[0]
    elif found.learner or (current.learner and not old.worksheet):
        old, found = min(individual, key=lambda pair: pair[1].distance)
    if found.learner and current.learner and found.learner.name == current.learner.name:
        # A revised list that corrects a username still means the same learner.
        is_replaced = not roster.counterpart(found.learner) and not old.counterpart(current.learner)
        if is_replaced and any(map(roster.counterpart, old.entries)):
            found = records.replace(current, replaced=found.learner.key)
    return records.replace(found, entries=list(filter(None, map(everybody.counterpart, found.entries))))


def _look_up(owner: Owner, lms: LmsName | None, roster: Roster) -> _Result:
    """Return the class list entries that match the name and the ID on a submission."""
    is_canvas = lms is not None and lms.system is System.CANVAS
    if lms and is_canvas and lms.is_anonymous:
        return _Result(doubt=ANONYMOUS)
    numbered = roster.with_id(owner.id) if owner.id else None
    if numbered and resemble(numbered.name, owner.name):
        return _Result([numbered])
    match, entries = _by_name(owner.name, lms, roster)
    if match > Match.ACCENTS and (members := roster.members(owner.name)):
        return _Result(members, is_group=True)
    if numbered and is_canvas and (roster.is_canvas or not entries):
        return _Result([numbered])
    if numbered and is_canvas:
        return _Result(doubt=Reason(Kind.ID_OF_ANOTHER, id=owner.id, other=numbered.name))
    if numbered and lms and roster.worksheet and not lms.is_group:
        is_anonymous = lms.is_anonymous or letters(owner.name) == letters(roster.worksheet.prefix)
        if is_anonymous or roster.worksheet.name_column is None:
            return _Result([numbered])
    if is_canvas and roster.is_canvas:
        remedy = "a new one, under Export or in --class, may have them"
        return _Result(doubt=f"the gradebook export has no learner with the Canvas ID {owner.id}; {remedy}")
    if not entries or (lms and lms.is_anonymous):
        return _Result(doubt=Reason(Kind.NOT_LISTED))
    if len(entries) > 1:
        return _Result(entries, match, doubt=Reason(Kind.FITS_SEVERAL, entries=_listing(entries)))
    return _Result(entries, match)


def _by_name(name: str, lms: LmsName | None, roster: Roster) -> tuple[Match, list[Entry]]:
    if lms and lms.username and (entries := roster.index.matching(lms.username, Match.ALIAS)):
        return Match.ALIAS, entries
    if lms and lms.system is System.CANVAS and len(entries := roster.index.matching(name, Match.WORD_ORDER)) > 1:
        # Canvas writes the last name first. Only a comma shows which part of a listed name is the last name.
        if all("," in entry.name for entry in entries):
            entries = [entry for entry in entries if letters(entry.name) == letters(name)] or entries
        return Match.WORD_ORDER, entries
    return roster.index.find(name)


def _listing(entries: Sequence[Entry]) -> str:
    names = [f"{entry.name} (line {entry.row.line})" for entry in entries[:MAX_NAMES_IN_MESSAGE]]
    return " and ".join([*names, *(["others"] if len(entries) > MAX_NAMES_IN_MESSAGE else [])])


def _settle_namesakes(results: dict[_Source, _Result]) -> set[Entry]:
    """Clear the review flag on submissions from learners who have the same name, where they can be told apart.

    This requires that all learners with that name have submitted, and that the LMS gives each of them an ID.

    Returns:
        The class list entries of those learners. The entries are no longer needed, because only the submissions have
        IDs.
    """
    claims: dict[tuple[str, tuple[Entry, ...]], list[_Source]] = {}
    for source, result in results.items():
        if source.owner.id and result.doubt and result.entries and not any(entry.id for entry in result.entries):
            claims.setdefault((source.export, tuple(result.entries)), []).append(source)
    settled: set[Entry] = set()
    for (_, entries), sources in claims.items():
        if len(sources) == len(entries):
            results.update(dict.fromkeys(sources, _Result()))
            settled.update(entries)
    return settled


def _doubt_collisions(results: dict[_Source, _Result]) -> None:
    """Find submitters in one LMS download who match the same class list entry, and flag the worse match for review."""
    claims: dict[tuple[str, Entry], dict[_Source, int]] = {}
    for source, result in results.items():
        if result.learner:
            claims.setdefault((source.export, result.learner), {})[source] = result.distance
    for (_, entry), distances in claims.items():
        for source, distance in distances.items():
            may_be_another_person = distance >= (Match.EXACT if source.owner.id else Match.WORD_ORDER)
            rivals = [other for other in distances if other != source and distances[other] <= distance]
            if may_be_another_person and rivals:
                results[source] = _Result(doubt=Reason(Kind.SAME_ENTRY, other=rivals[0].owner.name, entry=entry.name))


def _expected(
    entries: Sequence[Entry], results: Mapping[_Source, _Result], owners: Mapping[_Source, Owner]
) -> dict[Entry, Owner]:
    """Return an `Owner` for each class list entry. If an entry has no ID, the learner's LMS user ID is used."""
    lms_ids: dict[Entry, str] = {}
    for source, result in results.items():
        if result.learner and source.owner.id:
            lms_ids.setdefault(result.learner, owners[source].id)
    times = collections.Counter(entry.name for entry in entries)
    expected = {}
    for entry in entries:
        number = entry.id or lms_ids.get(entry, "")
        name = entry.name
        if times[name] > 1 and not number:
            name = f"{name} ({next(iter(entry.aliases), f'line {entry.row.line}')})"
        expected[entry] = Owner(name, number, (entry,))
    return expected
