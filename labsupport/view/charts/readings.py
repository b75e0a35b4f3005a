"""Call a notebook's measuring functions in the background, each in its own thread, because any of them may hang."""

from __future__ import annotations

import dataclasses
import math
import numbers
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from labsupport.errors import LearnerError
from labsupport.node.text import masked

MIN_INTERVAL_S = 0.2
MAX_INTERVAL_S = 0.6
REST_FACTOR = 30  # Within those limits, a function rests for this many times as long as it has taken.
MAX_AGE_S = 2.0  # An older value no longer describes the system.
HANDLER_RAISED = "Exception calling application"  # A gRPC server begins the details of an unhandled exception so.

Reading = Callable[[], Any]


@dataclasses.dataclass(frozen=True)
class _Result:
    at: float = -math.inf
    values: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    error: str = ""

    @property
    def is_valid(self) -> bool:
        return not self.error and time.monotonic() - self.at < MAX_AGE_S


class Readings:
    """The latest results of functions that each return a value, or a dict of named values.

    Args:
        on_demand: Whether `latest` calls the functions itself. A simulation needs this, because it is not thread-safe.

    Attributes:
        is_resting: Set this to suspend the calls.
    """

    def __init__(self, functions: Reading | Sequence[Reading], on_demand: bool = False) -> None:
        listed = list(functions) if isinstance(functions, list | tuple) else [functions]
        if not all(map(callable, listed)):
            raise LearnerError(
                f"A reading must be a function, but this is {functions!r}.",
                cause="the function was called instead of passed",
                do="leave out its parentheses, as in readings=[queue_length]",
            )
        self.is_resting = False
        self._results = [_Result()] * len(listed)
        self._names: list[dict[str, None]] = [{} for _ in listed]
        self._closed = threading.Event()
        self._on_demand: list[Any] = listed if on_demand else []
        for arguments in () if on_demand else enumerate(listed):
            threading.Thread(target=self._poll, args=arguments, name="reading", daemon=True).start()

    def close(self) -> None:
        self._closed.set()

    @property
    def names(self) -> list[str]:
        """The names that have had a number, in the order of the functions."""
        return list(dict.fromkeys(name for names in self._names for name in names))

    @property
    def groups(self) -> list[list[str]]:
        """The `names` of each function."""
        return list(map(list, self._names))

    @property
    def errors(self) -> list[str]:
        """A sentence for each function whose latest call has raised an exception."""
        return [result.error for result in self._results if result.error]

    def latest(self) -> dict[str, Any]:
        """Return the current values by name, without those that cannot be read now."""
        if self._on_demand:
            self._results = list(map(_read, self._on_demand))
        current = [result.values for result in self._results if result.is_valid]
        return {name: value for values in current for name, value in values.items() if value is not None}

    def lacks(self, name: str) -> bool:
        """Return whether all functions work, and none of them returns this name."""
        return name not in self.names and all(each.is_valid and name not in each.values for each in self._results)

    def numbers(self) -> dict[str, Any]:
        """Return the current values that can be plotted."""
        return {name: value for name, value in self.latest().items() if is_number(value)}

    def _poll(self, index: int, function: Reading) -> None:
        interval_s = 0.0
        while not self._closed.wait(interval_s):
            began = time.monotonic()
            if not self.is_resting:
                result = _read(function)
                plotted = (name for name, value in result.values.items() if is_number(value))
                self._names[index] = self._names[index] | dict.fromkeys(plotted)
                self._results[index] = result
            interval_s = min(max(MIN_INTERVAL_S, REST_FACTOR * (time.monotonic() - began)), MAX_INTERVAL_S)


def _read(function: Reading) -> _Result:
    try:
        value = function()
        named = value if isinstance(value, Mapping) else {name_of(function): value}
        return _Result(time.monotonic(), {str(name): each for name, each in named.items()})
    except Exception as error:
        return _Result(error=f"The reading “{name_of(function)}” raised {described(error)}")


def is_number(value: object) -> bool:
    return isinstance(value, numbers.Real) and math.isfinite(value)


def name_of(function: Callable[..., Any]) -> str:
    """Return a function's name as a label, such as "queue length"."""
    return getattr(getattr(function, "func", function), "__name__", "value").strip("<>").replace("_", " ")


def described(error: BaseException) -> str:
    """Return an exception's type and the first line of its message, or the status of a failed gRPC call."""
    if type(error).__module__.startswith("grpc") and hasattr(error, "code"):
        is_unhandled = HANDLER_RAISED in str(error)  # The status is then UNKNOWN, which says nothing by itself.
        return f"{error.code().name}: the server raised an exception" if is_unhandled else error.code().name
    return masked(": ".join([type(error).__name__, *str(error).strip().splitlines()[:1]]))
