"""Keep a copy of each file that someone has worked in, before a command replaces or removes it."""

from __future__ import annotations

import itertools
import shutil
import time
from collections.abc import Iterable
from pathlib import Path

from labsupport.errors import SetupError

FOLDER = "backups"


def new_directory(root: Path) -> str:
    """Return an unused directory for the copies of one ``release`` or ``update``, as a path relative to `root`."""
    stamp = f"{FOLDER}/{time.strftime('%Y-%m-%d_%H%M%S')}"
    candidates = itertools.chain([stamp], (f"{stamp}-{number}" for number in itertools.count(2)))
    return next(name for name in candidates if not (root / name).exists())


def back_up(paths: Iterable[Path], root: Path, source: Path | None = None) -> dict[Path, Path]:
    """Copy files to a new folder in `root`/backups, and return the path of each one's copy.

    The copies keep the paths that the files have below `source`, which by default is `root`.

    Raises:
        SetupError: A copy cannot be written.
    """
    folder = root / new_directory(root)
    copies = {}
    for path in paths:
        copies[path] = folder / path.relative_to(source or root)
        try:
            copies[path].parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, copies[path])
        except OSError as error:
            raise SetupError(
                f"{path} cannot be copied to {folder}, so nothing was replaced: {error.strerror}.",
                do=f"make {root / FOLDER} a writable folder, and run the command again",
            ) from None
    return copies
