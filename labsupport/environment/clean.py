"""Run ``labsupport clean``, which lists and removes what the course has downloaded.

A cache can be any folder that the user chose, so this removes only entries that it recognizes, and never follows a link
inside one. Each entry is renamed before it is deleted, so an interruption cannot leave half of one that looks complete.
The module uses only the standard library, because the command must not install anything.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import re
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

from labsupport import locations
from labsupport.environment import packages, program_cache
from labsupport.errors import SetupError
from labsupport.processes import user_packages

REMOVING = ".labsupport-removing"  # The suffix of an entry whose removal has begun.
VENV_ENTRY = r"bin|etc|include|lib|lib64|man|share|pyvenv\.cfg|\.lock|\.gitignore|\.DS_Store|labsupport-[a-z-]+"
# The names of the course's entries in each folder of its cache.
CACHE_ENTRIES = {
    "jars": r"(cassandra|kafka|zookeeper)(-tools)?-\d+(\.\d+)+(\.lock|\.partial)?",
    "java": r".+-[0-9a-f]{12}\.jsa",
    "site": r"pyodide-[\d.]+\.tgz|packages-[0-9a-f]{16}",
    "site/recordings": r".+-[0-9a-f]{16}\.json",
    "slides": r"(reveal\.js|mathjax)-[\d.]+\.tgz",
    "templates": r"[\d.]+-[0-9a-f]{40}",
}


def main(arguments: argparse.Namespace) -> int:
    """List the downloads with their sizes, and with ``--yes`` remove them."""
    found = downloads()
    if arguments.yes:
        _require_unused(found)
    total_mb = 0.0
    for path in found:
        size_mb = _size_mb(path)
        total_mb += size_mb
        if arguments.yes:
            _remove(path)
        print(f"{size_mb:6.0f} MB  {path}", flush=True)
    if not found:
        print("There is nothing to remove.")
    elif arguments.yes:
        print(f"Removed {total_mb:.0f} MB. Your work is unchanged, and the course downloads again what it needs.")
    else:
        print(f"Nothing was removed. To remove these {total_mb:.0f} MB, repeat the command with --yes.")
    print("\nThis command leaves:")
    for line in _left_alone():
        print(f"  {line}")
    return 0


def downloads() -> list[Path]:
    """Return the files and folders that the course has downloaded or generated, and can restore."""
    cache = program_cache.user_cache()
    found = [path for folder, names in CACHE_ENTRIES.items() for path in _entries(cache / folder, names)]
    found += _entries(user_packages.directory().parent, r"cpython-\d+-.+-[0-9a-f]{8}")
    programs = program_cache.directory()
    names = [re.escape(marker.parent.name) for marker in programs.glob(f"*/{program_cache.COMPLETE}")]
    # An interrupted or failed installation has no marker.
    names += [r"[\w-]+-conda-[0-9a-f]{8}", r"nats-server-.+(?=\.failed)", r"python-3\.\d+-(linux|darwin)-\w+"]
    found += _entries(programs, rf"({'|'.join(names)})(\.lock|\.failed|\.partial)?")
    if not locations.INSTALLED:
        found += _entries(packages.VENV.parent, "" if _reason_to_keep_venv() else re.escape(packages.VENV.name))
    return list(dict.fromkeys(found))


def _entries(folder: Path, names: str) -> list[Path]:
    """Return the entries whose names match a pattern, each after any remains of an earlier removal. Skip links."""
    entries = [path for path in sorted(folder.glob("*")) if not path.is_symlink()]
    remains = [path for path in entries if path.name.endswith(REMOVING)]
    return remains + [path for path in entries if re.fullmatch(names, path.name)]


def _reason_to_keep_venv() -> str:
    """Return why .venv may hold something of the learner's, or "" if it is the course's alone."""
    venv = packages.VENV
    settings = venv / "pyvenv.cfg"
    is_ours = settings.is_file() and settings.read_bytes().endswith(packages.RELOCATABLE.encode())
    if venv.is_symlink() or not is_ours or b"\nuv = " in settings.read_bytes():
        return "the course did not create it"
    foreign = sorted(path.name for path in venv.iterdir() if not re.fullmatch(VENV_ENTRY, path.name))
    return f"it also contains {', '.join(foreign)}" if foreign else ""


def _left_alone() -> Iterator[str]:
    if locations.INSTALLED:
        yield "labsupport and the packages in its environment, which the installer that you used can remove"
    elif packages.VENV.exists() and (reason := _reason_to_keep_venv()):
        yield f"{packages.VENV}, because {reason}"
    caches = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    uv_cache = Path(os.environ.get("UV_CACHE_DIR") or caches / "uv")
    if uv_cache.is_dir():
        yield f"{uv_cache} ({_size_mb(uv_cache):.0f} MB), the cache of the installer uv, which other projects may share"
    yield 'any servers from apt-get or Homebrew; see "Removing the course" in docs/install.md'


def _size_mb(path: Path) -> float:
    size = 0
    for file in (path, *(Path(folder, name) for folder, _, names in os.walk(path) for name in names)):
        with contextlib.suppress(OSError):
            size += os.lstat(file).st_size
    return size / 1e6


def _require_unused(paths: Sequence[Path]) -> None:
    """Raise `SetupError` if another process runs from one of the paths. JupyterLab may have unsaved notebooks."""
    if not shutil.which("ps"):
        return
    listed = subprocess.run(["ps", "-A", "-ww", "-o", "pid=", "-o", "args="], capture_output=True, check=False)
    for pid, command in re.findall(r"^ *(\d+) (.*)", os.fsdecode(listed.stdout), re.M):
        used = [path for path in paths if f"{path}/" in command]
        # This command, and the shell that started it, may name the Python of .venv too.
        if used and int(pid) != os.getpid() and not re.search(r"labsupport\S* clean\b", command):
            raise SetupError(
                f"Nothing was removed, because process {pid} is using {used[0]}.",
                cause="JupyterLab, a kernel or a server of the course is still running",
                do="save your notebooks, stop JupyterLab, your editor and any servers, then run the command again",
            )


def _remove(path: Path) -> None:
    try:
        if not path.is_dir():
            path.unlink(missing_ok=True)
        elif path.name.endswith(REMOVING):
            shutil.rmtree(path)
        else:
            shutil.rmtree(path.rename(path.with_name(path.name + REMOVING)))
    except OSError as error:
        raise SetupError(
            f"{path} could not be removed: {error.strerror}.",
            cause="it belongs to another user, or the disk is read-only",
            do="ask its owner to run this command",
        ) from error
