"""Process the jobs of jobs_producer.py, until Ctrl-C. An optional argument gives the seconds per job."""

import contextlib
import sys

import pika

from labsupport import server_url

parameters = pika.URLParameters(server_url("rabbitmq"))
seconds_per_job = float(sys.argv[1]) if len(sys.argv) > 1 else 2

with contextlib.suppress(KeyboardInterrupt):
    channel = pika.BlockingConnection(parameters).channel()
    channel.queue_declare("terminal-jobs", durable=True)
    channel.basic_qos(prefetch_count=1)
    print("waiting for jobs")
    for method, _, body in channel.consume("terminal-jobs"):
        print("started", body.decode(), "(redelivered)" if method.redelivered else "")
        channel.connection.sleep(seconds_per_job)  # Unlike time.sleep, this keeps sending heartbeats.
        channel.basic_ack(method.delivery_tag)
        print("finished", body.decode())
