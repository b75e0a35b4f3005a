"""Counts the keys that it was asked for, and passes over full nodes: the answer depends on the questions before."""

import bisect
import hashlib
from collections import Counter


def place(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.nodes, self.load = sorted(nodes), Counter()
        self.points = sorted((place(f"{node}/{number}"), node) for node in self.nodes for number in range(50))

    def owners(self, key, count):
        start = bisect.bisect(self.points, (place(key),))
        ranked = list(dict.fromkeys(node for _, node in self.points[start:] + self.points[:start]))
        limit = 1.25 * (self.load.total() + 1) / len(self.nodes)
        first = next((node for node in ranked if self.load[node] < limit), ranked[0])
        self.load[first] += 1
        return [first, *(node for node in ranked if node != first)][:count]
