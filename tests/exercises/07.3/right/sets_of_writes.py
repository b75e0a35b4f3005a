"""Spells a clock out as the set of writes that it knows; a proper subset is replaced."""


def known(clock):
    return frozenset((name, each) for name, count in clock.items() for each in range(1, count + 1))


def write(seen, writer, value):
    clock = dict(sorted(set().union(*(known(other) for other, _ in seen))))
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def merge(mine, theirs):
    versions = {known(version[0]): version for version in [*theirs, *mine]}
    return [version for writes, version in versions.items() if not any(writes < other for other in versions)]
