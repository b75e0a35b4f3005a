"""Each of the three words as the task says it."""


def audit(sent, received):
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
