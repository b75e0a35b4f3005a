"""Removes from the list that it loops over: of two replaced siblings one is skipped and stays."""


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
    kept = list(mine)
    for version in theirs:
        if any(covers(old[0], version[0]) for old in kept):
            continue
        for old in kept:
            if covers(version[0], old[0]):
                kept.remove(old)
        kept.append(version)
    return kept
