"""Joins clocks with update(): a smaller count overwrites a greater one, and a seen version is not replaced."""


def write(seen, writer, value):
    clock = {}
    for other, _ in seen:
        clock.update(other)
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def covers(one, other):
    return all(one.get(name, 0) >= count for name, count in other.items())


def merge(mine, theirs):
    both = []
    for version in mine + theirs:
        if version not in both:
            both.append(version)
    return [
        (clock, value) for clock, value in both if not any(other != clock and covers(other, clock) for other, _ in both)
    ]
