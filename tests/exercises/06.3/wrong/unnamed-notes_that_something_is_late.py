"""Notes of a late message that there was one, and not which."""


def audit(sent, received):
    place = {message: number for number, message in reversed(list(enumerate(received)))}
    late = set()
    for number, (key, message, _) in enumerate(sent):
        followers = [place[later] for other, later, _ in sent[number + 1 :] if other == key and later in place]
        if message in place and followers and min(followers) < place[message]:
            late.add(None)
    lost = {message for _, message, confirmed in sent if confirmed and message not in place}
    return {"lost": lost, "repeated": {one for one in place if received.count(one) > 1}, "late": late}
