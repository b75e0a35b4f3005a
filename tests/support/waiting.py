"""How tests wait: for what they want to see, never for a time."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

LIMIT_S = 120.0  # what has not happened by then never will, however busy the machine is


def until(
    ask: Callable[[], T],
    what: str = "what has to happen",
    *,
    holds: Callable[[T], object] = bool,
    errors: tuple[type[Exception], ...] = (),
) -> T:
    """Ask again and again, and return the first answer that holds.

    Args:
        what: the thing that is waited for, for the message of a test that fails.
        holds: whether an answer is the one that is waited for; any true one, if nothing else is said.
        errors: exceptions that mean "not yet", such as those of a connection to a node that starts.
    """
    began, answer = time.monotonic(), None
    while (waited_s := time.monotonic() - began) < LIMIT_S:
        try:
            if holds(answer := ask()):
                return answer
        except errors as error:
            answer = error
        time.sleep(max(0.01, min(waited_s / 20, 0.1)))  # many look at every process of this machine
    raise AssertionError(f"waited {LIMIT_S:g} s for {what}; the last answer was {answer!r}")
