"""The new clock has only the writers of the first sibling, so it does not replace the other siblings."""

from collections import Counter

Version = tuple[dict[str, int], object]


def descends(a: dict, b: dict) -> bool:
    return Counter(a) >= Counter(b)


def write(seen: list[Version], writer: str, value) -> Version:
    clock = Counter({w: max(c.get(w, 0) for c, _ in seen) for w in (seen[0][0] if seen else {})})
    clock[writer] += 1
    return dict(clock), value


def merge(mine: list[Version], theirs: list[Version]) -> list[Version]:
    everything, kept = [*mine, *theirs], []
    for clock, value in everything:
        obsolete = any(descends(other, clock) and not descends(clock, other) for other, _ in everything)
        if not obsolete and (clock, value) not in kept:
            kept.append((clock, value))
    return kept
