"""The built-in hash differs from process to process."""

import bisect


def place(text):
    return hash(text)


class Ring:
    def __init__(self, nodes):
        self.points = sorted((place(f"{node}/{number}"), node) for node in nodes for number in range(100))

    def owners(self, key, count):
        start, found = bisect.bisect(self.points, (place(key),)), []
        for _, node in self.points[start:] + self.points[:start]:
            if node not in found:
                found.append(node)
            if len(found) == count:
                return found
