"""Send events and exceptions from a child process to its check."""

from __future__ import annotations

import contextlib
import itertools
import os
import pathlib
import site
import sysconfig
import threading
import traceback
from collections.abc import Iterable, Iterator
from typing import Any

from labsupport.copying.own_modules import is_compiled_source
from labsupport.errors import ServiceError
from labsupport.observe.child import reports
from labsupport.observe.child.recording.recorder import Recorder, message_of

# A child process reports at most this many frames from the end of a traceback. Further frames usually just repeat a
# recursive call.
MAX_FRAMES = 12
# The file of a frame in this package or in a library starts with one of these.
FOREIGN = (
    str(pathlib.Path(os.path.abspath(__file__)).parents[2]),
    *{sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib")},
    *site.getsitepackages(),
    *filter(None, [site.USER_SITE]),
    "<frozen",
)


class Tell:
    """A callable with which a child process sends events to the check, as in ``tell("returned", value=3)``.

    It can be called from any thread.

    Args:
        fd: The file descriptor of the report pipe. This object takes ownership of it.
    """

    _recorder: Recorder | None = None

    def __init__(self, fd: int) -> None:
        self._stream = os.fdopen(fd, "w", encoding="utf-8")
        self._lock = threading.RLock()  # The lock is reentrant because a signal handler can interrupt `send`.
        self._unsent: list[str] = []

    def send(self, report: reports.Report) -> None:
        """Write one report. If a signal handler has interrupted another `send`, that one writes it afterward."""
        line = reports.encode(report)
        with self._lock:
            if self._unsent:  # Entering the stream again would raise an exception in the learner's code.
                self._unsent.append(line)
                return
            try:
                self._unsent.append(line)
                while self._unsent:
                    self._stream.write(self._unsent[0] + "\n")
                    self._stream.flush()
                    del self._unsent[0]
            finally:
                self._unsent.clear()

    def __call__(self, event: str, **fields: Any) -> None:
        self.send(reports.Event(event, fields))

    def failed(self, error: BaseException) -> None:
        """Send the check an exception that the learner's code raised, such as one that a library would only log."""
        self._record(error)
        self.send(reports.Failed(type(error).__name__, message_of(error), learner_frames(error)))

    def noticed(self, error: BaseException) -> None:
        """Report an exception that the check tolerates, but that may explain a later failure to the learner."""
        self._record(error)
        message = message_of(error)[:1000]
        self(reports.NOTICED, kind=type(error).__name__, message=message, frames=learner_frames(error))

    def _record(self, error: BaseException) -> None:
        if self._recorder:
            self._recorder.guarded(self._recorder.exception, error, True)


class DriverError(Exception):
    """The course's own code has failed in a child process, so the verdict is *unknown*."""


@contextlib.contextmanager
def own_work(tell: Tell | None = None) -> Iterator[None]:
    """Turn a block's exception into `DriverError`. Pass `tell` if that exception would not end the driver.

    A traceback cannot tell whose fault an exception is, because a wrong result raises one in the driver's lines too.
    So a driver marks the work that nothing in an answer can break, such as the use of a library's private name.
    """
    try:
        yield
    except ServiceError:  # This explains itself, and is no bug of the course.
        raise
    except Exception as cause:
        error = DriverError(f"{type(cause).__name__}: {cause}")
        if tell:
            tell.send(reports.Failed(DriverError.__name__, str(error), frames=()))
        raise error from cause


def learner_frames(error: BaseException) -> list[reports.Frame]:
    """Return the frames of an exception's traceback that are in the learner's code."""
    return user_frames(traceback.extract_tb(error.__traceback__))


def user_frames(frames: Iterable[traceback.FrameSummary]) -> list[reports.Frame]:
    """Return the last traceback frames in the learner's code.

    Frames in this package or in any library are left out, as is the ``python -c`` command that started the process.
    """
    return [
        reports.Frame(frame.filename, frame.lineno or 0, frame.name, frame.line or "")
        for frame in frames
        if not frame.filename.startswith(FOREIGN)
        and frame.filename != "<string>"
        and not is_compiled_source(frame.filename)
    ][-MAX_FRAMES:]


def callback_frames(stack: traceback.StackSummary) -> list[reports.Frame]:
    """Return the learner's frames from the last function that a library has called back from within their code."""
    groups = itertools.groupby(stack, key=lambda frame: bool(user_frames([frame])))
    stretches = [list(frames) for is_learners, frames in groups if is_learners]
    return user_frames(stretches[-1]) if len(stretches) > 1 else []
