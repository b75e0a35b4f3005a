"""Capture the states in which SIGKILL can leave a results folder, by copying it before each write to the disk."""

from __future__ import annotations

import contextlib
import itertools
import os
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from unittest import mock

from labsupport.instructor.grading.journal import Journal

WRITES = [(os, "replace"), (os, "link"), (os, "rmdir"), (Path, "rename"), (Journal, "put")]


@contextlib.contextmanager
def captured(out: Path, is_wanted: Callable[[int], bool]) -> Iterator[list[Path]]:
    """Yield a list that receives a copy of `out` before each write whose number `is_wanted` accepts."""
    states: list[Path] = []
    numbers = itertools.count()

    def capturing(write):
        def wrapper(*arguments, **keywords):
            if is_wanted(number := next(numbers)):
                states.append(shutil.copytree(out, out.with_name(f"killed-{number}"), symlinks=True))
            return write(*arguments, **keywords)

        return wrapper

    with contextlib.ExitStack() as patches:
        for owner, name in WRITES:
            patches.enter_context(mock.patch.object(owner, name, capturing(getattr(owner, name))))
        yield states


def restore(state: Path, out: Path) -> None:
    """Replace a results folder by one of its captured states."""
    shutil.rmtree(out)
    state.rename(out)
