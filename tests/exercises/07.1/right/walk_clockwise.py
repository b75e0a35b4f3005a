"""200 points for each node; walks clockwise from the key and collects different nodes."""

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
        for step in range(len(self.points)):
            node = self.points[(start + step) % len(self.points)][1]
            if node not in found:
                found.append(node)
            if len(found) == count:
                break
        return found
