"""Keep server programs in the user's cache, where installing them needs no root.

Each installation is a directory with a `bin` subdirectory. Conda packages contain their own path, so an installation
cannot be built elsewhere and renamed. Instead, it counts only once it has a `COMPLETE` file, which is written last. One
process at a time installs, and it first removes whatever an interrupted installation has left.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import stat
import sys
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import NamedTuple

from labsupport.environment.installing import StatusLine
from labsupport.errors import SetupError
from labsupport.processes import cancellation, orphans

DIRECTORY_VARIABLE = "LAB_PROGRAMS_DIR"
COMPLETE = "labsupport-version.txt"
RETRY_AFTER_S = 3600.0  # Without this pause, every kernel on a machine without a network would wait for a timeout.


class InstallError(Exception):
    """A source could not provide a program. The message gives the reason."""


class Source(NamedTuple):
    """A place from which a program can be installed into the cache.

    Attributes:
        title: The name to show, such as "conda-forge".
        name: The name of the installation's directory. It changes whenever the contents would.
        build: A function that creates the installation. It takes the installation's path, a scratch directory on the
            same file system, and the progress line.
        is_intact: A function that takes an installation's path, and returns whether it is undamaged. It can be slow.
        is_locked: Whether the course has chosen the version. Otherwise, it depends on the machine.
        mirror_variable: The environment variable that can name a mirror of the source, if there is one.
    """

    title: str
    name: str
    build: Callable[[Path, Path, StatusLine], None]
    is_intact: Callable[[Path], bool] = Path.is_dir
    is_locked: bool = True
    mirror_variable: str = ""

    @property
    def prefix(self) -> Path:
        """The installation's directory."""
        return directory() / self.name

    def installed_version(self) -> str:
        """Return the version of the installed program, or "" if the installation is absent or incomplete."""
        try:
            return (self.prefix / COMPLETE).read_text("utf-8").strip()
        except OSError:
            return ""

    @property
    def _failure_record(self) -> Path:
        return directory() / f"{self.name}.failed"

    def recent_failure(self, within_s: float = RETRY_AFTER_S) -> str:
        """Return the reason for a failure within the last `within_s` seconds, or "" if there was none."""
        with contextlib.suppress(OSError):
            if time.time() - self._failure_record.stat().st_mtime < within_s:
                return self._failure_record.read_text("utf-8")
        return ""

    def record_failure(self, reason: str) -> None:
        """Store the reason why an installation failed, if the cache is writable."""
        with contextlib.suppress(OSError):
            directory().mkdir(parents=True, exist_ok=True)
            self._failure_record.write_text(reason, "utf-8")

    def forget_failure(self) -> None:
        """Let the next use try this source again."""
        with contextlib.suppress(OSError):
            self._failure_record.unlink()


def or_mirror(sources: Iterable[Source]) -> str:
    """Return the end of a sentence that offers mirrors of the sources, or "" if no variable can name one."""
    variables = " or ".join(source.mirror_variable for source in sources if source.mirror_variable)
    return variables and f", if necessary with {variables} set to a working mirror"


def user_cache() -> Path:
    """Return the directory for the course's downloads: LAB_CACHE_DIR if it is set, or the user's cache."""
    if chosen := os.environ.get("LAB_CACHE_DIR"):
        return Path(chosen).expanduser().absolute()
    try:
        from platformdirs import user_cache_path
    except ImportError:  # `clean` runs without the course's packages.
        default = Path.home() / ("Library/Caches" if sys.platform == "darwin" else ".cache")
        return Path(os.environ.get("XDG_CACHE_HOME") or default, "labsupport")
    return user_cache_path("labsupport")


def directory() -> Path:
    """Return the directory that holds the installations."""
    chosen = os.environ.get(DIRECTORY_VARIABLE)
    return Path(chosen).expanduser().absolute() if chosen else user_cache() / "programs"


def downloads_of(prefix: Path) -> Path:
    """Return the directory in which an installation keeps its finished downloads until it has succeeded."""
    return prefix.with_name(f"{prefix.name}.partial")


def forget_if_damaged(source: Source) -> None:
    """Mark a damaged installation as incomplete, so that `install` replaces it.

    Raises:
        SetupError: It is damaged, and this user cannot change it.
    """
    if source.installed_version() and not source.is_intact(source.prefix):
        try:
            (source.prefix / COMPLETE).unlink(missing_ok=True)
        except OSError as error:
            raise SetupError(
                f"{source.prefix} is damaged, and could not be replaced.",
                cause=str(error),
                do="ask its owner to run this command",
            ) from error


def install(source: Source, title: str, verify: Callable[[Path], str]) -> None:
    """Install a program unless it is already installed.

    Args:
        source: Where it comes from.
        title: The program's name, for the progress line.
        verify: A function that takes the new installation's path, and returns its version or raises `InstallError`.

    Raises:
        InstallError: The installation failed, and has been removed.
    """
    if source.installed_version():
        return
    try:
        directory().mkdir(parents=True, exist_ok=True)
        with StatusLine(f"{title}, from {source.title}") as line, _lock(source, line):
            if not source.installed_version():  # The previous holder of the lock may have installed it.
                _build(source, line, verify)
                shutil.rmtree(downloads_of(source.prefix), ignore_errors=True)
                source.forget_failure()
    except (OSError, InstallError) as error:
        cancellation.check()  # Ctrl-C also ends a program whose version is being read. That is no failure to remember.
        source.record_failure(str(error))
        raise InstallError(str(error)) from error


def _build(source: Source, line: StatusLine, verify: Callable[[Path], str]) -> None:
    shutil.rmtree(source.prefix, ignore_errors=True)
    scratch = orphans.private_directory("download", directory())
    try:
        source.build(source.prefix, scratch, line)
        version = verify(source.prefix)
        _make_readable(source.prefix)
        os.sync()  # The marker must not reach the disk before the program does.
        (scratch / COMPLETE).write_text(version, "utf-8")
        (scratch / COMPLETE).chmod(0o644)
        (scratch / COMPLETE).replace(source.prefix / COMPLETE)
    except BaseException:
        shutil.rmtree(source.prefix, ignore_errors=True)
        raise
    finally:
        orphans.discard(scratch)


def _make_readable(prefix: Path) -> None:
    """Let all users read and run the files whatever the umask is, because the sandbox may run as another user."""
    for path in (prefix, *prefix.rglob("*")):
        mode = path.lstat().st_mode
        if not stat.S_ISLNK(mode):
            path.chmod(0o755 if mode & stat.S_IXUSR else 0o644)


def _lock(source: Source, line: StatusLine) -> contextlib.AbstractContextManager[None]:
    """Exclude other threads and processes that install the same program."""
    waiting = "waiting for another process that is installing it"
    return cancellation.locked(directory() / f"{source.name}.lock", on_busy=lambda: line.phase(waiting))
