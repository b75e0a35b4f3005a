"""Ensure that child processes and temporary directories do not outlive this Python process.

    directory = orphans.private_directory("etcd")       # It is removed when this process ends.
    process = OwnedProcess(argv, cwd=directory)         # Its process group is killed when this process ends.
    ...
    process.end()
    orphans.discard(directory)

Exit handlers do not run when Jupyter restarts a kernel, because its process group receives SIGKILL. The cleanup is
therefore done by a separate process, the `reaper`. Each Python process starts one on first use, in a new session.
"""

from __future__ import annotations

import functools
import os
import signal
import subprocess
import sys
import tempfile
import threading
import zlib
from pathlib import Path
from typing import Any

from labsupport.errors import SetupError, disk_errors_explained
from labsupport.processes import platforms, reaper


class _Reaper:
    """The connection to the reaper, a helper process that cleans up after this Python process has ended.

    This object remembers the process groups and directories to clean up, in case the reaper has to be restarted.
    """

    def __init__(self) -> None:
        self.forget()

    def forget(self) -> None:
        """Reset to the initial state, with no reaper and nothing to clean up."""
        self.lock = threading.RLock()
        self.process: Any = None  # This becomes the reaper's `Popen` object when the reaper is first needed.
        self.groups: set[int] = set()
        self.roots: set[str] = set()

    @property
    def identity(self) -> str:
        """A unique name for this process, made of its PID and its start time."""
        return f"{os.getpid()}-{reaper.start_time(os.getpid())}"

    def after_fork(self) -> None:
        # The reaper starts its cleanup when its input pipe closes, so a forked child must not keep that pipe open.
        if self.process is not None:
            self.process.stdin.close()
            # A forked process is not the reaper's parent and cannot wait for it, so mark the reaper as finished.
            self.process.returncode = 0
        self.forget()

    def finish(self) -> None:
        """Make the reaper kill the child processes and remove the directories now, and wait for it to exit.

        Call this before `exec`. The new program keeps this PID and start time, so a reaper that is still running would
        kill the new program's children.
        """
        if self.process is not None:
            self.process.stdin.close()
            self.process.wait()
        self.forget()

    def say(self, message: str) -> None:
        with self.lock:
            if self.process is None or self.process.poll() is not None:
                self._start()
                return  # `_start` has sent all groups and directories, so `message` is redundant.
            try:
                os.write(self.process.stdin.fileno(), os.fsencode(message) + b"\0")
            except BrokenPipeError:
                self._start()

    def _start(self) -> None:
        environment = {key: value for key, value in os.environ.items() if key != reaper.MARKER}
        # The reaper must read start times from the same source as this process, even if `os.environ` has changed.
        environment[reaper.PORTABLE_VARIABLE] = "0" if reaper.HAVE_PROC else "1"
        # The reaper inherits the signal mask, so blocking the termination signals here protects it from the moment it
        # starts.
        before = signal.pthread_sigmask(signal.SIG_BLOCK, reaper.DEAF)
        try:
            self.process = subprocess.Popen(
                [sys.executable, "-I", "-S", reaper.__file__, self.identity, str(os.getpid()), machine()],
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                cwd="/",
                env=environment,
                bufsize=0,
                start_new_session=True,
            )
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, before)
        told = [f"a{pid}" for pid in self.groups] + [f"t{root}" for root in self.roots]
        os.write(self.process.stdin.fileno(), b"".join(os.fsencode(message) + b"\0" for message in told))


@functools.cache
def machine() -> str:
    """Return eight hexadecimal digits that identify this machine and, on Linux, the PID namespace."""
    # Start times from /proc and from `ps` are not comparable. The namespace is known only with /proc, so processes that
    # use different sources get different digits, and leave each other's directories alone.
    namespace = platforms.pid_namespace()
    return f"{zlib.crc32(f'{os.uname().nodename} {namespace}'.encode()):08x}"


_reaper = _Reaper()
os.register_at_fork(after_in_child=_reaper.after_fork)
finish = _reaper.finish
discard = reaper.remove  # This function removes a private directory early, before this process ends.


def env(environment: dict[str, str]) -> dict[str, str]:
    """Return a copy of `environment` with a marker variable by which the reaper finds all descendant processes.

    Existing markers are kept, so the reapers of this process's ancestors find those processes too.
    """
    outer = os.environ.get(reaper.MARKER)
    return {**environment, reaper.MARKER: f"{outer}:{_reaper.identity}" if outer else _reaper.identity}


def python_path() -> str:
    """Return a PYTHONPATH that lets a child process import `labsupport` and the same modules as this process."""
    parent = Path(__file__).resolve().parents[2]
    # Leave site-packages out, because on PYTHONPATH it would shadow the standard library. Children find it anyway.
    is_site_packages = parent.name.endswith("-packages") and parent.is_relative_to(Path(sys.prefix).resolve())
    return os.pathsep.join(filter(None, ["" if is_site_packages else str(parent), os.environ.get("PYTHONPATH")]))


def adopt(pid: int) -> None:
    """Register the process group `pid` to be killed when this Python process ends.

    Start the group's first process with ``start_new_session=True``.
    """
    with _reaper.lock:
        _reaper.groups.add(pid)
        _reaper.say(f"a{pid}")


def release(pid: int) -> None:
    """Undo `adopt`, so that the process group `pid` is not killed when this Python process ends.

    Call this right after waiting for the group's leader, because its PID can then be reused.
    """
    with _reaper.lock:
        if pid in _reaper.groups:
            _reaper.groups.discard(pid)
            _reaper.say(f"r{pid}")


_reused_directories: dict[tuple[str, Path | None], Path] = {}


def private_directory(name: str, place: Path | None = None, *, reuse: bool = False) -> Path:
    """Create a temporary directory that only this user can access, and return its path.

    The directory is removed when this Python process ends, even if the process is killed.

    Args:
        name: A label that becomes part of the directory's name.
        place: The parent directory. The default is the system's temporary directory.
        reuse: Whether repeating this call returns the same directory, so that a cell that runs again keeps its files.

    Raises:
        SetupError: The disk is full or not writable.

    >>> from labsupport import private_directory
    >>> directory = private_directory("notes")
    >>> oct(directory.stat().st_mode & 0o777)
    '0o700'
    >>> directory.rmdir()
    """
    if reuse:
        if (name, place) not in _reused_directories or not _reused_directories[name, place].is_dir():
            _reused_directories[name, place] = private_directory(name, place)
        return _reused_directories[name, place]
    try:
        root = os.path.realpath(place or tempfile.gettempdir())
    except FileNotFoundError as error:
        raise SetupError(
            "No writable temporary directory was found.",
            cause="the disk is full or read-only",
            do="set TMPDIR to a writable directory that has enough space",
        ) from error
    with _reaper.lock:
        if root not in _reaper.roots:
            _reaper.roots.add(root)
            _reaper.say(f"t{root}")
    with disk_errors_explained("creating a private directory", root):
        # The reaper finds directories by their name prefix, so it removes this one even if we crash right now.
        return Path(tempfile.mkdtemp(prefix=f"lab-{machine()}-{_reaper.identity}-{name}-", dir=root))


def kill_inside(path: Path) -> None:
    """Kill every process whose working directory is inside `path`, and wait until none is left."""
    reaper.sweep("", (f"{os.path.realpath(path)}/",), looks=1)
