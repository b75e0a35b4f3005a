"""Guard the files that ``grade``, ``lectures`` and ``site`` generate, because someone may have edited them.

A command copies a file to backups/ before it replaces or deletes it, unless the file is as that command last wrote it.
To know that, it keeps a manifest in its folder, which maps the path of each generated file to its digest.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from labsupport.documents import backups, edition_files, versions
from labsupport.files import write_atomically

MAX_NAMED_FILES = 5


class Guard:
    """The guard of the generated files in `folder`.

    Args:
        manifest: The manifest's path in `folder`. A missing or damaged manifest lists nothing.
        home: The folder whose backups/ receives the copies.
    """

    def __init__(self, folder: Path, manifest: str, home: Path) -> None:
        self.folder = folder
        self.manifest = folder / manifest
        self.home = home
        self.listed = edition_files.parse_manifest(self.manifest.read_bytes() if self.manifest.is_file() else None)
        for name, digests in self.listed.items():
            if isinstance(digests, list) and digests:  # A site of 2.0.0 has a list, whose last digest is the newest.
                self.listed[name] = digests[-1]

    def back_up_changed(self, present: Mapping[str, str]) -> str:
        """Copy each of these files whose digest is not the listed one. Return a message that names them, or ""."""
        names = [name for name, digest in present.items() if self.listed.get(name) != digest]
        if not names:
            return ""
        source = self.home if self.folder.is_relative_to(self.home) else self.folder.parent
        copies = backups.back_up([self.folder / name for name in names], self.home, source)
        place = Path(*copies[self.folder / names[0]].relative_to(self.home).parts[:2])
        more = f" and {len(names) - MAX_NAMED_FILES} more" if len(names) > MAX_NAMED_FILES else ""
        shown = ", ".join(names[:MAX_NAMED_FILES]) + more
        return f"These files may contain your work, so they were copied to {place} in {self.home}: {shown}."

    def record(self, digests: Mapping[str, str]) -> None:
        """Replace the manifest with the digests of the files that the command has generated."""
        self.listed = dict(digests)
        write_atomically(self.manifest, json.dumps(self.listed, indent=0, sort_keys=True))


def digest_of(path: Path) -> str:
    """Return the digest that a manifest lists for a file."""
    return versions.digest(path.read_bytes())
