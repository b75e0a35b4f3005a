import bisect


class Ring:
    def __init__(self, nodes):
        """Place the given nodes on the hash ring."""
        self.tokens = []  # Each item is a pair (token, node).
        for node in nodes:
            self.tokens.append((stable_hash(node), node))
        self.tokens.sort()

    def owners(self, key, count):
        """Return the `count` distinct nodes that store the key, primary owner first."""
        start = bisect.bisect_left(self.tokens, (stable_hash(key), ""))
        owners = []
        for step in range(count):
            _, node = self.tokens[(start + step) % len(self.tokens)]
            owners.append(node)
        return owners
