"""A PN-Counter for the g-counter and pn-counter workloads. It gossips per-node totals and merges them by maximum.

Flaws:
    alone: The node does not gossip.
    sums: The node merges totals by adding them.
"""

from wire import FLAW, Wire

totals = {}  # This maps each node to [sum of increments, sum of decrements].


def add(body, sender):
    mine = totals.setdefault(node.me, [0, 0])
    mine[body["delta"] < 0] += abs(body["delta"])
    return {"type": "add_ok"}


def read(body, sender):
    return {"type": "read_ok", "value": sum(up - down for up, down in totals.values())}


def gossip(body, sender):
    merge = int.__add__ if FLAW == "sums" else max
    for name, theirs in body["totals"].items():
        totals[name] = list(map(merge, totals.get(name, [0, 0]), theirs))


def send_gossip():
    for peer in node.peers:
        if FLAW != "alone":
            node.send(peer, {"type": "gossip", "totals": totals})


node = Wire(add=add, read=read, gossip=gossip)
node.every(0.1, send_gossip)
node.run()
