"""The sum of the letters is the place on the ring, and similar names lie close together."""

import bisect


def place(text):
    return sum(text.encode()) % 360  # degrees


class Ring:
    def __init__(self, nodes):
        self.points = sorted({(place(f"{node}/{each}"), node) for node in nodes for each in range(100)})

    def owners(self, key, count):
        start = bisect.bisect(self.points, (place(key),))
        owners = []
        for step in range(len(self.points)):
            node = self.points[(start + step) % len(self.points)][1]
            if node not in owners:
                owners.append(node)
            if len(owners) == count:
                break
        return owners
