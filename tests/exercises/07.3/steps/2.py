def write(seen, writer, value):
    """Return the version (clock, value) that replaces all versions in `seen`."""
    clock = {}
    for seen_clock, _ in seen:
        for name, counter in seen_clock.items():
            clock[name] = max(clock.get(name, 0), counter)
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def merge(mine, theirs):
    """Return the versions from both lists that no newer version replaces."""
    def replaces(clock, other):
        return clock != other and all(clock.get(name, 0) >= other[name] for name in other)

    siblings = []
    for clock, value in mine + theirs:
        is_replaced = any(replaces(other, clock) for other, _ in mine + theirs)
        if not is_replaced:
            siblings.append((clock, value))
    return siblings
