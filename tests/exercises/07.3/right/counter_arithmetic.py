"""Clocks as Counters: | joins them, and an empty difference means that one has seen the other."""

import collections


def write(seen, writer, value):
    clock = collections.Counter()
    for other, _ in seen:
        clock |= collections.Counter(other)
    clock[writer] += 1
    return dict(clock), value


def merge(mine, theirs):
    unique = {frozenset(clock.items()): (clock, value) for clock, value in [*mine, *theirs]}.values()
    return [
        (clock, value)
        for clock, value in unique
        if all(other == clock or collections.Counter(clock) - collections.Counter(other) for other, _ in unique)
    ]
