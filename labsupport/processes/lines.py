"""Read lines from a pipe. The course's processes send each other one JSON value per line."""

from __future__ import annotations

import os
import sys

READ_BYTES = 65_536  # This is the capacity of a pipe on Linux, so one read can empty the pipe.


class Lines:
    """A reader that splits the data from a pipe into lines, even if a line arrives in several pieces.

    Args:
        fd: The file descriptor to read from.
        longest: The most bytes to buffer. A longer line is returned before it is complete, which bounds memory use.
    """

    def __init__(self, fd: int, longest: int = sys.maxsize) -> None:
        self._fd, self._longest, self._unread = fd, longest, b""
        self.read_bytes = 0

    def read(self) -> list[bytes] | None:
        """Read from the pipe once, and return the completed lines without their newlines, or None at end of file.

        If the descriptor is non-blocking and has no data, the list is empty.
        """
        try:
            data = os.read(self._fd, READ_BYTES)
        except BlockingIOError:
            return []
        if not data:
            return None
        self.read_bytes += len(data)
        *lines, self._unread = (self._unread + data).split(b"\n")
        if len(self._unread) > self._longest:
            lines.append(self._unread)
            self._unread = b""
        return lines


def unread_bytes(fd: int) -> int:
    """Return how many bytes the kernel holds for the reader of a pipe or a socket."""
    import fcntl  # The browser edition lacks these modules.
    import termios

    return int.from_bytes(fcntl.ioctl(fd, termios.FIONREAD, bytes(4)), sys.byteorder)
