"""Uses Python's hash(), which differs in each process: two processes find different nodes."""

import bisect


def number(text):
    return hash(text) % 2**64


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
