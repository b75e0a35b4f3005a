"""Asks the three questions of each sent message, with slices of both lists."""


def audit(sent, received):
    def lost(number):
        return sent[number][2] and sent[number][1] not in received

    def repeated(number):
        return received.count(sent[number][1]) >= 2

    def late(number):
        key, message, _ = sent[number]
        earlier = received[: received.index(message)] if message in received else []
        return any(other == key and newer in earlier for other, newer, _ in sent[number + 1 :])

    return {
        question.__name__: [sent[number][1] for number in range(len(sent)) if question(number)]
        for question in (lost, repeated, late)
    }
