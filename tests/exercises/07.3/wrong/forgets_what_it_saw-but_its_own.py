"""The new version counts its writer's own writes, and nobody else's."""


def covers(one, other):
    return all(one.get(writer, 0) >= count for writer, count in other.items())


def write(seen, writer, value):
    last = max((clock.get(writer, 0) for clock, _ in seen), default=0)
    return {writer: last + 1}, value


def merge(mine, theirs):
    kept = []
    for clock, value in mine + theirs:
        if not any(covers(other, clock) for other, _ in kept):
            kept = [each for each in kept if not covers(clock, each[0])] + [(clock, value)]
    return kept
