"""A quorum queue for each department; the bindings are chosen by match."""


def subscribe(channel, department):
    queue = department + "-inbox"
    channel.exchange_declare("events", "topic", durable=True)
    channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum"})
    match department:
        case "billing":
            channel.queue_bind(queue, "events", "*.payment.#")
        case "europe":
            channel.queue_bind(queue, "events", "eu.#")
        case "on-call":
            channel.queue_bind(queue, "events", "*.fire.#")
            channel.queue_bind(queue, "events", "*.*.error.#")
        case _:
            raise ValueError(department)
    return queue
