"""Takes the hash modulo the number of nodes: when a node comes, keys move between old nodes."""

import hashlib


def number(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.nodes = sorted(nodes)

    def owners(self, key, count):
        return [self.nodes[(number(key) + step) % len(self.nodes)] for step in range(count)]
