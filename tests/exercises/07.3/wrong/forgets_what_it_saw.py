"""The new version knows only its own writer."""


def sees(one, other):
    return all(one.get(name, 0) >= count for name, count in other.items())


def write(seen, writer, value):
    clock = {}
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def merge(mine, theirs):
    kept = list(mine)
    for clock, value in theirs:
        if not any(sees(other, clock) for other, _ in kept):
            kept = [(other, old) for other, old in kept if not sees(clock, other)]
            kept.append((clock, value))
    return kept
