"""Takes the versions in one after the other; each is turned away or throws out what it has seen."""


def write(seen, writer, value):
    names = {name for clock, _ in seen for name in clock} | {writer}
    return {name: max([clock.get(name, 0) for clock, _ in seen], default=0) + (name == writer) for name in names}, value


def covers(one, other):
    return all(one.get(name, 0) >= count for name, count in other.items())


def merge(mine, theirs):
    kept = []
    for version in [*mine, *theirs]:
        if not any(covers(old[0], version[0]) for old in kept):
            kept = [old for old in kept if not covers(version[0], old[0])] + [version]
    return kept
