"""Nodes are known by their numbers in the list."""

import bisect
import hashlib


def place(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.points = sorted(
            (place(f"{index}/{number}"), node) for index, node in enumerate(nodes) for number in range(100)
        )

    def owners(self, key, count):
        start, found = bisect.bisect(self.points, (place(key),)), []
        for _, node in self.points[start:] + self.points[:start]:
            if node not in found:
                found.append(node)
            if len(found) == count:
                return found
