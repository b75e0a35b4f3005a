"""Remember the work that each decision was made for, which a line of changes.csv does not state.

The record is a file of its own, because a changed ledger makes each assistant's review read the whole term again.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import NamedTuple

from labsupport.files import write_atomically
from labsupport.instructor.grading import record_paths
from labsupport.submissions import records

SUBJECT = "subject"


class Topic(NamedTuple):
    """One decision in a line of changes.csv.

    Attributes:
        column: "mark", "points", or `SUBJECT` for the answer or the versions that the line is about.
        value: The mark or the points, because another value is another decision. A subject has none, so correcting a
            value never moves a line to other work.
        result: A line for a group or for all assignments has a further topic for the `Standing` of each result.
    """

    learner: str
    scope: str
    column: str
    value: str = ""
    result: str = ""


class Standing(NamedTuple):
    """What some work had earned when a decision was made.

    Attributes:
        work: The versions on record.
        judged: The points before any decision of the instructor.
        points: The points that the decision adds to or replaces, or None if they were not recorded.
    """

    work: tuple[str, ...] = ()
    judged: float = 0.0
    points: float | None = None
    late_percent: float = 0.0
    of: float = 0.0  # The maximum that a final mark was given in, or 0.


UNKNOWN = Standing(judged=-1.0)  # Any work counts as changed since this.


@dataclasses.dataclass(frozen=True)
class Basis:
    """The work that one decision was made for. Each string is a `HandIn.work`.

    Attributes:
        versions: The versions that a subject names, or those that the instructor had seen.
        heirs: The other versions with a subject's answer. A removed file cannot be compared any more.
    """

    versions: tuple[str, ...] = ()
    heirs: tuple[str, ...] = ()
    standing: Standing | None = None


class Entry(NamedTuple):
    """A pair of `Bases`, as JSON holds it."""

    topic: Topic
    basis: Basis


@dataclasses.dataclass(frozen=True)
class _Contents:
    entries: tuple[Entry, ...] = ()


Bases = dict[Topic, Basis]


def read(out: Path) -> Bases:
    """Return the bases in a results folder."""
    path = out / record_paths.BASES
    return dict(records.read(_Contents, path).entries) if path.exists() else {}


def save(out: Path, bases: Mapping[Topic, Basis]) -> None:
    """Store the bases. An unchanged file is left alone, so that no review computes its marks again."""
    path = out / record_paths.BASES
    text = records.dumps(_Contents(entries(bases, bases)))
    if not path.exists() or path.read_text("utf-8") != text:
        path.parent.mkdir(exist_ok=True)
        write_atomically(path, text)


def entries(bases: Mapping[Topic, Basis], topics: Iterable[Topic]) -> tuple[Entry, ...]:
    """Return the entries for some topics, in a fixed order."""
    return tuple(Entry(topic, bases[topic]) for topic in sorted(topics))
