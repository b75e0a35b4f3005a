"""Record which editions a learners' edition replaces, so that ``update`` can refuse an earlier one.

A correction does not change the course's version, and a reproducible zip file has no dates. So a renewed edition lists
the digests of its predecessors' manifests.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from labsupport.documents import versions

FILE = "labsupport/publish/earlier_editions.txt"


def renewed(folder: Path, previous: Mapping[str, str], digests: Mapping[str, str]) -> dict[str, bytes]:
    """Return the list of predecessors as a file of the next edition in `folder`, or nothing for a first edition.

    Args:
        previous: The manifest of the edition that is in the folder now.
        digests: The manifest of the next edition's other files.
    """
    earlier = _read(folder)
    has_changed = digests != {name: digest for name, digest in previous.items() if name != FILE}
    if previous and has_changed and _identity(previous) not in earlier:
        earlier.append(_identity(previous))
    return {FILE: "".join(f"{line}\n" for line in earlier).encode()} if earlier else {}


def has_replaced(folder: Path, manifest: Mapping[str, str]) -> bool:
    """Return whether the edition in `folder` is a successor of the one with this manifest."""
    return _identity(manifest) in _read(folder)


def succeeds(files: Mapping[str, bytes], manifest: Mapping[str, str]) -> bool:
    """Return whether the edition that consists of `files` is a successor of the one with this manifest."""
    return _identity(manifest).encode() in files.get(FILE, b"").split()


def _identity(manifest: Mapping[str, str]) -> str:
    return versions.digest(json.dumps(sorted(manifest.items())).encode())


def _read(folder: Path) -> list[str]:
    path = folder / FILE
    return path.read_text("utf-8", "replace").split() if path.is_file() else []
