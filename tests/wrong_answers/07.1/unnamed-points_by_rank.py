"""Makes points from a node's rank among the sorted names: a new name that sorts early moves keys between old
nodes."""

import bisect
import hashlib


def number(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.points = sorted(
            (number(f"{index}/{each}"), node) for index, node in enumerate(sorted(nodes)) for each in range(200)
        )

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
