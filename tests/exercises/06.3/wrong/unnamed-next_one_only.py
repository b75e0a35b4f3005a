"""Compares each message only with the next one of its key. Breaks 'a message of the same key was sent after it,
and came before it' when it was overtaken by the one after the next only."""

from collections import Counter
from itertools import pairwise


def audit(sent, received):
    first = {message: received.index(message) for message in set(received)}
    late = set()
    for key in {key for key, _, _ in sent}:
        row = [message for its_key, message, _ in sent if its_key == key and message in first]
        late |= {before for before, after in pairwise(row) if first[after] < first[before]}
    return {
        "lost": {message for _, message, confirmed in sent if confirmed and message not in first},
        "repeated": {message for message, count in Counter(received).items() if count > 1},
        "late": late,
    }
