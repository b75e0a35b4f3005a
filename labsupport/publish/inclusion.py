"""Let an instructor overrule `private`: choose the withheld files that still go into an edition.

Naming a file frees it. Naming a folder frees only the files that were withheld for a neighbor's sake. The edition
remembers each file, and never a folder, together with the reason that was overruled. A file that is later withheld for
another reason must be named again.
"""

from __future__ import annotations

import dataclasses
import json
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.publish import private, versions
from labsupport.publish.signs import Kind

FILE = "labsupport/publish/included.json"  # In an edition, this maps each included file to its `Included.overruled`.
NONE = "none"
NOT_WRITTEN = "so the edition was not written"


class Included(NamedTuple):
    """A file that goes into an edition on the instructor's word.

    Attributes:
        kind: Why the file itself would be withheld, or None if at most its neighbor is the reason.
        overruled: A digest of the reason that the instructor has overruled, or "". Learners can read it.
    """

    root: Path
    name: str
    kind: Kind | None
    overruled: str


@dataclasses.dataclass
class Choice:
    """The files to include, and the `notes` about names that had no effect or no longer have one.

    The `lapsed` files were included before, and have since gone or are withheld for a new reason.
    """

    included: list[Included] = dataclasses.field(default_factory=list)
    notes: list[str] = dataclasses.field(default_factory=list)
    lapsed: list[str] = dataclasses.field(default_factory=list)

    def names(self, root: Path) -> set[str]:
        """Return the names of the files that come from one folder."""
        return {one.name for one in self.included if one.root == root}

    def report(self) -> Iterator[str]:
        """Yield the lines that name every included file, and the notes."""
        for names in private.by_folder(one.name for one in self.included if not one.kind):
            yield f"included your {names} because of --include"
        for one in self.included:
            if one.kind:
                yield f"included your {one.name} because of --include, although it {one.kind.value}"
        yield from self.notes


def choose(words: Sequence[str], edition: Path | None, places: Mapping[Path, Sequence[str]]) -> Choice:
    """Return the files that the values of ``--include`` name, and those that the `edition` remembers.

    Args:
        places: Maps the course's folder, and the instructor's own, to the folders that learners get from it.

    Raises:
        LearnerError: A value names something that cannot be included.
    """
    named = [_located(word, places) for word in words if word != NONE]
    earlier = _remembered(edition) if edition else {}
    choice = Choice()
    for root, folders in places.items():
        own = [name for place, name in named if place == root]
        if own or earlier:
            files = _named_files(root, folders, own, choice.notes)
            choice.included += _examined(root, folders, files, {} if NONE in words else earlier)
    if lost := sorted(earlier.keys() - {one.name for one in choice.included}):
        choice.lapsed = [] if NONE in words else lost
        do = "; if learners should still get a file that has changed or moved, name it again" if choice.lapsed else ""
        choice.notes += [f"--include no longer applies to {names}{do}" for names in private.by_folder(lost)]
    return choice


def contents(included: Iterable[Included], root: Path) -> dict[str, bytes]:
    """Return the included files that come from one folder, by name."""
    return {one.name: (root / one.name).read_bytes() for one in included if one.root == root}


def record(included: Iterable[Included]) -> dict[str, bytes]:
    """Return the file in which an edition remembers the included files, or nothing if it has none."""
    reasons = {one.name: one.overruled for one in included}
    return {FILE: json.dumps(reasons, indent=1, sort_keys=True).encode() + b"\n"} if reasons else {}


def _remembered(edition: Path) -> dict[str, str]:
    try:
        return dict(json.loads((edition / FILE).read_bytes()))
    except (OSError, ValueError, TypeError):
        return {}  # `edition.write` refuses to replace a damaged record.


def _located(word: str, places: Mapping[Path, Sequence[str]]) -> tuple[Path, str]:
    """Return the root and the name of a path. It may also start at a root, as the names in the report do."""
    candidates = [Path(os.path.abspath(start / word)) for start in (Path(), *places)]
    path = next(filter(os.path.lexists, candidates), None) if word else None
    if path is None:
        raise LearnerError(
            f"--include names {word!r}, which does not exist, {NOT_WRITTEN}.",
            do="name a file or a folder that `release` has left out, and quote a name with spaces",
        )
    for root, folders in places.items():
        for parent in path.parents:
            name = path.relative_to(parent).as_posix()
            if parent.resolve() == root.resolve() and name.partition("/")[0] in folders:
                if _is_linked(root, name):
                    raise LearnerError(
                        f"{path} is a symbolic link or lies behind one, {NOT_WRITTEN}.",
                        cause="a link may later lead to something private",
                        do="replace the link with a copy",
                    )
                return root, f"{name}/" if path.is_dir() else name
    raise LearnerError(
        f"{path} lies outside the folders that learners get, {NOT_WRITTEN}.",
        do=f"copy it into {list(places)[-1] / 'lessons'}, and name the copy if `release` leaves it out",
    )


def _is_linked(root: Path, name: str) -> bool:
    """Return whether a path leads through a symbolic link below its top folder."""
    top, _, rest = name.partition("/")
    return Path(os.path.realpath(root / name)) != (root / top).resolve() / rest


def _named_files(root: Path, folders: Sequence[str], names: Sequence[str], notes: list[str]) -> set[str]:
    """Return the named files, and those that the named folders free. Note each name that frees nothing."""
    if not names:
        return set()
    found = private.survey(root, folders)
    files = set()
    for name in names:
        if name.endswith("/"):
            opened = private.survey(root, folders, [name])
            withheld = [one for one in found.examined if one.startswith(name) and found.kind_of(one)]
            freed = [one for one in withheld if not opened.kind_of(one) and not _is_linked(root, one)]
            files.update(freed)
            if not withheld:
                notes.append(f"--include {root / name} adds nothing, because nothing in it was withheld as private")
            elif not freed:
                notes.append(f"--include {name} adds nothing; name each file or folder in it that learners should get")
        elif name not in found.examined:
            raise LearnerError(
                f"--include does not apply to {root / name}, {NOT_WRITTEN}.",
                cause="it belongs to the course or to a lesson, or is hidden or temporary",
                do="choose lessons with --lessons, and rename a hidden file",
            )
        elif not os.access(root / name, os.R_OK):
            raise LearnerError(f"{root / name} cannot be read, {NOT_WRITTEN}.", do="correct its permissions")
        else:
            files.add(name)
            if not found.kind_of(name):
                notes.append(f"{name} was not withheld as private")
    return files


def _examined(root: Path, folders: Sequence[str], named: set[str], earlier: Mapping[str, str]) -> Iterator[Included]:
    """Yield the `named` files, and the `earlier` ones against which there is no new reason."""
    found = private.survey(root, folders, named | earlier.keys())
    for name in found.examined:
        if name in named:
            yield Included(root, name, found.kind_of(name), _reason(found, name))
            continue
        is_present = name in earlier and not _is_linked(root, name) and os.access(root / name, os.R_OK)
        if is_present and _reason(found, name) in ("", earlier[name]):
            yield Included(root, name, found.kind_of(name), earlier[name])


def _reason(found: private.Survey, name: str) -> str:
    """Return a digest of why a file itself is withheld, or "".

    An instructor edits a handout or a worked example. What a command wrote or graded is replaced instead, as a practice
    paper is by the real one, so the reason includes its content.
    """
    if not (kind := found.kind_of(name)):
        return ""
    is_editable = kind in (Kind.MARKED, Kind.SUBMISSION) and name not in found.graded
    return versions.digest(kind.name.encode() + (b"" if is_editable else (found.root / name).read_bytes()))
