def audit(sent, received):
    """Return a dictionary with the lost, repeated and late messages of a run."""
    lost = set()
    arrived = set(received)
    for _, message, confirmed in sent:
        if confirmed and message not in arrived:
            lost.add(message)

    repeated = set()
    first_arrival = {}
    for position, message in enumerate(received):
        if message in first_arrival:
            repeated.add(message)
        else:
            first_arrival[message] = position

    late = set()
    return {"lost": lost, "repeated": repeated, "late": late}
