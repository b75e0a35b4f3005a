"""A set of what came knows nothing of a second time."""


def audit(sent, received):
    received = sorted(set(received), key=received.index)
    place = {}
    for number, message in enumerate(received):
        place.setdefault(message, number)
    late = set()
    for number, (key, message, _) in enumerate(sent):
        followers = [other for other_key, other, _ in sent[number + 1 :] if other_key == key and other in place]
        if message in place and any(place[other] < place[message] for other in followers):
            late.add(message)
    return {
        "lost": {message for _, message, confirmed in sent if confirmed and message not in place},
        "repeated": {message for message in place if received.count(message) > 1},
        "late": late,
    }
