"""Compare values by their JSON form, in which nodes send and receive them."""

from __future__ import annotations

import json
from collections.abc import Hashable
from typing import Any

from labsupport.errors import LearnerError

CANONICAL_TYPES = frozenset({int, str, type(None)})  # Values of these types need no conversion.


def canonical(value: Any) -> Hashable:
    """Return a hashable form of `value`. Two values have equal forms only if they are equal in JSON.

    Python's own equality does not suit: ``1 == True == 1.0``, a list is not hashable, and a tuple differs from the list
    that it becomes in JSON.

    >>> canonical(1) == canonical(True), canonical(1) == canonical(1.0), canonical([1, "a"]) == canonical((1, "a"))
    (False, False, True)
    """
    if type(value) in CANONICAL_TYPES:
        return value
    return (json.dumps(value, sort_keys=True, default=repr),)


def written_twice(key: Any, value: Any) -> LearnerError:
    """Return the error for a value that was written twice, so that a read of it does not identify one write."""
    return LearnerError(
        f"The value {value!r} was written to the key {key!r} twice.",
        cause="the workload does not use a unique value for each write",
        do="write each value at most once per key",
    )
