"""Places are md5 texts; the order of all nodes is worked out for each point beforehand."""

import bisect
import hashlib


def place(text):
    return hashlib.md5(text.encode()).hexdigest()


class Ring:
    def __init__(self, nodes):
        at = {place(f"{node}#{each}"): node for node in nodes for each in range(300)}
        self.places = sorted(at)
        self.order = {}
        order = []
        for _ in range(2):  # the second round knows what comes after the end
            for spot in reversed(self.places):
                order = [at[spot]] + [node for node in order if node != at[spot]]
                self.order[spot] = order

    def owners(self, key, count):
        index = bisect.bisect_right(self.places, place(key))
        return self.order[self.places[index % len(self.places)]][:count]
