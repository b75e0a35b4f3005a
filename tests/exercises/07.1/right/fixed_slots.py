"""Keys fall into 4096 fixed slots; each slot ranks the nodes by a hash of slot and name."""

import hashlib


def number(text):
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


SLOTS = 4096


class Ring:
    def __init__(self, nodes):
        names = sorted(nodes)
        self.slots = [sorted(names, key=lambda node: number(f"{slot}:{node}")) for slot in range(SLOTS)]

    def owners(self, key, count):
        return self.slots[number(key) % SLOTS][:count]
