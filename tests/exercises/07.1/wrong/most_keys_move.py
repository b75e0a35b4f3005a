"""The key modulo the number of nodes."""

import hashlib


def place(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.nodes = sorted(nodes)

    def owners(self, key, count):
        first = place(key) % len(self.nodes)
        return (self.nodes + self.nodes)[first : first + count]
