"""Compares the order across all keys: a message is late behind one of another key."""

from collections import Counter


def audit(sent, received):
    counts = Counter(received)
    place = {message: number for number, (key, message, _) in enumerate(sent)}
    lost = [message for _, message, confirmed in sent if confirmed and message not in counts]
    repeated = [message for message, count in counts.items() if count > 1]
    late, newest = [], -1
    for message in dict.fromkeys(received):
        number = place[message]
        if number < newest:
            late.append(message)
        newest = max(number, newest)
    return {"lost": lost, "repeated": repeated, "late": late}
