"""No circle: each node has a hash together with the key, and the highest ones keep it."""

import hashlib


def number(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


class Ring:
    def __init__(self, nodes):
        self.nodes = list(nodes)

    def owners(self, key, count):
        return sorted(self.nodes, key=lambda node: number(f"{node}|{key}"), reverse=True)[:count]
