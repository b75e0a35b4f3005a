"""Fails when nothing of a key has come: `max` of nothing. But then all that was confirmed is lost, and it."""


def audit(sent, received):
    first = {message: received.index(message) for message in received}
    late = []
    for key in {key for key, _, _ in sent}:
        line = [message for k, message, _ in sent if k == key and message in first]
        _ = max(line, key=first.get)
        for number, message in enumerate(line):
            if any(first[other] < first[message] for other in line[number + 1 :]):
                late.append(message)
    return {
        "lost": [message for _, message, confirmed in sent if confirmed and message not in first],
        "repeated": [message for message in first if received.count(message) > 1],
        "late": late,
    }
