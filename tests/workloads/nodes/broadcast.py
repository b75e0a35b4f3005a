"""A node for the broadcast workload, which retransmits each message until its neighbors acknowledge it.

Flaws:
    once: The node does not retransmit.
    alone: The node does not forward messages at all.
"""

import sys

from wire import FLAW, Wire

known = set()
neighbors = []
unacknowledged = {}  # This maps each neighbor to the messages that it has not acknowledged.


def learn(messages, source):
    fresh = set(messages) - known
    known.update(fresh)
    for neighbor in neighbors:
        if neighbor != source and FLAW != "alone":
            unacknowledged[neighbor] |= fresh
            if fresh:
                send(neighbor, fresh)


def send(neighbor, messages):
    sent = sorted(messages)

    def acknowledged(body):
        unacknowledged[neighbor].difference_update(sent)

    node.request(neighbor, {"type": "gossip", "messages": sent}, acknowledged)


def retransmit():
    for neighbor, messages in unacknowledged.items():
        if messages and FLAW != "once":
            send(neighbor, messages)


def topology(body, sender):
    print("received the topology", file=sys.stderr, flush=True)
    neighbors[:] = body["topology"][node.me]
    unacknowledged.update({neighbor: set() for neighbor in neighbors})
    return {"type": "topology_ok"}


def broadcast(body, sender):
    learn([body["message"]], sender)
    return {"type": "broadcast_ok"}


def gossip(body, sender):
    learn(body["messages"], sender)
    return {"type": "gossip_ok"}


def read(body, sender):
    return {"type": "read_ok", "messages": sorted(known)}


node = Wire(topology=topology, broadcast=broadcast, gossip=gossip, read=read)
node.every(0.15, retransmit)
node.run()
