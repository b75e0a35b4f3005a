"""Find the submitted files, and determine from each file's path which learner submitted it.

The folders and archives are walked from the top. Each one is either a learner's, or a *container* that holds several
learners, such as "Section A" or an LMS download. The walk stops at the first name that belongs to a learner:

    a name from an LMS   see `intake.lms_names`
    a folder             week 1/jane/work.ipynb
    a file               jane.ipynb, jane_00_start_here.ipynb

Names inside a learner's own folder or archive are never used, because the learner chooses them. No file is opened
here. `submissions.reader` does that in the sandbox, and `intake.identities` matches the names with
the class list.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import datetime
import os
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake import lms_names
from labsupport.instructor.grading.intake.lms_names import LmsName, System
from labsupport.instructor.grading.intake.names import Match, NameIndex
from labsupport.instructor.grading.intake.roster import NO_ROSTER, Entry, Roster
from labsupport.submissions import archives, backed_up, projects, records, ungraded
from labsupport.submissions.archives import SKIPPED
from labsupport.submissions.backed_up import OWN_VERSIONS
from labsupport.submissions.file_names import UNSUPPORTED_ARCHIVES, printable

# A file counts as a submission if it is a notebook or has one of these extensions. Any other file next to the learners'
# folders, such as the class list, is assumed to be the instructor's.
SUBMITTED_TYPES = (
    *archives.SUFFIXES,
    *UNSUPPORTED_ARCHIVES,
    ".gz",
    ".html",
    ".pdf",
    ".json",
    ".py",
    ".py.txt",
    ".docx",
)
DEEPEST_CONTAINER = 20
# File names are shortened to this length, because an archive can hold names so long that regular expressions would be
# slow on them.
MAX_NAME_LENGTH = 300

# This matches a file's extension, including a double extension as in "jane.doe.ipynb.txt".
EXTENSION = re.compile(r"(?:\.(?:ipynb|tar))?(?:\.\w{1,9})?$", re.IGNORECASE)
# This matches the number that a browser or an LMS appends to a duplicate file name, as in "work (1)" or "work-1".
COPY_NUMBER = re.compile(r" ?\(\d+\)$|-\d+$")
_CONTENT_WORD = (
    "(?:week|lesson|homework|hw|assignment|exercise|submission|resubmission|unit|module|lab|course|notebook|download"
    "|upload|submitted|late|work|answer|solution|untitled|scratch|copy|version|v|final|draft|old|backup|attempt"
    "|try|fixed|updated|revised|latest)s?"
)
# This matches file and folder names such as "week 1" or "final version". They describe the contents or the version, so
# they do not identify a learner.
CONTENT = re.compile(
    rf"(?:[\W_]*(?:(?:my|copy of)[\W_]*)?{_CONTENT_WORD}(?:[\W_]*\d{{1,2}}(?!\d))?(?![a-z]))+\W*", re.I
)
CONTENT_SUFFIX = re.compile(rf"(?<=[^\W_])(?:[\W_]{{1,3}}(?:{_CONTENT_WORD}|new)(?:[\W_]?\d{{1,2}})?){{1,4}}$", re.I)
SHORT_NUMBER = re.compile(r"\d{1,2}")
# This matches folder names that usually denote a section of the class, such as "Section A" or "Monday". Such a name
# counts as a learner's only if no other name follows it in the path.
SECTION = re.compile(
    r"(?:section|sec|class|cohort|tutorial|seminar|recitation|period|batch|lab|new)(?:[\W_]+\w{1,3}|\d{1,3}\w?)?"
    r"|(?:mon|tues|wednes|thurs|fri|satur|sun)day|(?:spring|summer|fall|autumn|winter)[\W_]*\d{2,4}|20\d\d-\d\d-\d\d",
    re.IGNORECASE,
)


@dataclasses.dataclass(frozen=True, order=True)
class Owner:
    """A learner, or a group that submits together.

    Attributes:
        name: The name in the results.
        id: The number that the class list or the LMS has for the learner, or an empty string.
        listed: The learner's entry on the class list, or the entries of a group's members.
        is_group: Whether the class list has a group of this name.
    """

    name: str
    id: str = ""
    listed: tuple[Entry, ...] = dataclasses.field(default=(), compare=False, repr=False)
    is_group: bool = dataclasses.field(default=False, compare=False)

    @property
    def key(self) -> str:
        """The learner's identity for the term. It is empty for a group, and for a learner on no class list."""
        return self.listed[0].key if self.listed and not self.is_group else ""

    @property
    def has_left(self) -> bool:
        """Whether only an earlier class list has the learner."""
        return bool(self.key) and self.listed[0].has_left


def by_key(owners: Iterable[Owner]) -> dict[str, Owner]:
    """Return the listed learners by their keys, and by the keys that they have replaced."""
    return {key: owner for owner in owners if owner.key for key in (*owner.listed[0].replaces, owner.key)}


def index_of(owners: Iterable[Owner]) -> NameIndex[Owner]:
    """Return the learners by their present and former names, IDs, usernames and email addresses."""
    index = NameIndex[Owner]()
    for owner in dict.fromkeys(owners):
        entries = () if owner.is_group else owner.listed
        aliases = [alias for entry in entries for alias in entry.aliases]
        formerly = [name for entry in entries for name in (entry.name, *entry.formerly) if name != owner.name]
        index.add(owner, owner.name, [owner.id, *aliases], formerly)
    return index


@dataclasses.dataclass(frozen=True)
class HandIn:
    """One submitted file.

    Attributes:
        late: Whether the LMS reports it as late.
        reply: How the name of a feedback file for the LMS must start, or an empty string.
        path: The file, or the archive that contains it.
        member: Its name in that archive, or an empty string.
        lms: What its name means, if an LMS has named it.
        download: The LMS download that contains it, or else the folder or archive on the command line.
        place: The folder or file whose name identified the submitter.
        below: The rest of its path, which is empty if `place` is the file itself.
        is_unnamed: Whether nothing in its path names a learner, so that the submitter is named after `download`.
        doubt: Why the instructor must confirm who submitted it, or an empty string.
        is_unmatched: Whether it may belong to a learner on the class list who seems to have submitted nothing.
        is_assigned: Whether the instructor has named its submitter in changes.csv.
        submitted_as: The name in its path, which may be spelled differently from `owner.name`.
        time: When it was submitted, according to the LMS or the instructor.
        needs_time: Whether the LMS states a time that cannot be read, or that belongs to other work.
        unread_time: Why that time cannot be used.
        is_repeat: Whether it is part of a late resubmission, and the same work had already arrived without a time.
        is_shared: Whether it counts for `owner` as the work of a partner or a group.
        source: The ID of its download in the term's record.
        id: The ID of one notebook or unreadable file in it, as submissions.csv shows it.
        work: Identifies the contents of that notebook or file. A decision belongs to such work.
    """

    owner: Owner
    late: bool = False
    reply: str = ""
    path: str = ""
    member: str = ""
    lms: LmsName | None = None
    download: str = ""
    place: str = ""
    below: tuple[str, ...] = ()
    is_unnamed: bool = False
    doubt: str = ""
    is_unmatched: bool = False
    is_assigned: bool = False
    submitted_as: str = ""
    time: datetime.datetime | None = None
    needs_time: bool = False
    unread_time: str = ""
    is_shared: bool = False
    source: str = ""
    is_repeat: bool = False
    id: str = dataclasses.field(default="", compare=False)
    work: str = dataclasses.field(default="", compare=False)

    def __hash__(self) -> int:
        return hash((self.path, self.member, self.owner.name))  # These fields already tell a term's files apart.

    @property
    def is_dated(self) -> bool:
        """Whether it is known if the file was on time. Canvas states no time, but flags every late file."""
        return bool(self.time or self.late) or (self.system is System.CANVAS and not self.needs_time)

    @property
    def canvas_file_id(self) -> int:
        """The number that Canvas gave this upload, which is higher for a later one, or 0."""
        numbers = re.findall(r"\d+", self.reply) if self.system is System.CANVAS else []
        return int(numbers[-1]) if numbers else 0

    @property
    def export(self) -> str:
        """A key for the download that contains this file. Files submitted to one assignment have the same key."""
        return self.download or (self.path if self.member else "")

    @property
    def name(self) -> str:
        """The file's own name, for messages."""
        return printable(_file_name(self.member or self.path))

    @property
    def system(self) -> System | None:
        """The LMS that generated the file's name, or None."""
        return self.lms.system if self.lms else None


class _File(NamedTuple):
    """A file that was found while searching the folders and archives for submissions.

    `parts` is the part of its path that the search has not yet examined. If the file is an archive, `members` are the
    files in it.
    """

    parts: tuple[str, ...]
    path: str
    member: str = ""
    members: Sequence[_File] = ()


def find(
    places: Sequence[str],
    list_archives: Callable[[Sequence[str]], Mapping[str, Sequence[str]]],
    lessons: Collection[str],
    roster: Roster = NO_ROSTER,
    ignored: Path | None = None,
    knows_backups: bool = True,
) -> list[HandIn]:
    """Return all submitted files, each with the learner or group that submitted it.

    Args:
        places: Folders, archives and single files.
        list_archives: Returns the names of the files in each readable archive.
        lessons: The names of the lessons' notebooks, without the extension.
        roster: The class list, which is used to recognize folders that are named after learners.
        ignored: A folder whose files are not submissions.
        knows_backups: Whether the dated folders in a learner's backups/ name no learner.

    Raises:
        LearnerError: A place does not exist.
    """
    roots: dict[Path, list[_File]] = {}
    for place in dict.fromkeys(places):
        path = Path(place)
        if path.is_dir():
            files = [_File(name.parts, str(path / name)) for name in sorted(files_in(path, ignored))]
            roots.setdefault(path.resolve(), []).extend(files)
        elif not path.exists():
            raise LearnerError(f"There is no file or folder {place}.", do="pass the path of the submissions")
        elif ignored is None or ignored.resolve() not in path.resolve().parents:
            roots.setdefault(path.parent.resolve(), []).append(_File((path.name,), place))
    everything = [file for files in roots.values() for file in files]
    packed = [file for file in everything if file.path.lower().endswith(archives.SUFFIXES)]
    members = list_archives([file.path for file in packed if not lms_names.parse(file.parts, lessons, NO_ROSTER)])
    walk = _Walk(lessons, roster)
    found = []
    for root, files in roots.items():
        files = [file._replace(members=_members(file.path, members.get(file.path, ()))) for file in files]
        files = list(map(_undated, files)) if knows_backups else files
        named_archives = {file.path: file for file in files if file.path in places and file.members}
        for path, archive in zip(map(Path, named_archives), named_archives.values(), strict=True):
            found += walk.root(archive.members, str(path.resolve()), EXTENSION.sub("", path.name))
        found += walk.root([file for file in files if file.path not in named_archives], str(root), root.name)
    return found


def _undated(file: _File) -> _File:
    parts = tuple(backed_up.undated("/".join(file.parts)).split("/"))
    return file._replace(parts=parts, members=list(map(_undated, file.members)))


def owners(names: Sequence[str], outer: str, lessons: Collection[str], roster: Roster = NO_ROSTER) -> list[HandIn]:
    """Work out who submitted each file in `names`, which lists the contents of the folder or archive `outer`."""
    return _Walk(lessons, roster).root(_members(outer, names), outer, outer)


def person_in(name: str, lessons: Collection[str]) -> str:
    """Remove any lesson name from a file or folder name. Return the rest, or "" if it cannot be a learner's name."""
    for lesson in (*lessons, ungraded.PACKED_TOUR):
        before, found, after = name.partition(lesson)
        if found:
            after = COPY_NUMBER.sub("", after)
            rest = [part.strip("_- .") for part in (before, after)]
            name = "_".join(
                part for part in rest if not CONTENT.fullmatch(part) and part.lower() not in ("", "copy of")
            )
    return "" if CONTENT.fullmatch(name) or ungraded.NAME.fullmatch(name) or not any(map(str.isalnum, name)) else name


def people_in(paths: Iterable[Sequence[str]], lessons: Collection[str], nested: bool = False) -> set[str]:
    """Return the possible learner names in `paths`. Each path contributes its first part that looks like a name.

    Args:
        nested: Whether to skip the leading names that all paths share, and return the first names that differ.
    """
    remaining = [names for parts in paths if (names := _possible_names(parts, lessons))]
    while nested and len({names[0] for names in remaining}) == 1 and any(names[1:] for names in remaining):
        remaining = [names[1:] for names in remaining if names[1:]]
    return {names[0] for names in remaining}


def _possible_names(parts: Sequence[str], lessons: Collection[str]) -> list[str]:
    if OWN_VERSIONS in parts:
        parts = [*parts[: parts.index(OWN_VERSIONS)], ""]  # The empty string stands for the file's name.
    parts = [projects.named_like_notebook(_shortened(part)) for part in parts]
    names = [*parts[:-1], *(COPY_NUMBER.sub("", EXTENSION.sub("", part)) or part for part in parts[-1:])]
    people = list(filter(None, (person_in(name, lessons) for name in names[:DEEPEST_CONTAINER])))
    clear = [name for name in people if not SECTION.fullmatch(name) and not SHORT_NUMBER.fullmatch(name)]
    return [CONTENT_SUFFIX.sub("", name) for name in clear or people]


def _file_name(path: str) -> str:
    """Return the last part of a path, as `PurePosixPath.name` does at several times the cost."""
    return next((part for part in reversed(path.split("/")) if part not in ("", ".")), "")


def may_hold_notebooks(name: str) -> bool:
    """Return whether a file is named like a notebook or an archive."""
    return ".ipynb" in name.lower() or name.lower().endswith((*archives.SUFFIXES, *UNSUPPORTED_ARCHIVES))


def _may_hold_answers(path: str) -> bool:
    """Return whether a file is named like a notebook, an archive or a project file."""
    return may_hold_notebooks(_file_name(path)) or projects.lesson_of(path) is not None


@dataclasses.dataclass(frozen=True)
class _Walk:
    """Walks the submitted folders and archives, and decides whether each belongs to one learner or to several."""

    lessons: Collection[str]
    roster: Roster

    def root(self, files: Sequence[_File], path: str, name: str) -> list[HandIn]:
        """Return the submissions in a folder or archive that was named on the command line."""
        files = [file for file in files if not SKIPPED & set(file.parts) and not file.parts[-1].startswith(".")]
        if lms := lms_names.parse([name], self.lessons, self.roster).get(name):
            return _of_lms(lms, files, os.path.dirname(path), path)
        unnamed = HandIn(Owner(printable(name)), download=path, place=path, is_unnamed=True)
        found = list(self._container(files, path, unnamed, depth=0))
        notebooks = [one for one in found if _may_hold_answers(one.member or one.path)]
        only_unnamed = bool(notebooks) and all(one.is_unnamed for one in notebooks)
        is_listed = self._is_listed(name) and not self._holds_listed(files)
        if not any(one.lms for one in found) and (only_unnamed or is_listed):
            return _owned(dataclasses.replace(unnamed, is_unnamed=not is_listed), files)
        return found

    def _container(self, files: Sequence[_File], path: str, unnamed: HandIn, depth: int) -> Iterator[HandIn]:
        children = _children(files)
        from_lms = lms_names.parse(children, self.lessons, self.roster)
        for name, lms in from_lms.items():
            yield from _of_lms(lms, children[name], path, f"{path}/{name}")
        if any(lms.system is System.BRIGHTSPACE for lms in from_lms.values()):
            children.pop("index.html", None)  # Brightspace adds this table of contents.
        children = {name: inside for name, inside in children.items() if name not in from_lms}
        contents = {name: _contents(inside) for name, inside in children.items()}
        lms_learners = {name: self._lms_learners(inside) for name, inside in contents.items()}
        siblings = _Siblings(
            total=len(from_lms) + sum(bool(contents[name]) or _may_hold_answers(name) for name in children),
            with_lms_names=sum(map(bool, lms_learners.values())),
            numbers_are_containers=self._numbers_are_containers(contents),
        )
        stems = self._stems([name for name, inside in children.items() if not inside[0].parts])
        for name, inside in children.items():
            place = f"{path}/{name}"
            if name == OWN_VERSIONS:
                yield from _owned(dataclasses.replace(unnamed, place=place), inside)
                continue
            is_file = name in stems
            label = stems[name] if is_file else person_in(name, self.lessons)
            is_container = self._is_container(label, contents[name], lms_learners[name], siblings)
            # If no file name in an archive identifies a learner, the whole archive counts as one submission. Its Python
            # modules are then read together with its notebooks.
            if is_container and depth < DEEPEST_CONTAINER and (not is_file or self._people(contents[name])):
                yield from self._container(contents[name], place, unnamed, depth + 1)
                continue
            is_submitted = may_hold_notebooks(name) or name.lower().endswith(SUBMITTED_TYPES)
            if is_file and not is_submitted and not self._is_listed(label):
                continue
            if not label:
                yield from _owned(dataclasses.replace(unnamed, place=place), inside)
                continue
            doubt = ""
            if lms_learners[name] and not self._is_listed(label):
                learner = min(lms_learners[name])
                doubt = (
                    f"{printable(name)} contains files that an LMS has named for {learner}; "
                    "if it is an LMS download, name it on the command line"
                )
            owner = Owner(printable(label))
            yield from _owned(HandIn(owner, download=unnamed.download, place=place, doubt=doubt), inside)

    def _is_container(self, label: str, files: Sequence[_File], lms_learners: set[str], siblings: _Siblings) -> bool:
        if not files or self._is_listed(label, Match.WORD_ORDER):
            return False
        if not label or self._holds_listed(files):
            return True
        if self._is_listed(label):
            return False
        if lms_learners and (len(lms_learners) > 1 or 2 * siblings.with_lms_names >= siblings.total):
            return True
        if SHORT_NUMBER.fullmatch(label):
            return siblings.numbers_are_containers
        if SECTION.fullmatch(label):
            return bool(self._people(files))
        # A folder without siblings may hold the whole class or one learner's work. It counts as the class if it
        # contains two learner names, or three if the names are nested more deeply.
        return siblings.total == 1 and (len(self._people(files)) > 1 or len(self._people(files, nested=True)) > 2)

    def _numbers_are_containers(self, contents: Mapping[str, Sequence[_File]]) -> bool:
        """Return True if folders such as "01" and "02" stand for lessons or sections, and False if for learners."""
        numbered = {name: files for name, files in contents.items() if files and SHORT_NUMBER.fullmatch(name)}
        with_several = sum(len(self._people(files)) > 1 for files in numbered.values())
        all_are_lessons = all(
            any(
                lesson.startswith(name.zfill(2)) and lesson in file.parts[-1]
                for lesson in self.lessons
                for file in files
            )
            for name, files in numbered.items()
        )
        return all_are_lessons or 2 * with_several >= len(numbered)

    def _people(self, files: Iterable[_File], nested: bool = False) -> set[str]:
        return people_in((file.parts for file in _with_answers(files)), self.lessons, nested)

    def _is_listed(self, label: str, loosest: Match = Match.PARTIAL) -> bool:
        """Return whether `label` names a learner or a group on the class list.

        A short number never does, because it may be a lesson number.
        """
        if not self.roster or not label or SHORT_NUMBER.fullmatch(label):
            return False
        is_group = bool(self.roster.members(label)) and not SECTION.fullmatch(label)
        return bool(self.roster.index.find(label, loosest)[1]) or (is_group and loosest is Match.PARTIAL)

    def _holds_listed(self, files: Iterable[_File]) -> bool:
        if not self.roster:
            return False
        names = {
            name
            for file in _with_answers(files)
            for name in (*file.parts[:-1], EXTENSION.sub("", projects.named_like_notebook(file.parts[-1])))
        }
        return any(self._is_listed(person_in(name, self.lessons)) for name in names)

    def _lms_learners(self, files: Sequence[_File]) -> set[str]:
        """Return the learners whose names an LMS put into the paths of `files`.

        The result is empty if an LMS named fewer than half of the files.
        """
        from_lms = lms_names.parse({part for file in files for part in file.parts}, self.lessons, self.roster)
        named = [lms for file in files if (lms := next(filter(None, map(from_lms.get, file.parts)), None))]
        return {f"{lms.name} {lms.id}".strip() for lms in named} if 2 * len(named) >= len(files) else set()

    def _stems(self, names: Sequence[str]) -> dict[str, str]:
        """Map each file name in one folder to the learner that it names.

        A final number may mark a copy: "dan-2" belongs to Dan. But "team-1" and "team-2" are different submitters.
        """
        stems = {name: EXTENSION.sub("", projects.named_like_notebook(name)) for name in names}
        distinct = set(stems.values())
        numbered = collections.Counter(COPY_NUMBER.sub("", stem) for stem in distinct)
        people = {}
        for name, stem in stems.items():
            original = COPY_NUMBER.sub("", stem)
            is_copy = numbered[original] == 1 or original in distinct or not person_in(original, self.lessons)
            people[name] = person_in(original if is_copy and original else stem, self.lessons)
        versions = collections.Counter(CONTENT_SUFFIX.sub("", person) for person in set(people.values()))
        shortened = {person: CONTENT_SUFFIX.sub("", person) for person in people.values()}
        return {name: shortened[each] if versions[shortened[each]] > 1 else each for name, each in people.items()}


class _Siblings(NamedTuple):
    """Statistics about a folder's entries, used to decide whether an entry holds one learner's work or several."""

    total: int
    with_lms_names: int
    numbers_are_containers: bool


def _children(files: Iterable[_File]) -> dict[str, list[_File]]:
    """Group files by the first part of their path, and remove that part."""
    children: dict[str, list[_File]] = {}
    for file in files:
        children.setdefault(file.parts[0], []).append(file._replace(parts=file.parts[1:]))
    return children


def _contents(inside: Sequence[_File]) -> Sequence[_File]:
    """Return the files inside a folder or an archive.

    The result is empty for a plain file, and for an archive whose member names have not been read.
    """
    return [file for file in inside if file.parts] or inside[0].members


def _with_answers(files: Iterable[_File]) -> list[_File]:
    return [file for file in files if _may_hold_answers("/".join(file.parts))]


def _owned(template: HandIn, files: Iterable[_File]) -> list[HandIn]:
    return [records.replace(template, path=file.path, member=file.member, below=file.parts) for file in files]


def _of_lms(lms: LmsName, files: Iterable[_File], download: str, place: str) -> list[HandIn]:
    owner = Owner(lms.name, lms.id)
    return _owned(HandIn(owner, lms.late, lms.reply, lms=lms, download=download, place=place, doubt=lms.doubt), files)


def _members(archive: str, names: Iterable[str]) -> list[_File]:
    files = []
    for name in names:
        readable = name
        with contextlib.suppress(UnicodeError):  # Some zip programs store UTF-8 names without declaring them.
            readable = name.encode("cp437").decode("utf-8")
        parts = tuple(_shortened(part) for part in re.split(r"[/\\]", readable) if part not in ("", ".", ".."))
        if parts and not SKIPPED & set(parts) and not parts[-1].startswith("."):
            files.append(_File(parts, archive, name))
    return files


def _shortened(name: str) -> str:
    """Shorten an overlong file name by removing its middle, which keeps the learner's name and the extension."""
    return name if len(name) <= MAX_NAME_LENGTH else name[: MAX_NAME_LENGTH // 2] + name[-MAX_NAME_LENGTH // 2 :]


def files_in(folder: Path, ignored: Path | None) -> Iterator[Path]:
    """Yield the relative path of every file in a folder. A link to a folder counts as a file and is not followed."""
    skipped = ignored.resolve() if ignored else None
    if skipped in folder.resolve().parents:
        return
    for here, folders, files in os.walk(folder):
        if Path(here).resolve() == skipped:
            folders.clear()
            continue
        folders[:] = [name for name in folders if name not in SKIPPED]
        for name in [*files, *(name for name in folders if Path(here, name).is_symlink())]:
            yield Path(here, name).relative_to(folder)
