"""Equal clocks replace each other: a version in both lists is lost."""


def write(seen, writer, value):
    clock = {}
    for other, _ in seen:
        for name, count in other.items():
            clock[name] = max(clock.get(name, 0), count)
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def covers(one, other):
    return all(one.get(name, 0) >= count for name, count in other.items())


def merge(mine, theirs):
    both = mine + theirs
    return [
        version
        for index, version in enumerate(both)
        if not any(at != index and covers(other[0], version[0]) for at, other in enumerate(both))
    ]
