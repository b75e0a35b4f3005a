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
    raise NotImplementedError("merge the two lists of versions")
