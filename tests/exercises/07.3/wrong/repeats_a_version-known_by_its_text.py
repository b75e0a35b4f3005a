"""A version is known by the text of its clock, which depends on the order of the writers."""


def write(seen, writer, value):
    clock = {}
    for other, _ in seen:
        for who, count in other.items():
            clock[who] = max(clock.get(who, 0), count)
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def merge(mine, theirs):
    different = {str(clock): (clock, value) for clock, value in [*mine, *theirs]}

    def replaced(clock):
        return any(
            other != clock and all(other.get(who, 0) >= count for who, count in clock.items())
            for other, _ in different.values()
        )

    return [version for version in different.values() if not replaced(version[0])]
