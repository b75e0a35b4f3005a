"""Keeps the points in the class: all rings share them, and a ring names nodes that are not its own."""

import bisect
import hashlib


def number(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    points = []

    def __init__(self, nodes):
        self.points.extend((number(f"{node}/{each}"), node) for node in nodes for each in range(200))
        self.points.sort()

    def owners(self, key, count):
        start = bisect.bisect(self.points, (number(key), ""))
        found = []
        for step in range(len(self.points)):
            node = self.points[(start + step) % len(self.points)][1]
            if node not in found:
                found.append(node)
            if len(found) == count:
                break
        return found
