"""Everything in one list, and then those that nobody has seen."""


def sees(one, other):
    return all(one.get(name, 0) >= count for name, count in other.items())


def write(seen, writer, value):
    clock = {}
    for other, _ in seen:
        for name, count in other.items():
            clock[name] = max(clock.get(name, 0), count)
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def merge(mine, theirs):
    both = [*mine, *(version for version in theirs if version not in mine)]
    return [one for one in both if not any(sees(other[0], one[0]) and other[0] != one[0] for other in both)]
