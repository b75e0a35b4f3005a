"""Describe protocol messages for the learner, with the values that decide what happens next.

Each protocol has one reader, in its decoder's module. The decoder turns what it reads into the events by which checks
judge. A *narrator* turns it into a `Caption`, and reads any further fields that are only displayed. It cannot change a
verdict: it runs only when a caption is read, which a passing check never does, and an error affects only that caption.
"""

from labsupport.observe.wiretap.narrators.amqp import AmqpNarrator
from labsupport.observe.wiretap.narrators.cql import CqlNarrator
from labsupport.observe.wiretap.narrators.gearman import GearmanNarrator
from labsupport.observe.wiretap.narrators.http import HttpNarrator
from labsupport.observe.wiretap.narrators.kafka import KafkaNarrator
from labsupport.observe.wiretap.narrators.narrator import Narrator, Transcript
from labsupport.observe.wiretap.narrators.nats import NatsNarrator
from labsupport.observe.wiretap.narrators.postgres import PostgresNarrator
from labsupport.observe.wiretap.narrators.resp import RespNarrator
from labsupport.observe.wiretap.narrators.zookeeper import ZooKeeperNarrator

# The scheme of a server's URL selects the narrator, as it selects the decoder.
NARRATORS: dict[str, type[Narrator]] = {
    "amqp": AmqpNarrator,
    "redis": RespNarrator,
    "nats": NatsNarrator,
    "http": HttpNarrator,
    "cassandra": CqlNarrator,
    "kafka": KafkaNarrator,
    "zookeeper": ZooKeeperNarrator,
    "postgresql": PostgresNarrator,
    "gearman": GearmanNarrator,
}

__all__ = ["NARRATORS", "Narrator", "Transcript"]
