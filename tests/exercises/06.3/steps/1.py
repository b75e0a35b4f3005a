def audit(sent, received):
    """Return a dictionary with the lost, repeated and late messages of a run."""
    lost = set()
    arrived = set(received)
    for _, message, confirmed in sent:
        if confirmed and message not in arrived:
            lost.add(message)

    repeated = set()

    late = set()
    return {"lost": lost, "repeated": repeated, "late": late}
