"""A generator seeded with a node's name draws its points; the walk goes against the clock."""

import bisect
import hashlib
import random


def number(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        pairs = []
        for node in nodes:
            dice = random.Random(number(node))
            pairs += [(dice.random(), node) for _ in range(500)]
        pairs.sort()
        self.places = [place for place, _ in pairs]
        self.names = [node for _, node in pairs]
        self.size = len(set(self.names))

    def owners(self, key, count):
        index = bisect.bisect(self.places, number(key) / 2**64)
        found = {}
        while len(found) < min(count, self.size):
            index -= 1
            found[self.names[index % len(self.names)]] = True
        return list(found)
