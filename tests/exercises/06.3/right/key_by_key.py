"""Looks at each key by itself, with a running maximum of its ranks; returns tuples."""

from itertools import accumulate


def audit(sent, received):
    firsts, late = list(dict.fromkeys(received)), []
    for key in dict.fromkeys(entry[0] for entry in sent):
        line = [message for its_key, message, _ in sent if its_key == key]
        ranks = [line.index(message) for message in firsts if message in line]
        late += [line[rank] for rank, top in zip(ranks, accumulate(ranks, max)) if rank < top]
    return {
        "lost": tuple(message for _, message, confirmed in sent if confirmed and message not in firsts),
        "repeated": tuple(message for message in firsts if received.count(message) > 1),
        "late": tuple(late),
    }
