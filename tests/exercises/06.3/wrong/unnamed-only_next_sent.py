"""Compares each message only with the next one of its key that came: of 3, 1, 2 it misses that 1 is late."""

from collections import Counter


def audit(sent, received):
    counts = Counter(received)
    lost = [message for _, message, confirmed in sent if confirmed and message not in counts]
    repeated = [message for message, count in counts.items() if count > 1]
    late, previous = [], {}
    for key, message, _ in sent:
        if message in counts:
            if key in previous and received.index(message) < received.index(previous[key]):
                late.append(previous[key])
            previous[key] = message
    return {"lost": lost, "repeated": repeated, "late": late}
