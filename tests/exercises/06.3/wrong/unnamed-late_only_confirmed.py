"""Leaves unconfirmed messages out of the order: they are never late, and make no other late."""

from collections import Counter


def audit(sent, received):
    counts = Counter(received)
    place = {message: (key, number) for number, (key, message, confirmed) in enumerate(sent) if confirmed}
    lost = [message for _, message, confirmed in sent if confirmed and message not in counts]
    repeated = [message for message, count in counts.items() if count > 1]
    late, newest = [], {}
    for message in dict.fromkeys(received):
        if message not in place:
            continue
        key, number = place[message]
        if number < newest.get(key, -1):
            late.append(message)
        newest[key] = max(number, newest.get(key, -1))
    return {"lost": lost, "repeated": repeated, "late": late}
