"""Calls the message late that came too early, not the one that it has overtaken."""

from collections import Counter


def audit(sent, received):
    counts = Counter(received)
    place = {message: (key, number) for number, (key, message, _) in enumerate(sent)}
    lost = [message for _, message, confirmed in sent if confirmed and message not in counts]
    repeated = [message for message, count in counts.items() if count > 1]
    late, oldest = [], {}
    for message in reversed(dict.fromkeys(received)):
        key, number = place[message]
        if number > oldest.get(key, len(sent)):
            late.append(message)
        oldest[key] = min(number, oldest.get(key, len(sent)))
    return {"lost": lost, "repeated": repeated, "late": late}
