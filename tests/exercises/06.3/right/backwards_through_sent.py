"""Goes backwards through what was sent, with the earliest arrival of each key's later messages."""

import math


def audit(sent, received):
    arrivals = {}
    for when, message in enumerate(received):
        arrivals.setdefault(message, []).append(when)
    books, earliest = {"lost": [], "repeated": [], "late": []}, {}
    for key, message, confirmed in reversed(sent):
        times = arrivals.get(message)
        if not times:
            if confirmed:
                books["lost"].append(message)
            continue
        if len(times) > 1:
            books["repeated"].append(message)
        if times[0] > earliest.get(key, math.inf):
            books["late"].append(message)
        else:
            earliest[key] = times[0]
    return books
