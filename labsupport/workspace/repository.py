"""Run Git in a learner's clone, and read its commits and its index."""

from __future__ import annotations

import io
import os
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.errors import SetupError

FRESH_CLONE = "clone the course into a new folder, and run `python3 -m labsupport update --from {path}` there"
FILE_MODE = "100644"
BATCH_SIZE = 100  # One Git process reads this many files. A search seldom needs more, and they fit in memory.


class Entry(NamedTuple):
    """A file in a commit or in the index: its Git mode, and the ID of its content."""

    mode: str
    blob: str

    @property
    def is_regular(self) -> bool:
        """Return False for a symbolic link or a submodule."""
        return self.mode.startswith("100")


class Revision(NamedTuple):
    """A version of a file: the commit that made it, its author's email in angle brackets, and its content's ID."""

    commit: str
    author: str
    blob: str


def is_clone(path: Path) -> bool:
    """Return whether `path` is the root of a Git working tree."""
    return (path / ".git").exists()


class Repository:
    """The Git repository of a clone."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._blobs: dict[str, bytes] = {}

    def run(self, *arguments: str, stdin: bytes = b"", **variables: str) -> bytes:
        """Run a Git command with additional environment variables, and return its output.

        Raises:
            SetupError: Git is missing, or the command failed.
        """
        command = ["git", "--literal-pathspecs", "--no-optional-locks", *arguments]
        environment = os.environ | variables
        try:
            done = subprocess.run(
                command, cwd=self.path, input=stdin, env=environment, capture_output=True, check=False
            )
        except FileNotFoundError:
            raise SetupError("Git is not installed.", do="install Git, then run the command again") from None
        if done.returncode != 0:
            raise SetupError(
                f"`git {arguments[0]}` failed in {self.path}. None of your work was lost.",
                cause=done.stderr.decode("utf-8", "replace").strip(),
                do=f"fix this and update again, or {FRESH_CLONE.format(path=self.path)}",
            )
        return done.stdout

    def text(self, *arguments: str, **variables: str) -> str:
        """Run a Git command and return its output as a string."""
        return os.fsdecode(self.run(*arguments, stdin=b"", **variables)).strip()

    def optional(self, *arguments: str) -> str:
        """Return the output of a Git command, or an empty string if it fails."""
        try:
            return self.text(*arguments)
        except SetupError:
            return ""

    def records(self, command: str, *arguments: str, **variables: str) -> list[str]:
        """Return the records that a Git command prints with ``-z``."""
        output = self.run(command, "-z", *arguments, stdin=b"", **variables)
        return [os.fsdecode(record) for record in output.split(b"\0") if record]

    def commit(self, name: str) -> str:
        """Return the ID of a commit such as "MERGE_HEAD", or an empty string if there is none."""
        return self.optional("rev-parse", "--quiet", "--verify", name)

    def is_rebasing(self) -> bool:
        """Return whether a rebase is in progress."""
        paths = self.text("rev-parse", "--git-path", "rebase-merge", "--git-path", "rebase-apply").splitlines()
        return any((self.path / path).is_dir() for path in paths)

    def tree(self, commit: str) -> dict[str, Entry]:
        """Return the files of a commit."""
        found = {}
        for record in self.records("ls-tree", "-r", commit):
            details, _, name = record.partition("\t")
            mode, _, blob = details.split()
            found[name] = Entry(mode, blob)
        return found

    def read(self, blob: str) -> bytes:
        """Return the content with this ID."""
        if blob not in self._blobs:
            self._blobs[blob] = self.run("cat-file", "blob", blob)
        return self._blobs[blob]

    def content(self, entry: Entry | None) -> bytes | None:
        """Return the content of a file, or None if there is no such file."""
        return self.read(entry.blob) if entry else None

    def store(self, data: bytes, mode: str = FILE_MODE) -> Entry:
        """Add content to the repository, without touching the index or the working tree."""
        return Entry(mode, self.run("hash-object", "-w", "--stdin", stdin=data).decode().strip())

    def read_each(self, names: Sequence[str]) -> Iterator[bytes]:
        """Yield the content of each file, named by its ID or as ``COMMIT:PATH``. A missing file is empty."""
        for start in range(0, len(names), BATCH_SIZE):
            queries = "".join(f"{name}\n" for name in names[start : start + BATCH_SIZE])
            output = io.BytesIO(self.run("cat-file", "--batch", stdin=os.fsencode(queries)))
            while header := output.readline():
                size = header.split()[-1]
                yield output.read(int(size) + 1)[:-1] if size.isdigit() else b""

    def revisions(self, folder: str, selection: str) -> dict[str, list[Revision]]:
        """Return the versions of each file in a folder, newest first, in the commits that ``git rev-list`` selects."""
        commits = self.run("rev-list", "--full-history", "--topo-order", selection, "--", folder)
        options = ("--stdin", "-z", "-r", "-m", "--root", "--no-abbrev", "--diff-filter=d", "--format=%H <%ae>")
        records = iter(os.fsdecode(self.run("diff-tree", *options, "--", folder, stdin=commits)).split("\0"))
        found: dict[str, list[Revision]] = {}
        commit = author = ""
        for record in map(str.strip, records):
            if record.startswith(":"):  # Two modes, two IDs and a status precede the record with the file's name.
                found.setdefault(next(records), []).append(Revision(commit, author, record.split()[3]))
            else:
                commit, _, author = record.lower().partition(" ")
        return found

    def unmerged(self, **variables: str) -> dict[str, dict[str, Entry]]:
        """Return the versions of each file with a conflict, by stage: "1" is the base, "2" ours and "3" theirs."""
        found: dict[str, dict[str, Entry]] = {}
        for record in self.records("ls-files", "--unmerged", **variables):
            details, _, name = record.partition("\t")
            mode, blob, stage = details.split()
            found.setdefault(name, {})[stage] = Entry(mode, blob)
        return found

    def stage(self, name: str, entry: Entry, **variables: str) -> None:
        """Put a file into the index, without touching the working tree."""
        self.text("update-index", "--add", "--cacheinfo", entry.mode, entry.blob, name, **variables)
