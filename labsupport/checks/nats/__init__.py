"""Check asynchronous code that uses NATS or JetStream.

The check itself is synchronous and needs no subscriptions, because the wiretap shows everything that the learner's code
sends and receives. It controls the child's event loop by sending commands (`commands`), which the child executes
(`driver`).

A check derives from `NatsStage` (`stage`) for core NATS, or from `StreamConsumer` (`consumer`) for a JetStream
consumer. `server` borrows the server, and `jetstream` manages its streams and buckets.
"""

from labsupport.checks.nats.commands import NatsDrivers, is_obeyed
from labsupport.checks.nats.consumer import LONG_DELAY_S, StreamConsumer
from labsupport.checks.nats.driver import obeying, round_trip
from labsupport.checks.nats.jetstream import Streams
from labsupport.checks.nats.server import lent
from labsupport.checks.nats.stage import NatsStage, decoded

__all__ = [
    "LONG_DELAY_S",
    "NatsDrivers",
    "NatsStage",
    "StreamConsumer",
    "Streams",
    "decoded",
    "is_obeyed",
    "lent",
    "obeying",
    "round_trip",
]
