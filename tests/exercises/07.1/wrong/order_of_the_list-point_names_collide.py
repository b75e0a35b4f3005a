"""Names and indexes are joined without a separator, so tokens of n1 and n11 collide and the later node wins."""

import bisect
import hashlib


def _hash(text: str) -> int:
    return int.from_bytes(hashlib.md5(text.encode()).digest()[:4], "little")


class Ring:
    REPLICAS = 160

    def __init__(self, nodes):
        self._ring = {}
        for node in nodes:
            for i in range(self.REPLICAS):
                self._ring[_hash(f"{node}{i}")] = node
        self._points = sorted(self._ring)

    def owners(self, key: str, count: int) -> list[str]:
        start, found = bisect.bisect(self._points, _hash(key)), []
        for step in range(len(self._points)):
            node = self._ring[self._points[(start + step) % len(self._points)]]
            if node not in found:
                found.append(node)
            if len(found) == count:
                break
        return found
