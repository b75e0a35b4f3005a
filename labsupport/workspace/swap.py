"""Replace or remove a file only if it still has the expected content, although an editor may save it at any moment.

Editors take no lock, and a file system cannot compare and replace in one step. So all slow work precedes the
comparison, and the old file keeps a second name until a second comparison. Jupyter saves in place, so a save that
begins between the two goes to that old file, which is then put back.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path

from labsupport.files import sync_folder, write_atomically


def replace(path: Path, old: bytes, new: bytes) -> bool:
    """Replace a file atomically and durably. Return False, and leave it as it is, if its content is not `old`."""
    path = path.resolve()
    with _spare_name(path, "new") as staged:
        # The staged file takes its permissions and its owner from the file that it replaces.
        if not _link(path, staged):
            with contextlib.suppress(FileNotFoundError):
                shutil.copy(path, staged)
        write_atomically(staged, new)
        is_replaced = _if_unchanged(path, old, lambda: os.replace(staged, path))
    sync_folder(path.parent)
    return is_replaced


def remove(path: Path, old: bytes) -> bool:
    """Remove a file. Return False, and leave it as it is, if its content is not `old`."""
    return _if_unchanged(path, old, path.unlink)


def _if_unchanged(path: Path, old: bytes, discard: Callable[[], None]) -> bool:
    with _spare_name(path, "old") as previous:
        is_linked = _link(path, previous)
        if not _holds(path, old):
            return False
        discard()
        if is_linked and not _holds(previous, old):
            os.replace(previous, path)
            return False
    return True


@contextlib.contextmanager
def _spare_name(path: Path, label: str) -> Iterator[Path]:
    """Yield an unused path beside a file. It is always the same, so that a later use removes what a crash has left."""
    spare = path.with_name(f".{zlib.crc32(os.fsencode(path.name))}.{label}.partial")
    spare.unlink(missing_ok=True)
    try:
        yield spare
    finally:
        spare.unlink(missing_ok=True)


def _link(path: Path, name: Path) -> bool:
    try:
        os.link(path, name)
    except OSError:  # Some file systems have no hard links.
        return False
    return True


def _holds(path: Path, content: bytes) -> bool:
    try:
        return path.read_bytes() == content
    except FileNotFoundError:
        return False
