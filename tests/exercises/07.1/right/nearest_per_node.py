"""Each node has its own sorted points; nodes are ranked by the way to their next point."""

import bisect
import hashlib


def number(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.points = {node: sorted(number(f"{node}/{each}") for each in range(256)) for node in nodes}

    def way(self, node, here):
        points = self.points[node]
        return (points[bisect.bisect_left(points, here) % len(points)] - here) % 2**64

    def owners(self, key, count):
        here = number(key)
        return sorted(self.points, key=lambda node: (self.way(node, here), node))[:count]
