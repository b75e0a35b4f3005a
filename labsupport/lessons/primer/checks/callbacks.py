"""Check task P.3 with callbacks that are immediate, delayed or too late."""

from __future__ import annotations

import queue
import threading
from collections.abc import Callable
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.observe.child.returned import quote

DELAY_S = 0.1
LONG_TIMEOUT_S = 20.0

Callback = Callable[[Exception | None, object], object]


def outcome_of(given: Any, start: Callable[[Callback], object], timeout_s: float = LONG_TIMEOUT_S) -> str:
    try:
        return f"returns {quote(given.wait_for_result(start, timeout_s))}"
    except (OSError, queue.Empty) as error:
        return f"raises {type(error).__name__}"


def call_back_later(given: Any, tell: Any, value: object, fails: bool) -> str:
    error = ConnectionError("the connection broke") if fails else None
    return outcome_of(given, lambda callback: threading.Timer(DELAY_S, callback, (error, value)).start())


def call_back_too_late(given: Any, tell: Any) -> list[str]:
    """Let one call time out, and run its callback during the next call."""
    abandoned: list[Callback] = []

    def start_next(callback: Callback) -> None:
        abandoned[0](None, "late")
        callback(None, 0)

    return [outcome_of(given, abandoned.append, DELAY_S), outcome_of(given, start_next)]


class Waiting(Stage):
    """The test cases of task P.3."""

    passed = "your function returned the value, raised the error and timed out as required"

    @situation("the callback receives a value", requirement=1)
    def value(self) -> None:
        value = self.run.random.randrange(1, 1000)
        outcome = self.launch("caller", call_back_later, value=value, fails=False).result()
        self.must(
            outcome == f"returns {value}",
            misconception={"does_not_wait": outcome == "returns None"},
            sentence="your function did not return the value that its callback received",
            expected=f"returns {value}",
            got=outcome,
            evidence=[f"another thread calls callback(None, {value}) after {DELAY_S} s"],
        )

    @situation("the callback receives an error", requirement=1)
    def error(self) -> None:
        outcome = self.launch("caller", call_back_later, value=None, fails=True).result()
        self.must(
            outcome == "raises ConnectionError",
            misconception="",
            sentence="your function did not raise the error that its callback received",
            expected="raises ConnectionError",
            got=outcome,
            evidence=[f"another thread calls callback(ConnectionError(), None) after {DELAY_S} s"],
        )

    @situation("the callback comes after the timeout", requirement=2)
    def timeout(self) -> None:
        outcomes = self.launch("caller", call_back_too_late).result()
        expected = ["raises TimeoutError", "returns 0"]
        if outcomes[0] != expected[0]:
            requirement = 2
        elif outcomes[1] == "returns 'late'":
            requirement = 3
        else:
            requirement = 1
        self.must(
            outcomes == expected,
            misconception={"shares_one_queue": "returns 'late'" in outcomes},
            sentence="a call that timed out, or the call after it, had the wrong outcome",
            expected=", then ".join(expected),
            got=", then ".join(outcomes),
            evidence=["the first call's callback receives 'late' after its timeout", "the second call's receives 0"],
            requirement=requirement,
        )
