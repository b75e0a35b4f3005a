"""Replace a file atomically, and lock a file or folder against other processes.

Every stored file that must survive a crash is written through this module. It uses only the standard library, because
the installer needs it.
"""

from __future__ import annotations

import contextlib
import os
import stat
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path

HIDDEN_PREFIXES = (".", "__pycache__")
INCIDENT_FOLDER = "incident-files"  # An incident creates this beside the notebook, for its programs and logs.
SAVED_TEXT_FOLDER = "saved-text"  # This folder in backups/ holds earlier versions of the notebooks.


def write_atomically(path: Path, content: str | bytes, *, durable: bool = True) -> None:
    """Create or replace a file, so that a crash leaves either its old or its new content.

    An existing file keeps its permissions and, as far as this user may set them, its owner and group. A symbolic link
    is followed. The temporary file has a fixed name, so that the next write removes one that a crash left behind.
    Concurrent writers of the same file must therefore exclude each other with `locked`.

    Args:
        path: The file. Its folder must exist.
        content: Bytes, or a string to be encoded as UTF-8.
        durable: Whether to flush the content to the disk first, so that the guarantee also covers a power failure.
    """
    path = path.resolve()
    # A name of the greatest length leaves no room for a suffix.
    stem = path.name if len(os.fsencode(path.name)) < 200 else zlib.crc32(os.fsencode(path.name))
    partial = path.with_name(f".{stem}.partial")
    old = path.stat() if path.exists() else None
    partial.unlink(missing_ok=True)
    try:
        # The replacement of a private file must never be open to others, not even while it is empty.
        descriptor = os.open(partial, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600 if old else 0o666)
        with open(descriptor, "wb") as file:
            if old:
                _copy_access(old, descriptor)
            file.write(content.encode("utf-8") if isinstance(content, str) else content)
            if durable:
                file.flush()
                os.fsync(descriptor)
        os.replace(partial, path)
    except BaseException:
        partial.unlink(missing_ok=True)
        raise
    if durable:
        sync_folder(path.parent)


def sync_folder(folder: Path) -> None:
    """Flush a folder's entries where the file system allows it, so that a backup is stored before later writes."""
    with contextlib.suppress(OSError):
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


def _copy_access(old: os.stat_result, descriptor: int) -> None:
    """Give an open file the group, owner and mode of another one, where the user and the file system allow it."""
    with contextlib.suppress(OSError):
        os.fchown(descriptor, -1, old.st_gid)
        os.fchown(descriptor, old.st_uid, -1)  # Only root can give a file away.
    with contextlib.suppress(OSError):
        os.fchmod(descriptor, stat.S_IMODE(old.st_mode))


@contextlib.contextmanager
def locked(path: Path, *, on_busy: Callable[[], object] = lambda: None) -> Iterator[None]:
    """Hold an exclusive lock against other threads and processes. The lock is released if its holder is killed.

    On a file system without locks, such as some network file systems, the block runs unprotected.

    Args:
        path: A folder, or a file that is never replaced. A missing file is created.
        on_busy: Called before waiting for another holder. It can announce the wait, or raise to refuse it.
    """
    import fcntl  # The browser edition imports this module, and has no such library.

    try:
        descriptor = os.open(path, os.O_RDWR | os.O_CREAT, 0o666)  # NFS locks only files that are open for writing.
    except OSError:
        if not path.exists():
            raise
        descriptor = os.open(path, os.O_RDONLY)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            on_busy()
            fcntl.flock(descriptor, fcntl.LOCK_EX)
        except OSError:
            pass
        yield
    finally:
        os.close(descriptor)


def is_visible(name: Path) -> bool:
    """Return False for the relative path of a cache, a hidden file or an incident's file."""
    return INCIDENT_FOLDER not in name.parts and not any(part.startswith(HIDDEN_PREFIXES) for part in name.parts)
