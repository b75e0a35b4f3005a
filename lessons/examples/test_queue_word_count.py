"""Partition a worker from RabbitMQ, and crash the broker while a job is queued."""

import pika

from labsupport import RabbitMQ

PROGRAM = "queue_word_count.py"


def test_no_job_is_lost_in_a_partition_or_a_crash(fault_lab, run):
    broker = fault_lab.start(RabbitMQ())
    network = fault_lab.proxy(broker.url)

    def submit(job_id):
        run(PROGRAM, "submit", job_id, "a rose is a rose", LAB_RABBITMQ_URL=broker.url).expect("submitted")

    submit("job-1")
    worker = run(PROGRAM, "work", LAB_RABBITMQ_URL=network.url + "?heartbeat=1")
    worker.expect("job-1 has 5 words")

    network.blackhole()
    submit("job-2")
    worker.expect("retrying")
    broker.nodes[0].kill()
    broker.nodes[0].restart()
    network.heal()
    worker.expect("job-2 has 5 words")

    submit("job-2")
    worker.expect("job-2 is a duplicate")

    with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
        channel = connection.channel()
        channel.basic_publish(exchange="", routing_key="texts", body=b"a job without an ID")
        _, _, dead_letter = next(channel.consume("texts.dead", inactivity_timeout=120))
    assert dead_letter == b"a job without an ID"
    assert worker.terminate() == 0
