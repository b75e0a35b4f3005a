"""Finds the right nodes, and returns them in the order of their names."""

import bisect
import hashlib


def place(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.points = sorted((place(f"{node}/{number}"), node) for node in nodes for number in range(200))

    def owners(self, key, count):
        at, found = bisect.bisect(self.points, (place(key),)), set()
        while len(found) < count:
            found.add(self.points[at % len(self.points)][1])
            at += 1
        return sorted(found)
