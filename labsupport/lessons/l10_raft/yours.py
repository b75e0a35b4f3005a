"""Assemble a Raft server from the parts that a learner has written and the supplied parts."""

from __future__ import annotations

import sys
import types
from collections.abc import Mapping
from typing import Any

from labsupport.errors import LearnerError
from labsupport.lessons.l10_raft import raft
from labsupport.node.image import Image

PARTS = (raft.Elections, raft.Replication, raft.Persistence, raft.Snapshots, raft.Clients)


def your_raft(written: Mapping[str, Any] | None = None) -> type[raft.Server]:
    """Return a complete Raft class that uses every part that you have finished.

    Args:
        written: The parts by their class names. The default is the notebook's variables. The supplied part replaces a
            part that is missing or that still raises `NotImplementedError`.

    Returns:
        A class whose ``__doc__`` lists which parts are yours and which are supplied.

    Raises:
        LearnerError: `written` is not a dictionary.

    In this example, `Snapshots` counts as finished and `Elections` does not.

    >>> from labsupport.lessons.l10_raft.raft import WithoutElections, WithoutSnapshots
    >>> from labsupport.lessons.l10_raft.yours import your_raft
    >>> class Elections(WithoutElections):
    ...     def start_election(self, ctx):
    ...         raise NotImplementedError("become a candidate and request votes")
    >>> class Snapshots(WithoutSnapshots):
    ...     def take_snapshot(self, ctx):
    ...         pass  # This part never compacts the log.
    >>> MyRaft = your_raft()
    >>> print(MyRaft.__doc__)
    Elections: supplied · Replication: supplied · Persistence: supplied · Snapshots: yours · Clients: supplied
    """
    if written is None:
        written = sys._getframe(1).f_globals
    if not isinstance(written, Mapping):
        raise LearnerError(
            f"your_raft needs the dictionary of the notebook's variables, but it was given {written!r}.",
            do="write your_raft()",
        )
    combined: type[raft.Server] = raft.Raft
    origins = []
    own_parts = []
    for part in PARTS:
        answer: Any = written.get(part.__name__)
        exercise_base = getattr(raft, f"Without{part.__name__}")
        is_finished = isinstance(answer, type) and issubclass(answer, exercise_base) and not _has_stub(answer)
        origins.append(f"{part.__name__}: {'yours' if is_finished else 'supplied'}")
        if is_finished:
            # The base class is replaced on a copy, so that the learner's own class stays unchanged.
            copy: Any = Image(answer).load()
            subclass = next(cls for cls in copy.__mro__ if exercise_base in cls.__bases__)
            subclass.__bases__ = tuple(combined if base is exercise_base else base for base in subclass.__bases__)
            combined = copy
            own_parts.append(part.__name__)
    attributes = {"__doc__": " · ".join(origins), "__module__": "__main__", "_OWN_PARTS": tuple(own_parts)}
    return type("Raft", (combined,), attributes)


def whose_code(server: type) -> str:
    """Return who wrote a class that `your_raft` has assembled, or the name of any other class."""
    own_parts = vars(server).get("_OWN_PARTS")
    if own_parts is None:
        return server.__name__
    if len(own_parts) == len(PARTS):
        return "your Raft"
    return f"the supplied Raft with your {', '.join(own_parts)}" if own_parts else "the supplied Raft"


def _has_stub(cls: type) -> bool:
    """Return whether one of the methods of `cls` still raises `NotImplementedError`."""
    members = (getattr(cls, name) for name in vars(cls))
    return any(
        isinstance(one, types.FunctionType) and "NotImplementedError" in one.__code__.co_names for one in members
    )
