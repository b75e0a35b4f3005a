"""Returns three sets instead of a dictionary."""


def audit(sent, received):
    lost = {message for _, message, confirmed in sent if confirmed and message not in received}
    repeated = {message for message in received if received.count(message) > 1}
    arrivals = [(key, received.index(message), message) for key, message, _ in sent if message in received]
    late = {
        message
        for index, (key, position, message) in enumerate(arrivals)
        if any(other == key and earlier < position for other, earlier, _ in arrivals[index + 1 :])
    }
    return lost, repeated, late
