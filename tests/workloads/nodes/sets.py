"""A node for the g-set workload, which periodically gossips its whole set.

Flaws:
    alone: The node does not gossip.
    once: The node gossips each element only once.
"""

from wire import FLAW, Wire

elements = set()
sent = set()


def add(body, sender):
    elements.add(body["element"])
    return {"type": "add_ok"}


def read(body, sender):
    return {"type": "read_ok", "value": sorted(elements)}


def gossip(body, sender):
    elements.update(body["elements"])


def send_gossip():
    to_send = elements - sent if FLAW == "once" else elements
    for peer in node.peers:
        if to_send and FLAW != "alone":
            node.send(peer, {"type": "gossip", "elements": sorted(to_send)})
    sent.update(to_send)


node = Wire(add=add, read=read, gossip=gossip)
node.every(0.1, send_gossip)
node.run()
