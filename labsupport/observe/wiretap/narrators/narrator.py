"""Define the base class of narrators, and the transcript that runs them on demand."""

from __future__ import annotations

import collections
import functools
import threading
from collections.abc import Callable
from typing import Any

from labsupport.observe.wiretap.events import Caption, WireEvent


class Narrator:
    """The base class of narrators. One narrator describes all messages of one connection, in order.

    Attributes:
        peer: The name of the server.
        shared: What the narrators of one wiretap know together, such as the statements that a client has prepared.
        latest_request: The latest event that the client has sent.
        has_begun: Whether the connection has carried a message.
        expects_close: Whether the protocol has announced the end of the connection, which is then routine.
        is_brief: Whether the captions are for an experiment's picture, in which the payload must stand out.
    """

    peer = "server"
    latest_request: WireEvent | None = None
    has_begun = False
    expects_close = False
    is_brief = False

    def __init__(self, shared: dict[Any, Any]) -> None:
        self.shared = shared

    def notice(self, message: bytes, sent: bool) -> bool:
        """Return whether a message is shown even if its decoder reports no event.

        The tap calls this for every message as it passes, so it must be fast and accept any bytes.
        """
        return True

    def describe(self, message: bytes, sent: bool) -> Caption:
        """Return the caption of the next complete message. This may raise any exception if the message is invalid."""
        raise NotImplementedError

    def describe_close(self, sent: bool) -> Caption:
        """Return the caption for the end of the connection. `sent` is true if the client has closed it."""
        return Caption("close", "(closes the connection)", is_routine=sent or self.expects_close)


class Transcript:
    """The captions of one wiretap's messages. They are computed in order, and only when one of them is read."""

    def __init__(self) -> None:
        self.shared: dict[Any, Any] = {}
        self._waiting: collections.deque[Callable[[], Caption]] = collections.deque()
        self._captions: list[Caption] = []
        self._count = 0
        self._lock = threading.Lock()

    def add(self, describe: Callable[..., Caption], *arguments: Any) -> Callable[[], Caption]:
        """Queue the call ``describe(*arguments)``, and return a function for its result. Only one thread may add."""
        self._waiting.append(functools.partial(describe, *arguments))
        self._count += 1
        return functools.partial(self._caption, self._count - 1)

    def _caption(self, index: int) -> Caption:
        with self._lock:
            while len(self._captions) <= index:
                try:
                    caption = self._waiting.popleft()()
                except Exception:  # The learner's code can send any bytes, and the server decides what they mean.
                    caption = UNDECODED
                self._captions.append(caption)
            return self._captions[index]


UNDECODED = Caption("message", "(a message that the check cannot decode)")
