"""Call a notebook's measuring functions in the background, each in its own thread, because any of them may hang."""

from __future__ import annotations

import dataclasses
import itertools
import math
import numbers
import threading
import time
from collections.abc import Callable, Container, Mapping, Sequence
from typing import Any

from labsupport.errors import LearnerError
from labsupport.node.text import masked
from labsupport.processes import user_functions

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

    A name that an earlier function has is numbered, as in "lambda 2", unless that function now gives no value for it.
    A function that fails keeps its names. So does every function in a chart, whose lines must not mix two readings.

    Args:
        on_demand: Whether `latest` calls the functions itself. A simulation needs this, because it is not thread-safe.

    Attributes:
        is_resting: Set this to suspend the calls.
    """

    def __init__(self, functions: Reading | Sequence[Reading], on_demand: bool = False) -> None:
        listed: list[Any] = list(functions) if isinstance(functions, list | tuple) else [functions]
        if not all(map(callable, listed)):
            raise LearnerError(
                f"A reading must be a function, but this is {functions!r}.",
                cause="the function was called instead of passed",
                do="leave out its parentheses, as in readings=[queue_length]",
            )
        self.is_resting = False
        self._results = [_Result()] * len(listed)
        self._names: list[dict[str, None]] = [{} for _ in listed]
        # This holds the names that each function has returned. Until its first result, it reserves its own.
        self._returned: list[dict[str, None] | None] = [None] * len(listed)
        self._own_names = list(map(name_of, listed))
        self._closed = threading.Event()
        self._on_demand: list[Any] = listed if on_demand else []
        for arguments in () if on_demand else enumerate(listed):
            threading.Thread(target=self._poll, args=arguments, name="reading", daemon=True).start()

    def close(self) -> None:
        self._closed.set()

    @property
    def names(self) -> list[str]:
        """The names that have had a number, in the order of the functions."""
        return list(dict.fromkeys(name for group in self.groups for name in group))

    @property
    def groups(self) -> list[list[str]]:
        """The `names` of each function."""
        labeled = zip(self._names.copy(), self._labels(), strict=True)
        return [[labels[name] for name in names] for names, labels in labeled]

    @property
    def errors(self) -> list[str]:
        """A sentence for each function whose latest call has raised an exception."""
        return [result.error for result in self._results if result.error]

    def latest(self) -> dict[str, Any]:
        """Return the current values by name, without those that cannot be read now."""
        for index, function in enumerate(self._on_demand):
            self._keep(index, _read(function))
        return {name: value for name, value in self._current().items() if value is not None}

    def lacks(self, name: str) -> bool:
        """Return whether all functions work, and none of them returns this name."""
        return name not in self.names and all(each.is_valid for each in self._results) and name not in self._current()

    def _current(self, for_chart: bool = False) -> dict[str, Any]:
        results = self._results.copy()
        labeled = zip(results, self._labels(None if for_chart else results), strict=True)
        return {labels[name]: value for each, labels in labeled if each.is_valid for name, value in each.values.items()}

    def _labels(self, results: list[_Result] | None = None) -> list[dict[str, str]]:
        """Return, for each function, the label of each of its names. One without a value in `results` is left free."""
        results = results or [_Result()] * len(self._own_names)
        taken: set[str] = set()
        all_labels = []
        for own_name, returned, result in zip(self._own_names, self._returned, results, strict=True):
            labels = {}
            for name in [own_name] if returned is None else returned:
                labels[name] = numbered(name, taken)
                if not result.is_valid or result.values.get(name) is not None:
                    taken.add(labels[name])
            all_labels.append(labels)
        return all_labels

    def _keep(self, index: int, result: _Result) -> None:
        """Store a result. The names come first, so that another thread never sees a value without its label."""
        if not result.error:
            self._returned[index] = (self._returned[index] or {}) | dict.fromkeys(result.values)
        plotted = (name for name, value in result.values.items() if is_number(value))
        self._names[index] = self._names[index] | dict.fromkeys(plotted)
        self._results[index] = result

    def numbers(self) -> dict[str, Any]:
        """Return the current values that can be plotted."""
        return {name: value for name, value in self._current(for_chart=True).items() if is_number(value)}

    def _poll(self, index: int, function: Reading) -> None:
        interval_s = 0.0
        while not self._closed.wait(interval_s):
            began = time.monotonic()
            if not self.is_resting:
                self._keep(index, _read(function))
            interval_s = min(max(MIN_INTERVAL_S, REST_FACTOR * (time.monotonic() - began)), MAX_INTERVAL_S)


def _read(function: Reading) -> _Result:
    try:
        value = user_functions.call(function)
        named = value if isinstance(value, Mapping) else {name_of(function): value}
        return _Result(time.monotonic(), {str(name): each for name, each in named.items()})
    except Exception as error:
        return _Result(error=f"The reading “{name_of(function)}” raised {described(error)}")


def is_number(value: object) -> bool:
    return isinstance(value, numbers.Real) and math.isfinite(value)


def name_of(function: Callable[..., Any]) -> str:
    """Return a function's name as a label, such as "queue length"."""
    return getattr(getattr(function, "func", function), "__name__", "value").strip("<>").replace("_", " ")


def numbered(name: str, taken: Container[str]) -> str:
    """Return `name`, or the first of "name 2", "name 3" and so on that is not taken."""
    candidates = itertools.chain([name], (f"{name} {number}" for number in itertools.count(2)))
    return next(candidate for candidate in candidates if candidate not in taken)


def described(error: BaseException) -> str:
    """Return an exception's type and the first line of its message, or the status of a failed gRPC call."""
    if type(error).__module__.startswith("grpc") and hasattr(error, "code"):
        is_unhandled = HANDLER_RAISED in str(error)  # The status is then UNKNOWN, which says nothing by itself.
        return f"{error.code().name}: the server raised an exception" if is_unhandled else error.code().name
    return masked(": ".join([type(error).__name__, *str(error).strip().splitlines()[:1]]))
