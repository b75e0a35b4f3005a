"""Goes through the versions by falling sum of counts, so whatever replaces one has come before it."""


def write(seen, writer, value):
    clock = dict(sorted(pair for other, _ in seen for pair in other.items()))  # the greatest count comes last
    return {**clock, writer: clock.get(writer, 0) + 1}, value


def covers(one, other):
    return all(one.get(name, 0) >= count for name, count in other.items())


def merge(mine, theirs):
    kept = []
    for clock, value in sorted([*mine, *theirs], key=lambda version: -sum(version[0].values())):
        if not any(covers(other, clock) for other, _ in kept):
            kept.append((dict(clock), value))
    return kept
