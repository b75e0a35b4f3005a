"""Keep the locks of `multiprocessing` and Celery's process pool in the scratch directory.

The C library creates named semaphores in /dev/shm. Without a mount namespace, that directory holds the data of the
user's other programs, so submitted code cannot open it. An unnamed semaphore in a shared file works across `fork` too.
"""

from __future__ import annotations

import _multiprocessing
import ctypes
import mmap
import multiprocessing
import tempfile
from typing import Any

from labsupport.processes import linux

SemLock: Any = _multiprocessing.SemLock


class ScratchSemLock(SemLock):
    """Python's semaphore object, on a semaphore that lies in a temporary file."""

    def __new__(cls, kind: int, value: int, maxvalue: int, name: str = "", unlink: bool = True) -> Any:
        if not unlink:  # A spawned process needs a name. The sandbox refuses that, which sends the answer to review.
            return SemLock(kind, value, maxvalue, name, unlink)
        with tempfile.TemporaryFile() as file:
            file.truncate(mmap.PAGESIZE)
            memory = mmap.mmap(file.fileno(), mmap.PAGESIZE)
        address = ctypes.addressof(ctypes.c_char.from_buffer(memory))
        linux.libc_call("sem_init", ctypes.c_void_p(address), 1, value)
        lock = cls._rebuild(address, kind, maxvalue, None)
        lock.memory = memory
        return lock


def use_scratch_directory() -> None:
    """Make this process and its forks create their semaphores in the temporary directory."""
    _multiprocessing.SemLock = ScratchSemLock  # type: ignore[misc]
    multiprocessing.set_start_method("fork", force=True)  # Python 3.14's default needs a Unix socket.
