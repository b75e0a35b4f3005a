"""Whatever was overtaken is late, whoever overtook it."""


def audit(sent, received):
    place = {}
    for number, message in enumerate(received):
        place.setdefault(message, number)
    late = set()
    for number, (_, message, _) in enumerate(sent):
        followers = [other for _, other, _ in sent[number + 1 :] if other in place]
        if message in place and any(place[other] < place[message] for other in followers):
            late.add(message)
    return {
        "lost": {message for _, message, confirmed in sent if confirmed and message not in place},
        "repeated": {message for message in place if received.count(message) > 1},
        "late": late,
    }
