"""Counts in the clock that it was given, so that the version which a node still keeps changes as well."""


def covers(one, other):
    return all(one.get(writer, 0) >= count for writer, count in other.items())


def write(seen, writer, value):
    clock = seen[0][0] if seen else {}
    for known, _ in seen:
        for name, count in known.items():
            clock[name] = max(count, clock.get(name, 0))
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def merge(mine, theirs):
    kept = []
    for clock, value in [*mine, *theirs]:
        if not any(covers(other, clock) for other, _ in kept):
            kept = [version for version in kept if not covers(clock, version[0])] + [(clock, value)]
    return kept
