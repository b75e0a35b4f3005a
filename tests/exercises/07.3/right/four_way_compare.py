"""Compares each pair of clocks as before, after, same or beside, and strikes out the losers."""

import itertools


def write(seen, writer, value):
    clock = {}
    for other, _ in seen:
        for name, count in other.items():
            clock[name] = max(clock.get(name, 0), count)
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def compare(one, other):
    differences = [one.get(name, 0) - other.get(name, 0) for name in {*one, *other}]
    more, less = any(each > 0 for each in differences), any(each < 0 for each in differences)
    return {(True, True): "beside", (True, False): "after", (False, True): "before", (False, False): "same"}[more, less]


def merge(mine, theirs):
    versions = list(mine) + list(theirs)
    out = set()
    for first, second in itertools.combinations(range(len(versions)), 2):
        relation = compare(versions[first][0], versions[second][0])
        if relation == "before":
            out.add(first)
        elif relation in ("after", "same"):
            out.add(second)
    return [version for index, version in enumerate(versions) if index not in out]
