"""Further copies go to the next names in the list as given: they depend on the order of the names."""

import bisect
import hashlib


def number(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.nodes = list(nodes)
        self.points = sorted((number(f"{node}/{each}"), node) for node in nodes for each in range(200))

    def owners(self, key, count):
        start = bisect.bisect(self.points, (number(key), ""))
        first = self.nodes.index(self.points[start % len(self.points)][1])
        return [self.nodes[(first + step) % len(self.nodes)] for step in range(count)]
