"""Queues with names of their own, and one dictionary of functions."""


def billing(channel, queue):
    channel.queue_bind(queue=queue, exchange="events", routing_key="*.payment.#")


def europe(channel, queue):
    channel.queue_bind(queue=queue, exchange="events", routing_key="eu.#")


def on_call(channel, queue):
    channel.queue_bind(queue=queue, exchange="events", routing_key="*.fire.#")
    channel.queue_bind(queue=queue, exchange="events", routing_key="*.*.error")
    channel.queue_bind(queue=queue, exchange="events", routing_key="*.*.error.#")


def subscribe(channel, department):
    channel.exchange_declare(exchange="events", exchange_type="topic", auto_delete=False)
    queue = channel.queue_declare(queue="department." + department, arguments={"x-max-length": 10_000}).method.queue
    {"billing": billing, "europe": europe, "on-call": on_call}[department](channel, queue)
    return queue
