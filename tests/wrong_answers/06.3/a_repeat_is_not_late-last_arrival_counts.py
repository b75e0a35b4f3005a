"""Orders the messages by their last arrival, not the first: repetitions make and hide late ones."""

from collections import Counter


def audit(sent, received):
    counts = Counter(received)
    place = {message: (key, number) for number, (key, message, _) in enumerate(sent)}
    lost = [message for _, message, confirmed in sent if confirmed and message not in counts]
    repeated = [message for message, count in counts.items() if count > 1]
    late, newest = [], {}
    for message in sorted(counts, key={message: at for at, message in enumerate(received)}.get):
        key, number = place[message]
        if number < newest.get(key, -1):
            late.append(message)
        newest[key] = max(number, newest.get(key, -1))
    return {"lost": lost, "repeated": repeated, "late": late}
