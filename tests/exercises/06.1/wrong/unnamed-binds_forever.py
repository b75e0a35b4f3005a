"""Never advances in its list of patterns, so it binds the first one forever."""


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department)
    patterns = ["*.payment.#"]
    while patterns:
        channel.queue_bind(department, "events", patterns[0])
    return department
