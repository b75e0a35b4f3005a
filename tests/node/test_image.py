"""Test that `Image` gives each start of a node its own globals, class attributes and caches."""

from __future__ import annotations

import dataclasses
import enum
import functools
import itertools
import sys
import types

import pytest

from labsupport.errors import LearnerError
from labsupport.node.contract import Node
from labsupport.node.image import Image
from labsupport.node.messages import message


@message
class Note:
    number: int


class Ids:
    last = 0

    def next(self):
        self.last += 1
        return self.last


@functools.cache
def cached():
    return [0]


IDS, COUNT, LIST, TOTAL = Ids(), itertools.count(1), [], 0
NUMBERS = (number for number in range(3))


def in_a_cache():
    cached()[0] += 1
    return cached()[0]


def in_a_global():
    global TOTAL
    TOTAL += 1
    return TOTAL


def in_a_list(known=[]):  # noqa: B006 - The mutable default is the state under test.
    known.append(0)
    LIST.append(0)
    return max(len(LIST), len(known))


def in_a_class():
    Counts.total += 1
    return Counts.total


class Counts(Node):
    numbers = itertools.count(1)
    total = 0

    def by(self, way):
        return next(self.numbers) if way == "class" else WAYS[way]()


WAYS = {
    "class": None,
    "object": lambda: IDS.next(),
    "iterator": lambda: next(COUNT),
    "cache": in_a_cache,
    "global": in_a_global,
    "list": in_a_list,
    "class attribute": in_a_class,
}


@pytest.mark.parametrize("way", WAYS)
def test_mutable_state_is_not_shared_between_loads_of_an_image(way):
    image = Image(Counts)
    first, second = image.load()(), image.load()()
    assert [first.by(way), first.by(way), second.by(way), image.load()().by(way)] == [1, 2, 1, 1]


def test_message_classes_are_shared_between_loads():
    class Sends(Node):
        def one(self):
            return Note(1)

    image = Image(Sends)
    assert type(image.load()().one()) is Note


class Role(enum.Enum):
    LEADER = 1

    @property
    def leads(self):
        return self is Role.LEADER


@dataclasses.dataclass
class Entry:
    term: int
    notes: list = dataclasses.field(default_factory=list)

    def is_newer(self, other):
        return isinstance(other, Entry) and self.term > other.term


def test_enums_and_dataclasses_from_different_loads_compare_equal():
    class Leads(Node):
        def all(self):
            return [Role.LEADER, Entry(1)]

    image = Image(Leads)
    assert image.load()().all() == image.load()().all() == [Role.LEADER, Entry(1)]


CELL = """
import dataclasses
from labsupport import Node

@dataclasses.dataclass
class Entry:
    term: int

class Leads(Node):
    def one(self):
        return Entry(1)
"""


def test_a_dataclass_defined_in_a_notebook_compares_equal_after_a_load(monkeypatch):
    """Cover evaluated annotations: unlike this file, a cell has no ``from __future__ import annotations``."""
    cell = types.ModuleType("cell")
    monkeypatch.setitem(sys.modules, "cell", cell)
    exec(compile(CELL, "<cell>", "exec", dont_inherit=True), vars(cell))
    assert Image(cell.Leads).load()().one() == cell.Entry(1)


@dataclasses.dataclass
class Ticket:
    def __str__(self):
        SEEN.append(1)
        return str(len(SEEN))


class Door(enum.Enum):
    LEFT = 1

    def pass_through(self):
        return str(Ticket())


SEEN = []


def test_globals_used_by_dataclass_and_enum_methods_are_not_shared():
    class Enters(Node):
        def enter(self):
            return str(Ticket()) + Door.LEFT.pass_through()

    image = Image(Enters)
    assert [image.load()().enter() for _ in range(2)] == ["12", "12"] and not SEEN


def test_a_class_that_uses_an_unpicklable_global_is_rejected():
    class Draws(Node):
        def next(self):
            return next(NUMBERS)

    with pytest.raises(LearnerError, match=r"Draws uses an object that cannot be copied to each node.*generator"):
        Image(Draws)
