"""A relay and a worker that follow all the advice of lessons 06, 12 and 14.

    python -m tests.lessons.advice.rabbitmq_shop relay|work ETCD_URL RABBITMQ_URL

Until the key `repaired` exists in etcd, an event's field `trouble` makes its job raise, hang or crash.
"""

import functools
import json
import os
import signal
import socket
import sys
import threading
import uuid

import pika

from labsupport.services.etcd_client import delete, get, read, write_new

QUEUE = "pack"
DELAYS_MS = (200, 800)
PAUSE_S = 0.1
JOB_TIMEOUT_S = 1

stopping = threading.Event()


def publish(channel, queue, body, headers=None):
    properties = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent, headers=headers)
    channel.basic_publish("", queue, body, properties, mandatory=True)


def relay(store, channel):
    while not stopping.is_set():
        try:
            for key, event in read(store, "outbox/")[0].items():
                publish(channel, QUEUE, event)
                delete(store, key)
        except pika.exceptions.NackError:
            print("the queue is full")
        except OSError:
            print("waiting for etcd")
        channel.connection.sleep(PAUSE_S)


def wait_through_outage(request, sleep):
    """Return the result of a request to etcd, however long etcd is down."""
    while True:
        try:
            return request()
        except OSError:
            print("waiting for etcd")
            sleep(PAUSE_S)


def cause(trouble):
    if trouble == "raises":
        raise ValueError("this event is invalid")
    if trouble == "crashes":
        os.kill(os.getpid(), signal.SIGKILL)
    if trouble == "hangs":
        ours, _silent_peer = socket.socketpair()
        ours.settimeout(JOB_TIMEOUT_S)
        ours.recv(1)


def apply(store, body):
    event = json.loads(body)
    pause = threading.Event().wait
    if not wait_through_outage(lambda: get(store, "repaired"), pause):
        cause(event["trouble"])
    # The effect has a new key each time, so only the record of the ID prevents a duplicate.
    keys = {f"seen/{event['id']}": "", f"effects/{uuid.uuid4()}": event["id"]}
    wait_through_outage(lambda: write_new(store, keys), pause)


def replay(channel, delivery_tag, properties, body):
    """Move a dead letter back to the queue, with all its retries available again."""
    headers = {name: value for name, value in properties.headers.items() if name != "retries"}
    publish(channel, QUEUE, body, headers)
    channel.basic_ack(delivery_tag)


def work(store, channel):
    connection = channel.connection
    unfinished = set()

    def finish(delivery_tag, properties, body, error):
        if stopping.is_set() and channel.consumer_tags:
            channel.cancel()
        retries = (properties.headers or {}).get("retries", 0)
        if error is None:
            channel.basic_ack(delivery_tag)
        elif isinstance(error, TimeoutError) and retries < len(DELAYS_MS):
            publish(channel, f"{QUEUE}.retry.{DELAYS_MS[retries]}", body, {"retries": retries + 1})
            channel.basic_ack(delivery_tag)
        else:
            channel.basic_reject(delivery_tag, requeue=False)
        unfinished.remove(delivery_tag)

    def run_job(delivery_tag, properties, body):
        error = None
        try:
            apply(store, body)
        except Exception as raised:
            error = raised
        connection.add_callback_threadsafe(functools.partial(finish, delivery_tag, properties, body, error))

    wait_through_outage(lambda: get(store, "repaired"), connection.sleep)
    channel.basic_qos(prefetch_count=1)
    for method, properties, body in channel.consume(QUEUE, inactivity_timeout=0.2):
        if method is not None:
            unfinished.add(method.delivery_tag)
            threading.Thread(target=run_job, args=(method.delivery_tag, properties, body)).start()
        if stopping.is_set():
            break
    channel.cancel()
    while unfinished:
        connection.process_data_events(time_limit=0.2)


def main(role, store, broker_url):
    signal.signal(signal.SIGTERM, lambda signum, frame: stopping.set())
    parameters = pika.URLParameters(broker_url)
    parameters.blocked_connection_timeout = 60
    while not stopping.is_set():
        try:
            with pika.BlockingConnection(parameters) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                {"relay": relay, "work": work}[role](store, channel)
        except pika.exceptions.AMQPError as error:
            print(f"reconnecting after {error!r}")
            stopping.wait(1)


if __name__ == "__main__":
    main(*sys.argv[1:])
