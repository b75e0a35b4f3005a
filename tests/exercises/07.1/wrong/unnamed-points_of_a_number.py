"""The points belong to a node's place in the sorted list: a new name in the middle moves all behind it."""

import bisect
import hashlib


def place(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.points = sorted(
            (place(f"{index}/{number}"), node) for index, node in enumerate(sorted(nodes)) for number in range(200)
        )

    def owners(self, key, count):
        start = bisect.bisect(self.points, (place(key),))
        walk = self.points[start:] + self.points[:start]
        return list(dict.fromkeys(node for _, node in walk))[:count]
