"""Wrap a library's functions for the duration of a block."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from typing import Any


@contextlib.contextmanager
def wrapping(owner: object, name: str, wrapper: Callable[..., Any]) -> Iterator[None]:
    """Replace a function of a module or class. `wrapper` gets the original, followed by the call's arguments.

    Blocks may end in any order. A wrapper below a newer one only passes calls on, until that one is removed too.
    """
    original = getattr(owner, name)
    has_ended = False

    def wrapped(*arguments: Any, **options: Any) -> Any:
        return original(*arguments, **options) if has_ended else wrapper(original, *arguments, **options)

    setattr(owner, name, wrapped)
    try:
        yield
    finally:
        has_ended = True
        vars(wrapped)["_replaces"] = original
        while earlier := getattr(getattr(owner, name), "__dict__", {}).get("_replaces"):
            setattr(owner, name, earlier)
