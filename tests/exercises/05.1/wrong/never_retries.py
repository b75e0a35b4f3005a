"""Sends one event at a time without retries, and so omits a stored event whose acknowledgement was lost."""

from confluent_kafka import Producer


class Sender:
    def __init__(self, options, topic):
        self.producer = Producer({**options, "acks": "all", "retries": 0})
        self.topic = topic

    def is_kept(self, account, text):
        errors = []
        self.producer.produce(
            self.topic, text.encode(), account.encode(), on_delivery=lambda error, message: errors.append(error)
        )
        self.producer.flush()
        return errors[0] is None


def send_events(options, topic, events):
    sender = Sender(options, topic)
    return [(account, text) for account, text in events if sender.is_kept(account, text)]
