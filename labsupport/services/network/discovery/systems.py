"""Declare, for each system, whether its clients stay behind a proxy, and look that up for a proxy's target."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from labsupport.services.network.discovery import Address
from labsupport.services.probes import host_and_port

REDIS_CLUSTER = (
    "a Redis Cluster client connects directly to the node that owns each key. "
    "Call cluster.owner_of(key).pause() instead."
)
REDIS_SENTINEL = (
    "a sentinel gives its clients the Redis primary's own address. "
    "Call redis.leader().pause() instead, or connect a plain client through Proxy(redis.leader())."
)


class Discovery(NamedTuple):
    """How a system's clients can bypass a proxy.

    Attributes:
        warning: the reason and the remedy, or "" if the clients stay behind the proxy.
        applies: a function that takes a service and one of its nodes, and returns whether the warning concerns them.
    """

    warning: str = ""
    applies: Callable[[Any, Any], bool] = lambda service, node: True


STAYS_BEHIND = Discovery()

# The keys are class names. A test requires a row for every system.
SYSTEMS = {
    # The proxy replaces the addresses that these servers advertise.
    "Kafka": STAYS_BEHIND,
    "Nats": STAYS_BEHIND,
    # These clients connect only to the addresses that they are given.
    "DynamoDB": STAYS_BEHIND,
    "Etcd": STAYS_BEHIND,  # The Go client's auto-sync of endpoints is off by default.
    "Gearman": STAYS_BEHIND,
    "PostgreSQL": STAYS_BEHIND,
    "RabbitMQ": STAYS_BEHIND,  # An AMQP client's node forwards its operations to a queue's leader.
    "ZooKeeper": STAYS_BEHIND,
    # These clients can bypass the proxy.
    "Cassandra": Discovery(
        "a Cassandra driver connects directly to the other nodes of a ring. "
        "The faults do affect every query of open_session(proxy.url). For other sessions, call .pause() on the nodes.",
        applies=lambda service, node: len(service._nodes) > 1,
    ),
    "CeleryWorkers": Discovery(
        "the running Celery workers and workers.connect(app) use the broker and the result backend directly. "
        "Create a proxy for each first, and start CeleryWorkers(broker=broker_proxy.url, backend=backend_proxy.url)."
    ),
    "Redis": Discovery(REDIS_SENTINEL, applies=lambda service, node: node not in service._nodes),
    "RedisCluster": Discovery(REDIS_CLUSTER),
    "Spark": Discovery(
        "a Spark driver and its executors connect to each other directly. "
        "Call .pause() or .kill() on spark.master or on a worker in spark.nodes instead."
    ),
}
# These URL schemes identify a server that is not among the running services.
SCHEMES = {"cassandra": "Cassandra", "kafka": "Kafka", "spark": "Spark"}

# Each function returns running services. `lifecycle` adds its own, because this package must not import it.
service_sources: list[Callable[[], list[Any]]] = []


def identify(scheme: str, address: Address) -> dict[str, str]:
    """Return the names of the systems that have `address` in a URL, each with its warning or ""."""
    found = {}
    for service, node in _nodes_at(address):
        name = next((kind.__name__ for kind in type(service).__mro__ if kind.__name__ in SYSTEMS), None)
        if name:
            found[name] = SYSTEMS[name].warning if SYSTEMS[name].applies(service, node) else ""
    if not found and scheme in SCHEMES:
        found[SCHEMES[scheme]] = SYSTEMS[SCHEMES[scheme]].warning
    return found


def _nodes_at(address: Address) -> Iterator[tuple[Any, Any]]:
    for source in service_sources:
        for service in source():
            for node in service._everybody():
                with contextlib.suppress(ValueError):  # A Celery worker's URL is its broker's, which may lack a port.
                    if canonical(*host_and_port(node.url, service.default_port)) == canonical(*address):
                        yield service, node


def canonical(host: str, port: int) -> Address:
    """Return an address in a form that is suitable for comparisons."""
    return "127.0.0.1" if host == "localhost" else host, port
