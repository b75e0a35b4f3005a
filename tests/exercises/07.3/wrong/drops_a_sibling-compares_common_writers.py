"""Compares two clocks only in the writers that both have: of two siblings one seems to have seen the other."""


def newer_or_same(clock, other):
    return all(clock[writer] >= other[writer] for writer in clock if writer in other)


def write(seen, writer, value):
    clock = {}
    for known, _ in seen:
        for name, count in known.items():
            clock[name] = max(count, clock.get(name, 0))
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def merge(mine, theirs):
    kept = []
    for version in [*mine, *theirs]:
        if version in kept:
            continue
        kept = [other for other in kept if not newer_or_same(version[0], other[0])]
        if not any(newer_or_same(other[0], version[0]) for other in kept):
            kept.append(version)
    return kept
