"""Serialize a learner's answer, so that it can be loaded in child processes.

A check never calls the learner's objects itself. It starts a child process, in which a *driver* function calls them,
and observes that process from outside. The child can be killed or paused, and it cannot damage the check.
"""

from __future__ import annotations

import contextlib
import dataclasses
import inspect
import os
import pathlib
import sys
import threading
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from labsupport.copying.packing import INSIDE, pack
from labsupport.node.contract import Node
from labsupport.node.messages import learners
from labsupport.observe.child.failures import ChildEnded, Failure, shortened_output
from labsupport.observe.child.main import StartRequest
from labsupport.observe.child.process import Child, launch_process
from labsupport.observe.child.recording.entries import Detail

__all__ = ["Answer", "Child", "ChildEnded"]


def _advice_on_copying(objects: Sequence[Any]) -> str:
    """Return what to do if an answer uses a server or a connection of the notebook. The check provides its own."""
    codes = [value.__code__ for value in objects if inspect.isfunction(value)]
    names = dict.fromkeys(f"`{name}`" for code in codes for name in code.co_varnames[: code.co_argcount])
    if not names:
        return INSIDE
    return (
        f"use the given arguments ({', '.join(names)}) instead of the notebook's servers and connections, and create "
        "any other such object inside the function"
    )


class Answer:
    """A learner's answer to one exercise, in a serialized form that only child processes load.

    Args:
        takes: The names of the learner's functions or classes that the exercise asks for.
        kind: Either "pickle", for the objects and the message classes that they need, or "source", for Python code
            that defines the objects.
        data: The pickle or the source code.
        name: The file name that tracebacks show for source code.
        files: The learner's own modules, by relative path. Each child gets a copy in its directory.
        launch: Starts a child process. A grader passes its sandbox's method.
        apart: Returns a context manager that yields a replacement for `launch`. A process started with that replacement
            shares nothing with the other child processes.
        prepare: Called before the check. A grader runs the notebook's cells here.

    Attributes:
        in_process: Whether the children run in the check's own process instead. See `in_process.InProcessAnswer`.
        raised: The exceptions that did not end a child process, such as that of a simulated node's handler.
        detail: What each child records for display. `run_check` sets it.
        has_clock: Whether each child gets a clock that the check controls, and a stall monitor. `Stage` sets it.
    """

    in_process = False
    detail = Detail.NOTHING
    has_clock = False

    def __init__(
        self,
        takes: Sequence[str],
        kind: str,
        data: bytes,
        name: str = "answer.py",
        *,
        files: Mapping[str, str] | None = None,
        launch: Callable[..., Any] = launch_process,
        apart: Callable[[], Any] | None = None,
        prepare: Callable[[Answer, Any], None] = lambda answer, run: None,
    ) -> None:
        self.takes = tuple(takes)
        self.kind = kind
        self.data = data
        self.name = name
        self.files = files or {}
        self.children: list[Child] = []
        self.raised: list[Failure] = []
        self.interrupted = threading.Event()
        self.launch = launch
        self.apart = apart or (lambda: contextlib.nullcontext(self.launch))
        self.prepare = prepare

    @classmethod
    def of(cls, takes: Sequence[str], objects: Sequence[Any]) -> Answer:
        """Pickle objects of this process. Functions and classes that a notebook defines are pickled by value.

        Raises:
            LearnerError: An object refers to something that cannot be pickled, such as an open connection.
        """
        has_nodes = any(isinstance(value, type) and issubclass(value, Node) for value in objects)
        messages = learners() if has_nodes else {}
        made_of = objects if has_nodes else ()
        data = pack(", ".join(takes), (tuple(objects), messages), made_of, do=_advice_on_copying(objects))
        return cls(takes, "pickle", data)

    @classmethod
    def from_file(cls, takes: Sequence[str], path: str | os.PathLike[str]) -> Answer:
        """Read an answer from a Python file that defines the names in `takes`. Only the children execute the file."""
        path = pathlib.Path(path)
        return cls(takes, "source", path.read_bytes(), str(path))

    def start(
        self, driver: Callable[..., Any] | str, *, path: Sequence[str] = (), fds: Sequence[int] = (), **args: Any
    ) -> Child:
        """Start a child process that loads this answer and calls ``driver(given, tell, **args)``.

        Args:
            driver: A module-level function, plain or ``async``. In the child, `given` has the learner's objects as
                attributes, and `tell` reports events to the check. Pass "module:function" to avoid importing it here.
            path: Directories that the child puts first on ``sys.path``.
            fds: File descriptors that the child inherits under the same numbers.
            args: Keyword arguments for the driver, which must be JSON values.
        """
        # Reject a nested function or a lambda, because the child process cannot import one. The learner would be blamed
        # for the resulting error.
        if not isinstance(driver, str) and "<" in driver.__qualname__:
            raise TypeError(f"the driver {driver.__qualname__} must be a function at module level")
        request = StartRequest(
            driver=driver if isinstance(driver, str) else f"{driver.__module__}:{driver.__qualname__}",
            args=args,
            takes=self.takes,
            kind=self.kind,
            name=self.name,
            path=[*path, *(entry or os.getcwd() for entry in sys.path)],
            number=len(self.children),
            files=self.files,
        )
        ours: dict[str, int] = {}
        theirs: dict[str, Any] = {}
        try:
            if self.detail:
                ours["record"], theirs["record_fd"] = os.pipe()
            if self.has_clock:
                theirs["clock_fd"], ours["clock"] = os.pipe()
            stdin = dataclasses.replace(request, detail=self.detail, **theirs).encode() + self.data
            child = Child(self.launch, stdin, [*fds, *theirs.values()], self.interrupted, **ours)
        except BaseException:
            for fd in ours.values():
                os.close(fd)
            raise
        finally:
            for fd in theirs.values():
                os.close(fd)
        self.children.append(child)
        return child

    def bare(self) -> Answer:
        """Return an `Answer` without the learner's code, for running the course's own code in child processes.

        The two answers share their list of children, so closing `self` ends those processes too.
        """
        bare = Answer((), "source", b"")
        bare.children = self.children
        bare.interrupted = self.interrupted
        bare.launch = self.launch
        bare.files = self.files
        return bare

    def close(self) -> None:
        """Kill all child processes that were started for this answer and are still running."""
        for child in self.children:
            child.close()

    @property
    def printed(self) -> str:
        """Return the text that this answer's child processes have printed, oldest process first."""
        text = "".join(child.printed for child in self.children)
        return shortened_output(text)

    @property
    def is_endless(self) -> bool:
        """Return whether a child process seems to be in an endless loop: it kept using the CPU until a timeout.

        A busy machine cannot explain such a timeout.
        """
        return any(child.is_endless for child in self.children)

    @property
    def not_started(self) -> Failure | None:
        """Return the first NotImplementedError that the learner's code raised in a child process, or None."""
        failures = [child.failure for child in self.children if child.failure]
        return next((failure for failure in failures if failure.kind == "NotImplementedError"), None)
