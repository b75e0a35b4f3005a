"""Compares every two messages of a key by their first arrivals; returns sets."""

from itertools import combinations


def audit(sent, received):
    came = [(key, message) for key, message, _ in sent if message in received]
    return {
        "lost": {message for _, message, confirmed in sent if confirmed} - set(received),
        "repeated": {message for message in received if received.count(message) > 1},
        "late": {
            old
            for (key, old), (other, new) in combinations(came, 2)
            if key == other and received.index(new) < received.index(old)
        },
    }
