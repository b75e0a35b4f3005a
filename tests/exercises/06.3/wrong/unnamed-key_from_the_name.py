"""The audit takes the first letter of a message as its key and ignores the key in `sent`."""


def audit(sent, received):
    """Return a dictionary with the lost, repeated and late messages of a run."""
    first_arrival = {}
    repeated = set()
    for position, message in enumerate(received):
        if message in first_arrival:
            repeated.add(message)
        else:
            first_arrival[message] = position

    lost = {message for _, message, confirmed in sent if confirmed and message not in first_arrival}

    # Going backward lets us track, for each key, the earliest arrival of any message sent later.
    late = set()
    earliest_arrival = {}
    for _, message, _ in reversed(sent):
        key = message[0]
        if message not in first_arrival:
            continue
        if first_arrival[message] > earliest_arrival.get(key, len(received)):
            late.add(message)
        else:
            earliest_arrival[key] = first_arrival[message]
    return {"lost": lost, "repeated": repeated, "late": late}
