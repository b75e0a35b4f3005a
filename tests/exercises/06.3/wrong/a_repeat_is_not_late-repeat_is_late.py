"""Looks at every arrival, not the first: a repetition behind newer messages counts as late."""

from collections import Counter


def audit(sent, received):
    counts = Counter(received)
    place = {message: (key, number) for number, (key, message, _) in enumerate(sent)}
    lost = [message for _, message, confirmed in sent if confirmed and message not in counts]
    repeated = [message for message, count in counts.items() if count > 1]
    late, newest = set(), {}
    for message in received:
        key, number = place[message]
        if number < newest.get(key, -1):
            late.add(message)
        newest[key] = max(number, newest.get(key, -1))
    return {"lost": lost, "repeated": repeated, "late": late}
