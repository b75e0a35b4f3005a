"""Keep the files that ``release --include`` has named for one edition.

The edition remembers each file with a digest, and never a folder. So a file that is added to the folder later stays
out, and a file that has changed must be named again.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from labsupport.documents import conventions, conversion, versions
from labsupport.documents.edition_files import OWN_CHECKS
from labsupport.errors import LearnerError
from labsupport.instructor.edition import selection
from labsupport.instructor.edition.shelf import Shelf

FILE = "labsupport/publish/named.json"  # In an edition, this maps each included file to the digest of its source.
FILE_OF_1_9 = "labsupport/publish/included.json"  # Its keys are the files that were included in a 1.9.0 edition.
NONE = "none"
NOT_WRITTEN = "so the edition was not written"


@dataclasses.dataclass
class Choice:
    """The files that an edition has on the instructor's word.

    Attributes:
        named: The files that this command names.
        remembered: The others, each with the digest that it had when it was named, or "" if that is unknown.
        inherited: The instructor's files in an edition from before 2.0.0, which took files that nobody had named.
    """

    named: set[str] = dataclasses.field(default_factory=set)
    remembered: dict[str, str] = dataclasses.field(default_factory=dict)
    inherited: set[str] = dataclasses.field(default_factory=set)

    @property
    def names(self) -> set[str]:
        return self.named | self.remembered.keys()

    def adopt(self, needed: Collection[str]) -> None:
        """Treat the inherited files as named, apart from those that the edition has anyway."""
        self.remembered |= dict.fromkeys(self.inherited - self.names - set(needed), "")

    def record(self, shelf: Shelf, files: Mapping[str, bytes], edition: Path) -> dict[str, bytes]:
        """Return the file in which the `edition` remembers the choice, once it is renewed with these `files`.

        Raises:
            LearnerError: A file has changed since it was named.
        """
        digests = {name: _digest(name, shelf.read(name)) for name in sorted(self.names)}
        changed = []
        for name, digest in sorted(self.remembered.items()):
            handed = edition / name
            gives_the_same = handed.is_file() and _digest(name, handed.read_bytes()) == _digest(name, files[name])
            if digest != digests[name] and not gives_the_same:
                changed.append(name)
        if changed:
            raise LearnerError(
                f"These files have changed since you handed them out, {NOT_WRITTEN}: {', '.join(changed)}",
                cause="something that learners must not get, such as the real exam, may have taken a file's place",
                do="if learners should get the new version, name the file with --include; otherwise move it away, or "
                f"withdraw all included files with --include {NONE}",
            )
        # Learners can read the record, so it must not name a file that waits for its assignment to open.
        digests = {name: digest for name, digest in digests.items() if name in files}
        return {FILE: json.dumps(digests, indent=1).encode() + b"\n"}


def choose(words: Sequence[str], edition: Path | None, manifest: Mapping[str, str], shelf: Shelf) -> Choice:
    """Return the files that the values of ``--include`` name, and those that the `edition` with `manifest` remembers.

    Raises:
        LearnerError: A value names something that cannot be included.
    """
    choice = Choice()
    for word in words:
        if word != NONE:
            choice.named |= _files_at(word, shelf)
    if edition and NONE not in words:
        present = shelf.paths.keys() - choice.named - selection.listed(shelf)
        earlier = dict.fromkeys(_read(edition / FILE_OF_1_9), "") | _read(edition / FILE)
        choice.remembered = {name: earlier[name] for name in earlier.keys() & present}
        if FILE not in manifest:
            # A check goes out with its lesson, and must stay free to change.
            choice.inherited = {name for name in manifest.keys() & present if not name.startswith(OWN_CHECKS)}
    return choice


def _digest(name: str, data: bytes) -> str:
    """Return a file's digest. Only a notebook's cells count, because its metadata has the course's version."""
    if name.endswith(".ipynb"):
        with contextlib.suppress(*conversion.DAMAGED):
            data = json.dumps(json.loads(data)["cells"], sort_keys=True).encode()
    return versions.digest(data)


def _read(record: Path) -> dict[str, str]:
    try:
        return dict(json.loads(record.read_bytes()))
    except (OSError, ValueError, TypeError):
        return {}  # `edition.write` refuses to replace a damaged record.


def _files_at(word: str, shelf: Shelf) -> set[str]:
    """Return the file that a value of ``--include`` names, or the files that are now in the folder of that name."""
    root, name = _located(word, shelf)
    if name in shelf.paths:
        return {name}
    if any(f"{name}/".startswith(f"{link}/") for link in shelf.links):
        raise LearnerError(
            f"{word} is a symbolic link or lies behind one, {NOT_WRITTEN}.",
            cause="a link may later lead to something private",
            do="replace the link with a copy",
        )
    inside = [one for one in shelf.paths if one.startswith(f"{name}/") and root / one in shelf.paths[one]]
    if not inside:
        raise LearnerError(
            f"--include does not apply to {word}, {NOT_WRITTEN}.",
            cause="it belongs to the course or to a lesson, or is hidden, temporary or empty",
            do="choose lessons with --lessons, and rename a hidden file",
        )
    # A file with a marker goes out only under its own name.
    return {one for one in inside if not conventions.is_marked(one, shelf.read(one))}


def _located(word: str, shelf: Shelf) -> tuple[Path, str]:
    """Return the root of a path, and its name in the edition. The path may start at a root, as in the report."""
    candidates = [Path(os.path.abspath(start / word)) for start in (Path(), *reversed(shelf.roots))]
    path = next(filter(os.path.lexists, candidates), None) if word else None
    if path is None and word in shelf.paths:
        return shelf.roots[0], word  # `release` has not generated this notebook yet.
    if path is None:
        raise LearnerError(
            f"--include names {word!r}, which does not exist, {NOT_WRITTEN}.",
            do="name a file or a folder that `release` has left out, and quote a name with spaces",
        )
    for root in shelf.roots:
        for parent in path.parents:
            if parent.resolve() != root.resolve():
                continue
            name = path.relative_to(parent).as_posix()
            if name.partition("/")[0] in shelf.folders(root):
                return root, name
            generated = name.replace("solutions/", "lessons/", 1)
            if root / name in shelf.paths.get(generated, ()):
                return root, generated
    raise LearnerError(
        f"{path} lies outside the folders that learners get, {NOT_WRITTEN}.",
        do=f"copy it into {shelf.roots[-1] / 'lessons'}, and name the copy",
    )
