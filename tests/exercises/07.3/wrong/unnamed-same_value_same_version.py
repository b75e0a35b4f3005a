"""Siblings with the same value are taken for one version, and one clock is forgotten."""


def covers(one, other):
    return all(one.get(writer, 0) >= count for writer, count in other.items())


def write(seen, writer, value):
    clock = {}
    for known, _ in seen:
        for name, count in known.items():
            clock[name] = max(count, clock.get(name, 0))
    clock[writer] = clock.get(writer, 0) + 1
    return clock, value


def merge(mine, theirs):
    kept = []
    both = [*mine, *theirs]
    for v in both:
        older = any(covers(o[0], v[0]) and not covers(v[0], o[0]) for o in both)
        if not older and v[1] not in [value for _, value in kept]:
            kept.append(v)
    return kept
