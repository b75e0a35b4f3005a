"""Each arrival marks the earlier messages of its key as overtaken; one that first comes with a mark is late."""


def audit(sent, received):
    before, lines = {}, {}
    for key, message, _ in sent:
        before[message] = list(lines.setdefault(key, []))
        lines[key].append(message)
    seen, overtaken, repeated, late = set(), set(), set(), set()
    for message in received:
        if message in seen:
            repeated.add(message)
        elif message in overtaken:
            late.add(message)
        seen.add(message)
        overtaken.update(before[message])
    lost = {message for _, message, confirmed in sent if confirmed and message not in seen}
    return dict(lost=lost, repeated=repeated, late=late)
