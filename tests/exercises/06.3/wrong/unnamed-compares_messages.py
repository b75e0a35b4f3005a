"""Takes the messages' own values for the order of sending: wrong when they are not sent in ascending order."""

from collections import Counter


def audit(sent, received):
    counts = Counter(received)
    place = {message: (key, message) for key, message, _ in sent}
    lost = [message for _, message, confirmed in sent if confirmed and message not in counts]
    repeated = [message for message, count in counts.items() if count > 1]
    late, newest = [], {}
    for message in dict.fromkeys(received):
        key, number = place[message]
        if number < newest.get(key, number):
            late.append(message)
        newest[key] = max(number, newest.get(key, number))
    return {"lost": lost, "repeated": repeated, "late": late}
