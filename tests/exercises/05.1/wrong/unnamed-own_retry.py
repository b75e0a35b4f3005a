"""Does not wait long, and sends again itself what has an error. Breaks "none is there twice" when only the answer was
lost: the second message is a new one to the broker, idempotence or not. (It gives up after five times.)"""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True, "message.timeout.ms": 1000})
    kept = []
    for account, text in events:
        for _ in range(5):
            answer = []
            producer.produce(topic, text, key=account, on_delivery=lambda err, msg, answer=answer: answer.append(err))
            producer.flush()
            if answer[0] is None:
                kept.append((account, text))
                break
    return kept
