"""One producer for the life of the process."""

import functools

from confluent_kafka import Producer


@functools.lru_cache(maxsize=1)
def producer_for(servers):
    return Producer({"bootstrap.servers": servers, "enable.idempotence": True, "linger.ms": 50})


def send_events(options, topic, events):
    producer = producer_for(options["bootstrap.servers"])
    outcome = {}
    for event in events:
        account, text = event
        producer.produce(
            topic, text, account, on_delivery=lambda error, _, event=event: outcome.__setitem__(event, error)
        )
        producer.poll(0)
    while len(outcome) < len(events):
        producer.poll(1)
    return [event for event in events if outcome[event] is None]
