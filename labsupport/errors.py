"""Define the course's exceptions, each of which reports what happened, the likely cause, and what to do.

    LabError
    ├── LearnerError    The code in a notebook cell has a mistake.
    ├── SetupError      The machine lacks a program, a package, a port or disk space.
    ├── ServiceError    A broker or store crashed, hung, rejected a request or never became ready.
    └── LabBug          The course itself has a bug.

A notebook shows the reader's own frames and the message, without the frames of the course.
"""

from __future__ import annotations

import contextlib
import errno
from collections.abc import Iterable, Iterator

DISK_ERRORS = {
    errno.ENOSPC: "the disk is full",
    errno.EDQUOT: "your disk quota is used up",
    errno.EROFS: "the file system is read-only",
    errno.EACCES: "you do not have permission to write there",
    errno.EPERM: "you do not have permission to write there",
}


class LabError(Exception):
    """The base class of the course's exceptions. Its message states the problem, the likely cause and the remedy.

    Args:
        what: One sentence that describes what happened, with the relevant names and values.
        cause: The likely cause, or "" if `what` already explains it.
        do: The next step for the reader, as an imperative sentence or a command line.

    >>> from labsupport import LabError
    >>> print(LabError("Port 6379 is in use.", cause="another server is running", do="choose another port"))
    Port 6379 is in use.
    Likely cause: another server is running
    What to do: choose another port
    """

    title = "Error"

    def __init__(self, what: str, *, cause: str = "", do: str = "") -> None:
        super().__init__(what)
        self.what, self.cause, self.do = what, cause, do

    def __str__(self) -> str:
        lines = [self.what]
        if self.cause:
            lines.append(f"Likely cause: {self.cause}")
        if self.do:
            lines.append(f"What to do: {self.do}")
        return "\n".join(lines)

    def _render_traceback_(self) -> list[str]:
        """Return the lines that IPython shows in place of a traceback."""
        return [f"{self.title}: {self}"]


class LearnerError(LabError):
    """Raised when the code in a notebook cell has a mistake.

    Args:
        what, cause, do: See `LabError`.
        last: Extra lines of evidence to print after the message, such as the last events of a run.

    >>> from labsupport import LearnerError, Link
    >>> try:
    ...     Link(loss=2)
    ... except LearnerError as error:
    ...     print(error.do)
    pass a probability between 0 and 1
    """

    title = "Problem in your code"

    def __init__(self, what: str, *, cause: str = "", do: str = "", last: Iterable[str] = ()) -> None:
        super().__init__(what, cause=cause, do=do)
        self.last = tuple(last)

    def __str__(self) -> str:
        return "\n".join([super().__str__(), *self.last])


class SetupError(LabError):
    """Raised when the machine lacks a program, a package, a port or disk space. It takes `LabError`'s arguments.

    >>> from labsupport import Cluster, SetupError
    >>> try:
    ...     Cluster("./no-such-program")
    ... except SetupError as error:
    ...     print(error.what)
    The program ./no-such-program cannot be started.
    """

    title = "Setup problem"


class ServiceError(LabError):
    """Raised when a broker or store fails to start, to respond, or to perform an operation.

    Args:
        what, cause, do: See `LabError`.
        definite: True if the operation certainly did not take effect, False if it may have, and None if the error is
            not about an operation.

    >>> from labsupport import ServiceError
    >>> error = ServiceError("The write timed out.", do="read the key before you retry", definite=False)
    >>> error.definite
    False
    """

    title = "Service error"

    def __init__(self, what: str, *, cause: str = "", do: str = "", definite: bool | None = None) -> None:
        super().__init__(what, cause=cause, do=do)
        self.definite = definite


class LabBug(LabError):
    """Raised when the course detects a bug in its own code. It takes `LabError`'s arguments.

    The learner's code is not at fault, so please report the error.

    >>> from labsupport import LabBug, LearnerError
    >>> isinstance(LabBug("The exercise has no test cases."), LearnerError)
    False
    """

    title = "Bug in the course"


@contextlib.contextmanager
def disk_errors_explained(doing: str, where: object) -> Iterator[None]:
    """Convert an `OSError` about a full or unwritable disk into a `SetupError`. Other errors propagate unchanged.

    Args:
        doing: The activity, as a phrase that completes "while ...".
        where: The file or directory that was being written.
    """
    try:
        yield
    except OSError as error:
        if error.errno not in DISK_ERRORS:
            raise
        do = "free some disk space, or set TMPDIR to a writable directory that has enough space"
        raise SetupError(f"{error.strerror} while {doing}: {where}", cause=DISK_ERRORS[error.errno], do=do) from error
