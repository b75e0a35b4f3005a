"""Stops at the end of the list: keys near the end of the circle get too few nodes, or none."""

import bisect
import hashlib


def number(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.points = sorted((number(f"{node}/{each}"), node) for node in nodes for each in range(200))

    def owners(self, key, count):
        start = bisect.bisect(self.points, (number(key), ""))
        found = []
        for _, node in self.points[start:]:
            if node not in found:
                found.append(node)
            if len(found) == count:
                break
        return found
