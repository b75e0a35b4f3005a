"""Cuts the list into rounds in which no account comes twice, and flushes after each round."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    rounds = [{}]
    for account, text in events:
        if account in rounds[-1]:
            rounds.append({})
        rounds[-1][account] = text
    producer = Producer({**options, "enable.idempotence": True, "partitioner": "consistent"})
    outcome = {}
    for row in rounds:
        for event in row.items():
            producer.produce(
                topic,
                event[1],
                key=event[0],
                on_delivery=lambda error, _, event=event: outcome.update({event: error is None}),
            )
        producer.flush()
    return [event for event, kept in outcome.items() if kept]
