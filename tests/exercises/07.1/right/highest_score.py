"""No ring at all: each node has a score for each key, and the highest ones keep it (rendezvous hashing)."""

import hashlib


class Ring:
    def __init__(self, nodes):
        self.nodes = set(nodes)

    def owners(self, key, count):
        def score(node):
            return hashlib.md5(f"{key} {node}".encode()).hexdigest()

        return sorted(self.nodes, key=score, reverse=True)[:count]
