"""Leaves out of the books what was not confirmed. Breaks "repeated: it came more than once" and "late": such a message
may have come all the same."""

from collections import Counter


def audit(sent, received):
    sent = [entry for entry in sent if entry[2]]  # for the others the broker has promised nothing
    promised = {message for _, message, _ in sent}
    received = [message for message in received if message in promised]
    first = {}
    for place, message in enumerate(received):
        first.setdefault(message, place)
    lost = {message for _, message, confirmed in sent if confirmed and message not in first}
    repeated = {message for message, times in Counter(received).items() if times > 1}
    late = set()
    for number, (key, message, _) in enumerate(sent):
        for other_key, other, _ in sent[number + 1 :]:
            if key == other_key and message in first and other in first and first[other] < first[message]:
                late.add(message)
    return {"lost": lost, "repeated": repeated, "late": late}
