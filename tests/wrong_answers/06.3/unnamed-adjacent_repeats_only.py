"""Sees a repetition only right behind the first copy: one that comes later is missed."""

from collections import Counter


def audit(sent, received):
    counts = Counter(received)
    place = {message: (key, number) for number, (key, message, _) in enumerate(sent)}
    lost = [message for _, message, confirmed in sent if confirmed and message not in counts]
    repeated = {one for one, following in zip(received, received[1:]) if one == following}
    late, newest = [], {}
    for message in dict.fromkeys(received):
        key, number = place[message]
        if number < newest.get(key, -1):
            late.append(message)
        newest[key] = max(number, newest.get(key, -1))
    return {"lost": lost, "repeated": repeated, "late": late}
